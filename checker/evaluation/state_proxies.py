"""Proxies: objects that have a state's attributes and methods, and forward field access to a `StateAccessor`.

Every record, fixed-key map and cell of the state has a `SchemaNode`, which builds its proxies. A state is a tree, so
assigning an object to a node copies its values into the node's fields. As in ordinary Python, references to the
replaced object keep the old values: its proxy is rebound to a snapshot. The snapshot is read lazily, so a step that
drops the old object does not depend on its values.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from functools import partial
from operator import getitem
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.checker.dsl.assignments import (
    DetachedAccessor,
    assignment_logs,
    guard_constant,
    keeps_references,
    log_assignment,
    require_unassigned,
)
from zabcheck.checker.dsl.dict_of import DictOf
from zabcheck.checker.dsl.primitives import Cell
from zabcheck.checker.dsl.proxy_classes import (
    StateProxy,
    assign_non_field,
    instantiate,
    make_field_property,
    make_proxy_class,
    make_record_class,
    reject_attribute,
    reject_cached_property,
    reject_hidden_attributes,
)
from zabcheck.checker.dsl.values import get_field_names, is_same_value, render
from zabcheck.checker.errors import ContractError, locate_caller
from zabcheck.checker.evaluation.dict_proxies import DictCell, DictViews, has_same_class
from zabcheck.checker.evaluation.sharing import set_member

if TYPE_CHECKING:
    from zabcheck.checker.dsl.primitives import StateAccessor
    from zabcheck.checker.evaluation.dict_order import UnknownOrder

# The instance attributes of the checker's own cell classes.
CELL_ATTRIBUTES = ("_value", "_detached_", "_stored_classes", "_references")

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
        object.__setattr__(proxy, "_detached_", False)

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` has the structure of this node."""
        raise NotImplementedError

    def assign(self, proxy: Any, value: Any, accessor: StateAccessor) -> Any:
        """Copy ``value`` into this node's fields, and return the proxy that replaces ``proxy``."""
        # Read everything before the first write: value may contain proxies of the fields being assigned.
        writes = list(self.list_writes(proxy, value))
        past = accessor.snapshot()
        for target, index, content in writes:
            target.write(index, content)
        return self.detach_proxy(proxy, value, accessor, past)

    def assign_member(self, proxy: Any, name: Any, value: Any) -> Any:
        """Assign ``value`` to the child ``name`` of ``proxy``, and return the object to store under that name."""
        old = self.get_member(proxy, name)
        if value is old:
            return old
        if proxy._detached_:  # no longer part of the state, so it can hold any object
            require_unassigned(proxy)
            return value
        log_assignment(value, (id(self), name))
        child = self.children[name]
        return child.adopt(value) if keeps_references() else child.assign(old, value, proxy._accessor_)

    def adopt(self, value: Any) -> Any:
        """Return ``value`` for a place that keeps a reference to it, with cells in place of its ordinary sets."""
        if not isinstance(value, StateProxy):
            for name, child in self.children.items():
                member = self.get_member(value, name)
                if (adopted := child.adopt(member)) is not member:
                    set_member(value, name, adopted)
        return value

    def list_own_writes(self, proxy: Any, value: Any) -> Iterator[tuple[StateAccessor, int, Any]]:
        """Yield ``(accessor, field index, new value)`` for each field of this node, if it is assigned ``value``."""
        self.require_same_shape(value)
        for name, index in self.fields.items():
            yield proxy._accessor_, index, self.get_member(value, name)

    def list_writes(self, proxy: Any, value: Any) -> Iterator[tuple[StateAccessor, int, Any]]:
        """Yield the writes to this node and its descendants that assigning ``value`` requires."""
        yield from self.list_own_writes(proxy, value)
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
        self.bind(proxy, DetachedAccessor(past, proxy))
        object.__setattr__(proxy, "_detached_", True)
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
        self._proxy_class = make_record_class(
            cls, fields, self._assign_non_field, lambda: self.build_proxy(_NO_FIELDS), children
        )
        self._unguarded_constants = {}
        for name, value in constants.items():
            if guard := guard_constant(f"{cls.__name__}.{name}", value):
                setattr(self._proxy_class, name, guard)
            else:
                self._unguarded_constants[name] = value

    def create_proxy(self, accessor: StateAccessor, children: dict[str, Any]) -> Any:
        proxy = instantiate(self._proxy_class, children | self._unguarded_constants)
        self.bind(proxy, accessor)
        return proxy

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` has the same class and the same constants."""
        if value.__class__ is not self._cls:
            self.reject_value(value, f"an instance of {self._cls.__name__}, as in the initial state")
        reject_hidden_attributes(value, get_field_names(self._cls))
        for name, constant in self._constants.items():
            if not is_same_value(given := getattr(value, name), constant):
                raise ContractError(
                    f"cannot change the constant '{self.label}.{name}' from {render(constant)} to {render(given)}",
                    where=locate_caller(),
                    remedy="assign a record with the same constant, or declare the field without constant()",
                )

    def forbid_attributes(self, names: Iterable[str]) -> None:
        """Reject reads of those instance attributes that are not fields, such as one that ``__post_init__`` adds."""
        for name in names:
            if name not in get_field_names(self._cls) and not hasattr(self._cls, name):
                setattr(self._proxy_class, name, property(partial(reject_attribute, self._cls, name, "")))

    def _assign_non_field(self, proxy: Any, name: str, value: Any) -> None:
        """Assign to a child node or a property. Reject any other name: no data may be kept outside the state."""
        if name in self.children:
            object.__setattr__(proxy, name, self.assign_member(proxy, name, value))
        elif name in self._constants:
            raise ContractError(
                f"cannot assign to the constant field '{self._cls.__name__}.{name}'",
                where=locate_caller(),
                remedy="use an ordinary field; the scope, constant() fields and unset optional() fields never change",
            )
        else:
            assign_non_field(proxy, name, value)


class _ConstantsOnlyAccessor:
    """The accessor on which a ``cached_property`` is computed."""

    read = write = project = apply = snapshot = staticmethod(reject_cached_property)


_NO_FIELDS: Any = _ConstantsOnlyAccessor()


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
        value = make_field_property(index)
        if issubclass(cls, DictOf):
            value = value.getter(lambda proxy: proxy._store_references_() or proxy._accessor_.read(index))
        namespace = {
            "value": value,
            "_value": value,
            "view": lambda proxy, function, /, *args: proxy._accessor_.project(index, function, args),
            "_apply": lambda proxy, function, /, *args: proxy._accessor_.apply(index, function, args),
            "__setattr__": lambda proxy, name, value: _set_cell_attribute(cls, proxy, name, value),
            "_take_snapshot": lambda proxy: instantiate(
                type(proxy), {"_accessor_": proxy._accessor_.snapshot()}
            ),
        }
        if cls.apply is Cell.apply:
            namespace["apply"] = namespace["_apply"]
        if issubclass(cls, DictCell):
            plain_class = type(cls._empty_)
            namespace |= {
                "__class__": property(lambda _proxy: plain_class),
                "__new__": lambda _class, *args, **kwargs: plain_class(*args, **kwargs),
                "__reduce_ex__": lambda proxy, protocol: proxy._to_plain_().__reduce_ex__(protocol),
                "__copy__": cls._to_plain_,
            }
        self._proxy_class = make_proxy_class(cls, ("_value",), namespace)

    def create_proxy(self, accessor: StateAccessor, children: dict[Any, Any]) -> Any:
        proxy = instantiate(self._proxy_class, children)
        self.bind(proxy, accessor)
        return proxy

    def bind(self, proxy: Any, accessor: StateAccessor) -> None:
        super().bind(proxy, self._wrap_accessor(accessor, self._index))

    def adopt(self, value: Any) -> Any:
        if isinstance(value, Cell) or issubclass(self._cls, DictCell):
            return value
        cell = self._convert(value)
        return assignment_logs[-1].cells.setdefault(id(value), cell) if type(value) in (set, dict) else cell

    def list_own_writes(self, proxy: Any, value: Any) -> Iterator[tuple[StateAccessor, int, Any]]:
        return super().list_own_writes(proxy, self._convert(value))

    def _convert(self, value: Any) -> Any:
        """Convert an ordinary set or dict that the cell class accepts to a cell."""
        cls = self._cls
        if issubclass(cls, DictCell):
            if not isinstance(value, Mapping) or not has_same_class(value, cls._empty_):
                self.reject_value(value, _describe_dict(cls._empty_))
            value = cls(value)
        elif isinstance(value, cls.takes):
            value = cls(value)
        return value

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` has the same cell class."""
        if value.__class__ is not self._cls:
            self.reject_value(value, f"an instance of {self._cls.__name__}, or assign to the cell's .value")
        reject_hidden_attributes(value, CELL_ATTRIBUTES)


class FixedMapNode(SchemaNode):
    """The schema node of a dict with fixed keys. Its values are either all inner nodes or all plain fields."""

    get_member = staticmethod(getitem)

    def __init__(
        self,
        fields: dict[Any, int],
        children: dict[Any, SchemaNode],
        template: dict[Any, Any],
        order: UnknownOrder,
    ) -> None:
        super().__init__(order.label, fields, children)
        self.template = template
        self.order: UnknownOrder = order
        # Whether some transition assigns the keys in another order.
        self.is_reordered = order.path in order.ordered_paths

    def create_proxy(self, accessor: StateAccessor, children: dict[Any, Any]) -> Any:
        proxy: Any
        if children:
            proxy = dict.__new__(_ReorderedNestedDict if self.is_reordered else NestedFixedKeyDict)
            dict.update(proxy, children)
        else:
            proxy = object.__new__(FixedKeyDict)
            proxy._field_indexes_ = self.fields
        proxy._node = self
        self.bind(proxy, accessor)
        return proxy

    def require_same_shape(self, value: Any) -> None:
        """Raise `ContractError` unless ``value`` is a mapping with the same keys."""
        if not isinstance(value, Mapping):
            self.reject_value(value, "a dict with the same keys")
        is_plain = value.__class__ is dict or isinstance(value, NestedFixedKeyDict)
        if not is_plain and not has_same_class(value, self.template):
            self.reject_value(value, _describe_dict(self.template))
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
        if list(value) != list(keys):
            self.order.note_reordering(locate_caller)


def _describe_dict(template: dict[Any, Any]) -> str:
    factory = " with the same default" if hasattr(template, "default_factory") else ""
    return f"an instance of {type(template).__name__}{factory}, as in the initial state"


def _set_cell_attribute(cls: Any, proxy: Any, name: str, value: Any) -> None:
    """Implement ``__setattr__`` for cell proxies: only ``value`` may be assigned."""
    if name != "value":
        raise ContractError(
            f"cannot assign to the attribute '{name}' of a cell",
            where=locate_caller(),
            remedy="a cell stores only its .value; keep other data in a field of the enclosing dataclass",
        )
    cls.__setattr__(proxy, name, value)


def _reject_key_change(*_args: Any, **_kwargs: Any) -> NoReturn:
    """Raise `ContractError` for an attempt to add or remove a key of a fixed-key map."""
    raise ContractError(
        "cannot add or remove a key of a dict whose keys are fixed by the initial state",
        where=locate_caller(),
        remedy=FIXED_KEYS_REMEDY,
    )


class NestedFixedKeyDict(dict[Any, Any], StateProxy):
    """The proxy of a fixed-key map whose values are records, cells or other maps.

    Calling the class, as `dataclasses.asdict` does, creates an ordinary dict. Error messages show the class's name.
    """

    __slots__ = ("_accessor_", "_detached_", "_node")
    _node: FixedMapNode

    def __new__(cls, *args: Any) -> Any:
        return dict(*args)

    def _list_children_(self) -> Any:
        return dict.values(self)

    def __setitem__(self, key: Any, value: Any) -> None:
        if key not in self:
            _reject_key_change()
        dict.__setitem__(self, key, self._node.assign_member(self, key, value))

    def __ior__(self, other: Any) -> Any:  # type: ignore[misc]
        self.update(other)
        return self

    def __reduce_ex__(self, _protocol: object) -> Any:
        return dict, (dict(self),)

    update = MutableMapping.update
    setdefault = MutableMapping.setdefault
    __delitem__ = pop = popitem = clear = _reject_key_change


class _ReorderedNestedDict(DictViews, NestedFixedKeyDict):
    """A `NestedFixedKeyDict` whose order is unknown."""

    __slots__ = ()

    def __iter__(self) -> Iterator[Any]:
        return iter(self._node.order.arrange(list(dict.keys(self))))

    def __reversed__(self) -> Iterator[Any]:
        return iter(self._node.order.arrange(list(dict.keys(self)), is_loop=False)[::-1])


class FixedKeyDict(DictViews, MutableMapping[Any, Any], StateProxy):
    """The proxy of a fixed-key map whose values are plain fields. Error messages show the class's name."""

    __slots__ = ("_accessor_", "_detached_", "_field_indexes_", "_node")
    _field_indexes_: dict[Any, int]
    _node: FixedMapNode
    __class__ = property(lambda _proxy: dict)

    def __new__(cls, *args: Any) -> Any:
        return dict(*args)

    def __iter__(self) -> Iterator[Any]:
        return iter(
            self._node.order.arrange(list(self._field_indexes_))
            if self._node.is_reordered
            else self._field_indexes_
        )

    def __reversed__(self) -> Iterator[Any]:
        return iter(list(self)[::-1])

    def __len__(self) -> int:
        return len(self._field_indexes_)

    def __contains__(self, key: object) -> bool:
        return key in self._field_indexes_

    def __repr__(self) -> str:
        return repr(dict(self))

    def __getitem__(self, key: Any) -> Any:
        return self._accessor_.read(self._field_indexes_[key])

    def __setitem__(self, key: Any, value: Any) -> None:
        if key not in self._field_indexes_:
            _reject_key_change()
        self._accessor_.write(self._field_indexes_[key], value)

    def __or__(self, other: Mapping[Any, Any]) -> dict[Any, Any]:
        return dict(self) | dict(other)

    def __ror__(self, other: Mapping[Any, Any]) -> dict[Any, Any]:
        return dict(other) | dict(self)

    def __ior__(self, other: Any) -> FixedKeyDict:  # type: ignore[misc]  # noqa: PYI034 - never subclassed
        self.update(other)
        return self

    def __reduce_ex__(self, _protocol: object) -> Any:
        return dict, (dict(self),)

    def copy(self) -> dict[Any, Any]:
        """Return an ordinary dict with the same items."""
        return dict(self)

    __delitem__ = pop = popitem = clear = _reject_key_change
