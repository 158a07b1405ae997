"""Finds the states in which a bound disables a step, for the native engine.

The engine's tables record only that a step is disabled. This index keeps the decision-tree paths that ended in
`require_bound`; a state is at a bound if it agrees with all reads of one such path.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from zabcheck.checker.tracking import Ids, Numbering

Trie: TypeAlias = "dict[int, dict[int, Trie]]"
"""Subtries by slot, then by value id. A negative slot is a choice; an empty trie ends a path."""


class BoundIndex:
    """The paths on which a bound disabled a transition, in one trie per transition instance."""

    def __init__(self, numbering: Numbering) -> None:
        self._look_up = numbering.look_up
        self._tries: dict[int, Trie] = {}

    def __bool__(self) -> bool:
        return bool(self._tries)

    def add(self, tree: int, path: tuple[int, ...]) -> bool:
        """Insert a path of flattened (slot, value id) pairs, and return whether it is new."""
        is_new = tree not in self._tries
        node = self._tries.setdefault(tree, {})
        for slot, value in zip(path[::2], path[1::2], strict=True):
            children = node.setdefault(slot, {})
            is_new |= value not in children
            node = children.setdefault(value, {})
        return is_new

    def matches(self, ids: Ids) -> bool:
        """Return whether a bound disables a step in a state that the engine has expanded."""
        pending = list(self._tries.values())
        while pending:
            node = pending.pop()
            if not node:
                return True
            for slot, children in node.items():
                if slot < 0:
                    pending += children.values()
                elif (value := self._look_up(slot, ids)) in children:
                    pending.append(children[value])
        return False
