"""``zabcheck refine`` as a user meets it."""

from __future__ import annotations

import json
import signal
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

SMALL = ("zab", "--servers", "2", "--epochs", "1")


def test_a_scope_followed_entirely(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    report = tmp_path / "refinement.json"
    outcome = zabcheck("refine", *SMALL, "--json", report)
    assert (outcome.status, outcome.err) == (0, "")
    lines = outcome.out.splitlines()
    assert lines[0] == "holds: zab with --servers 2 --epochs 1 takes only steps that the proved"
    assert lines[2].startswith("  346 steps, ")
    whole = zabcheck("refine", *SMALL, "--verbose").out
    assert "\n  346 steps · 305 states with what the protocol remembers" in whole
    document = json.loads(report.read_text())
    assert (document["verdict"], document["steps"], document["misstep"]) == ("holds", 346, None)
    assert document["taken"]["newleader"] == 6


def test_a_limit(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("refine", *SMALL, "--max-steps", "100")
    assert outcome.status == 3
    assert " ".join(outcome.out.split()).startswith(
        "incomplete: zab with --servers 2 --epochs 1: no forbidden step found, but the limit of 100 steps was reached "
    )


def test_a_wrong_step(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    page, report = tmp_path / "run.html", tmp_path / "refinement.json"
    bug = ("zookeeper", "--release", "fixed", "--bug", "ZOOKEEPER-4646", "--property", "AckDurability")
    outcome = zabcheck(*("refine", *bug, "--counterexample", "--html", page, "--json", report, "--diagram"))
    assert (outcome.status, outcome.err) == (1, "")
    assert outcome.out.startswith("violated: ZooKeeper with ZOOKEEPER-4646 ")
    assert " takes a step that the proved protocol does not allow: " in " ".join(outcome.out.split())
    assert "\n   ^  here it goes wrong: " in outcome.out
    assert "before it has the epoch" in page.read_text()
    misstep = json.loads(report.read_text())["misstep"]
    assert misstep["step"] == "learner_continue_sync(3)"
    assert len(misstep["trace"]["steps"]) == 27


def test_a_single_run_decides_nothing(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("refine", *SMALL, "--variant", "messages-survive", "--counterexample", "--quiet")
    assert outcome.status == 3
    assert "only one run was followed" in outcome.out


def test_no_run_to_follow(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("refine", *SMALL, "--counterexample", "--quiet")
    assert (outcome.status, outcome.out) == (3, "")
    assert outcome.err == "zabcheck: no property was seen violated, so there is no run to follow\n"


@pytest.mark.slow
def test_an_interrupted_refinement_is_incomplete(start: Callable[..., Any]) -> None:
    process = start("refine", "zookeeper")
    assert process.stderr.readline().startswith("5")
    process.send_signal(signal.SIGINT)
    out, err = process.communicate()
    assert process.returncode == 3
    assert out.startswith("incomplete: ZooKeeper 3.9.4: no forbidden step found, but it was interrupted\n")
    assert "Traceback" not in err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((), "the following arguments are required: MODEL (see zabcheck refine --help)"),
        (("tests/model/two_phase_commit.py",), "model two-phase-commit refines nothing"),
        ((*SMALL, "--max-steps", "0"), "--max-steps: expected a whole number, at least 1"),
        ((*SMALL, "--variant", "x"), "model zab has no variant x"),
        (
            ("zab", "--servers", "4", "--variant", "half-is-a-quorum", "--max-edges"),
            "unknown option --max-edges",
        ),
    ],
)
def test_mistakes(zabcheck: Callable[..., Any], arguments: tuple[str, ...], message: str) -> None:
    outcome = zabcheck("refine", *arguments)
    assert (outcome.status, outcome.out) == (2, "")
    assert outcome.err.startswith(f"zabcheck: {message}")
    assert outcome.err.count("\n") == 1
