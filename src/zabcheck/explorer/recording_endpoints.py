"""The explorer's JSON API for a recording: its events, its findings, and the verdicts up to a given event."""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.explorer.endpoints import Endpoints, require_int
from zabcheck.explorer.event_list import MAX_EVENTS, EventList
from zabcheck.explorer.prefix_verdicts import judge_prefix
from zabcheck.reports.commands.validate import build_finding_document
from zabcheck.reports.explorer.summary import serialize_violation_summary
from zabcheck.reports.html_diagnosis import render_diagnosis
from zabcheck.reports.html_validation import needs_attention
from zabcheck.reports.text.events import (
    format_date,
    format_time_of_day,
    list_finding_facts,
    serialize_event,
)
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.status import format_status_headline
from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.results.finding import merge_duplicate_findings

if TYPE_CHECKING:
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

_MAX_LINK_LENGTH = 72  # characters of event details in a link


class RecordingEndpoints(Endpoints):
    """The endpoints of the recording page. An event is identified by its index in the `EventList`."""

    page = "recording"

    def __init__(
        self, title: str, recording: OpenRecording, outcome: Outcome, names: Sequence[str] = ()
    ) -> None:
        """``names`` are the recording's paths, for the commands of the diagnosis."""
        super().__init__(
            about=self._describe_recording,
            events=self._list_events,
            event=self._describe_event,
            judge=self._validate_prefix,
        )
        self._title = title
        self._names = names
        self._is_model_trace = recording.model_name is not None
        self._outcome = outcome
        timeline = replace(Timeline.from_recording(recording), all_logs=True)
        self._zone = timeline.happens_before.utc_offset
        self._events = EventList(timeline, outcome)

    def _describe_recording(self, _: dict[str, Any]) -> dict[str, Any]:
        """Return the status, tracks and findings of the recording, and the event to open first."""
        outcome, events = self._outcome, self._events
        findings = [
            self._serialize_finding(finding) for finding in merge_duplicate_findings(outcome.findings)
        ]
        return {
            "title": self._title,
            "status": outcome.status.value,
            "passed": bool(outcome),
            "headline": format_status_headline(outcome),
            "diagnosis": render_diagnosis(outcome, self._names),
            "count": len(events),
            "limit": "" if events.is_complete else f"Only the first {len(events):,} events are shown.",
            "tracks": dict(sorted(events.titles.items(), key=lambda track: track[1])),
            "marks": events.count_marks(),
            "judges": not self._is_model_trace,
            "findings": findings,
            "story": self._summarize_violation(),
            "moments": self._locate_moments(),
            "start": self._choose_initial_event(findings),
            "labels": dict(outcome.labels),
            "properties": {
                checked.property.name: checked.property.sentence for checked in outcome.properties
            },
        }

    def _summarize_violation(self) -> dict[str, Any] | None:
        """Return the summary of the first violation with its timeline, or else of any other failure."""
        outcome = self._outcome
        if outcome.followed is None and not needs_attention(outcome):
            return None
        return serialize_violation_summary(format_status_headline(outcome), outcome.followed)

    def _locate_moments(self) -> dict[int, int]:
        """Return the index of each moment's event, by the moment's number. An unloaded event gets the last index."""
        outcome = self._outcome
        moments = outcome.followed.moments if outcome.followed else ()
        indices = map(self._events.find_index, outcome.moment_events)
        return {
            moment.number: len(self._events) - 1 if index is None else index
            for moment, index in zip(moments, indices, strict=True)
        }

    def _choose_initial_event(self, findings: list[dict[str, Any]]) -> int:
        """Return the index of the event to open first: the root cause, or else the first violation."""
        if (lifecycle := self._outcome.followed) is not None:
            return self._locate_moments()[lifecycle.turning_point or 0]
        return next((link["index"] for finding in findings for link in finding["places"][-1:]), 0)

    def _serialize_finding(self, finding: Finding) -> dict[str, Any]:
        """Return a finding as JSON, with a link to each of its events."""
        links = []
        for event in finding.events:
            if (index := self._events.find_index(event)) is not None:
                row = self._events.format_row(index)
                label = f"{row['label']} {abbreviate(row['text'], _MAX_LINK_LENGTH)}"
                links.append({"index": index, "label": label})
        return build_finding_document(finding) | {"places": links, "facts": list_finding_facts(finding)}

    def _list_events(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the events around index ``at``, filtered by the request's optional ``track`` and ``text``."""
        track, text = request.get("track", ""), request.get("text", "")
        if not isinstance(track, str) or not isinstance(text, str):
            raise UsageError("'track' and 'text' must be strings")
        return self._events.select_window(require_int(request, "at", MAX_EVENTS), track, text)

    def _describe_event(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return all fields of the requested event, formatted for display."""
        time, event = self._events.entries[self._parse_index(request)]
        fields = serialize_event(event) | {"track": self._events.titles[event.track]}
        if event.wall is not None:
            zone = " UTC" if self._zone == 0 else ""
            fields["time"] = f"{format_date(time)} {format_time_of_day(time)}{zone}".lstrip()
        return {"fields": {name: sanitize_line(str(value)) for name, value in fields.items()}}

    def _validate_prefix(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the status and each property's verdict up to and including the requested event."""
        last = self._parse_index(request)
        if self._is_model_trace:
            raise UsageError("an exported model trace can only be validated as a whole")
        status, verdicts = judge_prefix(self._outcome, self._events, last)
        return {"status": status.value, "properties": [verdict._asdict() for verdict in verdicts]}

    def _parse_index(self, request: dict[str, Any]) -> int:
        return require_int(request, "at", len(self._events) - 1)
