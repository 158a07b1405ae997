"""Validates and interns values, at a cost that depends on their new components alone.

A step usually builds a value from the components of an older one. The pool numbers the distinct values, and finds a
composite value by its type and the numbers of its components (hash consing). It therefore does not validate, hash or
compare a component that it has stored before.
"""

from __future__ import annotations

from typing import Any

from zabcheck.checker.dsl.values import (
    ATOMIC_TYPES,
    SELF_KEYED_TYPES,
    Exact,
    explain_invalid_value,
    make_parts_getter,
)


class InvalidValueError(Exception):
    """A value is outside the grammar of `zabcheck.checker.dsl.values`. The argument is the reason."""


class ValuePool:
    """The first-seen instance of each valid value. ``classes`` is as in `explain_invalid_value`."""

    def __init__(self, classes: dict[str, type]) -> None:
        self._classes = classes
        self._values: list[Any] = []  # by number
        self._numbers_by_key: dict[Any, int] = {}
        # By id(), for the stored values and their components, which stay alive so that no id is reused.
        self._numbers_by_id: dict[int, int] = {}
        self._components: list[Any] = []

    def intern(self, value: Any) -> Any:
        """Return the first-seen instance of ``value``; raise `InvalidValueError` if it is invalid."""
        number = self._numbers_by_id.get(id(value))
        try:
            return self._values[self._find_number(value) if number is None else number]
        except InvalidValueError, TypeError:  # the latter if a component is not hashable
            if reason := explain_invalid_value(value, self._classes):
                raise InvalidValueError(reason) from None
            raise

    def _find_number(self, value: Any) -> int:
        """Return the number of a value whose id is unknown. Validate and store the value if it is new."""
        kind, known = type(value), self._numbers_by_id
        is_builtin = kind is tuple or kind is frozenset
        fresh_parts = []
        if is_builtin and SELF_KEYED_TYPES.issuperset(map(type, value)):
            key = value
        elif is_builtin or (get_parts := make_parts_getter(kind)):
            numbers = []
            for part in value if is_builtin else get_parts(value):
                if (number := known.get(id(part))) is None:
                    number = self._find_number(part)
                    fresh_parts.append((part, number))
                numbers.append(number)
            if kind is frozenset:
                numbers.sort()
            # hash() rejects an instance that no state could hold.
            key = (kind, *numbers) if is_builtin else (kind, hash(value), *numbers)
        else:
            key = (kind, value if kind in ATOMIC_TYPES else Exact((value,)))
        if (number := self._numbers_by_key.get(key)) is not None:
            return number

        for part, number in fresh_parts:
            self._components.append(part)
            known[id(part)] = number
        # A tuple or frozenset of valid components is valid.
        if not is_builtin and (reason := explain_invalid_value(value, self._classes, known)):
            raise InvalidValueError(reason)
        number = len(self._values)
        self._values.append(value)
        known[id(value)] = self._numbers_by_key[key] = number
        return number
