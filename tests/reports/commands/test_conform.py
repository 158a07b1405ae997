"""The summaries of ``zabcheck conform``, rendered from synthetic results so that no server is needed."""

import io
from dataclasses import replace

import pytest

from zabcheck.conformance.result import ConformanceResult
from zabcheck.reports.commands.conform import summarize_conformance
from zabcheck.reports.tty.console import create_console
from zabcheck.reports.tty.summary import print_summary

CONFORMING = ConformanceResult(
    "Apache ZooKeeper 3.8.0", asked=3, runs=3, steps=300, taken={"crash": 4, "heal": 0}, untried=()
)
CASES = {
    "conforming": (CONFORMING, "conforms"),
    "drawn again": (replace(CONFORMING, idle_steps=41, redrawn=("a learner refuses a gap",) * 2), "conforms"),
    "interrupted": (replace(CONFORMING, runs=1, is_interrupted=True), "incomplete"),
    "flaky": (replace(CONFORMING, unsteady=("seed 1: server 2 exited",)), "incomplete"),
    "host failure": (replace(CONFORMING, runs=2, failed=("no space left in /data",)), "incomplete"),
}


@pytest.mark.parametrize(("result", "verdict"), CASES.values(), ids=CASES)
def test_summary(result, verdict, golden):
    summary, output = summarize_conformance(result), io.StringIO()
    assert summary.verdict == verdict
    print_summary(create_console(output, 80), summary)
    golden(output.getvalue())
