"""Indexes a server's transaction logs by zxid, and reads ranges of transactions back."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING, NamedTuple
from zlib import crc32

from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import TXN_HEADER, decode_txn
from zabcheck.formats.zxids import get_counter

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.formats.transactions import DecodedTxn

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
    # The sum of the records' CRC-32 checksums.
    checksum: int = 0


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
        run = None
        with suppress(UnreadableError):
            for index, (_, _, payload) in enumerate(TxnLogReader(source)):
                if index % PROGRESS_INTERVAL == 0:
                    report(index)
                if len(payload) < TXN_HEADER.size:
                    break
                zxid = _ZXID.unpack_from(payload)[0]
                if run is None or zxid != run.last + 1 or not get_counter(zxid):
                    runs.append(run := LogRun(source, index, zxid, zxid))
                run.last = zxid
                run.checksum += crc32(payload)
    return runs


def read_segments(segments: Iterable[LogSegment]) -> Iterator[DecodedTxn]:
    """Yield the transactions of the segments; raise `UnreadableError` if one is undecodable or no longer there."""
    source, next_index = None, 0
    records: Iterator[tuple[int, tuple[int, int, bytes]]] = iter(())
    for run, first, last in segments:
        start = run.index + first - run.first
        if run.source is not source or start < next_index:
            source, records = run.source, enumerate(TxnLogReader(run.source))
        zxid = first
        for index, (offset, _, payload) in records:
            if index < start:
                continue
            txn = decode_txn(payload, run.source.name, offset)
            if txn.zxid != zxid or txn.body is None:
                break
            yield txn
            zxid, next_index = zxid + 1, index + 1
            if zxid > last:
                break
        if zxid <= last:
            raise UnreadableError(run.source.name, None, f"cannot replay transaction {zxid:#x}")
