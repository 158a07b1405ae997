"""Detects transaction log files that a server's log names but that the copy of its data directory lacks."""

from __future__ import annotations

from bisect import bisect_right, insort
from collections import defaultdict
from typing import TYPE_CHECKING

from zabcheck.traces.event import LogFile, LogFileOpened, SyncReceived
from zabcheck.traces.results.details.doubts import MissingTransactionLog

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext


class MissingFileDetector:
    """Records an evidence gap for a file that is absent between two others. Purging only removes the oldest files."""

    def __init__(self, context: ValidationContext) -> None:
        self._context = context
        self._created: dict[int | None, list[Hex]] = defaultdict(
            list
        )  # by sid: each file's first zxid, sorted
        self._previous_files: dict[str, LogFile] = {}  # by track

    def get_handlers(self) -> EventHandlers:
        return {
            LogFileOpened: lambda event: insort(self._created[event.server], event.zxid),
            SyncReceived: self._on_sync_received,
            LogFile: self._on_log_file,
        }

    def _on_sync_received(self, event: SyncReceived) -> None:
        """Forget the files that a TRUNC deletes."""
        if event.mode == "trunc":
            created = self._created[event.server]
            del created[bisect_right(created, event.zxid) :]

    def _on_log_file(self, event: LogFile) -> None:
        previous = self._previous_files.get(event.track, event)
        self._previous_files[event.track] = event
        created = self._created[event.server]
        index = bisect_right(created, previous.zxid)
        if index < len(created) and created[index] < event.zxid:
            doubt = MissingTransactionLog(event.server or 0, created[index])
            self._context.evidence_gaps.setdefault(("disk", event.server), doubt)
