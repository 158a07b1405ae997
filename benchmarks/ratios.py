"""Compares the CPU time of pairs of checks, in alternating runs with a cold cache.

python benchmarks/ratios.py                          # all pairs; about an hour
python benchmarks/ratios.py --runs 1 liveness-2 all  # the named pairs
python benchmarks/ratios.py --baseline old/.venv/bin/zabcheck baseline
"""

from __future__ import annotations

import argparse
import json
import resource
import shlex
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple

MODELS = shlex.quote(str(Path(__file__).with_name("models")))
NODES = f"{MODELS}/node_invariants.py --workers 1 --property"
FIVE_SERVERS = "zab --servers 5 --no-liveness --workers 1"
UNTRIGGERED = f"{MODELS}/untriggered.py"
ZAB = "zab --servers 3 --timeouts 2 --transactions 2 --epochs 2 --restarts 1 --ghosts 0 --no-liveness --workers 1"
# By name: the arguments of the measured check, and those of its reference.
PAIRS = {
    "liveness-2": ("failover", "failover --no-liveness"),
    "liveness-3": ("failover --rounds 3", "failover --rounds 3 --no-liveness"),
    "untriggered": (UNTRIGGERED, f"{UNTRIGGERED} --no-liveness"),
    "symmetry": (f"{FIVE_SERVERS} --symmetry", FIVE_SERVERS),
    "all": (f"{NODES} all_nodes --nodes 9", f"{NODES} each_node --nodes 9"),
    "fallback": (f"{MODELS}/ticks.py --workers 1", f"{MODELS}/ticks.py --workers 1 --engine native"),
    "no-fallback": (f"{NODES} total --nodes 7", f"{NODES} total --nodes 7 --engine native"),
    "baseline": (ZAB, ZAB),
}


class Run(NamedTuple):
    """The measurements of one check."""

    cpu_seconds: float
    wall_seconds: float
    peak_bytes: int
    states: int


def read_child_cpu_seconds() -> float:
    """Return the user and system time of all finished child processes."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def measure(command: str, arguments: str) -> Run:
    """Run one check, which must hold."""
    words = shlex.split(f"{command} check {arguments} --no-cache --quiet --json -")
    started, cpu_before = time.monotonic(), read_child_cpu_seconds()
    result = json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True).stdout)
    cpu, wall = read_child_cpu_seconds() - cpu_before, time.monotonic() - started
    return Run(cpu, wall, result["peak_memory_bytes"], result["distinct_states"])


def summarize(runs: list[Run]) -> str:
    """Format the medians of repeated runs."""
    cpu, wall, peak, states = map(median, zip(*runs, strict=True))
    return f"{states:,.0f} states, {cpu:.1f} s CPU, {wall:.1f} s wall, {peak / 2**20:,.0f} MiB"


def main() -> None:
    """Print, for each pair, the ratio in each run and the medians of both checks."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pairs", nargs="*", metavar="PAIR", help=", ".join(PAIRS))
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--baseline", metavar="COMMAND", help="another zabcheck, for the pair 'baseline'")
    parsed = parser.parse_args()
    available = [name for name in PAIRS if parsed.baseline or name != "baseline"]
    if unknown := set(parsed.pairs).difference(available):
        parser.error(f"cannot measure {min(unknown)}; choose from {', '.join(available)}, or pass --baseline")
    current = f"{shlex.quote(sys.executable)} -m zabcheck"
    for name in parsed.pairs or available:
        commands = current, parsed.baseline if name == "baseline" else current
        runs = [list(map(measure, commands, PAIRS[name])) for _ in range(parsed.runs)]
        ratios = ", ".join(f"{first.cpu_seconds / second.cpu_seconds:.3f}" for first, second in runs)
        measured, reference = (summarize(list(side)) for side in zip(*runs, strict=True))
        print(f"{name}: {ratios}\n  measured:  {measured}\n  reference: {reference}", flush=True)


if __name__ == "__main__":
    main()
