"""Times `check restart` on three, five and seven generated servers, and the reading of their files, in turns.

    python benchmarks/restart.py
    python benchmarks/restart.py --servers 3 --records 2000000 --replayed 1900000

Server 1 is empty, and each other one is 1,000 transactions ahead of the one before. The history has ten epochs. Each
server's snapshot is --replayed records behind its log, and the comparison of the trees replays those.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from _replica_files import SET_DATA, list_builtin_nodes, make_node, write_snapshot

import zabcheck
from zabcheck.checker.exploration.problem import Options
from zabcheck.formats.disk import transaction_log
from zabcheck.formats.transactions import TXN_HEADER, SetDataTxn, encode_body
from zabcheck.traces.ingest.opening import open_recording

EPOCHS, LAG, RELEASE, DATA = 10, 1000, "3.8.0", b"x" * 20


def encode_log(epoch: int, count: int) -> list[bytes]:
    body = encode_body(SET_DATA, SetDataTxn("/counter", DATA, 1))
    headers = (TXN_HEADER.pack(1, 0, epoch << 32 | counter, 0, SET_DATA) for counter in range(1, count + 1))
    return [
        transaction_log.HEADER_BYTES,
        *(transaction_log.encode_record(header + body) for header in headers),
    ]


def write_ensemble(folder: Path, servers: int, records: int, replayed: int) -> None:
    config = "".join(f"server.{sid}=zk{sid}:2888:3888\n" for sid in range(1, servers + 1))
    homes = {sid: folder / f"s{sid}" / "version-2" for sid in range(1, servers + 1)}
    for sid, home in homes.items():
        home.mkdir(parents=True)
        home.with_name("zoo.cfg").write_text(config)
        home.with_name("myid").write_text(str(sid))
    del homes[1]
    for sid, home in homes.items():
        epoch, counter = divmod(records - replayed - (servers - sid) * LAG - 1, records // EPOCHS)
        zxid = (epoch + 1) << 32 | (counter + 1)
        node = make_node("/counter", data=DATA, mzxid=zxid, version=1)
        write_snapshot(home, zxid, [*list_builtin_nodes(0), node])
        for name in ("acceptedEpoch", "currentEpoch"):
            (home / name).write_text(str(EPOCHS))
    for epoch in range(1, EPOCHS + 1):
        log = encode_log(epoch, records // EPOCHS)
        for sid, home in homes.items():
            end = len(log) - (epoch == EPOCHS) * (servers - sid) * LAG
            (home / f"log.{epoch << 32 | 1:x}").write_bytes(b"".join(log[:end]) + bytes(16))


def time_reading(folder: Path) -> float:
    start = time.process_time()
    for track in open_recording([str(folder)], RELEASE).read_disks(has_runs=True):
        for _ in track:
            pass
    return time.process_time() - start


def time_check(folder: Path) -> tuple[float, int]:
    start = time.process_time()
    result = zabcheck.check("restart", {"recording": folder, "release": RELEASE}, Options(workers=1))
    if result.verdict != "violated" or not result.is_exhaustive:
        sys.exit(f"wrong result: {result.verdict} {result.reason}")
    return time.process_time() - start, result.distinct_states


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--servers", type=int, nargs="+", default=[3, 5, 7])
    parser.add_argument("--records", type=int, default=500_000, help="records per server")
    parser.add_argument("--replayed", type=int, default=100_000, help="default: ZooKeeper's snapCount")
    parser.add_argument("--turns", type=int, default=3)
    arguments = parser.parse_args()
    print(f"Median CPU seconds of {arguments.turns} turns.")
    for servers in arguments.servers:
        with tempfile.TemporaryDirectory() as name:
            write_ensemble(Path(name), servers, arguments.records, arguments.replayed)
            turns = [(time_reading(Path(name)), *time_check(Path(name))) for _ in range(arguments.turns)]
        reading, checking, states = map(median, zip(*turns, strict=True))
        print(
            f"{servers} servers: {reading:5.1f} to read, {checking:5.1f} to check, {states:,.0f} states",
            flush=True,
        )


if __name__ == "__main__":
    main()
