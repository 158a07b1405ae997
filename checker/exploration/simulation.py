"""Seeded random simulation, for state spaces that are too large to explore.

Each step is drawn uniformly from the enabled steps. A walk depends only on the seed and the walk's number, and is the
same in both engines. Simulation can find a violation, but cannot show that there is none.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.failure import attach_path
from zabcheck.checker.diagnostics import StopCause, StopReason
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
    """The parameters of a random simulation: the seed, the number of walks, and the maximum states per walk."""

    seed: int = 0
    walks: int = 1000
    length: int = 100

    def __post_init__(self) -> None:
        if not (
            0 <= self.seed <= UINT64_MASK and 1 <= self.walks <= UINT64_MASK and 1 <= self.length < 2**31
        ):
            raise UsageError(
                f"invalid simulation parameters (seed {self.seed}, walks {self.walks}, length {self.length})",
                hint="the seed must be in 0..2**64-1, the number of walks in 1..2**64-1, and the length in 1..2**31-1",
            )


class SplitMix64:
    """The splitmix64 generator, seeded per walk. It must produce the same numbers as the native core's."""

    def __init__(self, seed: int, walk: int) -> None:
        self._state = seed ^ (walk * 0xD1342543DE82EF95 & UINT64_MASK)

    def draw_below(self, count: int) -> int:
        """Return a pseudo-random integer in ``range(count)``."""
        self._state = x = (self._state + 0x9E3779B97F4A7C15) & UINT64_MASK
        x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9 & UINT64_MASK
        x = (x ^ x >> 27) * 0x94D049BB133111EB & UINT64_MASK
        return (x ^ x >> 31) % count


class RandomSimulation:
    """Random walks with the interpreter. The native engine's subclass runs the same walks in C."""

    engine = "interpreted"

    def __init__(self, problem: Problem, simulation: Simulation) -> None:
        self.problem = problem
        self.simulation = simulation
        self.walk_count = 0
        self.stats = SearchStats(self.engine, store="none")

    def run(self) -> SearchStats:
        """Run walks until all are done, a property is violated or a limit is hit."""
        stats = self.stats
        with self.problem.enable_polling(self._get_progress):
            try:
                self._run_walks()
            except StopSearch as stop:
                stats.stop_reason = stop.stop_reason
        steps = stats.generated - sum(self.problem.count_constraint_hits(stats.fired).values())
        reason = stats.stop_reason or StopReason(StopCause.WALKS_FINISHED)
        stats.stop_reason = replace(reason, walks=self.walk_count, steps=steps)
        return stats

    def _run_walks(self) -> None:
        while self.walk_count < self.simulation.walks and not self.problem.has_violation(self.stats.hits):
            self.walk_count += 1
            self._walk_once(SplitMix64(self.simulation.seed, self.walk_count))

    def _walk_once(self, random: SplitMix64) -> None:
        """Take a walk from a random initial state."""
        evaluator = self.problem.evaluator
        root = evaluator.initial[random.draw_below(len(evaluator.initial))]
        path: list[PathStep] = []
        with attach_path(evaluator, lambda _: (root, path)):
            self._take_steps(random, root, path)

    def _take_steps(self, random: SplitMix64, root: State, path: list[PathStep]) -> None:
        """Append random steps to the empty ``path``, up to the length limit, a violation or a dead end."""
        problem, stats, evaluator, state = self.problem, self.stats, self.problem.evaluator, root
        self._record_hits(problem.find_decided(state, stats.hits), root, path)
        while len(path) + 1 < self.simulation.length and not problem.has_violation(stats.hits):
            problem.poll()
            enabled = [
                (PathStep(instance, choices), after)
                for instance in problem.selection.transitions
                for choices, after in evaluator.successors(state, instance)
            ]
            if not enabled:
                stats.terminal += 1
                deadlocks = list(problem.find_decided(state, at_end=True))
                stats.deadlocks += len(deadlocks)
                self._record_hits(deadlocks, root, path)
                break
            step, state = enabled[random.draw_below(len(enabled))]
            path.append(step)
            stats.generated += 1
            stats.fired[step.instance.name] += 1
            self._record_hits(problem.find_decided(state, stats.hits), root, path)
        problem.poll()

    def _record_hits(self, decided: Iterable[str], root: State, path: list[PathStep]) -> None:
        """Record a hit at the end of ``path`` for each ``decided`` property that has none yet."""
        steps = list(path)
        for name in decided:
            self.stats.hits.setdefault(name, PropertyHit(len(steps) + 1, 0, lambda: (root, steps)))

    def _get_progress(self) -> Progress:
        return Progress(
            seconds=self.problem.seconds,
            generated_states=self.stats.generated,
            memory_bytes=read_current_memory(),
        )
