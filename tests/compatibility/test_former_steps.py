"""Traces of release 0.7.0 with the transitions that interrupted steps and stalled handlers have replaced."""

import json
import tarfile
from pathlib import Path

import pytest

from tests.compatibility.command_surface import run_json
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.former_names import StoredStep, translate_field, translate_step

ARCHIVE = Path(__file__).parent / "data" / "former-steps.tar.xz"
CASES = [
    *(
        f"{fault}_{election}"
        for fault in ("snapshot", "epoch", "log", "late")
        for election in ("coarse", "abstract", "fine")
    ),
    "late_396",  # the state of this release has gained fields
]
each_case = pytest.mark.parametrize("name", CASES, indirect=True)


@pytest.fixture
def name(request):
    with tarfile.open(ARCHIVE) as archive:
        for member in archive:
            if request.param in member.name:
                Path(member.name).write_bytes(archive.extractfile(member).read())
    return request.param


def read_trace(name):
    return json.loads(Path(f"{name}.json").read_bytes())["counterexample"]


@pytest.mark.slow
@pytest.mark.long_except("snapshot_fine", "epoch_coarse", "log_coarse", "late_396")
@each_case
def test_a_result_replays_with_its_recorded_effects(name):
    status, result = run_json(f"replay {name}.json")
    steps = len(read_trace(name)["steps"])
    assert (status, result["taken"], result["parted"], result["search"]) == (1, steps, "", None)
    if "late" not in name and "abstract" not in name:
        assert (result["servers"]["taken"], result["servers"]["agree"]) == (steps, True)


@pytest.mark.slow
@pytest.mark.long_except("snapshot_coarse")
@each_case
def test_the_explorer_follows_a_result(name):
    endpoints, _ = load_endpoints([f"{name}.json"])
    start = endpoints.dispatch("about", {})["start"]
    steps = len(read_trace(name)["steps"])
    place = endpoints.dispatch("place", start | {"position": steps})
    assert (len(start["path"]), place["stopped"]) == (steps, "")


@pytest.mark.slow
@pytest.mark.long_except("jsonl-late_coarse", "itf.json-snapshot_abstract")
@pytest.mark.parametrize("name", [name for name in CASES if name != "late_fine"], indirect=True)
@pytest.mark.parametrize("extension", ["jsonl", "itf.json"])
def test_an_export_matches_with_its_recorded_values(name, extension):
    status, result = run_json(f"validate {name}.{extension}")
    assert (status, result["properties"][read_trace(name)["property"]]) == (1, "violated")
    assert "were not compared" not in json.dumps(result)


@pytest.mark.slow
@pytest.mark.long_except("snapshot_fine", "late_coarse")
@each_case
def test_a_generated_test_takes_its_steps(name, pytester, tmp_path, monkeypatch):
    # A search would also find the violation.
    monkeypatch.delattr("zabcheck.testing.check_fixture.ModelAssertions.violated_by")
    source = (tmp_path / f"test_{name}.py").read_text(encoding="utf-8")
    pytester.makepyfile(source.replace(".keeps(", ".violates("))
    pytester.runpytest_inprocess("-p", "no:cacheprovider").assert_outcomes(passed=1)


def test_a_model_keeps_its_own_names():
    step, field = (
        StoredStep("log_write_fail", {"server": "1"}, ()),
        ("servers[1].handlers[2].late_acks", "⟨2.1⟩"),
    )
    assert translate_step(step, {}, {"log_write_fail", "fail_during"}) == step
    assert translate_step(step, {}, {"crash"}) == step
    assert translate_field(*field, {"crash"}) == field
