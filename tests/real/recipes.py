"""Recipes and their known bugs on real servers with faults: how many runs are rejected.

    python -m tests.real.recipes --software ours installed --runs 3 --seconds 10 --clients 4
    python -m tests.real.recipes lock --variant creates-again --runs 20

Three servers of each kind run all the time: ours, Apache ZooKeeper as installed, or as the jars in a folder. Each run
has a history of its own, which is judged alone. In the end the servers' own recordings are judged as well.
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

UNSEEN = {"herd", "counter-at-limit", "compares-versions"}
"""Bugs that no history shows: of how many are woken, of more nodes than anybody makes here, and within a ``multi``."""


@dataclass
class Found:
    """The outcome of some runs of one recipe."""

    runs: int = 0
    rounds: int = 0
    reasons: Counter[str] = field(default_factory=Counter)
    """by what was found, in how many runs"""
    rejected: int = 0
    faults: Counter[str] = field(default_factory=Counter)

    def __str__(self) -> str:
        reasons = ", ".join(f"{reason} {count}" for reason, count in self.reasons.items())
        return f"{self.rejected} of {self.runs}, {self.rounds} rounds; {reasons or 'nothing found'}"


def ensemble_of(folder: Path, software: str) -> MixedEnsemble:
    """Three servers of one kind that do not run yet."""
    tick = 200 if software == "ours" else 500
    layout = EnsembleLayout(folder, client_port=free_ports(3)[0], tick=tick, settings=("maxClientCnxns=0",))
    return MixedEnsemble(layout, dict.fromkeys(layout.sids, software))


def play(
    found: Found, ensemble: LocalEnsemble, folder: Path, recipe: Sequence[str], how: argparse.Namespace
) -> None:
    """Run a recipe, by its name and those of its variants, on servers that run, with faults."""
    model, scope = recipe_of(recipe[0], how.clients, recipe[1:])
    folder.mkdir(parents=True)
    seed = how.seed + found.runs
    with RecipeWorkload(model, scope, ensemble.hosts, folder / "history.jsonl", threading.Event()) as company:
        found.faults += inject_faults(partial(execute_command, ensemble), company, how.seconds, seed)
        played = company.finish(how.patience)
    reasons = {finding.property for finding in api.validate(folder).findings if not finding.doubt}
    reasons |= {"stuck"} if played.stuck else set()
    reasons |= {"Fencing"} if played.unfenced else set()
    found.runs += 1
    found.rounds += played.rounds
    found.rejected += bool(reasons)
    found.reasons.update(reasons)


def chosen(given: argparse.Namespace) -> Iterator[tuple[str, ...]]:
    """The recipes that are asked for, each alone and with each of its bugs."""
    for name in given.recipes or RECIPES:
        if not given.variant:
            yield (name,)
        for variant in given.variant or shipped(name).variants:
            if variant not in UNSEEN:
                yield (name, variant)


def main() -> int:
    """Run what is asked for, and print a line for each recipe and kind of server; 1 if a right recipe is rejected."""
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
    given = parser.parse_args()
    folder = given.folder or Path(mkdtemp(prefix="recipes-"))
    is_wrong = False
    for software in given.software:
        home = folder / Path(software).name
        ensemble = ensemble_of(home / "servers", software)
        try:
            ensemble.start()
            ensemble.settle(60)
            for recipe in chosen(given):
                found = Found()
                for run in range(given.runs):
                    play(found, ensemble, home / "-".join([*recipe, str(run)]), recipe, given)
                is_wrong |= len(recipe) == 1 and found.rejected > 0
                print(f"{home.name}: {' '.join(recipe)}: {found}", flush=True)  # noqa: T201 - a script
        finally:
            ensemble.stop()
        outcome = api.validate(home / "servers")
        print(f"{home.name}: the servers' recording {outcome.verdict}: {outcome.reason}")  # noqa: T201
    return is_wrong


if __name__ == "__main__":
    sys.exit(main())
