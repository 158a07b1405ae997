"""Compares the scan of a log file with two slower readers."""

import math
from collections import defaultdict
from contextlib import ExitStack, contextmanager
from unittest.mock import patch

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.event import SessionEstablished, Warned
from zabcheck.traces.readers.logs import chunks, routine_lines, scanner
from zabcheck.traces.readers.logs.files import split_server_logs
from zabcheck.traces.readers.logs.parser import parse_server_log
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES
from zabcheck.traces.readers.logs.repeats import RepeatFilter
from zabcheck.traces.track import Track


@contextmanager
def scaled_down(*, skips=True, chunk_size=20_000):
    """Make a small file behave like a large one. Without ``skips``, the scanner parses every line."""
    settings = (
        (chunks, "CHUNK_SIZE", chunk_size),
        (routine_lines, "UNMERGED_LINES", 2),
        (routine_lines, "MAX_RUN_LINES", 50),
        (scanner, "MIN_SEARCHED_BYTES", 0 if skips else math.inf),
        (scanner, "MIN_SKIPPED_BYTES", 0),
    )
    with ExitStack() as patches:
        for setting in settings:
            patches.enter_context(patch.object(*setting))
        yield


def split(text):
    return split_server_logs(source_from_bytes("zookeeper.log", text))


def _describe(log):
    boundaries = [line for line in log.read_outline() if line.is_boundary]
    return log.sid, log.origin, list(log.read_relevant_lines()), boundaries


def assert_skipping_changes_nothing(text, chunk_size=20_000):
    """Compare every field of every line with a scan that parses all lines."""
    results = []
    for skips in (True, False):
        with scaled_down(skips=skips, chunk_size=chunk_size):
            try:
                results.append([_describe(log) for log in split(text)])
            except UnreadableError as error:
                results.append(str(error))
    assert results[0] == results[1]


def summarize(lines):
    """Return a log's events in a form that merging does not change. The routine ones are listed by kind."""
    events, warnings, sessions = [], defaultdict(list), []
    for event in parse_server_log(RepeatFilter().filter(lines), Track("log", 1)):
        if isinstance(event, Warned) and event.symptom in routine_lines.MERGED_SYMPTOMS:
            words = (
                routine_lines.NUMBER_PATTERN.sub("", event.text)[:30]
                if event.symptom == "client warning"
                else ""
            )
            singles = map(event.select_occurrence, range(len(event.occurrences) or 1))
            warnings[event.symptom, words] += [
                (each.wall, each.at, each.count, len(events)) for each in singles
            ]
        elif isinstance(event, SessionEstablished):
            sessions.append(int(event.wall or 0))
        else:
            events.append([getattr(event, name) for name in event.__struct_fields__ if name != "seq"])
    return events, warnings, sessions[:1], sessions[-1:]


def assert_scan_matches_plain_reader(log):
    """Compare the events and the last time with those of a reader that neither skips nor merges."""
    assert summarize(log.read_relevant_lines()) == summarize(log.read_lines(LOGGER_CLASSES))
    times = [line.wall for line in log.read_lines() if line.wall is not None]
    assert log.find_last_time() == (times[-1] if times else None)
