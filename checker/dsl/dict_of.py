"""A dict that grows: a field of the state whose keys are not known in the beginning."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping, MutableMapping
from dataclasses import dataclass
from functools import cache, reduce
from typing import Any, TypeVar

from zabcheck.checker.dsl.primitives import Cell
from zabcheck.checker.dsl.values import encode_canonical, get_field_names

K = TypeVar("K")
V = TypeVar("V")

Items = frozenset[tuple[Any, Any]]
"""A dict as a value: its keys, each with what is kept under it."""


@dataclass(frozen=True)
class Kept:
    """A record under a key, as a value."""

    kind: str
    """module and name of its class"""
    parts: tuple[tuple[str, Any], ...]

    def __str__(self) -> str:
        return f"{self.kind.rpartition(':')[2]}({', '.join(f'{name}={value}' for name, value in self.parts)})"


def _get_record_class_name(items: Items, key: Any) -> str | None:
    """The class of the record under a key, "" if there is another value, and ``None`` if there is nothing."""
    for known, value in items:
        if known == key:
            return value.kind if isinstance(value, Kept) else ""
    return None


def _get(items: Items, key: Any) -> Any:
    return next((value for known, value in items if known == key), None)


def _remove(items: Items, key: Any) -> Items:
    return frozenset(item for item in items if item[0] != key)


def _put(items: Items, key: Any, value: Any) -> Items:
    return _remove(items, key) | {(key, value)}


def _get_field(items: Items, key: Any, name: str) -> Any:
    return dict(_get(items, key).parts)[name]


def _put_field(items: Items, key: Any, name: str, value: Any) -> Items:
    kept = _get(items, key)
    return _put(items, key, Kept(kept.kind, tuple((n, value if n == name else v) for n, v in kept.parts)))


def _list_keys(items: Items) -> frozenset[Any]:
    return frozenset(key for key, _ in items)


_record_classes: dict[str, type] = {}
"""The classes of records that were put under a key, by their names."""


def _freeze(value: Any) -> Any:
    """A value as it is kept: an ordinary dataclass by its fields."""
    parameters = getattr(type(value), "__dataclass_params__", None)
    if parameters is None or parameters.frozen:
        return value
    kind = f"{value.__class__.__module__}:{value.__class__.__qualname__}"
    _record_classes[kind] = value.__class__
    return Kept(kind, tuple((name, getattr(value, name)) for name in get_field_names(value.__class__)))


@cache
def _make_proxy_factory(kind: str) -> Callable[[DictOf[Any, Any], Any], Any]:
    """A function that makes an object with the attributes of a record, which are those under a key of a dict."""
    module, _, name = kind.partition(":")
    cls: Any = _record_classes.get(kind)  # it may have been put there by another run, whose tables are used
    cls = cls or reduce(getattr, name.split("."), sys.modules[module])

    def attribute(name: str) -> property:
        return property(
            lambda self: vars(self)["cell"].view(_get_field, vars(self)["key"], name),
            lambda self, value: vars(self)["cell"].apply(_put_field, vars(self)["key"], name, value),
        )

    names = get_field_names(cls)

    def equal(self: Any, other: object) -> bool:
        return isinstance(other, cls) and all(getattr(self, n) == getattr(other, n) for n in names)

    namespace: dict[str, Any] = {name: attribute(name) for name in names}
    namespace |= {"__class__": property(lambda _: cls), "__eq__": equal, "__hash__": None}
    view = type(cls.__name__, (cls,), namespace)

    def make(cell: DictOf[Any, Any], key: Any) -> Any:
        made: Any = object.__new__(view)
        vars(made).update(cell=cell, key=key)
        return made

    return make


class DictOf(Cell[Items], MutableMapping[K, V]):
    """A dict to which keys are added. Whatever concerns one key depends on nothing else.

    A plain dict that is empty in the initial state is one. Values are immutable, or records with such fields: these are
    kept field by field, and can be changed in place.
    """

    by_member = frozenset({_get_record_class_name, _get, _put, _remove, _get_field, _put_field})
    by_part = frozenset({_list_keys})
    takes = (dict,)

    def __init__(self, value: Mapping[K, V] | None = None) -> None:
        super().__init__(frozenset((key, _freeze(given)) for key, given in (value or {}).items()))

    @staticmethod
    def member_of(item: Any) -> Any:
        """The key."""
        return item[0]

    def __getitem__(self, key: K) -> V:
        kind = self.view(_get_record_class_name, key)
        if kind is None:
            raise KeyError(key)
        found: V = _make_proxy_factory(kind)(self, key) if kind else self.view(_get, key)
        return found

    def __contains__(self, key: object) -> bool:
        return self.view(_get_record_class_name, key) is not None

    def __setitem__(self, key: K, value: V) -> None:
        self.apply(_put, key, _freeze(value))

    def __delitem__(self, key: K) -> None:
        if key not in self:
            raise KeyError(key)
        self.apply(_remove, key)

    def __iter__(self) -> Iterator[K]:
        """The keys, in the same order whenever they are the same."""
        return iter(sorted(self.view(_list_keys), key=encode_canonical))

    def __len__(self) -> int:
        return len(self.view(_list_keys))

    def clear(self) -> None:
        """Take all keys out."""
        self.value = frozenset()
