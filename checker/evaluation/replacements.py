"""Hints that name the replacement for a mutable value that a state field cannot hold."""

from collections import deque
from typing import Any

from zabcheck.checker.dsl.primitives import Cell, Channel, SetOf
from zabcheck.checker.dsl.values import is_record


def suggest_replacement(value: object, cell: type[Cell[Any]] = Cell) -> str | None:
    """Return how to model the same data as ``value`` in a ``cell``, or ``None`` if there is no specific advice."""
    if isinstance(value, dict) and issubclass(cell, (Channel, SetOf)):
        return "make the message a @dataclass(frozen=True) with a field for each key, or use tuple(d.items())"
    if isinstance(value, deque):
        return "use a Channel for a queue, with send() and receive(), or a tuple"
    if isinstance(value, list) and any(map(is_record, value)):
        return "use a dict keyed by index for a list of records, such as dict(enumerate(records))"
    if isinstance(value, dict):
        return (
            "use one dict with tuple keys, such as d[outer, inner], "
            "or create this dict in the initial state, under fixed outer keys"
        )
    if is_record(value):
        return (
            f"declare {value.__class__.__name__} with @dataclass(frozen=True), "
            "and assign dataclasses.replace(value, field=...) to change it"
        )
    return None


def suggest_default(default: object) -> str | None:
    """Return how to replace a ``defaultdict`` whose factory returns the mutable collection ``default``."""
    if isinstance(default, set):
        return "use defaultdict(frozenset), and add a member with d[key] |= {member}"
    if isinstance(default, (list, deque)):
        return "use defaultdict(tuple), and append an item with d[key] += (item,)"
    return suggest_replacement(default) if isinstance(default, dict) else None
