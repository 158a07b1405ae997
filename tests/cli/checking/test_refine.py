"""``zabcheck refine``: verdicts, limits and errors."""

from __future__ import annotations

import html
import json
import signal
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from pathlib import Path

SMALL = ("zab", "--servers", "2", "--epochs", "1")


@pytest.mark.slow
def test_small_scope_refines_abstract_zab(zabcheck, tmp_path: Path, golden_output) -> None:
    report = tmp_path / "refinement.json"
    outcome = zabcheck("refine", *SMALL, "--json", report)
    assert (outcome.status, outcome.err) == (0, "")
    golden_output(outcome)
    golden_output(zabcheck("refine", *SMALL, "--verbose"))
    document = json.loads(report.read_text())
    assert (document["verdict"], document["steps"], document["misstep"]) == ("holds", 346, None)
    assert document["taken"]["newleader"] == 6


@pytest.mark.slow
def test_step_limit_makes_verdict_incomplete(zabcheck, golden_output) -> None:
    outcome = zabcheck("refine", *SMALL, "--max-steps", "100")
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.slow
def test_reports_step_that_the_protocol_forbids(zabcheck, tmp_path: Path, golden_output, golden) -> None:
    page, report = tmp_path / "run.html", tmp_path / "refinement.json"
    bug = ("zookeeper", "--release", "fixed", "--bug", "ZOOKEEPER-4646", "--property", "AckDurability")
    outcome = zabcheck(*("refine", *bug, "--counterexample", "--html", page, "--json", report, "--diagram"))
    assert (outcome.status, outcome.err) == (1, "")
    golden_output(outcome)
    misstep = json.loads(report.read_text())["misstep"]
    golden(misstep["plain"])
    assert misstep["plain"] in html.unescape(page.read_text())
    assert misstep["step"] == "learner_continue_sync(1)"
    assert len(misstep["trace"]["steps"]) == 27


@pytest.mark.slow
def test_single_conforming_run_is_inconclusive(zabcheck, golden_output) -> None:
    outcome = zabcheck("refine", *SMALL, "--variant", "messages-survive", "--counterexample", "--quiet")
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.slow
def test_counterexample_option_without_a_violation_is_inconclusive(zabcheck, golden_output) -> None:
    outcome = zabcheck("refine", *SMALL, "--counterexample", "--quiet")
    assert (outcome.status, outcome.out) == (3, "")
    golden_output(outcome)


@pytest.mark.slow
def test_an_interrupted_refinement_is_incomplete(zabcheck, monkeypatch, golden) -> None:
    signals = [signal.SIGINT]

    def interrupt_once(_reporter, progress):
        if signals and progress.distinct_states > 1:
            signal.raise_signal(signals.pop())

    monkeypatch.setattr("zabcheck.reports.tty.progress.LogReporter.__call__", interrupt_once)
    outcome = zabcheck("refine", "failover", "--election", "abstract", "--crashes", 2, "--transactions", 2)
    assert outcome.status == 3
    golden(outcome.out.splitlines()[0])
    assert "no forbidden step found, but the search was interrupted" in " ".join(outcome.out.split())
    assert "Traceback" not in outcome.err


@pytest.mark.parametrize(
    "arguments",
    [
        "",
        "tests/model/two_phase_commit.py",
        "zab --servers 2 --epochs 1 --max-steps 0",
        "zab --servers 2 --epochs 1 --variant x",
        "zab --servers 4 --variant half-is-a-quorum --max-edges",
    ],
)
def test_rejects_bad_arguments(zabcheck, golden_error, arguments: str) -> None:
    golden_error(zabcheck("refine", *arguments.split()))
