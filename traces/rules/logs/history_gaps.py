"""Reports the servers that logged a gap in their own history and were not repaired afterwards."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.event import Loaded, SyncReceived, UptodateReceived, Warned
from zabcheck.traces.results.status import Problem, ProblemKind
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.event import Base
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext


class HistoryGapRule(Rule):
    """Tracks the servers that skipped transactions. Only a completed SNAP or an empty disk repairs that."""

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._gaps: dict[int, tuple[Base, str]] = {}  # the latest of each server, with its description

    def get_handlers(self) -> EventHandlers:
        return {Warned: self._on_warned, Loaded: self._on_loaded, UptodateReceived: self._on_uptodate}

    def _on_warned(self, event: Warned) -> None:
        """Record a gap. A repeated transaction is legal, and an observer does not count a reconfiguration."""
        if event.symptom == "zxid out of order" and event.zxid is not None and event.last is not None:
            history = self.context.histories.get(event.server)
            if event.zxid - event.last - 1 > (history.last_role == "observing"):
                self._gaps[history.server] = event, f"zxid {event.zxid} follows {event.last}"

    def _on_loaded(self, event: Loaded) -> None:
        if event.zxid == 0:
            self._gaps.pop(event.server or 0, None)
        elif event.skipped:
            detail = (
                f"its replay up to zxid {event.zxid} lacks at least {event.skipped:,} of the transactions"
            )
            self._gaps[event.server or 0] = event, detail

    def _on_uptodate(self, event: UptodateReceived) -> None:
        history = self.context.histories.get(event.server)
        gap, sync = self._gaps.get(history.server), history.find(SyncReceived)
        if gap and sync and sync.mode == "snap" and sync.seq > gap[0].seq:
            del self._gaps[history.server]

    def list_problems(self) -> Iterator[Problem]:
        """Yield a problem for each server's latest gap."""
        for sid, (event, detail) in sorted(self._gaps.items()):
            yield Problem(ProblemKind.HISTORY_GAP, (sid,), detail, event.at)
