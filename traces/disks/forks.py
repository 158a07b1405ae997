"""Reads and compares the records of disks. After a reset or a restore, one zxid can stand for two transactions."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import product, starmap
from operator import itemgetter
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import decode_txn
from zabcheck.traces.disks.account import FINGERPRINT_SIZE
from zabcheck.traces.disks.equal_records import find_different_record
from zabcheck.traces.readers.disks.log_index import PROGRESS_INTERVAL, clip_runs, read_segments
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.formats.transactions import DecodedTxn
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.readers.disks.log_index import LogSegment


def list_different_records(one: Disk, other: Disk) -> Iterator[int]:
    """Yield the first zxid with different records for each pair of runs that has one."""
    if all(starmap(_are_identical, product(one.fingerprints, other.fingerprints))):
        return
    for run, other_run in product(one.runs, other.runs):
        first, last = max(run.first, other_run.first), min(run.last, other_run.last)
        if zxid := find_different_record(first, last, [run], [other_run]):
            yield zxid


def _are_identical(*runs: tuple[int, bytearray]) -> bool:
    """Return whether two runs have equal fingerprints where they overlap, so that no record must be read."""
    (start, earlier), (first, later) = sorted(runs, key=itemgetter(0))
    return later.startswith(memoryview(earlier)[(first - start) * FINGERPRINT_SIZE :][: len(later)])


def read_time(disk: Disk, zxid: int) -> int | None:
    """Return the time of a record in milliseconds, if the disk's log has it."""
    with suppress(UnreadableError):
        for _, payload in read_segments(clip_runs(disk.runs, zxid, zxid)):
            return decode_txn(payload, "a transaction").time
    return None


def decode_segments(segments: Iterable[LogSegment]) -> Iterator[DecodedTxn]:
    for zxid, payload in read_segments(segments):
        if zxid % PROGRESS_INTERVAL == 0:
            report_progress("comparing the transaction logs")
        yield decode_txn(payload, "a transaction")
