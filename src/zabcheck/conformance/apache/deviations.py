"""Finds the steps of a run at which the model is known to differ from Apache ZooKeeper.

Each finder belongs to a row of the known deviations in ``docs/models/zookeeper.md``, and follows the state that the
model omits. It reads only the model's run, so the outcome on the servers never decides whether a run counts.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.model.zookeeper.state.messages import Diff, Inform, Proposal, Role, Snap, Trunc
from zabcheck.model.zookeeper.state.server import Phase, SyncMode

if TYPE_CHECKING:
    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.messages import End, Packet

# The transitions whose packet a finder reads.
DELIVERIES = (
    "learner_process_diff",
    "learner_process_trunc",
    "learner_process_snap",
    "learner_process_proposal",
    "observer_process_inform",
)


class _ServerCopy:
    """The fields of a server that the finders read. The evaluator's proxy shows only one state at a time."""

    def __init__(self, state: State, sid: int) -> None:
        me = state.servers[sid]
        self.scope, self.role, self.phase, self.sync_mode = me.scope, me.role, me.phase, me.sync_mode
        self.is_learner, self.connected = me.is_learner, me.connected
        self.to_acknowledge = me.to_acknowledge
        self.has_buffered = not (me.not_logged.is_empty and me.packets_committed.is_empty)
        self.is_cut_off = me.leader is not None and not state.links[me.leader][sid].is_open
        self.logged = tuple(txn.zxid for txn in me.disk.records)
        disk = me.disk.value
        loaded = disk.log, disk.zxid, disk.log.txns[disk.base :]
        self.equals_disk = (me.tree.log, me.tree.zxid, me.committed_log.value) == loaded


class _ServerStep(NamedTuple):
    """One server before and after a step of the run, with the packet of `DELIVERIES` that it received."""

    before: _ServerCopy
    after: _ServerCopy
    packet: Packet | End | None


def _checks_zxids(release: str) -> bool:
    """Return whether ``release`` has the fix for ZOOKEEPER-4925, which requires consecutive zxids."""
    return release == FIXED or is_in_ranges(release, "since 3.9.4")


def _find_refused_gap(steps: Sequence[_ServerStep]) -> Iterator[int]:
    """Follow ``lastQueued`` in ``Learner.syncWithLeader``, which INFORMANDACTIVATE does not advance."""
    last: Zxid | None = None
    for index, (before, _, packet) in enumerate(steps):
        if before.phase is not Phase.SYNCHRONIZATION or not _checks_zxids(before.scope.release):
            last = None
        elif isinstance(packet, Proposal) or (isinstance(packet, Inform) and packet.designated is None):
            zxid = packet.txn.zxid
            if last is not None and zxid.epoch <= last.epoch and zxid != Zxid(last.epoch, last.counter + 1):
                yield index
            last = zxid


def _find_stale_sync_mode(steps: Sequence[_ServerStep]) -> Iterator[int]:
    """Follow ``QuorumPeer.syncMode``. After an interrupted SNAP, it makes each later learner role end in a reload."""
    is_stale = False
    for index, (before, after, packet) in enumerate(steps):
        leaves_leader = before.is_learner and (
            not after.is_learner or (before.connected and not after.connected)
        )
        if after.role is Role.DOWN or isinstance(packet, (Diff, Trunc, Snap)):
            is_stale = False
        elif leaves_leader and before.sync_mode is SyncMode.SNAP:
            is_stale = True
        elif leaves_leader and is_stale and not before.equals_disk:
            yield index


def _find_replaced_log_file(steps: Sequence[_ServerStep]) -> Iterator[int]:
    """Follow the names of the log files. After a start or TRUNC, the next record opens a file named after its zxid."""
    names, is_open = set(steps[0].before.logged[:1] if steps else ()), False
    for index, (before, after, packet) in enumerate(steps):
        if after.role is Role.DOWN or isinstance(packet, Trunc):
            names, is_open = names & set(after.logged), False
        elif (appended := after.logged[len(before.logged) :]) and not is_open:
            if appended[0] in names:
                yield index
            names, is_open = names | {appended[0]}, True


def _find_failed_acknowledgement(steps: Sequence[_ServerStep]) -> Iterator[int]:
    """Find deferred ACKs on a closed connection. Their exception drops the buffered proposals and commits."""
    for index, (before, after, _) in enumerate(steps):
        acknowledges = before.to_acknowledge and not after.to_acknowledge and after.phase is Phase.BROADCAST
        if acknowledges and before.is_cut_off and before.has_buffered:
            yield index


def _find_trunc_without_log(steps: Sequence[_ServerStep]) -> Iterator[int]:
    for index, (before, _, packet) in enumerate(steps):
        if isinstance(packet, Trunc) and not before.logged:
            yield index


FINDERS: dict[str, Callable[[Sequence[_ServerStep]], Iterator[int]]] = {
    "a learner refuses a gap in the zxids": _find_refused_gap,
    "a learner reloads its tree because of an earlier SNAP": _find_stale_sync_mode,
    "a new log file replaces one of the same name": _find_replaced_log_file,
    "a follower notices a closed connection while it acknowledges": _find_failed_acknowledgement,
    "a learner without a log file receives TRUNC": _find_trunc_without_log,
}


class Deviation(NamedTuple):
    """A step at which a run enters a known deviation."""

    step_index: int
    description: str


def find_deviation(run: ModelRun) -> Deviation | None:
    """Return the first known deviation that ``run`` enters, or None."""
    found = (
        Deviation(index, description)
        for sid in run.evaluator.scope.sids
        for steps in [list(_list_server_steps(run, sid))]
        for description, find in FINDERS.items()
        for index in find(steps)
    )
    return min(found, default=None)


def _list_server_steps(run: ModelRun, sid: int) -> Iterator[_ServerStep]:
    load = run.evaluator.load_proxy
    copies = [_ServerCopy(load(state), sid) for state in run.states]
    for index, step in enumerate(run.path):
        name, arguments = step.instance.name, step.instance.arguments
        receives = name in DELIVERIES and arguments[0] == sid
        packet = load(run.states[index]).links[sid][arguments[1]].value[0] if receives else None
        yield _ServerStep(copies[index], copies[index + 1], packet)
