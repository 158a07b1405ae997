"""Decides which restarts had another disk, or one from which files were deleted. Query it only after the last event."""

from __future__ import annotations

from functools import cached_property
from math import inf
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.history.disk import Replacement
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.logs.epochs import EpochRule


class ReplacedDisks:
    """Completes the evidence in each server's log with that of its data directory."""

    def __init__(
        self, context: ValidationContext, epoch_rule: EpochRule, disk_rule: DiskConsistencyRule
    ) -> None:
        self._context = context
        self._epoch_rule = epoch_rule
        self._disk_rule = disk_rule

    @cached_property
    def by_server(self) -> dict[int, list[Replacement]]:
        """The evident replacements of the servers that have any."""
        found = {
            sid: [
                each
                for each in history.disk.replacements
                if each.is_evident or self._is_file_deleted(sid, each)
            ]
            for sid, history in self._context.histories.servers.items()
        }
        return {sid: replacements for sid, replacements in found.items() if replacements}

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
        zxids = sorted(history.zxid for history in self._epoch_rule.initial_histories.ordered)
        return {get_epoch(zxid): zxid for zxid in zxids}

    def may_have_lost(self, zxid: int) -> bool:
        """Return whether some server may have had a transaction on a disk that was replaced by one without it."""
        return any(
            each.has < zxid and get_epoch(zxid) <= each.old.epoch
            for replacements in self.by_server.values()
            for each in replacements
        )

    def is_spanned_by(self, finding: Finding) -> bool:
        """Return whether a finding has both events of a server after its disk was replaced and other events.

        No protocol tolerates a wiped or older disk, so such a finding shows no fault of the servers.
        """
        counts = {(event.server, self._count_before(event)) for event in finding.events}
        has_two_disks = len(counts) > len(dict(counts))
        return has_two_disks or len({bool(count) for _, count in counts}) > 1

    def _count_before(self, event: Base) -> int:
        """Return how often the event's server got another disk before it. A supplied disk follows them all."""
        starts = (each.start for each in self.by_server.get(event.server or 0, ()))
        return sum(event.track != start.track or event.seq >= start.seq for start in starts)
