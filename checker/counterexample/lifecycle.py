"""Summarizes a trace as the lifecycle of one subject, such as a transaction or a lock.

Few steps of a trace matter to one transaction. A `Lifecycle` keeps only the faults and the steps that change an
actor's role, the subject's location or its status.
"""

from __future__ import annotations

import dataclasses
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.dsl.model import LifecycleSpec
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.checker.result import Trace


@dataclass(frozen=True)
class Standing:
    """An actor's role in one state, and where that actor holds the followed subject."""

    role: str = ""
    """A phrase such as ``leads epoch 3``, shown after the actor's name."""
    place: str = ""
    """A phrase such as ``on disk``; empty if the actor does not have the subject."""
    active: bool = False
    """True if the actor leads, or holds a resource that others wait for. Drawn emphasized."""
    idle: bool = False
    """True if the actor has no role yet, as while it looks for a leader. Drawn faint."""
    durable: bool = False
    """True if ``place`` survives a crash."""
    down: bool = False
    """True if the actor is not running. The checker sets this from `zabcheck.checker.Model.runs`."""


@dataclass(frozen=True)
class LifecycleEvent:
    """A step of a trace, or an event of a recording, that changed an actor's standing or the subject's status."""

    number: int
    """The step's number, from 1; 0 is the initial state."""
    happening: str
    """The description of the step or event."""
    standings: tuple[Standing, ...]
    """Each actor's standing afterwards, in lane order."""
    status: str = ""
    """The subject's global status afterwards, such as ``committed``. Text after a comma describes a problem."""
    time: str = ""
    """The wall-clock time, in a recording."""


@dataclass(frozen=True)
class Lifecycle:
    """The history of one subject through a run. If ``subject`` is empty, only the actors' roles are listed."""

    subject: str
    """A name such as ``transaction 2.1``."""
    lanes: tuple[str, ...]
    moments: tuple[LifecycleEvent, ...]
    """The events in order; the first describes the initial state."""
    meaning: str = ""
    """An explanation of the subject's name."""
    turning_point: int | None = None
    """The number of the first faulty step, which is the root cause of the violation."""
    reason: str = ""
    """Why that step is faulty."""
    expected: str = ""
    """The correct behaviour at that step."""
    clock: str = ""
    """The date and time zone of a recording's times, such as ``2026-11-22, UTC``."""

    def with_turning_point(self, number: int, happening: str, reason: str, expected: str) -> Lifecycle:
        """Return a copy with step ``number`` as the root cause, adding an event if that step changed no standing."""
        moments = list(self.moments)
        position = next((i for i, moment in enumerate(moments) if moment.number >= number), len(moments))
        if moments and (position == len(moments) or moments[position].number != number):
            before = moments[position - 1]
            moments.insert(position, LifecycleEvent(number, happening, before.standings, before.status))
        return dataclasses.replace(
            self, moments=tuple(moments), turning_point=number, reason=reason, expected=expected
        )


def build_lifecycle(evaluator: Evaluator, states: Sequence[State], trace: Trace) -> Lifecycle | None:
    """Return the lifecycle of the subject that ``trace`` concerns, or ``None`` if the model lacks `Model.follow`.

    If the subject's location and status never change, the lifecycle lists only the actors' roles.
    """
    spec = evaluator.model.lifecycle_spec
    if spec is None:
        return None
    name, subject = _choose_subject(spec.list_subjects, evaluator, states, trace)
    events = _collect_events(evaluator, spec, states, trace, () if name is None else (subject,))
    if name is None or len({(tuple(s.place for s in m.standings), m.status) for m in events}) == 1:
        return Lifecycle("", trace.lanes, _collect_events(evaluator, spec, states, trace, ()))
    meaning = spec.explain_subject(subject) if spec.explain_subject else ""
    return Lifecycle(f"{spec.subject_kind} {name}".strip(), trace.lanes, events, meaning)


def _collect_events(
    evaluator: Evaluator,
    spec: LifecycleSpec,
    states: Sequence[State],
    trace: Trace,
    subject_args: tuple[Any, ...],
) -> tuple[LifecycleEvent, ...]:
    """Return an event for each fault and each change of standing or status. ``subject_args`` is the subject, or empty."""
    from zabcheck.checker.counterexample.message_flow import list_actors  # noqa: PLC0415 - models import this module, and it needs theirs

    all_actors = list_actors(evaluator)
    events: list[LifecycleEvent] = []
    for number, state in enumerate(states):
        proxy = evaluator.load_proxy(state)
        standings = tuple(
            dataclasses.replace(
                spec.get_standing(proxy, actor, *subject_args), down=not evaluator.is_running(state, actor)
            )
            for actor in all_actors
        )
        status = spec.get_status(proxy, *subject_args) if subject_args and spec.get_status else ""
        step = trace.steps[number - 1] if number else None
        is_unchanged = events and (standings, status) == (events[-1].standings, events[-1].status)
        if not is_unchanged or (step and step.fault):
            events.append(LifecycleEvent(number, step.words if step else "", standings, status))
    return tuple(events)


def _choose_subject(
    list_subjects: Any, evaluator: Evaluator, states: Sequence[State], trace: Trace
) -> tuple[str | None, Any]:
    """Return ``(name, subject)``: the newest subject that the violation mentions, else the newest, else two ``None``."""
    subjects: dict[str, Any] = {}
    for state in states if list_subjects else ():
        for name, subject in list_subjects(evaluator.load_proxy(state)).items():
            subjects.setdefault(name, subject)
    violation_text = " ".join((trace.clause, *trace.arguments.values()))
    mentioned = [name for name in subjects if re.search(rf"(?<![\w.]){re.escape(name)}(?![\w.])", violation_text)]
    for chosen in reversed(mentioned or list(subjects)):
        return chosen, subjects[chosen]
    return None, None
