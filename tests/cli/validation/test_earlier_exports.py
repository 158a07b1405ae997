"""Traces that another version of the model exported. The files in ``exports`` were written by the named commits."""

import json
from pathlib import Path

import pytest

EXPORTS = Path(__file__).with_name("exports")
CHECK = ("--engine", "interpreted", "--workers", 1, "--no-cache", "--quiet")
MODEL = """\
from dataclasses import dataclass
from zabcheck.checker import Model, choose, require
@dataclass(frozen=True)
class Scope: ...
@dataclass
class State:
    start: int
    count: int = 0
    cost: int = 0
model = Model("counter", "counts", Scope, version=3)
model.initial(lambda scope: [State(0), State(1)])
@model.transition()
def add(s):
    require(s.count < 3)
    s.count += choose((0, 1))
    s.cost = s.count + 10
@model.invariant()
def is_small(s):
    return s.start + s.count < 4
@model.goal()
def has_two(s):
    return s.count == 2
"""
CHANGE = "version 3 of model counter, which is now version 4"
CORRECTIONS = {
    "none": ("counts", "adds"),
    "effect": ("+ 10", "+ 20"),
    "field": ("cost", "price"),
    "guard": ("s.count < 3", "s.count < 1"),
    "transition": ("def add", "def increment"),
    "violation": ("+= choose((0, 1))", "= min(2, s.count + choose((0, 1)))"),
}


@pytest.fixture(autouse=True)
def _write_model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("old.py").write_text(MODEL)


def validate(zabcheck, *arguments):
    """Return the exit status, the verdicts by property, and the output on one line."""
    result = zabcheck("validate", *arguments, "--json", "result.json")
    properties = json.loads(Path("result.json").read_bytes()).get("properties")
    return result.status, properties, " ".join(result.out.split())


def correct_model(name, version=4):
    Path("new.py").write_text(MODEL.replace(*CORRECTIONS[name]).replace("version=3", f"version={version}"))


def edit_lines(name, edit):
    lines = [json.loads(line) for line in Path(name).read_text(encoding="utf-8").splitlines()]
    edit(lines)
    Path("edited.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))


@pytest.mark.slow
@pytest.mark.parametrize("file", ["run.jsonl", "run.itf.json"])
@pytest.mark.parametrize(
    ("correction", "status"),
    [("none", 1), ("effect", 1), ("field", 1), ("guard", 3), ("transition", 3), ("violation", 3)],
)
def test_a_counterexample_keeps_its_verdict_or_is_inconclusive(zabcheck, file, correction, status):
    assert zabcheck("check", "old.py", *CHECK, "--export", file).status == 1
    correct_model(correction)
    found, properties, text = validate(zabcheck, file, "--model", "new.py")
    assert (found, CHANGE in text) == (status, True)
    assert [name for name, verdict in properties.items() if verdict == "violated"] == ["is_small"] * (
        status == 1
    )


@pytest.mark.parametrize(("correction", "status"), [("effect", 0), ("guard", 3)])
def test_a_witness_keeps_its_verdict_or_is_inconclusive(zabcheck, correction, status):
    zabcheck(
        "check", "old.py", *CHECK, "--property", "has_two", "--witness", "has_two", "--export", "run.jsonl"
    )
    correct_model(correction)
    found, _, text = validate(zabcheck, "run.jsonl", "--model", "new.py")
    assert (found, CHANGE in text) == (status, True)


@pytest.mark.slow
@pytest.mark.parametrize(("correction", "status"), [("effect", 1), ("violation", 3)])
def test_a_counterexample_in_the_format_of_0_1_0_never_passes(zabcheck, correction, status):
    def strip(lines):
        for line in lines:
            for key in ("builtin", "initial", "model_version", "violates", "zabcheck_version", "position"):
                line.pop(key, None)

    Path("old.py").write_text(MODEL.replace("State(0), State(1)", "State(1)"))
    zabcheck("check", "old.py", *CHECK, "--export", "run.jsonl")
    edit_lines("run.jsonl", strip)
    correct_model(correction)
    Path("new.py").write_text(Path("new.py").read_text().replace("State(0), State(1)", "State(1)"))
    found, properties, text = validate(zabcheck, "edited.jsonl", "--model", "new.py")
    assert (found, "version 1 of model counter" in text) == (status, True)
    assert properties["Refinement"] != "violated"


@pytest.mark.slow
@pytest.mark.parametrize("has_positions", [True, False])
@pytest.mark.parametrize(
    ("edit", "reason"),
    [
        ({"seen": {"cost": "99"}}, "sets cost = 11, but 99 was recorded"),
        ({"choices": [7]}, "but (7,) was recorded"),
    ],
)
def test_an_edited_trace_of_the_current_version_is_rejected(zabcheck, edit, reason, has_positions):
    def tamper(lines):
        lines[1] |= edit
        if not has_positions:
            del lines[1]["position"]

    zabcheck("check", "old.py", *CHECK, "--export", "run.jsonl")
    edit_lines("run.jsonl", tamper)
    status, properties, text = validate(zabcheck, "edited.jsonl", "--model", "old.py")
    assert (status, properties["Refinement"]) == (1, "violated")
    assert reason in text


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--redact",)])
def test_a_counterexample_that_a_correction_disabled_is_inconclusive(zabcheck, options):
    status, properties, text = validate(zabcheck, EXPORTS / "a4ecc25-counterexample.jsonl", *options)
    assert (status, properties) == (3, {"Refinement": "inconclusive"})
    assert "version 1 of model zookeeper" in text
    assert "step 19, learner_process_proposal(1, 3), is not enabled" in text


@pytest.mark.slow
def test_a_walk_with_the_earlier_send_order_conforms(zabcheck):
    status, _, text = validate(zabcheck, EXPORTS / "74528c5-walk.jsonl")
    assert (status, "its steps were replayed" in text) == (0, True)


@pytest.mark.slow
@pytest.mark.parametrize(("version", "change"), [(2, "since revision 1"), (3, "of version 2")])
def test_an_export_of_0_2_0_has_the_version_of_that_release(zabcheck, monkeypatch, version, change):
    monkeypatch.setattr("zabcheck.model.zookeeper.model.version", version)
    edit_lines(EXPORTS / "a4ecc25-counterexample.jsonl", lambda lines: lines[0].update(builtin=True))
    status, _, text = validate(zabcheck, "edited.jsonl")
    assert (status, change in text) == (3, True)
