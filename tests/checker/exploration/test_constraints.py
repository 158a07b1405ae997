"""Constraints end a search at states that are judged all the same, and leave liveness open where it may lie behind."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest
from hypothesis import HealthCheck, assume, given, settings

from tests.checker.agreement import agree, facts, interpreted, native, needs_core, verdicts
from tests.strategies import Program, build, living_programs
from tests.strategies import Scope as Nodes
from tests.strategies import State as Nodal
from zabcheck.checker import ContractError, Limits, Model, Options, Simulation, option, require, simulate
from zabcheck.checker.stepping.stepper import StepNotEnabled, Stepper

ONCE = ((1, "fingerprint"), (2, "exact"))


@dataclass(frozen=True)
class Scope:
    tries: int = option(3, "how often to try")


@dataclass
class State:
    scope: Scope
    tries: int = 0
    up: bool = False
    done: bool = False


def retries(*, fair: bool = True) -> Model[Scope]:
    """Tries without end: only the constraint makes it finite."""
    model = Model("retries", "tries until it works", Scope)
    model.initial(State)

    @model.transition(fair=fair)
    def flap(s: State) -> None:
        s.tries += 1
        s.up = not s.up

    @model.transition()
    def finish(s: State) -> None:
        require(s.up)
        require(not s.done)
        s.done = True

    @model.constraint
    def few(s: State) -> bool:
        return s.tries <= s.scope.tries

    return model


@needs_core
def test_states_beyond_are_judged_and_not_gone_on_from() -> None:
    model = retries()
    model.final(lambda s: False)
    model.invariant(name="Few")(lambda s: s.tries <= 4)
    found = agree(model, Scope(), configurations=ONCE)
    assert (found.verdict, found.cut_states, found.terminal_states) == ("holds", 2, 0)
    assert found.remarks == ("constraint few is false in 2 states, which were judged, but not gone on from",)
    assert set(found.transitions) == {"flap", "finish"}
    model.invariant(name="Fewer")(lambda s: s.tries <= 3)
    assert agree(model, Scope(), configurations=ONCE).properties["Fewer"].depth == 5


@needs_core
def test_a_constraint_makes_no_liveness_true_or_false() -> None:
    model = retries()
    model.eventually(name="Done")(lambda s: s.done)
    model.eventually(name="Begun")(lambda s: s.tries > 0)
    model.recoverable(name="Can")(lambda s: s.done)
    model.recoverable(name="Late")(lambda s: s.tries > 9)
    found = agree(model, Scope(), configurations=ONCE)
    assert found.verdict == "incomplete"
    assert verdicts(found) == {
        "Done": "incomplete",
        "Begun": "holds",
        "Can": "incomplete",
        "Late": "incomplete",
    }
    assert found.properties["Late"].note == "few, a constraint, ends runs on which Late is still false"
    assert agree(model, Scope(), configurations=ONCE, properties=("Begun",)).verdict == "holds"


@needs_core
def test_a_run_that_stays_within_violates_liveness() -> None:
    model = retries(fair=False)
    model.eventually(name="Done")(lambda s: s.done)
    found = agree(model, Scope(), configurations=ONCE)
    assert found.verdict == "violated"
    assert found.counterexample
    assert not found.counterexample.steps


@pytest.mark.slow
@needs_core
@settings(max_examples=15, derandomize=True, database=None, suppress_health_check=list(HealthCheck))
@given(living_programs())
def test_what_is_violated_within_is_violated(program: Program) -> None:
    model, scope = build(program), Nodes(program.nodes)
    whole = native(model, scope, all_violations=True, limits=Limits(states=300))
    assume(whole.distinct_states < 300)

    @model.constraint
    def low(s: Nodal) -> bool:
        return sum(node.x for node in s.nodes.values()) <= 1

    part: Any = agree(model, scope, configurations=ONCE, all_violations=True)
    assert part.distinct_states <= whole.distinct_states
    for name, verdict in verdicts(part).items():
        if verdict == "violated":
            assert verdicts(whole)[name] == "violated"


def test_a_constraint_without_an_answer_is_refused() -> None:
    model = retries()
    model.constraint(lambda s: None)
    with pytest.raises(ContractError, match="returned nothing"):
        interpreted(model, Scope())


def test_who_goes_through_the_model_is_told() -> None:
    walk = Stepper(retries(), Scope(0))
    beyond = walk.take_step(walk.initial[0], "flap()").state
    assert [move.name for move in walk.list_successors(beyond)] == ["few()"]
    with pytest.raises(StepNotEnabled, match="constraint few is false there"):
        walk.take_step(beyond, "flap()")


@needs_core
def test_walks_end_there() -> None:
    model = retries()
    model.final(lambda s: False)
    walks = Simulation(walks=20, length=12)
    found = [
        simulate(model, Scope(), walks, Options(cache=False), engine=engine)
        for engine in ("interpreted", "native")
    ]
    assert facts(found[0]) == facts(found[1])
    assert found[0].remarks == ("walks end where constraint few is false",)
    assert found[0].generated_states == sum(step.fired for step in found[0].transitions.values())
    assert f"with {found[0].generated_states} steps" in found[0].reason
