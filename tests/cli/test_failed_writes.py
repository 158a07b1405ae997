"""When one output cannot be written, the others still get the result, and the error is reported last."""

import errno
import json
import os
import sys
from pathlib import Path

import pytest

from tests.cli.conftest import COUNTER, TWO_PHASE_COMMIT
from tests.errors import is_one_error
from tests.traces import outages
from zabcheck.checker.native_engine import bfs

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]

VIOLATED = ("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--workers", 1)
# Each output, with a text that only a report of the violation contains.
OUTPUTS = {
    ("--json", "r.json"): '"verdict": "violated"',
    ("--junit", "r.xml"): "<failure",
    ("--sarif", "r.sarif"): "consistent",
    ("--markdown", "r.md"): "✗ failed",
    ("--html", "r.html"): "consistent",
    ("--evidence", "evidence"): "consistent",
    ("--export", "r.jsonl"): "",
    ("--export", "r.mmd"): "",
    ("--charts", "charts.svg"): "<svg",
    ("--write-test", "test_r.py"): "def test_",
}


@pytest.fixture
def fill_disk(monkeypatch):
    """Return a function that makes the writing of the named files fail, after the check at startup has passed."""
    names = set()

    def fail_for_names(rename):
        def rename_or_fail(path, target):
            if Path(target).name in names:
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            return rename(path, target)

        return rename_or_fail

    for method in ("replace", "rename"):
        monkeypatch.setattr(Path, method, fail_for_names(getattr(Path, method)))
    return lambda *failing: names.clear() or names.update(failing)


def read_output(name):
    return Path(f"{name}/run.json" if name == "evidence" else name).read_text(encoding="utf-8")


@pytest.mark.parametrize("parity", [0, 1])
def test_other_outputs_get_the_violation(zabcheck, fill_disk, parity):
    failing = [name for _, name in OUTPUTS][parity::2]
    fill_disk(*failing)
    outcome = zabcheck(*VIOLATED, *(word for output in OUTPUTS for word in output))
    assert outcome.status == 2
    assert outcome.out.startswith("violated")
    assert is_one_error(outcome.err)
    for (_, name), text in OUTPUTS.items():
        assert (f"'{name}'" in outcome.err) == (name in failing)
        assert not Path(name).exists() if name in failing else text in read_output(name)
    assert list(Path().glob(".*")) == []


@pytest.mark.parametrize("is_closed", [True, False])
@pytest.mark.parametrize(
    ("command", "verdict"),
    [
        (VIOLATED, "violated"),
        ((*VIOLATED, "--junit", "-"), "violated"),
        (("validate", "logs"), "conforms"),
        (("validate", "logs", "--follow"), "conforms"),
        (("demo", "healthy"), "conforms"),
        (("prove", "--obligation", "initial-state/left-accepted", "--verbose"), "proved"),
    ],
)
@pytest.mark.linux("/dev/full")
def test_failed_standard_output_keeps_the_reports(zabcheck, monkeypatch, command, verdict, is_closed):
    outages.write("healthy", Path()).rename("logs")
    full = Path("/dev/full").open("w", encoding="utf-8")  # noqa: SIM115 - closing it fails too
    with monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", None if is_closed else full)
        outcome = zabcheck(*command, "--json", "r.json")
    full.buffer.raw.close()
    assert outcome.status == 2
    assert "standard output" in outcome.err
    assert json.loads(read_output("r.json"))["verdict"] == verdict


@pytest.mark.parametrize(
    ("options", "verdict"),
    [(("--max-states", 5), "incomplete"), (("--variant", "hasty"), "violated"), ((), "holds")],
)
def test_failed_checkpoint_keeps_the_result(zabcheck, fill_disk, monkeypatch, options, verdict):
    monkeypatch.setattr(bfs, "CHECKPOINT_INTERVAL", 0.0)
    fill_disk("saved")
    command = ("check", TWO_PHASE_COMMIT, "--workers", 1, "--checkpoint", "saved", "--json", "r.json")
    outcome = zabcheck(*command, *options)
    assert outcome.status == 2
    assert outcome.out.startswith(verdict)
    assert "error: cannot write the checkpoint saved" in outcome.err
    assert json.loads(read_output("r.json"))["verdict"] == verdict
    assert list(Path().glob("*saved*")) == []


def test_failed_walk_recording_keeps_the_result(zabcheck, fill_disk):
    fill_disk("walk.jsonl")
    outcome = zabcheck("simulate", TWO_PHASE_COMMIT, "--walks", 1, "--record", "walk.jsonl", "--json", "-")
    assert (outcome.status, json.loads(outcome.out)["verdict"]) == (2, "incomplete")


def test_gate_keeps_a_violation_whose_evidence_cannot_be_written(zabcheck, model_file):
    """The model runs in the check's process, so it can limit the size of that process's files."""
    limit = "import resource\nresource.setrlimit(resource.RLIMIT_FSIZE, (20_000, 20_000))\n"
    model_file(f"{limit}{COUNTER}\n@model.invariant()\ndef small(s):\n    return s.n < 2\n")
    Path("zabcheck.toml").write_text('[[check]]\nmodel = "mine.py"\nexpect = "holds"\n', encoding="ascii")
    outcome = zabcheck("gate", "--jobs", 1, "--json", "-")
    (cell,) = json.loads(outcome.out)["cells"]
    assert (outcome.status, cell["status"]) == (1, "failed")
    assert "small" in cell["reason"]
    assert "cannot write" in cell["reason"]


def test_search_removes_the_partial_checkpoints_of_killed_runs(zabcheck):
    orphans = [Path(".saved.a1b2_c3d.tmp"), Path(".saved.0123abcd.rank1.a1b2_c3d.tmp")]
    others = [Path(".saved.notes.tmp"), Path(".saved2.a1b2_c3d.tmp"), Path("saved.a1b2_c3d.tmp")]
    for path in (*orphans, *others):
        path.write_bytes(b"zabcheck checkpoint 6\n")
    assert zabcheck("check", TWO_PHASE_COMMIT, "--workers", 1, "--checkpoint", "saved").status == 0
    assert sorted(Path().glob("*.tmp")) == sorted(others)
