"""Every front end gives the search's answer on a state in which nothing can happen."""

from dataclasses import dataclass

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from zabcheck.checker import Model, Options, Simulation, check, option, require, require_bound, simulate
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.checker.stepping.hypothesis_machine import state_machine

IS_DEADLOCK = {
    "stuck": True,
    "final": False,
    "bound": False,
    "bounded-fault": True,
    "constraint": False,
    "exempt": False,
    "stutter": False,
    "fault": False,
}


@dataclass(frozen=True)
class Scope:
    end: str = option("stuck", "what follows the first step", choices=tuple(IS_DEADLOCK))


@dataclass
class State:
    scope: Scope
    started: bool = False


model = Model("ends", "One step, and then one kind of end", Scope)
model.initial(State)


def is_at(s, end):
    return s.started and s.scope.end == end


@model.transition()
def start(s):
    require(not s.started)
    s.started = True


@model.transition()
def go_on(s):
    require(is_at(s, "bound") or is_at(s, "stutter"))
    require_bound(is_at(s, "stutter"), "--end")


@model.transition(fault=True)
def crash(s):
    require(is_at(s, "bounded-fault") or is_at(s, "fault"))
    require_bound(is_at(s, "fault"), "--end")


model.final(lambda s: is_at(s, "final"))
model.goal(name="stalled", exempts="a known stall")(lambda s: is_at(s, "exempt"))


@model.constraint
def is_small(s):
    return not is_at(s, "constraint")


def fails_in_hypothesis(scope, properties):
    machine = state_machine(model, scope, properties=properties)
    try:
        run_state_machine_as_test(machine, settings=settings(max_examples=2, database=None, deadline=None))
    except AssertionError as error:
        return "Deadlock" in str(error)
    return False


@pytest.mark.slow
@pytest.mark.parametrize("properties", [(), ("Deadlock",)])
@pytest.mark.parametrize(("end", "expected"), IS_DEADLOCK.items())
def test_front_ends_agree_on_a_deadlock(end, expected, properties, zabcheck):
    scope, options = Scope(end), Options(properties, cache=False)
    explorer = Explorer(model, scope, properties)
    found = {
        "search": check(model, scope, options).counterexample,
        "interpreter": check(model, scope, options, engine="interpreted").counterexample,
        "walks": simulate(model, scope, Simulation(walks=3), options).counterexample,
        "replay": replay_trace(model, scope, check(model).counterexample).result.trace,
        "explorer": any(status.violated for status in explorer.describe_state(0, ["start()"]).statuses),
        "explorer's search": explorer.find_shortest_path(0, [], "Deadlock", 60).steps,
        "hypothesis": fails_in_hypothesis(scope, properties),
    }
    assert {name: bool(value) for name, value in found.items()} == dict.fromkeys(found, expected)
    schedule = zabcheck(model, end=end).along("start()")
    (schedule.violates if expected else schedule.keeps)("Deadlock")
