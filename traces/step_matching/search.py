"""The search for a run of the model that explains a recording of its steps.

It goes over pairs of a *cut* (how much of each track was taken) and a state of the model. An event can be taken if
the model has that step in that state and what was observed agrees with what it leads to; where an event is missing
any step of the same server can be. Depth first finds a run soon, if there is one. Only when every pair has been
tried, and no bound was reached, is a recording rejected.

Of steps that do not matter to each other one order is enough. Which those are is found on the way: if all that came
after a step of one server fails, the steps of another are tried before it only if one of those that failed could
have come before it, and reads or changes what the step reads or changes (or makes such a one possible). So the search
keeps of every pair that failed what was attempted below it, and on what that rested: see `Attempted`.
"""

from __future__ import annotations

import random
import time
from dataclasses import dataclass, field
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

RESTART_STATES_PER_STEP = 20
"""After so many states for each step of the recording, the search begins again."""

MAX_FURTHEST_STATES = 8
"""So many of the furthest states are kept, to be explained."""


class MatchAttempt(NamedTuple):
    """An attempt to take the next item of a track in one state."""

    reads: int
    writes: int
    successors: tuple[tuple[PathStep | None, StateIds], ...]


class AccessSummary(NamedTuple):
    """All attempts below a pair at one item: what they read and wrote, at most and at least; what led to them all.

    What led to an attempt are the steps, from the pair on, without which it would not have been made, or not so.
    """

    may_read: int
    may_write: int
    must_read: int
    must_write: int
    past_reads: int
    past_writes: int

    def merge(self, other: AccessSummary) -> AccessSummary:
        """The common knowledge of two attempts."""
        return AccessSummary(
            self[0] | other[0],
            self[1] | other[1],
            self[2] & other[2],
            self[3] & other[3],
            self[4] & other[4],
            self[5] & other[5],
        )


TrackPosition = tuple[int, int]
"""A track, and the number of an item on it."""


class SearchLimitError(Exception):
    """A limit was reached."""


class _RestartError(Exception):
    """The search may do better if it begins again."""


@dataclass
class SearchFrame:
    """A pair on the way to the current one, and what was tried there."""

    cut: Cut
    ids: StateIds
    attempts: dict[int, MatchAttempt] = field(default_factory=dict)
    current_track: int = -1
    """the track whose steps are being tried"""
    pending: Iterator[tuple[PathStep | None, StateIds]] = field(default_factory=lambda: iter(()))
    taken: PathStep | None = None
    explored_tracks: list[int] = field(default_factory=list)
    accesses_after: dict[int, dict[TrackPosition, AccessSummary]] = field(default_factory=dict)
    """by explored track, what was attempted after its steps"""
    subtree_accesses: dict[TrackPosition, AccessSummary] = field(default_factory=dict)
    """the attempts here and after all explored steps"""


class TraceSearch:
    """A depth-first search for a run that explains the recorded steps.

    Without ``reduced`` every order of steps is tried. ``forbids`` leaves out steps, and needs every order.
    """

    def __init__(
        self,
        recorded: StepTracks,
        limits: Limits,
        *,
        reduced: bool = True,
        forbids: EdgePredicate | None = None,
    ) -> None:
        self.recorded = recorded
        self.limits = limits
        self.states = 0
        self.memoized = MemoizedEvaluator(recorded.evaluator)
        self.furthest: dict[Cut, list[State]] = {}
        """the pairs from which nothing goes on and that are the furthest, some of their states"""
        self.matched_positions: set[TrackPosition] = set()
        """the items that could be taken somewhere"""
        self._best_progress = (-1, -1)
        self._forbids = forbids
        self._reduced = reduced and not recorded.has_unbounded_gap and forbids is None
        self._tracks = recorded.tracks
        self._final_cut = tuple(map(len, recorded.tracks))
        self._started = time.monotonic()
        self._failed: dict[tuple[Cut, StateIds], dict[TrackPosition, AccessSummary]] = {}
        self._interned: dict[AccessSummary, AccessSummary] = {}
        self._restart_at = 0
        self._jitter = 0.0
        self._random = random.Random(0)
        self._observed_counts = [
            [sum(item.event is not None for item in items[:n]) for n in range(len(items) + 1)]
            for items in recorded.tracks
        ]

    @property
    def seconds(self) -> float:
        """Since the search began."""
        return time.monotonic() - self._started

    def run(self) -> tuple[int, list[PathStep]] | None:
        """An initial state and a run from it; nothing when there is none. Raises `BoundError` at a limit.

        A search that takes a wrong turn early notices it late. So it begins again now and then, with other turns and
        more patience, and knows what has failed before.
        """
        patience = RESTART_STATES_PER_STEP * sum(self._final_cut)
        while True:
            self._restart_at = self.states + patience
            try:
                for number, root in enumerate(self.recorded.evaluator.initial):
                    path = self._search_from(self.memoized.intern_state(root))
                    if path is not None:
                        return number, path
                return None
            except _RestartError:
                patience = patience * 5 // 4
                self._jitter = (0.02, 0.05, 0.1)[self._random.randrange(3)]

    def _search_from(self, root: StateIds) -> list[PathStep] | None:
        start = SearchFrame((0,) * len(self._tracks), root)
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
                if cut == self._final_cut:
                    return [f.taken for f in stack if f.taken is not None]
                known = self._failed.get((cut, after))
                if known is not None:
                    self._merge_child_summary(frame, known)
                else:
                    stack.append(SearchFrame(cut, after))
                    self._visit(stack[-1])
            elif not self._switch_track(frame):
                stack.pop()
                summary = self._summarize_subtree(frame)
                self._failed[frame.cut, frame.ids] = summary
                if stack:
                    self._merge_child_summary(stack[-1], summary)
        return None

    def _visit(self, frame: SearchFrame) -> None:
        self.states += 1
        if self._reduced and self.states > self._restart_at:
            raise _RestartError
        limits = self.limits
        if limits.states is not None and self.states > limits.states:
            raise SearchLimitError(f"the limit of {limits.states:,} states was reached")
        if self.states % 64 == 0:
            if limits.seconds is not None and self.seconds > limits.seconds:
                raise SearchLimitError(f"the limit of {limits.seconds:g} seconds was reached")
            if (
                limits.memory is not None
                and self.states % 4096 == 0
                and read_current_memory() > limits.memory
            ):
                raise SearchLimitError(f"the limit of {limits.memory:,} bytes was reached")
        if not self._reduced:
            self._failed[frame.cut, frame.ids] = {}

    def _advance_cut(self, frame: SearchFrame) -> Cut:
        t, cut = frame.current_track, frame.cut
        if frame.taken is not None and self._tracks[t][cut[t]].is_unbounded_gap:
            return cut
        return (*cut[:t], cut[t] + 1, *cut[t + 1 :])

    # -- attempts --

    def _get_attempt(self, frame: SearchFrame, t: int) -> MatchAttempt:
        made = frame.attempts.get(t)
        if made is None:
            made = frame.attempts[t] = self.match_step(self._tracks[t][frame.cut[t]], frame.ids)
            if made.successors:
                self.matched_positions.add((t, frame.cut[t]))
        return made

    def match_step(self, item: RecordedStep, ids: StateIds) -> MatchAttempt:
        """The result of taking an item in a state."""
        reads, writes = item.observed_mask, 0
        successors: list[tuple[PathStep | None, StateIds]] = [(None, ids)] if item.is_unbounded_gap else []
        known = {ids} if item.is_unbounded_gap else set()
        remembering = self.memoized
        for instance in item.candidates:
            answer = remembering.get_effects(instance, ids)
            reads |= answer.footprint.reads
            writes |= answer.footprint.writes
            for way in answer.branches:
                if item.choices is None or item.choices == way.choices:
                    after = remembering.apply_branch(ids, way)
                    if (after not in known or self._forbids) and all(
                        remembering.render_field(after, index) == value
                        for index, value in item.observed_fields
                    ):
                        known.add(after)
                        successors.append((PathStep(instance, way.choices), after))
        return MatchAttempt(reads, writes, tuple(successors))

    # -- whose turn it is --

    def _switch_track(self, frame: SearchFrame) -> bool:
        """Begin to try the steps of another track; false if no other is needed."""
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
        """The tracks that have a next item, those first that are to be tried first.

        At first these are observed steps, then faults, then what was not observed, and the track of which least was
        taken; after that, about the last alone.
        """
        tracks = self._tracks
        left = [t for t, end in enumerate(self._final_cut) if frame.cut[t] < end]
        items = {t: tracks[t][frame.cut[t]] for t in left}
        ends, cut, jitter = self._final_cut, frame.cut, self._jitter

        def turn(t: int) -> tuple[bool, bool, float]:
            progress = cut[t] / ends[t]
            if jitter:
                return False, False, progress + jitter * self._random.random()
            return items[t].event is None, items[t].is_fault, progress

        return sorted(left, key=turn)

    def _pick_first_track(self, frame: SearchFrame) -> int | None:
        for t in self._rank_unfinished_tracks(frame):
            if self._get_attempt(frame, t).successors:
                return t
        self._record_dead_end(frame)
        return None

    def _pick_backtrack_track(self, frame: SearchFrame) -> int | None:
        """A track whose next step may have to come before those that were tried."""
        unfinished = self._rank_unfinished_tracks(frame)
        enabled = [t for t in unfinished if self._get_attempt(frame, t).successors]
        needed = self._compute_backtrack_set(frame, unfinished) if self._reduced else set(unfinished)
        return next((t for t in enabled if t in needed and t not in frame.explored_tracks), None)

    def _compute_backtrack_set(self, frame: SearchFrame, unfinished: list[int]) -> set[int]:
        """The tracks explored, with all that can come before one of their steps and matter to it."""
        needed = set(frame.explored_tracks)
        racing: list[tuple[int, AccessSummary]] = []
        for p in frame.explored_tracks:
            reads, writes = frame.attempts[p][:2]
            both = reads | writes
            for (q, _), seen in frame.accesses_after[p].items():
                if q == p or seen.past_writes & both or seen.past_reads & writes:
                    continue
                racing.append((q, seen))
                if seen.may_write & both or seen.may_read & writes:
                    needed.add(q)
        grown = True
        while grown:
            grown = False
            for q in unfinished:
                if q in needed and not frame.attempts[q].successors:
                    for r, seen in racing:
                        if r not in needed and seen.may_write & frame.attempts[q].reads:
                            needed.add(r)
                            grown = True
        return needed

    def _rank_successors(
        self, frame: SearchFrame, successors: Sequence[tuple[PathStep | None, StateIds]]
    ) -> list[tuple[PathStep | None, StateIds]]:
        """The ways to take a step, those first after which most tracks can go on with what was observed."""
        t = frame.current_track
        cut = frame.cut
        following = [
            items[n]
            for number, items in enumerate(self._tracks)
            if (n := cut[number] + (number == t)) < self._final_cut[number] and items[n].event is not None
        ]
        transitions = self.recorded.model.transitions

        def rank(step: tuple[PathStep | None, StateIds]) -> tuple[int, bool, float]:
            taken, after = step
            possible = sum(bool(self.match_step(item, after).successors) for item in following)
            fault = taken is not None and transitions[taken.instance.name].fault
            return -possible, fault, self._jitter and self._random.random()

        return sorted(successors, key=rank)

    # -- what failed --

    def _summarize_subtree(self, frame: SearchFrame) -> dict[TrackPosition, AccessSummary]:
        if not self._reduced:
            return {}
        total = frame.subtree_accesses
        for t in self._rank_unfinished_tracks(frame):
            reads, writes, _ = self._get_attempt(frame, t)
            here = AccessSummary(reads, writes, reads, writes, 0, 0)
            place = (t, frame.cut[t])
            total[place] = self._intern(total[place].merge(here) if place in total else here)
        return total

    def _intern(self, seen: AccessSummary) -> AccessSummary:
        return self._interned.setdefault(seen, seen)

    def _merge_child_summary(self, frame: SearchFrame, failed: dict[TrackPosition, AccessSummary]) -> None:
        """Note what was attempted after a step of the current track, which has failed."""
        if not self._reduced:
            return
        p = frame.current_track
        reads, writes, _ = frame.attempts[p]
        both = reads | writes
        below = frame.accesses_after.setdefault(p, {})
        total = frame.subtree_accesses
        for place, seen in failed.items():
            old = below.get(place)
            below[place] = seen if old is None or old is seen else self._intern(old.merge(seen))
            if place[0] == p or (
                (seen.must_write | seen.past_writes) & both or (seen.must_read | seen.past_reads) & writes
            ):
                joined = self._intern(
                    seen._replace(past_reads=seen.past_reads | reads, past_writes=seen.past_writes | writes)
                )
            else:
                joined = seen
            old = total.get(place)
            total[place] = joined if old is None or old is joined else self._intern(old.merge(joined))

    def _record_dead_end(self, frame: SearchFrame) -> None:
        """Remember a pair from which nothing goes on, if none is further."""
        reached = (
            sum(counts[n] for counts, n in zip(self._observed_counts, frame.cut, strict=True)),
            sum(frame.cut),
        )
        if reached > self._best_progress:
            self._best_progress = reached
            self.furthest.clear()
        if reached == self._best_progress and sum(map(len, self.furthest.values())) < MAX_FURTHEST_STATES:
            self.furthest.setdefault(frame.cut, []).append(self.memoized.decode_state(frame.ids))
