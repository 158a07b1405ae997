"""A search collects the values of the model's ``outcome_field`` in the states that it reaches."""

from dataclasses import dataclass

import pytest

from tests.checker.agreement import needs_core
from zabcheck.checker import ContractError, Limits, Model, Options, SetOf, check, choose, option, require

ENGINES = ["interpreted", pytest.param("native", marks=needs_core)]


@dataclass(frozen=True)
class Scope:
    throws: int = option(2, "how often a die is thrown")


@dataclass
class State:
    scope: Scope
    seen: SetOf
    thrown: int = 0
    total: int = 0
    outcome: int | None = None


def make_dice(field="outcome"):
    model = Model("dice", "adds the throws of a die", Scope)
    model.initial(lambda scope: State(scope, SetOf(frozenset())))
    model.outcome_field = field

    @model.transition()
    def throw(s):
        require(s.thrown < s.scope.throws)
        s.thrown, s.total = s.thrown + 1, s.total + choose((1, 2, 6))

    @model.transition()
    def add_up(s):
        s.outcome = s.total  # the value of a disabled step is no outcome
        require(s.thrown == s.scope.throws)

    @model.invariant()
    def is_not_two(s):
        return s.outcome != 2

    return model


@pytest.mark.parametrize("engine", ENGINES)
def test_a_search_for_all_violations_collects_every_outcome(engine):
    result = check(make_dice(), options=Options(all_violations=True), engine=engine)
    assert (result.verdict, result.is_exhaustive) == ("violated", True)
    assert result.outcomes == {2, 3, 4, 7, 8, 12}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("options", [Options(), Options(all_violations=True, limits=Limits(depth=2))])
def test_a_search_that_stops_early_is_not_exhaustive(engine, options):
    assert not check(make_dice(), options=options, engine=engine).is_exhaustive


@pytest.mark.parametrize("field", ["missing", "seen", "scope"])
def test_the_field_must_hold_a_value(field):
    with pytest.raises(ContractError, match=f"no plain field '{field}'"):
        check(make_dice(field))
