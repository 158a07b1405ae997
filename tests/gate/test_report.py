"""The details of a gate's CI test cases."""

from pathlib import Path

import pytest

from zabcheck.gate.matrix import Expectation, GateCheck
from zabcheck.gate.report import GateReport
from zabcheck.reports.commands.gate import GateResult


@pytest.mark.parametrize(
    ("result", "details"),
    [
        (GateResult("passed", "holds", bounds={"servers": 2}), ["Bounds: --servers 2"]),
        (GateResult("failed", "holds", bounds={"servers": 2}), ["zabcheck check zab", "Evidence: "]),
        (
            GateResult("failed", "violated", explanation="Two leaders.", command="zabcheck replay run.json"),
            ["Two leaders.", "zabcheck replay run.json", "Evidence: "],
        ),
    ],
    ids=["passed", "failed", "explained"],
)
def test_case_shows_the_bounds_of_a_pass_and_how_to_reproduce_a_failure(result, details):
    check = GateCheck(("check", "zab"), Expectation("holds"), line=1)
    (case,) = GateReport(Path("zabcheck.toml"), Path("evidence"), [(check, result)]).suite.cases
    paragraphs = case.details.split("\n\n")
    assert all(text in paragraph for text, paragraph in zip(details, paragraphs, strict=True))
