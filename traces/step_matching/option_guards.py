"""Finds values of options with which the guards of a refused step hold in the same state."""

from collections.abc import Sequence, Sized
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import validate_scope
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.traces.step_matching.large_sets import TrieSchema
from zabcheck.traces.step_matching.matcher import StepRunner

if TYPE_CHECKING:
    from dataclasses import Field

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.exploration.query import Query
    from zabcheck.traces.step_matching.log_validation import LogValidation

    # The options that differ from their defaults.
    Changes = dict[str, Any]

# A guard may compute with an option, so each of these values is tried.
SMALL_VALUES = range(128)


def change_options(query: Query, changes: Changes) -> Query:
    """Return the query with other options. The scope class is the user's code, and may raise anything."""
    scope = replace(query.scope, **changes)
    validate_scope(scope)
    return replace(query, scope=scope)


class GuardProbe:
    """Evaluates steps in the last state that a validation has matched, with other values of ``options``."""

    def __init__(self, validation: LogValidation, options: Sequence[Field[Any]]) -> None:
        self._query, self._options = validation.query, options
        self._scope, self._has_read_scope = self._query.varied_scope, False
        self._state: State = validation.matcher.memoized.decode_state(validation.matching_run[-1].ids)
        # The scope is a constant of the state, so the steps get one that forwards to the scope under test.
        cls = type(self._scope)
        forwarding = type(cls.__name__, (cls,), {"__getattribute__": lambda _, name: self._read_scope(name)})
        selection = validation.matcher.evaluator.selection
        evaluator = Evaluator(
            self._query.model, object.__new__(forwarding), selection, ignores=False, schema_class=TrieSchema
        )
        self._runner = StepRunner(evaluator.schema)

    def find_enabling_values(self, instance: Instance) -> Changes:
        """Return changes that enable a disabled step, if there are any. Each lets it pass a further condition."""
        changes: Changes = {}
        self._has_read_scope = False
        progress = self._measure_progress(instance, {})
        while self._has_read_scope and not progress[0]:
            moves = (
                changes | {option.name: value}
                for option in self._options
                for value in self._list_values(option, instance)
            )
            best = max(moves, key=lambda move: self._measure_progress(instance, move), default={})
            if (further := self._measure_progress(instance, best)) <= progress:
                return {}
            changes, progress = best, further
        return changes

    def _read_scope(self, name: str) -> Any:
        self._has_read_scope = True
        return getattr(self._scope, name)

    def _measure_progress(self, instance: Instance, changes: Changes) -> tuple[Any, ...]:
        """Return whether the step is enabled and, if it is not, how far it gets."""
        with suppress(Exception):  # the model need not work with these values in this state
            self._scope = change_options(self._query, changes).varied_scope
            runs = self._runner.run(self._state, instance)
            return max((False, refusal.progress) if refusal else (True,) for refusal in runs)
        return (False,)

    def _list_values(self, option: Field[Any], instance: Instance) -> Sequence[Any]:
        """Return the choices, or else the numbers at which a comparison may change, the nearest first."""
        if choices := option.metadata["choices"]:
            return list(choices)
        operands = (len(v) if isinstance(v, Sized) else v for v in (*self._state, *instance.arguments))
        numbers = {n + offset for n in operands if type(n) is int for offset in (-1, 0, 1)}
        current = getattr(self._query.scope, option.name)
        return sorted(numbers.union(SMALL_VALUES), key=lambda n: (abs(n - current), n))
