"""Summarizes a trace as the lifecycle of one subject, such as a transaction or a lock.

Few steps of a trace matter to one transaction. A `Lifecycle` keeps only the faults and the steps that change an
actor's role, the subject's location or its status.
"""

import dataclasses
import re
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.message_flow import list_actors
from zabcheck.checker.dsl.report_data import ImportantNarration, ProblemStatus
from zabcheck.checker.result import Lifecycle, LifecycleEvent

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import LifecycleSpec
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.checker.result import Trace

__all__ = ["Lifecycle", "LifecycleEvent", "build_lifecycle", "build_lifecycles"]


def build_lifecycle(evaluator: Evaluator, states: Sequence[State], trace: Trace) -> Lifecycle | None:
    """Return the lifecycle of the subject that ``trace`` concerns, or ``None`` if the model lacks `Model.follow`.

    If the subject's location and status never change, the lifecycle lists only the actors' roles.
    """
    spec = evaluator.model.lifecycle_spec
    if spec is None:
        return None
    subjects = _list_subjects(spec, evaluator, states)
    name = _choose_subject(subjects, trace)
    lifecycle = None if name is None else _follow(evaluator, spec, states, trace, name, subjects[name])
    return lifecycle or Lifecycle("", trace.lanes, _collect_events(evaluator, spec, states, trace, ()))


def build_lifecycles(evaluator: Evaluator, states: Sequence[State], trace: Trace) -> tuple[Lifecycle, ...]:
    """Return the lifecycle of every subject that ``trace`` creates."""
    if (spec := evaluator.model.lifecycle_spec) is None:
        return ()
    initial = _list_subjects(spec, evaluator, states[:1])
    created = (item for item in _list_subjects(spec, evaluator, states).items() if item[0] not in initial)
    return tuple(filter(None, (_follow(evaluator, spec, states, trace, *item) for item in created)))


def _follow(
    evaluator: Evaluator, spec: LifecycleSpec, states: Sequence[State], trace: Trace, name: str, subject: Any
) -> Lifecycle | None:
    """Return the lifecycle of one subject, or ``None`` if its location and status never change."""
    events = _collect_events(evaluator, spec, states, trace, (subject,))
    if len({(tuple(s.place for s in m.standings), m.status) for m in events}) == 1:
        return None
    meaning = spec.explain_subject(subject) if spec.explain_subject else ""
    return Lifecycle(f"{spec.subject_kind} {name}".strip(), trace.lanes, events, meaning, subject_name=name)


def _collect_events(
    evaluator: Evaluator,
    spec: LifecycleSpec,
    states: Sequence[State],
    trace: Trace,
    subject_args: tuple[Any, ...],
) -> tuple[LifecycleEvent, ...]:
    """Return an event for each fault and each change of standing or status. ``subject_args`` is empty or a subject."""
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
        is_shown = step is not None and (
            step.transition in spec.always_shown or isinstance(step.story, ImportantNarration)
        )
        if not is_unchanged or is_shown or (step and step.fault):
            words = step.words if step else ""
            has_problem = isinstance(status, ProblemStatus)
            events.append(LifecycleEvent(number, words, standings, str(status), "", has_problem, is_shown))
    return tuple(events)


def _list_subjects(spec: LifecycleSpec, evaluator: Evaluator, states: Sequence[State]) -> dict[str, Any]:
    """Return the subjects of all states by name, oldest first."""
    subjects: dict[str, Any] = {}
    if spec.list_subjects:
        for state in states:
            for name, subject in spec.list_subjects(evaluator.load_proxy(state)).items():
                subjects.setdefault(name, subject)
    return subjects


def _choose_subject(names: Collection[str], trace: Trace) -> str | None:
    """Return the name of the newest subject, preferring those that the violation mentions."""
    violation_text = " ".join((trace.clause, *trace.arguments.values()))
    mentioned = [
        name for name in names if re.search(rf"(?<![\w.]){re.escape(name)}(?![\w.])", violation_text)
    ]
    return next(reversed(mentioned or list(names)), None)
