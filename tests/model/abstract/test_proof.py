"""z3 proves abstract Zab and its harmless mutants. Each unsafe mutant is refuted by z3 and by a counterexample."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.proof.finite_model import run_script
from zabcheck.checker.proof.prover import SolverLimits, prove
from zabcheck.model.abstract import MUTANTS, THEORY, ensemble, individuals, start_of
from zabcheck.model.abstract.mutants import parse_steps

if TYPE_CHECKING:
    from zabcheck.checker.proof.result import ObligationResult
    from zabcheck.checker.proof.theory import Mutant

# A run that takes every transition, in an ensemble with an observer O.
EVERYTHING = parse_steps(
    """
    promise A 1 B; renew A 1 A; promise B 1 A; newleader A 1 AB A 0 0.1; adopt 1 AB; establish 1 AB;
    propose 1 1.1; accept 1 1.1 AB; commit 1 1.1 AB; deliver A 1 1.1; deliver B 1 1.1;
    promise O 1 A; adopt 1 O; inform O 1 1.1;
    propose 1 1.2; accept 1 1.2 AB; crash B; forget B 1 1.2; truncate B 1 1.2; adopt 1 B 1.1; accept 1 1.2 B;
    commit 1 1.2 AB; crash A;
    lead 2 B BC B 1 1.2; write_log C 2 1.2; crash C; recover C 2; adopt 2 BC 1.2; establish 2 BC;
    propose 2 2.1; accept 2 2.1 BC; commit 2 1.1 BC; commit 2 1.2 BC; commit 2 2.1 BC; deliver C 2 2.1
    """
)


UNSAFE = [m for m in MUTANTS.values() if m.refutes]
HARMLESS = [m for m in MUTANTS.values() if not m.refutes]


@pytest.mark.slow
@pytest.mark.long_except("safety")
@pytest.mark.parametrize(
    ("names", "seed", "count"), [(("safety",), 0, 11), ((), 0, 810), ((), 11, 810)], ids=["safety", "0", "11"]
)
def test_every_obligation_is_proved(names: tuple[str, ...], seed: int, count: int) -> None:
    result = prove(THEORY, names, SolverLimits(seed=seed))
    assert [f"{j.stage}/{j.claim}: {j.verdict}" for j in result.judged if j.verdict != "proved"] == []
    assert (result.verdict, result.counts["proved"]) == ("proved", count)
    assert result.is_subset == bool(names)


@pytest.mark.slow
def test_the_cost_of_an_obligation_does_not_depend_on_earlier_ones() -> None:
    last = "safety/PrimaryIntegrity"
    (alone,) = prove(THEORY, (last,)).judged
    after_others = prove(THEORY, ("promise/leader-quorum", "safety/P1s", last)).judged[-1]
    assert after_others.claim == alone.claim
    assert after_others.resources == alone.resources > 0


@pytest.mark.slow
def test_a_run_takes_every_transition_within_the_invariant() -> None:
    run = run_script(THEORY, ensemble(THEORY, observers=("O",)), EVERYTHING)
    assert {executed.step.transition.name for executed in run} == set(THEORY.transitions)
    assert [executed.violated for executed in run if executed.violated] == []
    for executed in run:
        assert [c.name for c in THEORY.invariant if not executed.structure.holds(c.formula)] == []
    end = run[-1].structure.relations
    assert {"established", "committed", "delivered", "discarded"} - {
        n for n, rows in end.items() if rows
    } == {"discarded"}


def list_changed_stages(mutant: Mutant) -> tuple[str, ...]:
    """Return the transitions that a mutant changes, or the one that relies on the axiom that it drops."""
    stages = {name for name, _ in mutant.without_guards} | {t.name for t in mutant.replaced}
    return tuple(stages) or ("newleader",)


def stop_when_refuted(obligation: ObligationResult) -> None:
    if obligation.verdict == "refuted":
        raise StopSearch


@pytest.mark.slow
@pytest.mark.long_except(
    "quorums-apart",
    "acknowledge-first",
    "epoch-first",
    "recovered-unread",
    "promise-unrecorded",
    "promise-again",
)
@pytest.mark.parametrize("mutant", UNSAFE, ids=lambda mutant: mutant.name)
def test_an_unsafe_mutant_is_refuted_and_its_run_violates_the_declared_property(mutant: Mutant) -> None:
    theory = mutant.apply(THEORY)
    result = prove(theory, list_changed_stages(mutant), SolverLimits(), stop_when_refuted, individuals)
    assert result.verdict == "refuted"
    run = run_script(theory, start_of(theory, mutant), mutant.script)
    assert mutant.refutes in run[-1].violated
    assert [executed.violated for executed in run[:-1] if executed.violated] == []


@pytest.mark.slow
@pytest.mark.long_cases("early-commits")
@pytest.mark.parametrize("mutant", HARMLESS, ids=lambda m: m.name)
def test_a_harmless_mutant_is_proved(mutant: Mutant) -> None:
    """The unchanged transitions are covered by the proof of the protocol."""
    assert prove(mutant.apply(THEORY), list_changed_stages(mutant)).verdict == "proved"


def test_the_mutants_cover_six_safety_properties() -> None:
    caught = {m.refutes for m in UNSAFE}
    assert caught == {"LeaderUniqueness", "P1s", "P2", "Durability", "InitialHistoryIntegrity", "Agreement"}


def test_every_conjunct_and_property_has_a_description() -> None:
    for claim in THEORY.invariant:
        assert claim.sentence.endswith(".")
        assert claim.reason.endswith(".")
    for claim in (*THEORY.safety, *(a for t in THEORY.transitions.values() for a in t.assertions)):
        assert claim.sentence.endswith(".")
