"""`DictOf`: a state field that holds a dict whose keys are not fixed by the initial state."""

import sys
from collections.abc import Iterator, Mapping, MutableMapping
from copy import copy
from dataclasses import dataclass
from functools import cached_property, lru_cache, reduce
from types import MappingProxyType
from typing import Any, Self

from zabcheck.checker.dsl.assignments import keeps_references, log_assignment, require_unassigned
from zabcheck.checker.dsl.primitives import Cell
from zabcheck.checker.dsl.proxy_classes import (
    StateProxy,
    assign_non_field,
    instantiate,
    make_record_class,
    reject_hidden_attributes,
)
from zabcheck.checker.dsl.values import encode_canonical, get_field_names, is_record
from zabcheck.checker.errors import ContractError, locate_caller

# The immutable form of a dict: its (key, value) pairs, in a tuple if their order is part of the state.
Items = frozenset[tuple[Any, Any]] | tuple[tuple[Any, Any], ...]

_MISSING: Any = object()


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
    return type(items)([item for item in items if item[0] != key])


def _put(items: Items, key: Any, value: Any) -> Items:
    """Return ``items`` with ``key`` mapped to ``value``. An existing key keeps its object and position."""
    for item in items:
        if item[0] == key:  # reuse the other pairs, because values are compared by identity first
            return type(items)([(item[0], value) if other is item else other for other in items])
    return type(items)([*items, (key, value)])


def _get_field(items: Items, key: Any, name: str) -> Any:
    """Return the field ``name`` of the record at ``key``."""
    return dict(_get(items, key).parts)[name]


def _put_field(items: Items, key: Any, name: str, value: Any) -> Items:
    """Return ``items`` with the field ``name`` of the record at ``key`` set to ``value``."""
    record = _get(items, key)
    return _put(items, key, Kept(record.kind, tuple((n, value if n == name else v) for n, v in record.parts)))


def _list_keys(items: Items) -> frozenset[Any] | tuple[Any, ...]:
    return type(items)(key for key, _ in items)


# The classes of the stored records, by "module:qualname".
_record_classes: dict[str, type] = {}


def freeze_record(value: Any) -> Any:
    """Convert a mutable dataclass to a `Kept`; return any other value unchanged."""
    if not is_record(value):
        return value
    cls = value.__class__
    kind, names = f"{cls.__module__}:{cls.__qualname__}", get_field_names(cls)
    reject_hidden_attributes(value, names)
    _record_classes[kind] = cls
    return Kept(kind, tuple((name, getattr(value, name)) for name in names))


def _find_record_class(kind: str) -> type:
    """Return the class of a stored record. It is not registered if the record comes from an earlier run's tables."""
    if kind not in _record_classes:
        module, _, name = kind.partition(":")
        # The name may come from an edited file, so the lookup runs no property and imports nothing.
        cls: Any = reduce(lambda owner, part: vars(owner)[part], name.split("."), sys.modules[module])
        if not isinstance(cls, type) or cls.__dataclass_params__.frozen:  # type: ignore[attr-defined]
            raise TypeError(f"{kind} is not a class of records")
        return cls
    return _record_classes[kind]


@lru_cache(256)
def _make_entry_class(cls: type) -> type:
    """Return the proxy class for records of class ``cls`` in a `DictOf`."""
    return make_record_class(cls, {name: name for name in get_field_names(cls)}, assign_non_field)


class _EntryAccessor:
    """Reads and writes the fields of the record at one key, by name."""

    __slots__ = ("cell", "key", "proxy")
    cell: DictOf[Any, Any]
    key: Any
    proxy: Any

    def read(self, name: str) -> Any:
        return self.cell.view(_get_field, self.key, name)

    def write(self, name: str, value: Any) -> None:
        if self.cell._detached_:
            require_unassigned(self.proxy)
        self.cell.apply(_put_field, self.key, name, value)


class DictOf[K, V](Cell[Items], MutableMapping[K, V]):
    """A dict with a variable set of keys, in canonical order. An operation on one key does not depend on the others.

    Values are immutable, or are records with immutable fields. Records are stored field by field and can be modified
    in place. A reference to a record that is replaced or removed keeps the old values.

    An initially empty dict, a ``Counter``, a ``defaultdict`` and an ``OrderedDict`` also have variable keys. A property
    must read a ``defaultdict`` with ``get``, because indexing would insert the key.

    Indexing and ``get`` read one entry. Assigning an entry and ``clear`` read nothing. ``in`` and ``del`` read whether
    the key is present, and the class of its record. ``len`` and iteration read all keys. For a dict with fixed keys,
    ``len``, ``in``, ``update`` and iteration over the keys read nothing.
    """

    __slots__ = ("_entry_cache",)  # not in __dict__, because a copy of the cell must not share it
    _entry_cache: dict[Any, Any]

    by_member = frozenset({_get_record_class_name, _get, _put, _remove, _get_field, _put_field})
    by_part = frozenset({_list_keys})
    takes = (dict,)
    _detached_ = False
    _no_items: Items = frozenset()
    # The records that were stored as objects, by key. They replace the items only if `keeps_references`.
    _references: Mapping[Any, Any] = MappingProxyType({})

    def __init__(self, value: Mapping[K, V] | None = None) -> None:
        if isinstance(value, DictOf):
            super().__init__(frozenset(value.value))
        else:
            super().__init__(frozenset((key, freeze_record(given)) for key, given in (value or {}).items()))
            if records := {key: given for key, given in (value or {}).items() if is_record(given)}:
                vars(self)["_references"] = records

    @property
    def value(self) -> Items:
        """The whole value."""
        self._store_references_()
        return self._value

    @value.setter
    def value(self, value: Items) -> None:
        self._value = value

    @staticmethod
    def member_of(item: Any) -> Any:
        """Return the key of a ``(key, value)`` pair."""
        return item[0]

    @property
    def _entries(self) -> dict[Any, Any]:
        """The record proxies handed out so far, by key. Reusing them preserves identity, and allows detaching them."""
        try:
            return self._entry_cache
        except AttributeError:
            object.__setattr__(self, "_entry_cache", {})
            return self._entry_cache

    @cached_property
    def _stored_classes(self) -> dict[str, type]:
        return {}

    def __getstate__(self) -> dict[str, Any]:
        return vars(self)

    def _take_snapshot(self) -> Self:
        """Return a cell with the current items, which later writes do not affect. Proxies override this."""
        return copy(self)

    def _list_records_(self) -> list[tuple[Any, Any]]:
        """Return the keys and records that have been stored or handed out as objects."""
        return list({**self._entries, **self._references}.items())

    def _set_reference_(self, key: Any, record: Any) -> None:
        vars(self)["_references"] = {**self._references, key: record}  # a copy of the cell has the old dict

    def _store_references_(self) -> None:
        """Copy the current fields of the referenced records to the items."""
        for key, record in self._references.items() if keeps_references() else ():
            self.apply(_put, key, freeze_record(record))

    def _detach_entries(self, *keys: Any) -> None:
        """Rebind the record proxies at ``keys`` to a snapshot, before those keys are overwritten or removed."""
        if self._references:
            vars(self)["_references"] = {k: v for k, v in self._references.items() if k not in keys}
        if proxies := [self._entries.pop(key) for key in keys if key in self._entries]:
            past = self._take_snapshot()
            object.__setattr__(past, "_detached_", True)
            for proxy in proxies:
                proxy._accessor_.cell = past

    def get(self, key: Any, default: Any = None) -> Any:
        """Return the value at ``key``, or ``default``."""
        kind = self.view(_get_record_class_name, key)
        if not kind:
            return default if kind is None else self.view(_get, key)
        if self._references and key in self._references and keeps_references():
            return self._references[key]
        cls = _find_record_class(kind)
        proxy: Any = self._entries.get(key)
        if proxy.__class__ is not cls:
            accessor = _EntryAccessor()
            proxy = self._entries[key] = instantiate(_make_entry_class(cls), {"_accessor_": accessor})
            accessor.cell, accessor.proxy = self, proxy
        proxy._accessor_.key = key  # an earlier evaluation may have used an equal key of another type
        return proxy

    def __getitem__(self, key: K) -> V:
        value: V = self.get(key, _MISSING)
        return self.__missing__(key) if value is _MISSING else value

    def __missing__(self, key: K) -> V:
        raise KeyError(key)

    def __contains__(self, key: object) -> bool:
        return self.view(_get_record_class_name, key) is not None

    def __setitem__(self, key: K, value: V) -> None:
        record = value if is_record(value) else None
        if record is not None:
            if value is self._entries.get(key):
                return
            log_assignment(value, (id(self), key))
            cls, value = value.__class__, freeze_record(value)
            if self._stored_classes.setdefault(value.kind, cls) is not cls:
                raise ContractError(
                    f"a dict holds records of two classes that are both named {cls.__qualname__}",
                    where=locate_caller(),
                    remedy="define each record class once, at module level, with its own name",
                )
        if key in self._entries or self._references:
            self._detach_entries(key)
        self.apply(_put, key, value)
        if record is not None and (not isinstance(self, StateProxy) or keeps_references()):
            self._set_reference_(key, record)

    def __delitem__(self, key: K) -> None:
        if key not in self:
            raise KeyError(key)
        self._detach_entries(key)
        self.apply(_remove, key)

    def pop(self, key: Any, default: Any = _MISSING) -> Any:
        """Remove ``key`` and return its value, or return ``default``."""
        value = self.get(key, _MISSING)
        if value is not _MISSING:
            del self[key]
            return value
        if default is _MISSING:
            raise KeyError(key)
        return default

    def setdefault(self, key: K, default: Any = None) -> V:
        """Store ``default`` if ``key`` is missing, and return the stored value."""
        if key not in self:
            self[key] = default
        return self[key]

    def clear(self) -> None:
        """Remove all keys."""
        self._detach_entries(*self._entries, *self._references)
        self.value = self._no_items

    def _sort_keys(self) -> list[K]:
        return sorted(self.view(_list_keys), key=encode_canonical)

    def __iter__(self) -> Iterator[K]:
        """Iterate over the keys in canonical order."""
        return iter(self._sort_keys())

    def __len__(self) -> int:
        return len(self.view(_list_keys))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Mapping):
            return NotImplemented
        return len(self) == len(other) and all(k in other and self[k] == other[k] for k in self._sort_keys())

    __hash__ = None  # type: ignore[assignment]

    def __or__(self, other: Mapping[K, V]) -> dict[K, V]:
        return {**self, **other}

    def __ror__(self, other: Mapping[K, V]) -> dict[K, V]:
        return {**other, **self}

    def __ior__(self, other: Any) -> Self:  # type: ignore[misc]
        self.update(other)
        return self
