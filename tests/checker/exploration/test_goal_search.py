"""A search for goals alone ends when all are reached."""

from dataclasses import dataclass

import pytest

from tests.checker.agreement import agree
from zabcheck.checker import Model, require


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    n: int = 0


model = Model("counter", "counts to 9", Scope)
model.initial(lambda _: State())
model.goal(name="two")(lambda s: s.n == 2)
model.goal(name="five")(lambda s: s.n == 5)
model.goal(name="ten")(lambda s: s.n == 10)
model.invariant(name="small")(lambda s: s.n < 10)
model.final(lambda s: s.n == 9)


@model.transition()
def add(s):
    require(s.n < 9)
    s.n += 1


@pytest.mark.parametrize(
    ("properties", "witness", "verdict", "states"),
    [
        (("two",), None, "holds", 3),
        (("two",), "two", "holds", 3),
        (("two",), "five", "holds", 6),
        (("two", "ten"), None, "violated", 10),
        (("two", "small"), "two", "holds", 10),
        ((), "two", "holds", 10),
    ],
)
def test_search_ends_only_when_nothing_is_left_to_decide(properties, witness, verdict, states):
    result = agree(model, Scope(), properties=properties, witness=witness)
    assert (result.verdict, result.distinct_states) == (verdict, states)
    assert (result.witness and result.witness.property) == witness
