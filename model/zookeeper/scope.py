"""The bounds of an exploration, the model, and the domains that its functions range over."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import chain, combinations, permutations
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Model, UsageError, option
from zabcheck.model.configuration import CHANGE_KINDS, Change, Configuration
from zabcheck.model.properties import MODEL_GLOSSARY
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import ZERO_ZXID, Zxid
from zabcheck.model.zookeeper.catalog.releases import DEFAULT_RELEASE, RELEASE_SWITCHES
from zabcheck.model.zookeeper.catalog.versions import FIXED, RELEASE_NAMES, resolve_release

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Mapping

    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.model.zookeeper.catalog.switches import Switches


class AtLeastHalf(Majority):
    """Not a quorum system: with an even number of voters, two halves do not meet."""

    def is_quorum(self, inside: Mapping[int, Any]) -> Any:
        """At least half."""
        return 2 * sum(inside[sid] for sid in self.voters) >= len(self.voters)


class Anybody(Majority):
    """Not a quorum system either: servers that do not vote count as well."""

    def contains_quorum(self, sids: Container[int]) -> bool:
        """True if the servers, voters or not, are as many as a majority of the voters."""
        return isinstance(sids, frozenset) and 2 * len(sids) > len(self.voters)


@dataclass(frozen=True)
class Scope:
    """The bounds of an exploration. Each is a guard on a step; no state is cut off or merged."""

    servers: int = option(3, "the number of servers that vote", minimum=1, maximum=9)
    observers: int = option(0, "the number of observers besides them", maximum=3, minor=True)
    absent: int = option(0, "the number of voters that never run", maximum=8, minor=True)
    history: int = option(1, "transactions of epoch 1 that every server begins with")
    transactions: int = option(1, "the number of client writes")
    epochs: int = option(4, "the latest epoch that is proposed", minimum=1)
    crashes: int = option(1, "the number of crashes")
    partitions: int = option(0, "the number of times that two servers may be cut off from each other")
    timeouts: int = option(0, "the number of times that a server may give up a peer that answers")
    resets: int = option(0, "the number of times that a connection for votes breaks", minor=True)
    write_failures: int = option(
        0, "the number of times that an accepted epoch, or a record of the log, cannot be written", minor=True
    )
    reconfigurations: int = option(0, "the number of changes of the ensemble", minor=True)
    spares: int = option(
        1, "the number of servers that can join, with --reconfigurations", maximum=3, minor=True
    )
    change: str = option(
        "any",
        "the kind of those changes; role: between voter and observer; weight: one server outweighs the others",
        choices=("any", *CHANGE_KINDS),
        minor=True,
    )
    change_by: str = option(
        "reconfig",
        "reconfig: a client asks the leader; restart: one server after the other gets an edited zoo.cfg",
        choices=("reconfig", "restart"),
        minor=True,
    )
    rounds: int = option(3, "the last round of the election, with --election fine", minimum=1)
    window: int = option(
        500,
        "the number of proposals that a leader keeps for learners (commitLogCount)",
        minimum=1,
        minor=True,
    )
    counter: int = option(2**32 - 1, "the last number in an epoch (rollover)", minimum=1, minor=True)
    grain: str = option(
        "fine",
        "fine: the threads of a server interleave; coarse: they run to the end after each input",
        choices=("coarse", "fine"),
    )
    election: str = option(
        "coarse",
        "fine: each notification is a step; coarse: an election is one step with a legal outcome",
        choices=("coarse", "fine"),
    )
    discovery: str = option(
        "fine",
        "fine: each packet of discovery is a step; coarse: all of them are part of the election",
        choices=("coarse", "fine"),
    )
    storage: str = option(
        "coarse",
        "fine: snapshots and the log are files of their own; coarse: they are one sequence",
        choices=("coarse", "fine"),
        minor=True,
    )
    phases: str = option(
        "all",
        "the phases of the protocol that are explored: the election alone, or all",
        choices=("election", "all"),
        minor=True,
    )
    release: str = option(
        DEFAULT_RELEASE,
        "the release of ZooKeeper (zabcheck releases)",
        choices=RELEASE_NAMES,
        known=resolve_release,
    )
    start: str = option(
        "cold",
        "cold: all servers have just started, with equal logs; divergent: also with different logs and epochs; "
        "serving: any voter leads, and all others follow",
        choices=("cold", "divergent", "serving"),
    )
    reduced: bool = field(default=True, kw_only=True)
    """leave out what no step and no property can tell apart; the tests compare with the full search"""
    quorum_system: QuorumVerifier | None = field(default=None, kw_only=True)
    """the voters with their weights and groups, in place of a majority of ``servers``"""
    observer_numbers: tuple[int, ...] = field(default=(), kw_only=True)
    """the numbers of the observers, if they are others than those after the last voter"""
    changed: tuple[tuple[str, object], ...] = field(default=(), kw_only=True)
    """switches that differ from those of the release"""

    @cached_property
    def switches(self) -> Switches:
        """The switches of the release, with those that were ``changed``."""
        changed: dict[str, Any] = dict(self.changed)
        return replace(RELEASE_SWITCHES[self.release], **changed)

    @cached_property
    def quorums(self) -> QuorumVerifier:
        """The rule that says which sets of servers decide."""
        kind = AtLeastHalf if self.switches.half_is_a_quorum else Majority
        kind = Anybody if self.switches.counts_observers else kind
        if self.quorum_system is None or isinstance(self.quorum_system, Majority):
            return kind(frozenset(self.voters))
        if kind is not Majority:
            raise UsageError(
                "half-is-a-quorum and observers-count are about majorities, not weights and groups"
            )
        return self.quorum_system

    @cached_property
    def voters(self) -> tuple[int, ...]:
        """The servers that vote, in the beginning."""
        if self.quorum_system is not None:
            return tuple(sorted(self.quorum_system.voters))
        return tuple(range(1, self.servers + 1))

    @cached_property
    def members(self) -> tuple[int, ...]:
        """The voters and the observers, in the beginning."""
        last = self.voters[-1]
        observers = self.observer_numbers or range(last + 1, last + self.observers + 1)
        return tuple(sorted((*self.voters, *observers)))

    @cached_property
    def sids(self) -> tuple[int, ...]:
        """All servers; spare ones only where they can join."""
        may_join = self.reconfigurations and self.change in ("any", "add", "replace")
        first = max(self.members, default=0) + 1
        return (*self.members, *range(first, first + self.spares if may_join else 0))

    @cached_property
    def configuration(self) -> Configuration:
        """The first configuration; it has a version if the leader of an epoch 1 has given it one."""
        is_numbered = self.reconfig_enabled and self.history and self.switches.numbers_first_list
        observers = frozenset(self.members) - frozenset(self.voters)
        return Configuration(self.quorums, observers, Zxid(1, 0) if is_numbered else ZERO_ZXID)

    @cached_property
    def changes(self) -> tuple[Change, ...]:
        """The changes that can be asked for, in some configuration."""
        return tuple(
            Change(kind, sid, joiner)
            for kind in CHANGE_KINDS
            if self.change in ("any", kind)
            for sid in self.sids
            for joiner in (self.sids[len(self.members) :] if kind == "replace" else (0,))
        )

    @property
    def reconfig_enabled(self) -> bool:
        """True if clients may change the ensemble (``reconfigEnabled``)."""
        return bool(self.reconfigurations) and self.change_by == "reconfig"

    @property
    def is_fine(self) -> bool:
        """True if the threads of a server interleave."""
        return self.grain == "fine"

    @property
    def rolls(self) -> bool:
        """True if the ensemble is changed by rolling restarts."""
        return bool(self.reconfigurations) and self.change_by == "restart"

    @property
    def records_crashes(self) -> bool:
        """Whether states have the history variable `Ghosts.at_crash`, which adds states."""
        return False

    @cached_property
    def missing(self) -> tuple[int, ...]:
        """The servers that never run."""
        return self.voters[: self.absent]

    @property
    def tells_files_apart(self) -> bool:
        """True if snapshots and the log are files of their own."""
        return self.storage == "fine"

    def is_quorum(self, sids: frozenset[int]) -> bool:
        """True if these servers contain a quorum."""
        return self.quorums.contains_quorum(sids)


model = Model(
    "zookeeper", "FastLeaderElection and Zab 1.0 as ZooKeeper's releases run them", Scope, MODEL_GLOSSARY
)


@model.called("release")
def describe_release(scope: Scope) -> str:
    """The release, which has no number where all known bugs are fixed but those that were switched on."""
    if scope.release != FIXED:
        return f"ZooKeeper {scope.release}"
    return "ZooKeeper" if scope.changed else "ZooKeeper without its known bugs"


def server(scope: Scope) -> tuple[int, ...]:
    """Each server."""
    return scope.sids


def voter(scope: Scope) -> tuple[int, ...]:
    """Each server that votes, or may come to."""
    return scope.sids if scope.reconfigurations else scope.voters


def ordered_pair(scope: Scope) -> tuple[tuple[int, int], ...]:
    """Each server with each other one."""
    return tuple(permutations(scope.sids, 2))


def leader_and_learner(scope: Scope) -> tuple[tuple[int, int], ...]:
    """Each server that can lead with each other one."""
    return tuple((one, other) for one in voter(scope) for other in scope.sids if one != other)


def learner_and_leader(scope: Scope) -> tuple[tuple[int, int], ...]:
    """Each server with each other one that can lead."""
    return tuple((learner, leader) for leader, learner in leader_and_learner(scope))


def ordered_voters(scope: Scope) -> tuple[tuple[int, int], ...]:
    """Each server that votes with each other one."""
    return tuple(permutations(voter(scope), 2))


def pair(scope: Scope) -> tuple[tuple[int, int], ...]:
    """Each two servers, in one order."""
    return tuple(combinations(scope.sids, 2))


def nonempty_subsets(sids: tuple[int, ...]) -> Iterator[tuple[int, ...]]:
    """All sets of these servers but the empty one, the smallest first."""
    return chain.from_iterable(combinations(sids, size) for size in range(1, len(sids) + 1))


def leader_and_supporters(scope: Scope) -> tuple[tuple[int, tuple[int, ...]], ...]:
    """Each set that is a quorum, or may come to be one, with each of its members."""
    quorums = (
        sids
        for sids in nonempty_subsets(voter(scope))
        if scope.reconfigurations or scope.is_quorum(frozenset(sids))
    )
    return tuple((leader, quorum) for quorum in quorums for leader in quorum)
