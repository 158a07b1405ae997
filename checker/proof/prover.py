"""A theory proved: every obligation put to z3, with other seeds where it gives up."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.proof.counterexample import extract_refutation, minimize_model, name_by_index
from zabcheck.checker.proof.obligations import generate_obligations
from zabcheck.checker.proof.result import INTERRUPTED, ObligationResult, ProofResult, Refutation
from zabcheck.checker.proof.solver import Budget, SolverResult, Z3Encoder, solve

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.checker.proof.finite_model import Domain, Structure
    from zabcheck.checker.proof.formula import Sort
    from zabcheck.checker.proof.obligations import Obligation
    from zabcheck.checker.proof.theory import Theory

DEFAULT_RLIMIT = 50_000_000
"""The default budget of an obligation, in z3 resource units. docs/proof.md describes the measurement."""
ATTEMPT_BUDGET_SHARES = (0.2, 0.2, 0.4)
"""The fraction of the budget for each seed: another seed often helps more than a longer search. The remainder is for
a counterexample search among `FEW` individuals of each sort, or two more if the sort is ordered."""
SMALL_SORT_SIZE = 3


@dataclass(frozen=True)
class SolverLimits:
    """Limits of a proof."""

    seconds: float | None = None
    """a wall-clock limit for each obligation, which replaces ``rlimit``"""
    seed: int = 0
    """the seed of the first attempt; each retry adds one"""
    servers: int | None = None
    rlimit: int = DEFAULT_RLIMIT
    """z3 resource units for each obligation"""


def select_obligations(theory: Theory, names: tuple[str, ...]) -> list[Obligation]:
    """The obligations of these names, each ``stage``, ``stage/claim`` or a claim alone; all when there is none."""
    every = list(generate_obligations(theory))
    for name in names:
        if not any(_matches_name(o, name) for o in every):
            stages = ", ".join(dict.fromkeys(o.stage.replace(" ", "-") for o in every))
            raise UsageError(
                f"no obligation is called {name}: name a stage ({stages}), a claim, or stage/claim"
            )
    return [o for o in every if not names or any(_matches_name(o, name) for name in names)]


def _matches_name(obligation: Obligation, name: str) -> bool:
    stage, claim = obligation.stage.replace(" ", "-"), obligation.claim.name
    return name in (stage, claim, f"{stage}/{claim}")


def prove(
    theory: Theory,
    names: tuple[str, ...] = (),
    effort: SolverLimits | None = None,
    listener: Callable[[ObligationResult], None] = lambda _: None,
    individuals: Callable[[Structure], Domain] = name_by_index,
) -> ProofResult:
    """Decide the obligations of these names; ``individuals`` names those of a counterexample.

    What is left when ``listener`` raises `Stop` is unknown.
    """
    started = time.monotonic()
    effort = effort or SolverLimits()
    todo = select_obligations(theory, names)
    prover = _Prover(theory, effort, individuals)
    judged: list[ObligationResult] = []
    with suppress(StopSearch):
        for obligation in todo:
            judged.append(prover.discharge(obligation))
            listener(judged[-1])
    judged += [
        ObligationResult(o.stage, o.claim.name, o.claim.sentence, "unknown", 0.0, INTERRUPTED)
        for o in todo[len(judged) :]
    ]
    return ProofResult(
        theory.name,
        theory.sentence,
        tuple(judged),
        len(list(generate_obligations(theory))),
        time.monotonic() - started,
        effort.servers,
        refutation=prover.refutation,
    )


class _Prover:
    """Decides obligations, and keeps the counterexample to the first that is refuted."""

    def __init__(
        self, theory: Theory, effort: SolverLimits, individuals: Callable[[Structure], Domain]
    ) -> None:
        self._encoder = Z3Encoder(theory)
        self._seed = effort.seed
        self._budget = Budget(effort.rlimit, effort.seconds)
        self._name_individuals = individuals
        self._bounds: dict[Sort, int] = {} if effort.servers is None else {theory.sorts[0]: effort.servers}
        self.refutation: Refutation | None = None

    def discharge(self, obligation: Obligation) -> ObligationResult:
        """The verdict of z3 on an obligation."""
        answer = self._solve_with_retries(obligation)
        claim = obligation.claim
        judged = ObligationResult(
            obligation.stage,
            claim.name,
            claim.sentence,
            answer.verdict,
            answer.seconds,
            answer.reason,
            answer.resources,
        )
        if answer.verdict == "refuted" and self.refutation is None:
            self._record_refutation(obligation, judged, answer)
        return judged

    def _solve_with_retries(self, obligation: Obligation) -> SolverResult:
        calls: list[SolverResult] = []
        for attempt, share in enumerate(ATTEMPT_BUDGET_SHARES):
            answer = self._solve(obligation, share, self._seed + attempt, self._bounds)
            calls.append(answer)
            if answer.verdict == "unknown" and attempt == 0:
                small = self._solve(obligation, share, self._seed, self._small_bounds())
                calls.append(small)
                if small.verdict == "refuted":  # that there is none among few proves nothing
                    answer = small
            # After a refutation, retries cannot change the overall verdict.
            if answer.verdict != "unknown" or self.refutation:
                break
        return replace(
            answer, seconds=sum(c.seconds for c in calls), resources=sum(c.resources for c in calls)
        )

    def _solve(
        self, obligation: Obligation, share: float, seed: int, bounds: Mapping[Sort, int]
    ) -> SolverResult:
        return solve(self._encoder, obligation, self._budget.scale(share), seed, bounds)

    def _small_bounds(self) -> dict[Sort, int]:
        """Bounds within which z3 finds counterexamples that it does not find among structures of any size."""
        few = {sort: SMALL_SORT_SIZE + 2 * sort.order for sort in self._encoder.theory.sorts}
        return few | {sort: min(few[sort], bound) for sort, bound in self._bounds.items()}

    def _record_refutation(
        self, obligation: Obligation, judged: ObligationResult, answer: SolverResult
    ) -> None:
        small = minimize_model(
            self._encoder, obligation, answer, self._budget.scale(ATTEMPT_BUDGET_SHARES[0]), self._bounds
        )
        self.refutation = extract_refutation(
            self._encoder, obligation, judged, small.model, self._name_individuals
        )
