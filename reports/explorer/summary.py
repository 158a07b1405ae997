"""The summary at the top of an explorer page: the violation, and links to the events that led to it."""

from typing import TYPE_CHECKING, Any

from zabcheck.reports.text.lifecycle import (
    EXPECTED_LABEL,
    describe_lifecycle_events,
    format_event_time,
    format_lifecycle_heading,
    format_root_cause,
)
from zabcheck.reports.text.sanitize import sanitize_line

if TYPE_CHECKING:
    from zabcheck.checker.result import Lifecycle


def serialize_violation_summary(headline: str, lifecycle: Lifecycle | None) -> dict[str, Any]:
    """Return the summary as JSON. Each event's ``number`` is the step or event index that its link opens."""
    if lifecycle is None or not lifecycle.moments:
        return {"wrong": sanitize_line(headline), "heading": "", "moments": [], "expected": ""}
    return {
        "wrong": sanitize_line(headline),
        "heading": format_lifecycle_heading(lifecycle),
        "moments": [
            {
                "number": event.number,
                "when": format_event_time(event),
                "words": description,
                "mistake": format_root_cause(lifecycle) if event.number == lifecycle.turning_point else "",
            }
            for event, description in describe_lifecycle_events(lifecycle)
        ],
        "expected": f"{EXPECTED_LABEL}: {sanitize_line(lifecycle.expected)}" if lifecycle.expected else "",
    }
