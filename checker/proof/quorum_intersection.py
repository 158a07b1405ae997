"""Quorum systems of any kind: whether any two quorums intersect, and which losses leave none.

A system is its members and a predicate that says whether a set is a quorum, told how much of each member is in it: 0
or 1, or a term of z3 in their place. z3 looks for sets; what it finds is put to the predicate with plain numbers before
anybody sees it. What it cannot find is proved not to be there.

Importing z3 takes long: nothing else of the checker imports this module.
"""

from __future__ import annotations

import math
import time
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any

import z3

from zabcheck.checker.result import QuorumAnalysis

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    IsQuorum = Callable[[Mapping[int, Any]], Any]

MAX_LOSSES = 200
"""Losses that are listed; a majority of 9 has 126, one of 11 has 462."""


def analyse_quorum_system(
    members: Iterable[int],
    is_quorum: IsQuorum,
    seconds: float | None = None,
    *,
    between: tuple[IsQuorum, IsQuorum] | None = None,
) -> QuorumAnalysis:
    """The analysis of a quorum system by z3, within so many seconds.

    Two quorums without a common member are a violation, and so is a system that has no quorum at all. They are
    looked for ``between`` two other systems, if these are given.
    """
    started = time.monotonic()
    search = _QuorumSolver(sorted(members), is_quorum, None if seconds is None else started + seconds)
    found = QuorumAnalysis(verdict="incomplete")
    try:
        if disjoint := search.find_disjoint_quorums(*(between or (is_quorum, is_quorum))):
            found = replace(found, verdict="violated", disjoint=disjoint)
        smallest = search.find_smallest_quorum()
        intersecting = disjoint is None and smallest is not None
        found = replace(found, verdict="holds" if intersecting else "violated", smallest=smallest)
        for loss in islice(losses := search.find_minimal_losses(), MAX_LOSSES):
            found = replace(found, losses=(*found.losses, loss))
        found = replace(found, losses_complete=next(losses, None) is None)
    except _UndecidedError as error:
        found = replace(found, reason=str(error))
    ordered = tuple(sorted(found.losses, key=lambda loss: (len(loss), sorted(loss))))
    return replace(found, losses=ordered, seconds=time.monotonic() - started)


_TIMEOUT = "the time limit was reached"


class _UndecidedError(Exception):
    """z3 gave up; the text says why."""


class _SymbolicSet:
    """A set that z3 is to find: it has 0 or 1 of each member."""

    def __init__(self, name: str, members: list[int]) -> None:
        self.inside = {member: z3.Int(f"{name}{member}") for member in members}
        self.outside = {member: 1 - term for member, term in self.inside.items()}
        self.size = z3.Sum(list(self.inside.values()))
        self.bounds = z3.And([z3.And(term >= 0, term <= 1) for term in self.inside.values()])

    def intersects(self, members: Iterable[int]) -> z3.BoolRef:
        """The set has one of these, or more."""
        return z3.Or([self.inside[member] == 1 for member in members])

    def is_disjoint_from(self, members: Iterable[int]) -> z3.BoolRef:
        """The set has none of these."""
        return z3.And([self.inside[member] == 0 for member in members])

    def omits_some_of(self, members: Iterable[int]) -> z3.BoolRef:
        """The set has not all of these."""
        return z3.Or([self.inside[member] == 0 for member in members])

    def read_model(self, solver: z3.Solver) -> frozenset[int]:
        """The set that z3 found."""
        model = solver.model()
        return frozenset(
            member
            for member, term in self.inside.items()
            if model.eval(term, model_completion=True).as_long()
        )


class _QuorumSolver:
    """Questions to z3 about one quorum system."""

    def __init__(self, members: list[int], is_quorum: IsQuorum, deadline: float | None) -> None:
        self._members = members
        self._is_quorum = is_quorum
        self._deadline = deadline

    def find_disjoint_quorums(
        self, first: IsQuorum, second: IsQuorum
    ) -> tuple[frozenset[int], frozenset[int]] | None:
        """A quorum of each of two systems without a common member, neither larger than it need be."""
        one, other = _SymbolicSet("one", self._members), _SymbolicSet("other", self._members)
        solver = self._make_solver(one.bounds, other.bounds)
        solver.add(first(one.inside), second(other.inside))
        solver.add([one.inside[member] + other.inside[member] <= 1 for member in self._members])
        if not self._is_satisfiable(solver):
            return None
        found = (
            self._minimize_quorum(one.read_model(solver), first),
            self._minimize_quorum(other.read_model(solver), second),
        )
        if found[0] & found[1]:
            raise AssertionError(f"z3 takes {sorted(found[0])} and {sorted(found[1])} for disjoint")
        return found

    def find_smallest_quorum(self) -> frozenset[int] | None:
        """A quorum that is as small as any; of several, the one with the smaller members."""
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
        """Every set of members whose loss leaves no quorum, without those that contain another; smaller ones first.

        The rest after a loss may be no quorum and yet contain one, where a member counts against its side. So each
        candidate is put to z3 again, and a quorum that is left keeps it and its like out.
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
        """A solver without the tactics of z3's default one, which turn 31 voters into bits and then take for ever."""
        solver = z3.SimpleSolver()
        solver.add(*constraints)
        return solver

    def _is_satisfiable(self, solver: z3.Solver, *more: Any) -> bool:
        """True if the constraints can be met together; ``solver`` then has the model that z3 found."""
        if self._deadline is not None:
            left = self._deadline - time.monotonic()
            if left <= 0:
                raise _UndecidedError(_TIMEOUT)
            solver.set("timeout", math.ceil(left * 1000))
        answer = solver.check(*more)
        if answer == z3.unknown:
            late = self._deadline is not None and time.monotonic() >= self._deadline
            why = solver.reason_unknown()
            raise _UndecidedError(_TIMEOUT if late else "interrupted" if why == "canceled" else f"z3: {why}")
        return bool(answer == z3.sat)

    def _minimize_quorum(self, quorum: frozenset[int], is_quorum: IsQuorum | None = None) -> frozenset[int]:
        """A quorum inside one that z3 found, from which no member can be taken; all by the plain predicate."""

        def contains_quorum(members: frozenset[int]) -> bool:
            return bool(
                (is_quorum or self._is_quorum)({member: int(member in members) for member in self._members})
            )

        if not contains_quorum(quorum):
            raise AssertionError(f"z3 takes {sorted(quorum)} for a quorum, which it is not")
        for member in sorted(quorum, reverse=True):
            if contains_quorum(smaller := quorum - {member}):
                quorum = smaller
        return quorum
