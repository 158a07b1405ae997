"""The incident timeline in the JSON report."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.reports.json_keys import serialize

if TYPE_CHECKING:
    from zabcheck.traces.results.timeline import IncidentTimeline

BURST_KEYS = ("server", "symptom", "start", "end", "count", "max_milliseconds", "at")
SYMPTOM_KEYS = (
    "server",
    "symptom",
    "count",
    "first",
    "last",
    "max_milliseconds",
    "largest_burst",
    "text",
    "at",
)
INTERVAL_KEYS = (
    *("start", "end", "seconds", "precision", "is_startup", "is_ongoing"),
    *("old_leader", "new_leader", "epoch", "at"),
)


def build_timeline_document(timeline: IncidentTimeline | None) -> dict[str, Any] | None:
    """Build the JSON object of the timeline. Times are seconds since 1970, as in the ``wall`` field of an event."""
    if timeline is None:
        return None
    return {
        "reference": timeline.reference,
        "clocks": [serialize(clock, ("server", "offset")) for clock in timeline.clocks],
        "intervals": [
            serialize(interval, INTERVAL_KEYS)
            | {
                "seconds": round(interval.seconds, 3),
                "warnings": [serialize(burst, BURST_KEYS) for burst in interval.warnings],
            }
            for interval in timeline.intervals
        ],
        "symptoms": [serialize(total, SYMPTOM_KEYS) for total in timeline.symptoms],
        "is_truncated": timeline.is_truncated,
    }
