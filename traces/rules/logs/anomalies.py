"""Reports the errors that servers log, and the roles that were never established. Checks no property."""

from typing import TYPE_CHECKING

from zabcheck.traces.event import Alarm, Left, Looking, Refused, RoleTaken, Started, SyncReceived
from zabcheck.traces.results.details.anomalies import (
    AnomalyKind,
    EpochExhausted,
    EpochNotActivated,
    LeaderNotJoined,
    ServerAlarm,
    StartRefused,
    SyncNotCompleted,
)
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers

# A fragment of the exception message with which a leader ends an exhausted epoch.
ROLLOVER_MESSAGE = "rolled over"


class ServerAnomalyRule(Rule):
    """Adds the anomalies that a single server's log shows."""

    def get_handlers(self) -> EventHandlers:
        return {
            Refused: self._on_start_refused,
            Alarm: self._on_alarm,
            Left: self._on_role_left,
            **dict.fromkeys((Started, Looking), self._on_role_ended),
        }

    def _on_start_refused(self, event: Refused) -> None:
        self.context.add_anomaly(AnomalyKind.START_REFUSED, StartRefused(event.server, event.reason), event)

    def _on_alarm(self, event: Alarm) -> None:
        self.context.add_anomaly(
            AnomalyKind(event.what), ServerAlarm(event.server, event.text or event.what), event
        )

    def _on_role_ended(self, event: Started | Looking) -> None:
        """Add an anomaly if the server never served in the role that this event ends."""
        sid, history = event.server, self.context.histories.get(event.server)
        role, served = history.role_event, history.last_served.start
        if role is None or (served and served.seq > role.seq):
            return
        if role.role == "leading":
            self.context.add_anomaly(AnomalyKind.EPOCH_NOT_ACTIVATED, EpochNotActivated(sid), role, event)
        elif sync := history.find(SyncReceived, unless=(RoleTaken,)):
            self.context.add_anomaly(
                AnomalyKind.SYNC_NOT_COMPLETED, SyncNotCompleted(sid, sync.mode), sync, event
            )
        else:
            self.context.add_anomaly(AnomalyKind.LEADER_NOT_JOINED, LeaderNotJoined(sid), role, event)

    def _on_role_left(self, event: Left) -> None:
        """Add an anomaly for a zxid rollover, predicting the next one from the duration of this epoch."""
        if ROLLOVER_MESSAGE not in (event.reason or ""):
            return
        role, time, next_time = self.context.histories.get(event.server).role_event, None, None
        if event.wall is not None and role is not None and role.wall is not None:
            time, next_time = format_log_time(event.wall), format_log_time(2 * event.wall - role.wall)
        exhausted = EpochExhausted(event.server, event.at, time, next_time)
        self.context.add_anomaly(AnomalyKind.EPOCH_EXHAUSTED, exhausted, event)
