"""Validates and interns values, at a cost that depends on their new components alone.

A step usually builds a value from the components of an older one. The pool numbers the distinct values, and finds a
composite value by its type and the numbers of its components (hash consing). It therefore does not validate, hash or
compare a component that it has stored before.
"""

import dataclasses
from collections.abc import Callable
from functools import cache
from typing import Any

from zabcheck.checker.dsl.values import (
    ATOMIC_TYPES,
    LEAF_TYPES,
    SELF_KEYED_TYPES,
    Exact,
    explain_invalid_value,
    make_parts_getter,
)


class InvalidValueError(Exception):
    """A value is outside the grammar of `zabcheck.checker.dsl.values`. The argument is the reason."""


@cache
def _make_splitter(kind: Any) -> Callable[[Any], tuple[Any, ...]] | None:
    """Return a function that lists an instance's components, if they and the class decide whether it is valid."""
    if issubclass(kind, tuple):
        may_have_attributes = kind.__dictoffset__ != 0
        return None if may_have_attributes else make_parts_getter(kind)
    parameters = getattr(kind, "__dataclass_params__", None)
    if not (parameters and parameters.frozen) or issubclass(kind, (*LEAF_TYPES, frozenset)):
        return None
    # The components may omit a field that is not compared.
    return make_parts_getter(kind) if all(f.compare for f in dataclasses.fields(kind)) else None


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
        except InvalidValueError:
            self._require_valid(value)  # this reason also names the fields that lead to the component
            raise

    def adopt(self, value: Any) -> None:
        """Accept an object that is outside the grammar, and that the caller has validated and interned."""
        self._numbers_by_id[id(value)] = len(self._values)
        self._values.append(value)

    def _require_valid(self, value: Any) -> None:
        if reason := explain_invalid_value(value, self._classes, self._numbers_by_id):
            raise InvalidValueError(reason)

    def _find_number(self, value: Any) -> int:
        """Return the number of a value whose id is unknown. Validate and store the value if it is new."""
        kind: Any = type(value)
        known = self._numbers_by_id
        is_builtin = kind is tuple or kind is frozenset
        split = None if is_builtin else _make_splitter(kind)
        unknown_parts = []
        if is_builtin and SELF_KEYED_TYPES.issuperset(map(type, value)):
            key = value
        elif is_builtin or split:
            numbers = []
            for part in split(value) if split else value:
                if (number := known.get(id(part))) is None:
                    number = self._find_number(part)
                    unknown_parts.append((part, number))
                numbers.append(number)
            if kind is frozenset:
                numbers.sort()
            key = (kind, *numbers)
        elif kind in ATOMIC_TYPES:
            key = (kind, value)
        else:
            self._require_valid(value)
            key = (kind, Exact((value,)))
        if (number := self._numbers_by_key.get(key)) is not None:
            return number

        for part, number in unknown_parts:
            self._components.append(part)
            known[id(part)] = number
        if split:
            self._require_valid(value)
            hash(value)  # an error in the class's __hash__ must be reported at the line that stores the value
        number = len(self._values)
        self._values.append(value)
        known[id(value)] = self._numbers_by_key[key] = number
        return number
