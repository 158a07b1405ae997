"""Runs one check with several commands alternately, and prints CPU time, wall time and memory (of rank 0).

python benchmarks/in_turns.py --question "zab --timeouts 2" old/.venv/bin/zabcheck zabcheck "mpirun -n 2 zabcheck"
"""

from __future__ import annotations

import argparse
import json
import resource
import shlex
import subprocess
import sys
import time

QUESTION = "zab --servers 3 --timeouts 2 --transactions 2 --epochs 2 --restarts 1 --ghosts 0 --workers 1"


def measure(command: str, question: str) -> str:
    """Run one search and format its measurements as a line."""
    words = shlex.split(f"{command} check {question} --no-liveness --quiet --json -")
    began, before = time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    result = json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True).stdout)
    seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
    states, peak = result["distinct_states"], result["peak_memory_bytes"]
    return (
        f"{states:,} states, {result['evaluations']:,} evaluations, {seconds:.1f} s of the processor, "
        f"{time.monotonic() - began:.1f} s, {peak >> 20:,} MiB, {peak / states:.1f} bytes a state: {command}"
    )


def main() -> None:
    """Print a line for each round and command. The first round may include filling the table cache."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commands", nargs="*", default=[f"{sys.executable} -m zabcheck"])
    parser.add_argument("--question", default=QUESTION)
    parser.add_argument("--turns", type=int, default=2)
    parsed = parser.parse_args()
    for command in parsed.commands * parsed.turns:
        print(measure(command, parsed.question), flush=True)


if __name__ == "__main__":
    main()
