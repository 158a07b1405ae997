"""A seeded campaign that scores `zabcheck check restart` against Apache ZooKeeper.

`record` lets a random operator stop an ensemble and damage its disks. It draws from the builds of
`tests.real.jars`. `score` starts real servers on copies of each set of directories, in the recommended order and in one
other, and exits with 1 if a target is missed. Each start is saved with its set, and is not repeated.
"""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

from tests.real.diagnosis.record import run_plans
from tests.real.jars import find_builds
from tests.real.restart import record
from tests.real.restart.plan import draw_outage
from tests.real.restart.score import score


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m tests.real.restart", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    recorder = commands.add_parser("record", help="record sets; seeds already recorded in FOLDER are skipped")
    scorer = commands.add_parser("score", help="compare the predictions with starts of real servers")
    for command in (recorder, scorer):
        command.add_argument("folder", type=Path, metavar="FOLDER")
    recorder.add_argument("--first-seed", type=int, default=0)
    recorder.add_argument("--sets", type=int, default=40)
    scorer.add_argument("--seed", type=int, nargs="+", help="only these sets")
    scorer.add_argument("--all-orders", action="store_true", help="start every predicted order, not two")
    return parser


def main(arguments: list[str] | None = None) -> int:
    parser = build_parser()
    options = parser.parse_args(arguments)
    if not (jar_dirs := find_builds()):
        parser.error("ZooKeeper is not installed: apt-get install --no-install-recommends zookeeper")
    if options.command == "score":
        return 0 if score(options.folder, options.seed, jar_dirs, all_orders=options.all_orders) else 1
    plans = [draw_outage(options.first_seed + index) for index in range(options.sets)]
    for line in run_plans(options.folder, plans, jar_dirs, 1, record.__name__):
        print(line, flush=True)  # noqa: T201
    return 0


if __name__ == "__main__":
    sys.exit(main())
