"""Measures how many recorded model steps are validated per second, with all steps observed and with some hidden.

    .venv/bin/python benchmarks/steps.py --steps 300 --walks 20

Random walks are recorded without state observations, then with the changes to the servers. The rates cover all walks,
including those that reached the time limit.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from pathlib import Path
from random import Random
from tempfile import NamedTemporaryFile
from typing import TYPE_CHECKING, Any

sys.path.insert(0, str(Path(__file__).parents[1]))

import zabcheck
from tests.traces.step_matching.hidden_steps import hide_steps
from zabcheck.checker import Limits, Model
from zabcheck.model.zab import Scope as ZabScope
from zabcheck.model.zab import model as zab
from zabcheck.model.zookeeper import Scope, model
from zabcheck.traces import jsonl
from zabcheck.traces.results.trace_match import ModelTraceOutcome
from zabcheck.traces.step_matching.recorder import record_walk

if TYPE_CHECKING:
    from collections.abc import Callable

BOUNDS: dict[str, Any] = {"crashes": 2, "partitions": 1, "transactions": 1000, "epochs": 8}
SCOPES: dict[str, tuple[Model[Any], Any]] = {
    "zookeeper": (model, Scope(**BOUNDS)),
    "zookeeper, coarse": (model, Scope(grain="coarse", **BOUNDS)),
    "zookeeper, every notification": (model, Scope(election="fine", rounds=8, **BOUNDS)),
    "zab": (zab, ZabScope(timeouts=3, transactions=100, epochs=8, restarts=2)),
}
SEEN: dict[str, Callable[[str], bool]] = {
    "nothing": lambda _: False,
    "servers": lambda label: label.startswith("servers"),
}
SHARES = (0.0, 0.1, 0.3)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--steps", type=int, default=60, help="steps per walk")
    parser.add_argument("--walks", type=int, default=3, help="number of walks")
    parser.add_argument("--seconds", type=float, default=5, help="time limit per walk")
    given = parser.parse_args()
    for name, (declared, scope) in SCOPES.items():
        for seen, observed in SEEN.items():
            for share in SHARES:
                verdicts: Counter[str] = Counter()
                steps, states, seconds = 0, 0, 0.0
                for seed in range(given.walks):
                    walk = record_walk(declared, scope, seed, given.steps, observed)
                    random = Random(seed)
                    events = hide_steps(walk, {n for n in range(len(walk)) if random.random() < share})
                    with NamedTemporaryFile(suffix=".jsonl", buffering=0) as file:
                        file.write(jsonl.lines(events))
                        limits = Limits(seconds=given.seconds)
                        outcome = zabcheck.validate(file.name, model=declared, scope=scope, limits=limits)
                    seconds += outcome.seconds
                    steps += len(walk)
                    states += outcome.match.states if isinstance(outcome, ModelTraceOutcome) else 0
                    verdicts[outcome.verdict] += 1
                print(
                    f"{name:30} seen: {seen:8} {share:4.0%} missing {steps:6,} steps {states / steps:8.1f} states/step "
                    f"{steps / seconds:8,.0f} steps/s  {dict(verdicts)}",
                    flush=True,
                )


if __name__ == "__main__":
    main()
