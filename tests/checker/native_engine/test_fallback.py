"""A function that defeats memoization is named during the search, and the interpreted engine takes over."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from itertools import chain, count
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import TWO_PHASE_COMMIT, facts, native, needs_core
from zabcheck.checker import Limits, Model, Options, SetOf, check, choose, option, require
from zabcheck.checker.diagnostics import NoteKind, SearchNote

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.result import Progress

pytestmark = needs_core


@dataclass(frozen=True)
class Scope:
    n: int = option(12, "the number of messages or lamps")


@dataclass
class State:
    scope: Scope
    messages: SetOf[int] = field(default_factory=SetOf)
    turn: int = 0
    lamps: dict[int, bool] = field(default_factory=dict)


def make_unmemoizable_model(*, with_lamps: bool) -> Model[Scope]:
    """Return a model with a property that reads many small fields, or else a step that reads a whole set."""
    model = Model("talk", "reads all messages or all lamps", Scope)

    @model.initial
    def initial(scope: Scope) -> State:
        return State(scope, lamps=dict.fromkeys(range(scope.n), False))

    if with_lamps:

        @model.transition(over=lambda scope: range(scope.n))
        def switch(s: State, lamp: int) -> None:
            s.lamps[lamp] = True

        @model.invariant()
        def some_dark(s: State) -> bool:
            return sum(s.lamps.values()) < s.scope.n

    else:

        @model.transition()
        def say(s: State) -> None:
            require(s.turn < 3)
            said = s.messages.value
            s.messages.add(choose([word for word in range(s.scope.n) if word not in said]))

    return model


@pytest.fixture(autouse=True)
def eager_fallback(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the monitor sample early and regard the interpreter as free."""
    monkeypatch.setattr("zabcheck.checker.native_engine.fallback.MIN_SAMPLE_STATES", 100)
    monkeypatch.setattr("zabcheck.checker.native_engine.fallback.GRACE_SECONDS", 0)
    monkeypatch.setattr(
        "zabcheck.checker.native_engine.fallback.FallbackMonitor._measure_interpreter_cost", lambda *_: 0.0
    )


@pytest.mark.slow
@pytest.mark.parametrize("with_lamps", [False, True])
def test_names_the_function_and_falls_back(with_lamps: bool, golden) -> None:  # noqa: FBT001
    reports: list[Progress] = []
    model = make_unmemoizable_model(with_lamps=with_lamps)
    result = check(model, Scope(), Options(on_progress=reports.append, cache=False))
    assert (result.engine, result.search_notes) == ("interpreted", (SearchNote(NoteKind.FELL_BACK),))
    assert result.distinct_states == 4_096
    assert facts(result) == facts(native(model, Scope()))
    (remark,) = next(progress.remarks for progress in reports if progress.remarks)
    golden(re.sub(r"\d[\d,]{2,}", "N", remark))  # the count depends on when progress is reported


@pytest.mark.slow
def test_no_fallback_if_the_query_requires_the_native_engine(tmp_path: Path) -> None:
    model = make_unmemoizable_model(with_lamps=False)
    assert native(model, Scope()).engine == "native"
    part = check(model, Scope(), Options(checkpoint=tmp_path / "file", limits=Limits(states=3_000)))
    assert (part.engine, part.verdict) == ("native", "incomplete")


@pytest.mark.parametrize("model", [TWO_PHASE_COMMIT, protocols.odometer])
def test_no_fallback_while_the_miss_rate_falls(model: Model[Any]) -> None:
    scope = model.scope(rms=6) if model is TWO_PHASE_COMMIT else protocols.Scope(5)
    result = check(model, scope, Options(cache=False))
    assert (result.engine, {c.advice for c in result.transitions.values()}) == ("native", {""})


def test_no_fallback_after_a_single_slow_sample(monkeypatch: pytest.MonkeyPatch) -> None:
    # The clock jumps during the second sample, the first in which the function is reported.
    clock = chain((0.0, 0.001), count(1000.0, 0.001))
    fallback = "zabcheck.checker.native_engine.fallback"
    monkeypatch.setattr(f"{fallback}.time", SimpleNamespace(thread_time=clock.__next__))
    monkeypatch.setattr(f"{fallback}.FallbackMonitor._measure_interpreter_cost", lambda *_: 0.01)
    result = check(make_unmemoizable_model(with_lamps=True), Scope(10), Options(cache=False))
    assert (result.engine, result.distinct_states) == ("native", 1_024)
