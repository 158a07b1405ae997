"""Measures validation throughput and memory on recordings of different lengths.

    .venv/bin/python benchmarks/recordings.py [--events 100000 1000000]

The events follow docs/event.schema.json: three servers in one epoch, where every transaction is proposed,
logged, acknowledged, committed and applied everywhere, with all fields that the rules compare.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

SERVERS = (1, 2, 3)
LEADER = 3
EPOCH = 1 << 32
PER_TRANSACTION = 13


def generate_events(transactions: int) -> Iterator[dict[str, object]]:
    """Yield a recording of a leader and two followers in the broadcast phase."""
    yield {"kind": "recording", "track": "recording", "seq": 0, "release": "3.8.0", "voters": SERVERS}
    seqs = dict.fromkeys(SERVERS, 0)

    def make_event(server: int, kind: str, **fields: object) -> dict[str, object]:
        seqs[server] += 1
        return {"kind": kind, "track": f"s{server}/log", "seq": seqs[server] - 1, "server": server, **fields}

    for server in SERVERS:
        yield make_event(server, "started", release="3.8.0")
        yield make_event(server, "role_taken", role="leading" if server == LEADER else "following")
    for number in range(1, transactions + 1):
        zxid, body = hex(EPOCH + number), hex(number * 2654435761 % (1 << 60))
        yield make_event(LEADER, "proposed", zxid=zxid, body=body)
        for server in SERVERS:
            yield make_event(server, "logged", zxid=zxid, body=body)
            yield make_event(LEADER, "counted", zxid=zxid, sender=server)
        for server in SERVERS:
            yield make_event(server, "committed", zxid=zxid)
            yield make_event(server, "applied", zxid=zxid, digest=number)


def validate(transactions: int) -> None:
    """Write a recording, validate it in a subprocess, and print the time and memory used."""
    with tempfile.TemporaryDirectory() as folder:
        recording, report = Path(folder, "events.jsonl"), Path(folder, "report.json")
        with recording.open("w", encoding="utf-8") as file:
            file.writelines(json.dumps(event) + "\n" for event in generate_events(transactions))
        command = [sys.executable, "-m", "zabcheck", "validate", str(recording)]
        begun = time.perf_counter()
        subprocess.run(
            [
                sys.executable,
                "-c",
                PEAK_MEMORY_WRAPPER,
                *command,
                "--quiet",
                "--json",
                str(report),
            ],
            check=False,  # without an election in the recording, the status is inconclusive
        )
        seconds = time.perf_counter() - begun
        result = json.loads(report.read_text())
        if result["verdict"] != "conforms":
            raise AssertionError(result["verdict"])
        peak = int(Path(f"{report}.peak").read_text())
    print(
        f"{result['events']:>10,} events  {result['verdict']:<9} {seconds:6.1f} s  "
        f"{result['events'] / seconds:>9,.0f} events/s  {peak / 1024:6.0f} MiB"
    )


# Runs a command and writes its peak memory in KiB to a file.
PEAK_MEMORY_WRAPPER = """
import resource, subprocess, sys
done = subprocess.run(sys.argv[1:])
open(sys.argv[-1] + ".peak", "w").write(str(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss))
sys.exit(done.returncode)
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--events", type=int, nargs="+", default=[100_000, 1_000_000])
    for length in parser.parse_args().events:
        validate(length // PER_TRANSACTION + 1)


if __name__ == "__main__":
    main()
