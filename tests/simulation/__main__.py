"""Runs the reference server in the simulation, and exits with 1 if a run fails.

python -m tests.simulation [--runs N] [--seed FIRST]
python -m tests.simulation --plan FILE
"""

import argparse
import secrets
import sys
from pathlib import Path

import msgspec

from tests.simulation.mutants import MUTANTS_FILE, apply_mutant, read_mutants
from zabcheck.checker import UsageError
from zabcheck.model.zookeeper.catalog.versions import FIXED, resolve_release


def main():
    parser = argparse.ArgumentParser(
        prog="python -m tests.simulation", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument(
        "--runs", type=int, metavar="N", default=200, help="the number of seeds (default: 200)"
    )
    parser.add_argument("--seed", type=int, metavar="FIRST", help="the first seed (default: a fresh one)")
    parser.add_argument("--plan", type=Path, metavar="FILE", help="repeat the run of this plan.json")
    parser.add_argument("--jobs", type=int, metavar="N", help="parallel runs (default: one per CPU)")
    parser.add_argument("--keep-going", action="store_true", help="list all failures, and shrink none")
    parser.add_argument("--no-shrink", action="store_true", help="stop at the first failure")
    parser.add_argument(
        "--output", type=Path, metavar="DIR", default=Path(".simulation"), help="for failed runs"
    )
    parser.add_argument("--release", default=FIXED, help="give the server the protocol bugs of this release")
    parser.add_argument("--mutant", metavar="NAME", help="run this mutant of the server")
    parser.add_argument(
        "--mutants", type=Path, metavar="FILE", default=MUTANTS_FILE, help="where it is defined"
    )
    options = parser.parse_args()
    if options.runs < 1 or (options.jobs is not None and options.jobs < 1):
        parser.error("--runs and --jobs must be at least 1")
    try:
        options.output.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"--output: cannot create the directory {options.output}: {error.strerror}")
    if options.seed is None:
        options.seed = secrets.randbelow(10**12)
    if options.mutant:
        try:
            mutants = read_mutants(options.mutants)
            if options.mutant not in mutants:
                parser.error(f"{options.mutants} has no mutant {options.mutant!r}")
            apply_mutant(mutants[options.mutant])
        except (OSError, ValueError, msgspec.DecodeError) as error:
            parser.error(f"{options.mutants}: {error}")
    # These import the server, so a mutant must be applied first.
    from tests.simulation.campaign import run_saved_plan, run_seeds  # noqa: PLC0415
    from tests.simulation.plans import Plan  # noqa: PLC0415

    try:
        options.release, _ = resolve_release(options.release)
    except UsageError as error:
        parser.error(str(error))
    if not options.plan:
        return run_seeds(options)
    try:
        plan = Plan.from_json(options.plan.read_text(encoding="utf-8-sig"))
    except (OSError, ValueError, msgspec.DecodeError) as error:
        parser.error(f"cannot read the plan {options.plan}: {error}")
    return run_saved_plan(plan, options)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
