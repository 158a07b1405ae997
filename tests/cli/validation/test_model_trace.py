"""``zabcheck validate --model``, and the traces that ``check`` and ``simulate`` export."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any
from xml.etree import ElementTree as ET

import pytest

import zabcheck as api

if TYPE_CHECKING:
    from collections.abc import Callable

SOURCE = (Path(__file__).parents[2] / "traces/step_matching/kv_model.py").read_text(encoding="utf-8")
ELECTIONS = '{"action": "elect", "node": 1}\n{"action": "elect", "node": 3}\n'
CHECK = ("--engine", "interpreted", "--workers", 1, "--no-cache", "--quiet")
# Only one initial state and one order of the two actors' steps violates the invariant.
RACE = """\
from dataclasses import dataclass
from zabcheck.checker import Model
@dataclass(frozen=True)
class Scope: ...
@dataclass
class State:
    is_armed: bool
    x: int = 0
    y: int = 0
model = Model("two-phase-commit", "a model with the name of a built-in one", Scope)
model.initial(lambda scope: [State(False), State(True)])
@model.transition(over=lambda scope: (1, 2))
def write(s, actor):
    s.x, s.y = actor, s.x
@model.invariant()
def is_ordered(s):
    return not (s.is_armed and (s.y, s.x) == (2, 1))
"""


@pytest.fixture(autouse=True)
def _write_inputs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in {"kv.py": SOURCE, "race.py": RACE, "t.jsonl": ELECTIONS}.items():
        Path(name).write_text(text, encoding="utf-8")


@pytest.mark.slow
def test_writes_every_report(zabcheck: Callable[..., Any]) -> None:
    reports = ("--json", "r.json", "--html", "r.html", "--junit", "r.xml", "--evidence", "proof", "--verbose")
    result = zabcheck("validate", "t.jsonl", "--servers", 3, "--model=kv.py", "--logged", "all", *reports)
    assert result.status == 1
    assert result.out.startswith("violates: t.jsonl:2: elect(server=3) matches no step")
    assert "servers[1].role = LEADER" in result.out
    document = json.loads(Path("r.json").read_bytes())
    assert document["match"]["last_steps"] == [{"step": "elect(server=1)", "at": "t.jsonl:1"}]
    assert "require(s.scope.is_careless or" in document["rejection"]["guard"]
    assert "1 of 2 steps" in Path("r.html").read_text(encoding="utf-8")
    failed = ET.parse("r.xml").find(".//testcase[failure]")  # noqa: S314 - our own output
    assert failed is not None
    assert (failed.get("file"), failed.get("line")) == ("t.jsonl", "2")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "status", "text"),
    [
        ("--model kv.py --servers 3 --release 2 --variant careless", 1, "one_leader is violated"),
        ("--model kv.py --servers 3 --max-seconds 0.000001", 3, "time limit"),
        ("--model kv.py --servers 3 --variant carless", 2, "did you mean 'careless'?"),
        ("--model kv.py --sevrers 3", 2, "did you mean '--servers'?"),
        ("--model kv.py --redact", 2, "--model cannot be combined with --redact"),
        ("--model missing.py", 2, "cannot read 'missing.py'"),
        ("--model", 2, "expected one argument"),
        ("--variant careless", 2, "--variant needs --model"),
        ("", 2, "`--model FILE`"),
    ],
)
def test_options(zabcheck: Callable[..., Any], arguments: str, status: int, text: str) -> None:
    outcome = zabcheck("validate", "t.jsonl", *arguments.split())
    assert outcome.status == status
    assert text in outcome.out + outcome.err


@pytest.mark.slow
@pytest.mark.parametrize("name", ["run.jsonl", "run.itf.json"])
def test_an_export_needs_the_users_model(zabcheck: Callable[..., Any], name: str) -> None:
    assert zabcheck("check", "race.py", *CHECK, "--export", name).status == 1
    result = zabcheck("validate", name)
    assert (result.status, "user-defined model 'two-phase-commit'" in result.err) == (2, True)
    assert api.validate(name, model="race.py").violates("is_ordered")
    assert "but --model defines 'kv'" in zabcheck("validate", name, "--model", "kv.py").err


@pytest.mark.slow
@pytest.mark.parametrize("name", ["run.jsonl", "run.itf.json"])
def test_an_export_records_scope_and_variant(zabcheck: Callable[..., Any], name: str) -> None:
    zabcheck("check", "two-phase-commit", "--rms", 4, "--variant", "hasty", *CHECK, "--export", name)
    assert zabcheck("validate", name, "--json", "r.json").status == 1
    document = json.loads(Path("r.json").read_bytes())
    assert document["properties"] == {"Refinement": "holds", "consistent": "violated"}
    assert (document["match"]["bounds"], document["match"]["variants"]) == ({"rms": 4}, ["hasty"])
    assert api.validate(name).violates("consistent")


@pytest.mark.slow
def test_a_recorded_walk_keeps_its_variant(zabcheck: Callable[..., Any]) -> None:
    walk = ("--walks", 1, "--length", 30, "--engine", "interpreted", "--record", "walk.jsonl")
    zabcheck("simulate", "kv.py", "--variant", "careless", "--servers", 3, "--release", 1, *walk)
    outcome = api.validate("walk.jsonl", model="kv.py")
    assert [finding.property for finding in outcome.findings] == ["one_leader"]


@pytest.mark.slow
def test_an_export_without_positions_has_the_same_report(zabcheck: Callable[..., Any]) -> None:
    def validate() -> tuple[str, dict[str, Any]]:
        result = zabcheck("validate", "run.jsonl", "--json", "r.json")
        document = json.loads(Path("r.json").read_bytes())
        del document["match"]["states"]
        return re.sub("Searched:.*", "", result.out), document

    zabcheck("check", "two-phase-commit", "--variant", "hasty", *CHECK, "--export", "run.jsonl")
    text, document = validate()
    stripped, count = re.subn(r',"position":\d+', "", Path("run.jsonl").read_text(encoding="utf-8"))
    Path("run.jsonl").write_text(stripped, encoding="utf-8")
    unordered_text, unordered = validate()
    assert count == document["match"]["total_steps"]
    assert (unordered_text, unordered.keys(), unordered["match"]) == (
        text,
        document.keys(),
        document["match"],
    )


def test_a_walk_that_reaches_a_state_constraint_conforms(zabcheck: Callable[..., Any]) -> None:
    constraint = "@model.constraint\ndef is_unwritten(s):\n    return not s.x\n"
    Path("race.py").write_text(RACE + constraint, encoding="utf-8")
    walk = ("--walks", 1, "--length", 5, "--engine", "interpreted", "--record", "walk.jsonl")
    zabcheck("simulate", "race.py", *walk)
    outcome = api.validate("walk.jsonl", model="race.py")
    assert (outcome.verdict, outcome.events) == ("conforms", 1)
    # Earlier releases also recorded the constraint's self-loop.
    loop = {"kind": "step", "track": "environment/steps", "transition": "is_unwritten"}
    recorded = Path("walk.jsonl").read_text(encoding="utf-8")
    for keys in ({"seq": 0, "position": 1}, {"seq": 0}, {"seq": 1}):
        Path("walk.jsonl").write_text(recorded + json.dumps(loop | keys), encoding="utf-8")
        assert api.validate("walk.jsonl", model="race.py").verdict == "conforms"


def test_a_trace_cannot_name_a_file_to_import(zabcheck: Callable[..., Any]) -> None:
    Path("other.py").write_text("open('imported', 'w').close()\n")
    header = {"kind": "recording", "track": "recording", "seq": 0, "model": "other.py", "builtin": True}
    step = {"kind": "step", "track": "environment/steps", "seq": 0, "transition": "go"}
    Path("run.jsonl").write_text(f"{json.dumps(header)}\n{json.dumps(step)}\n")
    assert zabcheck("validate", "run.jsonl").status == 2
    assert not Path("imported").exists()


@pytest.mark.slow
def test_opens_an_event_file_of_an_earlier_release(zabcheck: Callable[..., Any]) -> None:
    Path("old.jsonl").write_text(
        '{"kind":"recording","track":"recording","seq":0,"model":"kv","bounds":{"servers":3},"schema":1}\n'
        '{"kind":"step","track":"s3/steps","seq":1,"transition":"write","arguments":{"server":"3","key":"pear"}}\n'
    )
    assert zabcheck("validate", "old.jsonl", "--model", "kv.py").status == 0
