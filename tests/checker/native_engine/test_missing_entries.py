"""A miss that lacks only lookup-table entries does not run its transition."""

from __future__ import annotations

from dataclasses import dataclass, field

import pytest

from tests.checker.agreement import facts, interpreted, native, needs_core
from zabcheck.checker import Cell, Channel, ContractError, Model, choose, require
from zabcheck.checker.native_engine import table_builder

pytestmark = needs_core


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Wire:
    queue: Channel[int] = field(default_factory=Channel)
    total: Cell[int] = field(default_factory=lambda: Cell(0))


@pytest.fixture(autouse=True)
def _sample_few_misses(monkeypatch):
    monkeypatch.setattr(table_builder, "ALWAYS_RECHECK_COUNT", 0)


def make_model(step):
    model = Model("wire", "One transition changes a queue or a counter.", Scope)
    model.initial(lambda _scope: Wire())
    model.transition()(step)
    return model


@pytest.mark.slow
def test_a_transition_runs_for_new_paths_and_not_for_new_values(monkeypatch):
    def step(s: Wire) -> None:
        if choose((False, True)):
            s.queue.receive()
        else:
            require(len(s.queue) < 7)
            s.queue.send(choose((0, 1)))

    runs, evaluate = [], table_builder.TableBuilder.evaluate
    monkeypatch.setattr(table_builder.TableBuilder, "evaluate", lambda *a: runs.append(1) or evaluate(*a))
    model = make_model(step)
    result = native(model, Scope())
    assert facts(result) == facts(interpreted(model, Scope()))
    assert result.distinct_states == 2**8 - 1
    assert len(runs) < result.evaluations / 4


def fail_at_five(total):
    return total + 1 + 0 // (5 - total)


def become_mutable_at_five(total):
    return [] if total == 5 else total + 1


@pytest.mark.parametrize("operation", [fail_at_five, become_mutable_at_five])
def test_an_error_in_an_operation_reads_as_in_a_full_evaluation(monkeypatch, operation):
    def step(s: Wire) -> None:
        s.total.apply(operation)

    def read_error():
        with pytest.raises(ContractError) as caught:
            native(make_model(step), Scope())
        return str(caught.value)

    message = read_error()
    monkeypatch.setattr(table_builder.TableBuilder, "_fill_entries", lambda *_: False)
    assert message == read_error()
