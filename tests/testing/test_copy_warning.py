"""Every interface names the shared object of a model that relies on copying, and keeps a violation."""

from __future__ import annotations

import html
import json
import subprocess
import sys
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

import zabcheck
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.cli.main import main
from zabcheck.explorer.model_endpoints import ModelEndpoints
from zabcheck.model_loader import load_model

SOURCE = """\
from dataclasses import dataclass
from zabcheck.checker import Model, option, require

@dataclass(frozen=True)
class Scope:
    limit: int = option(2, "the largest allowed sum")

@dataclass
class Node:
    x: int = 0

@dataclass
class State:
    scope: Scope
    a: Node
    b: Node

model = Model("shares", "a model that relies on copying", Scope)
model.initial(lambda scope: State(scope, Node(), Node()))

@model.transition()
def share(s):
    require(s.a.x == 0)
    s.b = s.a

@model.transition()
def write(s):
    s.a.x = min(s.a.x + 1, 2)

@model.invariant()
def bounded(s):
    return s.a.x + s.b.x <= s.scope.limit

spec = Model("spec", "a flag that is set", Scope)
spec.initial(lambda scope: Node())
spec.transition(name="raise_flag")(lambda s: setattr(s, "x", 1))

@model.refines(spec)
def flag(s, scope):
    return Node(min(s.a.x, 1))
"""
WARNING = "shares.py:24: 'a' and 'b' are the same object, and write() modifies it at "
VALIDATE = ["validate", "steps.jsonl", "--model", "shares.py"]
# The command, its verdict and its exit status.
COMMANDS = [
    (["check", "shares.py"], "incomplete", 3),
    (["check", "shares.py", "--limit", "1"], "violated", 1),
    (["check", "shares.py", "--limit", "2..3"], "incomplete", 3),
    (["simulate", "shares.py", "--walks", "20"], "incomplete", 3),
    (["refine", "shares.py"], "incomplete", 3),
    (VALIDATE, "inconclusive", 3),
    ([*VALIDATE, "--limit", "1"], "violates", 1),
]


@pytest.fixture(autouse=True)
def _write_model(tmp_path, monkeypatch, cross_checked):
    monkeypatch.chdir(tmp_path)
    Path("shares.py").write_text(SOURCE)
    Path("steps.jsonl").write_text(
        "".join(f'{{"action": "{name}"}}\n' for name in ("share", "write", "write"))
    )


def count_warnings(text):
    return " ".join(text.split()).count(WARNING)


@pytest.mark.slow
@pytest.mark.parametrize(("command", "verdict", "status"), COMMANDS)
def test_command_names_the_shared_object_at_each_verbosity(capsys, command, verdict, status):
    for options in ([], ["--verbose"], ["--quiet"]):
        assert main([*command, *options]) == status
        out, err = capsys.readouterr()
        is_count_only = "2..3" in command and options == ["--quiet"]
        assert count_warnings(out + err) >= 1 or is_count_only
    assert out.startswith(f"{verdict}: ")
    assert out.count("\n") == 1


@pytest.mark.slow
@pytest.mark.parametrize(("command", "verdict", "status"), COMMANDS)
def test_json_lists_the_warning_under_assumptions(capfd, command, verdict, status):
    assert main([*command, "--quiet", "--json", "-"]) == status
    document = json.loads(capfd.readouterr().out)
    for result in [row["result"] for row in document.get("results", ())] or [document]:
        assert list(map(count_warnings, result["assumptions"])) == [1]


@pytest.mark.slow
@pytest.mark.parametrize("command", [["check", "shares.py"], VALIDATE])
def test_evidence_of_a_violation_has_the_warning(command):
    assert main([*command, "--limit", "1", "--evidence", "evidence"]) == 1
    for name in ("README.txt", "page.html"):
        assert count_warnings(html.unescape(Path("evidence", name).read_text())) >= 1


def run_with_ci_reports(command, capsys):
    """Return the exit status, the output and the location of the warning, after checking that each report has it."""
    status = main(
        [*command, "--junit", "junit.xml", "--sarif", "out.sarif", "--markdown", "out.md", "--github"]
    )
    out, err = capsys.readouterr()
    assert count_warnings(Path("junit.xml").read_text()) >= 1
    assert count_warnings(Path("out.md").read_text().replace("\\", "")) >= 1
    assert any(line.startswith("::warning ") and count_warnings(line) for line in err.splitlines())
    results = json.loads(Path("out.sarif").read_text())["runs"][0]["results"]
    return status, out, [r["locations"][0]["physicalLocation"] for r in results if r["level"] == "warning"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "limit", "expected"),
    [
        (["check", "shares.py"], "2", 3),
        (["check", "shares.py"], "1", 1),
        (VALIDATE, "2", 3),
        (VALIDATE, "1", 1),
    ],
)
def test_ci_reports_locate_the_warning(capsys, command, limit, expected):
    status, _, [location] = run_with_ci_reports([*command, "--limit", limit], capsys)
    assert (status, location["region"]["startLine"]) == (expected, 24)
    assert location["artifactLocation"]["uri"].endswith("shares.py")


@pytest.mark.slow
def test_gate_shows_the_warning_in_every_run(capsys):
    Path("zabcheck.toml").write_text(
        '[[check]]\nmodel = "shares.py"\nlimit = [1, 2]\nexpect = "holds"\n'
        '[[validate]]\nrecordings = "steps.jsonl"\nmodel = "shares.py"\nexpect = "conforms"\n'
    )
    status, out, locations = run_with_ci_reports(["gate", "--json", "gate.json"], capsys)
    # It is the reason of two checks, and a warning on the violation.
    assert (status, count_warnings(out), len(locations)) == (1, 3, 3)
    cells = json.loads(Path("gate.json").read_text())["cells"]
    assert [count_warnings(*cell["assumptions"]) for cell in cells] == [1, 1, 1]
    assert main(["gate", "--quiet"]) == 1
    out, err = capsys.readouterr()
    assert (out, count_warnings(err)) == (
        "gate failed: 1 failed, 2 inconclusive, 0 passed\n",
        1,
    )


@pytest.mark.slow
def test_result_replays_and_a_repeated_search_is_inconclusive(capsys):
    assert main(["check", "shares.py", "--limit", "1", "--json", "result.json"]) == 1
    assert main(["replay", "result.json", "--model", "shares.py"]) == 1
    Path("shares.py").write_text(SOURCE.replace("<= s.scope.limit", "<= 1 + s.scope.limit"))
    capsys.readouterr()
    assert main(["replay", "result.json", "--model", "shares.py", "--quiet"]) == 3
    assert count_warnings("".join(capsys.readouterr())) == 1


@pytest.mark.slow
def test_pytest_names_the_shared_object_in_its_failures():
    assert main(["check", "shares.py", "--limit", "1", "--write-test", "test_generated.py"]) == 1
    Path("test_model.py").write_text(
        "import pytest\n"
        "def test_holds(zabcheck): zabcheck('shares.py').holds()\n"
        "@pytest.mark.recordings('steps.jsonl', model='shares.py')\n"
        "def test_conforms(recording): recording.conforms()\n"
    )
    command = [sys.executable, "-m", "pytest", "-q", "-W", "error", "--junit-xml", "junit.xml"]
    out = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    # The generated test asserts that the violation is gone.
    assert "3 failed" in out
    assert "after step 2, " in out
    _, *failures = ET.parse("junit.xml").findall(".//failure")  # noqa: S314 - our own output
    assert [count_warnings(failure.text) >= 1 for failure in failures] == [True, True]


@pytest.mark.slow
def test_api_returns_the_warning_as_data():
    for result in (zabcheck.check("shares.py"), zabcheck.validate("steps.jsonl", model="shares.py")):
        assert result.copy_warning.where.endswith("shares.py:24")
        assert result.assumptions == (str(result.copy_warning),)


def test_search_of_the_explorer_warns():
    model = load_model("shares.py")
    endpoints = ModelEndpoints(Explorer(model, model.scope(limit=1)), "shares")
    response = endpoints.dispatch("seek", {"root": 0, "path": [], "property": "bounded"})
    assert (response["steps"], count_warnings(*response["assumptions"])) == (["write()", "write()"], 1)
