"""The prover's verdicts: proved, refuted with a minimal counterexample, or unknown, which never counts as proved."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
import z3

from tests.checker.proof.lamp import CARELESS, THEORY, lit, x
from zabcheck.checker import UsageError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.proof.finite_model import (
    Domain,
    build_initial_structure,
    replay_until_violation,
    run_script,
)
from zabcheck.checker.proof.prover import SolverLimits, prove
from zabcheck.checker.proof.result import RESOURCE_LIMIT, TIMEOUT, ProofResult
from zabcheck.checker.proof.theory import TransitionBuilder

if TYPE_CHECKING:
    from zabcheck.checker.proof.result import ObligationResult

LAMPS = Domain({"lamp": ("0", "1", "2")}, {})


@pytest.mark.slow
def test_proves_an_inductive_invariant() -> None:
    result = prove(THEORY)
    assert (result.verdict, result.counts, result.total) == ("proved", {"proved": 8}, 8)
    assert result.refutation is None


@pytest.mark.slow
def test_reports_a_minimal_counterexample_to_induction() -> None:
    result = prove(CARELESS.apply(THEORY))
    assert result.verdict == "refuted"
    assert {j.claim for j in result.judged if j.verdict == "refuted"} == {"no-gap"}
    refutation = result.refutation
    assert refutation is not None
    assert (refutation.step, refutation.individuals, refutation.false_for) == (
        "light(lamp1)",
        {"lamp": ("lamp0", "lamp1")},
        ("x = lamp0", "y = lamp1"),
    )
    assert (set(refutation.before["lit"]), set(refutation.after["lit"])) == (set(), {("lamp1",)})


@pytest.mark.slow
def test_selects_obligations_by_stage_or_claim(golden) -> None:
    result = prove(THEORY, ("darken", "light/no-gap", "Touched"))
    assert [(j.stage, j.claim) for j in result.judged] == [
        ("light", "no-gap"),
        ("darken", "no-gap"),
        ("darken", "lit-touched"),
        ("safety", "Touched"),
    ]
    with pytest.raises(UsageError) as error:
        prove(THEORY, ("nothing",))
    golden(error.value)


@pytest.mark.slow
def test_server_bound_limits_the_first_sort() -> None:
    theory = CARELESS.apply(THEORY)
    assert prove(theory, (), SolverLimits(servers=1)).verdict == "proved"
    assert prove(theory, (), SolverLimits(servers=2)).verdict == "refuted"


@pytest.mark.slow
@pytest.mark.parametrize("error", [z3.Z3Exception("out of memory"), None])
def test_solver_failure_is_unknown(monkeypatch: pytest.MonkeyPatch, error: Exception | None) -> None:
    def check(_: z3.Solver) -> object:
        if error:
            raise error
        return z3.unknown

    monkeypatch.setattr(z3.Solver, "check", check)
    monkeypatch.setattr(z3.Solver, "reason_unknown", lambda _: "timeout")
    result = prove(THEORY)
    assert (result.verdict, result.counts) == ("unknown", {"unknown": 8})
    assert {j.reason for j in result.judged} == {"out of memory" if error else "timeout"}


@pytest.mark.parametrize("rlimit", [1, 50])
def test_an_exhausted_resource_limit_is_unknown(rlimit: int) -> None:
    result = prove(THEORY, ("light/no-gap",), SolverLimits(rlimit=rlimit))
    assert [(j.verdict, j.reason) for j in result.judged] == [("unknown", RESOURCE_LIMIT)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("solver_limits", "limits"),
    [(SolverLimits(), {"rlimit": 10_000_000}), (SolverLimits(seconds=500), {"timeout": 100_000})],
)
def test_only_an_explicit_time_limit_sets_a_timeout(
    monkeypatch: pytest.MonkeyPatch, solver_limits: SolverLimits, limits: dict[str, int]
) -> None:
    options: dict[object, object] = {}
    set_options = z3.Solver.set

    def record(solver: z3.Solver, *pairs: object) -> None:
        options.update(zip(pairs[::2], pairs[1::2], strict=True))
        set_options(solver, *pairs)

    monkeypatch.setattr(z3.Solver, "set", record)
    # A refutation also covers the calls that minimize the counterexample.
    assert prove(CARELESS.apply(THEORY), ("light/no-gap",), solver_limits).refutation
    assert {name: options[name] for name in ("rlimit", "timeout") if name in options} == limits


@pytest.mark.slow
def test_a_timeout_is_not_an_interruption(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(z3.Solver, "check", lambda _: z3.unknown)
    monkeypatch.setattr(z3.Solver, "reason_unknown", lambda _: "canceled")
    assert [j.reason for j in prove(THEORY, ("safety",), SolverLimits(seconds=1)).judged] == [TIMEOUT]


def test_obligations_after_an_interruption_are_unknown() -> None:
    seen: list[ObligationResult] = []

    def listener(judged: ObligationResult) -> None:
        seen.append(judged)
        if len(seen) == 3:
            raise StopSearch

    result = prove(THEORY, listener=listener)
    assert (result.verdict, result.counts) == ("unknown", {"proved": 3, "unknown": 5})


def test_empty_result_is_unknown() -> None:
    assert ProofResult("t", "", (), 0, 0.0).verdict == "unknown"


def test_script_applies_steps_and_rejects_invalid_ones(golden) -> None:
    start = build_initial_structure(THEORY, LAMPS, {})
    run = run_script(THEORY, start, [("light", "0"), ("light", "1"), ("darken", "1")])
    assert [sorted(m.structure.relations["lit"]) for m in run] == [[(0,)], [(0,), (1,)], [(0,)]]
    for invalid_step in (("light", "2"), ("light", "7")):
        with pytest.raises(UsageError) as error:
            run_script(THEORY, start, [invalid_step])
        golden(error.value)


def test_replay_of_a_mutant_reports_the_violated_assertion() -> None:
    replay = replay_until_violation(
        CARELESS.apply(THEORY), build_initial_structure(THEORY, LAMPS, {}), CARELESS.script
    )
    assert (replay.steps, replay.violated) == (("light(1)", "light(0)"), ("NoneBehind",))


def test_rejects_wrong_sorts_and_double_updates(golden) -> None:
    with pytest.raises(TypeError) as error:
        lit(x, x)
    golden(error.value)
    step = TransitionBuilder((x,))
    step.insert(lit, x)
    with pytest.raises(TypeError) as error:
        step.insert(lit, x)
    golden(error.value)
