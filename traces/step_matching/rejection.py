"""The reason why no run of the model explains a recording: how far any came, what could not be next, and what could."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.guards import FalseGuard, find_false_guard

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.traces.event import Step
    from zabcheck.traces.step_matching.search import TraceSearch
    from zabcheck.traces.step_matching.tracks import RecordedStep, StepTracks

MAX_CANDIDATES = 5
"""So many candidates are shown of an event that leaves open which step it was."""


@dataclass(frozen=True)
class CandidateMismatch:
    """A step that an event may have been, and what speaks against it."""

    step: str
    guard: FalseGuard | None
    """the guard that is false; ``None`` if the step is possible"""
    differences: tuple[tuple[str, str, str], ...] = ()
    """fields of the state after it, what was observed, what the model has"""

    def format_lines(self) -> Iterator[str]:
        """For people."""
        if self.guard:
            yield f"{self.step} is not enabled: {self.guard}"
        for label, observed, has in self.differences:
            yield f"{self.step} leads to {label} = {has}, but {observed} was observed"


@dataclass(frozen=True)
class BlockedStep:
    """The next event of a track, which the state reached does not allow."""

    track: str
    number: int
    """its place on the track"""
    event: Step | None
    """``None`` for a step that was not observed"""
    enabled_elsewhere: bool
    """true if the search met a state that allows it"""
    candidates: tuple[CandidateMismatch, ...]
    alternatives: tuple[str, ...]
    """steps that the same server could take instead"""

    @property
    def has_different_effect(self) -> bool:
        """The step is possible in the state reached, and leads elsewhere than was observed."""
        return any(candidate.guard is None for candidate in self.candidates)

    @property
    def name(self) -> str:
        """The event in short."""
        if self.event is None:
            return "a step that was not observed"
        arguments = ", ".join(f"{name}={value}" for name, value in self.event.arguments.items())
        return f"{self.event.transition}({arguments})"

    def format_lines(self) -> Iterator[str]:
        """For people."""
        at = f" [{self.event.at}]" if self.event and self.event.at else ""
        yield f"{self.track}, event {self.number}{at}: {self.name} is not possible here" + (
            ""
            if self.enabled_elsewhere
            else ", nor in any other state that is consistent with what came before"
        )
        if not self.candidates:
            yield "    the scope has no such step"
        for candidate in self.candidates:
            yield from (f"    {line}" for line in candidate.format_lines())
        yield "    possible instead: " + (", ".join(self.alternatives) or "nothing")


@dataclass(frozen=True)
class TraceRejection:
    """The furthest that a run came, and why it does not go on."""

    consumed: dict[str, int]
    """of each track, how many steps were taken"""
    track_lengths: dict[str, int]
    """of each track, how many steps it has"""
    other_states: int
    """number of other states that came as far, with this or another cut (some of them at most)"""
    blocked: tuple[BlockedStep, ...]
    """the next event of each track, those first that were never possible, and of them those that the model has with
    another effect: the rest may only wait for them"""

    @property
    def headline(self) -> str:
        """One line: the first event that is impossible."""
        first = self.blocked[0]
        return f"no run of the model goes on to event {first.number} of {first.track}, {first.name}"

    def format_lines(self) -> Iterator[str]:
        """For people."""
        yield self.headline
        cut = ", ".join(f"{name} {n} of {self.track_lengths[name]}" for name, n in self.consumed.items())
        yield f"the furthest consistent cut: {cut}" + (
            f" ({self.other_states} others came as far)" if self.other_states else ""
        )
        for blocked in self.blocked:
            yield from blocked.format_lines()


def explain_rejection(recorded: StepTracks, search: TraceSearch) -> TraceRejection:
    """The reason why ``search``, which found nothing, got stuck where it came furthest."""
    cut, states = next(iter(search.furthest.items()))
    state = states[0]
    blocked = [
        _explain_blocked_step(recorded, search, (t, n), state)
        for t, n in enumerate(cut)
        if n < len(recorded.tracks[t])
    ]
    return TraceRejection(
        consumed=recorded.label_cut(cut),
        track_lengths=recorded.label_cut(tuple(map(len, recorded.tracks))),
        other_states=sum(map(len, search.furthest.values())) - 1,
        blocked=tuple(
            sorted(blocked, key=lambda b: (b.enabled_elsewhere, b.event is None, not b.has_different_effect))
        ),
    )


def _explain_blocked_step(
    recorded: StepTracks, search: TraceSearch, place: tuple[int, int], state: State
) -> BlockedStep:
    t, n = place
    item, track = recorded.tracks[t][n], recorded.names[t]
    candidates = (
        []
        if item.is_unobserved
        else [_explain_mismatch(recorded, item, instance, state) for instance in item.candidates]
    )
    return BlockedStep(
        track=track,
        number=n,
        event=item.event,
        enabled_elsewhere=place in search.matched_positions,
        candidates=tuple(
            sorted(candidates, key=lambda c: (c.guard is not None, len(c.differences)))[:MAX_CANDIDATES]
        ),
        alternatives=tuple(
            str(instance)
            for instance in recorded.instances[track]
            if any(recorded.evaluator.successors(state, instance))
        ),
    )


def _explain_mismatch(
    recorded: StepTracks, item: RecordedStep, instance: Instance, state: State
) -> CandidateMismatch:
    """The objection to one step, by the option that comes nearest."""
    nearest: tuple[tuple[str, str, str], ...] | None = None
    for choices, after in recorded.evaluator.successors(state, instance):
        differs = recorded.find_differences(item, after)
        if item.choices not in (None, choices):
            differs = (("the options taken", str(item.choices), str(choices)), *differs)
        if nearest is None or len(differs) < len(nearest):
            nearest = differs
    if nearest is None:
        return CandidateMismatch(str(instance), find_false_guard(recorded.evaluator, state, instance))
    return CandidateMismatch(str(instance), None, nearest)
