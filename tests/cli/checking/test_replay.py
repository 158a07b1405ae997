"""``zabcheck replay`` on the model and on the in-process ensemble."""

from __future__ import annotations

import gzip
import json
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import TWO_PHASE_COMMIT
from tests.errors import is_one_error
from zabcheck import validate
from zabcheck.checker.counterexample.recovery import MAX_STATES

if TYPE_CHECKING:
    from collections.abc import Callable

OVERFLOW = ["zookeeper", "--bug", "ZOOKEEPER-1277", "--counter", "1", "--property", "LogContiguity"]


@pytest.fixture
def counterexample(zabcheck: Callable[..., Any], tmp_path: Path) -> Path:
    """The stored counterexample of the zxid counter overflow, which is short and involves the disks."""
    path = tmp_path / "counterexample.json"
    assert zabcheck("check", *OVERFLOW, "--quiet", "--json", path).status == 1
    return path


@pytest.mark.slow
@pytest.mark.usefixtures("in_tmp_path")
def test_reproduces_violation_on_disk(zabcheck, counterexample: Path, golden_output, golden_error) -> None:
    outcome = zabcheck("replay", counterexample, "--data", "data", "--verbose")
    assert (outcome.status, outcome.err) == (1, "")
    golden_output(outcome)
    assert all(len(line) <= 80 for line in outcome.out.splitlines())
    assert Path("data/s3/data/version-2/currentEpoch").read_text() == "2"
    validated = zabcheck("validate", "data", "--json", "-")
    assert (validated.status, json.loads(validated.out)["properties"]["EpochFiles"]) == (1, "violated")
    golden_error(zabcheck("replay", counterexample, "--data", "data"))


@pytest.mark.slow
def test_recording_line_names_a_property_once(zabcheck, counterexample: Path, monkeypatch) -> None:
    def validate_with_repeated_findings(folder):
        outcome = validate(folder)
        return replace(outcome, findings=outcome.findings * 2)

    monkeypatch.setattr("zabcheck.cli.checking.replay.validate", validate_with_repeated_findings)
    lines = map(str.split, zabcheck("replay", counterexample).out.splitlines())
    assert ["Recording:", "violates", "EpochFiles"] in lines


@pytest.mark.slow
def test_json_reports_model_servers_and_recording(zabcheck: Callable[..., Any], counterexample: Path) -> None:
    outcome = zabcheck("replay", counterexample, "--json", "-")
    assert outcome.status == 1
    result = json.loads(outcome.out)
    assert (result["verdict"], result["taken"], result["steps"], result["parted"]) == ("violated", 15, 15, "")
    assert result["counterexample"] == json.loads(counterexample.read_bytes())["counterexample"]
    assert result["servers"]["agree"] is True
    assert {row["server"] for row in result["servers"]["disk"]} == {1, 2, 3}
    assert result["recording"]["violated"] == ["EpochFiles"]


@pytest.mark.slow
def test_fixed_release_no_longer_violates(zabcheck, tmp_path: Path, golden_output) -> None:
    counterexample = tmp_path / "counterexample.json"
    assert zabcheck("check", *OVERFLOW, "--servers", 2, "--quiet", "--json", counterexample).status == 1
    outcome = zabcheck("replay", counterexample, "--release", "fixed")
    assert "does not show that the servers contain a fix" in " ".join(outcome.out.split())
    assert outcome.status == 0
    golden_output(outcome)


@pytest.mark.slow
def test_zab_is_replayed_on_the_model_only(zabcheck, tmp_path: Path, golden_output) -> None:
    path = tmp_path / "zab.json"
    variant = ["--variant", "leader-keeps-its-history", "--property", "P1s"]
    assert zabcheck("check", "zab", *variant, "--quiet", "--json", path).status == 1
    outcome = zabcheck("replay", path)
    assert outcome.status == 1
    golden_output(outcome)
    assert zabcheck("replay", path, "--data", tmp_path / "data").status == 2
    assert not (tmp_path / "data").exists()


@pytest.mark.slow
def test_recipe_that_servers_cannot_replay_is_incomplete(zabcheck, tmp_path: Path, golden_output) -> None:
    path = tmp_path / "lock.json"
    assert zabcheck("check", "lock", "--variant", "counter-at-limit", "--quiet", "--json", path).status == 1
    outcome = zabcheck("replay", path)
    assert outcome.status == 3
    golden_output(outcome)
    assert json.loads(zabcheck("replay", path, "--json", "-").out)["verdict"] == "incomplete"
    assert zabcheck("replay", path, "--release", "fixed").status == 2


@pytest.mark.slow
def test_user_model_needs_the_model_option(zabcheck, tmp_path: Path, golden_error) -> None:
    user_model, path = tmp_path / "own.py", tmp_path / "own.json"
    text = Path(TWO_PHASE_COMMIT).read_text(encoding="utf-8")
    user_model.write_text(text.replace('Model("two-phase-commit"', 'Model("own"'), encoding="utf-8")
    checked = zabcheck("check", user_model, "--variant", "hasty", "--quiet", "--json", path)
    assert checked.status == 1
    golden_error(zabcheck("replay", path))
    assert zabcheck("replay", path, "--model", user_model).status == 1
    assert zabcheck("replay", path, "--model", "zab").status == 2
    golden_error(zabcheck("replay", path, "--model", user_model, "--jars", tmp_path))


@pytest.mark.slow
def test_watch_prints_changes_of_an_expression(zabcheck, tmp_path: Path, golden_output, golden_error) -> None:
    path = tmp_path / "run.json"
    zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--json", path, "--quiet")
    user_model = ("replay", path, "--model", TWO_PHASE_COMMIT)
    golden_output(zabcheck(*user_model, "--watch", "decision == commit"))
    golden_error(zabcheck(*user_model, "--watch", "decison == commit"))


WITHOUT_EXPANSION = {
    "ZOOKEEPER-4925": (
        "with `--grain fine --discovery fine --storage fine`, CommittedLogDurability is not violated at the end",
        "repeat the check with `--storage fine`",
    ),
    "zxid-without-epoch": (
        (
            "with `--storage fine`, after step 15, leader_lose_quorum(2), the history on the disk of server 2 is "
            "⟨1.1=-1⟩, but the trace has ⟨1.1=-1, 0.1=1⟩"
        ),
        "repeat the check with `--storage fine`",
    ),
    "ZOOKEEPER-2846": (
        (
            "with `--grain fine --discovery fine --window 500`, no step has the effect of step 25, "
            "learner_process_proposal(2, 1)"
        ),
        "omit --on and --jars, because Apache ZooKeeper cannot run with the trace's --window",
    ),
}


@pytest.mark.slow
@pytest.mark.long_except("zxid-without-epoch")
@pytest.mark.parametrize("variant", WITHOUT_EXPANSION)
def test_rejects_trace_without_an_expansion_before_it_needs_jars(variant, zabcheck, tmp_path):
    reason, hint = WITHOUT_EXPANSION[variant]
    path = tmp_path / "trace.json"
    # Only some shortest traces lack an expansion, so these are stored: the parts of results that a replay reads.
    path.write_bytes(
        gzip.decompress(Path(__file__).with_name("results").joinpath(f"{variant}.json.gz").read_bytes())
    )
    outcome = zabcheck("replay", path, "--jars", tmp_path / "missing")
    assert (outcome.status, outcome.out) == (2, "")
    assert outcome.err.splitlines() == [
        f"zabcheck: error: found no expansion of the trace into steps of real servers: {reason}",
        f"hint: {hint}",
    ]


@pytest.mark.slow
def test_variant_without_a_wire_encoding_skips_the_servers(zabcheck, tmp_path: Path, golden) -> None:
    path = tmp_path / "mangled.json"
    mangled = ["zookeeper", "--variant", "value-mangled", "--property", "Integrity"]
    assert zabcheck("check", *mangled, "--quiet", "--json", path).status == 1
    outcome = zabcheck("replay", path)
    assert outcome.status == 1
    golden(outcome.err)
    assert zabcheck("replay", path, "--data", tmp_path / "data").status == 2


BROKEN: dict[str, Callable[[dict[str, Any]], object]] = {
    "not JSON": lambda _: "{",
    "no object": lambda _: [1],
    "empty": lambda _: {},
    "nothing violated": lambda d: {**d, "counterexample": None},
    "unknown model": lambda d: {**d, "model": "zoo"},
    "unknown option": lambda d: {**d, "scope": {**d["scope"], "cats": 1}},
    "impossible scope": lambda d: {**d, "scope": {**d["scope"], "servers": 0}},
    "a word for a number": lambda d: {**d, "scope": {**d["scope"], "servers": "three"}},
    "unknown variant": lambda d: {**d, "variants": ["ZOOKEEPER-0"]},
    "unknown property": lambda d: {**d, "counterexample": {**d["counterexample"], "property": "P0"}},
    "no steps": lambda d: {**d, "counterexample": {**d["counterexample"], "steps": None}},
    "choices that are none": lambda d: {
        **d,
        "counterexample": {
            **d["counterexample"],
            "steps": [{**step, "choices": ["a"]} for step in d["counterexample"]["steps"]],
        },
    },
}


@pytest.mark.slow
@pytest.mark.long_except(
    "unknown option", "impossible scope", "a word for a number", "unknown property", "no steps"
)
@pytest.mark.parametrize("broken", BROKEN)
def test_malformed_result_is_a_one_line_error(
    broken: str,
    zabcheck: Callable[..., Any],
    counterexample: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("ZABCHECK_DEBUG", "1")  # an internal error then raises, whatever its wording
    content = BROKEN[broken](json.loads(counterexample.read_bytes()))
    path = tmp_path / "broken.json"
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    outcome = zabcheck("replay", path, "--data", tmp_path / "data")
    assert outcome.status == 2
    assert outcome.out == ""
    assert outcome.err.startswith("zabcheck: error: ")
    assert is_one_error(outcome.err)
    assert "internal error" not in outcome.err
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize("name", ["missing.json", "."])
def test_rejects_unreadable_file(name: str, zabcheck, tmp_path: Path, golden_error) -> None:
    golden_error(zabcheck("replay", tmp_path / name))


RETRYING_SERVICE = """
from dataclasses import dataclass
from zabcheck.checker import Model, require, require_bound

@dataclass(frozen=True)
class Scope:
    pass

@dataclass
class State:
    is_up: bool = True
    retries: int = 0

model = Model("retry", "a service retries after a failure", Scope)

@model.initial
def start(scope):
    return State()

@model.transition(fault=True)
def fail(state):
    state.is_up = False

@model.transition()
def retry(state):
    require(not state.is_up)
    {on_retry}

@model.recoverable()
def up(state):
    return state.is_up
"""
MANY = MAX_STATES + 10
COUNT_TO = "state.retries = (state.retries + 1) % {}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("on_retry", "status", "note"),
    [
        (COUNT_TO.format(5), 1, None),
        (COUNT_TO.format(MANY), 1, "too many states follow"),
        (f"{COUNT_TO.format(5)}; state.is_up = state.retries == 4", 0, "up can become true"),
        (f"{COUNT_TO.format(MANY)}; state.is_up = state.retries == {MANY - 1}", 0, "too many states follow"),
        ("require_bound(state.retries < 5); state.retries += 1", 3, "a bound can be reached"),
    ],
    ids=["stuck", "stuck in many states", "recovers", "recovers late", "reaches a bound"],
)
@pytest.mark.usefixtures("in_tmp_path")
def test_enabled_steps_do_not_show_that_recovery_is_impossible(zabcheck, on_retry, status, note):
    Path("before.py").write_text(RETRYING_SERVICE.format(on_retry=COUNT_TO.format(5)), encoding="utf-8")
    Path("after.py").write_text(RETRYING_SERVICE.format(on_retry=on_retry), encoding="utf-8")
    assert zabcheck("check", "before.py", "--json", "stored.json").status == 1
    replayed = zabcheck("replay", "stored.json", "--model", "after.py")
    text = " ".join(replayed.out.split())
    assert replayed.status == status
    assert note in text if note else "search was repeated" not in text
