"""Strings that identify classes in memoization tables, whose keys and results must be values.

Unlike its name, the key of a class is unique in the process.
"""

from functools import cache
from types import UnionType
from typing import Any, Union, get_args, get_origin

_classes: dict[str, type] = {}


@cache
def get_class_key(cls: type) -> str:
    """Return the key of a class. Later classes with the same qualified name get a numbered key."""
    key = f"{cls.__module__}.{cls.__qualname__}"
    if key in _classes:
        key += f"#{len(_classes)}"
    _classes[key] = cls
    return key


@cache
def list_base_keys(cls: type) -> tuple[str, ...]:
    """Return the keys of a class and of all its bases."""
    return tuple(map(get_class_key, cls.__mro__))


@cache
def list_kind_keys(kind: Any) -> tuple[str, ...]:
    """Return the keys of the classes in ``kind``: a class, or a tuple or union of classes, as for `isinstance`."""
    if isinstance(kind, tuple) or get_origin(kind) in (UnionType, Union):
        return tuple(key for part in get_args(kind) or kind for key in list_kind_keys(part))
    if not isinstance(kind, type):
        raise TypeError(f"{kind!r} is not a class")
    return (get_class_key(kind),)


@cache
def find_classes(keys: tuple[str, ...]) -> tuple[type, ...]:
    """Return the classes that have these keys."""
    return tuple(_classes[key] for key in keys)


@cache
def has_virtual_members(keys: tuple[str, ...]) -> bool:
    """Return whether one of the classes, such as a protocol, can have instances that do not inherit from it."""
    return any(type(cls).__instancecheck__ is not type.__instancecheck__ for cls in find_classes(keys))
