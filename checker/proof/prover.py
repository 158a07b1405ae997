"""A theory proved: every obligation put to z3, with other seeds where it gives up."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Stop
from zabcheck.checker.proof.counterexample import numbered, refutation, smallest
from zabcheck.checker.proof.obligations import obligations
from zabcheck.checker.proof.result import INTERRUPTED, Judged, ProofResult, Refutation
from zabcheck.checker.proof.solver import Budget, Language, Solved, solve

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.checker.proof.finite_model import Domain, Structure
    from zabcheck.checker.proof.formula import Sort
    from zabcheck.checker.proof.obligations import Obligation
    from zabcheck.checker.proof.theory import Theory

RLIMIT = 50_000_000
"""The default budget of an obligation, in z3 resource units. docs/proof.md describes the measurement."""
SHARES = (0.2, 0.2, 0.4)
"""The fraction of the budget for each seed: another seed often helps more than a longer search. The remainder is for
a counterexample search among `FEW` individuals of each sort, or two more if the sort is ordered."""
FEW = 3


@dataclass(frozen=True)
class Effort:
    """Limits of a proof."""

    seconds: float | None = None
    """a wall-clock limit for each obligation, which replaces ``rlimit``"""
    seed: int = 0
    """the seed of the first attempt; each retry adds one"""
    servers: int | None = None
    rlimit: int = RLIMIT
    """z3 resource units for each obligation"""


def chosen(theory: Theory, names: tuple[str, ...]) -> list[Obligation]:
    """The obligations of these names, each ``stage``, ``stage/claim`` or a claim alone; all when there is none."""
    every = list(obligations(theory))
    for name in names:
        if not any(_is_named(o, name) for o in every):
            stages = ", ".join(dict.fromkeys(o.stage.replace(" ", "-") for o in every))
            raise UsageError(
                f"no obligation is called {name}: name a stage ({stages}), a claim, or stage/claim"
            )
    return [o for o in every if not names or any(_is_named(o, name) for name in names)]


def _is_named(obligation: Obligation, name: str) -> bool:
    stage, claim = obligation.stage.replace(" ", "-"), obligation.claim.name
    return name in (stage, claim, f"{stage}/{claim}")


def prove(
    theory: Theory,
    names: tuple[str, ...] = (),
    effort: Effort | None = None,
    listener: Callable[[Judged], None] = lambda _: None,
    individuals: Callable[[Structure], Domain] = numbered,
) -> ProofResult:
    """Decide the obligations of these names; ``individuals`` names those of a counterexample.

    What is left when ``listener`` raises `Stop` is unknown.
    """
    started = time.monotonic()
    effort = effort or Effort()
    todo = chosen(theory, names)
    prover = _Prover(theory, effort, individuals)
    judged: list[Judged] = []
    with suppress(Stop):
        for obligation in todo:
            judged.append(prover.judge(obligation))
            listener(judged[-1])
    judged += [
        Judged(o.stage, o.claim.name, o.claim.sentence, "unknown", 0.0, INTERRUPTED)
        for o in todo[len(judged) :]
    ]
    return ProofResult(
        theory.name,
        theory.sentence,
        tuple(judged),
        len(list(obligations(theory))),
        time.monotonic() - started,
        effort.servers,
        refutation=prover.refutation,
    )


class _Prover:
    """Decides obligations, and keeps the counterexample to the first that is refuted."""

    def __init__(self, theory: Theory, effort: Effort, individuals: Callable[[Structure], Domain]) -> None:
        self._language = Language(theory)
        self._seed = effort.seed
        self._budget = Budget(effort.rlimit, effort.seconds)
        self._individuals = individuals
        self._bounds: dict[Sort, int] = {} if effort.servers is None else {theory.sorts[0]: effort.servers}
        self.refutation: Refutation | None = None

    def judge(self, obligation: Obligation) -> Judged:
        """The verdict of z3 on an obligation."""
        answer = self._answer(obligation)
        claim = obligation.claim
        judged = Judged(
            obligation.stage,
            claim.name,
            claim.sentence,
            answer.verdict,
            answer.seconds,
            answer.reason,
            answer.resources,
        )
        if answer.verdict == "refuted" and self.refutation is None:
            self._keep(obligation, judged, answer)
        return judged

    def _answer(self, obligation: Obligation) -> Solved:
        calls: list[Solved] = []
        for attempt, share in enumerate(SHARES):
            answer = self._solve(obligation, share, self._seed + attempt, self._bounds)
            calls.append(answer)
            if answer.verdict == "unknown" and attempt == 0:
                small = self._solve(obligation, share, self._seed, self._few())
                calls.append(small)
                if small.verdict == "refuted":  # that there is none among few proves nothing
                    answer = small
            # After a refutation, retries cannot change the overall verdict.
            if answer.verdict != "unknown" or self.refutation:
                break
        return replace(
            answer, seconds=sum(c.seconds for c in calls), resources=sum(c.resources for c in calls)
        )

    def _solve(self, obligation: Obligation, share: float, seed: int, bounds: Mapping[Sort, int]) -> Solved:
        return solve(self._language, obligation, self._budget.scale(share), seed, bounds)

    def _few(self) -> dict[Sort, int]:
        """Bounds within which z3 finds counterexamples that it does not find among structures of any size."""
        few = {sort: FEW + 2 * sort.order for sort in self._language.theory.sorts}
        return few | {sort: min(few[sort], bound) for sort, bound in self._bounds.items()}

    def _keep(self, obligation: Obligation, judged: Judged, answer: Solved) -> None:
        small = smallest(self._language, obligation, answer, self._budget.scale(SHARES[0]), self._bounds)
        self.refutation = refutation(self._language, obligation, judged, small.model, self._individuals)
