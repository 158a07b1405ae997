"""Servers that are followed through their logs while these are written: the same rules, asked again and again.

The rules keep little of what they have seen, so a copy of them says what would be known if the logs ended here.
"""

from __future__ import annotations

import math
import time
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.diagnosis.root_cause import add_finding_events
from zabcheck.traces.event import LearnerCame, LearnerLost, Left, Notified, Started
from zabcheck.traces.ingest.recording import merge_by_wall_clock
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers.logs.parser import reader_of
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES
from zabcheck.traces.readers.logs.rotation import COMPRESSED_SUFFIX_PATTERN, sort_rotated_files
from zabcheck.traces.readers.logs.tail import LINES_PER_POLL, LogTailer
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track
from zabcheck.traces.validate import add_ingest_remarks

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.results.outcome import Outcome

MAX_CONTEXT_EVENTS = 1000
"""Starts and roles that are remembered."""
FLUSH_AFTER_SECONDS = 5.0
"""Seconds without a line after which an event lacks nothing that a later line would add."""


class _LiveLog:
    """The log of one server: files that are complete, and the one that it writes, if that is still there."""

    def __init__(self, sid: int, files: Sequence[ServerLog]) -> None:
        order = sort_rotated_files({file.name for file in files})
        self._rotated_files = sorted(files, key=lambda file: order.index(file.name))
        self._tailer: LogTailer | None = None
        last = self._rotated_files[-1]
        if (
            not (last.newest_first or COMPRESSED_SUFFIX_PATTERN.search(last.name))
            and Path(last.name).is_file()
        ):
            self._tailer = LogTailer(self._rotated_files.pop())
        self._parser = reader_of(Track(f"s{sid}/log", sid))
        self._last_line_time = time.monotonic()

    @property
    def is_caught_up(self) -> bool:
        """True if all that was written is read."""
        return self._tailer is None or self._tailer.is_caught_up

    def read_new_events(self, at_once: float) -> Iterator[Base]:
        """The events that are new, out of so many lines."""
        while self._rotated_files:
            try:
                for line in self._rotated_files.pop(0).read_lines(LOGGER_CLASSES):
                    yield from self._parser.parse_line(line)
            except UnreadableError as error:
                yield from self._parser.report_gap(error)
        if self._tailer is not None:
            for line in self._tailer.read_new_lines(at_once):
                self._last_line_time = time.monotonic()
                yield from self._parser.parse_line(line)
        if time.monotonic() - self._last_line_time >= FLUSH_AFTER_SECONDS:
            yield from self._parser.flush()

    def flush(self) -> list[Base]:
        """The events that were kept back."""
        return [*self._parser.flush()]

    def switch_to_newest(self, files: Sequence[ServerLog]) -> None:
        """Read on in the newest of these files, if it is none that was read."""
        last = max(files, key=lambda file: sort_rotated_files({f.name for f in files}).index(file.name))
        if not COMPRESSED_SUFFIX_PATTERN.search(last.name) and not (
            self._tailer and self._tailer.is_reading(last.name)
        ):
            self._tailer = LogTailer(last)


class LiveValidator:
    """The servers of a recording whose logs go on."""

    def __init__(self, whole: OpenRecording) -> None:
        self.recording = whole
        self._validator = Validator(whole.members, unknown_membership_reason=whole.membership_conflict)
        self._logs = {
            sid: _LiveLog(sid, families[min(families)]) for sid, families in whole.files.logs.items()
        }
        self._max_lines: float = math.inf
        self._learners: dict[int | None, dict[int, bool]] = {}
        """by leader, the servers that came to it, and whether it still has them"""

    @property
    def is_caught_up(self) -> bool:
        """True if all that was written is read."""
        return all(log.is_caught_up for log in self._logs.values())

    def poll_events(self) -> Iterator[Base]:
        """The events that are new, after the rules have taken them; the first time all that was written before."""
        for event in merge_by_wall_clock(
            [log.read_new_events(self._max_lines) for log in self._logs.values()]
        ):
            self._update_peers(event)
            self._validator.feed((event,))
            yield event
        self._max_lines = LINES_PER_POLL
        landmarks = self._validator.context_events
        if len(landmarks) > 2 * MAX_CONTEXT_EVENTS:
            first = {event.server: event for event in reversed(landmarks)}
            landmarks[:-MAX_CONTEXT_EVENTS] = first.values()

    def _update_peers(self, event: Base) -> None:
        """Take note of servers that the ensemble has, and that a leader has."""
        if isinstance(event, (Started, Left)):
            self._learners.pop(event.server, None)
        elif isinstance(event, (LearnerCame, LearnerLost)) and event.learner is not None:
            self._learners.setdefault(event.server, {})[event.learner] = isinstance(event, LearnerCame)
        elif isinstance(event, Notified):
            known = self._validator.members
            if (
                self.recording.ensemble is None
                and event.sender not in known.sids
                and len(known.sids) < MAX_CONTEXT_EVENTS
            ):
                more = build_recorded_ensemble(
                    frozenset({*known.voters, event.sender}), release=known.release
                )
                self._validator.members = self._validator.context.members = more

    def add_new_logs(self, whole: OpenRecording) -> None:
        """Take in logs that were begun since."""
        for sid, families in whole.files.logs.items():
            files = families[min(families)]
            if sid in self._logs:
                self._logs[sid].switch_to_newest(files)
            else:
                self._logs[sid] = _LiveLog(sid, files)
        self.recording = whole

    def finish(self) -> Outcome:
        """The outcome at the end of the logs."""
        for log in self._logs.values():
            self._validator.feed(log.flush())
        return add_ingest_remarks(self.recording, add_finding_events(self.compute_outcome()))

    def compute_outcome(self) -> Outcome:
        """The outcome if the logs end here. A server that its leader has lost does not follow."""
        unchanged = {id(self._validator.members): self._validator.members}
        outcome = deepcopy(self._validator, unchanged).build_outcome()
        found = outcome.incident
        if found is None or found.leader is None:
            return outcome
        learners = self._learners.get(found.leader, {})
        heard = {sid for sid in self.recording.files.logs if sid in found.followers or sid in found.out}
        following = {sid for sid, is_there in learners.items() if is_there and sid not in heard}
        lost = {sid for sid, is_there in learners.items() if not is_there}
        followers = tuple(sorted((following | {*found.followers}) - lost))
        return replace(outcome, incident=replace(found, followers=followers))
