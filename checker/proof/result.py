"""Result types of proofs and refinement checks."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from zabcheck.checker.result import StopReason, Trace
    from zabcheck.checker.result import Verdict as Decision

Verdict = Literal["proved", "refuted", "unknown"]
# The tuples of a relation, with individuals given by name.
NamedTuples = frozenset[tuple[str, ...]]

# Values of `ObligationResult.reason`; any other value is a message from z3.
INTERRUPTED = "interrupted"
RESOURCE_LIMIT = "resource limit"
TIMEOUT = "timeout"


@dataclass(frozen=True)
class ObligationResult:
    """The verdict on one proof obligation."""

    stage: str
    """The name of a transition, or else ``initial state`` or ``safety``."""
    claim: str
    """The name of the statement to prove."""
    sentence: str
    verdict: Verdict
    """``proved``, ``refuted`` or ``unknown``."""
    seconds: float = 0.0
    reason: str = ""
    """Why the verdict is unknown: ``resource limit``, ``timeout``, ``interrupted`` or z3's message."""
    resources: int = 0
    """The z3 resource units that all attempts consumed."""


@dataclass(frozen=True)
class Refutation:
    """A finite state in which an obligation fails.

    For a conjunct and a transition, this is a counterexample to induction: the invariant holds before the step and
    the conjunct is false after it. The state need not be reachable.
    """

    judged: ObligationResult
    step: str
    # The names of the individuals of each sort, after minimization.
    individuals: Mapping[str, tuple[str, ...]]
    # The argument sorts of each relation.
    domains: Mapping[str, tuple[str, ...]]
    before: Mapping[str, NamedTuples]
    after: Mapping[str, NamedTuples]
    # Variable bindings that falsify the claim, if it is universally quantified.
    false_for: tuple[str, ...]

    @property
    def size(self) -> Mapping[str, int]:
        """The number of individuals of each sort."""
        return {sort: len(names) for sort, names in self.individuals.items()}


@dataclass(frozen=True)
class MutantRun:
    """A concrete run of a mutant: its formatted steps, and the properties that the last step violates."""

    steps: tuple[str, ...]
    violated: tuple[str, ...]


@dataclass(frozen=True)
class ProofResult:
    """The results of the selected obligations of a theory."""

    theory: str
    sentence: str
    judged: tuple[ObligationResult, ...]
    # The number of obligations of the theory, including those that were not selected.
    total: int
    seconds: float
    # The bound on the number of servers, or None if the proof is unbounded.
    servers: int | None = None
    mutant: str = ""
    mutant_sentence: str = ""
    refutation: Refutation | None = None
    replay: MutantRun | None = None

    @property
    def is_subset(self) -> bool:
        """True if the selection omits an obligation, so that the result cannot establish the theorem."""
        return len(self.judged) < self.total

    @property
    def counts(self) -> Counter[str]:
        """The number of obligations with each verdict."""
        return Counter(judged.verdict for judged in self.judged)

    @property
    def verdict(self) -> Verdict:
        """The overall verdict: refuted if any obligation is refuted, proved if all are proved, otherwise unknown."""
        counts = self.counts
        if counts["refuted"]:
            return "refuted"
        return "proved" if self.judged and counts["proved"] == len(self.judged) else "unknown"


@dataclass(frozen=True)
class RefinementViolation:
    """A model step that the theory does not allow, with the run that leads to it."""

    step: str
    # Why the theory rejects the step, in the theory's terms.
    reasons: tuple[str, ...]
    # The first reason, worded for readers who do not know the theory.
    plain: str
    # Ends with the rejected step.
    trace: Trace


@dataclass(frozen=True)
class RefinementResult:
    """The result of a refinement check, which holds only if the theory allows every model step in the scope."""

    model: str
    scope: Mapping[str, object]
    variants: tuple[str, ...]
    theory: str
    verdict: Decision
    # Why the check is incomplete.
    reason: str
    # Model steps checked.
    edges: int
    # Distinct pairs of a model state and a theory state; 0 if only single runs were checked.
    pairs: int
    # Distinct theory states, each of which was checked against the invariant and the safety properties.
    structures: int
    # How often each transition of the theory was taken.
    taken: Mapping[str, int]
    misstep: RefinementViolation | None
    seconds: float
    # The model's description, as a noun phrase for reports.
    subject: str = ""
    # The typed form of `reason`; None unless the verdict is "incomplete".
    stop_reason: StopReason | None = None
    # The breadth-first levels that were reached; 0 if only single runs were checked.
    depth: int = 0
