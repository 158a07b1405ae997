"""Checks an arbitrary quorum system with z3: whether all quorums intersect, and which failures leave no quorum.

A system is a list of members and a predicate. The predicate takes a set as a mapping from each member to 0 or 1, and
must also accept z3 terms in place of the numbers. Every quorum that z3 finds is confirmed by evaluating the predicate
on plain numbers; an unsatisfiable query proves that no such set exists.

z3 is slow to load, so no other module of the checker imports this one.
"""

import math
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any

import z3

from zabcheck.checker.result import QuorumAnalysis

if TYPE_CHECKING:
    IsQuorum = Callable[[Mapping[int, Any]], Any]

# The number of minimal losses to list. A majority system of 9 members has 126, and one of 11 has 462.
MAX_LOSSES = 200


def analyse_quorum_system(
    members: Iterable[int],
    is_quorum: IsQuorum,
    seconds: float | None = None,
    *,
    between: tuple[IsQuorum, IsQuorum] | None = None,
) -> QuorumAnalysis:
    """Check quorum intersection, and find a smallest quorum and the minimal losses that leave no quorum.

    The verdict is "violated" if two quorums are disjoint or there is no quorum. With ``between``, intersection is
    checked between those two systems instead. After ``seconds``, the partial analysis is returned with a reason.
    """
    started = time.monotonic()
    solver = _QuorumSolver(sorted(members), is_quorum, None if seconds is None else started + seconds)
    analysis = QuorumAnalysis(verdict="incomplete")
    try:
        if disjoint := solver.find_disjoint_quorums(*(between or (is_quorum, is_quorum))):
            analysis = replace(analysis, verdict="violated", disjoint=disjoint)
        smallest = solver.find_smallest_quorum()
        intersecting = disjoint is None and smallest is not None
        analysis = replace(analysis, verdict="holds" if intersecting else "violated", smallest=smallest)
        for loss in islice(losses := solver.find_minimal_losses(), MAX_LOSSES):
            analysis = replace(analysis, losses=(*analysis.losses, loss))
        analysis = replace(analysis, losses_complete=next(losses, None) is None)
    except _UndecidedError as error:
        analysis = replace(analysis, reason=str(error))
    ordered = tuple(sorted(analysis.losses, key=lambda loss: (len(loss), sorted(loss))))
    return replace(analysis, losses=ordered, seconds=time.monotonic() - started)


_TIMEOUT = "the time limit was reached"


class _UndecidedError(Exception):
    """z3 returned "unknown"; the message is the reason."""


class _SymbolicSet:
    """A set of members for z3 to solve for, encoded as one 0/1 variable per member."""

    def __init__(self, name: str, members: list[int]) -> None:
        self.inside = {member: z3.Int(f"{name}{member}") for member in members}
        self.outside = {member: 1 - term for member, term in self.inside.items()}
        self.size = z3.Sum(list(self.inside.values()))
        self.bounds = z3.And([z3.And(term >= 0, term <= 1) for term in self.inside.values()])

    def intersects(self, members: Iterable[int]) -> z3.BoolRef:
        """Return the constraint that the set contains at least one of ``members``."""
        return z3.Or([self.inside[member] == 1 for member in members])

    def is_disjoint_from(self, members: Iterable[int]) -> z3.BoolRef:
        """Return the constraint that the set contains none of ``members``."""
        return z3.And([self.inside[member] == 0 for member in members])

    def omits_some_of(self, members: Iterable[int]) -> z3.BoolRef:
        """Return the constraint that at least one of ``members`` is not in the set."""
        return z3.Or([self.inside[member] == 0 for member in members])

    def read_model(self, solver: z3.Solver) -> frozenset[int]:
        """Return the value of the set in the solver's latest model."""
        model = solver.model()
        return frozenset(
            member
            for member, term in self.inside.items()
            if model.eval(term, model_completion=True).as_long()
        )


class _QuorumSolver:
    """SMT queries on one quorum system, with a shared deadline."""

    def __init__(self, members: list[int], is_quorum: IsQuorum, deadline: float | None) -> None:
        self._members = members
        self._is_quorum = is_quorum
        self._deadline = deadline

    def find_disjoint_quorums(
        self, first: IsQuorum, second: IsQuorum
    ) -> tuple[frozenset[int], frozenset[int]] | None:
        """Return two disjoint minimal quorums, one of each system, or ``None`` if all such pairs intersect."""
        one, other = _SymbolicSet("one", self._members), _SymbolicSet("other", self._members)
        solver = self._make_solver(one.bounds, other.bounds)
        solver.add(first(one.inside), second(other.inside))
        solver.add([one.inside[member] + other.inside[member] <= 1 for member in self._members])
        if not self._is_satisfiable(solver):
            return None
        quorums = (
            self._minimize_quorum(one.read_model(solver), first),
            self._minimize_quorum(other.read_model(solver), second),
        )
        if quorums[0] & quorums[1]:
            raise AssertionError(
                f"z3 returned {sorted(quorums[0])} and {sorted(quorums[1])}, which intersect"
            )
        return quorums

    def find_smallest_quorum(self) -> frozenset[int] | None:
        """Return a quorum of minimum size, preferring low member ids, or ``None`` if there is no quorum."""
        quorum = _SymbolicSet("quorum", self._members)
        solver = self._make_solver(quorum.bounds, self._is_quorum(quorum.inside))
        for size in range(len(self._members) + 1):
            chosen = [quorum.size == size]
            if self._is_satisfiable(solver, *chosen):
                for term in quorum.inside.values():
                    if self._is_satisfiable(solver, *chosen, term == 1):
                        chosen.append(term == 1)
                self._is_satisfiable(solver, *chosen)
                return self._minimize_quorum(quorum.read_model(solver))
        return None

    def find_minimal_losses(self) -> Iterator[frozenset[int]]:
        """Yield the minimal sets of members whose loss leaves no quorum, in order of size.

        The predicate need not be monotone, so survivors that are not a quorum may still contain one. Each candidate
        is therefore checked with a second query; a surviving quorum excludes all candidates that are disjoint from it.
        """
        lost, quorum = _SymbolicSet("lost", self._members), _SymbolicSet("quorum", self._members)
        candidates = self._make_solver(lost.bounds)
        candidates.add(z3.Not(self._is_quorum(lost.outside)))
        quorums = self._make_solver(quorum.bounds, self._is_quorum(quorum.inside))
        for size in range(len(self._members) + 1):
            while self._is_satisfiable(candidates, lost.size == size):
                loss = lost.read_model(candidates)
                if self._is_satisfiable(quorums, quorum.is_disjoint_from(loss)):
                    candidates.add(lost.intersects(self._minimize_quorum(quorum.read_model(quorums))))
                else:
                    candidates.add(lost.omits_some_of(loss))
                    yield loss

    def _make_solver(self, *constraints: Any) -> z3.Solver:
        """Return a solver without z3's default tactics, whose bit-blasting does not finish for 31 voters."""
        solver = z3.SimpleSolver()
        solver.add(*constraints)
        return solver

    def _is_satisfiable(self, solver: z3.Solver, *assumptions: Any) -> bool:
        """Return whether the solver has a model under ``assumptions``; raise `_UndecidedError` if z3 gives up."""
        if self._deadline is not None:
            remaining = self._deadline - time.monotonic()
            if remaining <= 0:
                raise _UndecidedError(_TIMEOUT)
            solver.set("timeout", math.ceil(remaining * 1000))
        result = solver.check(*assumptions)
        if result == z3.unknown:
            late = self._deadline is not None and time.monotonic() >= self._deadline
            reason = solver.reason_unknown()
            raise _UndecidedError(
                _TIMEOUT
                if late
                else "the solver was interrupted"
                if reason == "canceled"
                else f"z3 gave up ({reason})"
            )
        return bool(result == z3.sat)

    def _minimize_quorum(self, quorum: frozenset[int], is_quorum: IsQuorum | None = None) -> frozenset[int]:
        """Confirm a quorum with the concrete predicate, then drop members, highest first, while it stays a quorum."""

        def contains_quorum(members: frozenset[int]) -> bool:
            return bool(
                (is_quorum or self._is_quorum)({member: int(member in members) for member in self._members})
            )

        if not contains_quorum(quorum):
            raise AssertionError(f"z3 returned {sorted(quorum)}, which is not a quorum")
        for member in sorted(quorum, reverse=True):
            if contains_quorum(smaller := quorum - {member}):
                quorum = smaller
        return quorum
