"""Checks that a server which traces each sync of its log restarts with all that it had synced."""

from typing import TYPE_CHECKING

from zabcheck.traces.event import Connected, Left, Loaded, Logged, Missing, NewleaderAcked, SyncReceived
from zabcheck.traces.results.details.logs import LoggedTransactionLost
from zabcheck.traces.rules.base import Rule, Violation, declare_property
from zabcheck.traces.rules.logs.epochs import ACK_DURABILITY

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext


class RestartRule(Rule):
    """Compares the last zxid that a server logged with the next one that it loads."""

    properties = (
        declare_property(
            ACK_DURABILITY,
            "a reference server's events across a restart",
            "The server loads all that it had logged, unless a synchronization shortened its log.",
        ),
    )

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._last_logged: dict[int | None, Logged] = {}  # by server
        # The learners that may have truncated their logs, and crashed before they traced that.
        self._synchronizing: set[int | None] = set()

    def get_handlers(self) -> EventHandlers:
        return {
            Logged: self._on_logged,
            Connected: lambda event: self._synchronizing.add(event.server),
            **dict.fromkeys((NewleaderAcked, Left), lambda event: self._synchronizing.discard(event.server)),
            SyncReceived: self._on_sync_received,
            Missing: self._on_missing,
            Loaded: self._on_loaded,
        }

    def _on_logged(self, event: Logged) -> None:
        self._last_logged[event.server] = event

    def _on_missing(self, event: Missing) -> None:
        self._last_logged.pop(event.server, None)

    def _on_sync_received(self, event: SyncReceived) -> None:
        logged = self._last_logged.get(event.server)
        if logged and event.mode != "diff" and event.zxid < logged.zxid:
            del self._last_logged[event.server]

    def _on_loaded(self, event: Loaded) -> None:
        logged = self._last_logged.pop(event.server, None)
        if logged and event.server not in self._synchronizing:
            lost = LoggedTransactionLost(event.server, logged.zxid, event.zxid)
            if self.check(
                ACK_DURABILITY, event.zxid >= logged.zxid, lambda: Violation(lost, (logged, event))
            ):
                self._last_logged[event.server] = logged
        self._synchronizing.discard(event.server)
