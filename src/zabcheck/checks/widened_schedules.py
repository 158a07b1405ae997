"""The three-server schedules of known bugs, written for two quorums of any ensemble.

A schedule names its faults and elections. The model supplies the steps between them, in which releases differ.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.scope import nonempty_subsets

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.model.quorums import QuorumVerifier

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


class StepDisabledError(Exception):
    """The model does not allow a step of a schedule."""


class Run:
    """A run of the model under construction. A step with several successors takes the first."""

    def __init__(self, evaluator: Evaluator) -> None:
        self._evaluator = evaluator
        self._instances = {(each.name, each.arguments): each for each in evaluator.selection.transitions}
        self.states = [evaluator.initial[0]]
        self.path: list[PathStep] = []

    def start_with_log(self, sid: int, *, is_longer: bool) -> None:
        """Start from disks of one epoch on which only the log of ``sid`` is longer, or shorter, than the rest."""
        for state in self._evaluator.initial:
            servers = self._evaluator.load_proxy(state).servers
            own = servers[sid].tree.zxid
            others = [me.tree.zxid for other, me in servers.items() if other != sid]
            if own > max(others) if is_longer else own < min(others):
                self.states = [state]
                return
        raise StepDisabledError

    def try_take(self, name: str, *arguments: Any) -> bool:
        """Take a step if it is enabled, and return whether it was."""
        instance = self._instances.get((name, arguments))
        if instance and (found := next(self._evaluator.successors(self.states[-1], instance), None)):
            self.path.append(PathStep(instance, found[0]))
            self.states.append(found[1])
            return True
        return False

    def take(self, name: str, *arguments: Any) -> None:
        if not self.try_take(name, *arguments):
            raise StepDisabledError

    def elect(self, supporters: Sids) -> int:
        """Elect the best of ``supporters``, and return it."""
        for sid in supporters:
            if self.try_take("elect", sid, supporters):
                return sid
        raise StepDisabledError

    def receive_history(self, learner: int, leader: int) -> None:
        """Send a learner its DIFF, TRUNC or SNAP, and deliver everything up to and including NEWLEADER."""
        self.take("leader_send_newleader", leader, learner)
        while not self.try_take("learner_process_newleader", learner, leader):
            kinds = ("diff", "trunc", "snap", "proposal", "commit")
            if not any(self.try_take(f"learner_process_{kind}", learner, leader) for kind in kinds):
                raise StepDisabledError

    def sync_through(self, learner: int, last: Sync) -> None:
        """Take a learner's steps for NEWLEADER, up to and including ``last``."""
        while last in self._evaluator.load_proxy(self.states[-1]).servers[learner].steps:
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
    run.fail_over(tuple(sorted({*quorums.old, *quorums.new})))
    for sid in followers:
        run.take("learner_process_uptodate", sid, leader)
        run.sync_through(sid, Sync.COMMIT_REST)
        run.take("leader_process_ack", leader, sid)
    run.take("leader_process_request", leader)
    for sid in followers:
        run.take("learner_process_proposal", sid, leader)
        run.take("log_thread_write", sid)
        run.take("leader_process_ack", leader, sid)
    run.take("log_thread_write", leader)
    for sid in quorums.shared:
        run.take("learner_time_out", sid, leader)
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
    run.take("crash_in_snapshot", quorums.successor, quorums.new)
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


@dataclass(frozen=True)
class WidenedSchedule:
    """A schedule, the guarantee that it violates, and its bounds, given the number of shared servers."""

    take_steps: Callable[[Run, Quorums], None]
    violates: str
    bounds: Callable[[int], Mapping[str, Any]]


# A follower that lacks the second of two transactions gets a DIFF. One with an empty log gets a SNAP.
_UNEQUAL_LOGS = {"start": "divergent", "history": 2, "transactions": 0}
_ACK_BEFORE_LOG = WidenedSchedule(
    _crash_after_ack, "P1s", lambda shared: _UNEQUAL_LOGS | {"crashes": shared + 1}
)

SCHEDULES = {
    "trunc-of-committed": WidenedSchedule(_truncate_committed, "P1s", lambda shared: {"timeouts": shared}),
    "unapplied-diff": WidenedSchedule(_leave_diff_unapplied, "P1s", lambda _: _UNEQUAL_LOGS),
    "ZOOKEEPER-4643": WidenedSchedule(_crash_after_epoch, "P1s", lambda _: _UNEQUAL_LOGS | {"crashes": 2}),
    "ZOOKEEPER-4646": _ACK_BEFORE_LOG,
    "ZOOKEEPER-3911": _ACK_BEFORE_LOG,
    "overwritten-snapshot": WidenedSchedule(
        _crash_in_snapshot, "P1s", lambda _: _UNEQUAL_LOGS | {"history": 1, "crashes": 2, "storage": "fine"}
    ),
    "ZOOKEEPER-1549": WidenedSchedule(
        _snapshot_uncommitted, "P2", lambda _: _UNEQUAL_LOGS | {"storage": "fine"}
    ),
}
