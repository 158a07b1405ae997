"""A gate shows the guarantees that a recording leaves unchecked, and can require them."""

from __future__ import annotations

import json
import zipfile
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree as ET

import pytest

from tests.traces.outages import save, serving
from tests.traces.rules.test_logged_digests import ONE, mismatch
from zabcheck.cli.main import main
from zabcheck.gate.expectation import parse_expectation
from zabcheck.testing.recording_fixture import RecordingFixture
from zabcheck.traces.results.status import Problem, ProblemKind
from zabcheck.traces.rule_engine import build_unfinished_outcome

ROOT = Path(__file__).parents[2]
BOTH = "(unchecked: CommittedSurvives, UncommittedDiscarded)"
OPEN = "not decidable"
KIND_BY_STATUS = {
    "inconclusive": ProblemKind.UNANSWERED_PROBES,
    "outage": ProblemKind.NOT_SERVING,
    "data loss": ProblemKind.ONLY_COPY,
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    """The current directory, with the recording of a failover after all but its logs went missing."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    with zipfile.ZipFile(ROOT / "src/zabcheck/recordings/discarded-write.zip") as archive:
        archive.extractall("logs", [name for name in archive.namelist() if name.endswith((".log", ".cfg"))])


def run_gate(recording, expect, *options):
    text = f'[[validate]]\nrecordings = "{recording}"\nexpect = "{expect}"\n'
    Path("zabcheck.toml").write_text(text, encoding="utf-8")
    status = main(["gate", "--json", "gate.json", "--junit", "gate.xml", *options])
    (cell,) = json.loads(Path("gate.json").read_bytes())["cells"]
    return status, cell, ET.parse("gate.xml").getroot()  # noqa: S314 - written just now


@pytest.mark.slow
@pytest.mark.usefixtures("project")
def test_logs_alone_are_healthy_with_unchecked_guarantees_and_do_not_hold(capsys):
    for is_cached in (False, True):
        status, cell, junit = run_gate(
            "logs", "healthy", "--markdown", "a.md", "--sarif", "a.sarif", "--github"
        )
        out, err = capsys.readouterr()
        assert (status, cell["status"], cell["unchecked"], cell["vacuous"]) == (
            0,
            "passed",
            ["P1s", "P2"],
            [],
        )
        assert out.startswith("gate passed: 1 passed (1 with unchecked guarantees)\n")
        assert f"{BOTH}{' (cached)' * is_cached}\n  Not checked: CommittedSurvives (" in out
        assert [junit.get(count) for count in ("tests", "skipped", "errors")] == ["1", "0", "0"]
        assert BOTH in junit.findtext("testsuite/system-out")
        assert BOTH in Path("a.md").read_text(encoding="utf-8")
        (warning,) = json.loads(Path("a.sarif").read_bytes())["runs"][0]["results"]
        assert (warning["level"], BOTH in warning["message"]["text"]) == ("warning", True)
        assert any(line.startswith("::warning") and BOTH in line for line in err.splitlines())
    status, cell, junit = run_gate("logs", "holds")
    assert (status, cell["status"], cell["unchecked"]) == (3, "undecided", ["P1s", "P2"])
    assert f"both guarantees hold {BOTH}" in capsys.readouterr().out
    assert BOTH in junit.find("testsuite/testcase/error").get("message")


@pytest.mark.slow
@pytest.mark.usefixtures("project")
def test_an_outage_with_undecided_safety_is_inconclusive_and_not_cached(capsys):
    for _ in range(2):
        status, _, _ = run_gate(ROOT / "src/zabcheck/recordings/lost-volume.zip", "conforms")
        assert (status, "(cached)" in capsys.readouterr().out) == (3, False)


@pytest.mark.slow
@pytest.mark.usefixtures("project")
def test_failover_with_logs_and_disks_holds(capsys):
    status, cell, junit = run_gate(ROOT / "tests/data/recordings/trunc-then-snap.tar.gz", "holds")
    assert (status, cell["unchecked"], junit.find("testsuite/system-out")) == (0, [], None)
    assert capsys.readouterr().out.startswith("gate passed: 1 passed\n")


@pytest.mark.parametrize(
    ("status", "properties", "unchecked", "statuses"),
    [
        ("healthy", {"P1s": "holds", "P2": "holds"}, [], ("passed", "passed", "passed")),
        ("healthy", {"P1s": OPEN, "P2": "holds"}, ["P1s"], ("undecided", "passed", "passed")),
        ("healthy", {"P1s": "holds", "P2": OPEN}, ["P2"], ("undecided", "passed", "passed")),
        ("healthy", {"Refinement": "holds"}, [], ("undecided", "passed", "passed")),  # a step log
        ("inconclusive", {"P1s": "holds", "P2": "holds"}, [], ("undecided", "undecided", "passed")),
        ("outage", {"P1s": "holds", "P2": OPEN}, ["P2"], ("failed", "failed", "passed")),
        ("data loss", {"P1s": OPEN, "P2": OPEN}, [], ("failed", "failed", "failed")),
    ],
)
def test_only_holds_requires_the_guarantees(status, properties, unchecked, statuses):
    kind = KIND_BY_STATUS.get(status)
    outcome = replace(
        build_unfinished_outcome(""),
        verdict="conforms",
        inconclusive_reason=None,
        problems=(Problem(kind),) if kind else (),
        properties=[
            SimpleNamespace(property=SimpleNamespace(name=n), verdict=v) for n, v in properties.items()
        ],
    )
    assert outcome.status == status
    result = {
        "status": status,
        "safety": outcome.safety,
        "verdict": outcome.verdict,
        "headline": "",
        "reason": "",
        "properties": properties,
    }
    expectations = (parse_expectation("validate", form) for form in ("holds", "healthy", "conforms"))
    assert tuple(each.evaluate(result)[0] for each in expectations) == statuses
    assert [each.property.name for each in outcome.open_guarantees] == unchecked


@pytest.mark.slow
@pytest.mark.usefixtures("project")
def test_suspected_divergence_does_not_conform():
    log = (logs := serving(ONE + 1))[1]
    log.lines.clear()
    mismatch(log, ONE + 5, is_in_snapshot=True)
    status, cell, _ = run_gate(save(logs, Path("suspect")), "conforms")
    assert (status, cell["status"]) == (3, "undecided")
    with pytest.raises(pytest.fail.Exception, match="digest mismatch"):
        RecordingFixture(Path("suspect"), {}).conforms()
