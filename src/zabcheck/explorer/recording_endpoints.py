"""The explorer's JSON API for a recording: its events, its findings, and the verdicts up to a given event."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.explorer.endpoints import Endpoints, require_int
from zabcheck.reports.commands.validate import build_finding_document
from zabcheck.reports.explorer.summary import serialize_violation_summary
from zabcheck.reports.html_validation import needs_attention
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.reports.text.events import (
    describe_event,
    format_date,
    format_time_of_day,
    list_finding_facts,
    map_track_titles,
    serialize_event,
)
from zabcheck.reports.text.sanitize import replace_controls, sanitize_line
from zabcheck.reports.text.status import format_status_headline
from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.reports.tty.timeline import format_event_details, format_event_source
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.results.finding import find_view_index, merge_duplicate_findings
from zabcheck.traces.track import parse_log_track
from zabcheck.traces.validate import validate_partial

if TYPE_CHECKING:
    from zabcheck.checker.result import Lifecycle
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

MAX_EVENTS = 1_000_000  # later events of a recording are not loaded
NO_BREAK_SPACE = "\N{NO-BREAK SPACE}"
_MAX_LINK_LENGTH = 72  # characters of event details in a link
_WINDOW_SIZE = 500  # events per response


class RecordingEndpoints(Endpoints):
    """The endpoints of the recording page. An event is identified by its index in the merged timeline.

    A recording can hold several logs of one server. A *view* selects one log per server, and the event list shows the
    view that contains the current event.
    """

    page = "recording"

    def __init__(self, title: str, recording: OpenRecording, outcome: Outcome) -> None:
        super().__init__(
            about=self._describe_recording,
            events=self._list_events,
            event=self._describe_event,
            judge=self._validate_prefix,
        )
        self._title = title
        self._recording = recording
        self._outcome = outcome
        self._default_view = find_view_index(outcome.first) if outcome.first else 0
        timeline = replace(Timeline.from_recording(recording), all_logs=True)
        self._zone = timeline.happens_before.utc_offset
        entries = list(islice(timeline, MAX_EVENTS))
        self._events = [entry.event for entry in entries]
        self._titles = map_track_titles(self._events)
        self._times = [entry.time for entry in entries]
        self._index_by_id = {(event.track, event.seq): i for i, event in enumerate(self._events)}

    def _describe_recording(self, _: dict[str, Any]) -> dict[str, Any]:
        """Return the verdict, tracks and findings of the recording, and the event to open first."""
        outcome, limits = self._outcome, [*describe_outcome(self._outcome)[1:]]
        if len(self._events) == MAX_EVENTS:
            limits.append(f"Only the first {MAX_EVENTS:,} events are shown.")
        findings = [
            self._serialize_finding(finding) for finding in merge_duplicate_findings(outcome.findings)
        ]
        return {
            "title": self._title,
            "status": outcome.status.value,
            "headline": format_status_headline(outcome),
            "verdict": outcome.verdict,
            "reason": outcome.reason,
            "count": len(self._events),
            "limit": " ".join(limits),
            "tracks": dict(sorted(self._titles.items(), key=lambda track: track[1])),
            "judges": self._recording.model_name is None,
            "findings": findings,
            "story": self._summarize_violation(outcome),
            "start": self._choose_initial_event(outcome, findings),
            "labels": dict(outcome.labels),
            "properties": {
                checked.property.name: checked.property.sentence for checked in outcome.properties
            },
        }

    def _summarize_violation(self, outcome: Outcome) -> dict[str, Any] | None:
        """Return the summary of the first violation with links into the timeline, or else of any other failure."""
        if outcome.first is None or outcome.followed is None:
            return (
                serialize_violation_summary(describe_outcome(outcome)[0], None)
                if needs_attention(outcome) and describe_outcome(outcome)
                else None
            )
        headline = next(
            iter(describe_outcome(outcome)), f"{outcome.labels[outcome.first.property]} is violated"
        )
        return serialize_violation_summary(headline, self._renumber_lifecycle(outcome.followed))

    def _renumber_lifecycle(self, lifecycle: Lifecycle) -> Lifecycle:
        """Replace the lifecycle's event numbers, which refer to ``outcome.shown``, with timeline indices."""
        indices = {entry.number: self._find_timeline_index(entry.number) for entry in lifecycle.moments}
        return replace(
            lifecycle,
            moments=tuple(replace(entry, number=indices[entry.number]) for entry in lifecycle.moments),
            turning_point=indices[lifecycle.turning_point or 0],
        )

    def _find_timeline_index(self, position: int) -> int:
        """Map a 1-based position in ``outcome.shown`` to a timeline index.

        An inferred process stop is not in the timeline, and maps to its server's last preceding event.
        """
        event = self._outcome.shown[max(position - 1, 0)].event
        index = self._index_by_id.get((event.track, event.seq))
        if index is None:
            preceding = (
                i
                for i in range(len(self._events) - 1, -1, -1)
                if self._events[i].server == event.server and (self._times[i] or 0) <= (event.wall or 0)
            )
            index = next(preceding, 0)
        return index

    def _choose_initial_event(self, outcome: Outcome, findings: list[dict[str, Any]]) -> int:
        """Return the index of the event to open first: the root cause, or else the first violation."""
        if outcome.followed is not None:
            return self._find_timeline_index(outcome.followed.turning_point or 0)
        return next((link["index"] for finding in findings for link in finding["places"][-1:]), 0)

    def _serialize_finding(self, finding: Finding) -> dict[str, Any]:
        """Return a finding as JSON, with a link to each of its events."""
        links = []
        for event in finding.events:
            if (index := self._index_by_id.get((event.track, event.seq))) is not None:
                details = abbreviate(replace_controls(format_event_details(event)), _MAX_LINK_LENGTH)
                links.append({"index": index, "label": f"{self._format_label(index)} {details}"})
        return build_finding_document(finding) | {"places": links, "facts": list_finding_facts(finding)}

    def _format_label(self, index: int) -> str:
        """Return the time and source of the event at ``index``."""
        source = format_event_source(self._events[index]).replace(" ", NO_BREAK_SPACE)
        return replace_controls(f"{format_time_of_day(self._times[index])} {source}".lstrip())

    def _list_events(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the events around index ``at``, filtered by the request's optional ``track`` and ``text``."""
        track, text = request.get("track", ""), request.get("text", "")
        if not isinstance(track, str) or not isinstance(text, str):
            raise UsageError("'track' and 'text' must be strings")
        at, needle = require_int(request, "at", MAX_EVENTS), text.casefold()
        view = self._find_view(min(at, len(self._events) - 1))

        def serialize_if_matching(i: int) -> dict[str, Any] | None:
            event = self._events[i]
            if event.track != track if track else not self._recording.is_track_in_view(view, event.track):
                return None
            if needle not in f"{describe_event(event)} {event.at}".casefold():
                return None
            return {
                "index": i,
                "track": event.track,
                "server": event.server,
                "label": self._format_label(i),
                "text": replace_controls(format_event_details(event)),
            }

        later = islice(
            filter(None, map(serialize_if_matching, range(at, len(self._events)))), _WINDOW_SIZE // 2
        )
        earlier = islice(
            filter(None, map(serialize_if_matching, range(min(at, len(self._events)) - 1, -1, -1))),
            _WINDOW_SIZE // 2,
        )
        return {"events": [*reversed(list(earlier)), *later]}

    def _find_view(self, index: int) -> int:
        """Return the view that contains the event at ``index``, or the default view if all views contain it."""
        log = parse_log_track(self._events[index].track) if self._events else None
        return self._default_view if log is None or log[0] not in self._recording.log_counts else log[1] - 1

    def _describe_event(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return all fields of the requested event, formatted for display."""
        index = self._parse_index(request)
        event, time = self._events[index], self._times[index]
        fields = serialize_event(event) | {"track": self._titles[event.track]}
        if event.wall is not None:
            zone = " UTC" if self._zone == 0 else ""
            fields["time"] = f"{format_date(time)} {format_time_of_day(time)}{zone}".lstrip()
        return {"fields": {name: sanitize_line(str(value)) for name, value in fields.items()}}

    def _validate_prefix(self, request: dict[str, Any]) -> dict[str, Any]:
        """Validate the recording up to and including the requested event, and return each property's verdict."""
        last = self._parse_index(request)
        if self._recording.model_name is not None:
            raise UsageError("an exported model trace can only be validated as a whole")
        view = self._find_view(last)
        events = [
            (i, event)
            for i, event in enumerate(self._events)
            if self._recording.is_track_in_view(view, event.track)
        ]
        last_seq = {event.track: -1 for _, event in events}
        for i, event in events:
            if i <= last:
                last_seq[event.track] = max(last_seq[event.track], event.seq)
        prefix = [event for _, event in events if event.seq <= last_seq[event.track]]
        prefix.sort(key=lambda event: (event.track, event.seq))
        outcome = validate_partial(self._recording, prefix, f"up to event {last}")
        return {
            "properties": [
                {"name": checked.property.name, "verdict": checked.verdict, "checked": checked.checked}
                for checked in outcome.properties
            ],
        }

    def _parse_index(self, request: dict[str, Any]) -> int:
        return require_int(request, "at", len(self._events) - 1)
