"""Looks for uncataloged bugs of the newest release, with faults within steps, alone and in pairs.

python benchmarks/release_search.py [--seconds 120] [NUMBER...]   # by default, all searches

A search that finds a cataloged bug is repeated with that bug fixed, and the bug stays fixed in the later searches.
Each attempt has one worker and at most ``--seconds``. The exit code is 1 if no cataloged bug explains a violation.

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse
import time
from dataclasses import replace
from typing import Any

import zabcheck
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.bug_attribution import fix_bugs
from zabcheck.model.zookeeper.catalog.bugs import BUGS
from zabcheck.model.zookeeper.catalog.versions import NEWEST_RELEASE

BASE = Scope(release=NEWEST_RELEASE, grain="coarse", storage="fine", crashes=0)
FAULTS: tuple[dict[str, Any], ...] = (
    {"crashes": 2},
    {"write_failures": 2},
    {"late_acks": 2},
    {"crashes": 1, "write_failures": 1},
    {"crashes": 1, "late_acks": 1},
    {"write_failures": 1, "late_acks": 1},
)
SETTINGS: tuple[dict[str, Any], ...] = (
    {"start": "serving", "timeouts": 1},
    {"start": "divergent", "history": 2, "window": 1, "transactions": 0},
    {"start": "serving", "transactions": 2, "window": 1, "grain": "fine"},
    {"start": "serving", "election": "abstract", "timeouts": 1, "transactions": 0, "epochs": 5},
    {"start": "serving", "servers": 2, "observers": 1, "reconfigurations": 1, "transactions": 0},
    {"start": "cold", "transactions": 2, "timeouts": 1},
    {"start": "divergent", "history": 2, "window": 1, "timeouts": 1},
    {"start": "serving", "reconfigurations": 1, "discovery": "coarse"},
    {"start": "serving", "snapshots": 1, "transactions": 2, "window": 1, "discovery": "coarse"},
)
SEARCHES = [faults | setting for setting in SETTINGS for faults in FAULTS]


def search(scope: Scope, seconds: float) -> tuple[Scope, bool]:
    """Search until no cataloged bug is left. Return the scope without those that it met, and whether all were known."""
    options = zabcheck.Options(
        limits=zabcheck.Limits(seconds=seconds), liveness=False, workers=1, cache=False
    )
    while True:
        result = zabcheck.check("zookeeper", scope, options)
        if (trace := result.counterexample) is None:
            extent = f"{result.distinct_states:,} states, depth {result.depth}"
            print(f"  {result.verdict}: {extent}; {result.reason or 'finished'}", flush=True)
            return scope, True
        names = [bug.name for bug in result.known_bugs]
        print(f"  {trace.property} by {' and '.join(names) or 'an UNKNOWN bug'}")
        for step in trace.steps:
            if step.fault or not names:
                print(f"      {step.words}", flush=True)
        repaired = fix_bugs(scope, (bug for bug in BUGS if bug.name in names))
        if repaired.switches == scope.switches:
            return scope, False
        scope = repaired


def main() -> None:
    """Print each search, the bugs that it meets with their faults, and how far it gets without them."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("numbers", nargs="*", type=int, metavar="NUMBER")
    parser.add_argument("--seconds", type=float, default=120)
    args, scope, unknown = parser.parse_args(), BASE, 0
    for number in args.numbers or range(len(SEARCHES)):
        print(f"{number}, after {time.process_time():.0f} CPU seconds: {format_flags(SEARCHES[number])}")
        scope, is_known = search(replace(BASE, changed=scope.changed, **SEARCHES[number]), args.seconds)
        unknown += not is_known
    print(f"{unknown} searches ended at an unknown bug, after {time.process_time():.0f} CPU seconds")
    raise SystemExit(bool(unknown))


if __name__ == "__main__":
    main()
