"""The questions about a recording: its events, the findings, and the verdicts up to an event."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.explorer.endpoints import Answers, number
from zabcheck.reports.commands.validate import finding_document
from zabcheck.reports.explorer.summary import story_document
from zabcheck.reports.text.events import clock, day, finding_facts, plain, sentence, track_title
from zabcheck.reports.text.incident import answer
from zabcheck.reports.text.sanitize import bounded, legible
from zabcheck.reports.text.value_diff import shorten
from zabcheck.reports.tty.timeline import label, told
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.results.finding import gathered, view_of
from zabcheck.traces.track import log_of
from zabcheck.traces.validate import judge_part

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lifecycle import Followed
    from zabcheck.traces.ingest.recording import Whole
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

MOST_EVENTS = 1_000_000
"""Events that are kept, of the beginning of a recording."""
NO_BREAK = "\N{NO-BREAK SPACE}"
_TOLD = 48
"""Characters that are said of an event in a link to it."""
_WINDOW = 500
"""Events that are told at once."""


class RecordedQuestions(Answers):
    """Answers to the questions about one recording.

    It has all logs of every server; a list shows one of each, those in which the current event is.
    """

    page = "recording"

    def __init__(self, title: str, whole: Whole, outcome: Outcome) -> None:
        super().__init__(about=self._about, events=self._window, event=self._event, judge=self._judge)
        self._title = title
        self._whole = whole
        self._outcome = outcome
        self._view = view_of(outcome.first) if outcome.first else 0
        timeline = replace(Timeline.of(whole), all_logs=True)
        self._zone = timeline.causes.zone
        entries = list(islice(timeline, MOST_EVENTS))
        self._events = [entry.event for entry in entries]
        self._times = [entry.time for entry in entries]
        self._places = {(event.track, event.seq): i for i, event in enumerate(self._events)}

    def _about(self, _: dict[str, Any]) -> dict[str, Any]:
        tracks = {event.track: track_title(event) for event in reversed(self._events)}
        outcome, limits = self._outcome, [*answer(self._outcome)[1:]]
        if len(self._events) == MOST_EVENTS:
            limits.append(f"only the first {MOST_EVENTS:,} events are shown")
        findings = [self._finding(finding) for finding in gathered(outcome.findings)]
        return {
            "title": self._title,
            "verdict": outcome.verdict,
            "reason": outcome.reason,
            "count": len(self._events),
            "limit": " ".join(limits),
            "tracks": dict(sorted(tracks.items(), key=lambda track: track[1])),
            "judges": self._whole.steps_of is None,
            "findings": findings,
            "story": self._story(outcome),
            "start": self._start(outcome, findings),
            "properties": {j.property.name: j.property.sentence for j in outcome.properties},
        }

    def _story(self, outcome: Outcome) -> dict[str, Any] | None:
        """The story of the fault, with the place of each moment among all events."""
        if outcome.first is None or outcome.followed is None:
            return None
        told_first = next(iter(answer(outcome)), f"{outcome.first.property} is violated")
        return story_document(told_first, self._placed(outcome.followed))

    def _placed(self, followed: Followed) -> Followed:
        places = {moment.number: self._place(moment.number) for moment in followed.moments}
        return replace(
            followed,
            moments=tuple(replace(moment, number=places[moment.number]) for moment in followed.moments),
            turning_point=places[followed.turning_point or 0],
        )

    def _place(self, shown: int) -> int:
        """The place of an event that the outcome shows; of the end of a process, that of what the server did last."""
        event = self._outcome.shown[max(shown - 1, 0)].event
        place = self._places.get((event.track, event.seq))
        if place is None:
            before = (
                i
                for i in range(len(self._events) - 1, -1, -1)
                if self._events[i].server == event.server and (self._times[i] or 0) <= (event.wall or 0)
            )
            place = next(before, 0)
        return place

    def _start(self, outcome: Outcome, findings: list[dict[str, Any]]) -> int:
        """The event that is shown first: the cause of what is wrong."""
        if outcome.followed is not None:
            return self._place(outcome.followed.turning_point or 0)
        return next((place["index"] for finding in findings for place in finding["places"][-1:]), 0)

    def _finding(self, finding: Finding) -> dict[str, Any]:
        """A finding with the places of exactly those events that show it."""
        places = [
            {"index": place, "label": f"{self._label(place)} {shorten(legible(told(event)), _TOLD)}"}
            for event in finding.events
            if (place := self._places.get((event.track, event.seq))) is not None
        ]
        return finding_document(finding) | {"places": places, "facts": finding_facts(finding)}

    def _label(self, place: int) -> str:
        """The time of an event, and whose it is."""
        return legible(
            f"{clock(self._times[place])} {label(self._events[place]).replace(' ', NO_BREAK)}".lstrip()
        )

    def _window(self, given: dict[str, Any]) -> dict[str, Any]:
        """The events around a place, of one track or of all, that have some text in them."""
        track, text = given.get("track", ""), given.get("text", "")
        if not isinstance(track, str) or not isinstance(text, str):
            raise UsageError("track and text must be words")
        at, wanted = number(given, "at", MOST_EVENTS), text.casefold()
        view = self._view_at(min(at, len(self._events) - 1))

        def shown(i: int) -> dict[str, Any] | None:
            event = self._events[i]
            if event.track != track if track else not self._whole.is_in(view, event.track):
                return None
            if wanted not in f"{sentence(event)} {event.at}".casefold():
                return None
            return {
                "index": i,
                "track": event.track,
                "server": event.server,
                "label": self._label(i),
                "text": legible(told(event)),
            }

        later = islice(filter(None, map(shown, range(at, len(self._events)))), _WINDOW // 2)
        earlier = islice(
            filter(None, map(shown, range(min(at, len(self._events)) - 1, -1, -1))), _WINDOW // 2
        )
        return {"events": [*reversed(list(earlier)), *later]}

    def _view_at(self, place: int) -> int:
        """The view that has an event; that of the first violation where all have it."""
        log = log_of(self._events[place].track) if self._events else None
        return self._view if log is None or log[0] not in self._whole.several else log[1] - 1

    def _event(self, given: dict[str, Any]) -> dict[str, Any]:
        place = self._index(given)
        event, time = self._events[place], self._times[place]
        fields = plain(event) | {"track": track_title(event)}
        if event.wall is not None:
            zone = " UTC" if self._zone == 0 else ""
            fields["time"] = f"{day(time)} {clock(time)}{zone}".lstrip()
        return {"fields": {name: bounded(str(value)) for name, value in fields.items()}}

    def _judge(self, given: dict[str, Any]) -> dict[str, Any]:
        """The verdicts on all properties after the events up to this one."""
        last = self._index(given)
        if self._whole.steps_of is not None:
            raise UsageError("a recording of a model's own steps is judged as a whole only")
        view = self._view_at(last)
        events = [(i, event) for i, event in enumerate(self._events) if self._whole.is_in(view, event.track)]
        ends = {event.track: -1 for _, event in events}
        for i, event in events:
            if i <= last:
                ends[event.track] = max(ends[event.track], event.seq)
        part = [event for _, event in events if event.seq <= ends[event.track]]
        part.sort(key=lambda event: (event.track, event.seq))
        outcome = judge_part(self._whole, part, f"up to event {last}")
        return {
            "properties": [
                {"name": j.property.name, "verdict": j.verdict, "checked": j.checked}
                for j in outcome.properties
            ],
        }

    def _index(self, given: dict[str, Any]) -> int:
        return number(given, "at", len(self._events) - 1)
