"""``zabcheck prove``: subsets, mutants, solver limits and SMT-LIB export."""

from __future__ import annotations

import json
import re
import signal
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest
import z3

from tests.checker.proof import lamp
from tests.cli.masking import mask_measurements
from zabcheck.checker.proof import prover
from zabcheck.checker.proof.result import ObligationResult, ProofResult
from zabcheck.model.abstract import THEORY

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


@pytest.mark.slow
def test_verbose_lists_the_selected_stages(zabcheck, golden) -> None:
    outcome = zabcheck("prove", "--obligation", "crash", "--obligation", "P1s", "--verbose")
    assert (outcome.status, outcome.err) == (0, "")
    golden(mask_solver_details(outcome.out))


def mask_solver_details(text: str) -> str:
    """Mask the timings, the padding that aligns them, and the version of z3."""
    return re.sub(r" +<time>", " <time>", mask_measurements(text)).replace(
        z3.get_version_string(), "<version>"
    )


@pytest.mark.slow
@pytest.mark.parametrize("options", ["", "--servers 3", "--mutant early-proposals"])
def test_a_subset_does_not_claim_the_theorem(zabcheck, tmp_path: Path, golden_output, options: str) -> None:
    report = tmp_path / "proof.json"
    outcome = zabcheck("prove", "--obligation", "safety/P1s", *options.split(), "--quiet", "--json", report)
    assert outcome.status == 0
    golden_output(outcome)
    document = json.loads(report.read_text())
    assert [document[key] for key in ("verdict", "subset", "selected", "total")] == ["proved", True, 1, 810]
    assert [guarantee["proved"] for guarantee in document["guarantees"]] == [False, False]


def test_only_the_whole_proof_claims_the_guarantees(zabcheck, tmp_path: Path, monkeypatch, golden) -> None:
    """The solver is replaced, so this tests the report only."""
    judged = tuple(
        ObligationResult("safety", claim.name, claim.sentence, "proved") for claim in THEORY.safety
    )
    result = ProofResult(THEORY.name, THEORY.sentence, judged, len(judged), 0.0)
    monkeypatch.setattr("zabcheck.checker.proof.prover.prove", lambda *_: result)
    report = tmp_path / "proof.json"

    def list_proved() -> list[bool]:
        return [guarantee["proved"] for guarantee in json.loads(report.read_text())["guarantees"]]

    golden(zabcheck("prove", "--json", report).out)
    assert list_proved() == [True, True]
    result = replace(result, judged=(replace(judged[0], verdict="unknown"), *judged[1:]))
    assert "CommittedSurvives" not in zabcheck("prove", "--json", report).out
    assert list_proved() == [False, False]


@pytest.mark.slow
def test_selecting_every_obligation_is_the_whole_proof(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, golden
) -> None:
    monkeypatch.setattr("zabcheck.model.abstract.THEORY", lamp.THEORY)
    report = tmp_path / "proof.json"
    names = [f"--obligation={name}" for name in ("initial-state", "light", "darken", "safety", "no-gap")]
    outcome = zabcheck("prove", *names, "--quiet", "--json", report)
    assert outcome.status == 0
    golden(outcome.out)
    document = json.loads(report.read_text())
    assert (document["subset"], document["selected"]) == (False, 8)


@pytest.mark.slow
def test_an_exhausted_budget_suggests_a_next_step(zabcheck, monkeypatch, golden) -> None:
    monkeypatch.setattr(prover, "SolverLimits", partial(prover.SolverLimits, rlimit=100))
    outcome = zabcheck("prove", "--obligation", "safety/P1s")
    assert outcome.status == 3
    golden(mask_solver_details(outcome.out))
    assert zabcheck("prove", "--obligation", "safety/P1s", "--obligation-seconds", "600").status == 0


@pytest.mark.slow
def test_mutant_is_refuted_with_counterexample_and_run(
    zabcheck: Callable[..., Any], tmp_path: Path, golden
) -> None:
    report = tmp_path / "proof.json"
    outcome = zabcheck(
        "prove",
        "--mutant",
        "truncated-still-counts",
        "--obligation",
        "truncate",
        "--json",
        report,
        "--verbose",
    )
    assert outcome.status == 1
    # Only these lines are compared, because z3 chooses the rest of the counterexample.
    _, _, counterexample, run = outcome.out.split("\n\n")
    golden(counterexample[: counterexample.index("  server A ")])
    golden("\n".join(run.splitlines()[-2:]))
    assert "· -log {1.1} ·" in outcome.out
    assert all(len(line) <= 80 for line in outcome.out.splitlines())
    document = json.loads(report.read_text())
    assert (document["verdict"], document["mutant"]) == ("refuted", "truncated-still-counts")
    assert document["counterexample"]["false_for"] == ["n = A", "a = 1", "t = 1.1"]
    assert document["counterexample"]["size"] == {"server": 1, "quorum": 1, "epoch": 2, "txn": 1}
    assert document["run"]["violated"] == ["Durability"]


@pytest.mark.slow
def test_unknown_is_not_proved(zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(z3.Solver, "check", lambda _: z3.unknown)
    monkeypatch.setattr(z3.Solver, "reason_unknown", lambda _: "timeout")
    outcome = zabcheck("prove", "--obligation", "safety", "--json", "-")
    assert (outcome.status, outcome.err) == (3, "")
    assert json.loads(outcome.out)["unknown"] == 11


@pytest.mark.slow
def test_an_interrupted_proof_is_unknown(start: Callable[..., Any]) -> None:
    process = start("prove", "--verbose")
    assert process.stdout.readline().startswith("  initial state")
    process.send_signal(signal.SIGINT)
    out, err = process.communicate()
    assert process.returncode == 3
    assert "\nunknown: safety of abstract Zab for any number of " in out
    assert re.search(r"Undecided: .* more \(interrupted\)", " ".join(out.split()))
    assert "Traceback" not in err


@pytest.mark.slow
def test_smtlib_writes_one_file_per_obligation(
    zabcheck, tmp_path: Path, golden_output, golden_error, golden
) -> None:
    folder = tmp_path / "smt"
    outcome = zabcheck("prove", "--smtlib", folder, "--obligation", "safety")
    assert outcome.status == 0
    golden_output(outcome)
    assert len(list(folder.iterdir())) == 11
    (text,) = (path.read_text() for path in folder.iterdir() if path.name.endswith("-P1s.smt2"))
    golden(text.splitlines()[0])
    assert text.rstrip().endswith("(check-sat)")
    golden_error(zabcheck("prove", "--smtlib", folder))


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    ["--mutant epoch-frist", "--obligation x", "--servers 0", "--smtlib /dev/null --obligation safety"],
)
def test_rejects_bad_arguments(zabcheck, golden_error, arguments: str) -> None:
    golden_error(zabcheck("prove", *arguments.split()))


def test_lists_mutants(zabcheck, golden_output) -> None:
    outcome = zabcheck("prove", "--mutants")
    assert outcome.status == 0
    golden_output(outcome)
