"""Seeded random walks: the same properties on spaces too large to explore.

At each state one of the enabled steps is taken, each as likely as the other. A walk depends on the seed and on its
number only, and is the same in both engines. Walks can find a violation; they can never show that there is none.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Taken
from zabcheck.checker.exploration.problem import Found, Problem, Stop, Tally, current_memory
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.evaluation.evaluator import State

MASK = 2**64 - 1


@dataclass(frozen=True)
class Simulation:
    """Bounds of random walks: the seed, the number of walks, and the most states of each."""

    seed: int = 0
    walks: int = 1000
    length: int = 100

    def __post_init__(self) -> None:
        if not (0 <= self.seed <= MASK and 1 <= self.walks <= MASK and 1 <= self.length < 2**31):
            raise UsageError(
                "a simulation needs a seed from 0, at least one walk, and a length of at least 1"
            )


class Random:
    """splitmix64, as in the native core."""

    def __init__(self, seed: int, walk: int) -> None:
        self._state = seed ^ (walk * 0xD1342543DE82EF95 & MASK)

    def below(self, count: int) -> int:
        """A number from 0 to ``count`` - 1."""
        self._state = x = (self._state + 0x9E3779B97F4A7C15) & MASK
        x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9 & MASK
        x = (x ^ x >> 27) * 0x94D049BB133111EB & MASK
        return (x ^ x >> 31) % count


class Walks:
    """Random walks in plain Python; the native engine takes its own."""

    engine = "interpreted"

    def __init__(self, problem: Problem, simulation: Simulation) -> None:
        self.problem = problem
        self.simulation = simulation
        self.walks = 0
        self.tally = Tally(self.engine, store="none")

    def run(self) -> Tally:
        """Walk until all walks are done, a property is violated, or a limit is reached."""
        tally = self.tally
        with self.problem.watched(self._progress):
            try:
                self._walk()
            except Stop as why:
                tally.reason = why.reason
        steps = tally.generated - sum(self.problem.ended(tally.fired).values())
        done = f"{self.walks:,} random walks with {steps:,} steps are not a proof"
        tally.reason = f"{tally.reason}; {done}" if tally.reason else done
        return tally

    def _walk(self) -> None:
        while self.walks < self.simulation.walks and not self.problem.is_violated(self.tally.found):
            self.walks += 1
            self._walk_once(Random(self.simulation.seed, self.walks))

    def _walk_once(self, random: Random) -> None:
        problem, tally, evaluator = self.problem, self.tally, self.problem.evaluator
        root = state = evaluator.initial[random.below(len(evaluator.initial))]
        path: list[Taken] = []
        self._note(problem.decided_by(state, tally.found), root, path)
        while len(path) + 1 < self.simulation.length and not problem.is_violated(tally.found):
            problem.pause()
            enabled = [
                (Taken(instance, choices), after)
                for instance in problem.selection.transitions
                for choices, after in evaluator.successors(state, instance)
            ]
            if not enabled:
                tally.terminal += 1
                deadlocks = list(problem.decided_by(state, at_end=True))
                tally.deadlocks += len(deadlocks)
                self._note(deadlocks, root, path)
                break
            taken, state = enabled[random.below(len(enabled))]
            path.append(taken)
            tally.generated += 1
            tally.fired[taken.instance.name] += 1
            self._note(problem.decided_by(state, tally.found), root, path)
        problem.pause()

    def _note(self, decided: Iterable[str], root: State, path: list[Taken]) -> None:
        """Note the properties that are decided at the end of ``path``."""
        way = list(path)
        for name in decided:
            self.tally.found.setdefault(name, Found(len(way) + 1, 0, lambda: (root, way)))

    def _progress(self) -> Progress:
        return Progress(
            seconds=self.problem.seconds,
            generated_states=self.tally.generated,
            memory_bytes=current_memory(),
        )
