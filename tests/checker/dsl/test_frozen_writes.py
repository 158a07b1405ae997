"""A frozen value is shared between states, so a model must not bypass its immutability."""

from __future__ import annotations

from copy import copy
from dataclasses import dataclass, field
from typing import Any

import pytest

from zabcheck.checker import ContractError, Model, check


@dataclass(frozen=True)
class Value:
    x: int = 0


@dataclass
class State:
    value: Value = field(default_factory=Value)


def write_directly(s: State) -> None:
    object.__setattr__(s.value, "x", 1)


def write_through_variable(s: State) -> None:
    value = s.value
    object.__setattr__(value, "x", 1)


def write_to_copy(s: State) -> None:
    value = copy(s.value)
    object.__setattr__(value, "x", 1)
    s.value = value


def count_states(function: Any) -> int:
    model = Model("frozen", "a frozen value", Value)
    model.initial(lambda _: State())
    model.transition()(function)
    return check(model, Value(), engine="interpreted").distinct_states


@pytest.mark.slow
@pytest.mark.parametrize("function", [write_directly, write_through_variable])
def test_refuses_a_write_to_a_frozen_value_of_the_state(function: Any) -> None:
    with pytest.raises(ContractError, match=r"object\.__setattr__.*replace"):
        count_states(function)


def test_accepts_a_write_to_a_copy() -> None:
    assert count_states(write_to_copy) == 2
