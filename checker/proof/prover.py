"""Proves a theory by giving each obligation to z3, and retries with other seeds if z3 gives up."""

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.proof.counterexample import extract_refutation, minimize_model, name_by_index
from zabcheck.checker.proof.obligations import generate_obligations
from zabcheck.checker.proof.result import INTERRUPTED, ObligationResult, ProofResult, Refutation
from zabcheck.checker.proof.solver import SolverBudget, SolverResult, Z3Encoder, solve

if TYPE_CHECKING:
    from zabcheck.checker.proof.finite_model import Domain, Structure
    from zabcheck.checker.proof.formula import Sort
    from zabcheck.checker.proof.obligations import Obligation
    from zabcheck.checker.proof.theory import Theory

# The budget of an obligation, in z3 resource units. With z3 5.5.0 and seeds 0, 1, 2 and 11, the most expensive one
# (newleader/void-unestablished) needs 1.1 million. After changing the invariant or upgrading z3, measure again with
# the `resources` in ``zabcheck prove --seed S --json -``.
DEFAULT_RLIMIT = 50_000_000
# The fraction of the budget for each seed: another seed often helps more than a longer search. The remainder is for
# a counterexample search among SMALL_SORT_SIZE individuals of each sort, or two more if the sort is ordered.
ATTEMPT_BUDGET_SHARES = (0.2, 0.2, 0.4)
SMALL_SORT_SIZE = 3


@dataclass(frozen=True)
class SolverLimits:
    """The solver's budget and seed, and an optional bound on the number of servers."""

    # A wall-clock limit for each obligation, which replaces `rlimit`.
    seconds: float | None = None
    # The seed of the first attempt; each retry adds one.
    seed: int = 0
    servers: int | None = None
    # z3 resource units for each obligation.
    rlimit: int = DEFAULT_RLIMIT


def select_obligations(theory: Theory, names: tuple[str, ...]) -> list[Obligation]:
    """Return the obligations that match a name (``stage``, ``claim`` or ``stage/claim``); without names, all."""
    all_obligations = list(generate_obligations(theory))
    for name in names:
        if not any(_matches_name(o, name) for o in all_obligations):
            stages = ", ".join(dict.fromkeys(o.stage.replace(" ", "-") for o in all_obligations))
            raise UsageError(
                f"unknown obligation '{name}'",
                hint=f"give a STAGE, a CLAIM or STAGE/CLAIM; the stages are {stages}",
            )
    return [o for o in all_obligations if not names or any(_matches_name(o, name) for name in names)]


def _matches_name(obligation: Obligation, name: str) -> bool:
    stage, claim = obligation.stage.replace(" ", "-"), obligation.claim.name
    return name in (stage, claim, f"{stage}/{claim}")


def prove(
    theory: Theory,
    names: tuple[str, ...] = (),
    limits: SolverLimits | None = None,
    listener: Callable[[ObligationResult], None] = lambda _: None,
    name_individuals: Callable[[Structure], Domain] = name_by_index,
) -> ProofResult:
    """Discharge the obligations selected by ``names``, and pass each result to ``listener``.

    If the listener raises `StopSearch`, the remaining obligations are reported as unknown.
    """
    started = time.monotonic()
    limits = limits or SolverLimits()
    selected = select_obligations(theory, names)
    prover = _Prover(theory, limits, name_individuals)
    results: list[ObligationResult] = []
    with suppress(StopSearch):
        for obligation in selected:
            results.append(prover.discharge(obligation))
            listener(results[-1])
    results += [
        ObligationResult(o.stage, o.claim.name, o.claim.sentence, "unknown", 0.0, INTERRUPTED)
        for o in selected[len(results) :]
    ]
    return ProofResult(
        theory.name,
        theory.sentence,
        tuple(results),
        len(list(generate_obligations(theory))),
        time.monotonic() - started,
        limits.servers,
        refutation=prover.refutation,
    )


class _Prover:
    """Discharges obligations and keeps the counterexample to the first refuted one."""

    def __init__(
        self, theory: Theory, limits: SolverLimits, name_individuals: Callable[[Structure], Domain]
    ) -> None:
        self._encoder = Z3Encoder(theory)
        self._seed = limits.seed
        self._budget = SolverBudget(limits.rlimit, limits.seconds)
        self._name_individuals = name_individuals
        self._bounds: dict[Sort, int] = {} if limits.servers is None else {theory.sorts[0]: limits.servers}
        self.refutation: Refutation | None = None

    def discharge(self, obligation: Obligation) -> ObligationResult:
        """Prove or refute an obligation, and record its counterexample if it is the first refuted one."""
        result = self._solve_with_retries(obligation)
        claim = obligation.claim
        obligation_result = ObligationResult(
            obligation.stage,
            claim.name,
            claim.sentence,
            result.verdict,
            result.seconds,
            result.reason,
            result.resources,
        )
        if result.verdict == "refuted" and self.refutation is None:
            self._record_refutation(obligation, obligation_result, result)
        return obligation_result

    def _solve_with_retries(self, obligation: Obligation) -> SolverResult:
        """Try successive seeds until z3 decides; after the first failure, also search for a small counterexample."""
        calls: list[SolverResult] = []
        for attempt, share in enumerate(ATTEMPT_BUDGET_SHARES):
            result = self._solve(obligation, share, self._seed + attempt, self._bounds)
            calls.append(result)
            if result.verdict == "unknown" and attempt == 0:
                small = self._solve(obligation, share, self._seed, self._small_bounds())
                calls.append(small)
                if small.verdict == "refuted":  # the absence of a small counterexample proves nothing
                    result = small
            # After a refutation, retries cannot change the overall verdict.
            if result.verdict != "unknown" or self.refutation:
                break
        return replace(
            result, seconds=sum(c.seconds for c in calls), resources=sum(c.resources for c in calls)
        )

    def _solve(
        self, obligation: Obligation, share: float, seed: int, bounds: Mapping[Sort, int]
    ) -> SolverResult:
        """Make one solver call with the fraction ``share`` of the budget."""
        return solve(self._encoder, obligation, self._budget.scale(share), seed, bounds)

    def _small_bounds(self) -> dict[Sort, int]:
        """Return small sort sizes, within which z3 finds counterexamples that it misses in an unbounded search."""
        sizes = {sort: SMALL_SORT_SIZE + 2 * sort.order for sort in self._encoder.theory.sorts}
        return sizes | {sort: min(sizes[sort], bound) for sort, bound in self._bounds.items()}

    def _record_refutation(
        self, obligation: Obligation, obligation_result: ObligationResult, result: SolverResult
    ) -> None:
        """Minimize the model of a refuted obligation and store it as `refutation`."""
        small = minimize_model(
            self._encoder, obligation, result, self._budget.scale(ATTEMPT_BUDGET_SHARES[0]), self._bounds
        )
        self.refutation = extract_refutation(
            self._encoder, obligation, obligation_result, small.model, self._name_individuals
        )
