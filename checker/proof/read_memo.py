"""Memoizes a list of functions, each by the entries that it reads from a vector of value ids.

Each function has a decision tree over its reads. This is sound if it is deterministic and reads nothing else that
changes. Several small functions need fewer evaluations than one large one, whose paths would combine all of theirs.
"""

from collections.abc import Callable, Iterable
from typing import Any, cast

Vector = tuple[int, ...]


class _LoggedVector:
    """A vector that records the positions that are read, in order of first access."""

    def __init__(self, vector: Vector) -> None:
        self._vector = vector
        self.reads: dict[int, int] = {}

    def __getitem__(self, position: int) -> int:
        value_id = self.reads[position] = self._vector[position]
        return value_id


class ReadMemo[T]:
    """The concatenated results of functions that access a vector only by single, non-negative indexes."""

    def __init__(self, functions: Iterable[Callable[[Vector], Iterable[T]]]) -> None:
        self._functions = list(functions)
        # An inner node is [position, {value id: child}], and a leaf is a tuple. None is a tree without paths.
        self._roots: list[Any] = [None] * len(self._functions)

    def evaluate(self, vector: Vector, numbers: Iterable[int] | None = None) -> tuple[T, ...]:
        """Return the items of the numbered functions, or of all. Run only those whose trees miss ``vector``."""
        items: tuple[T, ...] = ()
        roots = self._roots
        for number in range(len(roots)) if numbers is None else numbers:
            node = roots[number]
            while type(node) is list:
                node = node[1].get(vector[node[0]])
            if node:
                items += node
            elif node is None:
                items += self._extend(number, vector)
        return items

    def _extend(self, number: int, vector: Vector) -> tuple[T, ...]:
        """Run a function, and add its reads to its tree as a path."""
        logged = _LoggedVector(vector)
        leaf = tuple(self._functions[number](cast("Vector", logged)))
        children: Any = self._roots
        key, node = number, self._roots[number]
        for position, value_id in logged.reads.items():
            if node is None:
                node = children[key] = [position, {}]
            elif node[0] != position:
                break
            children, key = node[1], value_id
            node = children.get(key)
        if node is not None:
            raise RuntimeError("a memoized function behaved differently after reading the same values")
        children[key] = leaf
        return leaf
