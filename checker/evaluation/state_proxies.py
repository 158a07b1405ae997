"""Proxies: objects that have a state's attributes and methods, and forward field access to a `StateAccessor`.

Every record, fixed-key map and cell of the state has a `SchemaNode`, which builds its proxies. A state is a tree, so
assigning an object to a node copies its values into the node's fields. As in ordinary Python, references to the
replaced object keep the old values: its proxy is rebound to a snapshot. The snapshot is read lazily, so a step that
drops the old object does not depend on its values.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from operator import getitem
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.checker.dsl.values import get_field_names, is_same_value, render
from zabcheck.checker.errors import ContractError, locate_caller
from zabcheck.checker.suggestions import format_suggestion

if TYPE_CHECKING:
    from zabcheck.checker.dsl.primitives import Cell, StateAccessor

FIXED_KEYS_REMEDY = (
    "keep the keys of the initial state, or use DictOf or an initially empty dict for changing keys"
)


class SchemaNode:
    """An inner node of the state tree (a record, fixed-key map or cell), which builds and assigns its proxies.

    ``fields`` maps the members that hold values to their field indices; ``children`` holds the other members.
    """

    def __init__(self, label: str, fields: dict[Any, int], children: dict[Any, SchemaNode]) -> None:
        self.label = label
        self.fields = fields
        self.children = children

    # Fetches a member of an object or proxy by attribute name or key.
    get_member: Callable[[Any, Any], Any] = staticmethod(getattr)

    def build_proxy(self, accessor: StateAccessor) -> Any:
        """Build a proxy of this node and its descendants, backed by ``accessor``."""
        return self.create_proxy(
            accessor, {name: child.build_proxy(accessor) for name, child in self.children.items()}
        )

    def create_proxy(self, accessor: StateAccessor, children: dict[Any, Any]) -> Any:
        """Create a proxy of this node from the proxies of its children."""
        raise NotImplementedError

    def bind(self, proxy: Any, accessor: StateAccessor) -> None:
        """Make ``proxy`` read and write its fields through ``accessor``."""
        object.__setattr__(proxy, "_accessor_", accessor)

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` has the structure of this node."""
        raise NotImplementedError

    def assign(self, proxy: Any, value: Any, accessor: StateAccessor) -> Any:
        """Copy ``value`` into this node's fields, and return the proxy that replaces ``proxy``."""
        if value is proxy:
            return proxy
        # Read everything before the first write: value may contain proxies of the fields being assigned.
        writes = list(self.list_writes(proxy, value))
        past = accessor.snapshot()
        for target, index, content in writes:
            target.write(index, content)
        return self.detach_proxy(proxy, value, accessor, past)

    def list_writes(self, proxy: Any, value: Any) -> Iterator[tuple[StateAccessor, int, Any]]:
        """Yield ``(accessor, field index, new value)`` for each write that assigning ``value`` requires."""
        self.require_same_shape(value)
        for name, index in self.fields.items():
            yield proxy._accessor_, index, self.get_member(value, name)
        for name, child in self.children.items():
            old, new = self.get_member(proxy, name), self.get_member(value, name)
            if new is not old:
                yield from child.list_writes(old, new)

    def detach_proxy(self, proxy: Any, value: Any, now: StateAccessor, past: StateAccessor) -> Any:
        """Return a fresh proxy, and rebind the old one to the snapshot ``past``, except children in ``value``."""
        children = {}
        for name, child in self.children.items():
            old, new = self.get_member(proxy, name), self.get_member(value, name)
            children[name] = old if new is old else child.detach_proxy(old, new, now, past)
        self.bind(proxy, past)
        return self.create_proxy(now, children)

    def reject_value(self, value: Any, wanted: str) -> NoReturn:
        """Raise `ContractError` for a value of the wrong type; ``wanted`` describes the right one."""
        given = "None" if value is None else f"a value of type {value.__class__.__name__}"
        raise ContractError(
            f"cannot assign {given} to '{self.label}'", where=locate_caller(), remedy=f"assign {wanted}"
        )


class RecordNode(SchemaNode):
    """The schema node of a mutable dataclass. ``constants`` are its members that are not part of the state."""

    def __init__(
        self,
        label: str,
        cls: type,
        fields: dict[str, int],
        children: dict[str, SchemaNode],
        constants: dict[str, Any],
    ) -> None:
        super().__init__(label, fields, children)
        self._cls = cls
        self._constants = constants
        namespace: dict[str, Any] = {name: _make_field_property(index) for name, index in fields.items()}
        self._proxy_class = _make_proxy_class(
            cls, get_field_names(cls), self._make_setattr(), {**namespace, "__eq__": _make_eq(cls)}
        )

    def create_proxy(self, accessor: StateAccessor, children: dict[str, Any]) -> Any:
        proxy = _instantiate(self._proxy_class, children | self._constants)
        self.bind(proxy, accessor)
        return proxy

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` has the same class and the same constants."""
        if value.__class__ is not self._cls:
            self.reject_value(value, f"an instance of {self._cls.__name__}, as in the initial state")
        for name, constant in self._constants.items():
            if not is_same_value(given := getattr(value, name), constant):
                raise ContractError(
                    f"cannot change the constant '{self.label}.{name}' from {render(constant)} to {render(given)}",
                    where=locate_caller(),
                    remedy="assign a record with the same constant, or declare the field without constant()",
                )

    def _make_setattr(self) -> Callable[[Any, str, Any], None]:
        """Return the proxies' ``__setattr__``, a closure with a fast path for plain fields."""
        fields, assign = self.fields, self._assign_non_field

        def set_attribute(proxy: Any, name: str, value: Any) -> None:
            index = fields.get(name)
            if index is None:
                assign(proxy, name, value)
            else:
                proxy._accessor_.write(index, value)

        return set_attribute

    def _assign_non_field(self, proxy: Any, name: str, value: Any) -> None:
        """Assign to a child node or a property. Reject any other name: no data may be kept outside the state."""
        if name in self.children:
            child = self.children[name].assign(getattr(proxy, name), value, proxy._accessor_)
            object.__setattr__(proxy, name, child)
        elif hasattr(getattr(self._cls, name, None), "__set__"):
            object.__setattr__(proxy, name, value)  # calls the property's setter
        elif name in self._constants:
            raise ContractError(
                f"cannot assign to the constant field '{self._cls.__name__}.{name}'",
                where=locate_caller(),
                remedy="use an ordinary field; the scope, constant() fields and unset optional() fields never change",
            )
        else:
            raise ContractError(
                f"{self._cls.__name__} has no field '{name}'",
                where=locate_caller(),
                remedy=format_suggestion(name, get_field_names(self._cls))
                or "declare the field in the dataclass",
            )


class CellNode(SchemaNode):
    """The schema node of a `Cell`. ``wrap_accessor`` returns an accessor in which the cell's value is one field."""

    def __init__(
        self,
        label: str,
        cls: type[Cell[Any]],
        index: int,
        wrap_accessor: Callable[[StateAccessor, int], StateAccessor],
    ) -> None:
        super().__init__(label, {"value": index}, {})
        self._cls = cls
        self._index = index
        self._wrap_accessor = wrap_accessor
        namespace = {
            "value": _make_field_property(index),
            "_value": _make_field_property(index),
            "view": lambda proxy, function, /, *args: proxy._accessor_.project(index, function, args),
            "apply": lambda proxy, function, /, *args: proxy._accessor_.apply(index, function, args),
        }
        self._proxy_class = _make_proxy_class(cls, ("_value",), _set_cell_attribute, namespace)

    def create_proxy(self, accessor: StateAccessor, children: dict[Any, Any]) -> Any:
        proxy = _instantiate(self._proxy_class, children)
        self.bind(proxy, accessor)
        return proxy

    def bind(self, proxy: Any, accessor: StateAccessor) -> None:
        super().bind(proxy, self._wrap_accessor(accessor, self._index))

    def assign(self, proxy: Any, value: Any, accessor: StateAccessor) -> Any:
        """Assign a cell, or an ordinary set or dict that the cell class accepts; return the new proxy."""
        given = self._cls(value) if isinstance(value, self._cls.takes) else value
        return super().assign(proxy, given, accessor)

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` has the same cell class."""
        if value.__class__ is not self._cls:
            self.reject_value(value, f"an instance of {self._cls.__name__}, or assign to the cell's .value")


class FixedMapNode(SchemaNode):
    """The schema node of a dict with fixed keys. Its values are either all inner nodes or all plain fields."""

    get_member = staticmethod(getitem)

    def create_proxy(self, accessor: StateAccessor, children: dict[Any, Any]) -> Any:
        if children:
            return NestedFixedKeyDict.create(self, accessor, children)
        return FixedKeyDict(self.fields, accessor)

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` is a mapping with the same keys."""
        if not isinstance(value, Mapping):
            self.reject_value(value, "a dict with the same keys")
        keys = self.fields or self.children
        if mismatched := [
            *(key for key in value if key not in keys),
            *(key for key in keys if key not in value),
        ]:
            given = "with" if mismatched[0] in value else "without"
            raise ContractError(
                f"cannot assign a dict {given} the key {render(mismatched[0])} to '{self.label}', whose keys are fixed",
                where=locate_caller(),
                remedy=FIXED_KEYS_REMEDY,
            )


def _make_field_property(index: int) -> property:
    """Return a property that reads and writes field ``index`` through the proxy's accessor."""
    return property(
        lambda proxy: proxy._accessor_.read(index), lambda proxy, value: proxy._accessor_.write(index, value)
    )


def _make_proxy_class(
    cls: type, names: Iterable[str], assign: Callable[[Any, str, Any], None], namespace: dict[str, Any]
) -> type:
    """Create a node's proxy class. Its instances report ``cls`` as their class, and copy as ordinary objects."""

    def reduce(proxy: Any, _protocol: object) -> Any:
        return _instantiate, (cls, {name: getattr(proxy, name) for name in names})

    return type(
        cls.__name__,
        (cls,),
        {
            "__slots__": ("_accessor_",),
            "__class__": property(lambda _proxy: cls),
            "__setattr__": assign,
            "__delattr__": _reject_deletion,
            "__hash__": None,
            "__reduce_ex__": reduce,
            **namespace,
        },
    )


def _instantiate(cls: type, contents: dict[str, Any]) -> Any:
    """Create an instance of ``cls`` with the given attributes, bypassing ``__init__`` and ``__setattr__``."""
    instance: Any = object.__new__(cls)
    for name, value in contents.items():
        object.__setattr__(instance, name, value)
    return instance


def _make_eq(cls: type) -> Any:
    """Return an ``__eq__`` that compares field by field and stops reading at the first difference."""
    names = [f.name for f in dataclasses.fields(cls) if f.compare]

    def equal(self: Any, other: object) -> bool:
        return isinstance(other, cls) and all(getattr(self, name) == getattr(other, name) for name in names)

    return equal


def _set_cell_attribute(proxy: Any, name: str, value: Any) -> None:
    """Implement ``__setattr__`` for cell proxies: only ``value`` may be assigned."""
    if name != "value":
        raise ContractError(
            f"cannot assign to the attribute '{name}' of a cell",
            where=locate_caller(),
            remedy="a cell stores only its .value; keep other data in a field of the enclosing dataclass",
        )
    type(proxy).value.fset(proxy, value)


def _reject_deletion(_proxy: Any, name: str) -> NoReturn:
    """Implement ``__delattr__`` for proxies by raising `ContractError`."""
    raise ContractError(
        f"cannot delete the field '{name}'",
        where=locate_caller(),
        remedy="all states have the same fields; assign None instead",
    )


def _reject_key_change(*_args: Any, **_kwargs: Any) -> NoReturn:
    """Raise `ContractError` for an attempt to add or remove a key of a fixed-key map."""
    raise ContractError(
        "cannot add or remove a key of a dict whose keys are fixed by the initial state",
        where=locate_caller(),
        remedy=FIXED_KEYS_REMEDY,
    )


class NestedFixedKeyDict(dict[Any, Any]):
    """The proxy of a fixed-key map whose values are records, cells or other maps.

    Calling the class, as `dataclasses.asdict` does, creates an ordinary dict. Error messages show the class's name.
    """

    __slots__ = ("_accessor_", "_node")
    _node: SchemaNode
    _accessor_: StateAccessor

    def __new__(cls, *args: Any) -> Any:
        return dict(*args)

    @staticmethod
    def create(node: SchemaNode, accessor: StateAccessor, members: dict[Any, Any]) -> NestedFixedKeyDict:
        """Create the proxy of ``node`` from the proxies of its members."""
        proxy: NestedFixedKeyDict = dict.__new__(NestedFixedKeyDict)
        dict.update(proxy, members)
        proxy._node, proxy._accessor_ = node, accessor
        return proxy

    def __setitem__(self, key: Any, value: Any) -> None:
        if key not in self:
            _reject_key_change()
        dict.__setitem__(self, key, self._node.children[key].assign(self[key], value, self._accessor_))

    def __ior__(self, other: Any) -> Any:  # type: ignore[misc]
        self.update(other)
        return self

    def __reduce_ex__(self, _protocol: object) -> Any:
        return dict, (dict(self),)

    update = MutableMapping.update
    setdefault = MutableMapping.setdefault
    __delitem__ = pop = popitem = clear = _reject_key_change


class FixedKeyDict(MutableMapping[Any, Any]):
    """The proxy of a fixed-key map whose values are plain fields. Error messages show the class's name."""

    __slots__ = ("_accessor_", "_fields")

    def __init__(self, fields: dict[Any, int], accessor: StateAccessor) -> None:
        self._fields = fields
        self._accessor_ = accessor

    def __iter__(self) -> Iterator[Any]:
        return iter(self._fields)

    def __len__(self) -> int:
        return len(self._fields)

    def __contains__(self, key: object) -> bool:
        return key in self._fields

    def __repr__(self) -> str:
        return repr(dict(self))

    def __getitem__(self, key: Any) -> Any:
        return self._accessor_.read(self._fields[key])

    def __setitem__(self, key: Any, value: Any) -> None:
        if key not in self._fields:
            _reject_key_change()
        self._accessor_.write(self._fields[key], value)

    def __or__(self, other: Mapping[Any, Any]) -> dict[Any, Any]:
        return dict(self) | dict(other)

    def __ior__(self, other: Any) -> FixedKeyDict:  # type: ignore[misc]  # noqa: PYI034 - never subclassed
        self.update(other)
        return self

    def __reduce_ex__(self, _protocol: object) -> Any:
        return dict, (dict(self),)

    def copy(self) -> dict[Any, Any]:
        """Return an ordinary dict with the same items."""
        return dict(self)

    __delitem__ = pop = popitem = clear = _reject_key_change
