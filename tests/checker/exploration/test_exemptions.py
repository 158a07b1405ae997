"""A goal with ``exempts=`` excuses its states from liveness and Deadlock, and no others."""

from dataclasses import dataclass

import pytest

from tests.checker.agreement import needs_core
from zabcheck.checker import ContractError, Model, Options, Simulation, check, require, simulate


@dataclass(frozen=True)
class Scope:
    stalls: tuple[str, ...] = ()


@dataclass
class State:
    place: str = "start"


model = Model("stalls", "A run either ends, or stalls in one of several places.", Scope)
model.initial(lambda _: State())


@model.transition(over=lambda scope: ("end", *scope.stalls))
def go(state, place):
    require(state.place == "start")
    state.place = place


def has_ended(state):
    return state.place == "end"


model.final(has_ended)
model.recoverable(name="CanEnd")(has_ended)
model.eventually(name="Ends")(has_ended)


@model.goal(exempts="the known stall", opt_in=True)
def is_known_stall(state):
    return state.place == "known"


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", pytest.param("native", marks=needs_core)])
@pytest.mark.parametrize("name", ["Deadlock", "CanEnd", "Ends"])
@pytest.mark.parametrize(
    ("stalls", "verdict", "gaps"),
    [((), "holds", ()), (("known",), "holds", ("the known stall",)), (("known", "other"), "violated", ())],
)
def test_only_the_known_stall_is_exempt(engine, name, stalls, verdict, gaps):
    result = check(model, Scope(stalls), Options(properties=(name,)), engine=engine)
    assert (result.verdict, result.not_covered, [*result.properties]) == (verdict, gaps, [name])


def test_a_simulation_that_reaches_the_stall_says_so():
    result = simulate(model, Scope(("known",)), Simulation(walks=20))
    assert (result.verdict, result.exemptions) == ("incomplete", ("is_known_stall",))


@pytest.mark.parametrize(
    ("kind", "text"), [("invariant", "a stall"), ("recoverable", "a stall"), ("goal", True), ("goal", "")]
)
def test_only_a_goal_with_a_text_exempts(kind, text):
    with pytest.raises(ContractError, match="exempts="):
        getattr(Model("other", "Another model.", Scope), kind)(exempts=text)
