"""Variants of the protocol: other readings of the paper's ambiguities, and mutants.

Each variant overrides a method of `Rules` and lists the properties that catch it. The tests verify those lists in
small scopes, which shows that every property can fail.
"""

# ruff: noqa: ARG002 - an override may ignore arguments

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zab.decisions import Rules
from zabcheck.model.zab.history import LogEntry
from zabcheck.model.zab.scope import Scope, model

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.zab.history import History, Log
    from zabcheck.model.zab.state import Peer, Report, Server

SPEC_ISSUES = "zookeeper-specifications/protocol-spec/issues.md"

# The reachability goals that need an established epoch.
ESTABLISHED_EPOCH_GOALS = (
    "LeaderInBroadcast",
    "LaterEpochDelivers",
    "DeposedLeaderStays",
    "JoinsDuringBroadcast",
    "RedundantProposal",
    "OldLeaderCommits",
    "TwoEpochsEstablished",
)


def register_variant(
    name: str, caught_by: tuple[str, ...], source: str = "", **needs: int
) -> Callable[[type[Rules]], type[Rules]]:
    """Return a decorator that registers a `Rules` subclass as a variant, described by its docstring.

    ``needs`` raises the default bounds where they are too small for the properties in ``caught_by`` to fail.
    """

    def register(rules: type[Rules]) -> type[Rules]:
        def apply(scope: Scope) -> Scope:
            return replace(scope, rules=rules())

        sentence = " ".join((rules.__doc__ or "").split())
        model.variant(name, sentence, caught_by=caught_by, source=source, needs=needs)(apply)
        return rules

    return register


# Ambiguities in the paper, as the authors of the specification first read them


@register_variant(
    "propose-to-established-only", ("ProposalConsistent",), source=f"{SPEC_ISSUES}, issue 1", transactions=2
)
class ProposeToEstablishedOnly(Rules):
    """Proposals go only to followers that acknowledged NEWLEADER, so a follower misses those sent while it joins."""

    def hears_proposals(self, peer: Peer) -> bool:
        return peer.ackld.connected


@register_variant("redundant-proposal-illegal", ("ProposalConsistent",), source=f"{SPEC_ISSUES}, issue 2")
class RedundantProposalIllegal(Rules):
    """A follower treats a proposal that it already received in NEWLEADER as an error."""

    def redundant_proposal_is_legal(self) -> bool:
        return False


@register_variant(
    "latecomer-delivers-acknowledged", ("CommitConsistent",), source=f"{SPEC_ISSUES}, issue 3", transactions=2
)
class LatecomerDeliversAcknowledged(Rules):
    """COMMITLD makes a late joiner deliver its whole acknowledged history, including uncommitted transactions."""

    def latecomer_delivers_up_to(self, acknowledged: Zxid, committed: Zxid) -> Zxid:
        return acknowledged


# Mutants of discovery


@register_variant("half-is-a-quorum", ("Leadership1", "Leadership2"), servers=4)
class HalfIsAQuorum(Rules):
    """Exactly half of the servers count as a quorum."""

    def is_quorum(self, members: int, servers: int) -> bool:
        return 2 * members >= servers


@register_variant("epoch-reused", ("Leadership2",))
class EpochReused(Rules):
    """A leader reuses the highest reported epoch instead of incrementing it."""

    def new_epoch(self, accepted: tuple[int, ...]) -> int:
        return max(*accepted, 1)


@register_variant("earlier-epoch-accepted", ("EpochsMonotone",), timeouts=2, epochs=3)
class EarlierEpochAccepted(Rules):
    """A follower accepts a new epoch even if it has accepted a later one."""

    def may_accept(self, offered: int, accepted: int) -> bool:
        return True


@register_variant("promise-forgotten", ("EpochFiles",))
class PromiseForgotten(Rules):
    """A follower neither stores its accepted epoch nor checks NEWLEADER against it."""

    def promise(self, offered: int, accepted: int) -> int:
        return accepted

    def keeps_promise(self, offered: int, accepted: int) -> bool:
        return True


@register_variant("promise-unrecorded", ("Leadership1", "Leadership2", *ESTABLISHED_EPOCH_GOALS))
class PromiseUnrecorded(Rules):
    """A follower does not store its accepted epoch, and so rejects its leader's NEWLEADER."""

    def promise(self, offered: int, accepted: int) -> int:
        return accepted


@register_variant(
    "leader-keeps-its-history",
    ("P1s", "LeaderLogCompleteness", "PrefixConsistency", "Agreement"),
    transactions=2,
)
class LeaderKeepsItsHistory(Rules):
    """A leader starts its epoch with its own log, even if others report a more recent one."""

    def initial_history(self, leader: Id, reports: Mapping[Id, Report]) -> tuple[Txn, ...]:
        return reports[leader].txns


@register_variant("zxid-before-epoch", ("P2",), timeouts=2, epochs=3)
class ZxidBeforeEpoch(Rules):
    """A leader selects the log with the highest zxid, even from a server that missed a later epoch."""

    def initial_history(self, leader: Id, reports: Mapping[Id, Report]) -> tuple[Txn, ...]:
        best = max(report.summary[1] for report in reports.values())
        return max(report.txns for report in reports.values() if report.summary[1] == best)


@register_variant("histories-merged", ("P2",), timeouts=2, epochs=3)
class HistoriesMerged(Rules):
    """A leader appends transactions from other logs to the most recent log instead of dropping them."""

    def initial_history(self, leader: Id, reports: Mapping[Id, Report]) -> tuple[Txn, ...]:
        best = super().initial_history(leader, reports)
        others = {txn for report in reports.values() for txn in report.txns}
        return (*best, *sorted(others.difference(best)))


# Mutants of synchronization


@register_variant(
    "sync-skips-committed",
    (
        "PrefixConsistency",
        "Agreement",
        "TotalOrder",
        "LocalPrimaryOrder",
        "HistoryConsistency",
        "ProcessConsistency",
        "LogContiguity",
        "PublishedAgreement",
        "PublishedTotalOrder",
        "CommitConsistency",
        "CommittedLogKept",
        "InitialHistoryIntegrity",
    ),
    transactions=2,
)
class SyncSkipsCommitted(Rules):
    """NEWLEADER omits committed transactions, on the assumption that the follower has them."""

    def history_to_send(self, leader: Server) -> Log:
        return leader.history.value[leader.last_committed.index :]


@register_variant("follower-keeps-its-tail", ("ProcessConsistency", "P2", "OrphanDiscarded"), epochs=3)
class FollowerKeepsItsTail(Rules):
    """A follower adds the leader's history to its own log instead of replacing it."""

    def adopt(self, history: History, received: Log) -> None:
        new = {entry.txn.zxid for entry in received}
        history.value = tuple(entry for entry in history.value if entry.txn.zxid not in new) + received


@register_variant(
    "leader-delivers-late",
    ("PrimaryIntegrity", "PublishedPrimaryIntegrity", "CommittedLogMonotonicity"),
    transactions=2,
)
class LeaderDeliversLate(Rules):
    """A leader does not deliver the initial history, although its followers do."""

    def established_up_to(self, leader: Server) -> int:
        return leader.last_committed.index


@register_variant("follower-ignores-commitld", ("CommitConsistency",))
class FollowerIgnoresCommitld(Rules):
    """A follower enters the broadcast phase without delivering the initial history."""

    def delivers_initial_history(self) -> bool:
        return False


@register_variant("commitld-forgotten", ("Deadlock", "LeaderInBroadcast"))
class CommitldForgotten(Rules):
    """The leader does not send COMMITLD when the epoch is established."""

    def announces_establishment(self) -> bool:
        return False


# Mutants of broadcast


@register_variant("epoch-falls", ("GlobalPrimaryOrder",), transactions=2)
class EpochFalls(Rules):
    """A leader assigns the previous epoch to the zxids of its second and later transactions."""

    def next_zxid(self, last: Zxid, epoch: int) -> Zxid:
        return Zxid(epoch - 1, last.counter + 1) if last.epoch == epoch else Zxid(epoch, 1)


@register_variant("redundant-proposal-acknowledged", ("AckConsistent",))
class RedundantProposalAcknowledged(Rules):
    """A follower acknowledges a proposal that it already received in NEWLEADER."""

    def acknowledges_redundant_proposal(self) -> bool:
        return True


@register_variant("acknowledged-before-logged", ("P1s",))
class AcknowledgedBeforeLogged(Rules):
    """A follower acknowledges a proposal and never logs it."""

    def log(self, history: History, txn: Txn) -> None:
        pass


@register_variant("value-mangled", ("Integrity", "PublishedIntegrity"))
class ValueMangled(Rules):
    """A follower logs a different value than the one proposed."""

    def log(self, history: History, txn: Txn) -> None:
        history.append(LogEntry(Txn(txn.zxid, -1), frozenset()))


@register_variant("committed-out-of-order", ("CommitConsistent",), transactions=2)
class CommittedOutOfOrder(Rules):
    """A leader commits a transaction as soon as it has a quorum, even if an earlier one is outstanding."""

    def may_commit(self, index: int, committed: int, acks: int, servers: int) -> bool:
        return self.is_quorum(acks, servers)


@register_variant("never-committed", ("Deadlock", "CommittedEverywhere", "CommitSeenByLeaderOnly"))
class NeverCommitted(Rules):
    """A leader commits its initial history but no new transactions."""

    def may_commit(self, index: int, committed: int, acks: int, servers: int) -> bool:
        return False


# Mutants of fault handling


@register_variant("messages-survive", ("MessageLegal", "StateConsistent"))
class MessagesSurvive(Rules):
    """A message that was in transit when the connection broke is delivered later."""

    def forgets_messages_of_broken_connection(self) -> bool:
        return False


@register_variant("restart-loses-accepted-epoch", ("EpochFiles", "EpochsMonotone"), restarts=1)
class RestartLosesAcceptedEpoch(Rules):
    """The accepted epoch is lost on restart."""

    def restart(self, server: Server) -> None:
        super().restart(server)
        server.accepted_epoch = 0


@register_variant("restart-loses-current-epoch", ("EpochsMonotone", "EpochFiles"), restarts=1)
class RestartLosesCurrentEpoch(Rules):
    """The current epoch is lost on restart."""

    def restart(self, server: Server) -> None:
        super().restart(server)
        server.current_epoch = 0


@register_variant("restart-loses-log", ("P1s", "LeaderLogCompleteness", "CommittedLogKept"), restarts=1)
class RestartLosesLog(Rules):
    """The log is lost on restart."""

    def restart(self, server: Server) -> None:
        super().restart(server)
        server.history.value = ()
