"""Fields marked `ignored`, which are excluded from state comparison."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import ENGINES, agree, mask_line_numbers, needs_core
from zabcheck.checker import ContractError, Model, Options, SetOf, check, ignored, narrate, require
from zabcheck.checker.counterexample.replay import replay_trace

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(frozen=True)
class Scope: ...


@ignored("turns", "last", "seen")
@dataclass
class State:
    at: int = 0
    turns: int = 0
    last: int | None = None
    seen: SetOf[int] = field(default_factory=SetOf)


def make_wheel() -> Model[Scope]:
    model = Model("wheel", "goes round for ever", Scope)
    model.initial(lambda _: [State(), State(turns=7)])

    @model.transition()
    def turn(s: State) -> None:
        s.last = s.at
        s.seen.add(s.at)
        s.turns += 1
        s.at = (s.at + 1) % 3
        narrate(lambda: f"turn {s.turns}")

    return model


@needs_core
def test_ignored_fields_add_no_states() -> None:
    assert agree(make_wheel(), Scope()).distinct_states == 3


@pytest.mark.slow
@needs_core
def test_trace_shows_ignored_fields_and_can_be_replayed() -> None:
    model = make_wheel()
    model.invariant(name="early")(lambda s: s.at < 2)
    trace = agree(model, Scope()).counterexample
    assert trace is not None
    assert {c.field: c.after for c in trace.steps[-1].changes} == {
        "at": "2",
        "turns": "2",
        "last": "1",
        "seen": "{0, 1}",
    }
    assert trace.steps[-1].story == "turn 2"
    assert replay_trace(model, Scope(), trace).result.trace == trace


@needs_core
def test_lasso_closes_although_ignored_fields_grow() -> None:
    model = make_wheel()
    model.eventually(name="stops")(lambda s: s.at == 3)
    trace = agree(model, Scope()).counterexample
    assert trace is not None
    assert (len(trace.steps), trace.cycle_from) == (3, 0)


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("is_guard", [True, False])
@pytest.mark.parametrize(
    "reads", [lambda s: s.turns < 5, lambda s: s.last is None, lambda s: s.turns == 1, lambda s: 1 in s.seen]
)
def test_reading_an_ignored_field_is_an_error(
    golden: Any, reads: Callable[[State], bool], engine: str, *, is_guard: bool
) -> None:
    model = make_wheel()
    if is_guard:
        model.transition(name="guarded")(lambda s: require(reads(s)))
    else:
        model.invariant(name="reads")(reads)
    with pytest.raises(ContractError) as raised:
        check(model, Scope(), Options(cache=False), engine=engine)
    golden(mask_line_numbers(raised.value))
