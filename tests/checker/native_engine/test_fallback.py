"""A function that defeats memoization is named during the search, and the interpreter takes over only if it wins."""

from __future__ import annotations

import inspect
import re
from dataclasses import dataclass
from itertools import count
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from tests.checker import invariant_forms as forms
from tests.checker import protocols
from tests.checker.agreement import (
    TWO_PHASE_COMMIT,
    facts,
    interpreted,
    mask_line_numbers,
    native,
    needs_core,
)
from zabcheck.checker import Limits, Model, Options, check, option, require
from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.exploration.bfs import InterpretedSearch
from zabcheck.checker.exploration.problem import Problem, StopSearch
from zabcheck.checker.native_engine.interpreter_trial import InterpreterTrial, NativeSample, TrialLostError
from zabcheck.reports.json import serialize_check_result

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = needs_core

FALLBACK = "zabcheck.checker.native_engine.fallback"
TRIAL = "zabcheck.checker.native_engine.interpreter_trial"


@dataclass(frozen=True)
class Scope:
    length: int = option(1500, "the number of ticks")
    dials: int = option(0, "the number of dials that turn after the last tick")


@dataclass
class State:
    scope: Scope
    dials: dict[int, int]
    ticks: int = 0
    is_over: bool = False


clockwork = Model("clockwork", "a step that misses in every state, then steps that rarely do", Scope)


@clockwork.initial
def initial(scope):
    return State(scope, dict.fromkeys(range(scope.dials + 1), 0))


@clockwork.transition()
def tick(s):
    require(not s.is_over)
    s.ticks += 1
    s.is_over = s.ticks == s.scope.length


@clockwork.transition(over=lambda scope: range(scope.dials))
def turn(s, dial):
    require(s.is_over and s.dials[dial] < 3)
    s.dials[dial] += 1


@clockwork.final
def has_stopped(s):
    return s.is_over


@dataclass
class Word:
    scope: Scope
    bits: tuple[int, ...] = ()


words = Model("words", "a binary tree; half of the states are in the last level", Scope)


@words.initial
def start_word(scope):
    return Word(scope)


@words.transition(over=lambda _: (0, 1))
def append_bit(s, bit):
    require(len(s.bits) < s.scope.length)
    s.bits = (*s.bits, bit)


@dataclass
class Clock:
    """Counts work instead of time: a miss costs 1, and an interpreted state costs ``state_cost``.

    ``slowdown`` multiplies the cost of the nth interpreted state. A miss in a trial's window costs ``window_cost``.
    """

    state_cost: float = 0.0
    slowdown: Callable[[int], float] = lambda _: 1
    window_cost: Callable[[int], float] = lambda _: 0
    misses: int = 0
    interpreted_states: int = 0
    trial_time: float = 0.0
    pause: float = 0.0

    def __call__(self):
        return self.misses + self.trial_time + self.pause


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    """Make the monitor sample early, and read a deterministic clock."""
    from zabcheck.checker.native_engine.table_builder import TableBuilder  # noqa: PLC0415 - needs the core

    clock, memoize, expand = Clock(), TableBuilder.memoize, InterpretedSearch._expand  # noqa: SLF001
    count_misses = InterpreterTrial._count_misses  # noqa: SLF001

    def count_miss(*args):
        clock.misses += 1
        memoize(*args)

    def count_state(*args):
        clock.interpreted_states += 1
        clock.trial_time += clock.state_cost * clock.slowdown(clock.interpreted_states)
        expand(*args)

    def count_window(*args):
        misses = count_misses(*args)
        clock.trial_time += misses * clock.window_cost(clock.interpreted_states)
        return misses

    monkeypatch.setattr(TableBuilder, "memoize", count_miss)
    monkeypatch.setattr(InterpretedSearch, "_expand", count_state)
    monkeypatch.setattr(InterpreterTrial, "_count_misses", count_window)
    monkeypatch.setattr(f"{FALLBACK}.time", SimpleNamespace(thread_time=clock))
    monkeypatch.setattr(f"{FALLBACK}.MIN_SAMPLE_STATES", 50)
    monkeypatch.setattr(f"{TRIAL}.PROBE_STATES", 15)
    monkeypatch.setattr(f"{TRIAL}.MIN_WINDOW_STATES", 20)
    monkeypatch.setattr("zabcheck.checker.run.has_user_code", lambda _: False)  # skips the cross-check
    return clock


@pytest.mark.slow
def test_falls_back_if_the_interpreter_is_much_faster(clock, golden):
    clock.state_cost, reports = 0.1, []
    result = check(clockwork, Scope(), Options(on_progress=reports.append))
    assert (result.engine, result.search_notes) == ("interpreted", (SearchNote(NoteKind.FELL_BACK),))
    assert clock() < 0.2 * result.distinct_states
    assert facts(result) == facts(interpreted(clockwork, Scope()))
    (remark,) = next(progress.remarks for progress in reports if progress.remarks)
    assert remark.endswith(result.transitions["tick"].advice)
    golden(mask_line_numbers(remark.replace(__file__, "model.py")))


@pytest.mark.slow
def test_falls_back_if_the_interpreter_is_three_times_as_fast(clock):
    clock.state_cost = 1 / 3
    assert check(clockwork, Scope()).engine == "interpreted"


@pytest.mark.slow
def test_misses_of_a_shipped_model_are_not_announced(clock, monkeypatch):
    monkeypatch.setattr(tick, "__module__", "zabcheck.model.clockwork")
    clock.state_cost, reports = 0.1, []
    result = check(clockwork, Scope(), Options(on_progress=reports.append, cache=False))
    assert (result.engine, {progress.remarks for progress in reports}) == ("interpreted", {()})
    assert "ticks" in result.transitions["tick"].advice


@pytest.mark.slow
@pytest.mark.parametrize("state_cost", [0.45, 1, 5])
def test_stays_native_unless_the_interpreter_is_much_faster(state_cost, clock):
    clock.state_cost = state_cost
    result = check(clockwork, Scope())
    assert (result.engine, result.distinct_states, result.search_notes) == ("native", 1501, ())
    assert 0 < clock() - clock.misses < 0.05 * clock.misses


@pytest.mark.slow
@pytest.mark.parametrize("start", [0, 10, 30, 90, 400, 1200])
def test_timing_noise_does_not_prevent_the_fallback(start, clock):
    clock.state_cost, clock.slowdown = 0.17, lambda state: 3 if start < state <= start + 20 else 1
    result = check(clockwork, Scope())
    assert result.engine == "interpreted"
    assert clock() < 0.5 * result.distinct_states


@pytest.mark.slow
@pytest.mark.parametrize(("length", "state_cost"), [(450, 0.43), (450, 0.9), (900, 0.43), (6000, 0.43)])
def test_failed_probes_waste_little(length, state_cost, clock):
    clock.state_cost = state_cost
    assert check(clockwork, Scope(length)).engine == "native"
    assert 0 < clock.trial_time < min(0.05 * length, 25)


@pytest.mark.slow
def test_probe_ends_among_many_initial_states():
    model = Model("counters", "many initial states", Scope)
    model.initial(lambda scope: (State(scope, {0: 0}, ticks) for ticks in range(scope.length)))
    model.transition()(tick)
    sample = NativeSample(states=3000, seconds_per_state=1, miss_rates={"tick": 1})
    trial = InterpreterTrial(Problem(model, Scope(), Options()), count().__next__, sample)
    with pytest.raises(TrialLostError) as loss:
        trial.run()
    assert len(trial.visited) < 10
    assert not loss.value.is_close


@pytest.mark.slow
def test_trial_continues_if_both_engines_slow_down(clock):
    clock.state_cost = 0.1
    clock.slowdown = clock.window_cost = lambda state: 0.02 * state
    assert check(clockwork, Scope()).engine == "interpreted"


@pytest.mark.slow
def test_trial_ends_if_only_the_interpreter_slows_down(clock):
    clock.state_cost, clock.slowdown = 0.1, lambda state: 50 if state > 200 else 1
    clock.window_cost = lambda _: 0.1
    result = check(clockwork, Scope())
    assert (result.engine, result.distinct_states) == ("native", 1501)
    assert 200 < clock.interpreted_states < 210


@pytest.mark.slow
def test_trial_finishes_a_last_level_without_new_states(clock):
    clock.state_cost = 0.2
    result = check(words, Scope(length=10))
    assert (result.engine, result.distinct_states) == ("interpreted", 2**11 - 1)


@pytest.mark.slow
def test_returns_to_the_native_engine_when_misses_stop(clock):
    clock.state_cost, scope = 0.2, Scope(length=400, dials=7)
    result = check(clockwork, scope)
    assert (result.engine, result.distinct_states) == ("native", 400 + 4**7)
    assert clock.interpreted_states > scope.length
    assert clock() < 1.3 * clock.misses


@pytest.mark.slow
def test_single_slow_sample_causes_no_fallback(clock, monkeypatch):
    from zabcheck.checker.native_engine.session import NativeSession  # noqa: PLC0415 - needs the core

    resolve = NativeSession.resolve_misses

    def resolve_with_pause(*args):
        resolve(*args)
        clock.pause = 1e6 * (clock.misses > 80)

    monkeypatch.setattr(NativeSession, "resolve_misses", resolve_with_pause)
    clock.state_cost = 1
    assert check(clockwork, Scope()).engine == "native"
    assert clock.interpreted_states


def test_interrupted_trial_reports_the_engine_that_got_further(clock, monkeypatch):
    def interrupt(_):
        if clock.interpreted_states > 10:
            raise StopSearch

    monkeypatch.setattr(InterpretedSearch, "poll", interrupt)
    result = check(clockwork, Scope())
    assert (result.engine, result.verdict, result.reason) == ("native", "incomplete", "interrupted")
    assert result.distinct_states >= 100


@pytest.mark.slow
def test_no_fallback_if_the_query_requires_the_native_engine(tmp_path, clock):
    assert native(clockwork, Scope(500)).engine == "native"
    part = check(clockwork, Scope(), Options(checkpoint=tmp_path / "file", limits=Limits(states=500)))
    assert (part.engine, part.verdict, clock.interpreted_states) == ("native", "incomplete", 0)


@pytest.mark.slow
@pytest.mark.parametrize("model", [TWO_PHASE_COMMIT, protocols.odometer])
def test_no_fallback_while_the_miss_rate_falls(model):
    scope = model.scope(rms=6) if model is TWO_PHASE_COMMIT else protocols.Scope(5)
    result = check(model, scope, Options(cache=False))
    assert (result.engine, {c.advice for c in result.transitions.values()}) == ("native", {""})


def get_note(predicate, kind="invariant"):
    result = native(forms.build(predicate, kind), forms.Scope(6))
    (note,) = serialize_check_result(result)["notes"]
    return note


@pytest.mark.slow
@pytest.mark.parametrize("predicate", forms.LOOPING, ids=lambda function: function.__name__)
def test_hint_names_the_loop_and_the_rewrite(predicate):
    note = get_note(predicate)
    line = int(re.search(r"replace the loop at \S*invariant_forms.py:(\d+)", note)[1])
    assert " for " in inspect.getsource(forms).splitlines()[line - 1]
    assert "@model.invariant(over=" in note


@pytest.mark.slow
@pytest.mark.parametrize("predicate", forms.AGGREGATING, ids=lambda function: function.__name__)
def test_hint_suggests_no_rewrite_for_an_aggregate(predicate):
    note = get_note(predicate)
    assert note.startswith(f"p ({forms.__file__}:{predicate.__code__.co_firstlineno}) reads x[")
    assert "over=" not in note


@pytest.mark.slow
def test_hint_for_a_goal_is_shown_during_the_search(monkeypatch, golden):
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    reports = []
    model = forms.build(lambda s: any(v > 2 for v in s.x.values()), "goal")
    result = native(model, forms.Scope(6), on_progress=reports.append)
    first = next(progress for progress in reports if progress.remarks)
    assert first.remarks == result.notes
    assert first.distinct_states < result.distinct_states / 2
    golden(mask_line_numbers(first.remarks[0].replace(__file__, "model.py")))
