"""`DictOf`: a state field that holds a dict whose keys are not fixed by the initial state."""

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

# The immutable form of a dict: its (key, value) pairs.
Items = frozenset[tuple[Any, Any]]


@dataclass(frozen=True)
class Kept:
    """The immutable form of a record in a `DictOf`. Fingerprints include this class's name."""

    kind: str  # "module:qualname" of the record's class
    parts: tuple[tuple[str, Any], ...]  # (field name, value)

    def __str__(self) -> str:
        return f"{self.kind.rpartition(':')[2]}({', '.join(f'{name}={value}' for name, value in self.parts)})"


def _get_record_class_name(items: Items, key: Any) -> str | None:
    """Return the class name of the record at ``key``, ``""`` for any other value, or ``None`` for a missing key."""
    for item_key, value in items:
        if item_key == key:
            return value.kind if isinstance(value, Kept) else ""
    return None


def _get(items: Items, key: Any) -> Any:
    """Return the value at ``key``, or ``None``."""
    return next((value for item_key, value in items if item_key == key), None)


def _remove(items: Items, key: Any) -> Items:
    """Return ``items`` without ``key``."""
    return frozenset(item for item in items if item[0] != key)


def _put(items: Items, key: Any, value: Any) -> Items:
    """Return ``items`` with ``key`` mapped to ``value``."""
    return _remove(items, key) | {(key, value)}


def _get_field(items: Items, key: Any, name: str) -> Any:
    """Return the field ``name`` of the record at ``key``."""
    return dict(_get(items, key).parts)[name]


def _put_field(items: Items, key: Any, name: str, value: Any) -> Items:
    """Return ``items`` with the field ``name`` of the record at ``key`` set to ``value``."""
    record = _get(items, key)
    return _put(items, key, Kept(record.kind, tuple((n, value if n == name else v) for n, v in record.parts)))


def _list_keys(items: Items) -> frozenset[Any]:
    return frozenset(key for key, _ in items)


# The classes of the stored records, by "module:qualname".
_record_classes: dict[str, type] = {}


def _freeze(value: Any) -> Any:
    """Convert a mutable dataclass to a `Kept`; return any other value unchanged."""
    parameters = getattr(type(value), "__dataclass_params__", None)
    if parameters is None or parameters.frozen:
        return value
    kind = f"{value.__class__.__module__}:{value.__class__.__qualname__}"
    _record_classes[kind] = value.__class__
    return Kept(kind, tuple((name, getattr(value, name)) for name in get_field_names(value.__class__)))


@cache
def _make_proxy_factory(kind: str) -> Callable[[DictOf[Any, Any], Any], Any]:
    """Return a function ``(cell, key)`` that builds a proxy for the record of class ``kind`` stored at that key."""
    module, _, name = kind.partition(":")
    cls: Any = _record_classes.get(kind)  # missing if the record comes from an earlier run's cached tables
    cls = cls or reduce(getattr, name.split("."), sys.modules[module])

    def make_property(name: str) -> property:
        return property(
            lambda self: vars(self)["cell"].view(_get_field, vars(self)["key"], name),
            lambda self, value: vars(self)["cell"].apply(_put_field, vars(self)["key"], name, value),
        )

    names = get_field_names(cls)

    def equal(self: Any, other: object) -> bool:
        return isinstance(other, cls) and all(getattr(self, n) == getattr(other, n) for n in names)

    namespace: dict[str, Any] = {name: make_property(name) for name in names}
    namespace |= {"__class__": property(lambda _: cls), "__eq__": equal, "__hash__": None}
    proxy_class = type(cls.__name__, (cls,), namespace)

    def make_proxy(cell: DictOf[Any, Any], key: Any) -> Any:
        proxy: Any = object.__new__(proxy_class)
        vars(proxy).update(cell=cell, key=key)
        return proxy

    return make_proxy


class DictOf(Cell[Items], MutableMapping[K, V]):
    """A dict with a variable set of keys. An operation on one key does not depend on the other keys.

    An ordinary dict that is empty in the initial state becomes a `DictOf`. Values are immutable, or are records with
    immutable fields. Records are stored field by field and can be modified in place.
    """

    by_member = frozenset({_get_record_class_name, _get, _put, _remove, _get_field, _put_field})
    by_part = frozenset({_list_keys})
    takes = (dict,)

    def __init__(self, value: Mapping[K, V] | None = None) -> None:
        super().__init__(frozenset((key, _freeze(given)) for key, given in (value or {}).items()))

    @staticmethod
    def member_of(item: Any) -> Any:
        """Return the key of a ``(key, value)`` pair."""
        return item[0]

    def __getitem__(self, key: K) -> V:
        kind = self.view(_get_record_class_name, key)
        if kind is None:
            raise KeyError(key)
        value: V = _make_proxy_factory(kind)(self, key) if kind else self.view(_get, key)
        return value

    def __contains__(self, key: object) -> bool:
        return self.view(_get_record_class_name, key) is not None

    def __setitem__(self, key: K, value: V) -> None:
        self.apply(_put, key, _freeze(value))

    def __delitem__(self, key: K) -> None:
        if key not in self:
            raise KeyError(key)
        self.apply(_remove, key)

    def __iter__(self) -> Iterator[K]:
        """Iterate over the keys in canonical order."""
        return iter(sorted(self.view(_list_keys), key=encode_canonical))

    def __len__(self) -> int:
        return len(self.view(_list_keys))

    def clear(self) -> None:
        """Remove all keys."""
        self.value = frozenset()
