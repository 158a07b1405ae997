"""A depth-first search for a run that matches several tracks without times, which skips equivalent interleavings.

Interleavings are pruned by dynamic partial-order reduction (DPOR, after Flanagan and Godefroid). Two steps are
*dependent* if one writes a field or key (see `footprints`) that the other reads or writes. At each node one track is
explored first. If its subtree fails, another track is explored only if the subtree attempted a step of that track that
is dependent on the explored step and does not happen after it, or that could enable a blocked track which is needed
for that reason. Failed nodes are cached, so each stores a summary of its subtree's accesses (`AccessSummary`), as in
stateful DPOR.

The reduction is sound, meaning that it finds a matching run if one exists, under these conditions:

- Read and write sets over-approximate. They include the fields read by false guards and the observed fields.
- Happens-before is under-approximated: it uses only the accesses common to all merged attempts.
- The node graph is acyclic, so that a summary is complete before it is reused. Hence no unlogged steps or gaps.
- An entry that is ready stays ready, and one that is not waits for a known track. Hence vector clocks, but no times.
- Acceptance depends only on reaching the final cut. Hence the search ignores properties.
"""

import random
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.traces.step_matching.search import TraceSearch

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.traces.step_matching.matcher import LogMatcher, Node
    from zabcheck.traces.step_matching.ordering import Cut, EntryOrder
    from zabcheck.traces.step_matching.search import Poll, TrackPosition

# The first restart happens after this many visited nodes per entry.
RESTART_STATES_PER_STEP = 20
# The most entries that the search may backtrack over, since the summaries are quadratic in that number.
MAX_REDUCED_ENTRIES = 3000


class MatchAttempt(NamedTuple):
    """The result of matching a track's next step in one state: the fields accessed (bit masks) and the successors."""

    reads: int
    writes: int
    successors: list[Node]


class AccessSummary(NamedTuple):
    """The fields that all attempts to match one recorded step accessed within a subtree, as bit masks.

    ``may_*`` is the union over the attempts and ``must_*`` the intersection. ``past_*`` are the accesses of the
    steps, from the subtree's root on, that happen before every one of the attempts.
    """

    may_read: int
    may_write: int
    must_read: int
    must_write: int
    past_reads: int
    past_writes: int

    def merge(self, other: AccessSummary) -> AccessSummary:
        """Combine two summaries: the union of the ``may`` masks and the intersection of all others."""
        return AccessSummary(
            self[0] | other[0],
            self[1] | other[1],
            self[2] & other[2],
            self[3] & other[3],
            self[4] & other[4],
            self[5] & other[5],
        )


@dataclass
class SearchFrame:
    """A node on the depth-first stack, with its exploration state."""

    node: Node
    # By track.
    attempts: dict[int, MatchAttempt] = field(default_factory=dict)
    # -1 before the first track is chosen.
    current_track: int = -1
    # The current track's successors that remain to be explored.
    pending: Iterator[Node] = field(default_factory=lambda: iter(()))
    explored_tracks: list[int] = field(default_factory=list)
    # By explored track: the accesses in the subtrees below its next step.
    accesses_after: dict[int, dict[TrackPosition, AccessSummary]] = field(default_factory=dict)
    # The accesses at this node and below all explored steps.
    subtree_accesses: dict[TrackPosition, AccessSummary] = field(default_factory=dict)


class PartialOrderSearch(TraceSearch):
    """A depth-first search with partial-order reduction and restarts."""

    def __init__(self, matcher: LogMatcher, order: EntryOrder, max_states: int | None, poll: Poll) -> None:
        super().__init__(matcher, order, max_states, poll)
        self._failed: dict[tuple[Cut, StateIds], dict[TrackPosition, AccessSummary]] = {}
        self._interned: dict[AccessSummary, AccessSummary] = {}
        self._faults = {name for name, each in matcher.evaluator.model.transitions.items() if each.fault}
        self._jitter = 0.0
        self._random = random.Random(0)

    def _traverse(self) -> None:
        # A bad early choice can trap the search in a large subtree, so it restarts with a randomized order and a
        # growing budget. Failed nodes stay cached across restarts, which keeps the search complete.
        budget = RESTART_STATES_PER_STEP * self._final_level
        while True:
            restart_at = self.states + budget
            if all(self._exhaust(root, restart_at) for root in self._iter_roots()) or self.is_matched:
                return
            budget = budget * 5 // 4
            self._jitter = self._random.choice((0.02, 0.05, 0.1))

    def _exhaust(self, root: Node, restart_at: int) -> bool:
        """Search below ``root`` until a run matches or ``restart_at`` states are reached. Return true if neither."""
        if (root.cut, root.ids) in self._failed:
            return True
        stack = [SearchFrame(root)]
        self._record(root, 0)
        while stack and not self.is_matched and self.states <= restart_at:
            frame = stack[-1]
            if node := next(frame.pending, None):
                if (cached := self._failed.get((node.cut, node.ids))) is not None:
                    self._merge_child_summary(frame, cached)
                else:
                    self._check_limits()
                    self._record(node, len(stack))
                    stack.append(SearchFrame(node))
            elif not self._switch_track(frame):
                self._check_limits()
                stack.pop()
                summary = self._failed[frame.node.cut, frame.node.ids] = self._summarize_subtree(frame)
                if stack:
                    self._merge_child_summary(stack[-1], summary)
        return not stack

    def _get_attempt(self, frame: SearchFrame, t: int) -> MatchAttempt:
        """Match the next entry of track ``t`` at this node, caching the result in the frame."""
        if t not in frame.attempts:
            node, reads, writes = frame.node, 0, 0
            bound = self._order.tracks[t][node.cut[t]]
            for index, _ in bound.observations:
                reads |= self._matcher.memoized.field_masks[index]
            for instance in bound.candidates:
                footprint = self._matcher.memoized.get_effects(instance, node.ids).footprint
                reads, writes = reads | footprint.reads, writes | footprint.writes
            frame.attempts[t] = MatchAttempt(reads, writes, self._consume_entry(node, t))
        return frame.attempts[t]

    # Choosing the next track

    def _switch_track(self, frame: SearchFrame) -> bool:
        """Start exploring another track at this node. Return false if no further track needs exploring."""
        ready = self._rank_ready_tracks(frame.node.cut)
        enabled = (t for t in ready if self._get_attempt(frame, t).successors)
        if frame.current_track < 0:
            t = next(enabled, None)
        else:
            frame.explored_tracks.append(frame.current_track)
            unexplored = [t for t in enabled if t not in frame.explored_tracks]
            needed = self._compute_backtrack_set(frame, ready)
            t = next((t for t in unexplored if t in needed), None)
        if t is None:
            return False
        frame.current_track, successors = t, frame.attempts[t].successors
        frame.pending = iter(
            sorted(successors, key=self._rank_successor) if len(successors) > 1 else successors
        )
        return True

    def _rank_ready_tracks(self, cut: Cut) -> list[int]:
        """Return the tracks whose next entry is ready, in the order in which to try them.

        Observed steps precede unobserved ones, faults come last within each group, and ties go to the track with
        the least progress. After a restart, only progress counts, with random jitter.
        """

        def priority(t: int) -> tuple[bool, bool, float]:
            entry, progress = self._order.tracks[t][cut[t]].entry, cut[t] / self._order.final_cut[t]
            if self._jitter:
                return False, False, progress + self._jitter * self._random.random()
            return entry.is_unobserved, entry.action in self._faults, progress

        return sorted(self._order.list_ready(cut), key=priority)

    def _compute_backtrack_set(self, frame: SearchFrame, ready: list[int]) -> set[int]:
        """Return the DPOR backtrack set: the tracks that must be explored at this node.

        It contains the explored tracks, each track with a step that races with an explored step, and each track
        that may enable a blocked track in the set, or that such a track's vector clock waits for.
        """
        needed, cut, waits_for = set(frame.explored_tracks), frame.node.cut, self._order.waits_for
        concurrent: list[tuple[int, AccessSummary]] = []
        for p in frame.explored_tracks:
            reads, writes = frame.attempts[p][:2]
            accessed = reads | writes
            for (q, position), summary in frame.accesses_after[p].items():
                # Skip the steps that happen after p's step, since they cannot be reordered before it.
                if q == p or summary.past_writes & accessed or summary.past_reads & writes:
                    continue
                if waits_for(q, position, p, cut):
                    continue
                concurrent.append((q, summary))
                if summary.may_write & accessed or summary.may_read & writes:
                    needed.add(q)
        pending = list(needed)
        for q in pending:
            if q not in ready:  # all awaited tracks must step first, so one suffices
                awaited = [r for r in ready if waits_for(q, cut[q], r, cut)]
                enablers = set(awaited[:1]) if needed.isdisjoint(awaited) else set()
            elif frame.attempts[q].successors:
                continue
            else:  # only a write to a field that it reads can enable it
                enablers = {r for r, summary in concurrent if summary.may_write & frame.attempts[q].reads}
            pending += enablers - needed
            needed |= enablers
        return needed

    def _rank_successor(self, node: Node) -> tuple[int, bool, float]:
        """Return a sort key that prefers the successors in which the most tracks match their next observed step."""
        ready = (self._order.tracks[t][node.cut[t]] for t in self._order.list_ready(node.cut))
        observed = (bound for bound in ready if not bound.entry.is_unobserved)
        match_count = sum(any(self._matcher.iter_matches(node.ids, bound)) for bound in observed)
        is_fault = node.step is not None and node.step.instance.name in self._faults
        return -match_count, is_fault, self._jitter and self._random.random()

    # Summaries of failed subtrees

    def _summarize_subtree(self, frame: SearchFrame) -> dict[TrackPosition, AccessSummary]:
        """Return the accesses of a failed node's whole subtree, including the attempts at the node itself."""
        total = frame.subtree_accesses
        if len(total) > MAX_REDUCED_ENTRIES:
            raise StopSearch(f"the search backtracked over {MAX_REDUCED_ENTRIES:,} entries")
        for t, (reads, writes, _) in frame.attempts.items():
            local = AccessSummary(reads, writes, reads, writes, 0, 0)
            position = (t, frame.node.cut[t])
            total[position] = self._intern(total[position].merge(local) if position in total else local)
        return total

    def _intern(self, summary: AccessSummary) -> AccessSummary:
        """Return a canonical instance of the summary, so that equal summaries share memory."""
        return self._interned.setdefault(summary, summary)

    def _merge_child_summary(self, frame: SearchFrame, child: dict[TrackPosition, AccessSummary]) -> None:
        """Merge the summary of a failed child into the frame, adding the current step to each dependent step's past."""
        p = frame.current_track
        reads, writes, _ = frame.attempts[p]
        accessed = reads | writes
        below = frame.accesses_after.setdefault(p, {})
        total = frame.subtree_accesses
        for position, summary in child.items():
            old = below.get(position)
            below[position] = summary if old is None or old is summary else self._intern(old.merge(summary))
            # The step happens after p's step if it is on the same track or is certainly dependent on it.
            if position[0] == p or (
                (summary.must_write | summary.past_writes) & accessed
                or (summary.must_read | summary.past_reads) & writes
            ):
                joined = self._intern(
                    summary._replace(
                        past_reads=summary.past_reads | reads, past_writes=summary.past_writes | writes
                    )
                )
            else:
                joined = summary
            old = total.get(position)
            total[position] = joined if old is None or old is joined else self._intern(old.merge(joined))
