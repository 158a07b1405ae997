"""Validates a step recording: finds a matching run of the model, then checks the model's properties on it.

Properties are checked only on complete matching runs, not on states that the search abandoned. A property is
reported as violated only if every matching run violates it.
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


@dataclass(frozen=True)
class StepOutcome:
    """The result of validating a step recording.

    The verdict is ``conforms`` if a run matches, ``violates`` if runs match but all violate one of ``properties``,
    ``rejected`` if no run matches, and otherwise ``inconclusive``, as explained by ``reason``.
    """

    verdict: StepVerdict
    reason: str
    # Steps per track, including unobserved ones.
    tracks: dict[str, int]
    # Search nodes (pairs of a cut and a state) visited.
    states: int
    seconds: float
    # A matching run.
    path: tuple[PathStep, ...] = ()
    # The index of that run's initial state.
    root: int = 0
    # The properties that the run violates, each with a description of where and why.
    properties: dict[str, str] = field(default_factory=dict)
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
    """Search for a run of ``model`` that matches a step recording, and check properties on it.

    Scope options in the recording's header override those of ``scope``. ``properties`` enables the checking of
    invariants, step properties and assertions. ``reduced`` enables partial-order reduction, which does not affect
    the verdict.
    """
    started = time.monotonic()
    step_tracks = StepTracks(model, scope, events)
    search = TraceSearch(step_tracks, limits, reduced=reduced)
    tracks = {name: len(steps) for name, steps in zip(step_tracks.names, step_tracks.tracks, strict=True)}

    def build_outcome(verdict: StepVerdict, reason: str, **fields: Any) -> StepOutcome:
        return StepOutcome(verdict, reason, tracks, search.states, time.monotonic() - started, **fields)

    try:
        match = search.run()
    except SearchLimitError as limit:
        return build_outcome("inconclusive", f"{limit} before a matching trace of the model was found")
    if match is None:
        rejection = explain_rejection(step_tracks, search)
        return build_outcome("rejected", rejection.headline, rejection=rejection)
    root, path = match
    run = {"path": tuple(path), "root": root}
    property_checker = RunPropertyChecker(step_tracks)
    violated = property_checker.find_violations(root, path) if properties else {}
    if not violated:
        return build_outcome("conforms", "", **run)
    for name, position in violated.items():
        try:
            is_avoidable = property_checker.has_satisfying_run(step_tracks.model.properties[name], limits)
        except SearchLimitError as limit:
            return build_outcome(
                "inconclusive",
                f"one matching trace violates {name} ({position}), and {limit} before the others were searched",
                properties=violated,
                **run,
            )
        if not is_avoidable:
            return build_outcome(
                "violates",
                f"every trace that matches the recording violates {name} ({position})",
                properties={name: position},
                **run,
            )
    names = ", ".join(violated)
    return build_outcome(
        "inconclusive",
        f"only some of the traces that match the recording violate {names}",
        properties=violated,
        **run,
    )


class RunPropertyChecker:
    """Checks a model's safety properties on the runs that match a recording."""

    def __init__(self, step_tracks: StepTracks) -> None:
        self._recorded = step_tracks
        self._evaluator = Evaluator(step_tracks.model, step_tracks.scope, step_tracks.selection)
        self._memoized = MemoizedEvaluator(self._evaluator)
        self._invariants = [
            (prop, instance)
            for prop, instance in step_tracks.selection.predicates
            if prop.kind is PropertyKind.INVARIANT
        ]

    def find_violations(self, root: int, path: list[PathStep]) -> dict[str, str]:
        """Replay a run and return each violated property with a description of its first violation."""
        states = replay_path(self._evaluator, self._evaluator.initial[root], path)
        violated: dict[str, str] = {}
        for number, state in enumerate(states):
            after = f"after step {number}, {path[number - 1].instance}" if number else "in the initial state"
            for name in sorted(state[self._evaluator.schema.failed_index]):
                violated.setdefault(name, after)
            ids = self._memoized.intern_state(state)
            for prop, instance in self._invariants:
                if prop.name not in violated and not (result := self._memoized.evaluate(prop, instance, ids)):
                    violated[prop.name] = f"{after}: {result}" if isinstance(result, str) else after
        return violated

    def has_satisfying_run(self, prop: Property, limits: Limits) -> bool:
        """Return whether some run matches the recording without violating ``prop``, by a second, unreduced search."""
        step_tracks = self._recorded
        selection = build_selection(step_tracks.model, step_tracks.scope, (prop.name,))
        evaluator = Evaluator(step_tracks.model, step_tracks.scope, selection)
        invariants = [pair for pair in selection.predicates if pair[0].kind is PropertyKind.INVARIANT]

        def violates(state: State) -> bool:
            """Return whether the state has a failed assertion or violates the selected invariant."""
            return bool(state[evaluator.schema.failed_index]) or not all(
                evaluator.evaluate(state, declared, instance) for declared, instance in invariants
            )

        def forbids(before: StateIds, taken: PathStep, after: StateIds) -> bool:
            """Return whether taking this step violates the property, so that the search must avoid it."""
            if invariants:
                return violates(search.memoized.decode_state(after))
            successor = evaluator.take_step(search.memoized.decode_state(before), taken)
            return successor is not None and violates(successor)

        search = TraceSearch(step_tracks, limits, forbids=forbids)
        return not all(map(violates, evaluator.initial)) and search.run() is not None
