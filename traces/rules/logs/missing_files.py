"""Detects transaction log files that a server's log names but that the copy of its data directory lacks."""

from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from typing import TYPE_CHECKING

from zabcheck.traces.event import LogFile, LogFileOpened, Snapshot, SyncReceived
from zabcheck.traces.results.details.doubts import MissingTransactionLog

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext


class MissingFileDetector:
    """Records an evidence gap for an absent file that purging cannot have removed.

    ``PurgeTxnLog`` removes only the oldest files, and never one that may continue the newest snapshot.
    """

    def __init__(self, context: ValidationContext) -> None:
        self._context = context
        self._created: dict[int | None, list[Hex]] = defaultdict(
            list
        )  # by sid: each file's first zxid, sorted
        self._previous_files: dict[str, LogFile] = {}  # by track
        self._newest_snapshots: dict[str, int] = {}  # by track
        # By sid. A SNAP replaces the files before it, which may also have been wiped.
        self._last_snaps: dict[int | None, int] = {}

    def get_handlers(self) -> EventHandlers:
        return {
            LogFileOpened: lambda event: insort(self._created[event.server], event.zxid),
            SyncReceived: self._on_sync_received,
            Snapshot: self._on_snapshot,
            LogFile: self._on_log_file,
        }

    def _on_sync_received(self, event: SyncReceived) -> None:
        """Note a SNAP, and forget the files that a TRUNC deletes."""
        if event.mode == "snap":
            self._last_snaps[event.server] = event.zxid
        elif event.mode == "trunc":
            created = self._created[event.server]
            del created[bisect_right(created, event.zxid) :]

    def _on_snapshot(self, event: Snapshot) -> None:
        self._newest_snapshots[event.track] = max(event.zxid, self._newest_snapshots.get(event.track, 0))

    def _on_log_file(self, event: LogFile) -> None:
        previous = self._previous_files.get(event.track)
        self._previous_files[event.track] = event
        created = self._created[event.server]
        if previous:
            index = bisect_right(created, previous.zxid)
        elif event.zxid > self._newest_snapshots.get(event.track, event.zxid) + 1:
            last_before = bisect_left(created, event.zxid) - 1
            index = max(last_before, bisect_right(created, self._last_snaps.get(event.server, 0)))
        else:
            return
        if index < len(created) and created[index] < event.zxid:
            doubt = MissingTransactionLog(event.server or 0, created[index])
            self._context.gaps.add("disk", event.server, doubt)
