"""Decides which restarts had another disk, or one with deleted or damaged files. Query it after the last event."""

from functools import cached_property
from math import inf
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import Loaded, LogFileOpened, SnapshotTaken
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from zabcheck.traces.event import Base, Notified
    from zabcheck.traces.history.disk import Replacement
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.logs.epochs import EpochRule


class ReplacedDisks(Rule):
    """Completes the evidence in each server's log with that of its data directory."""

    def __init__(
        self, context: ValidationContext, epoch_rule: EpochRule, disk_rule: DiskConsistencyRule
    ) -> None:
        super().__init__(context)
        self._epoch_rule = epoch_rule
        self._disk_rule = disk_rule
        # By server and zxid, the first event which shows that a snapshot or a log file ends there.
        self._file_ends: dict[tuple[int | None, int], Base] = {}
        # By server and zxid, the position in the log at which that snapshot was last written.
        self._snapshot_writes: dict[tuple[int | None, int], int] = {}

    def get_handlers(self) -> EventHandlers:
        return {
            SnapshotTaken: self._on_snapshot_taken,
            Loaded: lambda event: self._add_file_end(event, event.zxid),
            LogFileOpened: lambda event: self._add_file_end(event, event.zxid - 1),
        }

    def _on_snapshot_taken(self, event: SnapshotTaken) -> None:
        self._add_file_end(event, event.zxid)
        self._snapshot_writes[event.server, event.zxid] = event.seq

    def _add_file_end(self, event: Base, zxid: int) -> None:
        self._file_ends.setdefault((event.server, zxid), event)

    @cached_property
    def by_server(self) -> dict[int, list[Replacement]]:
        """The evident replacements of the servers that have any."""
        found = {
            sid: [
                each
                for each in history.disk.replacements
                if (each.is_evident or self._is_file_deleted(sid, each))
                and (self.find_damaged_snapshot(sid, each) or not self._breaks_promise(sid, each))
            ]
            for sid, history in self.context.histories.servers.items()
        }
        return {sid: replacements for sid, replacements in found.items() if replacements}

    def find_damaged_snapshot(self, sid: int, restart: Replacement) -> int | None:
        """Return the zxid of the snapshot that had all that a restart lacked, if the server could not load it.

        ZooKeeper skips an empty snapshot silently, so an interrupted write is evidence too. Another disk would have
        another epoch, unless it is a recent backup.
        """
        old, vote = restart.old, self._find_first_vote(sid, restart)
        if not restart.is_evident or (vote and vote.epoch < max(old.persisted_epoch, 1)):
            return None
        disk = self._disk_rule.get_final_histories().get(sid)
        invalid = (each.event.zxid for each in (disk.directory.snapshots if disk else ()) if each.damage)
        suspects = (
            restart.skipped_zxid,
            old.rewritten_zxid if vote else 0,
            *(
                zxid
                for zxid in invalid
                if zxid <= old.last_zxid and self._snapshot_writes.get((sid, zxid), -1) < restart.start.seq
            ),
        )
        return next((zxid for zxid in suspects if restart.has < zxid >= old.synced_zxid), None)

    def _find_first_vote(self, sid: int, restart: Replacement) -> Notified | None:
        votes = (each for each in self._epoch_rule.list_initial_votes() if each.server == sid)
        return next((each for each in votes if each.seq > restart.start.seq), None)

    def _breaks_promise(self, sid: int, restart: Replacement) -> bool:
        """Return whether a server kept an epoch that it supported, but only part of that epoch's initial history.

        No backup has such a state, and deleted files leave it only at the end of another file. It breaks AckDurability.
        """
        disk, end = self._disk_rule.get_final_histories().get(sid), self._file_ends.get((sid, restart.has))
        if (
            not restart.has
            or (end and end.seq < restart.start.seq)
            or (disk and restart.has in disk.snapshot_zxids)
        ):
            return False
        vote = self._find_first_vote(sid, restart)
        return vote is not None and any(
            sid in each.activation.supporters and each.epoch == vote.epoch and restart.has < each.zxid
            for each in self._epoch_rule.logged_histories
        )

    def _is_file_deleted(self, sid: int, restart: Replacement) -> bool:
        """Return whether the log file that a restart lacked was deleted.

        A crash of the process leaves the file, and a purge would have removed the older snapshots too. A power loss can
        remove only the newest file, and only just after its creation.
        """
        disk, opened = self._disk_rule.get_final_histories().get(sid), restart.old.opened
        if disk is None or opened is None or min(disk.snapshot_zxids, default=inf) > restart.has:
            return False
        names = [log.zxid for log in disk.directory.logs]
        has_no_older = min(names, default=inf) > opened.zxid and restart.old.file_count > 1
        has_gone_on = (
            restart.old.outlived_opening or self._last_kept.get(get_epoch(opened.zxid), 0) > opened.zxid
        )
        return opened.zxid not in names and (has_no_older or has_gone_on)

    @cached_property
    def _last_kept(self) -> dict[int, int]:
        """By epoch, its last transaction that a later epoch started with."""
        zxids = sorted(history.zxid for history in self._epoch_rule.logged_histories)
        return {get_epoch(zxid): zxid for zxid in zxids}

    def is_spanned_by(self, finding: Finding) -> bool:
        """Return whether a finding has both events of a server after its disk was replaced and other events.

        No protocol tolerates a wiped or older disk, so such a finding shows no fault of the servers.
        """
        if finding.kind is FindingKind.ACKED_EPOCH_LOST and self._count_before(finding.events[-1]):
            return (
                True  # a leader's line stands for the server's ACK, which may have come from its earlier disk
            )
        counts = {(event.server, self._count_before(event)) for event in finding.events}
        has_two_disks = len(counts) > len(dict(counts))
        return has_two_disks or len({bool(count) for _, count in counts}) > 1

    def _count_before(self, event: Base) -> int:
        """Return how often the event's server got another disk before it. A supplied disk follows them all."""
        starts = (each.start for each in self.by_server.get(event.server or 0, ()))
        return sum(event.track != start.track or event.seq >= start.seq for start in starts)
