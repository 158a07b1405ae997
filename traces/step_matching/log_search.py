"""Searches for a run of a model that matches a step log, inferring the unlogged steps.

A *node* is a cut and a model state, and its *level* is the number of entries that it has consumed. Unlike the gaps
that `search` fills, inferred steps may occur anywhere and may lead to infinitely many states. The search therefore
dovetails the levels: it prefers the highest, but the more nodes a level has used, the more it yields to lower ones.
Within a level, nodes with fewer inferred steps come first. Every reachable node is thus visited eventually, and a log
whose steps match without backtracking takes linear time.
"""

from __future__ import annotations

import heapq
import math
from itertools import count
from time import process_time
from traceback import walk_tb
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.dsl.primitives import BoundReached, NotEnabled, set_step_context
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, DirectAccessor, PathStep
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.traces.log_entry import EntryKind
from zabcheck.traces.step_matching.binding import decode_field
from zabcheck.traces.step_matching.json_values import matches

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.ordering import EntryOrder
    from zabcheck.traces.step_matching.tracks import Cut

# Without a state limit, the search stops after this many nodes, plus so many per entry, without a further match.
MAX_STALLED_STATES, STALLED_STATES_PER_ENTRY = 200_000, 20
# The same in CPU seconds, for models whose states keep growing.
MAX_STALLED_SECONDS, STALLED_SECONDS_PER_ENTRY = 60, 0.002
POLL_INTERVAL = 64  # expansions


class Node(NamedTuple):
    """A cut and a state, with the step that first reached them."""

    cut: Cut
    ids: StateIds
    parent: Node | None = None
    step: PathStep | None = None  # `None` in an initial state, and after an observation or a stuttering step
    bound: BoundEntry | None = None  # the entry consumed; `None` after an inferred step
    inferred_count: int = 0

    def list_run(self) -> list[Node]:
        """Return the nodes from an initial state up to this one."""
        run = [self]
        while run[-1].parent is not None:
            run.append(run[-1].parent)
        return run[::-1]


class Refusal(NamedTuple):
    """A false guard of a transition."""

    lines: tuple[int, ...]  # of the call stack; greater if the transition got further
    is_bound: bool  # stated with `require_bound`


class LogMatcher:
    """Computes the successors of a state that agree with an entry, and the properties that a step violates."""

    def __init__(self, evaluator: Evaluator) -> None:
        self.evaluator = evaluator
        self.memoized = MemoizedEvaluator(evaluator)
        selection = evaluator.selection
        self._invariants = [pair for pair in selection.predicates if pair[0].kind is PropertyKind.INVARIANT]
        self._checks_steps = bool(selection.assertions or selection.step_properties)

    def iter_successors(
        self, ids: StateIds, instances: Sequence[Instance]
    ) -> Iterator[tuple[PathStep, StateIds]]:
        for instance in instances:
            for branch in self.memoized.get_effects(instance, ids).branches:
                yield PathStep(instance, branch.choices), self.memoized.apply_branch(ids, branch)

    def iter_candidates(self, ids: StateIds, bound: BoundEntry) -> Iterator[tuple[PathStep | None, StateIds]]:
        """Yield the enabled steps that have the entry's action, arguments and choices."""
        if bound.entry.kind is not EntryKind.STEP:
            yield None, ids
        for step, after in self.iter_successors(ids, bound.candidates):
            if bound.entry.choices in (None, step.choices):
                yield step, after

    def iter_differences(self, ids: StateIds, bound: BoundEntry) -> Iterator[tuple[int, object, object]]:
        """Yield the index, logged value and model value of each observed field that differs in the state ``ids``."""
        for index, logged in bound.observations:
            value = decode_field(self.evaluator, index, self.memoized.values[index][ids[index]], logged)
            if not matches(logged, value):
                yield index, logged, value

    def iter_matches(self, ids: StateIds, bound: BoundEntry) -> Iterator[tuple[PathStep | None, StateIds]]:
        for step, after in self.iter_candidates(ids, bound):
            if not any(self.iter_differences(after, bound)):
                yield step, after

    def list_refusals(self, ids: StateIds, instance: Instance) -> list[Refusal]:
        """Return the false guard of each combination of choices that disables ``instance``."""
        self.memoized.get_effects(instance, ids)  # reports an error in the transition with its location
        refusals, accessor, choices = [], DirectAccessor(self.evaluator.schema), ChoiceEnumerator()
        proxy = self.evaluator.schema.build_proxy(accessor)
        previous = set_step_context(choices)
        try:
            for _ in choices.iterate_runs():
                accessor.values = list(self.memoized.decode_state(ids))
                try:
                    instance.function(proxy, *instance.arguments)
                except NotEnabled as disabled:
                    lines = tuple(line for _, line in walk_tb(disabled.__traceback__))
                    refusals.append(Refusal(lines, isinstance(disabled, BoundReached)))
        finally:
            set_step_context(previous)
        return refusals

    def find_violations(self, node: Node) -> dict[str, str]:
        """Return the properties that a node's state or step violates, each with the reason that it gives, if any."""
        violated: dict[str, str] = {}
        for prop, instance in self._invariants:
            if not (result := self.memoized.evaluate(prop, instance, node.ids)):
                violated.setdefault(prop.name, str(result) if isinstance(result, str) else "")
        if self._checks_steps and node.parent is not None and node.step is not None:
            # Only the interpreter evaluates assertions and step properties.
            after = self.evaluator.take_step(self.memoized.decode_state(node.parent.ids), node.step)
            violated |= dict.fromkeys(sorted(after[self.evaluator.schema.failed_index] if after else ()), "")
        return violated


class LogSearch:
    """One search for a run that consumes every entry, and that violates none of the ``required`` properties."""

    def __init__(
        self,
        matcher: LogMatcher,
        order: EntryOrder,
        unlogged: Sequence[Instance],
        required: Collection[str],
        max_states: int | None,
        poll: Callable[[], None],
    ) -> None:
        self._matcher, self._order, self.unlogged = matcher, order, unlogged
        self._required, self._max_states, self._poll = frozenset(required), max_states, poll
        self._final_level = sum(order.final_cut)
        self._max_stalled = MAX_STALLED_STATES + STALLED_STATES_PER_ENTRY * self._final_level
        self._visited: set[tuple[Cut, StateIds]] = set()
        self._serial = count()
        # By level: a heap of (inferred steps, serial, whether to infer a step instead of consuming an entry, node).
        self._queues: dict[int, list[tuple[int, int, bool, Node]]] = {}
        self._expansions = [0] * (self._final_level + 1)
        # A heap of (priority, -level) for the levels in `_queues`.
        self._levels: list[tuple[float, int]] = []
        self._states_at_last_match = 0
        self._polled_level, self._stalled_since = -1, process_time()
        self.level = -1  # the highest reached
        self.furthest: list[Node] = []
        self.matched_positions: set[tuple[int, int]] = set()
        self.has_pruned_violation = False

    @property
    def states(self) -> int:
        return len(self._visited)

    @property
    def is_matched(self) -> bool:
        return self.level == self._final_level

    def run(self, max_stalled: int | None = None) -> None:
        """Search until a run matches or none can. Raise `StopSearch` at a limit.

        ``max_stalled`` lowers the number of states that may pass without a further match.
        """
        for state in self._matcher.evaluator.initial:
            self._add(Node((0,) * len(self._order.tracks), self._matcher.memoized.intern_state(state)), 0)
        for number in count():
            if self.is_matched or not self._levels:
                return
            if number % POLL_INTERVAL == 0:
                self._poll()
                self._check_stalled_time()
            self._check_state_limit(max_stalled)
            level = -heapq.heappop(self._levels)[1]
            queue = self._queues[level]
            _, _, should_infer, node = heapq.heappop(queue)
            if should_infer:
                for step, after in self._matcher.iter_successors(node.ids, self.unlogged):
                    self._add(Node(node.cut, after, node, step, None, node.inferred_count + 1), level)
            else:
                self._consume_entries(node, level)
                if self.unlogged:
                    heapq.heappush(queue, (node.inferred_count + 1, next(self._serial), True, node))
            self._expansions[level] += 1
            if queue:
                self._schedule(level)
            else:
                del self._queues[level]

    def _check_state_limit(self, max_stalled: int | None) -> None:
        if self._max_states is not None and self.states > self._max_states:
            raise StopSearch(f"the limit of {self._max_states:,} states was reached")
        if max_stalled is None and self._max_states is None:
            max_stalled = self._max_stalled
        if max_stalled is not None and self.states - self._states_at_last_match > max_stalled:
            raise StopSearch(f"{max_stalled:,} states were searched without a further match")

    def _check_stalled_time(self) -> None:
        if self.level > self._polled_level:
            self._polled_level, self._stalled_since = self.level, process_time()
        limit = MAX_STALLED_SECONDS + STALLED_SECONDS_PER_ENTRY * self._final_level
        if self._max_states is None and process_time() - self._stalled_since > limit:
            raise StopSearch(f"{limit:.0f} s passed without a further match")

    def _consume_entries(self, node: Node, level: int) -> None:
        cut = node.cut
        for t in self._order.list_ready(cut):
            bound = self._order.tracks[t][cut[t]]
            advanced = (*cut[:t], cut[t] + 1, *cut[t + 1 :])
            for step, after in self._matcher.iter_matches(node.ids, bound):
                self.matched_positions.add((t, cut[t]))
                self._add(Node(advanced, after, node, step, bound, node.inferred_count), level + 1)

    def _add(self, node: Node, level: int) -> None:
        if (node.cut, node.ids) in self._visited:
            return
        if self._required and not self._required.isdisjoint(self._matcher.find_violations(node)):
            self.has_pruned_violation = True
            return
        self._visited.add((node.cut, node.ids))
        if level > self.level:
            self.level, self.furthest, self._states_at_last_match = level, [], self.states
        if level == self.level:
            self.furthest.append(node)
        if level not in self._queues:
            self._queues[level] = []
            self._schedule(level)
        heapq.heappush(self._queues[level], (node.inferred_count, next(self._serial), False, node))

    def _schedule(self, level: int) -> None:
        heapq.heappush(self._levels, (math.sqrt(self._expansions[level]) - level, -level))
