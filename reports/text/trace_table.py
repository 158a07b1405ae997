"""Summarizes a model's trace as a table: the steps that matter, and where each actor then holds the subject.

Every step belongs to exactly one row. Consecutive minor steps are folded into a row that gives their range.
"""

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from rich.cells import cell_len, set_cell_size

from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.lifecycle import (
    EXPECTED_LABEL,
    describe_lifecycle_events,
    describe_role_changes,
    format_actor,
    format_column_title,
    format_lifecycle_heading,
    format_root_cause,
    format_subject,
    wrap_with_prefix,
)
from zabcheck.reports.text.sanitize import sanitize_line

if TYPE_CHECKING:
    from zabcheck.checker.result import Lifecycle, LifecycleEvent, Standing, Step

_MAX_TEXT_WIDTH = 60  # beside the columns, which would otherwise be far from their sentences
_MIN_TEXT_WIDTH = 30  # with less room, the sentences name the places, and the columns are omitted


class CauseLine(str):
    """A line that gives the root cause, which a terminal emphasizes."""

    __slots__ = ()


class _Row(NamedTuple):
    first: int  # step number; 0 is the initial state
    last: int
    text: str

    @property
    def numbers(self) -> str:
        return f"{self.first}-{self.last}" if self.first < self.last else str(self.last or "")


def format_trace_table(steps: Sequence[Step], lifecycle: Lifecycle, width: int, title: str) -> list[str]:
    """Return the lines of the table, under a heading that starts with ``title``. ``lifecycle`` must have events."""
    heading = format_lifecycle_heading(
        lifecycle, title if lifecycle.subject else f"{title} ({format_count(len(steps), 'step')})"
    )
    lines = wrap_with_prefix("", f"{heading}:", width)
    sentences = {event.number: sentence for event, sentence in describe_lifecycle_events(lifecycle)}
    columns = _format_columns(lifecycle)
    indent = 2 * len(str(len(steps))) + 5
    room = min(width - indent - max(map(cell_len, columns.values())) - 2, _MAX_TEXT_WIDTH)
    has_columns = bool(lifecycle.subject) and room >= _MIN_TEXT_WIDTH
    if has_columns:
        sentences = {0: sentences.get(0, ""), **_narrate_changes(steps, lifecycle)}
    for number, step in enumerate(steps, 1):  # a change of role alone does not say which fault caused it
        if step.fault and (words := sanitize_line(step.words)) not in sentences.get(number, ""):
            sentences[number] = words
    rows = list(_fold_steps(steps, lifecycle, sentences))
    indent = max((len(row.numbers) for row in rows), default=0) + 4
    if has_columns:
        are_servers = all(format_actor(lane) != format_column_title(lane) for lane in lifecycle.lanes)
        lead = f"{format_subject(lifecycle)} {'on server' if are_servers else 'at'}:"
        lines.append(f"{lead:>{indent + room}}  {columns[None]}")
    for row in rows:
        prefix = f"{row.numbers:>{indent - 2}}  "
        wrapped = wrap_with_prefix(prefix, row.text, indent + room if has_columns else width) or [prefix]
        if has_columns:
            cells = columns[_find_event(lifecycle, row.last).number]
            wrapped[0] = f"{set_cell_size(wrapped[0], indent + room)}  {cells}"
        lines += wrapped
        if row.last == lifecycle.turning_point:
            lines += map(
                CauseLine, wrap_with_prefix(f"{'^':>{indent - 2}}  ", format_root_cause(lifecycle), width)
            )
            if lifecycle.expected:
                lines += wrap_with_prefix(
                    " " * indent, f"{EXPECTED_LABEL}: {sanitize_line(lifecycle.expected)}", width
                )
    return lines


def _format_columns(lifecycle: Lifecycle) -> dict[int | None, str]:
    """Return the aligned places after each event, by its number. The key ``None`` has the actors' names."""
    is_transaction = format_subject(lifecycle) != lifecycle.subject

    def format_place(standing: Standing) -> str:
        if standing.place and is_transaction:
            return "disk" if standing.durable else "memory"
        return sanitize_line(standing.place) or "-"

    cells: dict[int | None, list[str]] = {None: list(map(format_column_title, lifecycle.lanes))}
    cells |= {event.number: list(map(format_place, event.standings)) for event in lifecycle.moments}
    widths = [max(map(cell_len, column)) for column in zip(*cells.values(), strict=True)]
    return {key: " ".join(map(set_cell_size, row, widths)).rstrip() for key, row in cells.items()}


def _narrate_changes(steps: Sequence[Step], lifecycle: Lifecycle) -> dict[int, str]:
    """Return, by number, the narration of each fault, of the root cause, and of the steps that affect the subject."""
    sentences = {}
    for before, after in pairwise(lifecycle.moments):
        step = steps[after.number - 1]
        status = after.status != before.status and (after.status or f"no longer {before.status}")
        is_affected = any(
            old.place != new.place or (new.down and not old.down)
            for old, new in zip(before.standings, after.standings, strict=True)
        )
        if (
            status
            or is_affected
            or step.fault
            or after.is_always_shown
            or after.number == lifecycle.turning_point
        ):
            sentences[after.number] = sanitize_line(
                _add_status(step.words, format_subject(lifecycle), status or "")
            )
    return sentences


def _add_status(words: str, subject: str, status: str) -> str:
    """Append a subject's new status to a step's narration, except for the part with which the narration ends."""
    if not status or f"{subject} is {status}" in words:
        return words
    _, is_stated, stated = words.rpartition(f"{subject} is ")
    return (
        words + status.removeprefix(stated)
        if is_stated and status.startswith(stated)
        else f"{words} → {status}"
    )


def _fold_steps(steps: Sequence[Step], lifecycle: Lifecycle, sentences: Mapping[int, str]) -> Iterator[_Row]:
    """Yield a row for each of the ``sentences``, and fold the other steps. A range ends when an actor takes over."""
    takeovers = {
        after.number
        for before, after in pairwise(lifecycle.moments)
        if any(
            new.active and not old.active for old, new in zip(before.standings, after.standings, strict=True)
        )
    }
    if sentences.get(0):
        yield _Row(0, 0, sentences[0])
    first = 1
    for last in range(1, len(steps) + 1):
        if last in sentences:
            yield _Row(last, last, sentences[last])
        elif last in takeovers or last + 1 in sentences or last == len(steps):
            yield _Row(first, last, _describe_range(steps, lifecycle, first, last))
        else:
            continue
        first = last + 1


def _describe_range(steps: Sequence[Step], lifecycle: Lifecycle, first: int, last: int) -> str:
    """Describe minor steps by their restarts and new roles, or else by the last of them."""
    words = sanitize_line(steps[last - 1].words)
    if first == last:
        return words
    before, after = _find_event(lifecycle, first - 1), _find_event(lifecycle, last)
    change = describe_role_changes(lifecycle, before, after) if lifecycle.subject else ""
    restarts = [
        f"{format_actor(lane)} restarts"
        for lane, old, new in zip(lifecycle.lanes, before.standings, after.standings, strict=True)
        if old.down and not new.down
    ]
    if change:
        return "; ".join((*restarts, change))
    earlier = (restart for restart in restarts if not words.startswith(restart))
    return "; ".join((*earlier, f"after {format_count(last - first, 'other step')}, {words}"))


def _find_event(lifecycle: Lifecycle, number: int) -> LifecycleEvent:
    """Return the last event at or before step ``number``."""
    return lifecycle.moments[bisect_right(lifecycle.moments, number, key=lambda event: event.number) - 1]
