"""The plain search: breadth first, states in a dict, every function run by Python every time.

It is slow and short. It defines what the native engine must agree with, and works where that was not built.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.dsl.values import same
from zabcheck.checker.evaluation.evaluator import Taken
from zabcheck.checker.exploration.liveness import decide
from zabcheck.checker.exploration.problem import Found, Problem, Stop, Tally, current_memory
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.exploration.liveness import Graph

Parent = tuple["State", Taken] | None


class InterpretedSearch:
    """One breadth-first search in plain Python."""

    def __init__(self, problem: Problem) -> None:
        self.problem = problem
        self.seen: dict[State, Parent] = {}
        self.levels: list[int] = []
        self.phase = ""
        self._tally = Tally("interpreted")
        self._pauses = 0
        self._settled: frozenset[str] = frozenset()
        """properties that an earlier level has decided"""

    def run(self) -> Tally:
        """Search to the end, to a violation, or to a limit."""
        tally = self._tally
        with self.problem.watched(self._progress):
            try:
                self._explore()
            except Stop as why:
                tally.reason = why.reason
            tally.states_by_depth = [n for n in self.levels if n]
            tally.moving = self._moving()
            tally.checked = self.problem.evaluator.checked
            decide(self.problem, tally, self._graph)
        return tally

    def _graph(self) -> Graph:
        from zabcheck.checker.exploration.liveness_graph import PlainGraph  # noqa: PLC0415 - networkx takes long to load

        return PlainGraph(self)

    def _explore(self) -> None:
        limits = self.problem.options.limits
        frontier: list[State] = []
        self.levels.append(0)
        for root in self.problem.evaluator.initial:
            self._tally.generated += 1
            self._visit(root, None, frontier)
            self.pause()
        while frontier and not self.problem.is_settled(self._tally.found):
            if limits.depth is not None and len(self.levels) >= limits.depth:
                raise Stop(f"the depth limit of {limits.depth} was reached")
            following: list[State] = []
            self.levels.append(0)
            self._settled = frozenset(self._tally.found)
            for state in frontier:
                if limits.states is not None and len(self.seen) >= limits.states:
                    raise Stop(f"the limit of {limits.states:,} states was reached")
                self._expand(state, following)
            frontier = following

    def _moving(self) -> set[int]:
        states = iter(self.seen)
        first = next(states, ())
        steady = set(range(len(first)))
        for state in states:
            steady -= {index for index in steady if not same(state[index], first[index])}
        return set(range(len(first))) - steady

    def _expand(self, state: State, following: list[State]) -> None:
        tally, generated = self._tally, self._tally.generated
        for instance in self.problem.selection.transitions:
            for choices, after in self.problem.evaluator.successors(state, instance):
                tally.generated += 1
                tally.fired[instance.name] += 1
                self._visit(after, (state, Taken(instance, choices)), following)
        if tally.generated == generated:
            tally.terminal += 1
            for name in self.problem.decided_by(state, at_end=True):
                tally.deadlocks += 1
                self._note(name, state, len(self.levels) - 1)
        self.pause()

    def _visit(self, state: State, parent: Parent, following: list[State]) -> None:
        if state in self.seen:
            return
        self.seen[state] = parent
        following.append(state)
        self.levels[-1] += 1
        for name in self.problem.decided_by(state, self._settled):
            self._note(name, state, len(self.levels))

    def _note(self, name: str, state: State, depth: int) -> None:
        self._tally.note(name, Found(depth, self.problem.fingerprint(state), lambda: self.path(state)))

    def path(self, state: State) -> tuple[State, list[Taken]]:
        """The way by which a state was found: its initial state and the steps."""
        path = []
        while (parent := self.seen[state]) is not None:
            state, taken = parent
            path.append(taken)
        return state, path[::-1]

    def pause(self) -> None:
        """Keep the limits on time and memory, and let the listener speak."""
        self._pauses += 1
        limit = self.problem.options.limits.memory
        if limit is not None and self._pauses % 256 == 0 and current_memory() >= 0.95 * limit:
            raise Stop(f"the limit of {limit:,} bytes of memory was reached")
        self.problem.pause()

    def _progress(self) -> Progress:
        return Progress(
            seconds=self.problem.seconds,
            distinct_states=len(self.seen),
            generated_states=self._tally.generated,
            depth=len(self.levels),
            frontier=self.levels[-1] if self.levels else 0,
            memory_bytes=current_memory(),
            states_by_depth=[n for n in self.levels if n],
            phase=self.phase,
        )
