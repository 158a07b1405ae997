"""Prepares a step recording for the search: for each recorded step, the transition instances that it may be."""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import list_options, resolve_choice_aliases, validate_scope
from zabcheck.checker.dsl.values import render
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.suggestions import MAX_LISTED_NAMES, format_suggestion
from zabcheck.traces.event import Missing, Recording, Step, get_kind_name
from zabcheck.traces.step_matching.recorder import ENVIRONMENT_TRACK, get_step_track

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from zabcheck.checker.dsl.model import Instance, Model
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.traces.event import Base

# The number of steps consumed from each track.
Cut = tuple[int, ...]


@dataclass(frozen=True)
class RecordedStep:
    """One position in a track: the candidate transition instances and the observed fields of the resulting state."""

    # ``None`` if the transition was not observed.
    event: Step | None
    candidates: tuple[Instance, ...]
    choices: tuple[int, ...] | None = None
    # (field index, formatted value)
    observed_fields: tuple[tuple[int, str], ...] = ()
    # A bit for each field in ``observed_fields``.
    observed_mask: int = 0
    # Stands for any number of unobserved steps, including none.
    is_unbounded_gap: bool = False
    is_fault: bool = False

    @property
    def is_unobserved(self) -> bool:
        """Whether neither the transition nor any field was observed."""
        return self.event is None and not self.observed_fields


class StepTracks:
    """A step recording resolved against a model: one sequence of `RecordedStep` per track.

    Raises `UsageError` if the recording names tracks, transitions, parameters or fields that the model lacks.
    """

    def __init__(self, model: Model[Any], scope: Any, events: Iterable[Base]) -> None:
        all_events = list(events)
        self.scope = _apply_recorded_bounds(scope, all_events)
        self.selection = build_selection(model, self.scope)
        # The search only needs transitions. Properties are checked afterwards, on the run found.
        transitions_only = dataclasses.replace(
            self.selection, predicates=(), liveness_instances=(), step_properties=(), assertions=frozenset()
        )
        self.model = model
        self.evaluator = Evaluator(model, self.scope, transitions_only)
        self.field_indexes = {f.label: i for i, f in enumerate(self.evaluator.schema.fields[:-1])}
        self.instances: dict[str, list[Instance]] = {ENVIRONMENT_TRACK: []}
        for instance in transitions_only.transitions:
            self.instances.setdefault(get_step_track(model, instance), []).append(instance)
        by_track: dict[str, list[Base]] = {}
        for event in all_events:
            if isinstance(event, Step) and event.track not in self.instances:
                raise UsageError(
                    f"{_format_location(event)}: unknown track '{event.track}'",
                    hint=suggest_known(event.track, self.instances),
                )
            if event.track in self.instances:
                by_track.setdefault(event.track, []).append(event)
        self.names = tuple(name for name in self.instances if name in by_track)
        self.tracks = tuple(tuple(self._build_track(name, by_track[name])) for name in self.names)
        if not any(self.tracks):
            raise UsageError("the recording contains no model steps")
        self.has_unbounded_gap = any(step.is_unbounded_gap for steps in self.tracks for step in steps)

    def _build_track(self, track: str, events: list[Base]) -> Iterator[RecordedStep]:
        """Yield a track's steps in order, with an unobserved step for each skipped sequence number."""
        track_instances = tuple(self.instances[track])
        next_seq = 0
        for event in sorted(events, key=lambda event: event.seq):
            if event.seq < next_seq:
                raise UsageError(f"{_format_location(event)}: duplicate sequence number {event.seq}")
            for _ in range(event.seq - next_seq):
                yield RecordedStep(None, track_instances)
            next_seq = event.seq + 1
            if isinstance(event, Missing):
                yield RecordedStep(None, track_instances, is_unbounded_gap=True)
            elif isinstance(event, Step):
                yield self._build_step(event, track_instances)
            else:
                raise UsageError(
                    f"{_format_location(event)}: event kind '{get_kind_name(type(event))}' is not a model step"
                )

    def _build_step(self, event: Step, track_instances: tuple[Instance, ...]) -> RecordedStep:
        """Resolve a `Step` event to its candidate instances and observed field indexes."""
        seen = []
        for label, value in event.seen.items():
            if label not in self.field_indexes:
                raise UsageError(
                    f"{_format_location(event)}: the state has no field '{label}'",
                    hint=suggest_known(label, self.field_indexes),
                )
            seen.append((self.field_indexes[label], value))
        mask = 0
        for index, _ in seen:
            mask |= 1 << index
        if event.transition is None:
            return RecordedStep(None, track_instances, event.choices, tuple(seen), mask)
        if event.transition not in self.model.transitions:
            raise UsageError(
                f"{_format_location(event)}: the model has no transition '{event.transition}'",
                hint=suggest_known(event.transition, self.model.transitions),
            )
        named = [instance for instance in track_instances if instance.name == event.transition]
        candidates = tuple(i for i in named if _matches_arguments(i, event.arguments))
        for name in event.arguments:
            if named and name not in named[0].named_arguments:
                raise UsageError(
                    f"{_format_location(event)}: transition '{event.transition}' has no parameter '{name}'",
                    hint=suggest_known(name, named[0].named_arguments),
                )
        fault = self.model.transitions[event.transition].fault
        return RecordedStep(event, candidates, event.choices, tuple(seen), mask, is_fault=fault)

    def find_differences(self, step: RecordedStep, after: State) -> tuple[tuple[str, str, str], ...]:
        """Return (label, observed value, actual value) for each field of ``after`` that contradicts the observation."""
        fields = self.evaluator.schema.fields
        return tuple(
            (fields[index].label, value, actual)
            for index, value in step.observed_fields
            if (actual := render(after[index])) != value
        )

    def label_cut(self, cut: Cut) -> dict[str, int]:
        """Return the cut as a mapping from track name to step count."""
        return dict(zip(self.names, cut, strict=True))


def _format_location(event: Base) -> str:
    """Return an event's source location, or else its track and sequence number, for an error message."""
    return event.at or f"{event.track}, event {event.seq}"


def suggest_known(name: str, known: Collection[str]) -> str:
    """Return a hint with the most similar known name, or else with the first few known names."""
    examples = ", ".join(list(known)[:MAX_LISTED_NAMES]) + ", …" * (len(known) > MAX_LISTED_NAMES)
    return format_suggestion(name, known) or (f"choose from {examples}" if known else "")


def _matches_arguments(instance: Instance, arguments: dict[str, str]) -> bool:
    """Return whether the instance's arguments equal all the observed ones."""
    named = instance.named_arguments
    return all(name not in named or render(named[name]) == value for name, value in arguments.items())


def _apply_recorded_bounds(scope: Any, events: list[Base]) -> Any:
    """Return the scope with the options from the recording's header applied and validated."""
    for event in events:
        if isinstance(event, Recording) and event.bounds:
            known = {f.name for f in list_options(type(scope))}
            if unknown := event.bounds.keys() - known:
                name = min(unknown)
                raise UsageError(
                    f"{_format_location(event)}: the model has no option '{name}'",
                    hint=suggest_known(name, sorted(known)),
                )
            scope = dataclasses.replace(scope, **resolve_choice_aliases(type(scope), event.bounds)[0])
    validate_scope(scope)
    return scope
