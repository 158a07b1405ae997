"""An exception in the model names the line of the log, and has the trace that leads to it."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from pathlib import Path

import pytest

import zabcheck
from zabcheck.checker import ContractError, Model, require
from zabcheck.traces.step_matching.model_errors import MAX_TRACE_STEPS


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    count: int = 0
    data: dict = field(default_factory=dict)


def build_model():
    model = Model("divisions", "a model that divides by zero", Scope)
    model.initial(lambda _: State())

    @model.transition()
    def put(s, key):
        s.data[key] = s.count
        s.count += 1

    @model.transition(over=lambda _: (1, 2))
    def divide(s, server):
        s.count = server // (s.count - 2)

    @model.transition()
    def get(s, key):
        require(s.data[key] >= 0)

    @model.transition()
    def refuse(s):
        require(s.count < 0)

    return model


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def fail(model, puts, *last, **options):
    lines = [*({"action": "put", "key": key} for key in range(puts)), *last]
    Path("t.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    with pytest.raises(ContractError) as caught:
        zabcheck.validate("t.jsonl", model=model, logged="all", **options)
    return caught.value


@pytest.mark.parametrize(
    ("line", "options", "place", "step", "code"),
    [
        ({"action": "divide", "server": 2}, {}, "while matching", ("divide", {"server": "2"}), "//"),
        ({"action": "get", "key": 7}, {}, "while matching", ("get", {"key": "7"}), "s.data[key]"),
        ({"action": "refuse"}, {"unlogged": "divide"}, "before", ("divide", {"server": "1"}), "//"),
    ],
    ids=["logged", "free argument", "inferred"],
)
def test_an_exception_in_a_transition(line, options, place, step, code):
    error = fail(build_model(), 2, line, **options)
    assert error.message.endswith(f"({place} t.jsonl:3)")
    assert [each.transition for each in error.trace.run.steps] == ["put", "put"]
    assert (error.trace.step.transition, error.trace.step.arguments) == step
    assert dict(error.trace.state)["count"] == "2"
    assert code in error.trace.frames[-1].code


def test_an_exception_in_an_invariant():
    model = build_model()
    model.invariant(name="defined")(lambda s: 1 / (s.count - 2) != 0)
    error = fail(model, 3)
    assert error.message.endswith("(while matching t.jsonl:2)")
    assert (len(error.trace.run.steps), error.trace.step) == (2, None)


def test_an_exception_in_a_step_property():
    model = build_model()
    model.step_property(name="defined")(lambda before, after: 1 / (after.count - 2) != 0)
    error = fail(model, 3)
    assert error.message.endswith("(while matching t.jsonl:2)")
    assert (len(error.trace.run.steps), error.trace.step.arguments) == (1, {"key": "1"})


@pytest.mark.slow
def test_a_long_trace_keeps_its_last_steps():
    puts = MAX_TRACE_STEPS + 50
    error = fail(build_model(), puts, {"action": "get", "key": -1})
    assert error.message.endswith(f"t.jsonl:{puts + 1}; the trace omits the first 50 steps)")
    assert error.trace.run.steps[0].arguments == {"key": "50"}
    assert dict(error.trace.state)["count"] == str(puts)
