"""The regression tests that ``--write-test`` generates."""

from __future__ import annotations

import ast
import dataclasses
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.model.two_phase_commit import Scope, model
from zabcheck import __version__
from zabcheck.checker import Options, check
from zabcheck.reports.regression_test import format_string_literal, generate_regression_test

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker import CheckResult


@pytest.fixture(scope="module")
def violated() -> CheckResult:
    return check(model, Scope(), variant="hasty")


def get_assertion(result: CheckResult) -> str:
    return (generate_regression_test(result, "zab") or "").splitlines()[-1].strip()


@pytest.mark.slow
def test_expects_injected_defect_and_forbids_discovered_one(violated: CheckResult) -> None:
    assert get_assertion(violated) == 'check.along(*STEPS, search=True).violates("consistent")'
    found = dataclasses.replace(violated, variants=())
    assert get_assertion(found) == 'check.along(*STEPS, search=True).keeps("consistent")'


@pytest.mark.slow
def test_the_header_has_both_versions(violated, golden):
    header = ast.get_docstring(ast.parse(generate_regression_test(violated, "zab")))
    golden(header.replace(__version__, "<version>"))


def test_the_search_keeps_symmetry_reduction(violated):
    assert "symmetry" not in generate_regression_test(violated, "zab")
    assert "symmetry=True," in generate_regression_test(
        dataclasses.replace(violated, symmetric_states=9), "zab"
    )


def test_unreached_goal_asserts_reaches() -> None:
    result = check(model, Scope(rms=1), Options(properties=("all_committed",)))
    assert generate_regression_test(result, "zab") is None
    unreached = dataclasses.replace(
        result,
        verdict="violated",
        properties={
            "all_committed": dataclasses.replace(result.properties["all_committed"], verdict="unreached")
        },
    )
    assert get_assertion(unreached) == 'check.reaches("all_committed")'


def test_liveness_violation_searches_instead_of_replaying(violated: CheckResult) -> None:
    assert violated.counterexample
    lasso = dataclasses.replace(violated.counterexample, since=1, cycle_from=2)
    result = dataclasses.replace(violated, counterexample=lasso)
    assert get_assertion(result) == 'check.violated_by("consistent")'
    assert get_assertion(dataclasses.replace(result, variants=())) == "check.holds()"


HOSTILE = 'a"""b\'\n\x1b[31m\u202e\\'


def test_untrusted_text_stays_inside_string_literals(violated: CheckResult, tmp_path: Path) -> None:
    assert violated.counterexample
    steps = tuple(
        dataclasses.replace(step, transition=HOSTILE, arguments={"x": HOSTILE})
        for step in violated.counterexample.steps
    )
    result = dataclasses.replace(
        violated,
        variants=(HOSTILE, "y"),
        counterexample=dataclasses.replace(violated.counterexample, steps=steps),
        properties={
            "consistent": dataclasses.replace(violated.properties["consistent"], sentence=HOSTILE * 40)
        },
    )
    source = generate_regression_test(result, HOSTILE) or ""
    assert "\x1b" not in source
    assert "\u202e" not in source
    body = ast.parse(source).body
    assert [type(node).__name__ for node in body] == ["Expr", "Assign", "FunctionDef"]


@pytest.mark.parametrize("text", ["plain", 'say "no"', "it's", HOSTILE, ""])
def test_string_literal_round_trips(text: str) -> None:
    assert ast.literal_eval(format_string_literal(text)) == text


@pytest.mark.slow
def test_generated_file_passes_ruff(violated: CheckResult, tmp_path: Path) -> None:
    pytest.importorskip("ruff", reason="ruff is not installed")
    path = tmp_path / "test_written.py"
    assert violated.counterexample
    without_steps = dataclasses.replace(violated.counterexample, steps=())
    for result in (
        violated,
        dataclasses.replace(violated, variants=("one", "two")),
        dataclasses.replace(violated, counterexample=without_steps),
    ):
        path.write_text(generate_regression_test(result, "zab", initial=1) or "", encoding="utf-8")
        for arguments in (["check", "--isolated"], ["format", "--isolated", "--check"]):
            subprocess.run([sys.executable, "-m", "ruff", *arguments, str(path)], check=True)
