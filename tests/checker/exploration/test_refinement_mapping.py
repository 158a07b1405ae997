"""Refinement between two models: a clock with minutes is a clock with hours."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from tests.checker.agreement import agree, needs_core, verdicts
from zabcheck.checker import ContractError, Model, Options, Simulation, option, simulate

pytestmark = needs_core


@dataclass(frozen=True)
class Scope:
    hours: int = option(12, "on the dial")


@dataclass
class Hand:
    at: int = 0


@dataclass
class Hours:
    scope: Scope
    hands: dict[str, Hand]


@dataclass
class Minutes(Hours):
    minute: int = 0


hours = Model("hours", "an hour hand", Scope)
hours.initial(lambda scope: Hours(scope, {"hour": Hand()}))
hours.constraint(lambda s: s.hands["hour"].at < 1)


@hours.transition()
def strike(s: Hours) -> None:
    s.hands["hour"].at = (s.hands["hour"].at + 1) % s.scope.hours


def shown(s: Minutes, scope: Scope) -> Hours:
    return Hours(scope, s.hands)


def clock(first: int = 0, mapping: Any = shown, **how: Any) -> Model[Scope]:
    model = Model("minutes", "two hands", Scope)
    model.initial(lambda scope: Minutes(scope, {"hour": Hand(first)}))
    punctual = model.assertion("punctual", "It strikes on the hour.")

    @model.transition()
    def tick(s: Minutes) -> None:
        s.minute = (s.minute + 1) % 2
        if not s.minute:
            punctual.check(True)
            strike(s)

    model.refines(hours, **how)(mapping)
    return model


def test_steps_that_change_nothing_there_are_allowed() -> None:
    result = agree(clock(), Scope(3))
    assert verdicts(result) == dict.fromkeys(("punctual", "shown_initially", "shown"), "holds")
    assert (result.distinct_states, result.remarks) == (6, ())


def test_a_forbidden_step_is_named() -> None:
    run = agree(clock(scope=lambda _: Scope(4)), Scope(3)).counterexample
    assert run is not None
    assert (len(run.steps), run.clause) == (6, "here no step of hours takes hands.hour.at from 2 to 0")


def test_a_forbidden_beginning_is_named() -> None:
    run = agree(clock(first=1), Scope(3)).counterexample
    assert run is not None
    assert (run.steps, run.clause) == ((), "hours does not begin with hands.hour.at = 1")


def test_a_mapping_that_forgets_everything_is_remarked() -> None:
    result = agree(clock(mapping=lambda s, scope: Hours(scope, {"hour": Hand()})), Scope(3))
    assert "no step changes the fields that it reads" in result.remarks[0]


@pytest.mark.parametrize("result", [None, 3, Hand()])
def test_a_mapping_to_something_else_is_refused(result: object) -> None:
    with pytest.raises(ContractError, match="the result of <lambda> has another shape"):
        agree(clock(mapping=lambda s, scope: result), Scope(3))


def test_a_step_property_is_shown_the_fields_that_it_reads_only_later() -> None:
    """At first it reads the minute alone, so the hour hand's first steps seem to be of no concern to it."""
    model = Model("late", "two hands that move apart", Scope)
    model.initial(lambda scope: Minutes(scope, {"hour": Hand()}))
    model.transition()(strike)
    model.transition(name="tick")(lambda s: setattr(s, "minute", 1))
    model.step_property(name="stands")(lambda a, b: not a.minute or a.hands["hour"].at == b.hands["hour"].at)
    assert verdicts(agree(model, Scope(2))) == {"stands": "violated"}
    assert (
        simulate(model, Scope(2), Simulation(), Options(cache=False), engine="native").verdict == "violated"
    )
