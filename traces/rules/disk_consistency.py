"""Disks: the same bytes under the same zxid, no holes, and histories that are one.

The history of a server is its newest valid snapshot and, in file order, the records with a larger zxid, repeats left
out (``FileTxnSnapLog.restore``). What a snapshot covers may stand in the log or not, and what stands there may be dead:
a proposal that was never committed stays in an old file when its server is brought up to date with SNAP. So of records
up to the newest snapshot the bytes are compared, and what is not among them though no snapshot explains that: a server
that was sent a snapshot keeps it, and old snapshots are thrown away before newer ones (``PurgeTxnLog``).

Within an epoch zxids have no gaps. So a history is known by where each epoch begins and ends in it: that is all that
is kept, besides the records that not all servers were read up to yet.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import dataclass, field
from itertools import pairwise
from operator import itemgetter
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import may_differ_only_by_digest
from zabcheck.traces.event import Epochs, Hex, Image, LogFile, Record, Sent, Snapshot
from zabcheck.traces.rules.base import Rule, declare_property
from zabcheck.traces.rules.connections import PROPOSAL_TYPES

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

SAME_ZXID = "SameZxid"
LOG_CONTIGUITY = "LogContiguity"
TOTAL_ORDER = "TotalOrder"
DISCARDED_STAYS_DISCARDED = "P2"
EPOCH_FILES = "EpochFiles"
LOG_GAP_BUG = "ZOOKEEPER-4541"
"""The bug that leaves holes: the thread that writes the log dies with the connection to the leader, the tree lives."""
MAX_CACHED_RECORDS = 200_000
"""Records that are kept for comparison before those are dropped that every server was read past."""


@dataclass
class DiskHistory:
    """The history on one disk, or on a copy of it."""

    server: int
    image: Image
    snapshot: Snapshot | None = None
    """the newest valid one"""
    epoch_files: Epochs | None = None
    first_by_epoch: dict[int, Record] = field(default_factory=dict)
    last_by_epoch: dict[int, Record] = field(default_factory=dict)
    """by epoch, of the records later than the snapshot"""
    last_record: Record | None = None
    """the last of them"""
    highest_zxid_read: int = 0
    """the largest zxid read, snapshot and dead records included"""
    log_file_count: int = 0
    """number of files of the log; without any, the transactions behind the snapshot are not known"""
    record_count: int = 0
    snapshot_zxids: list[int] = field(default_factory=list)
    """the zxid at which each was begun, readable or not"""
    contiguous_ranges: list[tuple[Record, Record]] = field(default_factory=list)
    """the first and the last of successive records, dead ones and those that a snapshot covers included"""

    @property
    def snapshot_zxid(self) -> int:
        """Up to here the snapshot covers everything."""
        return int(self.snapshot.zxid) if self.snapshot else 0

    @property
    def last_zxid(self) -> int:
        """The last zxid."""
        return max(self.snapshot_zxid, int(self.last_record.zxid) if self.last_record else 0)

    def contains(self, zxid: int) -> bool | None:
        """True if a transaction is in this history; ``None`` if a snapshot covers it, or if there is no log."""
        if not (self.log_file_count or self.record_count):
            return None
        if zxid <= self.snapshot_zxid:
            return None if self.find_unexplained_gap(zxid) is None else False
        last = self.last_by_epoch.get(zxid >> 32)
        return last is not None and zxid <= last.zxid

    def find_unexplained_gap(self, zxid: int) -> tuple[Record, Record] | None:
        """The records before and after a place where one is missing, and no snapshot can be the reason."""
        behind = bisect_left(self.contiguous_ranges, zxid, key=lambda run: run[1].zxid)
        if not 0 < behind < len(self.contiguous_ranges) or self.contiguous_ranges[behind][0].zxid <= zxid:
            return None
        before, after = self.contiguous_ranges[behind - 1][1], self.contiguous_ranges[behind][0]
        return None if self.snapshot_may_explain_gap(before, after) else (before, after)

    def snapshot_may_explain_gap(self, before: Record, after: Record) -> bool:
        """True if a snapshot can be the reason that nothing is between two records, or one that is gone."""
        purged = not any(snapshot <= before.zxid for snapshot in self.snapshot_zxids)
        return purged or any(before.zxid < snapshot < after.zxid for snapshot in self.snapshot_zxids)

    def extend_ranges(self, event: Record) -> None:
        """Take a record into the runs; repeats are none."""
        if not self.contiguous_ranges or event.zxid > self.contiguous_ranges[-1][1].zxid + 1:
            self.contiguous_ranges.append((event, event))
        elif event.zxid > self.contiguous_ranges[-1][1].zxid:
            self.contiguous_ranges[-1] = (self.contiguous_ranges[-1][0], event)

    def has_later_epoch(self, epoch: int) -> bool:
        """True if something of a later epoch is in it."""
        return self.last_zxid >> 32 > epoch and self.last_zxid & 0xFFFFFFFF != 0

    def find_epoch_end(self, epoch: int) -> int | None:
        """The last zxid of an epoch in it, for good; ``None`` if that is covered, or not known yet."""
        if not self.has_later_epoch(epoch) or self.snapshot_zxid >> 32 > epoch:
            return None
        if last := self.last_by_epoch.get(epoch):
            return int(last.zxid)
        return self.snapshot_zxid if self.snapshot_zxid >> 32 == epoch else epoch << 32

    def find_last_record_through(self, epoch: int) -> Record | None:
        """The last record before the end of an epoch."""
        return next(
            (self.last_by_epoch[e] for e in sorted(self.last_by_epoch, reverse=True) if e <= epoch), None
        )

    def find_first_record_after(self, epoch: int) -> Record | None:
        """The first record of a later epoch."""
        return next((self.first_by_epoch[e] for e in sorted(self.first_by_epoch) if e > epoch), None)


class DiskConsistencyRule(Rule):
    """The records and snapshots of all disks."""

    properties = (
        declare_property(
            SAME_ZXID,
            "transaction logs of two servers, or one and a packet capture",
            "On disks, all logs have the same bytes under it, those that were proposed.",
            depends_on_membership=False,
        ),
        declare_property(
            LOG_CONTIGUITY,
            "a transaction log",
            "Where a record is missing, a snapshot covers it.",
            depends_on_membership=False,
        ),
        declare_property(
            TOTAL_ORDER,
            "transaction logs of two servers",
            "Of two histories that go on into later epochs, neither has a transaction that the other lacks.",
            depends_on_membership=False,
        ),
        declare_property(
            DISCARDED_STAYS_DISCARDED,
            "transaction logs of two servers, over two epochs",
            "It is in no history that has records of an epoch which began without it.",
            depends_on_membership=False,
        ),
        declare_property(
            EPOCH_FILES,
            "epoch files",
            "An epoch may be missing in a file if another file says that it was about to be written.",
            depends_on_membership=False,
        ),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._history_by_track: dict[str, DiskHistory] = {}
        self._checksums: dict[int, tuple[int, Record | Sent]] = {}
        self._histories: list[DiskHistory] = []
        self._lowest_record_by_epoch: dict[int, Record] = {}
        """by epoch, the record with the smallest zxid that is on any disk, in a history or dead"""
        self._eviction_threshold = MAX_CACHED_RECORDS

    def get_handlers(self) -> EventHandlers:
        """The contents of disks, and proposals to compare them with."""
        return {
            Image: self._on_image,
            Snapshot: self._on_snapshot,
            Epochs: self._on_epoch_files,
            LogFile: self._on_log_file,
            Record: self._on_record,
            Sent: self._on_packet,
        }

    def get_final_histories(self) -> dict[int, DiskHistory]:
        """The last history of each server that was read to its end."""
        return {h.server: h for h in self._histories if not h.image.name}

    def _on_image(self, event: Image) -> None:
        history = DiskHistory(event.server or 0, event)
        self._history_by_track[event.track] = history
        self._histories.append(history)

    def _on_snapshot(self, event: Snapshot) -> None:
        history = self._history_by_track.get(event.track)
        if history is None:
            return
        history.snapshot_zxids.append(int(event.zxid))
        if event.valid and (history.snapshot is None or event.zxid > history.snapshot.zxid):
            history.snapshot = event
        if not event.valid:
            text = f"server {event.server} has a snapshot at {event.zxid} that it cannot read"
            self.context.add_anomaly("invalid snapshot", text, event)

    def _on_epoch_files(self, event: Epochs) -> None:
        history = self._history_by_track.get(event.track)
        if history is not None:
            history.epoch_files = event

    def _on_log_file(self, event: LogFile) -> None:
        history = self._history_by_track.get(event.track)
        if history is not None:
            history.log_file_count += 1

    def _on_packet(self, event: Sent) -> None:
        """Compare a proposal with the records. Those of a very long capture are not all remembered."""
        if event.type not in PROPOSAL_TYPES or event.zxid is None or event.body is None:
            return
        if len(self._checksums) < MAX_CACHED_RECORDS or event.zxid in self._checksums:
            self._check_same_checksum(event, event.zxid, event.body)

    def _on_record(self, event: Record) -> None:
        self._check_same_checksum(event, event.zxid, event.body)
        least = self._lowest_record_by_epoch.setdefault(event.zxid >> 32, event)
        if event.zxid < least.zxid:
            self._lowest_record_by_epoch[event.zxid >> 32] = event
        history = self._history_by_track.get(event.track)
        if history is None:
            return
        history.record_count += 1
        history.extend_ranges(event)
        zxid = event.zxid
        if zxid > history.highest_zxid_read:
            history.highest_zxid_read = int(zxid)
        if zxid <= history.snapshot_zxid:
            return
        top, epoch = history.last_record, zxid >> 32
        if top is None:
            self._check_first_after_snapshot(history, event)
        elif zxid <= top.zxid:
            return
        elif top.zxid >> 32 == epoch:
            self._check_next_record(history, top, event)
        history.last_record = event
        if epoch not in history.first_by_epoch:
            history.first_by_epoch[epoch] = event
        history.last_by_epoch[epoch] = event

    def _check_same_checksum(self, event: Record | Sent, zxid: int, body: int) -> None:
        """The bytes, against those of whoever has the same zxid."""
        known = self._checksums.get(zxid)
        if known is None:
            self._checksums[zxid] = (body, event)
            if len(self._checksums) > self._eviction_threshold:
                self._evict_checksums()
            return
        if known[0] == body:
            self.context.judge(SAME_ZXID, True, alias="RecordAgreement")
            return
        other = known[1]
        if isinstance(event, Sent) == isinstance(other, Sent):
            if isinstance(event, Sent):
                return  # the rules for the wire compare proposals with one another
        elif may_differ_only_by_digest(known[0], body):
            return  # an older release proposes without the digest what it reads from its log
        if not self.context.judge(SAME_ZXID, False, alias="RecordAgreement"):
            self.report(
                SAME_ZXID,
                observed=f"server {event.server} {_has(event)} other bytes under {Hex(zxid)} than server "
                f"{other.server} {_has(other)}",
                allowed="one transaction for each zxid: an epoch has one leader, who gives each number once",
                guard=f"checksum and length of {Hex(zxid)} must be equal: {hex(body)} and {hex(known[0])}",
                events=(other, event),
                zxid=zxid,
            )

    def _evict_checksums(self) -> None:
        """Drop the records that every disk was read past."""
        reached = min((h.highest_zxid_read for h in self._history_by_track.values()), default=0)
        self._checksums = {zxid: known for zxid, known in self._checksums.items() if zxid >= reached}
        self._eviction_threshold = max(MAX_CACHED_RECORDS, 2 * len(self._checksums))

    def _check_first_after_snapshot(self, history: DiskHistory, event: Record) -> None:
        """The first record after the snapshot: its successor, or the first of a later epoch."""
        base = history.snapshot_zxid
        if base >> 32 == event.zxid >> 32 and history.snapshot is not None:
            self._check_no_gap(history, base, history.snapshot, event)

    def _check_next_record(self, history: DiskHistory, top: Record, event: Record) -> None:
        if event.zxid == top.zxid + 1:
            self.context.check_counts[LOG_CONTIGUITY] += 1
        else:
            self._check_no_gap(history, int(top.zxid), top, event)

    def _check_gaps_before_snapshot(self, history: DiskHistory) -> None:
        """Holes in front of the newest snapshot: another one that was there before must explain them."""
        for (_, before), (after, _) in pairwise(history.contiguous_ranges):
            if before.zxid >> 32 == after.zxid >> 32 and after.zxid <= history.snapshot_zxid:
                if history.snapshot_may_explain_gap(before, after):
                    self.context.check_counts[LOG_CONTIGUITY] += 1
                else:
                    self._check_no_gap(history, int(before.zxid), before, after)

    def _check_no_gap(self, history: DiskHistory, before: int, where: Base, event: Record) -> None:
        missing = event.zxid - before - 1
        if not self.context.judge(LOG_CONTIGUITY, missing == 0):
            self.report(
                LOG_CONTIGUITY,
                server=history.server,
                observed=f"{_where(history)} goes from {hex(before)} to {event.zxid}: {missing} missing",
                allowed=f"{hex(before + 1)} next",
                guard=f"zxid after {hex(before)} must be {hex(before + 1)}, or a snapshot must cover what is "
                f"missing: it is {event.zxid}, and the snapshots are at {_words(history.snapshot_zxids)}",
                events=(where, event),
                known_bug=LOG_GAP_BUG,
                doubt=self.context.find_evidence_gap("disk", history.server),
            )

    def finish(self) -> None:
        """Compare the histories with one another."""
        for history in self._histories:
            self._check_epoch_files(history)
            self._check_gaps_before_snapshot(history)
        finals = [
            h for h in self._histories if not h.image.name and h.record_count + (h.snapshot is not None)
        ]
        for epoch in sorted({e for h in finals for e in h.last_by_epoch}):
            self._check_epoch_start_agrees(finals, epoch)
            self._check_epoch_end_agrees(finals, epoch)

    def _check_epoch_files(self, history: DiskHistory) -> None:
        files = history.epoch_files
        if files is None:
            return
        last = history.last_zxid >> 32
        current = files.current if files.current is not None else last
        accepted = files.accepted if files.accepted is not None else current
        if files.updating:
            current = max(current, min(accepted, last))
        if not self.context.judge(EPOCH_FILES, accepted >= current >= last):
            self.report(
                EPOCH_FILES,
                server=history.server,
                observed=f"{_where(history)} has accepted epoch {files.accepted}, current epoch {files.current} "
                f"and ends at {hex(history.last_zxid)}",
                allowed=f"accepted epoch >= current epoch >= {last}",
                guard=f"{accepted} >= {current} >= {last}",
                events=(files, *((history.last_record,) if history.last_record else ())),
            )

    def _check_epoch_start_agrees(self, finals: list[DiskHistory], epoch: int) -> None:
        """An epoch begins with the same record everywhere, unless a snapshot covers its beginning.

        Who has a proposal of an epoch was sent all before it, even those that were not committed in the end.
        """
        begun = [h for h in finals if epoch in h.first_by_epoch and h.snapshot_zxid < (epoch << 32) + 1]
        if not begun:
            return
        least = self._lowest_record_by_epoch[epoch]
        for history in begun:
            first = history.first_by_epoch[epoch]
            if not self.context.judge(LOG_CONTIGUITY, first.zxid == least.zxid):
                self.report(
                    LOG_CONTIGUITY,
                    server=history.server,
                    observed=f"{_where(history)} begins epoch {epoch} with {first.zxid}",
                    allowed=f"{least.zxid}, with which server {least.server} begins it",
                    guard=f"first zxid of epoch {epoch} must be {least.zxid}: it is {first.zxid}",
                    events=(least, first),
                    doubt=self.context.find_evidence_gap("disk", history.server, least.server),
                )

    def _check_epoch_end_agrees(self, finals: list[DiskHistory], epoch: int) -> None:
        """Demand that all histories that went on into later epochs end an epoch at the same place."""
        closed = [(end, h) for h in finals if (end := h.find_epoch_end(epoch)) is not None]
        if len(closed) < 2:
            return
        (least, short), (most, long) = min(closed, key=itemgetter(0)), max(closed, key=itemgetter(0))
        ordered = [long, short, *(h for _, h in closed if h is not long and h is not short)]
        events = [(h.find_last_record_through(epoch), h.find_first_record_after(epoch)) for h in ordered]
        shorter = sum(end == least for end, _ in closed)
        self.context.check_counts[DISCARDED_STAYS_DISCARDED] += 1
        if not self.context.judge(
            DISCARDED_STAYS_DISCARDED if 2 * shorter >= len(closed) and least != most else TOTAL_ORDER,
            least == most,
        ):
            self.report(
                DISCARDED_STAYS_DISCARDED if 2 * shorter >= len(closed) else TOTAL_ORDER,
                server=long.server if 2 * shorter >= len(closed) else short.server,
                observed=f"epoch {epoch} ends with {hex(most)} on server {long.server}, with {hex(least)} on "
                f"server {short.server}, and both went on into later epochs",
                allowed="one end of each epoch for all that have records of later ones",
                guard=f"last zxid of epoch {epoch} must be equal: {hex(most)} and {hex(least)}",
                events=tuple(r for pair in events for r in pair if r),
                doubt=self.context.find_evidence_gap("disk", long.server, short.server),
                zxid=most,
            )


def _has(event: Record | Sent) -> str:
    return "has" if isinstance(event, Record) else "proposes"


def _words(snapshots: list[int]) -> str:
    return ", ".join(map(hex, sorted(snapshots))) or "no place"


def _where(history: DiskHistory) -> str:
    copy = f" in the copy {history.image.name}" if history.image.name else ""
    return f"the log of server {history.server}{copy}"
