"""``zabcheck prove`` as a user meets it."""

from __future__ import annotations

import json
import signal
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest
import z3

from tests.checker.proof import lamp
from zabcheck.checker.proof import prover

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


def test_some_obligations(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("prove", "--obligation", "crash", "--obligation", "P1s", "--verbose")
    assert (outcome.status, outcome.err) == (0, "")
    lines = outcome.out.splitlines()
    assert lines[0].startswith("  crash                     44 of 44  proved ")
    assert lines[1].startswith("  safety                     1 of 1   proved ")
    assert lines[3] == "proved: 45 of 810 obligations (a subset; this does not prove the theorem)"
    assert lines[4].startswith("  45 of 45 obligations proved · not asked for: 765 · ")


@pytest.mark.parametrize(
    ("options", "detail"),
    [
        ((), ""),
        (("--servers", "3"), ", but only in ensembles of at most 3 servers"),
        (("--mutant", "early-proposals"), " of zab with early-proposals"),
    ],
)
def test_a_subset_does_not_claim_the_theorem(
    zabcheck: Callable[..., Any], tmp_path: Path, options: tuple[str, ...], detail: str
) -> None:
    report = tmp_path / "proof.json"
    outcome = zabcheck("prove", "--obligation", "safety/P1s", *options, "--quiet", "--json", report)
    assert outcome.status == 0
    assert (
        outcome.out == f"proved: 1 of 810 obligations{detail} (a subset; this does not prove the theorem)\n"
    )
    document = json.loads(report.read_text())
    assert [document[key] for key in ("verdict", "subset", "selected", "total")] == ["proved", True, 1, 810]


def test_selecting_every_obligation_is_the_whole_proof(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("zabcheck.model.abstract.THEORY", lamp.THEORY)
    report = tmp_path / "proof.json"
    names = [f"--obligation={name}" for name in ("initial-state", "light", "darken", "safety", "no-gap")]
    outcome = zabcheck("prove", *names, "--quiet", "--json", report)
    assert (outcome.status, outcome.out) == (0, "proved: Lamps in a row\n")
    document = json.loads(report.read_text())
    assert (document["subset"], document["selected"]) == (False, 8)


def test_an_exhausted_budget_suggests_a_next_step(
    zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(prover, "SolverLimits", partial(prover.SolverLimits, rlimit=100))
    outcome = zabcheck("prove", "--obligation", "safety/P1s")
    text = " ".join(outcome.out.split())
    assert outcome.status == 3
    assert text.startswith("unknown: Zab for any number of ")
    assert "(a subset: 1 of 810 obligations selected) unknown (resource limit): safety/P1s Retry " in text
    assert "--obligation-seconds 600" in text
    assert zabcheck("prove", "--obligation", "safety/P1s", "--obligation-seconds", "600").status == 0


def test_a_mutant(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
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
    assert "Counterexample: acked-kept" in outcome.out
    assert "  step: truncate(A, 1, 1.1)\n" in outcome.out
    assert "  the smallest that was found: 1 server, 1 quorum, 2 epochs, 1 txn\n" in outcome.out
    assert "· -log {1.1} ·" in outcome.out
    assert outcome.out.endswith("  17  commit(1, 1.1, AB)\n  Durability: violated after step 17\n")
    assert all(len(line) <= 80 for line in outcome.out.splitlines())
    document = json.loads(report.read_text())
    assert (document["verdict"], document["mutant"]) == ("refuted", "truncated-still-counts")
    assert document["counterexample"]["false_for"] == ["n = A", "a = 1", "t = 1.1"]
    assert document["counterexample"]["size"] == {"server": 1, "quorum": 1, "epoch": 2, "txn": 1}
    assert document["run"]["violated"] == ["Durability"]


def test_unknown_is_not_proved(zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(z3.Solver, "check", lambda _: z3.unknown)
    monkeypatch.setattr(z3.Solver, "reason_unknown", lambda _: "timeout")
    outcome = zabcheck("prove", "--obligation", "safety", "--json", "-")
    assert (outcome.status, outcome.err) == (3, "")
    assert json.loads(outcome.out)["unknown"] == 11


def test_an_interrupted_proof_is_unknown(start: Callable[..., Any]) -> None:
    process = start("prove", "--verbose")
    assert process.stdout.readline().startswith("  initial state")
    process.send_signal(signal.SIGINT)
    out, err = process.communicate()
    assert process.returncode == 3
    assert "\nunknown: Zab for any number of " in out
    assert "unknown (interrupted)" in out
    assert "Traceback" not in err


def test_smtlib(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    folder = tmp_path / "smt"
    outcome = zabcheck("prove", "--smtlib", folder, "--obligation", "safety")
    assert outcome.status == 0
    assert outcome.out.startswith("11 of 810 obligations (a subset) in ")
    assert len(list(folder.iterdir())) == 11
    (text,) = (path.read_text() for path in folder.iterdir() if path.name.endswith("-P1s.smt2"))
    assert text.startswith("; safety/P1s: What was ever committed")
    assert text.rstrip().endswith("(check-sat)")
    again = zabcheck("prove", "--smtlib", folder)
    assert (again.status, again.out) == (2, "")
    assert again.err == f"zabcheck: --smtlib: {folder} is not empty; take another folder, or remove it\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--mutant", "epoch-frist"), "abstract Zab has no mutant epoch-frist, did you mean epoch-first?"),
        (("--obligation", "x"), "no obligation is called x: name a stage (initial-state, promise,"),
        (("--servers", "0"), "--servers: expected a whole number, at least 1"),
        (("--smtlib", "/dev/null"), "--smtlib: cannot write /dev/null: "),
    ],
)
def test_mistakes(zabcheck: Callable[..., Any], arguments: tuple[str, ...], message: str) -> None:
    outcome = zabcheck("prove", *arguments)
    assert (outcome.status, outcome.out) == (2, "")
    assert outcome.err.startswith(f"zabcheck: {message}")
    assert outcome.err.count("\n") == 1


def test_the_mutants_are_listed(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("prove", "--mutants")
    assert outcome.status == 0
    assert "epoch-first  violates P1s\n" in outcome.out
    assert "early-proposals  harmless: proved\n" in outcome.out
