"""The reason why no run of the model explains a recording: how far any came, what could not be next, and what could."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.guards import Guard, false_guard

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.traces.event import Step
    from zabcheck.traces.step_matching.search import Search
    from zabcheck.traces.step_matching.tracks import Item, StepTracks

NEAREST = 5
"""So many candidates are shown of an event that leaves open which step it was."""


@dataclass(frozen=True)
class Objection:
    """A step that an event may have been, and what speaks against it."""

    step: str
    guard: Guard | None
    """the guard that is false; ``None`` if the step is possible"""
    differs: tuple[tuple[str, str, str], ...] = ()
    """fields of the state after it, what was observed, what the model has"""

    def lines(self) -> Iterator[str]:
        """For people."""
        if self.guard:
            yield f"{self.step} is not enabled: {self.guard}"
        for label, observed, has in self.differs:
            yield f"{self.step} leads to {label} = {has}, but {observed} was observed"


@dataclass(frozen=True)
class Blocked:
    """The next event of a track, which the state reached does not allow."""

    track: str
    number: int
    """its place on the track"""
    event: Step | None
    """``None`` for a step that was not observed"""
    elsewhere: bool
    """true if the search met a state that allows it"""
    candidates: tuple[Objection, ...]
    alternatives: tuple[str, ...]
    """steps that the same server could take instead"""

    @property
    def has_another_effect(self) -> bool:
        """The step is possible in the state reached, and leads elsewhere than was observed."""
        return any(candidate.guard is None for candidate in self.candidates)

    @property
    def name(self) -> str:
        """The event in short."""
        if self.event is None:
            return "a step that was not observed"
        arguments = ", ".join(f"{name}={value}" for name, value in self.event.arguments.items())
        return f"{self.event.transition}({arguments})"

    def lines(self) -> Iterator[str]:
        """For people."""
        at = f" [{self.event.at}]" if self.event and self.event.at else ""
        yield f"{self.track}, event {self.number}{at}: {self.name} is not possible here" + (
            "" if self.elsewhere else ", nor in any other state that is consistent with what came before"
        )
        if not self.candidates:
            yield "    the scope has no such step"
        for candidate in self.candidates:
            yield from (f"    {line}" for line in candidate.lines())
        yield "    possible instead: " + (", ".join(self.alternatives) or "nothing")


@dataclass(frozen=True)
class Rejection:
    """The furthest that a run came, and why it does not go on."""

    consumed: dict[str, int]
    """of each track, how many steps were taken"""
    tracks: dict[str, int]
    """of each track, how many steps it has"""
    states: int
    """number of other states that came as far, with this or another cut (some of them at most)"""
    blocked: tuple[Blocked, ...]
    """the next event of each track, those first that were never possible, and of them those that the model has with
    another effect: the rest may only wait for them"""

    @property
    def headline(self) -> str:
        """One line: the first event that is impossible."""
        first = self.blocked[0]
        return f"no run of the model goes on to event {first.number} of {first.track}, {first.name}"

    def lines(self) -> Iterator[str]:
        """For people."""
        yield self.headline
        cut = ", ".join(f"{name} {n} of {self.tracks[name]}" for name, n in self.consumed.items())
        yield f"the furthest consistent cut: {cut}" + (
            f" ({self.states} others came as far)" if self.states else ""
        )
        for blocked in self.blocked:
            yield from blocked.lines()


def explain(recorded: StepTracks, search: Search) -> Rejection:
    """The reason why ``search``, which found nothing, got stuck where it came furthest."""
    cut, states = next(iter(search.furthest.items()))
    state = states[0]
    blocked = [
        _blocked(recorded, search, (t, n), state) for t, n in enumerate(cut) if n < len(recorded.tracks[t])
    ]
    return Rejection(
        consumed=recorded.consumed(cut),
        tracks=recorded.consumed(tuple(map(len, recorded.tracks))),
        states=sum(map(len, search.furthest.values())) - 1,
        blocked=tuple(
            sorted(blocked, key=lambda b: (b.elsewhere, b.event is None, not b.has_another_effect))
        ),
    )


def _blocked(recorded: StepTracks, search: Search, place: tuple[int, int], state: State) -> Blocked:
    t, n = place
    item, track = recorded.tracks[t][n], recorded.names[t]
    candidates = (
        [] if item.hidden else [_candidate(recorded, item, instance, state) for instance in item.candidates]
    )
    return Blocked(
        track=track,
        number=n,
        event=item.event,
        elsewhere=place in search.possible,
        candidates=tuple(sorted(candidates, key=lambda c: (c.guard is not None, len(c.differs)))[:NEAREST]),
        alternatives=tuple(
            str(instance)
            for instance in recorded.instances[track]
            if any(recorded.evaluator.successors(state, instance))
        ),
    )


def _candidate(recorded: StepTracks, item: Item, instance: Instance, state: State) -> Objection:
    """The objection to one step, by the option that comes nearest."""
    nearest: tuple[tuple[str, str, str], ...] | None = None
    for choices, after in recorded.evaluator.successors(state, instance):
        differs = recorded.differences(item, after)
        if item.choices not in (None, choices):
            differs = (("the options taken", str(item.choices), str(choices)), *differs)
        if nearest is None or len(differs) < len(nearest):
            nearest = differs
    if nearest is None:
        return Objection(str(instance), false_guard(recorded.evaluator, state, instance))
    return Objection(str(instance), None, nearest)
