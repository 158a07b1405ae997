"""Compares the CPU time of pairs of checks, in alternating runs. The cache is cold, except in `baseline-warm`.

`baseline-suite-wall` compares the wall time of the standard suite on all CPUs, so the machine must be idle.

python benchmarks/ratios.py                          # each pair once
python benchmarks/ratios.py --runs 3 liveness all    # the named pairs
python benchmarks/ratios.py --baseline old/.venv/bin/zabcheck baseline baseline-warm
python benchmarks/ratios.py --baseline old/.venv/bin/zabcheck --runs 20 baseline-start-up
"""

from __future__ import annotations

import argparse
import shlex
import sys
from operator import attrgetter
from pathlib import Path
from statistics import median
from typing import NamedTuple

from _timing import CURRENT_COMMAND, time_check

MODELS = shlex.quote(str(Path(__file__).with_name("models")))
NODES = f"{MODELS}/node_invariants.py --workers 1 --property"
MESSAGES = f"{MODELS}/message_invariants.py --workers 1 --property"
FOUR_SERVERS = "zab --servers 4 --timeouts 1 --epochs 2 --no-liveness --workers 1"
UNTRIGGERED = f"{MODELS}/untriggered.py"
NO_TRUNC = "failover --bug no-trunc --property UncommittedDiscarded --workers 1"
PAXOS = f"{shlex.quote(str(Path(__file__).with_name('user_models')))}/actor_paxos.py --clients 3 --workers 1"
COMMIT = "two-phase-commit --rms 8 --workers 1"
ZAB = "zab --servers 3 --timeouts 2 --transactions 2 --epochs 2 --restarts 1 --ghosts 0 --no-liveness --workers 1"
# By name: the arguments of the measured check, and those of its reference.
PAIRS = {
    "liveness": ("fle", "fle --no-liveness"),
    "untriggered": (UNTRIGGERED, f"{UNTRIGGERED} --no-liveness"),
    "symmetry": (f"{FOUR_SERVERS} --symmetry", FOUR_SERVERS),
    "all": (f"{NODES} all_nodes --nodes 9", f"{NODES} each_node --nodes 9"),
    "messages": (f"{MESSAGES} all_messages", f"{MESSAGES} one_field"),
    "messages-symmetry": (f"{MESSAGES} all_messages --symmetry", f"{MESSAGES} one_field --symmetry"),
    "fallback": (f"{MODELS}/ticks.py --workers 1", f"{MODELS}/ticks.py --workers 1 --engine native"),
    "no-fallback": (f"{NODES} total --nodes 7", f"{NODES} total --nodes 7 --engine native"),
    "baseline": (ZAB, ZAB),
    "baseline-warm": (ZAB, ZAB),
    "baseline-failover": ("failover --workers 1", "failover --workers 1"),
    "baseline-counterexample": (NO_TRUNC, NO_TRUNC),
    "baseline-paxos": (PAXOS, PAXOS),
    "baseline-commit": (COMMIT, COMMIT),
    "baseline-suite": ("--workers 1", "failover --workers 1"),
    "baseline-suite-wall": ("", ""),
}
# The pair that runs `validate healthy`. Both commands need cached bytecode, as after a pip installation.
START_UP = "baseline-start-up"


class Run(NamedTuple):
    """The measurements of one check."""

    cpu_seconds: float
    wall_seconds: float
    peak_bytes: int
    states: int
    steps: int  # of the counterexample; 0 for a pass


def measure(command: str, arguments: str) -> Run:
    """Run one check, which must find a violation exactly if it has a bug."""
    result, cpu, wall = time_check(arguments, command)
    if (result["verdict"] == "violated") != ("--bug" in arguments):
        sys.exit(f"{command} check {arguments}: {result['verdict']}")
    steps = len(result["counterexample"]["steps"]) if result.get("counterexample") else 0
    return Run(cpu, wall, result["peak_memory_bytes"], result["distinct_states"], steps)


def summarize(runs: list[Run]) -> str:
    """Format the medians of repeated runs."""
    cpu, wall, peak, states, steps = map(median, zip(*runs, strict=True))
    trace = f", a trace of {steps:.0f} steps" if steps else ""
    return f"{states:,.0f} states{trace}, {cpu:.1f} s CPU, {wall:.1f} s wall, {peak / 2**20:,.0f} MiB"


def compare_start_up(baseline: str, runs: int) -> str:
    """Time the validation of a tiny recording with both commands, after one run that fills the file cache."""
    pairs = [
        [
            time_check("healthy", command, verb="validate").cpu_seconds
            for command in (CURRENT_COMMAND, baseline)
        ]
        for _ in range(1 + runs)
    ][1:]
    ratios = [first / second for first, second in pairs]
    measured, reference = map(median, zip(*pairs, strict=True))
    return f"{median(ratios):.3f} ({min(ratios):.3f} to {max(ratios):.3f}); {measured:.2f} s and {reference:.2f} s CPU"


def main() -> None:
    """Print, for each pair, the ratio in each run and the medians of both checks."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pairs", nargs="*", metavar="PAIR", help=", ".join([*PAIRS, START_UP]))
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--baseline", metavar="COMMAND", help="another zabcheck, for the pairs 'baseline*'")
    parsed = parser.parse_args()
    available = [name for name in (*PAIRS, START_UP) if parsed.baseline or not name.startswith("baseline")]
    if unknown := set(parsed.pairs).difference(available):
        parser.error(f"cannot measure {min(unknown)}; choose from {', '.join(available)}, or pass --baseline")
    for name in parsed.pairs or available:
        if name == START_UP:
            print(f"{name}: {compare_start_up(parsed.baseline, parsed.runs)}", flush=True)
            continue
        commands = CURRENT_COMMAND, parsed.baseline if name.startswith("baseline") else CURRENT_COMMAND
        is_warm = name.endswith("-warm")
        checks = [arguments if is_warm else f"{arguments} --no-cache" for arguments in PAIRS[name]]
        # An extra first run fills the cache.
        runs = [list(map(measure, commands, checks)) for _ in range(is_warm + parsed.runs)][is_warm:]
        seconds = attrgetter("wall_seconds" if name.endswith("-wall") else "cpu_seconds")
        ratios = ", ".join(f"{seconds(first) / seconds(second):.3f}" for first, second in runs)
        measured, reference = (summarize(list(side)) for side in zip(*runs, strict=True))
        print(f"{name}: {ratios}\n  measured:  {measured}\n  reference: {reference}", flush=True)


if __name__ == "__main__":
    main()
