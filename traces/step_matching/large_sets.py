"""Stores large sets and dicts as hash tries, so that a step on one key neither copies nor reads the others.

A trace may add a key in every step, and the search keeps all states, so frozensets would take quadratic time and
memory. Tries are interned (hash consing), and therefore compare by identity. A frozenset that a step assigns is split
only by the next write of a member; until then, the same set has two forms, which costs only a repeated state.
"""

import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.dict_of import DictOf, _put, _put_field, _remove
from zabcheck.checker.dsl.primitives import SetOf, _add_member, _remove_member
from zabcheck.checker.dsl.values import render
from zabcheck.checker.evaluation.state_schema import StateSchema

if TYPE_CHECKING:
    from zabcheck.checker.dsl.primitives import StateAccessor

MAX_LEAF_SIZE = 16
BITS_PER_LEVEL = 4
_BRANCHING = 1 << BITS_PER_LEVEL
_KEYED_OPERATIONS = DictOf.by_member | SetOf.by_member
# The operations that write one member, each with the function that gives the key of a stored item.
_WRITES: dict[Callable[..., Any], Callable[[Any], Any]] = {
    **dict.fromkeys((_put, _put_field, _remove), DictOf.member_of),
    **dict.fromkeys((_add_member, _remove_member), SetOf.member_of),
}


class SetTrie:
    """A set of more than `MAX_LEAF_SIZE` items, divided by some bits of their keys' hashes."""

    __slots__ = ("_size", "children")

    def __init__(self, children: tuple[SetTrie | frozenset[Any], ...]) -> None:
        self.children, self._size = children, sum(map(len, children))

    def __len__(self) -> int:
        return self._size

    def __str__(self) -> str:
        return render(join_leaves(self))


def list_leaves(value: Any) -> list[Any]:
    """Return the frozensets of a trie, or else only ``value``."""
    if type(value) is not SetTrie:
        return [value]
    return [leaf for child in value.children for leaf in list_leaves(child)]


def join_leaves(value: Any) -> Any:
    """Convert a trie to a frozenset; return any other value unchanged."""
    return frozenset().union(*list_leaves(value)) if type(value) is SetTrie else value


def find_leaf(value: Any, key: Any) -> Any:
    """Return the part of a trie that would hold ``key``; return any other value unchanged."""
    shift = 0
    while type(value) is SetTrie:
        value, shift = value.children[_select_child(key, shift)], shift + BITS_PER_LEVEL
    return value


def _select_child(key: Any, shift: int) -> int:
    return (hash(key) >> shift) % _BRANCHING


class TrieSchema(StateSchema):
    """A schema whose set and dict fields may hold a `SetTrie`. The model's functions never see one."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._tries: dict[tuple[int, ...], SetTrie] = {}  # by the ids of the children

    def wrap_cell_accessor(self, accessor: StateAccessor, index: int) -> StateAccessor:
        return _JoiningAccessor(accessor) if self.fields[index].cell.by_member else accessor

    def call_operation(
        self, function: Callable[..., Any], value: Any, args: tuple[Any, ...], where: str = ""
    ) -> Any:
        if function in _WRITES and isinstance(value, (frozenset, SetTrie)):
            return self._write(function, value, args, where, 0)
        if type(value) is SetTrie and function not in (len, bool):
            value = find_leaf(value, args[0]) if function in _KEYED_OPERATIONS else join_leaves(value)
        return super().call_operation(function, value, args, where)

    def _write(
        self, function: Callable[..., Any], node: Any, args: tuple[Any, ...], where: str, shift: int
    ) -> Any:
        if type(node) is not SetTrie:
            return self._split(super().call_operation(function, node, args, where), _WRITES[function], shift)
        children, position = list(node.children), _select_child(args[0], shift)
        children[position] = self._write(function, children[position], args, where, shift + BITS_PER_LEVEL)
        return self._combine(children)

    def _split(self, items: frozenset[Any], get_key: Callable[[Any], Any], shift: int) -> Any:
        if len(items) <= MAX_LEAF_SIZE or shift >= sys.hash_info.width:
            return items
        groups: list[list[Any]] = [[] for _ in range(_BRANCHING)]
        for item in items:
            groups[_select_child(get_key(item), shift)].append(item)
        return self._combine([self._split(frozenset(g), get_key, shift + BITS_PER_LEVEL) for g in groups])

    def _combine(self, children: list[Any]) -> Any:
        if sum(map(len, children)) <= MAX_LEAF_SIZE:
            return frozenset().union(*children)
        # The items are valid, since the arguments of operations are checked.
        children = list(map(self._pool.intern, children))
        if (key := tuple(map(id, children))) not in self._tries:
            self._tries[key] = SetTrie(tuple(children))
            self._pool.adopt(self._tries[key])
        return self._tries[key]


class _JoiningAccessor:
    """A `StateAccessor` that presents a trie as a frozenset when a function reads the whole field."""

    def __init__(self, accessor: Any) -> None:
        self._accessor = accessor
        self.write, self.project, self.apply = accessor.write, accessor.project, accessor.apply

    def read(self, index: int) -> Any:
        return join_leaves(self._accessor.read(index))

    def snapshot(self) -> _JoiningAccessor:
        return _JoiningAccessor(self._accessor.snapshot())
