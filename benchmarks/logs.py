"""Measures how fast logs are parsed, and shows that memory does not grow with their length.

    .venv/bin/python benchmarks/logs.py                      # 100 MB in each of some layouts
    .venv/bin/python benchmarks/logs.py --size 400 --layouts upstream

The input repeats a leader's TRACE log from the test recordings. The reported time is the CPU time of `zabcheck trace`.
"""

from __future__ import annotations

import argparse
import resource
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.traces.layouts import LAYOUTS, entries, relaid

RECORDING = Path(__file__).parents[1] / "tests" / "data" / "recordings" / "trunc-then-snap.tar.gz"
LOG = "trunc-then-snap/s3/zookeeper_trace.log"


def write(path: Path, layout: str, size: int) -> int:
    """Write a log of at least ``size`` bytes, and return its number of lines."""
    with tarfile.open(RECORDING) as tar:
        member = tar.extractfile(LOG)
        if member is None:
            raise AssertionError(LOG)
        original = member.read().decode(errors="replace")
    lines = original.splitlines() if layout == "as it is" else relaid(entries(original), layout)
    once = "".join(f"{line}\n" for line in lines).encode()
    times = size // len(once) + 1
    with path.open("wb") as file:
        for _ in range(times):
            file.write(once)
    return times * len(lines)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--size", type=int, default=100, help="megabytes")
    parser.add_argument(
        "--layouts", nargs="*", default=["as it is", "Kafka", "HBase", "ECS"], choices=["as it is", *LAYOUTS]
    )
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder, "zookeeper.log")
        for layout in given.layouts:
            lines = write(log, layout, given.size * 10**6)
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            subprocess.run(
                [sys.executable, "-m", "zabcheck", "trace", str(log), "-o", "/dev/null"],
                check=True,
                stderr=subprocess.DEVNULL,
            )
            after = resource.getrusage(resource.RUSAGE_CHILDREN)
            seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
            print(
                f"{layout:<10} {lines:>9,} lines  {seconds:6.1f} s  {after.ru_maxrss / 1024:5.0f} MiB at most"
            )


if __name__ == "__main__":
    main()
