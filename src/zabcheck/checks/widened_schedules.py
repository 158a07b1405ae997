"""The three-server schedules of known bugs, written for two quorums of any ensemble.

A schedule names its faults and elections. The model supplies the steps between them, in which releases differ.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import try_step
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.scope import nonempty_subsets
from zabcheck.model.zookeeper.starts import list_starts
from zabcheck.model.zookeeper.transitions.interruptions import DURING_FIRST_WRITE

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.model.zookeeper.catalog.switches import Switches
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope

Sids = tuple[int, ...]


@dataclass(frozen=True)
class Quorums:
    """A leader, a quorum that contains it, and a quorum that replaces it. Each has ascending ids."""

    leader: int
    old: Sids
    new: Sids
    # Of the servers in both quorums, the one that wins an election at equal logs.
    successor: int

    @property
    def shared(self) -> Sids:
        return tuple(sid for sid in self.old if sid in self.new)


def choose_quorums(system: QuorumVerifier) -> Quorums | None:
    """Return two quorums with the fewest common servers, or ``None`` if no leader can be replaced.

    The leader is the server that wins a cold start. This enumerates all sets of voters.
    """
    electable = {sid for sid in system.voters if system.weight(sid)}
    leader = max(electable, default=0)
    quorums = [set(sids) for sids in nonempty_subsets(tuple(sorted(system.voters)))]
    quorums = list(filter(system.contains_quorum, quorums))
    pairs = [
        (old, new)
        for old in quorums
        if leader in old
        for new in quorums
        if leader not in new and old & new & electable
    ]
    if not pairs:
        return None
    old, new = min(pairs, key=lambda pair: (len(pair[0] & pair[1]), len(pair[0]) + len(pair[1])))
    return Quorums(leader, tuple(sorted(old)), tuple(sorted(new)), max(old & new & electable))


class _RunEnded(Exception):  # noqa: N818 - not an error
    """A step is disabled, or the guarantee is violated."""


class Run:
    """A run of the model on an ordinary state object, which is much faster than the interpreter."""

    def __init__(self, scope: Scope, guarantee: str) -> None:
        self.scope, self._starts = scope, list_starts(scope)
        self._conditions = model.properties[guarantee].instantiate(scope)
        self._state = self._starts[0].build_state(scope)
        self.initial = 0  # the index of the initial state
        self.steps: list[tuple[str, tuple[Any, ...], tuple[int, ...]]] = []  # each with its choices
        self.is_violated = False

    def start_with_log(self, sid: int, *, is_longer: bool) -> None:
        """Start from disks of one epoch, on which only the log of ``sid`` is longer, or shorter, than the rest."""
        for index, start in enumerate(self._starts):
            own = start.disks[sid].log.zxid
            others = [disk.log.zxid for other, disk in start.disks.items() if other != sid]
            if own > max(others) if is_longer else own < min(others):
                self.initial, self._state = index, start.build_state(self.scope)
                return
        raise _RunEnded

    def try_take(self, name: str, *arguments: Any, choices: tuple[int, ...] = ()) -> bool:
        """Take a step if it is enabled, and return whether it was."""
        transition = model.transitions[name]
        # The model rules out some faults by their domain, and not by a guard.
        if transition.fault and all(
            each.arguments != arguments for each in transition.instantiate(self.scope)
        ):
            return False
        if not try_step(transition.function, self._state, *arguments, choices=choices):
            return False
        self.steps.append((name, arguments, choices))
        if not all(each.function(self._state, *each.arguments) for each in self._conditions):
            self.is_violated = True
            raise _RunEnded
        return True

    def take(self, name: str, *arguments: Any, choices: tuple[int, ...] = ()) -> None:
        if not self.try_take(name, *arguments, choices=choices):
            raise _RunEnded

    def iterate_states(self) -> Iterator[State]:
        """Repeat the run and yield its states. Each is valid only until the next is requested."""
        yield (state := self._starts[self.initial].build_state(self.scope))
        for name, arguments, choices in self.steps:
            try_step(model.transitions[name].function, state, *arguments, choices=choices)
            yield state

    def elect(self, supporters: Sids) -> int:
        """Elect the best of ``supporters``, and return it."""
        for sid in supporters:
            if self.try_take("elect", sid, supporters):
                return sid
        raise _RunEnded

    def receive_history(self, learner: int, leader: int) -> None:
        """Send a learner its DIFF, TRUNC or SNAP, and deliver everything up to and including NEWLEADER."""
        self.take("leader_send_newleader", leader, learner)
        while not self.try_take("learner_process_newleader", learner, leader):
            kinds = ("diff", "trunc", "snap", "proposal", "commit")
            if not any(self.try_take(f"learner_process_{kind}", learner, leader) for kind in kinds):
                raise _RunEnded

    def sync_through(self, learner: int, last: Sync) -> None:
        """Take a learner's steps for NEWLEADER, up to and including ``last``."""
        while last in self._state.servers[learner].steps:
            self.take("learner_continue_sync", learner)

    def flush_log(self, sid: int) -> None:
        while self.try_take("log_thread_write", sid):
            pass

    def establish(self, leader: int, servers: Iterable[int]) -> None:
        """Synchronize the other ``servers``, until ``leader`` has their ACKs of NEWLEADER."""
        for sid in servers:
            if sid != leader:
                self.receive_history(sid, leader)
                self.sync_through(sid, Sync.ACK_NEWLEADER)
                self.take("leader_process_ack", leader, sid)

    def start_serving(self, learner: int, leader: int) -> None:
        self.take("learner_process_uptodate", learner, leader)
        self.sync_through(learner, Sync.COMMIT_REST)
        self.take("leader_process_ack", leader, learner)

    def lose_leader(self, leader: int, servers: Iterable[int]) -> None:
        """Crash a leader. Those of ``servers`` that follow it notice."""
        self.take("crash", leader)
        for sid in servers:
            self.try_take("learner_notice_end", sid, leader)

    def fail_over(self, quorum: Sids) -> int:
        """Elect a leader, establish its epoch, and return it."""
        leader = self.elect(quorum)
        self.establish(leader, quorum)
        return leader


def _truncate_committed(run: Run, quorums: Quorums) -> None:
    """The old quorum commits a write. The shared servers reconnect before the leader applies it, and truncate it."""
    leader, followers = quorums.leader, [sid for sid in quorums.old if sid != quorums.leader]
    # A server can rejoin only while a quorum without it follows the leader.
    both = frozenset((*quorums.old, *quorums.new))
    may_rejoin = all(run.scope.is_quorum(both - {sid}) for sid in quorums.shared)
    run.fail_over(tuple(sorted(both)) if may_rejoin else run.scope.voters)
    for sid in followers:
        run.start_serving(sid, leader)
    run.take("leader_process_request", leader)
    for sid in followers:
        run.take("learner_process_proposal", sid, leader)
        run.take("log_thread_write", sid)
        run.take("leader_process_ack", leader, sid)
    run.take("log_thread_write", leader)
    for sid in quorums.shared:
        if not run.try_take("learner_time_out", sid, leader):
            run.take("crash", sid)
            run.take("restart", sid)
        run.take("leader_notice_end", leader, sid)
        run.take("join", sid, leader)
        run.take("leader_send_newleader", leader, sid)
        run.take("learner_process_trunc", sid, leader)
    run.take("commit_thread_apply", leader)
    run.lose_leader(leader, quorums.new)
    run.fail_over(quorums.new)


def _sync_lagging_successor(run: Run, quorums: Quorums, last: Sync) -> None:
    """The successor lacks a committed write, and is the first to get the epoch of a new leader."""
    run.start_with_log(quorums.successor, is_longer=False)
    run.take("elect", quorums.leader, quorums.old)
    run.receive_history(quorums.successor, quorums.leader)
    run.sync_through(quorums.successor, last)


def _leave_diff_unapplied(run: Run, quorums: Quorums) -> None:
    _sync_lagging_successor(run, quorums, Sync.ACK_NEWLEADER)
    run.flush_log(quorums.successor)
    run.lose_leader(quorums.leader, quorums.shared)
    run.fail_over(quorums.new)


def _crash_after_epoch(run: Run, quorums: Quorums) -> None:
    _sync_lagging_successor(run, quorums, Sync.EPOCH)
    run.take("crash", quorums.successor)
    run.lose_leader(quorums.leader, quorums.shared)
    run.take("restart", quorums.successor)
    run.fail_over(quorums.new)


def _crash_in_snapshot(run: Run, quorums: Quorums) -> None:
    _sync_lagging_successor(run, quorums, Sync.ACK_NEWLEADER)
    run.lose_leader(quorums.leader, quorums.shared)
    election = (quorums.successor, quorums.new)
    run.take("crash_during", quorums.successor, "elect", election, choices=DURING_FIRST_WRITE)
    for sid in quorums.new:
        run.try_take("learner_find_no_leader", sid, quorums.successor)
    run.take("restart", quorums.successor)
    run.fail_over(quorums.new)


def _crash_after_ack(run: Run, quorums: Quorums) -> None:
    """A new epoch commits a proposal of its leader. The shared servers crash before they log it."""
    run.start_with_log(quorums.leader, is_longer=True)
    run.fail_over(quorums.old)
    for sid in quorums.shared:
        run.take("crash", sid)
        run.take("restart", sid)
    run.take("crash", quorums.leader)
    run.fail_over(quorums.new)


def _snapshot_uncommitted(run: Run, quorums: Quorums) -> None:
    """A new leader saves its uncommitted proposal in a snapshot and crashes. It rejoins a leader that lacks it."""
    run.start_with_log(quorums.leader, is_longer=True)
    run.take("elect", quorums.leader, quorums.old)
    run.lose_leader(quorums.leader, quorums.shared)
    leader = run.fail_over(quorums.new)
    run.take("restart", quorums.leader)
    run.take("join", quorums.leader, leader)
    run.establish(leader, [quorums.leader])
    run.start_serving(quorums.leader, leader)


def _allow_reconnects(quorums: Quorums, switches: Switches) -> dict[str, Any]:
    """Return the bounds for timeouts, or for restarts if only these apply a server's log (ZOOKEEPER-2845)."""
    count = len(quorums.shared)
    return {"timeouts": count} if switches.fast_forwards else {"crashes": count + 1}


def _split_one_write(quorums: Quorums, _: Switches) -> dict[str, Any]:
    """Return the bounds in which the shorter logs are empty, so that their servers get a SNAP."""
    return {"start": "divergent", "transactions": 0, "crashes": len(quorums.shared) + 1, "storage": "fine"}


def _split_two_writes(quorums: Quorums, switches: Switches) -> dict[str, Any]:
    """Return the bounds in which the shorter logs have one transaction, so that their servers get a DIFF."""
    return _split_one_write(quorums, switches) | {"history": 2}


@dataclass(frozen=True)
class WidenedSchedule:
    """The steps that trigger a bug, the bounds that allow them, and the guarantee that they violate."""

    take_steps: Callable[[Run, Quorums], None]
    bounds: Callable[[Quorums, Switches], Mapping[str, Any]]
    violates: str = "P1s"

    def run(self, scope: Scope, quorums: Quorums) -> Run:
        """Take the steps, up to the first violation or disabled step."""
        run = Run(scope, self.violates)
        with suppress(_RunEnded):
            self.take_steps(run, quorums)
        return run


SCHEDULES = {
    "trunc-of-committed": WidenedSchedule(_truncate_committed, _allow_reconnects),
    "unapplied-diff": WidenedSchedule(_leave_diff_unapplied, _split_two_writes),
    "ZOOKEEPER-4643": WidenedSchedule(_crash_after_epoch, _split_two_writes),
    "ZOOKEEPER-4646": WidenedSchedule(_crash_after_ack, _split_two_writes),
    "ZOOKEEPER-3911": WidenedSchedule(_crash_after_ack, _split_two_writes),
    "overwritten-snapshot": WidenedSchedule(_crash_in_snapshot, _split_one_write),
    "ZOOKEEPER-1549": WidenedSchedule(_snapshot_uncommitted, _split_two_writes, "P2"),
}
