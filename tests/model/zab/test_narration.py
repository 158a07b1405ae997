"""Every transition of the `zab` and `zookeeper` models has a one-line description in traces."""

from __future__ import annotations

from collections import defaultdict
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Model, play
from zabcheck.checker.counterexample.builder import build_step
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model import zab, zookeeper
from zabcheck.model.zookeeper.scenarios import SCENARIOS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.result import Step

# Leaves room for the step number on an 80-column line.
MAX_LENGTH = 76

FAULTS: dict[str, Any] = {
    "crashes": 2,
    "partitions": 1,
    "timeouts": 2,
    "write_failures": 2,
    "transactions": 3,
}
SCOPES: dict[str, list[Any]] = {
    "zab": [zab.Scope(timeouts=4, restarts=2, transactions=3, epochs=3)],
    "zookeeper": [
        zookeeper.Scope(release="3.8.0", window=1, **FAULTS),
        zookeeper.Scope(release="3.8.0", window=1, observers=1, **FAULTS),
        # With few faults, the walks get as far as broadcast: an observer is informed, and a log thread is orphaned.
        zookeeper.Scope(observers=1, crashes=0, grain="coarse"),
        zookeeper.Scope(release="3.8.0", crashes=0, timeouts=1, transactions=3),
        zookeeper.Scope(election="fine", grain="coarse", resets=2, crashes=2, partitions=1, rounds=9),
        zookeeper.Scope(reconfigurations=1, change="replace", grain="coarse"),
        zookeeper.Scope(reconfigurations=1, change="remove", change_by="restart", grain="coarse"),
    ],
}
NEVER_TAKEN = {"filter_nonexistent_message"}


def walk_randomly(model: Model[Any], scope: Any, steps: int = 700, length: int = 80) -> Iterator[Step]:
    """Yield the steps of random walks that prefer the least used transition."""
    stepper, random, counts = Stepper(model, scope), Random(1), defaultdict[str, int](int)
    state = stepper.initial[0]
    for number in range(1, steps):
        moves = stepper.list_successors(state)
        if not moves or number % length == 0:
            state = stepper.initial[0]
            continue
        move = min(moves, key=lambda move: (counts[move.step.instance.name], random.random()))
        counts[move.step.instance.name] += 1
        yield build_step(stepper.evaluator, move.step, state, move.state)
        state = move.state


@pytest.mark.slow
@pytest.mark.parametrize("model", [zab.model, zookeeper.model], ids=str)
def test_every_transition_has_a_one_line_description(model: Model[Any]) -> None:
    steps = [step for scope in SCOPES[model.name] for step in walk_randomly(model, scope)]
    if model.name == "zookeeper":
        acts = [act for example in SCENARIOS.values() for act in play(model, example).acts]
        steps += [step for act in acts for step in act.steps]
    descriptions = defaultdict[str, set[str]](set)
    for step in steps:
        descriptions[step.transition].add(step.story)
    assert set(model.transitions) - set(descriptions) <= NEVER_TAKEN
    assert [name for name, texts in descriptions.items() if "" in texts] == []
    lines = {
        text: 1 + ("{" in text) for texts in descriptions.values() for text in texts
    }  # a member list gets a second line
    assert [text for text, max_lines in lines.items() if len(text) > max_lines * MAX_LENGTH] == []
