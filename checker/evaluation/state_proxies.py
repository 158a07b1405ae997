"""Views: objects with the attributes and methods of a state, which ask a `Tree` for the values behind them.

Everything in a state that has parts is at a *place*: records, families and cells. Assigning to a place copies the
values into its fields, since a state is a tree. The object that was there before keeps the values it had, as in
ordinary Python, and a new one takes its place. It looks them up only when it is asked, so a step that forgets it
depends on none of them.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from operator import getitem
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.checker.dsl.values import get_field_names, is_same_value, render
from zabcheck.checker.errors import ContractError, locate_caller
from zabcheck.checker.suggestions import suggest_name

if TYPE_CHECKING:
    from zabcheck.checker.dsl.primitives import Cell, StateAccessor


class SchemaNode:
    """A record, family or cell of the state, whatever its values are.

    ``fields`` are those of its branches that hold values, with their numbers, and ``parts`` the others.
    """

    def __init__(self, label: str, fields: dict[Any, int], parts: dict[Any, SchemaNode]) -> None:
        self.label = label
        self.fields = fields
        self.children = parts

    get_member: Callable[[Any, Any], Any] = staticmethod(getattr)
    """gives a branch of an object by its name"""

    def build_proxy(self, tree: StateAccessor) -> Any:
        """A view of it, backed by ``tree``."""
        return self.create_proxy(tree, {name: part.build_proxy(tree) for name, part in self.children.items()})

    def create_proxy(self, tree: StateAccessor, parts: dict[Any, Any]) -> Any:
        """A view with these views in it."""
        raise NotImplementedError

    def bind(self, view: Any, tree: StateAccessor) -> None:
        """Let a view find its fields in ``tree``."""
        object.__setattr__(view, "_tree_", tree)

    def require_same_shape(self, value: Any) -> None:
        """Refuse what has another shape."""
        raise NotImplementedError

    def assign(self, view: Any, value: Any, tree: StateAccessor) -> Any:
        """The view of this place after it was given ``value``."""
        if value is view:
            return view
        writes = list(self.list_writes(view, value))
        past = tree.snapshot()
        for fields, index, content in writes:
            fields.write(index, content)
        return self.detach_proxy(view, value, tree, past)

    def list_writes(self, view: Any, value: Any) -> Iterator[tuple[StateAccessor, int, Any]]:
        """Everything to be written: the tree, the field, and its new content."""
        self.require_same_shape(value)
        for name, index in self.fields.items():
            yield view._tree_, index, self.get_member(value, name)
        for name, part in self.children.items():
            old, new = self.get_member(view, name), self.get_member(value, name)
            if new is not old:
                yield from part.list_writes(old, new)

    def detach_proxy(self, view: Any, value: Any, now: StateAccessor, past: StateAccessor) -> Any:
        """A new view; the old one is left in the past, with all below it that is not in ``value`` too."""
        parts = {}
        for name, part in self.children.items():
            old, new = self.get_member(view, name), self.get_member(value, name)
            parts[name] = old if new is old else part.detach_proxy(old, new, now, past)
        self.bind(view, past)
        return self.create_proxy(now, parts)

    def reject_value(self, value: Any, wanted: str) -> NoReturn:
        """Refuse a value that has no place here."""
        given = "None" if value is None else f"a {value.__class__.__name__}"
        raise ContractError(
            f"{self.label} was given {given}", where=locate_caller(), remedy=f"assign {wanted}"
        )


class RecordNode(SchemaNode):
    """A record; ``constants`` are the branches that are no part of the state."""

    def __init__(
        self,
        label: str,
        cls: type,
        fields: dict[str, int],
        parts: dict[str, SchemaNode],
        constants: dict[str, Any],
    ) -> None:
        super().__init__(label, fields, parts)
        self._cls = cls
        self._constants = constants
        namespace: dict[str, Any] = {name: _make_field_property(index) for name, index in fields.items()}
        self._proxy_class = _make_proxy_class(
            cls, get_field_names(cls), self._make_setattr(), {**namespace, "__eq__": _make_eq(cls)}
        )

    def create_proxy(self, tree: StateAccessor, parts: dict[str, Any]) -> Any:
        """A view with these views in it."""
        view = _instantiate(self._proxy_class, parts | self._constants)
        self.bind(view, tree)
        return view

    def require_same_shape(self, value: Any) -> None:
        """Refuse another class, or other constants."""
        if value.__class__ is not self._cls:
            self.reject_value(value, f"a {self._cls.__name__}")
        for name, constant in self._constants.items():
            if not is_same_value(given := getattr(value, name), constant):
                raise ContractError(
                    f"{self.label}.{name} never changes, and was given {render(given)} for {render(constant)}",
                    where=locate_caller(),
                    remedy="assign a record with the same, or make it an ordinary field",
                )

    def _make_setattr(self) -> Callable[[Any, str, Any], None]:
        fields, assign = self.fields, self._assign_non_field

        def set_attribute(view: Any, name: str, value: Any) -> None:
            index = fields.get(name)
            if index is None:
                assign(view, name, value)
            else:
                view._tree_.write(index, value)

        return set_attribute

    def _assign_non_field(self, view: Any, name: str, value: Any) -> None:
        """Assign what is no field; nothing may be kept outside the state."""
        if name in self.children:
            part = self.children[name].assign(getattr(view, name), value, view._tree_)
            object.__setattr__(view, name, part)
        elif hasattr(getattr(self._cls, name, None), "__set__"):
            object.__setattr__(view, name, value)  # by the setter of a property
        else:
            known = name in self._constants
            raise ContractError(
                f"{self._cls.__name__}.{name} never changes"
                if known
                else f"{self._cls.__name__} has no field {name}{suggest_name(name, get_field_names(self._cls))}",
                where=locate_caller(),
                remedy="make it an ordinary field" if known else "correct the name, or declare the field",
            )


class CellNode(SchemaNode):
    """A cell. ``reach`` gives it a tree in which its value is one field."""

    def __init__(
        self,
        label: str,
        cls: type[Cell[Any]],
        index: int,
        reach: Callable[[StateAccessor, int], StateAccessor],
    ) -> None:
        super().__init__(label, {"value": index}, {})
        self._cls = cls
        self._index = index
        self._wrap_accessor = reach
        namespace = {
            "value": _make_field_property(index),
            "_value": _make_field_property(index),
            "view": lambda view, function, /, *args: view._tree_.project(index, function, args),
            "apply": lambda view, function, /, *args: view._tree_.apply(index, function, args),
        }
        self._proxy_class = _make_proxy_class(cls, ("_value",), _set_cell_attribute, namespace)

    def create_proxy(self, tree: StateAccessor, parts: dict[Any, Any]) -> Any:
        """A view of the cell, which has no parts."""
        view = _instantiate(self._proxy_class, parts)
        self.bind(view, tree)
        return view

    def bind(self, view: Any, tree: StateAccessor) -> None:
        """Let a view find its value in ``tree``."""
        super().bind(view, self._wrap_accessor(tree, self._index))

    def assign(self, view: Any, value: Any, tree: StateAccessor) -> Any:
        """The view of this place after it was given ``value``, which may be an ordinary set or dict."""
        given = self._cls(value) if isinstance(value, self._cls.takes) else value
        return super().assign(view, given, tree)

    def require_same_shape(self, value: Any) -> None:
        """Refuse another class."""
        if value.__class__ is not self._cls:
            self.reject_value(value, f"a {self._cls.__name__}, or to its value")


class FixedMapNode(SchemaNode):
    """A dict, of which all values have parts, or none."""

    get_member = staticmethod(getitem)

    def create_proxy(self, tree: StateAccessor, parts: dict[Any, Any]) -> Any:
        """A view with these views in it."""
        return Family.create(self, tree, parts) if parts else FieldFamily(self.fields, tree)

    def require_same_shape(self, value: Any) -> None:
        """Refuse other keys."""
        if not isinstance(value, Mapping):
            self.reject_value(value, "a dict with the same keys")
        keys = self.fields or self.children
        if other := [*(key for key in value if key not in keys), *(key for key in keys if key not in value)]:
            given = "with" if other[0] in value else "without"
            raise ContractError(
                f"{self.label} was given a dict {given} the key {render(other[0])}",
                where=locate_caller(),
                remedy="the keys of a family are fixed by the initial state",
            )


def _make_field_property(index: int) -> property:
    return property(lambda view: view._tree_.read(index), lambda view, value: view._tree_.write(index, value))


def _make_proxy_class(
    cls: type, names: Iterable[str], assign: Callable[[Any, str, Any], None], namespace: dict[str, Any]
) -> type:
    """The class of the views of one place. Whoever asks for their class, or copies one, gets an ordinary object."""

    def reduce(view: Any, _protocol: object) -> Any:
        return _instantiate, (cls, {name: getattr(view, name) for name in names})

    return type(
        cls.__name__,
        (cls,),
        {
            "__slots__": ("_tree_",),
            "__class__": property(lambda _view: cls),
            "__setattr__": assign,
            "__delattr__": _reject_deletion,
            "__hash__": None,
            "__reduce_ex__": reduce,
            **namespace,
        },
    )


def _instantiate(cls: type, contents: dict[str, Any]) -> Any:
    """An object of the class of a view, with the same in it."""
    made: Any = object.__new__(cls)
    for name, value in contents.items():
        object.__setattr__(made, name, value)
    return made


def _make_eq(cls: type) -> Any:
    """An ``__eq__`` that compares field by field, and reads no more than it needs."""
    names = [f.name for f in dataclasses.fields(cls) if f.compare]

    def equal(self: Any, other: object) -> bool:
        return isinstance(other, cls) and all(getattr(self, name) == getattr(other, name) for name in names)

    return equal


def _set_cell_attribute(view: Any, name: str, value: Any) -> None:
    """Assign to a cell: only to its value, so that nothing is kept outside the state."""
    if name != "value":
        raise ContractError(
            f"{name} cannot be assigned",
            where=locate_caller(),
            remedy="a cell has nothing but its value and its operations",
        )
    type(view).value.fset(view, value)


def _reject_deletion(_view: Any, name: str) -> NoReturn:
    raise ContractError(
        f"{name} cannot be deleted",
        where=locate_caller(),
        remedy="a state has the same fields at all times; assign None, say",
    )


def _reject_key_change(*_args: Any, **_kwargs: Any) -> NoReturn:
    raise ContractError(
        "the keys of a family are fixed by the initial state",
        where=locate_caller(),
        remedy="assign to the fields below it",
    )


class Family(dict[Any, Any]):
    """A view of a dict whose values are records, cells or families.

    Called as a class, as `dataclasses.asdict` does, it makes an ordinary dict.
    """

    __slots__ = ("_place", "_tree_")
    _place: SchemaNode
    _tree_: StateAccessor

    def __new__(cls, *args: Any) -> Any:
        """An ordinary dict."""
        return dict(*args)

    @staticmethod
    def create(place: SchemaNode, tree: StateAccessor, members: dict[Any, Any]) -> Family:
        """The view of a family with these members."""
        family: Family = dict.__new__(Family)
        dict.update(family, members)
        family._place, family._tree_ = place, tree
        return family

    def __setitem__(self, key: Any, value: Any) -> None:
        if key not in self:
            _reject_key_change()
        dict.__setitem__(self, key, self._place.children[key].assign(self[key], value, self._tree_))

    def __ior__(self, other: Any) -> Any:  # type: ignore[misc]
        self.update(other)
        return self

    def __reduce_ex__(self, _protocol: object) -> Any:
        return dict, (dict(self),)

    update = MutableMapping.update
    setdefault = MutableMapping.setdefault
    __delitem__ = pop = popitem = clear = _reject_key_change


class FieldFamily(MutableMapping[Any, Any]):
    """A view of a dict whose values are fields."""

    __slots__ = ("_fields", "_tree_")

    def __init__(self, fields: dict[Any, int], tree: StateAccessor) -> None:
        self._fields = fields
        self._tree_ = tree

    def __iter__(self) -> Iterator[Any]:
        return iter(self._fields)

    def __len__(self) -> int:
        return len(self._fields)

    def __contains__(self, key: object) -> bool:
        return key in self._fields

    def __repr__(self) -> str:
        return repr(dict(self))

    def __getitem__(self, key: Any) -> Any:
        return self._tree_.read(self._fields[key])

    def __setitem__(self, key: Any, value: Any) -> None:
        if key not in self._fields:
            _reject_key_change()
        self._tree_.write(self._fields[key], value)

    def __or__(self, other: Mapping[Any, Any]) -> dict[Any, Any]:
        return dict(self) | dict(other)

    def __ior__(self, other: Any) -> FieldFamily:  # type: ignore[misc]  # noqa: PYI034 - this very one
        self.update(other)
        return self

    def __reduce_ex__(self, _protocol: object) -> Any:
        return dict, (dict(self),)

    def copy(self) -> dict[Any, Any]:
        """An ordinary dict with the same in it."""
        return dict(self)

    __delitem__ = pop = popitem = clear = _reject_key_change
