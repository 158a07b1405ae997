"""Collects the evidence that a server had a transaction: its votes, its snapshots, its log files and its disk.

A transaction that a DIFF or SNAP may have brought does not count. That leader may have had a later epoch, which it
never established. Neither does a copy that the transaction's own leader removed: a leader truncates the proposals that
it has not committed from a learner that rejoins, and sends them again. That copy still counts if the leader has only a
text log, which does not show whether it counted the learner's ACK and committed the transaction.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator
from enum import IntEnum, auto
from functools import cached_property
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.event import (
    Applied,
    ElectionBegan,
    FirstProposal,
    Hex,
    Loaded,
    LogFileOpened,
    Logged,
    SnapshotTaken,
    Started,
    SyncInputs,
    SyncReceived,
    UptodateReceived,
)
from zabcheck.traces.history.server import State
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from zabcheck.traces.event import Base, Record, Snapshot
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule, DiskHistory
    from zabcheck.traces.rules.epoch_order import Epoch, EpochOrder


class Proof(IntEnum):
    """The weakest fact that an observation proves."""

    RECEIVED = auto()  # the server may have crashed before the sync
    LOGGED = auto()
    APPLIED = auto()


class Observation(NamedTuple):
    """An event which shows that a server had a transaction in the transaction's own epoch."""

    zxid: int
    proof: Proof
    is_live: bool  # made by a process that has served, so that no change of its disk can have preceded it
    server: int
    event: Base
    time: float  # see `EpochOrder.stamp`


# A server, its process (-1 in a peer's log), an epoch, a proof and the liveness.
Key = tuple[int, int, int, Proof, bool]


class Observations(Rule):
    """Keeps the last transaction of each epoch that each process shows."""

    def __init__(self, context: ValidationContext, order: EpochOrder, disk_rule: DiskConsistencyRule) -> None:
        super().__init__(context)
        self._order = order
        self._disk_rule = disk_rule
        self._processes: Counter[int] = Counter()  # by server; a new process may reuse zxids
        self._latest: dict[Key, Observation] = {}  # the one with the highest zxid
        # The zxid of the TRUNC or SNAP that removed an observed transaction.
        self._removed_to: dict[Key, int] = {}
        # The learner, the epoch and a possible zxid of each TRUNC or SNAP by which a leader removes its own proposals.
        self._rejoins: set[tuple[int, int, int]] = set()
        self._last_votes: dict[int, int] = {}  # by server
        # The zxid and the process of the highest vote, by server and epoch of the zxid.
        self._highest_votes: dict[tuple[int, int], tuple[int, int]] = {}
        # The server and zxid of each snapshot that may precede service, and so have uncommitted transactions.
        self.unserved_snapshots: set[tuple[int, int]] = set()
        self.began_empty: set[int] = set()  # the servers whose first logged vote has no transaction
        # By server, the zxids that a DIFF or SNAP offered.
        self._synchronized: defaultdict[int, ZxidSet] = defaultdict(ZxidSet)

    def get_handlers(self) -> EventHandlers:
        return {
            Started: lambda event: self._processes.update([event.server or 0]),
            ElectionBegan: self._on_election_began,
            **dict.fromkeys((Loaded, Logged), lambda event: self._observe(event, event.zxid, Proof.LOGGED)),
            LogFileOpened: lambda event: self._observe(event, event.zxid, Proof.RECEIVED),
            FirstProposal: self._on_first_proposal,
            SnapshotTaken: self._on_snapshot_taken,
            Applied: self._on_applied,
            SyncInputs: self._on_sync_inputs,
            SyncReceived: self._on_sync_received,
            UptodateReceived: self._on_uptodate,
        }

    def _on_election_began(self, event: ElectionBegan) -> None:
        """Record the vote. It covers all that the process has logged, so any later proposal was only received."""
        if not is_unset(event.zxid):
            sid = event.server or 0
            if sid not in self._last_votes and not event.zxid:
                self.began_empty.add(sid)
            self._last_votes[sid] = int(event.zxid)
            self.unserved_snapshots.add((sid, int(event.zxid)))  # a new leader writes one of its whole log
            vote = sid, get_epoch(event.zxid)
            self._highest_votes[vote] = max(
                (int(event.zxid), self._processes[sid]), self._highest_votes.get(vote, (0, 0))
            )
            key = sid, self._processes[sid], self.context.histories.get(sid).disk.epoch, Proof.RECEIVED, True
            if key in self._latest and self._latest[key].zxid > event.zxid:
                del self._latest[key]
            self._observe(event, event.zxid, Proof.LOGGED)

    def _on_first_proposal(self, event: FirstProposal) -> None:
        """Record the proposal for the follower and its leader. It shows the epoch, if the log has not named that."""
        self._observe(event, event.zxid, Proof.RECEIVED)
        history = self.context.histories.get(event.server)
        if history.is_serving:
            self._observe_synchronization(event, get_epoch(event.zxid))
            if (leader := history.current.leader) is not None:
                self._observe(event, event.zxid, Proof.RECEIVED, leader)

    def _on_uptodate(self, event: UptodateReceived) -> None:
        self._observe_synchronization(event, self.context.histories.get(event.server).current.epoch)

    def _observe_synchronization(self, event: Base, epoch: int | None) -> None:
        """Record the zxid to which a leader synchronized a serving learner, if that is of the leader's epoch."""
        sync = self.context.histories.get(event.server).find(SyncReceived, unless=(Started, ElectionBegan))
        if sync and sync.mode != "trunc" and get_epoch(sync.zxid) == epoch:
            self._observe(sync, sync.zxid, Proof.APPLIED)

    def _on_snapshot_taken(self, event: SnapshotTaken) -> None:
        self._observe(event, event.zxid, Proof.LOGGED)
        self._observe_data_tree(event, event.zxid)
        if self.context.histories.get(event.server).current.state in (
            State.STARTING,
            State.ELECTING,
            State.SYNCING,
        ):
            self.unserved_snapshots.add((event.server or 0, event.zxid))

    def _on_applied(self, event: Applied) -> None:
        """Ignore a text log. It has the same line when a server replays its log, after lines that may be lost."""
        if not is_from_text_log(event):
            self._observe_data_tree(event, event.zxid)

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        self._observe_data_tree(event, event.last_processed)
        history, epoch = self.context.histories.get(event.server), get_epoch(event.peer_last)
        is_own_epoch = history.is_serving and history.current.epoch == epoch
        if is_own_epoch and event.peer_last > event.last_processed and not is_from_text_log(event):
            self._rejoins |= {
                (event.learner, epoch, zxid) for zxid in (event.max_committed, event.last_processed)
            }
        else:
            self._observe(event, event.peer_last, Proof.LOGGED, event.learner)

    def _on_sync_received(self, event: SyncReceived) -> None:
        sid = event.server or 0
        if event.mode != "diff":
            for key, each in self._latest.items():
                if each.server == each.event.server == sid and each.zxid > event.zxid:
                    self._removed_to.setdefault(key, int(event.zxid))
        if is_unset(event.zxid):
            return
        epoch = get_epoch(event.zxid)
        had = self._last_votes.get(sid, make_zxid(epoch))
        # A leader that has lost the learner's epoch may take it back to a zxid that the learner never had. The learner
        # adopts that zxid even from a TRUNC, and names its snapshot after it.
        is_taken_back = get_epoch(had) > epoch
        if is_taken_back:
            had, _ = self._highest_votes.get((sid, epoch), (make_zxid(epoch), 0))
        if event.mode != "trunc" or is_taken_back:
            self._synchronized[sid].add_range(had + 1, event.zxid + 1)

    def _observe_data_tree(self, event: Base, zxid: int) -> None:
        """Record the last zxid that a server has applied, if it serves in that epoch.

        Any other server, such as a read-only one, applies its whole log. A zxid of an earlier epoch is either part of
        an initial history, or a discarded proposal.
        """
        history = self.context.histories.get(event.server)
        if history.is_serving and history.current.epoch == get_epoch(zxid):
            self._observe(event, zxid, Proof.APPLIED)

    def _observe(self, event: Base, zxid: int, proof: Proof, peer: int | None = None) -> None:
        sid = (event.server or 0) if peer is None else peer
        if (
            is_unset(zxid)
            or not get_counter(zxid)
            or (proof < Proof.APPLIED and zxid in self._synchronized[sid])
        ):
            return
        is_live = peer is None and self.context.histories.get(sid).has_served_since_start
        key = sid, self._processes[sid] if peer is None else -1, get_epoch(zxid), proof, is_live
        known = self._latest.get(key)
        if known is None or known.zxid < zxid or (known.zxid == zxid and key in self._removed_to):
            self._removed_to.pop(key, None)
            self._latest[key] = Observation(int(zxid), proof, is_live, sid, event, self._order.stamp(event))

    def _list_disk_observations(self) -> Iterator[Observation]:
        """Yield the end of each run of records, including those that a SNAP has superseded, and each snapshot."""
        for sid, disk in self._disk_rule.get_final_histories().items():
            history = self.context.histories.get(sid)
            entries: list[tuple[int, Record | Snapshot]] = [
                (last.zxid, last) for _, last in disk.contiguous_ranges
            ]
            for zxid, entry in (*entries, *disk.list_snapshots()):
                epoch = get_epoch(zxid)
                # A server leaves an epoch with a vote. Records beyond it were copied from another server's disk, if
                # it has stopped since.
                vote, process = self._highest_votes.get((sid, epoch), (inf, 0))
                is_copied = (
                    zxid > vote
                    and (process < self._processes[sid] or not history.is_serving)
                    and history.disk.epoch > epoch
                    and not history.may_have_log_gap
                )
                if get_counter(zxid) and zxid not in self._synchronized[sid] and not is_copied:
                    yield Observation(int(zxid), Proof.LOGGED, False, sid, entry, inf)

    def _list_earlier_observations(self) -> Iterator[Observation]:
        """Yield the zxids of probes and the ends of the logs in copies, if a later epoch omits them."""
        order = self._order
        for name, probe in self.context.inventory.served_zxids:
            zxid, sid = Hex(probe.zxid or 0), probe.server
            event = Applied(track=f"s{sid}/probe", seq=0, server=sid, wall=probe.time, at=name, zxid=zxid)
            # The time shows to which use of an epoch number a probe belongs. The logs may be in UTC.
            times = (probe.time or inf, probe.utc_time or inf)
            numbering, other = (order.find_epoch(zxid, event, sid, time).numbering for time in times)
            is_placed = not order.has_reused_numbers or (probe.time is not None and numbering == other)
            if is_placed and get_counter(zxid) and order.find_omitting(zxid, numbering):
                yield Observation(int(zxid), Proof.APPLIED, False, sid, event, times[0])
        for disk, end in self._list_omitted_copies():
            if end.zxid not in self._synchronized[disk.server]:
                yield Observation(int(end.zxid), Proof.LOGGED, False, disk.server, end, inf)

    def _list_omitted_copies(self) -> Iterator[tuple[DiskHistory, Record]]:
        for disk in self._disk_rule.list_copies():
            yield from ((disk, end) for _, end in disk.contiguous_ranges if self._is_omitted(end.zxid))

    def _is_omitted(self, zxid: int) -> bool:
        """Return whether an epoch omits a transaction. No copy shows which use of a number it belongs to."""
        order = self._order
        return bool(get_counter(zxid) and not order.has_reused_numbers and order.find_omitting(zxid, 0))

    @cached_property
    def by_epoch(self) -> dict[Epoch, list[Observation]]:
        """The observations of each epoch, highest first. Read it only after the last event."""
        groups = defaultdict(list)
        # A leader's line about a learner may be read before that learner's earlier synchronizations.
        logged = (
            each
            for key, each in self._latest.items()
            if (each.server == each.event.server or each.zxid not in self._synchronized[each.server])
            and (
                each.proof is Proof.APPLIED
                or (each.server, get_epoch(each.zxid), self._removed_to.get(key)) not in self._rejoins
            )
        )
        observations = (*logged, *self._list_disk_observations(), *self._list_earlier_observations())
        for each in sorted(observations, key=lambda each: each[:3], reverse=True):
            groups[self._order.find_epoch(each.zxid, each.event, each.server, each.time)].append(each)
        return groups

    @cached_property
    def log_ends(self) -> dict[Epoch, list[tuple[DiskHistory, Record]]]:
        """The end of each run of records, even if a DIFF brought it. Read it only after the last event."""
        ends, disks = defaultdict(list), self._disk_rule.get_final_histories().values()
        finals = ((disk, last) for disk in disks for _, last in disk.contiguous_ranges)
        for disk, last in (*finals, *self._list_omitted_copies()):
            ends[self._order.find_epoch(last.zxid, last, disk.server, inf)].append((disk, last))
        return ends

    def has_voted_with(self, sid: int, zxid: int) -> bool:
        """Return whether a server's last process took a transaction through an election, without reloading it."""
        history = self.context.histories.get(sid)
        vote = history.find(ElectionBegan, unless=(Started,))
        later = history.find(FirstProposal, unless=(Started,))
        has_voted = vote is not None and zxid <= vote.zxid and self._has_live_vote(vote)
        return has_voted or (later is not None and get_epoch(later.zxid) > get_epoch(zxid))

    def _has_live_vote(self, vote: ElectionBegan) -> bool:
        sid = vote.server or 0
        return (sid, self._processes[sid], get_epoch(vote.zxid), Proof.LOGGED, True) in self._latest
