"""Explains why no run matches a recording: the furthest cut reached, and why each track is blocked there."""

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

# Candidates reported for an event that matches several transition instances.
MAX_CANDIDATES = 5


@dataclass(frozen=True)
class CandidateMismatch:
    """The reason why one transition instance does not match a recorded step: a false guard or a wrong result."""

    step: str
    # The false guard, or ``None`` if the instance is enabled.
    guard: FalseGuard | None
    # (field, observed value, model value) for each field that differs after the step.
    differences: tuple[tuple[str, str, str], ...] = ()

    def format_lines(self) -> Iterator[str]:
        if self.guard:
            yield f"{self.step} is not enabled: {self.guard}"
        for label, observed, actual in self.differences:
            subject = f"{self.step} sets" if self.step else "the model has"
            yield f"{subject} {label} = {actual}, but {observed} was recorded"


@dataclass(frozen=True)
class BlockedStep:
    """The next step of a track, which does not match in the furthest state reached."""

    track: str
    # The step's index in the track.
    number: int
    # ``None`` for an unobserved step.
    event: Step | None
    # Whether the step matched in some other state of the search.
    enabled_elsewhere: bool
    candidates: tuple[CandidateMismatch, ...]
    # The transition instances that the same actor could take instead.
    alternatives: tuple[str, ...]

    @property
    def has_different_effect(self) -> bool:
        """Whether a candidate is enabled but leads to a state other than the observed one."""
        return any(candidate.guard is None for candidate in self.candidates)

    @property
    def name(self) -> str:
        """The step as ``transition(arguments)``."""
        if self.event is None:
            return "an unobserved step"
        arguments = ", ".join(f"{name}={value}" for name, value in self.event.arguments.items())
        return f"{self.event.transition}({arguments})"

    def format_lines(self) -> Iterator[str]:
        """Yield a description of the blocked step, its mismatches and its alternatives."""
        at = f" [{self.event.at}]" if self.event and self.event.at else ""
        yield f"{self.track}, event {self.number}{at}: {self.name} does not match in this state" + (
            ""
            if self.enabled_elsewhere
            else " or in any other state that is consistent with the earlier events"
        )
        if not self.candidates:
            yield "    the model has no such step within these bounds"
        for candidate in self.candidates:
            yield from (f"    {line}" for line in candidate.format_lines())
        yield "    enabled steps: " + (", ".join(self.alternatives) or "none")


@dataclass(frozen=True)
class TraceRejection:
    """The furthest point that a failed search reached, and the steps that are blocked there."""

    # Steps matched, by track.
    consumed: dict[str, int]
    track_lengths: dict[str, int]
    # Other states that got equally far, at any cut. A lower bound, since only a few are kept.
    other_states: int
    # The next step of each track, likeliest culprit first: steps that never matched, and among those, steps with a
    # different effect. The rest may only be waiting for these.
    blocked: tuple[BlockedStep, ...]

    @property
    def headline(self) -> str:
        """A one-line summary that names the first blocked step."""
        first = self.blocked[0]
        return f"no trace of the model matches event {first.number} of track {first.track}, {first.name}"

    def format_lines(self) -> Iterator[str]:
        """Yield the full explanation: the headline, the furthest cut, and each blocked step."""
        yield self.headline
        cut = ", ".join(f"{name} {n} of {self.track_lengths[name]}" for name, n in self.consumed.items())
        yield f"furthest consistent cut: {cut}" + (
            f" (other states at the same depth: {self.other_states})" if self.other_states else ""
        )
        for blocked in self.blocked:
            yield from blocked.format_lines()


def explain_rejection(step_tracks: StepTracks, search: TraceSearch) -> TraceRejection:
    """Explain why a failed search could not continue from the furthest state that it reached."""
    cut, states = next(iter(search.furthest.items()))
    state = states[0]
    blocked = [
        _explain_blocked_step(step_tracks, search, (t, n), state)
        for t, n in enumerate(cut)
        if n < len(step_tracks.tracks[t])
    ]
    return TraceRejection(
        consumed=step_tracks.label_cut(cut),
        track_lengths=step_tracks.label_cut(tuple(map(len, step_tracks.tracks))),
        other_states=sum(map(len, search.furthest.values())) - 1,
        blocked=tuple(
            sorted(blocked, key=lambda b: (b.enabled_elsewhere, b.event is None, not b.has_different_effect))
        ),
    )


def _explain_blocked_step(
    step_tracks: StepTracks, search: TraceSearch, position: tuple[int, int], state: State
) -> BlockedStep:
    """Explain why the step at ``position`` (track index, step index) does not match in ``state``."""
    t, n = position
    step, track = step_tracks.tracks[t][n], step_tracks.names[t]
    candidates = (
        []
        if step.is_unobserved
        else [_explain_mismatch(step_tracks, step, instance, state) for instance in step.candidates]
    )
    return BlockedStep(
        track=track,
        number=n,
        event=step.event,
        enabled_elsewhere=position in search.matched_positions,
        candidates=tuple(
            sorted(candidates, key=lambda c: (c.guard is not None, len(c.differences)))[:MAX_CANDIDATES]
        ),
        alternatives=tuple(
            str(instance)
            for instance in step_tracks.instances[track]
            if any(step_tracks.evaluator.successors(state, instance))
        ),
    )


def _explain_mismatch(
    step_tracks: StepTracks, step: RecordedStep, instance: Instance, state: State
) -> CandidateMismatch:
    """Explain why ``instance`` does not match ``step``, using the branch with the fewest differences."""
    nearest: tuple[tuple[str, str, str], ...] | None = None
    for choices, after in step_tracks.evaluator.successors(state, instance):
        differences = step_tracks.find_differences(step, after)
        if step.choices not in (None, choices):
            differences = (("choices", str(step.choices), str(choices)), *differences)
        if nearest is None or len(differences) < len(nearest):
            nearest = differences
    if nearest is None:
        return CandidateMismatch(str(instance), find_false_guard(step_tracks.evaluator, state, instance))
    return CandidateMismatch(str(instance), None, nearest)
