"""The first words of a page of the explorer: what is wrong, and the moments that led to it, each a place to go to."""

from __future__ import annotations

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
    from zabcheck.checker.counterexample.lifecycle import Lifecycle


def serialize_violation_summary(wrong: str, followed: Lifecycle | None) -> dict[str, Any]:
    """The story as plain JSON values; ``wrong`` says in a sentence what is, ``number`` of a moment is its place."""
    if followed and not followed.moments:
        followed = None  # a run may be about nothing that can be followed
    turning_point = followed.turning_point if followed else None
    return {
        "wrong": sanitize_line(wrong),
        "heading": format_lifecycle_heading(followed) if followed else "",
        "moments": [
            {
                "number": moment.number,
                "when": format_event_time(moment),
                "words": words,
                "mistake": format_root_cause(followed) if moment.number == turning_point else "",
            }
            for moment, words in (describe_lifecycle_events(followed) if followed else ())
        ]
        if followed
        else [],
        "expected": f"{EXPECTED_LABEL}: {sanitize_line(followed.expected)}"
        if followed and followed.expected
        else "",
    }
