"""The gate, the fixture, a schedule and a Hypothesis machine pass no model that leaves a doubt."""

import json
import re
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

import zabcheck as api
from tests.checker.drawn.gate import run_checks_in_process
from zabcheck.checker import CheckerError, state_machine
from zabcheck.checker.diagnostics import StopCause
from zabcheck.cli.main import main
from zabcheck.model_loader import load_model

FAILED = pytest.fail.Exception
DOOR = """\
from dataclasses import dataclass
from zabcheck.checker import Model, require

@dataclass(frozen=True)
class Scope: ...

@dataclass
class Key:
    turns: int = 0

@dataclass
class State:
    key: Key
    spare: Key
    is_open: bool = False
    is_broken: bool = False

model = Model("door", "a door with two keys", Scope)
model.initial(lambda scope: State(Key(), Key()))

@model.transition()
def swing(s):
    require(not s.is_broken)
    s.is_open = not s.is_open
"""
INVARIANT = "model.invariant(name='safe')(lambda s: s.is_open in (False, True))\n"
GOAL = "model.goal(name='opened')(lambda s: s.is_open)\n"
BREAK = "@model.transition()\ndef kick(s):\n    require(not s.is_broken)\n    s.is_broken = True\n"
DEAD_STEP = "@model.transition()\ndef turn(s):\n    require(s.is_broken)\n    s.key.turns = 9\n"
LATE_GUARD = """\
safe = model.assertion("safe", "only an open door is shut")

@model.transition()
def shut(s):
    safe.check(s.is_open)
    require(s.is_open)
    s.is_open = False
"""
# In Python, the key turns with its spare: `safe` is false, and `apart` is never reached.
ALIAS = """\
@model.transition()
def copy(s):
    require(not s.spare.turns)
    s.spare = s.key
    s.is_open = True

@model.transition()
def turn(s):
    require(s.is_open)
    s.spare.turns = 1

model.invariant(name="safe")(lambda s: s.key.turns < 1 or s.spare.turns < 1)
model.goal(name="apart")(lambda s: s.key.turns < s.spare.turns)
model.goal(name="together")(lambda s: s.key.turns == 1)
"""
SHARED = DOOR.replace("not s.is_open", "False") + ALIAS
SOURCES = {
    StopCause.NOTHING_CHECKED: DOOR,
    StopCause.VACUOUS: DOOR + DEAD_STEP + "model.invariant(name='safe')(lambda s: s.key.turns < 9)\n",
    StopCause.UNDECLARED_END: DOOR + BREAK + INVARIANT,
    StopCause.DISCARDED_ASSERTION: DOOR + LATE_GUARD,
    StopCause.SHARED_OBJECT: SHARED,
}
CHECK = '[[check]]\nmodel = "door.py"\nexpect = "{}"\n'
WALKS = '[[simulate]]\nmodel = "door.py"\nwalks = 20\n'

pytestmark = pytest.mark.slow


@pytest.fixture
def door(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path / "door.py"


def run_gate(text, *options):
    Path("zabcheck.toml").write_text(text)
    with run_checks_in_process():
        return main(["gate", "--jobs", "1", *options])


def flatten(text):
    return " ".join(text.replace("\\", "").split())


def run_machine():
    chosen = settings(max_examples=50, stateful_step_count=8, derandomize=True, database=None, deadline=None)
    run_state_machine_as_test(state_machine(load_model("door.py")), settings=chosen)


@pytest.mark.parametrize("setting", ["", "fail-on-vacuous = true\n", "fail-on-vacuous = false\n"])
@pytest.mark.parametrize("cause", SOURCES)
def test_the_gate_gives_the_reason_and_the_remedy(cause, setting, door, capsys):
    door.write_text(SOURCES[cause])
    result = api.check("door.py")
    assert (result.stop_reason.cause, bool(result.remedy)) == (cause, True)
    reports = "--json", "g.json", "--junit", "g.xml", "--markdown", "g.md", "--sarif", "g.sarif"
    assert run_gate(setting + CHECK.format("holds") + WALKS, *reports) == 3
    cells = json.loads(Path("g.json").read_bytes())["cells"]
    assert [cell["status"] for cell in cells] == ["undecided"] * 2
    errors = ET.parse("g.xml").findall(".//error")  # noqa: S314 - written just now
    assert len(errors) == Path("g.md").read_text().count("| ? inconclusive |") == 2
    sarif = json.loads(Path("g.sarif").read_bytes())["runs"][0]["results"][0]["message"]["text"]
    markdown = Path("g.md").read_text()
    for text in (capsys.readouterr().out, cells[0]["reason"], errors[0].get("message"), sarif, markdown):
        assert result.reason in flatten(text)
        assert result.remedy in flatten(text)


@pytest.mark.parametrize("cause", SOURCES)
def test_the_fixture_gives_the_reason_and_the_remedy(cause, door, zabcheck):
    door.write_text(SOURCES[cause])
    result = api.check(door)
    with pytest.raises(FAILED, match=f"inconclusive: .*{re.escape(result.reason)}") as caught:
        zabcheck(door).holds()
    assert flatten(str(caught.value)).count(result.remedy) == 1


def test_a_model_without_a_doubt_passes(door, zabcheck):
    door.write_text(DOOR + BREAK + INVARIANT + GOAL + "model.final(lambda s: s.is_broken)\n")
    assert run_gate(CHECK.format("holds") + CHECK.format("reaches opened") + WALKS) == 0
    assert zabcheck(door).holds()
    assert zabcheck(door).reaches("opened")
    zabcheck(door).along("kick()", "swing()").keeps("safe")
    run_machine()


def test_a_violation_or_a_witness_needs_no_declared_end(door, zabcheck):
    door.write_text(DOOR + BREAK + GOAL + "model.invariant(name='whole')(lambda s: not s.is_broken)\n")
    assert run_gate(CHECK.format("violated by whole") + CHECK.format("reaches opened")) == 0
    zabcheck(door).violated_by("whole")
    zabcheck(door).reaches("opened")


def test_a_goal_is_not_reached_through_the_copy_of_a_shared_object(door, zabcheck):
    door.write_text(SHARED)
    assert run_gate(CHECK.format("reaches apart")) == 3
    for claim in (zabcheck(door).reaches, zabcheck(door).along("copy()", "turn()").keeps):
        with pytest.raises(FAILED, match="same object"):
            claim("apart")


def test_a_schedule_fails_only_where_a_shared_object_changes_a_result(door, zabcheck):
    door.write_text(SHARED)
    zabcheck(door).along("copy()", "swing()").keeps("safe")
    with pytest.raises(FAILED, match="same object"):
        zabcheck(door).along("copy()", "turn()").keeps("safe")


def test_a_schedule_does_not_keep_a_property_without_instances(door, zabcheck):
    door.write_text(DOOR + "model.invariant(name='safe', over=lambda scope: ())(lambda s, n: False)\n")
    with pytest.raises(FAILED, match=r"inconclusive: .*vacuous"):
        zabcheck(door).along("swing()").keeps("safe")


@pytest.mark.parametrize(
    ("cause", "message"),
    [
        (StopCause.NOTHING_CHECKED, "checks no property"),
        (StopCause.UNDECLARED_END, "a state has no successor"),
        (StopCause.DISCARDED_ASSERTION, "the assertion safe fails in shut"),
        (StopCause.SHARED_OBJECT, "same object"),
    ],
)
def test_a_machine_fails_for_a_doubt_that_one_run_can_see(cause, message, door):
    door.write_text(SOURCES[cause])
    with pytest.raises((AssertionError, CheckerError), match=message):
        run_machine()
