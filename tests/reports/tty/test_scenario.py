"""Terminal output of a scripted scenario."""

from __future__ import annotations

from dataclasses import replace
from io import StringIO
from typing import Any

import pytest

from tests.reports.conftest import TRACE
from zabcheck.checker.result import ActResult, ClaimResult, ScenarioResult
from zabcheck.reports.tty.console import create_console
from zabcheck.reports.tty.trace import print_scenario

SCENARIO = ScenarioResult(
    name="two-primaries",
    sentence="Two servers deliver different transactions.",
    initial=TRACE.initial,
    acts=(
        ActResult("Nothing has happened.", ()),
        ActResult("s1 is elected, and proposes.", TRACE.steps[:2]),
        ActResult("s2 follows.", TRACE.steps[2:]),
    ),
    stopped="",
    claims=(ClaimResult("s1 leads.", holds=True), ClaimResult("s2 agrees.", holds=False)),
)


def render(scenario: ScenarioResult, width: int = 100) -> str:
    stream = StringIO()
    print_scenario(create_console(stream, width), scenario)
    return stream.getvalue()


def test_prints_remarks_with_their_steps_then_expectations(golden: Any) -> None:
    golden(render(SCENARIO))


def test_prints_reason_for_early_stop(golden: Any) -> None:
    golden(render(replace(SCENARIO, stopped="P1 is false")))


@pytest.mark.parametrize("width", [30, 60, 200])
def test_every_line_fits(width: int) -> None:
    assert all(len(line) <= width for line in render(SCENARIO, width).splitlines())
