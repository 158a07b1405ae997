"""Times the commands of the README and the guides, each in an empty folder and with an empty cache.

python benchmarks/commands.py [--runs 3]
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
    SUITE,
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
    parser.add_argument("--runs", type=int, default=3)
    rounds = [{command: measure(command) for command in COMMANDS} for _ in range(parser.parse_args().runs)]
    print("| Command | Wall time | CPU time | Peak memory |\n|---|---:|---:|---:|")
    for command in COMMANDS:
        wall, cpu, memory = map(median, zip(*(each[command] for each in rounds), strict=True))
        print(f"| `{command}` | {wall:.1f} s | {cpu:.1f} s | {memory:.0f} MiB |")
    shares = [each[VERIFY].cpu_seconds / each[SUITE].cpu_seconds for each in rounds]
    print(
        f"`{VERIFY}` takes {median(shares):.0%} of the suite's CPU time ({min(shares):.0%} to {max(shares):.0%})"
    )


if __name__ == "__main__":
    main()
