"""Steps of the protocols are told in words, whatever they are."""

from __future__ import annotations

from collections import defaultdict
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Model, play
from zabcheck.checker.counterexample.builder import build_step as told
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model import zab, zookeeper
from zabcheck.model.zookeeper.scenarios import SCENARIOS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.result import Step

LONGEST = 76
"""Characters that leave room for the number of the step on a line of 80."""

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
        zookeeper.Scope(election="fine", grain="coarse", resets=2, crashes=2, partitions=1, rounds=9),
        zookeeper.Scope(reconfigurations=1, change="replace", grain="coarse"),
        zookeeper.Scope(reconfigurations=1, change="remove", change_by="restart", grain="coarse"),
    ],
}
NEVER_TAKEN = {"filter_nonexistent_message"}


def walked(model: Model[Any], scope: Any, steps: int = 700, length: int = 80) -> Iterator[Step]:
    """The steps of random runs, which take what was taken least."""
    walk, random, times = Stepper(model, scope), Random(1), defaultdict[str, int](int)
    state = walk.initial[0]
    for number in range(1, steps):
        moves = walk.list_successors(state)
        if not moves or number % length == 0:
            state = walk.initial[0]
            continue
        move = min(moves, key=lambda move: (times[move.step.instance.name], random.random()))
        times[move.step.instance.name] += 1
        yield told(walk.evaluator, move.step, state, move.state)
        state = move.state


@pytest.mark.slow
@pytest.mark.parametrize("model", [zab.model, zookeeper.model], ids=str)
def test_every_transition_is_told_on_one_line(model: Model[Any]) -> None:
    steps = [step for scope in SCOPES[model.name] for step in walked(model, scope)]
    if model.name == "zookeeper":
        acts = [act for example in SCENARIOS.values() for act in play(model, example).acts]
        steps += [step for act in acts for step in act.steps]
    stories = defaultdict[str, set[str]](set)
    for taken in steps:
        stories[taken.transition].add(taken.story)
    assert set(model.transitions) - set(stories) <= NEVER_TAKEN
    assert [name for name, told in stories.items() if "" in told] == []
    lines = {story: 1 + ("{" in story) for told in stories.values() for story in told}  # one for members
    assert [story for story, most in lines.items() if len(story) > most * LONGEST] == []
