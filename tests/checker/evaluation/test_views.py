"""`view_field` and `view_item`: a step depends only on the result of the view."""

from dataclasses import dataclass, field

import pytest

from tests.checker.agreement import agree, needs_core
from zabcheck.checker import Model, Options, check, require
from zabcheck.checker.dsl.proxy_classes import view_field, view_item

LIMIT = 20


@dataclass(frozen=True)
class Scope: ...


@dataclass
class State:
    left: int = 0
    counters: dict = field(default_factory=lambda: {"right": 0})
    is_even: bool = False


def divides(value, divisor):
    return value % divisor == 0


def make_model(is_even):
    model = Model("views", "tests two counters", Scope)
    model.initial(lambda _: [State(), State(left=1)])

    @model.transition()
    def count_left(s):
        require(s.left < LIMIT)
        s.left += 1

    @model.transition()
    def count_right(s):
        require(s.counters["right"] < LIMIT)
        s.counters["right"] += 1
        assert view_item(s.counters, "right", divides, 2) == (s.counters["right"] % 2 == 0)

    @model.transition()
    def compare(s):
        s.is_even = is_even(s)

    model.invariant(name="InRange")(lambda s: s.left <= LIMIT)
    return model


@pytest.mark.slow
@needs_core
def test_views_give_the_same_search_in_fewer_evaluations():
    plain = make_model(lambda s: divides(s.left, 2) == divides(s.counters["right"], 2))
    viewed = make_model(
        lambda s: view_field(s, "left", divides, 2) == view_item(s.counters, "right", divides, 2)
    )
    assert agree(viewed, Scope()).states_by_depth == agree(plain, Scope()).states_by_depth
    many, few = (
        check(m, Scope(), Options(cache=False), engine="native").evaluations for m in (plain, viewed)
    )
    assert few < 6 * LIMIT < LIMIT**2 < many


def test_views_read_ordinary_objects():
    state = State(left=4, counters={"right": 3})
    assert view_field(state, "left", divides, 2)
    assert not view_item(state.counters, "right", divides, 2)
