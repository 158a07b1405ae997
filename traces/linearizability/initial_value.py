"""Checks a history whose initial value is unknown. All registers start with the same value, as with ``--initial``."""

import math
import shlex
from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.traces.linearizability.check import EARLIER_VALUE, check_history
from zabcheck.traces.results.linearization import RegisterHistory

if TYPE_CHECKING:
    from zabcheck.traces.results.linearization import Consistency, HistoryCheck, LongestPrefix

# A longer value is left out of the hint.
MAX_HINT_CHARS = 40


def check_with_unknown_initial(
    history: RegisterHistory, consistency: Consistency, max_states: int | None
) -> HistoryCheck:
    """Check a history, and report a violation only if no other initial value avoids it.

    The result is that of the value which explains most. A value that was inferred never gives a pass.
    """

    def check(history: RegisterHistory) -> HistoryCheck:
        return check_history(history, consistency, max_states)

    checks = [check(history)]
    if not checks[0].violations:
        return checks[0]
    for value in _list_candidates(history, checks[0].violations[0], check):
        checks.append(other := check(history._replace(initial=value)))
        if not other.violations:
            option = f"--initial {shlex.quote(value) if len(value) <= MAX_HINT_CHARS else 'VALUE'}"
            doubt = f"the history is invalid with the initial value {history.initial}; set the real one with `{option}`"
            return other._replace(unfinished="; ".join(filter(None, (doubt, other.unfinished))))
    best = max(checks, key=lambda each: (each.violations[0].blocked.returned, -len(each.violations)))
    return best._replace(fails_with_any_initial=True)


def _list_candidates(
    history: RegisterHistory, violation: LongestPrefix, check: Callable[[RegisterHistory], HistoryCheck]
) -> list[str]:
    """Return other initial values. If any value makes the history valid, one of these does."""
    first_writes: dict[tuple[str, str | None], float] = {}
    for each in sorted(history.operations, key=lambda each: each.invoked):
        first_writes.setdefault((each.key, each.written), each.invoked)
    for each in sorted(history.operations, key=lambda each: each.returned):
        if each.expected and each.returned < first_writes.get((each.key, each.expected), math.inf):
            # No write can have supplied this value.
            return [] if each.expected == history.initial else [each.expected]
    operations = violation.operations
    observers = [each for each in operations if each.expected]
    # One search, in which each register may start with any value, usually saves a search for each value.
    starts = {
        (each.key, each.expected): each._replace(
            expected=EARLIER_VALUE, written=each.expected, invoked=-math.inf, returned=math.inf
        )
        for each in observers
    }
    if check(RegisterHistory((*operations, *starts.values()), EARLIER_VALUE)).violations:
        return []
    values = dict.fromkeys(each.expected for each in (violation.blocked, *observers))
    return [value for value in values if value and value != history.initial]
