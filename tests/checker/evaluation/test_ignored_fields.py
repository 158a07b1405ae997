"""Fields that do not count when states are compared."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import pytest

from tests.checker.agreement import ENGINES, agree, needs_core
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


def wheel() -> Model[Scope]:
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
def test_they_make_no_new_state() -> None:
    assert agree(wheel(), Scope()).distinct_states == 3


@needs_core
def test_a_run_shows_their_values_and_can_be_taken_again() -> None:
    model = wheel()
    model.invariant(name="early")(lambda s: s.at < 2)
    run = agree(model, Scope()).counterexample
    assert run is not None
    assert {c.field: c.after for c in run.steps[-1].changes} == {
        "at": "2",
        "turns": "2",
        "last": "1",
        "seen": "{0, 1}",
    }
    assert run.steps[-1].story == "turn 2"
    assert replay_trace(model, Scope(), run).result.trace == run


@needs_core
def test_a_cycle_closes_although_they_grow() -> None:
    model = wheel()
    model.eventually(name="stops")(lambda s: s.at == 3)
    run = agree(model, Scope()).counterexample
    assert run is not None
    assert (len(run.steps), run.cycle_from) == (3, 0)


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("is_guard", [True, False])
@pytest.mark.parametrize(
    "reads", [lambda s: s.turns < 5, lambda s: s.last is None, lambda s: s.turns == 1, lambda s: 1 in s.seen]
)
def test_nothing_may_depend_on_them(reads: Callable[[State], bool], engine: str, *, is_guard: bool) -> None:
    model = wheel()
    if is_guard:
        model.transition(name="guarded")(lambda s: require(reads(s)))
    else:
        model.invariant(name="reads")(reads)
    with pytest.raises(
        ContractError, match=r"test_ignored_fields.py:\d+: \w+ is ignored when states are compared"
    ):
        check(model, Scope(), Options(cache=False), engine=engine)
