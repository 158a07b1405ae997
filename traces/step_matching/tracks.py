"""A recording of steps as a search goes through it: on each track, what each step may have been."""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import list_options, resolve_choice_aliases, validate_scope
from zabcheck.checker.dsl.values import render
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.suggestions import suggest_name
from zabcheck.traces.event import Missing, Recording, Step
from zabcheck.traces.step_matching.recorder import ENVIRONMENT_TRACK, get_step_track

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.checker.dsl.model import Instance, Model
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.traces.event import Base

Cut = tuple[int, ...]
"""Of each track, how many items were taken."""


@dataclass(frozen=True)
class RecordedStep:
    """A step of a track: what it may have been, and what was observed of the state after it."""

    event: Step | None
    """``None`` for a step that was not observed"""
    candidates: tuple[Instance, ...]
    choices: tuple[int, ...] | None = None
    observed_fields: tuple[tuple[int, str], ...] = ()
    observed_mask: int = 0
    """the fields in ``seen``"""
    is_unbounded_gap: bool = False
    """any number of steps that were not observed"""
    is_fault: bool = False

    @property
    def is_unobserved(self) -> bool:
        """True if nothing at all was observed."""
        return self.event is None and not self.observed_fields


class StepTracks:
    """The recording as tracks of items, over the instances of the model."""

    def __init__(self, model: Model[Any], scope: Any, events: Iterable[Base]) -> None:
        given = list(events)
        self.scope = _apply_recorded_bounds(scope, given)
        self.selection = build_selection(model, self.scope)
        bare = dataclasses.replace(
            self.selection, predicates=(), liveness_instances=(), step_properties=(), assertions=frozenset()
        )
        self.model = model
        self.evaluator = Evaluator(model, self.scope, bare)
        self.field_indexes = {f.label: i for i, f in enumerate(self.evaluator.schema.fields[:-1])}
        self.instances: dict[str, list[Instance]] = {ENVIRONMENT_TRACK: []}
        for instance in bare.transitions:
            self.instances.setdefault(get_step_track(model, instance), []).append(instance)
        by_track: dict[str, list[Base]] = {}
        for event in given:
            if isinstance(event, Step) and event.track not in self.instances:
                raise UsageError(
                    f"{_format_location(event)}: no server of the scope has a track {event.track}; there are: "
                    + ", ".join(self.instances)
                )
            if event.track in self.instances:
                by_track.setdefault(event.track, []).append(event)
        self.names = tuple(name for name in self.instances if name in by_track)
        self.tracks = tuple(tuple(self._build_track(name, by_track[name])) for name in self.names)
        if not any(self.tracks):
            raise UsageError("the recording has no step of the model")
        self.has_unbounded_gap = any(item.is_unbounded_gap for items in self.tracks for item in items)

    def _build_track(self, track: str, events: list[Base]) -> Iterator[RecordedStep]:
        every = tuple(self.instances[track])
        following = 0
        for event in sorted(events, key=lambda event: event.seq):
            if event.seq < following:
                raise UsageError(f"{_format_location(event)}: there is another event with number {event.seq}")
            for _ in range(event.seq - following):
                yield RecordedStep(None, every)
            following = event.seq + 1
            if isinstance(event, Missing):
                yield RecordedStep(None, every, is_unbounded_gap=True)
            elif isinstance(event, Step):
                yield self._build_step(event, every)
            else:
                raise UsageError(
                    f"{_format_location(event)}: a {type(event).__name__} is no step of the model"
                )

    def _build_step(self, event: Step, every: tuple[Instance, ...]) -> RecordedStep:
        seen = []
        for label, value in event.seen.items():
            if label not in self.field_indexes:
                raise UsageError(
                    f"{_format_location(event)}: the state has no field {label}{suggest_name(label, self.field_indexes)}"
                )
            seen.append((self.field_indexes[label], value))
        mask = 0
        for index, _ in seen:
            mask |= 1 << index
        if event.transition is None:
            return RecordedStep(None, every, event.choices, tuple(seen), mask)
        if event.transition not in self.model.transitions:
            guess = suggest_name(event.transition, self.model.transitions)
            raise UsageError(
                f"{_format_location(event)}: the model has no transition {event.transition}{guess}"
            )
        named = [instance for instance in every if instance.name == event.transition]
        candidates = tuple(i for i in named if _matches_arguments(i, event.arguments))
        for name in event.arguments:
            if named and name not in named[0].named_arguments:
                guess = suggest_name(name, named[0].named_arguments)
                raise UsageError(
                    f"{_format_location(event)}: {event.transition} has no parameter {name}{guess}"
                )
        fault = self.model.transitions[event.transition].fault
        return RecordedStep(event, candidates, event.choices, tuple(seen), mask, is_fault=fault)

    def find_differences(self, item: RecordedStep, after: State) -> tuple[tuple[str, str, str], ...]:
        """The fields of a state that are not as observed: their labels, what was observed, what they hold."""
        fields = self.evaluator.schema.fields
        return tuple(
            (fields[index].label, value, has)
            for index, value in item.observed_fields
            if (has := render(after[index])) != value
        )

    def label_cut(self, cut: Cut) -> dict[str, int]:
        """A cut by the names of the tracks."""
        return dict(zip(self.names, cut, strict=True))


def _format_location(event: Base) -> str:
    return event.at or f"{event.track}, event {event.seq}"


def _matches_arguments(instance: Instance, arguments: dict[str, str]) -> bool:
    named = instance.named_arguments
    return all(name not in named or render(named[name]) == value for name, value in arguments.items())


def _apply_recorded_bounds(scope: Any, events: list[Base]) -> Any:
    """The scope with the bounds that the recording names."""
    for event in events:
        if isinstance(event, Recording) and event.bounds:
            known = {f.name for f in list_options(type(scope))}
            if unknown := event.bounds.keys() - known:
                name = min(unknown)
                raise UsageError(
                    f"{_format_location(event)}: the scope has no option {name}{suggest_name(name, known)}"
                )
            scope = dataclasses.replace(scope, **resolve_choice_aliases(type(scope), event.bounds)[0])
    validate_scope(scope)
    return scope
