"""Simulates a recording in which some of a model's steps were not observed."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import msgspec

if TYPE_CHECKING:
    from collections.abc import Container, Iterable

    from zabcheck.traces.event import Step


def hide_steps(events: Iterable[Step], indexes: Container[int]) -> list[Step]:
    """Return the events without those at ``indexes``, to simulate unobserved steps.

    A hidden last event of a track is replaced by an empty step, since its absence would be undetectable.
    """
    steps = list(events)
    last = {event.track: event for event in steps}
    kept = []
    for index, event in enumerate(steps):
        if index not in indexes:
            kept.append(event)
        elif event is last[event.track]:
            cleared: dict[str, Any] = {"transition": None, "arguments": {}, "choices": None, "seen": {}}
            kept.append(msgspec.structs.replace(event, **cleared))
    return kept
