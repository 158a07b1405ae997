"""Seeded random walks: the same properties on spaces too large to explore.

At each state one of the enabled steps is taken, each as likely as the other. A walk depends on the seed and on its
number only, and is the same in both engines. Walks can find a violation; they can never show that there is none.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import (
    Problem,
    PropertyHit,
    SearchStats,
    StopSearch,
    read_current_memory,
)
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.evaluation.evaluator import State

UINT64_MASK = 2**64 - 1


@dataclass(frozen=True)
class Simulation:
    """Bounds of random walks: the seed, the number of walks, and the most states of each."""

    seed: int = 0
    walks: int = 1000
    length: int = 100

    def __post_init__(self) -> None:
        if not (
            0 <= self.seed <= UINT64_MASK and 1 <= self.walks <= UINT64_MASK and 1 <= self.length < 2**31
        ):
            raise UsageError(
                "a simulation needs a seed from 0, at least one walk, and a length of at least 1"
            )


class SplitMix64:
    """splitmix64, as in the native core."""

    def __init__(self, seed: int, walk: int) -> None:
        self._state = seed ^ (walk * 0xD1342543DE82EF95 & UINT64_MASK)

    def draw_below(self, count: int) -> int:
        """A number from 0 to ``count`` - 1."""
        self._state = x = (self._state + 0x9E3779B97F4A7C15) & UINT64_MASK
        x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9 & UINT64_MASK
        x = (x ^ x >> 27) * 0x94D049BB133111EB & UINT64_MASK
        return (x ^ x >> 31) % count


class RandomSimulation:
    """Random walks in plain Python; the native engine takes its own."""

    engine = "interpreted"

    def __init__(self, problem: Problem, simulation: Simulation) -> None:
        self.problem = problem
        self.simulation = simulation
        self.walk_count = 0
        self.stats = SearchStats(self.engine, store="none")

    def run(self) -> SearchStats:
        """Walk until all walks are done, a property is violated, or a limit is reached."""
        tally = self.stats
        with self.problem.enable_polling(self._get_progress):
            try:
                self._run_walks()
            except StopSearch as why:
                tally.reason = why.reason
        steps = tally.generated - sum(self.problem.count_constraint_hits(tally.fired).values())
        done = f"{self.walk_count:,} random walks with {steps:,} steps are not a proof"
        tally.reason = f"{tally.reason}; {done}" if tally.reason else done
        return tally

    def _run_walks(self) -> None:
        while self.walk_count < self.simulation.walks and not self.problem.has_violation(self.stats.hits):
            self.walk_count += 1
            self._walk_once(SplitMix64(self.simulation.seed, self.walk_count))

    def _walk_once(self, random: SplitMix64) -> None:
        problem, tally, evaluator = self.problem, self.stats, self.problem.evaluator
        root = state = evaluator.initial[random.draw_below(len(evaluator.initial))]
        path: list[PathStep] = []
        self._record_hits(problem.find_decided(state, tally.hits), root, path)
        while len(path) + 1 < self.simulation.length and not problem.has_violation(tally.hits):
            problem.poll()
            enabled = [
                (PathStep(instance, choices), after)
                for instance in problem.selection.transitions
                for choices, after in evaluator.successors(state, instance)
            ]
            if not enabled:
                tally.terminal += 1
                deadlocks = list(problem.find_decided(state, at_end=True))
                tally.deadlocks += len(deadlocks)
                self._record_hits(deadlocks, root, path)
                break
            taken, state = enabled[random.draw_below(len(enabled))]
            path.append(taken)
            tally.generated += 1
            tally.fired[taken.instance.name] += 1
            self._record_hits(problem.find_decided(state, tally.hits), root, path)
        problem.poll()

    def _record_hits(self, decided: Iterable[str], root: State, path: list[PathStep]) -> None:
        """Note the properties that are decided at the end of ``path``."""
        way = list(path)
        for name in decided:
            self.stats.hits.setdefault(name, PropertyHit(len(way) + 1, 0, lambda: (root, way)))

    def _get_progress(self) -> Progress:
        return Progress(
            seconds=self.problem.seconds,
            generated_states=self.stats.generated,
            memory_bytes=read_current_memory(),
        )
