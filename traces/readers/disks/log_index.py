"""Indexes a server's transaction logs by zxid, and reads ranges of transactions back."""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.disk.transaction_log import RecordBlock, TxnLogReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import TXN_HEADER
from zabcheck.formats.zxids import get_counter, parse_zxid_from_name
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# In records.
PROGRESS_INTERVAL = 16_384

# The zxid in a transaction's header.
_ZXID = Struct(">12xQ")


@dataclass
class LogRun:
    """Records with consecutive zxids of one epoch, adjacent in one file."""

    source: Source
    # The position of the first record in the file, in records.
    index: int
    first: int
    last: int


class LogSegment(NamedTuple):
    """The part of a run from zxid ``first`` to ``last``, inclusive."""

    run: LogRun
    first: int
    last: int


def index_logs(sources: Iterable[Source], report: Callable[[int], None]) -> list[LogRun]:
    """Return the runs in the files, in order. A damaged file contributes the records before the damage.

    ``report`` is called periodically with the number of records read from the current file.
    """
    runs: list[LogRun] = []
    for source in sources:
        run, index = None, 0
        with suppress(UnreadableError):
            for item in TxnLogReader(source).read(checks_end=False):
                if isinstance(item, RecordBlock) or index % PROGRESS_INTERVAL == 0:
                    report(index)
                if isinstance(item, RecordBlock):
                    zxid, count = item.first_zxid, len(item)
                elif len(payload := item[2]) >= TXN_HEADER.size:
                    zxid, count = _ZXID.unpack_from(payload)[0], 1
                else:
                    break
                if run is None or zxid != run.last + 1 or not get_counter(zxid):
                    runs.append(run := LogRun(source, index, zxid, zxid))
                run.last = zxid + count - 1
                index += count
    return runs


def select_segments(logs: Sequence[Source], after: int, until: int | None = None) -> list[LogSegment]:
    """Return what recovery replays on a snapshot at ``after``, up to ``until``. ``logs`` must be sorted."""
    until = 2**64 if until is None else until
    names = [parse_zxid_from_name(log.basename, "log") or 0 for log in logs]
    needed = logs[max(bisect_right(names, after) - 1, 0) : bisect_right(names, until)]
    runs = index_logs(needed, lambda _: report_progress("indexing transaction logs"))
    return clip_runs(runs, after + 1, until)


def clip_runs(runs: Iterable[LogRun], first: int, last: int) -> list[LogSegment]:
    """Return the parts of the runs from ``first`` to ``last``, inclusive."""
    overlapping = (run for run in runs if run.first <= last and first <= run.last) if first <= last else ()
    return [LogSegment(run, max(run.first, first), min(run.last, last)) for run in overlapping]


def _read_payloads(source: Source, start: int) -> Iterator[tuple[int, bytes]]:
    """Yield the records' payloads with their positions in the file, in records. May omit those before ``start``."""
    index = 0
    for item in TxnLogReader(source).read(block_limit=start):
        if isinstance(item, RecordBlock):
            index += len(item)
        else:
            yield index, item[2]
            index += 1


def read_segments(segments: Iterable[LogSegment]) -> Iterator[tuple[int, bytes]]:
    """Yield (zxid, payload) for the transactions of the segments; raise `UnreadableError` if one is no longer there."""
    source, next_index = None, 0
    records: Iterator[tuple[int, bytes]] = iter(())
    for run, first, last in segments:
        start = run.index + first - run.first
        if run.source is not source or start < next_index:
            source, records = run.source, _read_payloads(run.source, start)
        zxid = first
        for index, payload in records:
            if index < start:
                continue
            if len(payload) < TXN_HEADER.size or _ZXID.unpack_from(payload)[0] != zxid:
                break
            yield zxid, payload
            zxid, next_index = zxid + 1, index + 1
            if zxid > last:
                break
        if zxid <= last:
            raise UnreadableError(run.source.name, None, f"cannot replay transaction {zxid:#x}")
