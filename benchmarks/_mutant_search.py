"""Runs some scopes of the standard suite for ``mutation.py``, which starts it on a changed copy of the package."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING

from _suite_coverage import list_reached_goals, run_scope

from zabcheck.checker.diagnostics import StopCause
from zabcheck.checker.errors import CheckerError, UsageError
from zabcheck.checks.suite import is_undecided
from zabcheck.model.zookeeper.presets.suite import CHANGE_GOAL, REQUIRED_GOALS, SCOPES

if TYPE_CHECKING:
    from collections.abc import Iterable

VIOLATION, EXCEPTION, UNDECIDED, NOT_EXERCISED, CUT_OFF, SURVIVED = OUTCOMES = (
    "violation",
    "exception or other error",
    "undecided, as for liveness at a bound",
    "guarantee not exercised",
    "cut off",
    "survived",
)
_LIMITS = StopCause.STATE_LIMIT, StopCause.TIME_LIMIT, StopCause.MEMORY_LIMIT, StopCause.GRAPH_TOO_LARGE


def search(limits: Iterable[tuple[int, int, float]], other_goals: Iterable[str]) -> tuple[str, str]:
    """Return one of ``OUTCOMES`` and its explanation. Like the suite, continue past a scope that is undecided.

    ``limits`` are each scope's number, states and seconds. ``other_goals`` are those that the other scopes reach.
    """
    goals, undecided = set(other_goals), ""
    for number, states, seconds in limits:
        name = SCOPES[number].name
        try:
            result = run_scope(number, states, seconds)
        except CheckerError as error:
            if undecided and isinstance(error, UsageError):
                continue
            return EXCEPTION, f"{name}: {str(error).splitlines()[0]}"
        if result.verdict == "violated":
            violated = [key for key, outcome in result.properties.items() if outcome.verdict == "violated"]
            return VIOLATION, f"{name}: {', '.join(violated)}"
        if is_undecided(result):
            undecided = undecided or f"{name}: {result.reason}"
        elif result.verdict != "holds":
            is_cut_off = result.stop_reason and result.stop_reason.cause in _LIMITS
            return (
                CUT_OFF if is_cut_off and not undecided else UNDECIDED,
                undecided or f"{name}: {result.reason}",
            )
        if (
            not undecided
            and (change := result.properties.get(CHANGE_GOAL)) is not None
            and change.verdict == "unreached"
        ):
            return NOT_EXERCISED, f"{name}: {CHANGE_GOAL}"
        goals.update(list_reached_goals(result))
    if undecided:
        return UNDECIDED, undecided
    missing = [goal for goal in REQUIRED_GOALS if goal not in goals]
    return NOT_EXERCISED if missing else SURVIVED, ", ".join(missing)


if __name__ == "__main__":
    print(json.dumps(search(*json.load(sys.stdin))))
