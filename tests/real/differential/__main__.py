"""Run the differential test: python -m tests.real.differential [--seeds 60] [--rounds 20]."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path
from tempfile import mkdtemp

from tests.real.differential.cases import CASES
from tests.real.differential.comparison import Comparison, compare_case, compare_random, start_server

MIN_VERDICT_RATE = 0.9
CORRECT_ROUNDS = 6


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


def is_right(name: str, comparison: Comparison) -> bool:
    """Return whether the checker gave a fixed program's right answer, and the server showed it if it must."""
    case = CASES[name]
    if case.refusal or comparison.refusal:
        return bool(case.refusal) and case.refusal in comparison.refusal
    expected = {case.violated} - {None}
    return comparison.reachable == expected and (expected <= comparison.observed or not case.is_reproducible)


def summarize(title: str, comparisons: list[Comparison]) -> None:
    decided = [each for each in comparisons if not each.refusal]
    detected = [each for each in decided if each.missed_without_faults]
    sys.stdout.write(
        f"{title}: {len(decided)} of {len(comparisons)} with a verdict, "
        f"{sum(each.rounds for each in comparisons)} rounds, {sum(each.faults for each in comparisons)} faults\n"
        f"  outcomes: {sum(len(each.reachable) for each in decided)} in the checker, "
        f"{sum(len(each.observed) for each in decided)} on the server, "
        f"{sum(len(each.missed) for each in decided)} missed\n"
        f"  with the checker's faults off: {sum(len(each.missed_without_faults) for each in detected)} missed, "
        f"in {len(detected)} programs\n"
    )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=60, help="number of random programs (default 60)")
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument(
        "--rounds", type=int, default=20, help="most runs of a program on the server (default 20)"
    )
    parser.add_argument(
        "--cases", nargs="*", choices=CASES, default=CASES, help="fixed programs (default: all)"
    )
    args = parser.parse_args()
    folder = Path(mkdtemp(prefix="zabcheck-differential-"))
    fixed, generated = {}, []
    with start_server(folder / "server") as hosts:
        for name in args.cases:
            # A correct program has no violation to wait for, and few fault points.
            rounds = args.rounds if CASES[name].violated else min(args.rounds, CORRECT_ROUNDS)
            fixed[name] = compare_case(name, hosts, folder, rounds)
            report(name, fixed[name])
        for seed in range(args.first_seed, args.first_seed + args.seeds):
            generated.append(compare_random(seed, hosts, folder, args.rounds))
            report(f"random_{seed}", generated[-1])
    summarize("fixed programs", list(fixed.values()))
    summarize("random programs", generated)
    everything = [*fixed.values(), *generated]
    failures = [f"{name} has the wrong answer" for name, each in fixed.items() if not is_right(name, each)]
    if any(each.missed for each in everything):
        failures.append("the checker missed an outcome")
    if not all(each.rounds for each in everything):
        failures.append("a program completed no round")
    if sum(not each.refusal for each in generated) < MIN_VERDICT_RATE * len(generated):
        failures.append("too few random programs have a verdict")
    if generated and not any(each.missed_without_faults for each in generated):
        failures.append("the faults had no effect, so an unsound checker would pass")
    sys.stdout.write(
        "".join(f"FAILED: {failure}\n" for failure in failures) + f"programs and logs: {folder}\n"
    )
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
