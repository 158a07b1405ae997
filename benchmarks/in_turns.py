"""Runs one check with several commands alternately, and prints CPU time, wall time and memory (of rank 0).

python benchmarks/in_turns.py --question "zab --timeouts 2" old/.venv/bin/zabcheck zabcheck "mpirun -n 2 zabcheck"
"""

from __future__ import annotations

import argparse

from _timing import CURRENT_COMMAND, time_check

QUESTION = "zab --servers 3 --timeouts 2 --transactions 2 --epochs 2 --restarts 1 --ghosts 0 --workers 1"


def measure(command: str, question: str) -> str:
    """Run one search and format its measurements as a line."""
    result, cpu, wall = time_check(f"{question} --no-liveness", command)
    states, peak = result["distinct_states"], result["peak_memory_bytes"]
    return (
        f"{states:,} states, {result['evaluations']:,} evaluations, {cpu:.1f} s CPU, "
        f"{wall:.1f} s wall, {peak >> 20:,} MiB, {peak / states:.1f} bytes per state: {command}"
    )


def main() -> None:
    """Print a line for each round and command. The first round may include filling the table cache."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commands", nargs="*", default=[CURRENT_COMMAND])
    parser.add_argument("--question", default=QUESTION)
    parser.add_argument("--turns", type=int, default=2)
    parsed = parser.parse_args()
    for command in parsed.commands * parsed.turns:
        print(measure(command, parsed.question), flush=True)


if __name__ == "__main__":
    main()
