"""Dataclasses whose methods are generated on first use.

`dataclasses` compiles six methods per frozen class, which takes almost a millisecond, and a command imports many more
classes than it uses. Shipped models must not use this module: the cache identifies them by their classes'
attributes, which would then depend on what ran before.
"""

from __future__ import annotations

import sys
from dataclasses import MISSING, Field, dataclass, field
from typing import Any, TypeVar, dataclass_transform

T = TypeVar("T")

# The class attributes that `dataclass` adds, for ``frozen=False`` and ``frozen=True``.
_COMMON = (
    *(
        "__dataclass_fields__",
        "__dataclass_params__",
        "__match_args__",
        "__init__",
        "__repr__",
        "__eq__",
        "__hash__",
    ),
    *(("__replace__",) if sys.version_info >= (3, 13) else ()),
)
GENERATED = {False: _COMMON, True: (*_COMMON, "__setattr__", "__delattr__")}


class _Placeholder:
    """Stands for one generated attribute. Reading it replaces all placeholders of the class."""

    def __init__(self, cls: type, namespace: dict[str, Any], name: str, *, frozen: bool) -> None:
        self._cls, self._namespace, self._name, self._frozen = cls, namespace, name, frozen

    def __get__(self, instance: object, owner: type) -> object:
        # Generating on a copy keeps the class usable if another thread reads it, or if Ctrl-C or a limit interrupts.
        copy: type = dataclass(type(self._cls.__name__, (), self._namespace), frozen=self._frozen)
        for name in GENERATED[self._frozen]:
            for cell in getattr(vars(copy)[name], "__closure__", None) or ():
                if cell.cell_contents is copy:
                    cell.cell_contents = self._cls
            setattr(self._cls, name, vars(copy)[name])
        value = vars(copy)[self._name]
        return value.__get__(instance, owner) if callable(value) else value


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def lazy_dataclass(cls: type[T]) -> type[T]:
    """Act as ``dataclass(frozen=True)``, but defer the work unless the class inherits or overrides something."""
    return _defer(cls, frozen=True)


@dataclass_transform(field_specifiers=(field,))
def lazy_mutable_dataclass(cls: type[T]) -> type[T]:
    """Act as ``dataclass``, but defer the work unless the class inherits or overrides something."""
    return _defer(cls, frozen=False)


def _defer(cls: type[T], *, frozen: bool) -> type[T]:
    if cls.__bases__ != (object,) or vars(cls).keys() & GENERATED[frozen]:
        return dataclass(cls, frozen=frozen)
    namespace = {**vars(cls), "__qualname__": cls.__qualname__}
    for name, value in namespace.items():
        if isinstance(value, Field):
            delattr(cls, name)
            if value.default is not MISSING:
                setattr(cls, name, value.default)
    for name in GENERATED[frozen]:
        is_disabled = (
            name == "__hash__" and not frozen
        )  # `Hashable` looks for None without reading the attribute
        setattr(cls, name, None if is_disabled else _Placeholder(cls, namespace, name, frozen=frozen))
    return cls
