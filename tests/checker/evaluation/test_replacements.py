"""A refused mutable value gets a hint, and the model that follows the hint is accepted."""

from __future__ import annotations

from collections import defaultdict, deque
from dataclasses import dataclass, replace
from typing import Any

import pytest

from zabcheck.checker import Channel, ContractError, Model, SetOf, check, require


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Record:
    x: int = 0


@dataclass(frozen=True)
class Frozen:
    x: int = 0


@dataclass
class State:
    d: Any
    done: bool = False


def count_states(initial: Any, update: Any) -> int:
    model = Model("hint", "one update", Scope)
    model.initial(lambda _: State(initial))

    @model.transition()
    def step(s: State) -> None:
        require(not s.done)
        s.done = True
        update(s)

    return check(model, Scope(), engine="interpreted").distinct_states


@pytest.mark.parametrize(
    ("refused", "hint", "accepted"),
    [
        ((deque(), lambda s: s.d.append(1)), "Channel", (Channel(), lambda s: s.d.send(1))),
        (
            (Channel(), lambda s: s.d.send({"x": 1})),
            "message.*frozen",
            (Channel(), lambda s: s.d.send(Frozen(1))),
        ),
        (
            (SetOf(), lambda s: s.d.add({"x": 1})),
            r"tuple\(d.items",
            (SetOf(), lambda s: s.d.add(tuple({"x": 1}.items()))),
        ),
        (({}, lambda s: s.d.setdefault(1, {})), "tuple keys", ({}, lambda s: s.d.setdefault((1, 2), 0))),
        (({}, lambda s: s.d.setdefault(1, {})), "fixed outer", ({1: {}}, lambda s: s.d[1].update({2: 0}))),
        (
            ([Record()], id),
            "keyed by index",
            (dict(enumerate([Record()])), lambda s: setattr(s.d[0], "x", 1)),
        ),
        (
            (None, lambda s: setattr(s, "d", Record())),
            "frozen=True.*replace",
            (None, lambda s: setattr(s, "d", replace(Frozen(), x=1))),
        ),
        (
            (defaultdict(set), lambda s: s.d[1].add(2)),
            r"defaultdict\(frozenset\).*\|=",
            (defaultdict(frozenset), lambda s: s.d.update({1: s.d[1] | {2}})),
        ),
        (
            (defaultdict(list), lambda s: s.d[1].append(2)),
            r"defaultdict\(tuple\).*\+=",
            (defaultdict(tuple), lambda s: s.d.update({1: (*s.d[1], 2)})),
        ),
    ],
)
def test_hint_names_a_working_replacement(refused: Any, hint: str, accepted: Any) -> None:
    with pytest.raises(ContractError, match=hint):
        count_states(*refused)
    assert count_states(*accepted) == 2
