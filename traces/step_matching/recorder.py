"""A model's own steps as a recording: who takes a step, on which track it is, and how a walk is written down.

There is one track for each who acts (`s1/steps` for server 1) and one for the environment, to which belong steps that
nobody takes alone, such as a partition. A transition says which it is. Two tracks are not ordered. Who has no track
took no step: where a recording lacks one, or its end, it says so with `Missing`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import msgspec

from zabcheck.checker.counterexample.builder import render_named_values
from zabcheck.checker.dsl.scope import list_options
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.exploration.simulation import SplitMix64
from zabcheck.traces.event import Recording, Step
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Mapping, Sequence

    from zabcheck.checker.dsl.model import Instance, Model
    from zabcheck.checker.evaluation.evaluator import PathStep
    from zabcheck.checker.result import Trace
    from zabcheck.traces.event import Base

ENVIRONMENT_TRACK = "environment/steps"
"""The track of the steps that belong to nobody."""


def get_step_track(model: Model[Any], instance: Instance) -> str:
    """The name of the track on which a step is recorded."""
    actor = model.transitions[instance.name].get_actor(instance)
    if actor is None:
        return ENVIRONMENT_TRACK
    return f"s{actor}/steps" if isinstance(actor, int) else f"{actor}/steps"


class StepRecorder:
    """Writes steps down as they are taken, each on the track of who takes it."""

    def __init__(self, model: Model[Any]) -> None:
        self._model = model
        self._tracks: dict[str, Track] = {}

    def build_header(self, scope: Any, made_by: str | None = None) -> Recording:
        """The first event: the bounds that the steps keep to."""
        bounds = {f.name: getattr(scope, f.name) for f in list_options(type(scope))}
        return Recording(track="recording", seq=0, made_by=made_by, model=self._model.name, bounds=bounds)

    def record_step(
        self,
        instance: Instance,
        choices: tuple[int, ...] = (),
        seen: Mapping[str, str] | None = None,
        at: str = "",
    ) -> Step:
        """A step as an event. ``seen`` are fields of the state after it, by their labels."""
        name = get_step_track(self._model, instance)
        if name not in self._tracks:
            actor = self._model.transitions[instance.name].get_actor(instance)
            self._tracks[name] = Track(name, actor if isinstance(actor, int) else None)
        return self._tracks[name].create_event(
            Step,
            at,
            transition=instance.name,
            arguments=render_named_values(instance.named_arguments),
            choices=choices or None,
            seen=dict(seen or {}),
        )


def record_walk(
    model: Model[Any], scope: Any, seed: int, steps: int, seen: Callable[[str], bool] = lambda _: False
) -> list[Step]:
    """A random walk of at most ``steps`` steps, as they were taken.

    ``seen`` says of which fields, by label, the new value is noted wherever a step changes one. The walk may be
    shorter where nothing more can happen.
    """
    evaluator = Evaluator(model, scope, build_selection(model, scope, ()))
    remembering, writer, random = MemoizedEvaluator(evaluator), StepRecorder(model), SplitMix64(seed, 1)
    labels = [field.label for field in evaluator.schema.fields]
    ids = remembering.intern_state(evaluator.initial[random.draw_below(len(evaluator.initial))])
    recorded: list[Step] = []
    while len(recorded) < steps:
        enabled = [
            (instance, way)
            for instance in evaluator.selection.transitions
            for way in remembering.get_effects(instance, ids).branches
        ]
        if not enabled:
            break
        instance, way = enabled[random.draw_below(len(enabled))]
        before, ids = ids, remembering.apply_branch(ids, way)
        values = {
            labels[i]: remembering.render_field(ids, i)
            for i, (old, new) in enumerate(zip(before, ids, strict=True))
            if old != new and seen(labels[i])
        }
        recorded.append(
            writer.record_step(instance, way.choices, values, at=f"walk {seed}, step {len(recorded)}")
        )
    return recorded


def record_run(
    model: Model[Any], scope: Any, path: Sequence[PathStep], trace: Trace, made_by: str
) -> list[Base]:
    """A run that is known, with all that each step changed: ``path`` and ``trace`` are the same one."""
    writer = StepRecorder(model)
    steps = (
        writer.record_step(
            taken.instance, taken.choices, {change.field: change.after for change in step.changes}
        )
        for taken, step in zip(path, trace.steps, strict=True)
    )
    return [writer.build_header(scope, made_by), *steps]


def hide_steps(events: Iterable[Step], which: Container[int]) -> list[Step]:
    """The events without those in ``which``, by their place in the list.

    What is left of the last one of a track is that there was one: without it nobody could tell that it is missing.
    """
    listed = list(events)
    last: dict[str, Base] = {event.track: event for event in listed}
    kept = []
    for place, event in enumerate(listed):
        if place not in which:
            kept.append(event)
        elif event is last[event.track]:
            bare: dict[str, Any] = {"transition": None, "arguments": {}, "choices": None, "seen": {}}
            kept.append(msgspec.structs.replace(event, **bare))
    return kept
