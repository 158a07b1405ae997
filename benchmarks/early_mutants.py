"""Scores the early scopes and the first walks of the standard suite on the stored mutants of the protocol code.

python benchmarks/early_mutants.py [NAME...]   # by default, those of source_mutants.toml and scope_mutants.toml

Each mutant runs alone, with one worker and no cache. Without names, the exit status is 1 if fewer than 40 are rejected.

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse
import multiprocessing
import time
import tomllib
from collections import Counter
from typing import TYPE_CHECKING

from walk_mutants import STORED, Mutants

import zabcheck
from zabcheck.checker.errors import CheckerError
from zabcheck.checks.suite import is_undecided
from zabcheck.model.zookeeper.presets import suite

if TYPE_CHECKING:
    from walk_mutants import Edit

VIOLATION, ERROR, UNDECIDED = REJECTED = "violation", "error", "undecided scope"
CUT_OFF, MISSED = "cut off", "missed"
MIN_REJECTED = 40
# A mutant can make a scope much larger.
MAX_STATES = 20_000_000


def read_edits() -> dict[str, list[Edit]]:
    """Return the edits of each mutant, with paths that are relative to the model's folder."""
    return {
        name: [(folder + file, old, new) for file, old, new in mutant["edits"]]
        for stored, folder in (("source_mutants.toml", "protocol/"), ("scope_mutants.toml", ""))
        for name, mutant in tomllib.loads(STORED.with_name(stored).read_text(encoding="utf-8")).items()
    }


def check_early_part() -> tuple[str, str]:
    """Return the outcome of the suite without its later scopes and walks, and an explanation."""
    vars(suite).update(
        SCOPES=suite.SCOPES[: suite.EARLY_SCOPE_COUNT],
        WALK_COUNT=suite.EARLY_WALK_COUNT,
        REQUIRED_GOALS=(),  # a later scope may reach them
    )
    options = zabcheck.Options(limits=zabcheck.Limits(states=MAX_STATES), workers=1, cache=False)
    try:
        result = zabcheck.check(options=options)
    except CheckerError as error:
        return ERROR, str(error).splitlines()[0]
    if result.verdict == "holds":
        return MISSED, ""
    if result.counterexample:
        violated = (scope.name for scope in result.suite if scope.verdict == "violated")
        where = f"walk {result.walks.failed}" if result.walks else next(violated)
        return VIOLATION, f"{result.counterexample.property} in {where}"
    return UNDECIDED if is_undecided(result) else CUT_OFF, result.reason


def score(name: str) -> str:
    """Enable a mutant in this process, and print and return its outcome."""
    if not Mutants(read_edits()).enable([name]):
        raise LookupError(f"the edits of {name} do not apply")
    outcome, explanation = check_early_part()
    print(f"{name:40} {time.process_time():5.1f} s  {outcome:15} {explanation}", flush=True)
    return outcome


def main() -> None:
    """Print the outcome of each mutant, and the count of each outcome."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", metavar="NAME")
    args, stored = parser.parse_args(), read_edits()
    if unknown := set(args.names).difference(stored):
        parser.error(f"no mutant is named {min(unknown)}")
    # Each mutant gets a new process, because the model keeps results of the code that was enabled.
    with multiprocessing.get_context("fork").Pool(1, maxtasksperchild=1) as pool:
        counts = Counter(pool.imap(score, args.names or stored))
    rejected = sum(counts[outcome] for outcome in REJECTED)
    each = ", ".join(f"{outcome}: {counts[outcome]}" for outcome in (*REJECTED, CUT_OFF, MISSED))
    print(f"rejected {rejected} of {counts.total()} ({each})")
    raise SystemExit(not args.names and rejected < MIN_REJECTED)


if __name__ == "__main__":
    main()
