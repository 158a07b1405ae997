"""Detects vacuous passes: properties that hold only because the search never exercised them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.dsl.model import LIVENESS, Kind
from zabcheck.checker.dsl.scope import find_unmet, typed
from zabcheck.checker.errors import ContractError
from zabcheck.checker.result import CoverageGoal

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Mapping

    from zabcheck.checker.dsl.model import Instance, Property
    from zabcheck.checker.exploration.problem import Problem, Tally
    from zabcheck.checker.result import CheckResult

SHOWN = 4
"""Names in a remark; the others are counted."""


def vacuous(problem: Problem, tally: Tally) -> dict[str, str]:
    """Return the properties that hold vacuously, each with the reason.

    ``tally`` is that of a search that left out no state and found none of these properties violated.
    """
    selection = problem.selection
    instances: dict[str, list[Instance]] = {}
    demands = [(demand.prop, demand.instance) for demand in selection.demands]
    others = [(prop, instance) for prop, instance in selection.predicates if prop.kind not in LIVENESS]
    for prop, instance in (*others, *selection.steps, *demands):
        instances.setdefault(prop.name, []).append(instance)
    evaluator = problem.evaluator

    def is_settled(prop: Property, instance: Instance) -> bool:
        """True if a property looks in the initial state only at what is the same in all states.

        It is deterministic, so it looks at nothing else in any other state.
        """
        try:
            return tally.moving.isdisjoint(evaluator.fields_read(evaluator.initial[0], prop, instance))
        except ContractError:  # a step property need not bear a step that changes nothing
            return False

    def why(prop: Property) -> str:
        if (goal := describe_coverage(problem, tally, prop)) and not goal.reached:
            hint = f"; try {typed(goal.unmet)}" if goal.unmet else ""
            return f"vacuous (its coverage goal {goal.name} was not reached{hint})"
        if prop.kind is Kind.ASSERTION:
            is_tested = prop.unreachable or prop.name in tally.checked
            return "" if is_tested else "vacuous (no step evaluates it)"
        if prop.name not in instances:
            return "vacuous (its domain is empty in this scope)"
        if prop.kind in LIVENESS and prop.name not in tally.demanded:
            return "vacuous (its condition is never true)"
        if all(is_settled(prop, instance) for instance in instances[prop.name]):
            return "vacuous (no step changes the fields that it reads)"
        return ""

    not_holding = tally.found.keys() | tally.undecided.keys()
    holding = [
        p for p in selection.checked if p.kind not in (Kind.GOAL, Kind.FINAL) and p.name not in not_holding
    ]
    return {prop.name: reason for prop in holding if (reason := why(prop))}


def describe_coverage(problem: Problem, tally: Tally, prop: Property) -> CoverageGoal | None:
    """Return the outcome of a property's coverage goal; ``None`` if it has none, or the search left the goal out."""
    goal, selection = problem.model.find_coverage_goal(prop.name), problem.selection
    if goal is None or (goal not in selection.checked and goal.name not in selection.unchecked):
        return None
    unmet = find_unmet(problem.scope, {**goal.needs, **goal.reached_with})
    return CoverageGoal(goal.name, goal.sentence, goal.name in tally.found, unmet)


def select_prominent(
    result: CheckResult, selected: Container[str], chosen: Collection[str]
) -> tuple[str, ...]:
    """Return the vacuous properties that belong in the first line of a pass; ``chosen`` are the caller's bounds."""

    def is_limited_by_caller(goal: CoverageGoal | None) -> bool:
        if goal is None or goal.reached:
            return False
        return not goal.unmet.keys().isdisjoint(chosen) if goal.unmet else bool(chosen)

    return tuple(
        name
        for name, outcome in result.properties.items()
        if result.verdict == "holds" and outcome.vacuous
        if name in selected or name in result.guarantees or is_limited_by_caller(outcome.coverage_goal)
    )


def grouped(reasons: Mapping[str, str]) -> tuple[str, ...]:
    """A line for each reason, with the names that have it."""
    names: dict[str, list[str]] = {}
    for name, reason in reasons.items():
        names.setdefault(reason, []).append(name)
    return tuple(f"{reason}: {listed(having)}" for reason, having in names.items())


def listed(names: list[str]) -> str:
    """Names in a line: the first of them, and how many more there are."""
    if len(names) <= SHOWN + 1:
        return ", ".join(names)
    return f"{', '.join(names[:SHOWN])} and {len(names) - SHOWN} more"
