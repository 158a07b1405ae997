"""Generates the proof obligations (verification conditions) of an inductive invariant."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.checker.proof.theory import NamedFormula, Theory, TheoryTransition

INITIAL_STAGE, SAFETY_STAGE = "initial state", "safety"


@dataclass(frozen=True)
class Obligation:
    """A claim that must hold initially, follow from the invariant, or hold before or after a transition.

    The premises are the axioms, the invariant and the transition's guards. For the initial state, only the axioms.
    """

    # The name of a transition, INITIAL_STAGE or SAFETY_STAGE.
    stage: str
    claim: NamedFormula
    transition: TheoryTransition | None = None
    # Whether the claim is evaluated in the state after the transition.
    in_post_state: bool = False

    @property
    def name(self) -> str:
        """The name in the form ``stage/claim``."""
        return f"{self.stage}/{self.claim.name}"


def generate_obligations(theory: Theory) -> Iterator[Obligation]:
    """Yield the obligations for initiation, each transition's assertions and consecution, and safety.

    If all are valid, the safety properties hold in every reachable state, by induction on the length of a run.
    """
    for conjunct in theory.invariant:
        yield Obligation(INITIAL_STAGE, conjunct)
    for step in theory.transitions.values():
        for assertion in step.assertions:
            yield Obligation(step.name, assertion, step)
        for conjunct in theory.invariant:
            yield Obligation(step.name, conjunct, step, in_post_state=True)
    for claim in theory.safety:
        yield Obligation(SAFETY_STAGE, claim)
