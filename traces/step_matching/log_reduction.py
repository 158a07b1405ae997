"""Applies the partial-order reduction of `search` to step logs that have no times and no unlogged steps.

Rejecting such a log otherwise takes every interleaving of its files' independent steps.
"""

from __future__ import annotations

from dataclasses import dataclass
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, cast

from zabcheck.checker.exploration.problem import Limits
from zabcheck.traces.event import Step
from zabcheck.traces.step_matching.log_search import POLL_INTERVAL, Node
from zabcheck.traces.step_matching.search import MatchAttempt, TraceSearch
from zabcheck.traces.step_matching.tracks import RecordedStep

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.log_search import LogMatcher
    from zabcheck.traces.step_matching.ordering import EntryOrder
    from zabcheck.traces.step_matching.search import SearchFrame, Trail

# The reduction's summaries take memory that is quadratic in the number of entries.
MAX_REDUCED_ENTRIES = 3000
_OBSERVED = Step(track="", seq=0)


@dataclass(frozen=True, kw_only=True)
class _EntryStep(RecordedStep):
    bound: BoundEntry


class ReducedLogSearch(TraceSearch):
    """A `TraceSearch` over the entries of a step log. It ignores properties."""

    def __init__(
        self, matcher: LogMatcher, order: EntryOrder, max_states: int, poll: Callable[[], None]
    ) -> None:
        tracks = [
            [_EntryStep(_OBSERVED, bound.candidates, bound=bound) for bound in track]
            for track in order.tracks
        ]
        evaluator = matcher.evaluator
        recorded = SimpleNamespace(
            tracks=tracks, evaluator=evaluator, model=evaluator.model, has_unbounded_gap=False
        )
        super().__init__(cast("Any", recorded), Limits(states=max_states))
        self.memoized, self._matcher, self._order, self._poll = matcher.memoized, matcher, order, poll

    def match_step(self, step: RecordedStep, ids: StateIds) -> MatchAttempt:
        bound, reads, writes = cast("_EntryStep", step).bound, 0, 0
        for index, _ in bound.observations:
            reads |= 1 << index
        for instance in bound.candidates:
            footprint = self.memoized.get_effects(instance, ids).footprint
            reads, writes = reads | footprint.reads, writes | footprint.writes
        return MatchAttempt(reads, writes, tuple(self._matcher.iter_matches(ids, bound)))

    def _visit(self, frame: SearchFrame) -> None:
        if self.states % POLL_INTERVAL == 0:
            self._poll()
        super()._visit(frame)

    def build_furthest_node(self) -> Node:
        """Return the end of the matching run or, if there is none, the furthest dead end."""
        trails: list[Trail] = [self.furthest_trail]
        while trails[-1].parent:
            trails.append(trails[-1].parent)
        node = Node((0,) * len(self._order.tracks), trails.pop().ids)
        for _, t, step, ids in reversed(trails):
            cut = node.cut
            node = Node((*cut[:t], cut[t] + 1, *cut[t + 1 :]), ids, node, step, self._order.tracks[t][cut[t]])
        return node
