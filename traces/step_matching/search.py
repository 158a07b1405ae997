"""Searches for a run of a model that matches the entries of a trace.

A *node* is a cut and a model state, and its *level* is the number of entries that it has consumed. `TraceSearch` holds
the limits and the result of a search, and a subclass chooses the order in which nodes are visited.
"""

import heapq
import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import count
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.traces.step_matching.matcher import Node

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import PathStep
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.matcher import LogMatcher
    from zabcheck.traces.step_matching.ordering import Cut, EntryOrder

    # May raise `StopSearch`. The argument changes whenever the validation advances.
    Poll = Callable[[object], None]

# Without a state limit, a search stops after this many nodes, plus so many per entry, without a further match.
MAX_STALLED_STATES, STALLED_STATES_PER_ENTRY = 200_000, 20
POLL_INTERVAL = 64  # expansions

# (track index, entry index)
TrackPosition = tuple[int, int]


class TraceSearch(ABC):
    """One search for a run that consumes every entry."""

    def __init__(self, matcher: LogMatcher, order: EntryOrder, max_states: int | None, poll: Poll) -> None:
        self._matcher, self._order, self._max_states, self._poll = matcher, order, max_states, poll
        self._final_level = sum(order.final_cut)
        self._max_stalled: int | None = None
        self._states_at_last_match = 0
        self._expansion_numbers = count()
        self.states = 0
        self.level = -1  # the highest reached
        self.furthest: list[Node] = []
        self.matched_positions: set[TrackPosition] = set()
        # For reporting an exception in the model: the node that is being examined, and the steps and entry tried there.
        self.attempt: tuple[Node, Sequence[Instance], BoundEntry | None] | None = None
        # Set by the caller of `run`, if a limit ended it.
        self.stop: StopSearch | None = None
        # Unlike other stops, a state limit leaves the search consistent, so that `run` can be called again.
        self.is_at_state_limit = False

    @property
    def is_matched(self) -> bool:
        return self.level == self._final_level

    @property
    def stalled_states(self) -> int:
        """The number of states since the last match."""
        return self.states - self._states_at_last_match

    def run(self, max_stalled: int | None = None) -> None:
        """Search until a run matches or none can. Raise `StopSearch` at a limit.

        ``max_stalled`` lowers the number of states that may pass without a further match.
        """
        if max_stalled is None and self._max_states is None:
            max_stalled = MAX_STALLED_STATES + STALLED_STATES_PER_ENTRY * self._final_level
        self._max_stalled, self.is_at_state_limit = max_stalled, False
        self._traverse()

    @abstractmethod
    def _traverse(self) -> None:
        """Pass each new node to `_record`, and call `_check_limits` before expanding one."""

    def _iter_roots(self) -> Iterator[Node]:
        for state in self._matcher.evaluator.initial:
            yield Node((0,) * len(self._order.tracks), self._matcher.memoized.intern_state(state))

    def _consume_entry(self, node: Node, t: int) -> list[Node]:
        """Return the successors of ``node`` that match the next entry of track ``t``."""
        cut = node.cut
        bound, advanced = self._order.tracks[t][cut[t]], (*cut[:t], cut[t] + 1, *cut[t + 1 :])
        self.attempt = node, bound.candidates, bound
        successors = [
            Node(advanced, after, node, step, bound, node.inferred_count)
            for step, after in self._matcher.iter_matches(node.ids, bound)
        ]
        if successors:
            self.matched_positions.add((t, cut[t]))
        return successors

    def _record(self, node: Node, level: int) -> None:
        self.states += 1
        if level > self.level:
            self.level, self.furthest, self._states_at_last_match = level, [node], self.states
        elif level == self.level:
            self.furthest.append(node)

    def _check_limits(self) -> None:
        if next(self._expansion_numbers) % POLL_INTERVAL == 0:
            self._poll((id(self), self.level))
        if self._max_states is not None and self.states > self._max_states:
            reason = f"the limit of {self._max_states:,} states was reached"
        elif self._max_stalled is not None and self.stalled_states > self._max_stalled:
            reason = f"{self._max_stalled:,} states were searched without a further match"
        else:
            return
        self.is_at_state_limit = True
        raise StopSearch(reason)


class DovetailingSearch(TraceSearch):
    """Infers the ``unlogged`` steps and those in gaps, and avoids violating the ``required`` properties.

    Inferred steps may lead to infinitely many states, so the levels are dovetailed: the search prefers the highest,
    but the more nodes a level has used, the more it yields to lower ones. Within a level, nodes with fewer inferred
    steps come first. Every reachable node is thus visited eventually, and a trace whose steps match without
    backtracking takes linear time.
    """

    def __init__(
        self,
        matcher: LogMatcher,
        order: EntryOrder,
        max_states: int | None,
        poll: Poll,
        unlogged: Sequence[Instance] = (),
        required: Collection[str] = (),
    ) -> None:
        super().__init__(matcher, order, max_states, poll)
        self._unlogged, self._required = tuple(unlogged), frozenset(required)
        self._visited: set[tuple[Cut, StateIds]] = set()
        self._serial = count()
        # By level: a heap of (inferred steps, serial, the steps to infer or else none to consume an entry, node).
        self._queues: dict[int, list[tuple[int, int, tuple[Instance, ...], Node]]] = {}
        self._expansions = [0] * (self._final_level + 1)
        # A heap of (priority, -level) for the levels in `_queues`.
        self._levels: list[tuple[float, int]] = []
        self.has_pruned_violation = False

    def _traverse(self) -> None:
        for root in self._iter_roots():
            self._add(root, 0)
        while self._levels and not self.is_matched:
            self._check_limits()
            level = -heapq.heappop(self._levels)[1]
            queue = self._queues[level]
            _, _, inferable, node = heapq.heappop(queue)
            if inferable:
                for step, after in self._infer_steps(node, inferable):
                    self._add(Node(node.cut, after, node, step, None, node.inferred_count + 1), level)
            else:
                for t in self._order.list_ready(node.cut):
                    for successor in self._consume_entry(node, t):
                        self._add(successor, level + 1)
                if inferable := self._unlogged + self._order.list_gap_steps(node.cut):
                    heapq.heappush(queue, (node.inferred_count + 1, next(self._serial), inferable, node))
            self._expansions[level] += 1
            if queue:
                self._schedule(level)
            else:
                del self._queues[level]

    def _infer_steps(self, node: Node, instances: Sequence[Instance]) -> list[tuple[PathStep, StateIds]]:
        self.attempt = node, instances, None
        return list(self._matcher.iter_successors(node.ids, instances))

    def _add(self, node: Node, level: int) -> None:
        if (node.cut, node.ids) in self._visited:
            return
        self.attempt = node, (), node.bound
        if self._required and not self._required.isdisjoint(self._matcher.find_violations(node)):
            self.has_pruned_violation = True
            return
        self._visited.add((node.cut, node.ids))
        self._record(node, level)
        if level not in self._queues:
            self._queues[level] = []
            self._schedule(level)
        heapq.heappush(self._queues[level], (node.inferred_count, next(self._serial), (), node))

    def _schedule(self, level: int) -> None:
        heapq.heappush(self._levels, (math.sqrt(self._expansions[level]) - level, -level))
