"""Run the differential test: python -m tests.real.differential [--seeds 60] [--rounds 20]."""

from __future__ import annotations

import argparse
import json
import multiprocessing
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from tempfile import mkdtemp

from tests.real.differential.cases import CASES
from tests.real.differential.comparison import (
    Comparison,
    Program,
    get_fixed_program,
    run_in_checker,
    run_on_server,
    start_server,
    write_random_program,
)
from tests.real.jars import draw_release, find_builds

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
    if not case.violated:
        return not comparison.reachable
    return case.violated in comparison.reachable and (
        case.violated in comparison.observed or not case.is_reproducible
    )


def record(programs: list[Program], folder: Path, rounds: int, jobs: int, jars: Path) -> None:
    """Run the programs on a server, except those whose outcomes are in ``folder`` already."""
    missing = [each for each in programs if not (folder / f"{each.file.stem}.json").exists()]
    if not missing:
        return
    context = multiprocessing.get_context("spawn")
    with (
        start_server(Path(mkdtemp(prefix="server-", dir=folder)), jars) as hosts,
        ProcessPoolExecutor(jobs, context) as pool,
    ):
        runs = []
        for program in missing:
            # A correct fixed program has no violation to wait for, and few fault points.
            count = min(rounds, CORRECT_ROUNDS) if program.case and not program.case.violated else rounds
            runs.append(pool.submit(run_on_server, program, hosts, folder, count))
        for program, run in zip(missing, runs, strict=True):
            seen = run.result()
            fields = {"observed": sorted(seen.observed), "rounds": seen.rounds, "faults": seen.faults}
            (folder / f"{program.file.stem}.json").write_text(json.dumps(fields))


def compare(program: Program, folder: Path) -> Comparison:
    fields = json.loads((folder / f"{program.file.stem}.json").read_text())
    comparison = Comparison(set(fields.pop("observed")), **fields)
    run_in_checker(program, comparison)
    report(program.file.stem, comparison)
    return comparison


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
    parser.add_argument("--jobs", type=int, default=2, help="programs on the server at once (default 2)")
    parser.add_argument(
        "--folder", type=Path, help="for the server's outcomes; those already there are reused"
    )
    args = parser.parse_args()
    folder = args.folder or Path(mkdtemp(prefix="zabcheck-differential-"))
    folder.mkdir(parents=True, exist_ok=True)
    fixed_programs = [get_fixed_program(name) for name in args.cases]
    seeds = range(args.first_seed, args.first_seed + args.seeds)
    random_programs = [write_random_program(seed, folder) for seed in seeds]
    builds, programs = find_builds(), fixed_programs + random_programs
    if not builds:
        parser.error("ZooKeeper is not installed: make zookeeper-jars")
    for release, jars in builds.items():
        if drawn := [each for each in programs if draw_release(builds, each.file.stem) == release]:
            sys.stdout.write(f"ZooKeeper {release}: {', '.join(each.file.stem for each in drawn)}\n")
            record(drawn, folder, args.rounds, args.jobs, jars)
    fixed = {program.file.stem: compare(program, folder) for program in fixed_programs}
    generated = [compare(program, folder) for program in random_programs]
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
