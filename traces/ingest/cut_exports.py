"""Refuses an export of ``zabcheck trace`` that lacks its end.

A server that is killed leaves the events of a shorter run. An export, however, lists one source after another, so its
start may have a client's writes without the disks that keep them, or lack the sign of a loss. It supports neither a
pass nor a failure.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.json_entries import split_entries
from zabcheck.traces import jsonl
from zabcheck.traces.event import Recording
from zabcheck.traces.ingest.member_inference import EXPORTER_NAME
from zabcheck.traces.readers.disks.record_runs import RunGroup
from zabcheck.traces.readers.supervision import report_reading

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base

EXPORT_HINT = "copy or export the file again"
POLL_INTERVAL = 1024  # lines or events


def count_events(events: Iterable[Base]) -> int:
    """Return the number of events, including those that a gap in a track's numbers shows to be lost."""
    count, next_seqs = 0, dict[str, int]()
    for track, seq, length in _list_spans(events):
        count += max(0, seq - next_seqs.get(track, 0)) + length
        next_seqs[track] = seq + length
    return count


def check_exports(event_files: Sequence[Source], cut_files: Collection[Source]) -> None:
    """Raise `UnreadableError` if an export is among ``cut_files``, or has fewer events than its header states."""
    headers = {source: read_header(source) for source in event_files}
    # ``split`` leaves the header in the first part.
    later_parts = [source for source, header in headers.items() if header is None]
    for source, header in headers.items():
        if header is None or header.made_by != EXPORTER_NAME:
            continue
        if source in cut_files:
            reason = "the last line is cut off, so a part of the exported recording is missing"
            raise UnreadableError(source.name, None, reason, hint=EXPORT_HINT)
        # Counting entries is much faster than decoding them, and suffices for an intact file.
        if header.event_count is None or _count_entries(source) > header.event_count:
            continue
        count = count_events(chain.from_iterable(map(_read_events, (source, *later_parts)))) - 1  # the header
        if count < (expected_count := header.event_count):
            reason = f"the file has {count} of the {expected_count} exported events"
            hint = f"{EXPORT_HINT}; if you removed events on purpose, delete `made_by` from the first line"
            raise UnreadableError(source.name, None, reason, hint=hint)


def read_header(source: Source) -> Recording | None:
    """Return the header of an event file, or ``None`` if it has none."""
    with source.open() as stream:
        first = next(jsonl.read(stream, source.name), None)
    return first if isinstance(first, Recording) else None


def _list_spans(events: Iterable[Base]) -> Iterator[tuple[str, int, int]]:
    """Yield the track, first number and length of each event or run of records."""
    for index, event in enumerate(events):
        if index % POLL_INTERVAL == 0:
            report_reading()
        if isinstance(event, RunGroup):
            yield from ((run.track, run.seq, run.length) for run in event.runs)
        else:
            yield event.track, event.seq, 1


def _read_events(source: Source) -> Iterator[Base]:
    with source.open() as stream:
        yield from jsonl.read(stream, source.name)


def _count_entries(source: Source) -> int:
    count = 0
    with source.open() as stream:
        for count, _ in enumerate(split_entries(stream, source.name, jsonl.ENTRY_KEYS), 1):
            if count % POLL_INTERVAL == 0:
                report_reading()
    return count
