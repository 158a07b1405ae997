"""A seeded campaign that carries out zabcheck's recovery plans on Apache ZooKeeper.

`record` stops busy ensembles and damages their disks. It draws from the builds of `tests.real.jars`. `score`
follows the plan for each set on real servers, in the worst start order that it permits, and validates the result. It
exits with 1 if a target is missed. It saves each trial in FOLDER/trials and does not repeat it, so delete that folder
after a change to zabcheck. A set keeps its ports: without network namespaces, which need root, score with one job.
"""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

from tests.real.diagnosis.record import run_plans
from tests.real.diagnosis.score import list_recordings
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.jars import find_builds
from tests.real.plans import record, trial
from tests.real.plans.score import score


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m tests.real.plans", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    recorder = commands.add_parser("record", help="record sets; seeds already recorded in FOLDER are skipped")
    scorer = commands.add_parser("score", help="carry out the plans, and score them")
    for command in (recorder, scorer):
        command.add_argument("folder", type=Path, metavar="FOLDER")
        command.add_argument("--jobs", type=int, default=1, help="ensembles at a time")
    recorder.add_argument("--first-seed", type=int, default=0)
    recorder.add_argument("--sets", type=int, default=50)
    recorder.add_argument(
        "--one-disk",
        action="store_true",
        help="only one lost, damaged or lagging disk, and no later epoch; half use autopurge",
    )
    scorer.add_argument("--seed", type=int, nargs="+", help="only these sets")
    scorer.add_argument("--keep", metavar="NAME", help="keep this folder wherever a choice is open")
    return parser


def main(arguments: list[str] | None = None) -> int:
    parser = build_parser()
    options = parser.parse_args(arguments)
    if not (jar_dirs := find_builds()):
        parser.error("ZooKeeper is not installed: apt-get install --no-install-recommends zookeeper")
    folder = options.folder.resolve()
    if options.command == "record":
        target, module = folder, record
        plans = [record.Seed(options.first_seed + index, options.one_disk) for index in range(options.sets)]
    else:
        target, module = folder / "trials", trial
        sets = list_recordings(folder, OBSERVATION_NAME, options.seed)
        plans = [trial.Request(int(each.name), each, options.keep) for each in sets]
    for line in run_plans(target, plans, jar_dirs, options.jobs, module.__name__):
        print(line, flush=True)  # noqa: T201
    return int(module is trial and not score(folder, target, options.seed))


if __name__ == "__main__":
    sys.exit(main())
