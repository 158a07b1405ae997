"""Runs `zabcheck bugs --jars` on Apache's releases, and stores each schedule's outcome in outcomes.csv.

The releases must be in the cache of `make zookeeper-jars`. One takes about three minutes.
"""

import argparse
import csv
import json
import subprocess
import sys
from pathlib import Path

from tests.real.jars import CACHE
from zabcheck.conformance.builds.fuzzy_snapshots import SNAPSHOT_SCHEDULES
from zabcheck.conformance.builds.result import Outcome, combine_outcomes
from zabcheck.conformance.builds.schedule import load_schedules
from zabcheck.model.zookeeper.catalog.versions import TESTED_RELEASES as RELEASES
from zabcheck.model.zookeeper.catalog.versions import version_key

FILE = Path(__file__).with_suffix(".csv")
SCHEDULES = {(each.bug, each.variant): each for each in (*load_schedules(), *SNAPSHOT_SCHEDULES)}


def load_outcomes():
    """Return the stored outcomes by release, bug and variant."""
    with FILE.open(encoding="utf-8", newline="") as file:
        return {
            (row["release"], row["bug"], row["variant"]): Outcome(row["outcome"])
            for row in csv.DictReader(file)
        }


def combine_variants(outcomes):
    """Return the outcomes by release and bug."""
    variants = {}
    for (release, bug, _), outcome in outcomes.items():
        variants.setdefault((release, bug), []).append(outcome)
    return {key: combine_outcomes(found) for key, found in variants.items()}


def store_report(report):
    """Store the outcomes in a JSON report of `bugs --jars`, and drop those of schedules that no longer exist."""
    outcomes = load_outcomes() | {
        (report["release"], bug["name"], result["variant"]): result["outcome"]
        for bug in report["bugs"]
        for result in bug["variants"]
    }
    rows = [(*key, outcome) for key, outcome in outcomes.items() if key[1:] in SCHEDULES]
    with FILE.open("w", encoding="utf-8", newline="") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(("release", "bug", "variant", "outcome"))
        writer.writerows(sorted(rows, key=lambda row: (version_key(row[0]), row)))


def main(arguments=None):
    parser = argparse.ArgumentParser(prog="python -m tests.conformance.builds.outcomes", description=__doc__)
    parser.add_argument("--release", nargs="+", choices=RELEASES, default=RELEASES, help="default: all")
    parser.add_argument("--bug", nargs="+", default=[], help="default: all that have a schedule")
    options = parser.parse_args(arguments)
    if missing := [release for release in options.release if not (CACHE / release).is_dir()]:
        parser.error(f'ZooKeeper is not installed: make zookeeper-jars RELEASES="{" ".join(missing)}"')
    status = 0
    for release in options.release:
        command = [sys.executable, "-m", "zabcheck", "bugs", *options.bug, "--jars", CACHE / release]
        done = subprocess.run([*command, "--json", "-"], stdout=subprocess.PIPE, check=False)
        report = json.loads(done.stdout or "{}")
        if "bugs" not in report or report["is_interrupted"]:
            return f"error: the run on {release} did not finish; its stored outcomes are unchanged"
        store_report(report)
        for bug in report["bugs"]:
            if any(result["outcome"] == Outcome.UNDECIDED for result in bug["variants"]):
                status = "error: some schedules are undecided; repeat them with --release and --bug"
            print(f"{release} {bug['name']}: {bug['outcome']}", flush=True)  # noqa: T201
    return status


if __name__ == "__main__":
    sys.exit(main())
