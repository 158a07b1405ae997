"""Refinement between two models: a clock with minutes implements a clock with hours."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from tests.checker.agreement import agree, mask_line_numbers, needs_core, verdicts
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


def make_clock(first: int = 0, mapping: Any = shown, **refines_options: Any) -> Model[Scope]:
    model = Model("minutes", "two hands", Scope)
    model.initial(lambda scope: Minutes(scope, {"hour": Hand(first)}))
    punctual = model.assertion("punctual", "It strikes on the hour.")

    @model.transition()
    def tick(s: Minutes) -> None:
        s.minute = (s.minute + 1) % 2
        if not s.minute:
            punctual.check(True)
            strike(s)

    model.refines(hours, **refines_options)(mapping)
    return model


def test_stuttering_steps_are_allowed() -> None:
    result = agree(make_clock(), Scope(3))
    assert verdicts(result) == dict.fromkeys(("punctual", "shown_initially", "shown"), "holds")
    assert (result.distinct_states, result.remarks) == (6, ())


@pytest.mark.slow
def test_forbidden_step_is_described(golden: Any) -> None:
    trace = agree(make_clock(scope=lambda _: Scope(4)), Scope(3)).counterexample
    assert trace is not None
    assert len(trace.steps) == 6
    golden(trace.clause)


def test_forbidden_initial_state_is_described(golden: Any) -> None:
    trace = agree(make_clock(first=1), Scope(3)).counterexample
    assert trace is not None
    assert trace.steps == ()
    golden(trace.clause)


@pytest.mark.slow
def test_constant_mapping_is_reported_as_vacuous(golden: Any) -> None:
    result = agree(make_clock(mapping=lambda s, scope: Hours(scope, {"hour": Hand()})), Scope(3))
    golden(result.remarks[0])


@pytest.mark.parametrize("result", [None, 3, Hand()])
def test_rejects_a_mapping_that_returns_another_type(golden: Any, result: object) -> None:
    with pytest.raises(ContractError) as raised:
        agree(make_clock(mapping=lambda s, scope: result), Scope(3))
    golden(mask_line_numbers(raised.value))


@pytest.mark.slow
def test_step_property_sees_fields_that_it_reads_only_in_later_states() -> None:
    """At first the property reads only the minute, so the hour hand's early steps seem irrelevant to it."""
    model = Model("late", "two hands that move apart", Scope)
    model.initial(lambda scope: Minutes(scope, {"hour": Hand()}))
    model.transition()(strike)
    model.transition(name="tick")(lambda s: setattr(s, "minute", 1))
    model.step_property(name="stands")(lambda a, b: not a.minute or a.hands["hour"].at == b.hands["hour"].at)
    assert verdicts(agree(model, Scope(2))) == {"stands": "violated"}
    assert (
        simulate(model, Scope(2), Simulation(), Options(cache=False), engine="native").verdict == "violated"
    )
