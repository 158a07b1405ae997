"""Run the differential test: python -m tests.real.differential [--seeds 100] [--rounds 12]."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path
from tempfile import mkdtemp

from tests.real.differential.comparison import (
    CASES,
    REFUSED,
    Comparison,
    compare_case,
    compare_random,
    start_server,
)

MIN_VERDICT_RATE = 0.9


def report(name: str, comparison: Comparison) -> None:
    checker = (
        f"no verdict: {comparison.refusal}"
        if comparison.refusal
        else f"{len(comparison.reachable)} reachable"
    )
    server = f"{comparison.rounds} rounds, {comparison.faults} faults, {len(comparison.observed)} observed"
    missed = "".join(f"\n    MISSED {outcome}" for outcome in sorted(comparison.missed))
    sys.stdout.write(f"{name}: {server}, {checker}{missed}\n")
    sys.stdout.flush()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=100, help="number of random programs (default 100)")
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument(
        "--rounds", type=int, default=12, help="runs of each program on the server (default 12)"
    )
    parser.add_argument(
        "--cases", nargs="*", choices=CASES, default=CASES, help="fixed programs (default: all)"
    )
    args = parser.parse_args()
    folder = Path(mkdtemp(prefix="zabcheck-differential-"))
    fixed, generated, wrong = [], [], []
    with start_server(folder / "server") as hosts:
        for name in args.cases:
            fixed.append(comparison := compare_case(name, hosts, folder, args.rounds))
            report(name, comparison)
            expected = CASES[name][2]
            is_right = expected in comparison.reachable if expected else not comparison.reachable
            if not (name in REFUSED if comparison.refusal else is_right):
                wrong.append(name)
        for seed in range(args.first_seed, args.first_seed + args.seeds):
            generated.append(comparison := compare_random(seed, hosts, folder, args.rounds))
            report(f"random_{seed}", comparison)
    everything = fixed + generated
    verdicts = sum(not each.refusal for each in generated)
    missed = sum(len(each.missed) for each in everything)
    sys.stdout.write(
        f"missed outcomes: {missed} of {sum(len(each.observed) for each in everything)}\n"
        f"fixed programs with a wrong answer: {', '.join(wrong) or 'none'}\n"
        f"random programs with a verdict: {verdicts} of {len(generated)}\n"
        f"programs and logs: {folder}\n"
    )
    has_run = all(each.rounds for each in everything)
    return int(bool(missed or wrong or not has_run or verdicts < MIN_VERDICT_RATE * len(generated)))


if __name__ == "__main__":
    sys.exit(main())
