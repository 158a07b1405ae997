"""The questions about a recording: its events, the findings, and the verdicts up to an event."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.explorer.endpoints import Endpoints, require_int
from zabcheck.reports.commands.validate import build_finding_document
from zabcheck.reports.explorer.summary import serialize_violation_summary
from zabcheck.reports.text.events import (
    describe_event,
    format_date,
    format_time_of_day,
    format_track_title,
    list_finding_facts,
    serialize_event,
)
from zabcheck.reports.text.incident import describe_incident
from zabcheck.reports.text.sanitize import replace_controls, sanitize_line
from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.reports.tty.timeline import format_event_details, format_event_source
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.results.finding import find_view_index, merge_duplicate_findings
from zabcheck.traces.track import parse_log_track
from zabcheck.traces.validate import validate_partial

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lifecycle import Lifecycle
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

MAX_EVENTS = 1_000_000
"""Events that are kept, of the beginning of a recording."""
NO_BREAK_SPACE = "\N{NO-BREAK SPACE}"
_MAX_LINK_LENGTH = 48
"""Characters that are said of an event in a link to it."""
_WINDOW_SIZE = 500
"""Events that are told at once."""


class RecordingEndpoints(Endpoints):
    """Answers to the questions about one recording.

    It has all logs of every server; a list shows one of each, those in which the current event is.
    """

    page = "recording"

    def __init__(self, title: str, whole: OpenRecording, outcome: Outcome) -> None:
        super().__init__(
            about=self._describe_recording,
            events=self._list_events,
            event=self._describe_event,
            judge=self._validate_prefix,
        )
        self._title = title
        self._recording = whole
        self._outcome = outcome
        self._default_view = find_view_index(outcome.first) if outcome.first else 0
        timeline = replace(Timeline.from_recording(whole), all_logs=True)
        self._zone = timeline.happens_before.utc_offset
        entries = list(islice(timeline, MAX_EVENTS))
        self._events = [entry.event for entry in entries]
        self._times = [entry.time for entry in entries]
        self._index_by_id = {(event.track, event.seq): i for i, event in enumerate(self._events)}

    def _describe_recording(self, _: dict[str, Any]) -> dict[str, Any]:
        tracks = {event.track: format_track_title(event) for event in reversed(self._events)}
        outcome, limits = self._outcome, [*describe_incident(self._outcome)[1:]]
        if len(self._events) == MAX_EVENTS:
            limits.append(f"only the first {MAX_EVENTS:,} events are shown")
        findings = [
            self._serialize_finding(finding) for finding in merge_duplicate_findings(outcome.findings)
        ]
        return {
            "title": self._title,
            "verdict": outcome.verdict,
            "reason": outcome.reason,
            "count": len(self._events),
            "limit": " ".join(limits),
            "tracks": dict(sorted(tracks.items(), key=lambda track: track[1])),
            "judges": self._recording.model_name is None,
            "findings": findings,
            "story": self._summarize_violation(outcome),
            "start": self._choose_initial_event(outcome, findings),
            "properties": {j.property.name: j.property.sentence for j in outcome.properties},
        }

    def _summarize_violation(self, outcome: Outcome) -> dict[str, Any] | None:
        """The story of the fault, with the place of each moment among all events."""
        if outcome.first is None or outcome.followed is None:
            return None
        told_first = next(iter(describe_incident(outcome)), f"{outcome.first.property} is violated")
        return serialize_violation_summary(told_first, self._renumber_lifecycle(outcome.followed))

    def _renumber_lifecycle(self, followed: Lifecycle) -> Lifecycle:
        places = {moment.number: self._find_timeline_index(moment.number) for moment in followed.moments}
        return replace(
            followed,
            moments=tuple(replace(moment, number=places[moment.number]) for moment in followed.moments),
            turning_point=places[followed.turning_point or 0],
        )

    def _find_timeline_index(self, shown: int) -> int:
        """The place of an event that the outcome shows; of the end of a process, that of what the server did last."""
        event = self._outcome.shown[max(shown - 1, 0)].event
        place = self._index_by_id.get((event.track, event.seq))
        if place is None:
            before = (
                i
                for i in range(len(self._events) - 1, -1, -1)
                if self._events[i].server == event.server and (self._times[i] or 0) <= (event.wall or 0)
            )
            place = next(before, 0)
        return place

    def _choose_initial_event(self, outcome: Outcome, findings: list[dict[str, Any]]) -> int:
        """The event that is shown first: the cause of what is wrong."""
        if outcome.followed is not None:
            return self._find_timeline_index(outcome.followed.turning_point or 0)
        return next((place["index"] for finding in findings for place in finding["places"][-1:]), 0)

    def _serialize_finding(self, finding: Finding) -> dict[str, Any]:
        """A finding with the places of exactly those events that show it."""
        places = [
            {
                "index": place,
                "label": f"{self._format_label(place)} {abbreviate(replace_controls(format_event_details(event)), _MAX_LINK_LENGTH)}",
            }
            for event in finding.events
            if (place := self._index_by_id.get((event.track, event.seq))) is not None
        ]
        return build_finding_document(finding) | {"places": places, "facts": list_finding_facts(finding)}

    def _format_label(self, place: int) -> str:
        """The time of an event, and whose it is."""
        return replace_controls(
            f"{format_time_of_day(self._times[place])} {format_event_source(self._events[place]).replace(' ', NO_BREAK_SPACE)}".lstrip()
        )

    def _list_events(self, given: dict[str, Any]) -> dict[str, Any]:
        """The events around a place, of one track or of all, that have some text in them."""
        track, text = given.get("track", ""), given.get("text", "")
        if not isinstance(track, str) or not isinstance(text, str):
            raise UsageError("track and text must be words")
        at, wanted = require_int(given, "at", MAX_EVENTS), text.casefold()
        view = self._find_view(min(at, len(self._events) - 1))

        def shown(i: int) -> dict[str, Any] | None:
            event = self._events[i]
            if event.track != track if track else not self._recording.is_track_in_view(view, event.track):
                return None
            if wanted not in f"{describe_event(event)} {event.at}".casefold():
                return None
            return {
                "index": i,
                "track": event.track,
                "server": event.server,
                "label": self._format_label(i),
                "text": replace_controls(format_event_details(event)),
            }

        later = islice(filter(None, map(shown, range(at, len(self._events)))), _WINDOW_SIZE // 2)
        earlier = islice(
            filter(None, map(shown, range(min(at, len(self._events)) - 1, -1, -1))), _WINDOW_SIZE // 2
        )
        return {"events": [*reversed(list(earlier)), *later]}

    def _find_view(self, place: int) -> int:
        """The view that has an event; that of the first violation where all have it."""
        log = parse_log_track(self._events[place].track) if self._events else None
        return self._default_view if log is None or log[0] not in self._recording.log_counts else log[1] - 1

    def _describe_event(self, given: dict[str, Any]) -> dict[str, Any]:
        place = self._parse_index(given)
        event, time = self._events[place], self._times[place]
        fields = serialize_event(event) | {"track": format_track_title(event)}
        if event.wall is not None:
            zone = " UTC" if self._zone == 0 else ""
            fields["time"] = f"{format_date(time)} {format_time_of_day(time)}{zone}".lstrip()
        return {"fields": {name: sanitize_line(str(value)) for name, value in fields.items()}}

    def _validate_prefix(self, given: dict[str, Any]) -> dict[str, Any]:
        """The verdicts on all properties after the events up to this one."""
        last = self._parse_index(given)
        if self._recording.model_name is not None:
            raise UsageError("a recording of a model's own steps is judged as a whole only")
        view = self._find_view(last)
        events = [
            (i, event)
            for i, event in enumerate(self._events)
            if self._recording.is_track_in_view(view, event.track)
        ]
        ends = {event.track: -1 for _, event in events}
        for i, event in events:
            if i <= last:
                ends[event.track] = max(ends[event.track], event.seq)
        part = [event for _, event in events if event.seq <= ends[event.track]]
        part.sort(key=lambda event: (event.track, event.seq))
        outcome = validate_partial(self._recording, part, f"up to event {last}")
        return {
            "properties": [
                {"name": j.property.name, "verdict": j.verdict, "checked": j.checked}
                for j in outcome.properties
            ],
        }

    def _parse_index(self, given: dict[str, Any]) -> int:
        return require_int(given, "at", len(self._events) - 1)
