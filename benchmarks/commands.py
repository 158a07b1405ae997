"""Times the commands of the README and the guides, each in an empty folder and with an empty cache.

python benchmarks/commands.py [--runs 3] [COMMAND ...]

By default it times all of them. `zabcheck check` takes minutes, so it runs only once unless you name it.
"""

from __future__ import annotations

import argparse
import os
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple

from zabcheck.model.zookeeper.catalog.versions import NEWEST_RELEASE

VERIFY, SUITE = "make verify", "zabcheck check"
COMMANDS = (
    VERIFY,
    f"zabcheck check --release {NEWEST_RELEASE}",
    f"zabcheck check --release {NEWEST_RELEASE} --quorum zoo.cfg",
    "zabcheck check failover",
    "zabcheck check fle",
    "zabcheck check failover --compose --crashes 2",
    "zabcheck check failover --compose --servers 5",
    "zabcheck simulate --walks 100 --seed 1",
    "zabcheck validate lost-write",
    "zabcheck validate lost-volume",
)
FIVE_VOTERS = "".join(f"server.{sid}=zk{sid}.example:2888:3888\n" for sid in range(1, 6))


class Cost(NamedTuple):
    """The resources that one run took."""

    wall_seconds: float
    cpu_seconds: float  # of all processes
    mebibytes: float  # the peak of the largest process


def measure(command: str) -> Cost:
    """Run a command. Exit if it ends with an error, which would be timed in place of its work."""
    script = Path(__file__).resolve().parents[1] / "scripts/verify.py"
    arguments = [str(script)] if command == VERIFY else ["-m", *shlex.split(command)]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "zoo.cfg").write_text(FIVE_VOTERS, encoding="utf-8")
        started = time.monotonic()
        process = subprocess.Popen(
            [sys.executable, *arguments],
            cwd=folder,
            env=os.environ | {"XDG_CACHE_HOME": f"{folder}/cache"},
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        _, status, usage = os.wait4(process.pid, 0)
        wall = time.monotonic() - started
    code = process.returncode = os.waitstatus_to_exitcode(status)
    if code == 2 or code < 0 or (code and command in {VERIFY, SUITE}):
        sys.exit(f"{command}: exit status {code}")
    return Cost(wall, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def main() -> None:
    """Print the medians of alternating runs, and the share of the suite's CPU time that `make verify` takes."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commands", nargs="*", choices=(SUITE, *COMMANDS), metavar="COMMAND")
    parser.add_argument("--runs", type=int, default=3)
    parsed = parser.parse_args()
    runs: dict[str, list[Cost]] = {}
    for command in parsed.commands * parsed.runs or (SUITE, *COMMANDS * parsed.runs):
        runs.setdefault(command, []).append(measure(command))
    medians = {command: Cost(*map(median, zip(*costs, strict=True))) for command, costs in runs.items()}
    print("| Command | Wall time | CPU time | Peak memory |\n|---|---:|---:|---:|")
    for command, (wall, cpu, memory) in medians.items():
        print(f"| `{command}` | {wall:.1f} s | {cpu:.1f} s | {memory:.0f} MiB |")
    if VERIFY in medians and SUITE in medians:
        share = medians[VERIFY].cpu_seconds / medians[SUITE].cpu_seconds
        print(f"`{VERIFY}` takes {share:.0%} of the suite's CPU time")


if __name__ == "__main__":
    main()
