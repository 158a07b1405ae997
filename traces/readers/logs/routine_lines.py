"""Selects the lines that can yield an event or name a server, and merges the routine lines about clients.

A busy server logs millions of lines about established sessions, closed connections and failed requests. Only their
number and period matter, so each run of them becomes one line that has `LogLine.times` and `LogLine.since`.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from operator import attrgetter

from zabcheck.traces.event import Warned
from zabcheck.traces.readers.logs.lines import ERROR_LEVELS, WARNING_LEVELS, LogLine, may_share_log
from zabcheck.traces.readers.logs.message_pattern import MessageKind
from zabcheck.traces.readers.logs.parser import extract_server_id
from zabcheck.traces.readers.logs.patterns import OWN_ID_PATTERN, THREAD_ID_PREFIX, match_message
from zabcheck.traces.readers.logs.repeats import RepeatFilter
from zabcheck.traces.readers.logs.symptoms import classify_line
from zabcheck.traces.results.timeline import ROUTINE_SYMPTOMS

# Of each kind and server, this many lines of a file are not merged. Nor is the first after any other relevant line.
UNMERGED_LINES = 50
# A run ends after this many lines, or at a longer pause.
MAX_RUN_LINES = 1000
MAX_PAUSE_SECONDS = 60.0


@dataclass(slots=True, eq=False)
class Run:
    """One server's routine lines of one kind."""

    # The latest line that was not merged. The merged line is a copy of it.
    sample: LogLine
    # Shared by the runs of an origin. Once lines are merged, their repeats can no longer be recognized.
    repeats: RepeatFilter
    unparsed_count: int = 0
    # Whether the next line may be merged.
    is_open: bool = False
    # The merged lines that are not yet in the output.
    count: int = 0
    since: float = 0.0
    # Of the latest line.
    wall: float = 0.0
    number: int = 0


class RunMerger:
    """Receives the lines of one file, and appends the relevant ones to `output`."""

    def __init__(self) -> None:
        self.output: list[LogLine] = []
        # The number of lines that `add` has merged.
        self.parsed_count = 0
        self._runs: dict[tuple[str, int | None, object], Run] = {}
        self._open_runs: list[Run] = []
        self._repeats: defaultdict[str, RepeatFilter] = defaultdict(RepeatFilter)

    def add(self, line: LogLine) -> None:
        """Drop, merge or keep the next line."""
        match = match_message(line.outer_class, line.text)
        if not (match or _is_relevant_without_message(line)):
            return
        found = match and self._find_run(line, match[0].kind, match[1].get("symptom"))
        if not found:
            if self._open_runs:
                self.close_runs(line.origin)
                self._repeats[line.origin].is_repeat(line.wall or 0.0, line.text)
            self.output.append(line)
            return
        (run, sample), wall = found, line.wall or 0.0
        content = line.thread.encode(), line.text.encode()
        if self.extend(run, wall, content, line.number):
            self.parsed_count += 1
            return
        if run.repeats.is_repeat(wall, content) and run.unparsed_count >= UNMERGED_LINES:
            return
        self._flush(line.origin)
        self.output.append(line)
        run.sample, run.wall, run.unparsed_count = sample, wall, run.unparsed_count + 1
        if run.unparsed_count >= UNMERGED_LINES and not run.is_open:
            run.is_open = True
            self._open_runs.append(run)

    def extend(self, run: Run, wall: float, content: tuple[bytes, bytes], number: int) -> bool:
        """Merge a line, given its thread and message as ``content``, unless the run ends before it."""
        if not run.is_open or run.count == MAX_RUN_LINES or abs(wall - run.wall) > MAX_PAUSE_SECONDS:
            return False
        if not run.repeats.is_repeat(wall, content):
            if not run.count:
                run.since = wall
            run.wall, run.number = wall, number
            run.count += 1
        return True

    def find_run(self, line: LogLine) -> Run | None:
        """Return the run to which a line belongs, if it is routine."""
        match = match_message(line.outer_class, line.text)
        found = match and self._find_run(line, match[0].kind, match[1].get("symptom"))
        return found[0] if found else None

    def _find_run(self, line: LogLine, kind: object, symptom: str | None) -> tuple[Run, LogLine] | None:
        """Return a routine line's run, and the part of the line that shows its kind.

        That is the message and at most one more line, so the rest of a stack trace need not be read.
        """
        if kind not in _ROUTINE_KINDS or line.wall is None or line.level in ERROR_LEVELS:
            return None
        sample = line._replace(continuation=())
        if kind is MessageKind.EXCEPTION and not (symptom := classify_line(sample)):
            sample = line._replace(continuation=line.continuation[:1])
            symptom = classify_line(sample)
        if kind is not MessageKind.SESSION_ESTABLISHED and symptom not in ROUTINE_SYMPTOMS:
            return None
        key = line.origin, extract_server_id(line), symptom
        if key not in self._runs:
            self._runs[key] = Run(sample, self._repeats[line.origin])
        return self._runs[key], sample

    def close_runs(self, origin: str = "") -> None:
        """Append an origin's merged lines to the output, and do not merge the next line of its runs."""
        self._flush(origin)
        for run in self._open_runs:
            run.is_open = not may_share_log(run.sample.origin, origin)
        self._open_runs = [run for run in self._open_runs if run.is_open]

    def _flush(self, origin: str) -> None:
        for run in sorted(self._open_runs, key=attrgetter("number")):
            if run.count and may_share_log(run.sample.origin, origin):
                merged = run.sample._replace(
                    number=run.number, wall=run.wall, times=run.count, since=run.since
                )
                self.output.append(merged)
                run.count = 0


_ROUTINE_KINDS = (MessageKind.SESSION_ESTABLISHED, MessageKind.EXCEPTION, Warned)


def _is_relevant_without_message(line: LogLine) -> bool:
    """Return whether a line with an unknown message may report an error, or names its server."""
    return (
        line.level in WARNING_LEVELS
        or not line.level
        or THREAD_ID_PREFIX in line.thread
        or OWN_ID_PATTERN.match(line.text) is not None
    )
