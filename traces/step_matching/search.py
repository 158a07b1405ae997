"""Searches for a run of the model that matches a recording of its steps.

The search is depth-first over *nodes*: pairs of a cut and a model state. A recorded step matches if the model
enables it and the resulting state agrees with the observed fields. An unobserved step matches any step of the same
actor. A recording is rejected only if the search is exhausted without reaching a limit.

Interleavings are pruned by dynamic partial-order reduction (DPOR, after Flanagan and Godefroid). Two steps are
*dependent* if one writes a field that the other reads or writes. At each node one track is explored first. If its
subtree fails, another track is explored only if the subtree attempted a step of that track that is dependent on the
explored step and does not happen after it, or that could enable a blocked track which is needed for that reason.
Failed nodes are cached, so each stores a summary of its subtree's accesses (`AccessSummary`), as in stateful DPOR.

The reduction is sound, meaning that it finds a matching run if one exists, under these conditions:

- Read and write sets over-approximate. They include the fields read by false guards and the observed fields.
- Happens-before is under-approximated: it uses only the accesses common to all merged attempts.
- The node graph is acyclic, so that a summary is complete before it is reused. An unbounded gap breaks this.
- Acceptance depends only on reaching the final cut. A ``forbids`` predicate breaks this, because it inspects
  intermediate states.

The reduction is disabled in the last two cases.
"""

from __future__ import annotations

import random
import time
from dataclasses import dataclass, field
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.exploration.problem import read_current_memory

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.exploration.problem import Limits
    from zabcheck.traces.step_matching.tracks import Cut, RecordedStep, StepTracks

    EdgePredicate = Callable[[StateIds, PathStep, StateIds], bool]

# The first restart happens after this many visited nodes per recorded step.
RESTART_STATES_PER_STEP = 20

# Dead-end states kept for the explanation of a rejection.
MAX_FURTHEST_STATES = 8


class MatchAttempt(NamedTuple):
    """The result of matching a track's next step in one state: the fields accessed (bit masks) and the successors."""

    reads: int
    writes: int
    successors: tuple[tuple[PathStep | None, StateIds], ...]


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


# (track index, step index)
TrackPosition = tuple[int, int]


class SearchLimitError(Exception):
    """The search reached its state, time or memory limit."""


class _RestartError(Exception):
    """Unwinds the search so that it restarts with a different, randomized track order."""


class Trail(NamedTuple):
    """A path from an initial state, as a linked list: its last step, the step's track, and the resulting state."""

    parent: Trail | None
    track: int
    step: PathStep | None
    ids: StateIds


@dataclass
class SearchFrame:
    """A node on the depth-first stack, with its exploration state."""

    cut: Cut
    # The model state, as interned field values.
    ids: StateIds
    trail: Trail
    # By track.
    attempts: dict[int, MatchAttempt] = field(default_factory=dict)
    # -1 before the first track is chosen.
    current_track: int = -1
    # The current track's successors that remain to be explored.
    pending: Iterator[tuple[PathStep | None, StateIds]] = field(default_factory=lambda: iter(()))
    taken: PathStep | None = None
    explored_tracks: list[int] = field(default_factory=list)
    # By explored track: the accesses in the subtrees below its next step.
    accesses_after: dict[int, dict[TrackPosition, AccessSummary]] = field(default_factory=dict)
    # The accesses at this node and below all explored steps.
    subtree_accesses: dict[TrackPosition, AccessSummary] = field(default_factory=dict)


class TraceSearch:
    """A depth-first search, with partial-order reduction and restarts, for a run that matches recorded steps.

    If ``reduced`` is false, every interleaving is explored. ``forbids`` excludes transitions by (state before,
    step, state after), and also disables the reduction.
    """

    def __init__(
        self,
        step_tracks: StepTracks,
        limits: Limits,
        *,
        reduced: bool = True,
        forbids: EdgePredicate | None = None,
    ) -> None:
        self.recorded = step_tracks
        self.limits = limits
        self.states = 0
        self.memoized = MemoizedEvaluator(step_tracks.evaluator)
        # A sample of the dead-end states that got furthest, by cut.
        self.furthest: dict[Cut, list[State]] = {}
        # The matching path, or else the path to the first of those states.
        self.furthest_trail = Trail(None, -1, None, ())
        # Recorded steps that matched in at least one state.
        self.matched_positions: set[TrackPosition] = set()
        self._best_progress = (-1, -1)
        self._forbids = forbids
        self._reduced = reduced and not step_tracks.has_unbounded_gap and forbids is None
        self._tracks = step_tracks.tracks
        self._final_cut = tuple(map(len, step_tracks.tracks))
        self._started = time.monotonic()
        self._failed: dict[tuple[Cut, StateIds], dict[TrackPosition, AccessSummary]] = {}
        self._interned: dict[AccessSummary, AccessSummary] = {}
        self._restart_at = 0
        self._jitter = 0.0
        self._random = random.Random(0)
        # By track and prefix length: the number of observed steps in the prefix.
        self._observed_counts = [
            list(accumulate((step.event is not None for step in items), initial=0))
            for items in step_tracks.tracks
        ]

    @property
    def seconds(self) -> float:
        """The time elapsed since the search was created."""
        return time.monotonic() - self._started

    def run(self) -> tuple[int, list[PathStep]] | None:
        """Return the index of an initial state and a matching path from it, or ``None`` if no run matches.

        A bad early choice can trap the search in a large subtree, so it restarts with a randomized order and a
        growing budget. Failed nodes stay cached across restarts, which keeps the search complete.

        Raises:
            SearchLimitError: a limit was reached first.
        """
        budget = RESTART_STATES_PER_STEP * sum(self._final_cut)
        while True:
            self._restart_at = self.states + budget
            try:
                for index, root in enumerate(self.recorded.evaluator.initial):
                    path = self._search_from(self.memoized.intern_state(root))
                    if path is not None:
                        return index, path
                return None
            except _RestartError:
                budget = budget * 5 // 4
                self._jitter = (0.02, 0.05, 0.1)[self._random.randrange(3)]

    def _search_from(self, root: StateIds) -> list[PathStep] | None:
        """Return a path from the state ``root`` that consumes every track, or ``None`` if there is none."""
        start = SearchFrame((0,) * len(self._tracks), root, Trail(None, -1, None, root))
        if start.cut == self._final_cut:
            return []
        if (start.cut, root) in self._failed:
            return None
        stack = [start]
        self._visit(start)
        while stack:
            frame = stack[-1]
            step = next(frame.pending, None)
            if step is not None:
                frame.taken, after = step
                if self._forbids and frame.taken and self._forbids(frame.ids, frame.taken, after):
                    continue
                cut = self._advance_cut(frame)
                trail = Trail(frame.trail, frame.current_track, frame.taken, after)
                if cut == self._final_cut:
                    self.furthest_trail = trail
                    return [f.taken for f in stack if f.taken is not None]
                cached = self._failed.get((cut, after))
                if cached is not None:
                    self._merge_child_summary(frame, cached)
                else:
                    stack.append(SearchFrame(cut, after, trail))
                    self._visit(stack[-1])
            elif not self._switch_track(frame):
                stack.pop()
                summary = self._summarize_subtree(frame)
                self._failed[frame.cut, frame.ids] = summary
                if stack:
                    self._merge_child_summary(stack[-1], summary)
        return None

    def _visit(self, frame: SearchFrame) -> None:
        """Count a new node, and raise if a restart is due or a limit is reached."""
        self.states += 1
        if self._reduced and self.states > self._restart_at:
            raise _RestartError
        limits = self.limits
        if limits.states is not None and self.states > limits.states:
            raise SearchLimitError(f"the limit of {limits.states:,} states was reached")
        if self.states % 64 == 0:
            if limits.seconds is not None and self.seconds > limits.seconds:
                raise SearchLimitError(f"the time limit of {limits.seconds:g} s was reached")
            if (
                limits.memory is not None
                and self.states % 4096 == 0
                and read_current_memory() > limits.memory
            ):
                raise SearchLimitError(f"the memory limit of {limits.memory:,} bytes was reached")
        if not self._reduced:
            # Marking the node on entry prevents cycles through unbounded gaps. No summary is needed here.
            self._failed[frame.cut, frame.ids] = {}

    def _advance_cut(self, frame: SearchFrame) -> Cut:
        """Return the cut after the frame's current step. A step taken within an unbounded gap does not advance it."""
        t, cut = frame.current_track, frame.cut
        if frame.taken is not None and self._tracks[t][cut[t]].is_unbounded_gap:
            return cut
        return (*cut[:t], cut[t] + 1, *cut[t + 1 :])

    # Matching one step

    def _get_attempt(self, frame: SearchFrame, t: int) -> MatchAttempt:
        """Match the next step of track ``t`` at this node, caching the result in the frame."""
        attempt = frame.attempts.get(t)
        if attempt is None:
            attempt = frame.attempts[t] = self.match_step(self._tracks[t][frame.cut[t]], frame.ids)
            if attempt.successors:
                self.matched_positions.add((t, frame.cut[t]))
        return attempt

    def match_step(self, step: RecordedStep, ids: StateIds) -> MatchAttempt:
        """Return the successors of state ``ids`` that agree with a recorded step, and the fields accessed to find them.

        For an unbounded gap, the first successor has no transition and ends the gap.
        """
        reads, writes = step.observed_mask, 0
        successors: list[tuple[PathStep | None, StateIds]] = [(None, ids)] if step.is_unbounded_gap else []
        distinct = {ids} if step.is_unbounded_gap else set()
        memoized = self.memoized
        for instance in step.candidates:
            result = memoized.get_effects(instance, ids)
            reads |= result.footprint.reads
            writes |= result.footprint.writes
            for branch in result.branches:
                if step.choices is None or step.choices == branch.choices:
                    after = memoized.apply_branch(ids, branch)
                    if (after not in distinct or self._forbids) and all(
                        memoized.render_field(after, index) == value for index, value in step.observed_fields
                    ):
                        distinct.add(after)
                        successors.append((PathStep(instance, branch.choices), after))
        return MatchAttempt(reads, writes, tuple(successors))

    # Choosing the next track

    def _switch_track(self, frame: SearchFrame) -> bool:
        """Start exploring another track at this node. Return false if no further track needs exploring."""
        if frame.current_track >= 0:
            frame.explored_tracks.append(frame.current_track)
        t = self._pick_first_track(frame) if frame.current_track < 0 else self._pick_backtrack_track(frame)
        if t is None:
            return False
        frame.current_track = t
        successors: Sequence[tuple[PathStep | None, StateIds]] = self._get_attempt(frame, t).successors
        if len(successors) > 1:
            successors = self._rank_successors(frame, successors)
        frame.pending = iter(successors)
        return True

    def _rank_unfinished_tracks(self, frame: SearchFrame) -> list[int]:
        """Return the tracks that have steps left, in the order in which to try them.

        Observed steps precede unobserved ones, faults come last within each group, and ties go to the track with
        the least progress. After a restart, only progress counts, with random jitter.
        """
        tracks = self._tracks
        unfinished = [t for t, end in enumerate(self._final_cut) if frame.cut[t] < end]
        next_steps = {t: tracks[t][frame.cut[t]] for t in unfinished}
        ends, cut, jitter = self._final_cut, frame.cut, self._jitter

        def priority(t: int) -> tuple[bool, bool, float]:
            progress = cut[t] / ends[t]
            if jitter:
                return False, False, progress + jitter * self._random.random()
            return next_steps[t].event is None, next_steps[t].is_fault, progress

        return sorted(unfinished, key=priority)

    def _pick_first_track(self, frame: SearchFrame) -> int | None:
        """Return the best-ranked track whose next step matches. If there is none, record the node as a dead end."""
        for t in self._rank_unfinished_tracks(frame):
            if self._get_attempt(frame, t).successors:
                return t
        self._record_dead_end(frame)
        return None

    def _pick_backtrack_track(self, frame: SearchFrame) -> int | None:
        """Return an enabled, unexplored track from the node's backtrack set, or ``None``."""
        unfinished = self._rank_unfinished_tracks(frame)
        enabled = [t for t in unfinished if self._get_attempt(frame, t).successors]
        needed = self._compute_backtrack_set(frame, unfinished) if self._reduced else set(unfinished)
        return next((t for t in enabled if t in needed and t not in frame.explored_tracks), None)

    def _compute_backtrack_set(self, frame: SearchFrame, unfinished: list[int]) -> set[int]:
        """Return the DPOR backtrack set: the tracks that must be explored at this node.

        It contains the explored tracks, each track with a step that races with an explored step, and each track
        that may enable a blocked track in the set.
        """
        needed = set(frame.explored_tracks)
        concurrent: list[tuple[int, AccessSummary]] = []
        for p in frame.explored_tracks:
            reads, writes = frame.attempts[p][:2]
            accessed = reads | writes
            for (q, _), summary in frame.accesses_after[p].items():
                # Skip the steps that happen after p's step, since they cannot be reordered before it.
                if q == p or summary.past_writes & accessed or summary.past_reads & writes:
                    continue
                concurrent.append((q, summary))
                if summary.may_write & accessed or summary.may_read & writes:
                    needed.add(q)
        # A needed track that is blocked here can only be enabled by a write to a field that it reads.
        grown = True
        while grown:
            grown = False
            for q in unfinished:
                if q in needed and not frame.attempts[q].successors:
                    for r, summary in concurrent:
                        if r not in needed and summary.may_write & frame.attempts[q].reads:
                            needed.add(r)
                            grown = True
        return needed

    def _rank_successors(
        self, frame: SearchFrame, successors: Sequence[tuple[PathStep | None, StateIds]]
    ) -> list[tuple[PathStep | None, StateIds]]:
        """Sort successors so that those which let the most tracks match their next observed step come first."""
        t = frame.current_track
        cut = frame.cut
        next_steps = [
            steps[n]
            for index, steps in enumerate(self._tracks)
            if (n := cut[index] + (index == t)) < self._final_cut[index] and steps[n].event is not None
        ]
        transitions = self.recorded.model.transitions

        def rank(successor: tuple[PathStep | None, StateIds]) -> tuple[int, bool, float]:
            taken, after = successor
            match_count = sum(bool(self.match_step(next_step, after).successors) for next_step in next_steps)
            fault = taken is not None and transitions[taken.instance.name].fault
            return -match_count, fault, self._jitter and self._random.random()

        return sorted(successors, key=rank)

    # Summaries of failed subtrees

    def _summarize_subtree(self, frame: SearchFrame) -> dict[TrackPosition, AccessSummary]:
        """Return the accesses of a failed node's whole subtree, including the attempts at the node itself."""
        if not self._reduced:
            return {}
        total = frame.subtree_accesses
        for t in self._rank_unfinished_tracks(frame):
            reads, writes, _ = self._get_attempt(frame, t)
            local = AccessSummary(reads, writes, reads, writes, 0, 0)
            position = (t, frame.cut[t])
            total[position] = self._intern(total[position].merge(local) if position in total else local)
        return total

    def _intern(self, summary: AccessSummary) -> AccessSummary:
        """Return a canonical instance of the summary, so that equal summaries share memory."""
        return self._interned.setdefault(summary, summary)

    def _merge_child_summary(self, frame: SearchFrame, child: dict[TrackPosition, AccessSummary]) -> None:
        """Merge the summary of a failed child into the frame, adding the current step to each dependent step's past."""
        if not self._reduced:
            return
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

    def _record_dead_end(self, frame: SearchFrame) -> None:
        """Keep the node for the rejection report if no other dead end has matched more steps."""
        progress = (
            sum(counts[n] for counts, n in zip(self._observed_counts, frame.cut, strict=True)),
            sum(frame.cut),
        )
        if progress > self._best_progress:
            self._best_progress, self.furthest_trail = progress, frame.trail
            self.furthest.clear()
        if progress == self._best_progress and sum(map(len, self.furthest.values())) < MAX_FURTHEST_STATES:
            self.furthest.setdefault(frame.cut, []).append(self.memoized.decode_state(frame.ids))
