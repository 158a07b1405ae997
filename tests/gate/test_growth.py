"""The gate's reports take linear work: calls and Python lines executed, which do not depend on machine load."""

import gc
import sys
from pathlib import Path

import pytest

from zabcheck.cli.main import main
from zabcheck.gate.runner import NOT_RUN, GateRunner
from zabcheck.reports.commands.gate import GateResult

pytestmark = pytest.mark.slow

SIZE = 12
OUTPUTS = ["--github", *(f"--{name}=report.{name}" for name in ("json", "junit", "sarif", "markdown"))]
FAILED = GateResult(
    "failed",
    "Safe is violated",
    evidence={"README.txt": "Safe is violated", "picture.svg": '<svg class="diagram"/>'},
    explanation="Safe is violated",
    command="zabcheck check model.py",
)


def run_gate(monkeypatch, size, result, *options):
    """Run a gate whose checks all have ``result``, and return the work after the last check."""
    work = 0

    def on_line(*_):
        nonlocal work
        work += 1
        return on_line

    def on_call(frame, *_):
        on_line()
        return on_line if "/zabcheck/" in frame.f_code.co_filename else None

    def run(_, checks, __):
        sys.settrace(on_call)
        return [result] * len(checks)

    # A table for each check, so that the gate file grows too.
    tables = (f'[[check]]\nmodel = "m{number:02}.py"\nexpect = "holds"\n' for number in range(size))
    Path("zabcheck.toml").write_text("".join(tables))
    monkeypatch.setattr(GateRunner, "run", run)
    previous = sys.gettrace()
    gc.disable()  # a collection would run, and count, the finalizers of earlier tests' objects
    try:
        status = main(["gate", *options])
    finally:
        sys.settrace(previous)
        gc.enable()
    assert status == {"undecided": 3, "failed": 1, "passed": 0}[result.status]
    return work


@pytest.mark.parametrize(
    "result", [NOT_RUN, FAILED, GateResult("passed", "holds", vacuous=["Safe"])], ids=lambda r: r.status
)
def test_each_further_check_costs_the_same(result, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run_gate(monkeypatch, SIZE, result, *OUTPUTS)  # imports the renderers
    small, medium, large = (run_gate(monkeypatch, n * SIZE, result, *OUTPUTS) for n in (1, 2, 3))
    assert 0 < large - medium <= 1.005 * (medium - small)


def test_the_summary_counts_most_interrupted_checks(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    run_gate(monkeypatch, 13, NOT_RUN)
    summary = capsys.readouterr().out
    assert summary.count("Rerun:") == 10
    assert "? 3 more checks: the gate was interrupted" in summary
    run_gate(monkeypatch, 13, NOT_RUN, "--verbose")
    assert capsys.readouterr().out.count("Rerun:") == 13
