"""A seeded campaign that scores `zabcheck validate` against live Apache ZooKeeper ensembles.

`record` runs maintenance and faults on real servers, and saves their files, roles and trees. It draws from the
builds of `tests.real.jars`. `score` validates degraded views of each recording, and exits with 1 if a target is missed.
`operate` and `score-operator` do the same for a random operator, whose actions may lose transactions. `busy` copies
each ensemble several times while its clients write, and again after a loss; `score-busy` validates those copies.
`fail-over` replaces the leaders of sound ensembles, and `score-failovers` counts the changes that are confirmed.
`lose` records the write-losing schedules; `score-cuts` validates those, or the losses of `operate`, with cut logs.

As root, `record` gives each server its own network namespace, which needs unshare, nsenter, ip, tc and nft. Otherwise
the servers run on loopback, and it lists the faults that it leaves out. TLS needs openssl.

FOLDER/SEED is the recording during the fault, and FOLDER/SEED-after the one after recovery. `operate` writes
one directory per view and per archive in FOLDER/SEED, and `busy` one per copy.
The file injected.txt says what was done and when.

The campaign is an oracle, so its truth and visibility rules must not depend on the validator's answers.

`plan` describes the faults of `record`, `score` its targets and measured seeds, and `writes` the clients' load. The
packages `busy`, `leader_changes` and `random_operator` describe the other campaigns.
"""

from __future__ import annotations

import argparse
import sys
from itertools import cycle
from pathlib import Path
from typing import TYPE_CHECKING

from tests.real.diagnosis.busy import run as busy_run
from tests.real.diagnosis.busy.plan import BusyPlan
from tests.real.diagnosis.busy.score import score_busy
from tests.real.diagnosis.leader_changes import failovers
from tests.real.diagnosis.leader_changes.schedules import record_schedules
from tests.real.diagnosis.leader_changes.score import score_cuts, score_failovers
from tests.real.diagnosis.leader_changes.truth import FailoverPlan
from tests.real.diagnosis.plan import FAULTS, NO_FAULT, Plan, choose_fault
from tests.real.diagnosis.random_operator import run
from tests.real.diagnosis.random_operator.plan import draw_plan, draw_restart
from tests.real.diagnosis.random_operator.score import score_operator
from tests.real.diagnosis.record import record, run_plans
from tests.real.diagnosis.score import score
from tests.real.diagnosis.views import VIEWS
from tests.real.jars import find_builds

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m tests.real.diagnosis", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    recorder = commands.add_parser(
        "record", help="record ensembles; seeds already recorded in FOLDER are skipped"
    )
    operator = commands.add_parser("operate", help="record ensembles under a random operator, like `record`")
    operator.add_argument(
        "--restarts", action="store_true", help="only restart the servers, in turn or all at once"
    )
    operator.add_argument(
        "--losing",
        action=argparse.BooleanOptionalAction,
        help="only the seeds that are likely to lose, or only the others",
    )
    busy = commands.add_parser("busy", help="record copies of busy ensembles, like `record`")
    busy.add_argument("--copies", type=int, default=4, help="of each ensemble, before its loss")
    failover = commands.add_parser("fail-over", help="record four leader changes per ensemble, like `record`")
    loser = commands.add_parser("lose", help="record the write-losing schedules of `zabcheck bugs --jars`")
    for command in (recorder, operator, busy, failover, loser):
        command.add_argument("folder", type=Path, metavar="FOLDER")
        command.add_argument("--release", nargs="+", choices=list(find_builds()), help="only these builds")
    for command in (recorder, operator, busy, failover):
        command.add_argument("--first-seed", type=int, default=0)
        command.add_argument("--ensembles", type=int, default=40)
        command.add_argument("--jobs", type=int, default=5, help="ensembles to run at the same time")
    busy.set_defaults(jobs=2)
    failover.set_defaults(jobs=1, ensembles=10)
    recorder.add_argument(
        "--fault",
        nargs="+",
        choices=[NO_FAULT, *FAULTS],
        metavar="FAULT",
        help="inject these in turn, in place of the seeds' own faults: %(choices)s",
    )
    scorer = commands.add_parser("score", help="validate the views of the recorded ensembles")
    operator_scorer = commands.add_parser(
        "score-operator", help="validate the ensembles that `operate` recorded"
    )
    busy_scorer = commands.add_parser("score-busy", help="validate the copies that `busy` recorded")
    failover_scorer = commands.add_parser("score-failovers", help="validate what `fail-over` recorded")
    cut_scorer = commands.add_parser("score-cuts", help="validate the losses of `lose` or `operate`")
    cut_scorer.add_argument("folder", type=Path, metavar="FOLDER")
    cut_scorer.add_argument("--only", nargs="+", metavar="NAME", help="only these recordings of FOLDER")
    cut_scorer.add_argument("--uncut", action="store_true", help="only the views with complete logs")
    cut_scorer.add_argument(
        "--part",
        type=int,
        nargs=2,
        default=(1, 1),
        metavar=("K", "N"),
        help="only each Nth cut, from the Kth",
    )
    cut_scorer.add_argument("--keep", type=Path, metavar="DIR", help="copy the wrong views to DIR/NAME/VIEW")
    for command in (scorer, operator_scorer, busy_scorer, failover_scorer):
        command.add_argument("folder", type=Path, metavar="FOLDER")
        command.add_argument("--seed", type=int, nargs="+", help="only these ensembles")
    scorer.add_argument("--view", nargs="+", choices=[view.name for view in VIEWS], help="only these views")
    scorer.add_argument("--keep", type=Path, metavar="DIR", help="write the views to DIR/SEED/VIEW")
    return parser


def run_recorder(options: argparse.Namespace, jar_dirs: Mapping[str, Path]) -> Iterator[str]:
    if options.command == "lose":
        return record_schedules(options.folder, jar_dirs)
    seeds = range(options.first_seed, options.first_seed + options.ensembles)
    if options.command == "record":
        faults = cycle(options.fault) if options.fault else map(choose_fault, seeds)
        return record(options.folder, list(map(Plan, seeds, faults)), jar_dirs, options.jobs)
    if options.command == "operate":
        plans, module = list(map(draw_restart if options.restarts else draw_plan, seeds)), run
        plans = [plan for plan in plans if options.losing in (None, plan.is_likely_to_lose)]
    elif options.command == "busy":
        plans, module = [BusyPlan(seed, options.copies) for seed in seeds], busy_run
    else:
        plans, module = list(map(FailoverPlan, seeds)), failovers
    return run_plans(options.folder, plans, jar_dirs, options.jobs, module.__name__)


def main(arguments: list[str] | None = None) -> int:
    parser = build_parser()
    options = parser.parse_args(arguments)
    if not options.command.startswith("score"):
        if not (jar_dirs := find_builds()):
            parser.error("ZooKeeper is not installed: apt-get install --no-install-recommends zookeeper")
        lines = run_recorder(options, {release: jar_dirs[release] for release in options.release or jar_dirs})
        for line in lines:
            print(line, flush=True)  # noqa: T201
        return 0
    scorers = {"score-operator": score_operator, "score-busy": score_busy, "score-failovers": score_failovers}
    if options.command in scorers:
        return 0 if scorers[options.command](options.folder, options.seed) else 1
    if options.command == "score-cuts":
        first, step = options.part
        cuts = slice(0) if options.uncut else slice(first - 1, None, step)
        return 0 if score_cuts(options.folder, options.only, options.keep, cuts) else 1
    views = [view for view in VIEWS if options.view is None or view.name in options.view]
    return 0 if score(options.folder, options.seed, views, options.keep) else 1


if __name__ == "__main__":
    sys.exit(main())
