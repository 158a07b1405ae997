"""Incremental validation of logs that are still being written (``validate --follow``).

An interim outcome is computed by finishing a deep copy of the rules, so its cost grows with the number of elections.
Explaining each past election costs even more, so `LiveValidator.assess` leaves that until an outcome is printed.
"""

import math
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.decide.recording import add_ingest_remarks, list_ingest_problems
from zabcheck.traces.diagnosis.explain import View, explain
from zabcheck.traces.event import LearnerCame, LearnerLost, Left, Looking, Notified, Started
from zabcheck.traces.incidents.blind_spots import add_blind_spots
from zabcheck.traces.ingest.cut_lines import check_lines, describe_cut_line
from zabcheck.traces.ingest.inventory import build_inventory
from zabcheck.traces.ingest.opening import list_rotations
from zabcheck.traces.ingest.recording import merge_by_wall_clock
from zabcheck.traces.ingest.redaction import redact_stream
from zabcheck.traces.linearizability.outcome import add_history_check, build_skipped_check
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers.logs.parser import ServerLogParser
from zabcheck.traces.readers.logs.repeats import RepeatFilter
from zabcheck.traces.readers.logs.rotation import COMPRESSED_SUFFIX_PATTERN
from zabcheck.traces.readers.logs.tail import LINES_PER_POLL, LogTailer
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.results.outcome import Outcome

# The number of recent start and role events that are retained. Also bounds the number of inferred servers.
MAX_CONTEXT_EVENTS = 1000
# After this much silence, events that the parser holds back for a later line are emitted as they are.
FLUSH_AFTER_SECONDS = 5.0
UNREAD_BACKLOG = "stopped before the end of the existing logs"
ONLY_LOGS_FOLLOWED = "`--follow` checks only the server logs; omit it to check the other files too"
UNCHECKED_HISTORY = "`--follow` does not check the Jepsen history; omit it, or name only the server logs"


class _LiveLog:
    """One server's log: the rotated files, which are read once, and the current file, which is tailed."""

    def __init__(self, sid: int, files: Sequence[ServerLog]) -> None:
        self._rotated_files = list(files)
        self._tailer: LogTailer | None = None
        last = self._rotated_files[-1]
        if (
            last.can_be_tailed
            and not COMPRESSED_SUFFIX_PATTERN.search(last.name)
            and Path(last.name).is_file()
        ):
            self._tailer = LogTailer(self._rotated_files.pop())
        self._repeats = RepeatFilter()
        self._parser = ServerLogParser(Track(f"s{sid}/log", sid))
        self._last_line_time = self.last_write_time = time.monotonic()
        self._path = Path(last.name)
        self._modified_at: float | None = None
        self._detect_write()

    def _detect_write(self) -> None:
        """Update `last_write_time`. A file server's clock may differ, so it dates only the existing lines."""
        with suppress(OSError):
            if (modified_at := self._path.stat().st_mtime) != self._modified_at:
                age = max(0, time.time() - modified_at) if self._modified_at is None else 0
                self._modified_at, self.last_write_time = modified_at, time.monotonic() - age

    @property
    def is_caught_up(self) -> bool:
        """Whether all lines written so far have been read."""
        return self._tailer is None or self._tailer.is_caught_up

    def read_new_events(self, max_lines: float) -> Iterator[Base]:
        """Yield the events of unread rotated files, then those of up to ``max_lines`` new lines."""
        self._detect_write()
        while self._rotated_files:
            try:
                for line in self._repeats.filter(self._rotated_files.pop(0).read_relevant_lines()):
                    yield from self._parser.parse_line(line)
            except UnreadableError as error:
                yield from self._parser.report_gap(error)
        if self._tailer is not None:
            for line in self._repeats.filter(self._tailer.read_new_lines(max_lines)):
                self._last_line_time = time.monotonic()
                yield from self._parser.parse_line(line)
        if time.monotonic() - self._last_line_time >= FLUSH_AFTER_SECONDS:
            yield from self._parser.flush()

    def close(self) -> list[Base]:
        """Stop tailing, and return the events that the parser was holding back."""
        if self._tailer is not None:
            self._tailer.close()
        return [*self._parser.flush()]

    def switch_to_newest(self, files: Sequence[ServerLog]) -> None:
        """Start tailing the last of ``files``, unless it is compressed or is already being tailed."""
        last = files[-1]
        if (
            last.can_be_tailed
            and not COMPRESSED_SUFFIX_PATTERN.search(last.name)
            and not (self._tailer and self._tailer.is_reading(last.name))
        ):
            if self._tailer is not None:
                self._tailer.close()
            self._tailer, self._path = LogTailer(last), Path(last.name)


class Assessment(NamedTuple):
    """The outcome at one moment without the disruptions that have ended, and a function that returns it with them."""

    current: Outcome
    explain_fully: Callable[[], Outcome]


class LiveValidator:
    """A validator that tails the server logs of a recording and can report an outcome at any time."""

    def __init__(self, recording: OpenRecording) -> None:
        self.recording = recording
        inventory = build_inventory(recording)
        self._reports = dict(inventory.reports)
        self._validator = Validator(
            recording.members,
            unknown_membership_reason=recording.membership_conflict,
            inventory=replace(inventory, reports=self._reports),
        )
        self._logs = {
            sid: _LiveLog(sid, rotation_groups[min(rotation_groups)])
            for sid, rotation_groups in recording.files.logs.items()
        }
        self._max_lines: float = math.inf
        self._is_reading_backlog = False

    @property
    def is_caught_up(self) -> bool:
        """Whether all lines written so far have been read."""
        return all(log.is_caught_up for log in self._logs.values())

    @property
    def silent_seconds(self) -> float:
        """The time since any server last wrote to its log."""
        now = time.monotonic()
        return now - max((log.last_write_time for log in self._logs.values()), default=now)

    def poll_events(self) -> Iterator[Base]:
        """Yield new events after passing each to the rules. The first call reads the whole backlog."""
        self._is_reading_backlog = self._max_lines == math.inf
        events = merge_by_wall_clock([log.read_new_events(self._max_lines) for log in self._logs.values()])
        for event in redact_stream(self.recording, events):
            if isinstance(event, Notified):
                self._infer_voter(event)
            if isinstance(event, (Started, Left, Looking)) and not self._is_reading_backlog:
                # An undated probe was saved before this line was written.
                for sid in [sid for sid, report in self._reports.items() if report.time is None]:
                    del self._reports[sid]
            self._validator.feed((event,))
            yield event
        self._max_lines, self._is_reading_backlog = LINES_PER_POLL, False
        landmarks = self._validator.context_events
        if len(landmarks) > 2 * MAX_CONTEXT_EVENTS:
            # Bound memory use, but keep the earliest event of each server.
            first = {event.server: event for event in reversed(landmarks)}
            landmarks[:-MAX_CONTEXT_EVENTS] = first.values()

    def _infer_voter(self, event: Notified) -> None:
        """Take the sender of a notification for a voter, if there is no zoo.cfg."""
        known = self._validator.members
        if (
            self.recording.ensemble is None
            and event.sender not in known.sids
            and len(known.sids) < MAX_CONTEXT_EVENTS
        ):
            extended = build_recorded_ensemble(
                frozenset({*known.voters, event.sender}), release=known.release
            )
            self._validator.members = self._validator.context.members = extended

    def add_new_logs(self, recording: OpenRecording) -> None:
        """Start tailing the logs that are new in ``recording``, a later scan of the same paths."""
        for sid, rotation_groups in recording.files.logs.items():
            files = rotation_groups[min(rotation_groups)]
            if sid in self._logs:
                self._logs[sid].switch_to_newest(files)
            else:
                self._logs[sid] = _LiveLog(sid, files)
        self.recording = recording

    def finish(self) -> Outcome:
        """Close the logs and return the final outcome."""
        for log in self._logs.values():
            self._validator.feed(redact_stream(self.recording, log.close()))
        files = list(chain(*list_rotations(self.recording.files)))
        for file in files:
            if file.scan:
                file.scan.clear()
        for file in files:
            with suppress(UnreadableError):  # the scan keeps its error, which rules out a pass
                file.find_last_time()
        self.recording = recording = _check_lines_again(self.recording, files)
        found = recording.files
        if found.disks or found.histories or found.captures or found.event_files:
            recording = replace(recording, notes=(*recording.notes, ONLY_LOGS_FOLLOWED))
        return add_ingest_remarks(recording, self.assess(is_final=True).explain_fully())

    def assess(self, *, is_final: bool = False) -> Assessment:
        """Return the outcome as if the logs ended now. Only a final one may need to read the logs again.

        The incident's followers are corrected from the leader's log: lost learners are removed, and connected
        learners whose own state is unknown are added.
        """
        memo = {id(self._validator.members): self._validator.members}
        copy = deepcopy(self._validator, memo)
        outcome = (
            copy.build_stopped_outcome(UNREAD_BACKLOG) if self._is_reading_backlog else copy.build_outcome()
        )
        outcome = outcome.add_problems(*list_ingest_problems(self.recording))
        if (incident := outcome.incident) and incident.leader is not None:
            leader = copy.context.histories.get(incident.leader)
            joined = leader.find_learners(LearnerCame).keys() - (
                self.recording.files.logs.keys() & incident.out
            )
            followers = (joined | {*incident.followers}) - leader.find_learners(LearnerLost).keys()
            outcome = replace(outcome, incident=replace(incident, followers=tuple(sorted(followers))))
        if self.recording.files.has_jepsen_history:
            outcome = add_history_check(outcome, build_skipped_check(UNCHECKED_HISTORY), 0)
        outcome = add_blind_spots(outcome, [copy.final_histories], copy.members.voters, copy.inventory)
        explain_outcome = partial(explain, outcome, self.recording, [View(copy, outcome)], is_live=True)
        return Assessment(
            explain_outcome(may_read=False, omits_past=True), partial(explain_outcome, may_read=is_final)
        )


def _check_lines_again(recording: OpenRecording, logs: Sequence[ServerLog]) -> OpenRecording:
    """Return the recording with the lines that are cut off or invalid now. The logs may have grown."""
    redact, errors = recording.redact_message, list[str]()
    outdated = {redact(describe_cut_line(log)) for log in logs}
    kept = (note for note in recording.notes if note not in outdated)
    notes = (*kept, *map(redact, check_lines((), logs, errors)))
    read_errors = tuple(dict.fromkeys((*recording.read_errors, *map(redact, errors))))
    return replace(recording, notes=notes, read_errors=read_errors)
