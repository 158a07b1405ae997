"""Measures the time to read the transaction logs of three servers.

    .venv/bin/python benchmarks/transaction_logs.py --records 1000000

All servers have the same records of one epoch, in ZooKeeper's format, both as plain files and in archives. Each row
adds one processing stage, so differences between rows show where the time goes.
"""

from __future__ import annotations

import argparse
import resource
import tarfile
import tempfile
import time
from pathlib import Path
from struct import Struct
from typing import TYPE_CHECKING
from zlib import adler32

from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.streams.source import walk_sources
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.readers.disks import data_dir
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base

SERVERS = (1, 2, 3)
FIRST = 0x1_0000_0001
SESSION = 0x1000_0000_0000_0000
RESERVED = 2**26  # bytes of preallocated zeros (preAllocSize)

HEADER = Struct(">QiQqi")
FRAME = Struct(">Qi")
SET_DATA = Struct(">i12si16siiq")


def write(folder: Path, records: int) -> None:
    """Write a log in which each record sets the data of one of a thousand nodes."""
    folder.mkdir(parents=True)
    with (folder / f"log.{FIRST:x}").open("wb") as file:
        file.write(b"ZKLG" + Struct(">iq").pack(2, 0))
        for number in range(records):
            path = b"/bench/%05d" % (number % 1000)
            body = SET_DATA.pack(len(path), path, 16, b"%016d" % number, number // 1000 + 1, 2, number * 7919)
            payload = HEADER.pack(SESSION, number + 1, FIRST + number, 1_700_000_000_000 + number, 5) + body
            file.write(FRAME.pack(adler32(payload), len(payload)) + payload + b"B")
        file.truncate(file.tell() + RESERVED - file.tell() % RESERVED)


def list_sources(folder: Path) -> dict[int, list[Source]]:
    return {sid: list(walk_sources(folder / f"s{sid}")) for sid in SERVERS}


def open_tracks(folder: Path, *, detail: bool = False) -> Iterator[Iterable[Base]]:
    """Yield each server's event stream."""
    for sid, files in list_sources(folder).items():
        yield data_dir.read_data_dir(files, Track(f"s{sid}/disk", sid), detail=detail)


def drain(items: Iterable[object]) -> None:
    """Read to the end and keep nothing."""
    for _ in items:
        pass


def read_frames(folder: Path) -> None:
    """Frames and checksums."""
    for files in list_sources(folder).values():
        for source in files:
            drain(TxnLogReader(source))


def read_events(folder: Path) -> None:
    """An event for each record."""
    for track in open_tracks(folder):
        drain(track)


def read_details(folder: Path) -> None:
    """Also each record's path and data."""
    for track in open_tracks(folder, detail=True):
        drain(track)


def validate_logs(folder: Path) -> None:
    """Validation across all servers."""
    whole = open_recording([str(folder)])
    validator = Validator(whole.members)
    validator.feed(whole.read_events())
    outcome = validator.build_outcome()
    if outcome.verdict != "conforms":
        raise SystemExit(outcome.reason)


STAGES = (read_frames, read_events, read_details, validate_logs)


def print_row(name: str, records: int, action: Callable[[], None]) -> None:
    start = time.perf_counter()
    action()
    seconds = time.perf_counter() - start
    memory = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    print(f"{name:40} {seconds:8.2f} s {records / seconds:12,.0f} records/s {memory:8,.0f} MiB", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--records", type=int, default=300_000, help="records per server")
    arguments = parser.parse_args()
    whole = arguments.records * len(SERVERS)
    with tempfile.TemporaryDirectory() as name:
        plain, packed = Path(name, "plain"), Path(name, "packed")
        for sid in SERVERS:
            write(plain / f"s{sid}" / "version-2", arguments.records)
            (packed / f"s{sid}").mkdir(parents=True)
            with tarfile.open(packed / f"s{sid}" / "version-2.tar.gz", "w:gz", compresslevel=6) as archive:
                archive.add(plain / f"s{sid}" / "version-2", "version-2")
        for reading in STAGES:
            print_row(reading.__doc__ or "", whole, lambda reading=reading: reading(plain))  # type: ignore[misc]
        print_row("The events from archives.", whole, lambda: read_events(packed))


if __name__ == "__main__":
    main()
