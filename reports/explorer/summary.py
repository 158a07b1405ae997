"""The first words of a page of the explorer: what is wrong, and the moments that led to it, each a place to go to."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.reports.text.lifecycle import EXPECTED, heading, mistake, told, when
from zabcheck.reports.text.sanitize import bounded

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lifecycle import Followed


def story_document(wrong: str, followed: Followed | None) -> dict[str, Any]:
    """The story as plain JSON values; ``wrong`` says in a sentence what is, ``number`` of a moment is its place."""
    if followed and not followed.moments:
        followed = None  # a run may be about nothing that can be followed
    turning_point = followed.turning_point if followed else None
    return {
        "wrong": bounded(wrong),
        "heading": heading(followed) if followed else "",
        "moments": [
            {
                "number": moment.number,
                "when": when(moment),
                "words": words,
                "mistake": mistake(followed) if moment.number == turning_point else "",
            }
            for moment, words in (told(followed) if followed else ())
        ]
        if followed
        else [],
        "expected": f"{EXPECTED}: {bounded(followed.expected)}" if followed and followed.expected else "",
    }
