"""A change of layout keeps the evaluations that it does not affect, and the reported counts never fall."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import STORES, facts, interpreted, native, needs_core, verdicts
from tests.checker.native_engine.growing_model import Scope, force_layout_changes, ledger
from zabcheck.checker import Model, SetOf, require

if TYPE_CHECKING:
    from zabcheck.checker.result import Progress

pytestmark = [pytest.mark.slow, needs_core]


@pytest.fixture
def layouts(monkeypatch: pytest.MonkeyPatch) -> list[Any]:
    """Force early layout changes and frequent progress reports; collect each layout that a search changes to."""
    from zabcheck.checker.native_engine.session import NativeSession  # noqa: PLC0415 - needs the compiled core

    seen, with_layout = [], NativeSession.with_layout
    force_layout_changes(monkeypatch)
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    monkeypatch.setattr(
        NativeSession, "with_layout", lambda old, new: seen.append(new) or with_layout(old, new)
    )
    return seen


@pytest.mark.parametrize("store", STORES)
def test_counts_never_fall_and_restarts_are_explained(layouts: list[Any], store: str) -> None:
    reports: list[Progress] = []
    result = native(ledger, Scope(), store=store, on_progress=reports.append)
    assert facts(result) == facts(interpreted(ledger, Scope()))
    counts = [progress.distinct_states for progress in reports]
    assert counts == sorted(counts)
    assert {remark for progress in reports for remark in progress.remarks} == {
        "the search restarts because written has outgrown its representation",
        "the search restarts because a step property also reads audits",
    }
    assert layouts[-1].blocks


def test_selecting_blocks_expands_no_state_again(layouts: list[Any]) -> None:
    reports: list[tuple[bool, str]] = []
    native(
        ledger, Scope(), on_progress=lambda p: reports.append((bool(layouts and layouts[-1].blocks), p.phase))
    )
    phases = {phase for has_blocks, phase in reports if has_blocks}
    assert "" in phases
    assert not any(phase.startswith("repeating") for phase in phases)


@dataclass
class Bag:
    items: SetOf[int]
    clock: int = 0
    filled: int = 0


def make_bag() -> Model[Scope]:
    """Return a model whose set outgrows its parts only after the clock has run out."""
    model = Model("bag", "A clock runs, then a bag fills.", Scope)
    model.initial(lambda scope: Bag(SetOf()))

    @model.transition()
    def fill(s: Bag) -> None:
        require(s.clock == 20 and s.filled < 5)
        s.items.add(s.filled)
        s.filled += 1

    @model.transition()
    def tick(s: Bag) -> None:
        require(s.clock < 20)
        s.clock += 1

    return model


def test_splitting_a_set_repeats_no_unrelated_evaluation(layouts: list[Any]) -> None:
    result = native(make_bag(), Scope())
    assert layouts[0].parts
    # One evaluation for each value of the clock, and one more for the initial state after the restart.
    assert result.transitions["tick"].evaluations == 21 + 1


def drop_odd(items: frozenset[int]) -> frozenset[int]:
    return frozenset(item for item in items if item % 2 == 0)


def test_a_disabled_step_may_read_more_after_a_split(layouts: list[Any]) -> None:
    """The operation is deferred while the set has one part, but reads the set once it has several."""
    model = make_bag()

    @model.transition()
    def sift(s: Bag) -> None:
        require(s.clock == 20)
        s.items.apply(drop_odd)
        require(s.filled == 5)

    assert facts(native(model, Scope())) == facts(interpreted(model, Scope()))
    assert layouts[0].parts


def test_a_step_is_evaluated_again_once_its_field_is_watched(layouts: list[Any]) -> None:
    """`wind` is memoized before the property is seen to read the clock, and violates it afterwards."""
    model = make_bag()
    model.transition(name="wind")(lambda s: setattr(s, "clock", 0))
    model.step_property(name="steady")(lambda a, b: not a.filled or b.clock >= a.clock)
    result = native(model, Scope())
    assert verdicts(result) == {"steady": "violated"}
    assert facts(result) == facts(interpreted(model, Scope()))
    assert len(layouts[0].watched[0]) == 2
