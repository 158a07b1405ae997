"""Users' functions may have annotations whose names exist only for type checkers."""

import json

import pytest

import zabcheck

HEADER = """\
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Model, option

if TYPE_CHECKING:
    from nowhere import Absent
"""
MODEL = """
@dataclass(frozen=True)
class Scope:
    size: Absent = option(3, "the number of values")

@dataclass
class State:
    scope: Scope
    value: Absent = 0

model = Model("counter", "a counter", Scope)

@model.initial
def initial(scope: Absent) -> Absent:
    return State(scope)

@model.transition(over=lambda _: (1,))
def add(s: Absent, amount: Absent{more}) -> Absent:
    s.value = (s.value + amount) % s.scope.size

@model.invariant()
def small(s: Absent) -> Absent:
    return s.value < 2
"""
CLIENTS = """
def before(client: Absent) -> Absent:
    client.create("/a")

def work(client: Absent, me: Absent) -> Absent:
    client.set("/a", b"1")

def after(client: Absent, results: Absent) -> Absent:
    assert client.get("/a")[0] == b""
"""


@pytest.mark.parametrize(("size", "verdict"), [(2, "holds"), (3, "violated")])
def test_a_model_is_checked(size, verdict, tmp_path):
    (path := tmp_path / "counter.py").write_text(HEADER + MODEL.format(more=""))
    assert zabcheck.check(path, {"size": size}).verdict == verdict


def test_a_step_log_supplies_such_a_parameter(tmp_path):
    (path := tmp_path / "counter.py").write_text(HEADER + MODEL.format(more=", tags: list[Absent]"))
    step = {"action": "add", "args": {"amount": 1, "tags": ["a"]}, "state": {"value": 1}}
    (log := tmp_path / "steps.jsonl").write_text(json.dumps(step) + "\n")
    assert zabcheck.validate(log, model=path).verdict == "conforms"


@pytest.mark.slow
def test_kazoo_code_is_checked(tmp_path):
    (path := tmp_path / "clients.py").write_text(HEADER + CLIENTS)
    assert zabcheck.check(path).verdict == "violated"
