"""The list of a recording's events in the explorer: the text of each row, its marks, and the filter."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from functools import cached_property
from itertools import islice
from typing import TYPE_CHECKING, Any

from zabcheck.formats.zxids import get_epoch
from zabcheck.reports.text.events import format_time_of_day, map_track_titles
from zabcheck.reports.text.sanitize import replace_controls
from zabcheck.reports.tty.timeline import format_event_details, format_event_source
from zabcheck.traces.event import (
    Activated,
    Base,
    FirstProposal,
    NewleaderReceived,
    Record,
    Sent,
    SyncReceived,
    SyncSent,
)
from zabcheck.traces.track import parse_log_track

if TYPE_CHECKING:
    from zabcheck.traces.diagnosis.timeline import TimelineEntry
    from zabcheck.traces.results.outcome import Outcome

MAX_EVENTS = 1_000_000  # later events of a recording are not loaded
ROWS_PER_SIDE = 250  # in one response, before the current event and from it
FIRST_LEADER, LEADER_CHANGE, TRUNCATION = "first leader", "leader change", "truncation"
NO_BREAK_SPACE = "\N{NO-BREAK SPACE}"


class EventList:
    """The events of all tracks in the order of the timeline. An event is identified by its index."""

    def __init__(self, timeline: Iterable[TimelineEntry], outcome: Outcome) -> None:
        entries = iter(timeline)
        self.entries = list(islice(entries, MAX_EVENTS))
        self.is_complete = next(entries, None) is None
        events = [entry.event for entry in self.entries]
        self.titles = map_track_titles(events)
        self._index_by_id = {(event.track, event.seq): index for index, event in enumerate(events)}
        self._marks = _mark_leaders(events, {change.epoch for change in outcome.leader_changes or ()})
        self._marks |= {index: TRUNCATION for index, event in enumerate(events) if _is_truncation(event)}
        # A SNAP can remove a proposal too.
        if outcome.removed and (index := self.find_index(outcome.removed.sync)) is not None:
            self._marks[index] = TRUNCATION

    def __len__(self) -> int:
        return len(self.entries)

    def find_index(self, event: Base) -> int | None:
        """Return the index of an event, or ``None`` if the list lacks it."""
        return self._index_by_id.get((event.track, event.seq))

    def count_marks(self) -> dict[str, int]:
        """Return the number of events with each mark."""
        return Counter(self._marks.values())

    def format_row(self, index: int) -> dict[str, str]:
        """Return all the text of a row, in the order in which the page shows it."""
        time, event = self.entries[index]
        log = parse_log_track(event.track)
        is_further_log = log is not None and log[1] > 1
        source = self.titles[event.track] if is_further_log else format_event_source(event)
        label = f"{format_time_of_day(time)} {source.replace(' ', NO_BREAK_SPACE)}".lstrip()
        return {
            "label": replace_controls(label),
            "mark": self._marks.get(index, ""),
            "text": replace_controls(format_event_details(event)),
        }

    def select_window(self, at: int, track: str, text: str) -> dict[str, Any]:
        """Return the matching rows around index ``at``, and the number and range of the matches on either side."""
        matches = self._find_matches(track, text)
        middle = bisect_left(matches, at)
        start, end = max(middle - ROWS_PER_SIDE, 0), middle + ROWS_PER_SIDE
        return {
            "events": [
                {"index": index, "track": self.entries[index].event.track, **self.format_row(index)}
                for index in matches[start:end]
            ],
            "earlier": _summarize_range(matches[:start]),
            "later": _summarize_range(matches[end:]),
        }

    def _find_matches(self, track: str, text: str) -> Sequence[int]:
        matches: Sequence[int] = range(len(self))
        if track:
            matches = [index for index in matches if self.entries[index].event.track == track]
        if needle := _normalize(text):
            matches = [index for index in matches if needle in self._searched_texts[index]]
        return matches

    @cached_property
    def _searched_texts(self) -> list[str]:
        return [_normalize(" ".join(self.format_row(index).values())) for index in range(len(self))]


def _normalize(text: str) -> str:
    """Remove the differences of case and white space, which the page does not show."""
    return " ".join(text.casefold().split())


def _summarize_range(indices: Sequence[int]) -> dict[str, int] | None:
    return {"count": len(indices), "first": indices[0], "last": indices[-1]} if indices else None


def _mark_leaders(events: Sequence[Base], changed_epochs: Collection[int]) -> dict[int, str]:
    """Mark each activation or, for a leader change without its leader's log, the first event of the new epoch."""
    activations = {index: event.epoch for index, event in enumerate(events) if isinstance(event, Activated)}
    marks = dict.fromkeys(activations, LEADER_CHANGE)
    if activations and activations[first := min(activations)] == 1:
        marks[first] = FIRST_LEADER
    unmarked = set(changed_epochs).difference(activations.values())
    for index, event in enumerate(events):
        if (epoch := _find_leader_epoch(event)) in unmarked:
            unmarked.remove(epoch)
            marks[index] = LEADER_CHANGE
    return marks


def _find_leader_epoch(event: Base) -> int | None:
    """Return the epoch whose leader the event shows at work, if any."""
    match event:
        case NewleaderReceived(epoch=epoch):
            return epoch
        case Sent(type="NEWLEADER", zxid=int(zxid)) | FirstProposal(zxid=zxid) | Record(zxid=zxid):
            return get_epoch(zxid)
    return None


def _is_truncation(event: Base) -> bool:
    match event:
        case SyncSent(mode="trunc") | SyncReceived(mode="trunc") | Sent(type="TRUNC"):
            return True
    return False
