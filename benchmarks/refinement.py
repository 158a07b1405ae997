"""Measures ``zabcheck refine`` in steps per CPU second, including the start of the process.

python benchmarks/refinement.py                      # the two small scopes
python benchmarks/refinement.py --runs 1 two-crashes-two-writes
python benchmarks/refinement.py --baseline old/.venv/bin/zabcheck    # alternating runs, whose results must be equal
"""

from __future__ import annotations

import argparse
import sys
from statistics import median

from _timing import CURRENT_COMMAND, time_check

# By name: the options of `refine failover --election abstract`.
SCOPES = {
    "suite": "",
    "two-writes": "--transactions 2",
    "two-crashes-two-writes": "--transactions 2 --crashes 2",
}


def main() -> None:
    """Print the median speed in each scope, and how many times as long the baseline took in each run."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("scopes", nargs="*", metavar="SCOPE", help=", ".join(SCOPES))
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--baseline", metavar="COMMAND", help="another zabcheck")
    parsed = parser.parse_args()
    if unknown := set(parsed.scopes).difference(SCOPES):
        parser.error(f"cannot measure {min(unknown)}; choose from {', '.join(SCOPES)}")
    for name in parsed.scopes or list(SCOPES)[:2]:
        arguments, runs, ratios = f"failover --election abstract {SCOPES[name]}", [], []
        for _ in range(parsed.runs):
            runs.append(run := time_check(arguments, CURRENT_COMMAND, verb="refine"))
            if parsed.baseline:
                baseline = time_check(arguments, parsed.baseline, verb="refine")
                keys = ("verdict", "steps", "pairs", "protocol_states", "taken", "misstep")
                if differing := [key for key in keys if run.result[key] != baseline.result[key]]:
                    sys.exit(f"{name}: the baseline differs in {', '.join(differing)}")
                ratios.append(f"{baseline.cpu_seconds / run.cpu_seconds:.1f}")
        result, cpu = runs[0].result, median(run.cpu_seconds for run in runs)
        print(
            f"{name}: {result['verdict']}, {result['steps']:,} steps, {cpu:.1f} s CPU, "
            f"{median(run.wall_seconds for run in runs):.1f} s wall, {result['steps'] / cpu:,.0f} steps/s"
            + (f"; baseline ratios {', '.join(ratios)}" if ratios else ""),
            flush=True,
        )


if __name__ == "__main__":
    main()
