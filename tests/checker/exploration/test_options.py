"""Both engines validate options and scopes in the same way."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import ENGINES, TWO_PHASE_COMMIT, mask_line_numbers, verdicts
from zabcheck.checker import (
    ContractError,
    Limits,
    Model,
    Options,
    UsageError,
    check,
    constant,
    option,
    require,
)
from zabcheck.checker.run import ORDER_RESTART

INVALID_OPTIONS: dict[str, dict[str, Any]] = {
    "no workers": {"workers": 0},
    "negative workers": {"workers": -1},
    "unknown store": {"store": "memory"},
    "negative depth": {"limits": Limits(depth=-1)},
    "negative states": {"limits": Limits(states=-1)},
    "negative seconds": {"limits": Limits(seconds=-1)},
    "negative memory": {"limits": Limits(memory=-1)},
    "unknown property": {"properties": ("loud",)},
    "unknown witness": {"witness": "loud"},
    "witness of an invariant": {"witness": "consistent"},
}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("case", INVALID_OPTIONS)
def test_rejects_invalid_options(golden: Any, case: str, engine: str) -> None:
    options = Options(**INVALID_OPTIONS[case], cache=False)
    with pytest.raises(UsageError) as raised:
        check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), options, engine=engine)
    golden(raised.value)
    assert "\n" not in str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_state_limit_of_zero_is_incomplete(engine: str) -> None:
    options = Options(limits=Limits(states=0), cache=False)
    result = check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), options, engine=engine)
    assert result.verdict == "incomplete"


@pytest.mark.parametrize("rms", [0, -1, "3", 2.0, None])
def test_rejects_an_invalid_scope_value(golden: Any, rms: Any) -> None:
    with pytest.raises(UsageError) as raised:
        check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=rms), engine="interpreted")
    golden(raised.value)


def test_rejects_an_unknown_variant(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), variant="lazy")
    golden(raised.value)


def test_rejects_an_unknown_engine(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), engine="steam")
    golden(raised.value)


@pytest.mark.parametrize(
    "option", [{"symmetry": True}, {"checkpoint": Path("x")}, {"resume": Path("x")}], ids=str
)
def test_interpreted_engine_rejects_native_options(golden: Any, option: dict[str, Any]) -> None:
    with pytest.raises(UsageError) as raised:
        check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), Options(**option), engine="interpreted")
    golden(raised.value)


@pytest.mark.parametrize("engine", ENGINES)
def test_only_selected_properties_are_checked(engine: str) -> None:
    options = Options(properties=("all_committed",), cache=False)
    result = check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), options, engine=engine, variant="hasty")
    assert verdicts(result) == {"all_committed": "reached"}
    assert result.verdict == "holds"


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(("asked", "verdict"), [((), "holds"), (("reversed_order",), "violated")])
def test_unreached_goal_fails_only_if_selected(engine: str, asked: tuple[str, ...], verdict: str) -> None:
    options = Options(properties=asked, cache=False)
    result = check(protocols.lottery, protocols.Scope(2), options, engine=engine)
    assert result.verdict == verdict
    assert result.properties["reversed_order"].verdict == "unreached"
    assert result.counterexample is None


@pytest.mark.parametrize("engine", ENGINES)
def test_property_with_unmet_needs_is_not_checked(engine: str) -> None:
    model = Model("needy", "has a property that needs a ghost variable", protocols.Scope)
    model.initial(protocols.zeros)
    model.transition(over=protocols.people)(protocols.turn)
    model.invariant(name="ghostly", needs={"size": 2})(lambda s: s.no_such_variable)
    model.final(protocols.all_nines)
    result = check(model, protocols.Scope(1), Options(cache=False), engine=engine)
    assert result.verdict == "holds"
    assert (result.properties["ghostly"].verdict, result.properties["ghostly"].note) == (
        "not checked",
        "needs --size 2",
    )
    with pytest.raises(ContractError, match="property 'ghostly' raised AttributeError"):
        check(model, protocols.Scope(2), Options(cache=False), engine=engine)


@dataclass(frozen=True)
class ChoiceScope:
    """A scope whose option has named choices."""

    speed: str = option("slow", "how fast", choices=("slow", "fast"))


@dataclass
class Runner:
    number: int = constant()
    steps: int = 0


@dataclass
class Race:
    scope: ChoiceScope
    runners: dict[int, Runner]


race = Model("race", "two runners", ChoiceScope)


@race.initial
def start(scope: ChoiceScope) -> Race:
    return Race(scope, {n: Runner(n) for n in (1, 2)})


@race.transition(over=lambda _: (1, 2))
def run(s: Race, n: int) -> None:
    me = s.runners[n]
    require(me.steps < me.number)
    me.steps += 2 if s.scope.speed == "fast" else 1


@race.goal(needs={"speed": "fast"})
def jumped(s: Race) -> bool:
    return any(me.steps > me.number for me in s.runners.values())


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(("speed", "states", "verdict"), [("slow", 6, "not checked"), ("fast", 4, "reached")])
def test_supports_choice_options_and_constant_fields(
    engine: str, speed: str, states: int, verdict: str
) -> None:
    result = check(race, ChoiceScope(speed), engine=engine)
    assert (result.distinct_states, result.properties["jumped"].verdict) == (states, verdict)
    assert result.scope == {"speed": speed}


def test_rejects_a_value_outside_the_choices(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        check(race, ChoiceScope("middling"))
    golden(raised.value)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_constant_cannot_be_assigned(golden: Any, engine: str) -> None:
    broken = Model("broken", "assigns to a constant", ChoiceScope)
    broken.initial(start)

    @broken.transition()
    def renumber(s: Race) -> None:
        s.runners[1].number = 7

    with pytest.raises(ContractError) as raised:
        check(broken, ChoiceScope(), engine=engine)
    golden(mask_line_numbers(raised.value))


def test_initial_states_must_agree_on_a_constant(golden: Any) -> None:
    broken = Model("broken", "two initial states that differ in a constant", ChoiceScope)
    broken.initial(lambda scope: [Race(scope, {1: Runner(n)}) for n in (1, 2)])
    broken.transition()(lambda s: None)
    with pytest.raises(ContractError) as raised:
        check(broken, ChoiceScope())
    golden(mask_line_numbers(raised.value))


def test_progress_explains_only_a_search_that_restarts_for_a_dict(monkeypatch):
    @dataclass(frozen=True)
    class NoBounds:
        pass

    @dataclass
    class Queue:
        waiting: dict = field(default_factory=dict)
        first: int = 0

    model, reports = Model("queue", "Serves the first key of a dict.", NoBounds), []
    model.initial(lambda _: Queue())

    @model.transition(over=lambda _: (1, 2))
    def join(s, client):
        s.waiting[client] = True
        s.first = next(iter(s.waiting))

    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    check(model, None, Options(on_progress=reports.append), engine="interpreted")
    assert (ORDER_RESTART in reports[0].remarks, ORDER_RESTART in reports[-1].remarks) == (False, True)
