"""The course of the thing that a run is about, such as a transaction or a lock: the story that is told of it first.

A run has many steps, and few of them matter to one transaction. `Followed` has only those after which something is
another: who leads or follows, and who has the transaction where.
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
    """The part of one who acts, at one moment, and the place where it has the thing that is followed."""

    role: str = ""
    """such as ``leads epoch 3``; the name of who acts is put in front of it"""
    place: str = ""
    """such as ``on disk``; empty where it does not have the thing"""
    active: bool = False
    """it leads, or holds what others wait for: drawn strongly"""
    idle: bool = False
    """it belongs to nobody yet, as who looks for a leader: drawn faintly"""
    durable: bool = False
    """``place`` outlives a crash"""
    down: bool = False
    """it does not run; found out by `zabcheck.checker.Model.runs`"""


@dataclass(frozen=True)
class LifecycleEvent:
    """A step, or an event of a recording, after which something is another than before."""

    number: int
    """of the step, from 1; 0 is what was there before"""
    happening: str
    """the step or event itself, in words"""
    standings: tuple[Standing, ...]
    """afterwards, in the order of the lanes"""
    status: str = ""
    """the state of the thing for everybody afterwards, such as ``committed``; a comma begins what is wrong with that"""
    time: str = ""
    """on the clock, in a recording"""


@dataclass(frozen=True)
class Lifecycle:
    """The course of one thing through a run, or only the parts that everybody plays where ``subject`` is empty."""

    subject: str
    """such as ``transaction 2.1``"""
    lanes: tuple[str, ...]
    moments: tuple[LifecycleEvent, ...]
    """the first is how it began"""
    meaning: str = ""
    """the subject explained to who meets its name for the first time"""
    turning_point: int | None = None
    """the step that is the mistake: what comes later follows from it"""
    reason: str = ""
    """the reason why that step is one, in a sentence"""
    expected: str = ""
    """the right step in place of it, in a sentence"""
    clock: str = ""
    """the date and the zone of the times, in a recording, such as ``2026-11-22, UTC``"""

    def with_turning_point(self, number: int, happening: str, reason: str, expected: str) -> Lifecycle:
        """The same course with its turning point, at which often nothing is lost yet: then it is one more moment."""
        moments = list(self.moments)
        place = next((i for i, moment in enumerate(moments) if moment.number >= number), len(moments))
        if moments and (place == len(moments) or moments[place].number != number):
            before = moments[place - 1]
            moments.insert(place, LifecycleEvent(number, happening, before.standings, before.status))
        return dataclasses.replace(
            self, moments=tuple(moments), turning_point=number, reason=reason, expected=expected
        )


def build_lifecycle(evaluator: Evaluator, states: Sequence[State], trace: Trace) -> Lifecycle | None:
    """The course of what ``trace`` is about through ``states``; ``None`` if its model does not say what to follow.

    A thing that is where it was in every state has no course: then it is told who did what.
    """
    declared = evaluator.model.lifecycle_spec
    if declared is None:
        return None
    name, thing = _choose_subject(declared.list_subjects, evaluator, states, trace)
    moments = _collect_events(evaluator, declared, states, trace, () if name is None else (thing,))
    if name is None or len({(tuple(s.place for s in m.standings), m.status) for m in moments}) == 1:
        return Lifecycle("", trace.lanes, _collect_events(evaluator, declared, states, trace, ()))
    meaning = declared.explain_subject(thing) if declared.explain_subject else ""
    return Lifecycle(f"{declared.subject_kind} {name}".strip(), trace.lanes, moments, meaning)


def _collect_events(
    evaluator: Evaluator,
    declared: LifecycleSpec,
    states: Sequence[State],
    trace: Trace,
    given: tuple[Any, ...],
) -> tuple[LifecycleEvent, ...]:
    """The states in which somebody stands otherwise than before; ``given`` has the thing, if one is followed."""
    from zabcheck.checker.counterexample.message_flow import list_actors  # noqa: PLC0415 - models import this module, and it needs theirs

    everybody = list_actors(evaluator)
    moments: list[LifecycleEvent] = []
    for number, state in enumerate(states):
        view = evaluator.load_proxy(state)
        standings = tuple(
            dataclasses.replace(
                declared.get_standing(view, one, *given), down=not evaluator.is_running(state, one)
            )
            for one in everybody
        )
        status = declared.get_status(view, *given) if given and declared.get_status else ""
        step = trace.steps[number - 1] if number else None
        same = moments and (standings, status) == (moments[-1].standings, moments[-1].status)
        if not same or (step and step.fault):
            moments.append(LifecycleEvent(number, step.words if step else "", standings, status))
    return tuple(moments)


def _choose_subject(
    among: Any, evaluator: Evaluator, states: Sequence[State], trace: Trace
) -> tuple[str | None, Any]:
    """The thing that the verdict names, else the one that came last, with its name; no name if there is none."""
    known: dict[str, Any] = {}
    for state in states if among else ():
        for name, thing in among(evaluator.load_proxy(state)).items():
            known.setdefault(name, thing)
    said = " ".join((trace.clause, *trace.arguments.values()))
    named = [name for name in known if re.search(rf"(?<![\w.]){re.escape(name)}(?![\w.])", said)]
    for chosen in reversed(named or list(known)):
        return chosen, known[chosen]
    return None, None
