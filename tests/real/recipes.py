"""Runs recipes and their buggy variants on real servers with faults, and counts the rejected runs.

    python -m tests.real.recipes --software ours installed --runs 3 --seconds 10 --clients 4
    python -m tests.real.recipes lock --variant creates-again --runs 20

Each kind of software (the reference server, the installed Apache ZooKeeper, or a jar directory) gets one ensemble of
three servers for all runs. Each run's client history is validated separately, and the servers' recording at the end.
"""

from __future__ import annotations

import argparse
import sys
import threading
from collections import Counter
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING

from tests.real.mixed import MixedEnsemble
from zabcheck import api
from zabcheck.cli.ensemble.fault_injection import inject_faults
from zabcheck.cli.ensemble.shell_commands import execute_command
from zabcheck.cli.ensemble.workload import load_recipe as recipe_of
from zabcheck.conformance.recipes.workload import RecipeWorkload
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.model import RECIPES, shipped

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.implementation.local.ensemble import LocalEnsemble

# Bugs that a history cannot show: they concern the number of clients woken, more znodes than a run creates, or the
# inside of a multi.
UNOBSERVABLE_BUGS = {"herd", "counter-at-limit", "compares-versions"}


@dataclass
class RunStats:
    """The accumulated results of several runs of one recipe."""

    runs: int = 0
    rounds: int = 0
    # Number of runs by violated property.
    reasons: Counter[str] = field(default_factory=Counter)
    rejected: int = 0
    faults: Counter[str] = field(default_factory=Counter)

    def __str__(self) -> str:
        reasons = ", ".join(f"{reason} {count}" for reason, count in self.reasons.items())
        return f"{self.rejected} of {self.runs}, {self.rounds} rounds; {reasons or 'nothing found'}"


def make_ensemble(folder: Path, software: str) -> MixedEnsemble:
    """Return an ensemble of three servers that all use ``software``, without starting it."""
    tick = 200 if software == "ours" else 500
    layout = EnsembleLayout(folder, client_port=free_ports(3)[0], tick=tick, settings=("maxClientCnxns=0",))
    return MixedEnsemble(layout, dict.fromkeys(layout.sids, software))


def run_recipe(
    stats: RunStats, ensemble: LocalEnsemble, folder: Path, recipe: Sequence[str], options: argparse.Namespace
) -> None:
    """Run a recipe once with faults and add the result to ``stats``. ``recipe`` is its name, then its variants."""
    model, scope = recipe_of(recipe[0], options.clients, recipe[1:])
    folder.mkdir(parents=True)
    seed = options.seed + stats.runs
    with RecipeWorkload(
        model, scope, ensemble.hosts, folder / "history.jsonl", threading.Event()
    ) as workload:
        execute = partial(execute_command, ensemble)
        stats.faults += inject_faults(execute, workload, options.seconds, seed, ensemble.layout)
        result = workload.finish(options.patience)
    reasons = {finding.property for finding in api.validate(folder).findings if not finding.doubt}
    reasons |= {"stuck"} if result.stuck else set()
    reasons |= {"Fencing"} if result.unfenced else set()
    stats.runs += 1
    stats.rounds += result.rounds
    stats.rejected += bool(reasons)
    stats.reasons.update(reasons)


def select_recipes(args: argparse.Namespace) -> Iterator[tuple[str, ...]]:
    """Yield each selected recipe, both unmodified and with each of its bugs."""
    for name in args.recipes or RECIPES:
        if not args.variant:
            yield (name,)
        for variant in args.variant or shipped(name).variants:
            if variant not in UNOBSERVABLE_BUGS:
                yield (name, variant)


def main() -> int:
    """Print one line per recipe and kind of software; return 1 if a correct recipe is rejected."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("recipes", nargs="*")
    parser.add_argument("--variant", action="append", default=[])
    parser.add_argument("--software", nargs="+", default=["ours"])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--patience", type=float, default=10, help="seconds after which a client is stuck")
    parser.add_argument("--clients", type=int, default=4)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--folder", type=Path, default=None, help="where everything is kept")
    args = parser.parse_args()
    folder = args.folder or Path(mkdtemp(prefix="recipes-"))
    is_wrong = False
    for software in args.software:
        home = folder / Path(software).name
        ensemble = make_ensemble(home / "servers", software)
        try:
            ensemble.start()
            ensemble.settle(60)
            for recipe in select_recipes(args):
                stats = RunStats()
                for run in range(args.runs):
                    run_recipe(stats, ensemble, home / "-".join([*recipe, str(run)]), recipe, args)
                is_wrong |= len(recipe) == 1 and stats.rejected > 0
                print(f"{home.name}: {' '.join(recipe)}: {stats}", flush=True)  # noqa: T201 - a script
        finally:
            ensemble.stop()
        outcome = api.validate(home / "servers")
        print(f"{home.name}: the servers' recording {outcome.verdict}: {outcome.reason}")  # noqa: T201
    return is_wrong


if __name__ == "__main__":
    sys.exit(main())
