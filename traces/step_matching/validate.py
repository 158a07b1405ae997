"""Recordings of a model's own steps: explained by a run of the model, which fills in the steps that were not observed.

`step_tracks` makes a recording into tracks, `stepsearch` looks for a run, `stuck` explains why there is none.

A property is judged on the run that was found, not on what the search tried on the way; it is violated only if every
run that explains the recording violates it.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from zabcheck.checker.counterexample.builder import replay_path
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.exploration.problem import Limits
from zabcheck.traces.step_matching.rejection import TraceRejection, explain_rejection
from zabcheck.traces.step_matching.search import SearchLimitError, TraceSearch
from zabcheck.traces.step_matching.tracks import StepTracks

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.dsl.model import Model, Property
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.traces.event import Base

StepVerdict = Literal["conforms", "violates", "rejected", "inconclusive"]
DEFAULT_LIMITS = Limits(states=1_000_000, seconds=60, memory=None)
"""The limits when no others are given."""


@dataclass(frozen=True)
class StepOutcome:
    """The result of a search for a run.

    ``conforms``: a run of the model explains the recording. ``violates``: so it does, and every such run violates one
    of ``properties``. ``rejected``: no run does. ``inconclusive``: ``reason`` says why it is not known.
    """

    verdict: StepVerdict
    reason: str
    tracks: dict[str, int]
    """number of steps of each, the unobserved ones too"""
    states: int
    """pairs of a cut and a state that were visited"""
    seconds: float
    path: tuple[PathStep, ...] = ()
    """a run that explains the recording"""
    root: int = 0
    """the initial state that it begins in"""
    properties: dict[str, str] = field(default_factory=dict)
    """properties that the run violates, each with the place and the reason"""
    rejection: TraceRejection | None = None


def validate_steps(
    model: Model[Any],
    scope: Any,
    events: Iterable[Base],
    limits: Limits = DEFAULT_LIMITS,
    *,
    properties: bool = True,
    reduced: bool = True,
) -> StepOutcome:
    """Look for a run of ``model`` that explains a recording of its steps.

    The recording may name bounds of its own, which replace those of ``scope``. ``properties`` says whether invariants,
    step properties and assertions are judged on the run. Without ``reduced`` every order of steps is tried; the
    verdict is the same.
    """
    started = time.monotonic()
    recorded = StepTracks(model, scope, events)
    search = TraceSearch(recorded, limits, reduced=reduced)
    tracks = {name: len(items) for name, items in zip(recorded.names, recorded.tracks, strict=True)}

    def outcome(verdict: StepVerdict, reason: str, **more: Any) -> StepOutcome:
        return StepOutcome(verdict, reason, tracks, search.states, time.monotonic() - started, **more)

    try:
        found = search.run()
    except SearchLimitError as bound:
        return outcome("inconclusive", f"{bound} before a run was found that explains the recording")
    if found is None:
        rejection = explain_rejection(recorded, search)
        return outcome("rejected", rejection.headline, rejection=rejection)
    number, path = found
    run = {"path": tuple(path), "root": number}
    judge = RunPropertyChecker(recorded)
    violated = judge.find_violations(number, path) if properties else {}
    if not violated:
        return outcome("conforms", "", **run)
    for name, where in violated.items():
        try:
            other = judge.has_satisfying_run(recorded.model.properties[name], limits)
        except SearchLimitError as bound:
            return outcome(
                "inconclusive",
                f"the run that was found violates {name} ({where}); {bound} before it was known whether all do",
                properties=violated,
                **run,
            )
        if not other:
            return outcome(
                "violates",
                f"every run that explains the recording violates {name} ({where})",
                properties={name: where},
                **run,
            )
    names = ", ".join(violated)
    return outcome(
        "inconclusive",
        f"some behaviours consistent with the recording violate {names}",
        properties=violated,
        **run,
    )


class RunPropertyChecker:
    """Holds runs against the properties of a model."""

    def __init__(self, recorded: StepTracks) -> None:
        self._recorded = recorded
        self._evaluator = Evaluator(recorded.model, recorded.scope, recorded.selection)
        self._memoized = MemoizedEvaluator(self._evaluator)
        self._invariants = [
            (prop, instance)
            for prop, instance in recorded.selection.predicates
            if prop.kind is PropertyKind.INVARIANT
        ]

    def find_violations(self, root: int, path: list[PathStep]) -> dict[str, str]:
        """The properties that a run violates, each with where it does first, and what the property says of it."""
        states = replay_path(self._evaluator, self._evaluator.initial[root], path)
        violated: dict[str, str] = {}
        for number, state in enumerate(states):
            after = f"after step {number}, {path[number - 1].instance}" if number else "in the initial state"
            for name in sorted(state[self._evaluator.schema.failed_index]):
                violated.setdefault(name, after)
            ids = self._memoized.intern_state(state)
            for prop, instance in self._invariants:
                if prop.name not in violated and not (said := self._memoized.evaluate(prop, instance, ids)):
                    violated[prop.name] = f"{after}: {said}" if isinstance(said, str) else after
        return violated

    def has_satisfying_run(self, prop: Property, limits: Limits) -> bool:
        """True if some run explains the recording and does not violate ``prop``."""
        recorded = self._recorded
        selection = build_selection(recorded.model, recorded.scope, (prop.name,))
        evaluator = Evaluator(recorded.model, recorded.scope, selection)
        invariants = [pair for pair in selection.predicates if pair[0].kind is PropertyKind.INVARIANT]

        def violates(state: State) -> bool:
            return bool(state[evaluator.schema.failed_index]) or not all(
                evaluator.evaluate(state, declared, instance) for declared, instance in invariants
            )

        def forbids(before: StateIds, taken: PathStep, after: StateIds) -> bool:
            if invariants:
                return violates(search.memoized.decode_state(after))
            led_to = evaluator.take_step(search.memoized.decode_state(before), taken)
            return led_to is not None and violates(led_to)

        search = TraceSearch(recorded, limits, forbids=forbids)
        return not all(map(violates, evaluator.initial)) and search.run() is not None
