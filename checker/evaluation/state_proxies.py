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

from zabcheck.checker.dsl.values import field_names, render, same
from zabcheck.checker.errors import ContractError, calling_line
from zabcheck.checker.suggestions import closest

if TYPE_CHECKING:
    from zabcheck.checker.dsl.primitives import Cell, Tree


class Place:
    """A record, family or cell of the state, whatever its values are.

    ``fields`` are those of its branches that hold values, with their numbers, and ``parts`` the others.
    """

    def __init__(self, label: str, fields: dict[Any, int], parts: dict[Any, Place]) -> None:
        self.label = label
        self.fields = fields
        self.parts = parts

    get: Callable[[Any, Any], Any] = staticmethod(getattr)
    """gives a branch of an object by its name"""

    def view(self, tree: Tree) -> Any:
        """A view of it, backed by ``tree``."""
        return self.made(tree, {name: part.view(tree) for name, part in self.parts.items()})

    def made(self, tree: Tree, parts: dict[Any, Any]) -> Any:
        """A view with these views in it."""
        raise NotImplementedError

    def back(self, view: Any, tree: Tree) -> None:
        """Let a view find its fields in ``tree``."""
        object.__setattr__(view, "_tree_", tree)

    def require_alike(self, value: Any) -> None:
        """Refuse what has another shape."""
        raise NotImplementedError

    def replaced(self, view: Any, value: Any, tree: Tree) -> Any:
        """The view of this place after it was given ``value``."""
        if value is view:
            return view
        writes = list(self.writes(view, value))
        past = tree.past()
        for fields, index, content in writes:
            fields.write(index, content)
        return self.renewed(view, value, tree, past)

    def writes(self, view: Any, value: Any) -> Iterator[tuple[Tree, int, Any]]:
        """Everything to be written: the tree, the field, and its new content."""
        self.require_alike(value)
        for name, index in self.fields.items():
            yield view._tree_, index, self.get(value, name)
        for name, part in self.parts.items():
            old, new = self.get(view, name), self.get(value, name)
            if new is not old:
                yield from part.writes(old, new)

    def renewed(self, view: Any, value: Any, now: Tree, past: Tree) -> Any:
        """A new view; the old one is left in the past, with all below it that is not in ``value`` too."""
        parts = {}
        for name, part in self.parts.items():
            old, new = self.get(view, name), self.get(value, name)
            parts[name] = old if new is old else part.renewed(old, new, now, past)
        self.back(view, past)
        return self.made(now, parts)

    def refuse(self, value: Any, wanted: str) -> NoReturn:
        """Refuse a value that has no place here."""
        given = "None" if value is None else f"a {value.__class__.__name__}"
        raise ContractError(
            f"{self.label} was given {given}", where=calling_line(), remedy=f"assign {wanted}"
        )


class RecordPlace(Place):
    """A record; ``constants`` are the branches that are no part of the state."""

    def __init__(
        self,
        label: str,
        cls: type,
        fields: dict[str, int],
        parts: dict[str, Place],
        constants: dict[str, Any],
    ) -> None:
        super().__init__(label, fields, parts)
        self._cls = cls
        self._constants = constants
        namespace: dict[str, Any] = {name: _field(index) for name, index in fields.items()}
        self._kind = _kind(
            cls, field_names(cls), self._assigning(), {**namespace, "__eq__": _equal_fields(cls)}
        )

    def made(self, tree: Tree, parts: dict[str, Any]) -> Any:
        """A view with these views in it."""
        view = _ordinary(self._kind, parts | self._constants)
        self.back(view, tree)
        return view

    def require_alike(self, value: Any) -> None:
        """Refuse another class, or other constants."""
        if value.__class__ is not self._cls:
            self.refuse(value, f"a {self._cls.__name__}")
        for name, constant in self._constants.items():
            if not same(given := getattr(value, name), constant):
                raise ContractError(
                    f"{self.label}.{name} never changes, and was given {render(given)} for {render(constant)}",
                    where=calling_line(),
                    remedy="assign a record with the same, or make it an ordinary field",
                )

    def _assigning(self) -> Callable[[Any, str, Any], None]:
        fields, assign = self.fields, self._assign

        def set_attribute(view: Any, name: str, value: Any) -> None:
            index = fields.get(name)
            if index is None:
                assign(view, name, value)
            else:
                view._tree_.write(index, value)

        return set_attribute

    def _assign(self, view: Any, name: str, value: Any) -> None:
        """Assign what is no field; nothing may be kept outside the state."""
        if name in self.parts:
            part = self.parts[name].replaced(getattr(view, name), value, view._tree_)
            object.__setattr__(view, name, part)
        elif hasattr(getattr(self._cls, name, None), "__set__"):
            object.__setattr__(view, name, value)  # by the setter of a property
        else:
            known = name in self._constants
            raise ContractError(
                f"{self._cls.__name__}.{name} never changes"
                if known
                else f"{self._cls.__name__} has no field {name}{closest(name, field_names(self._cls))}",
                where=calling_line(),
                remedy="make it an ordinary field" if known else "correct the name, or declare the field",
            )


class CellPlace(Place):
    """A cell. ``reach`` gives it a tree in which its value is one field."""

    def __init__(
        self, label: str, cls: type[Cell[Any]], index: int, reach: Callable[[Tree, int], Tree]
    ) -> None:
        super().__init__(label, {"value": index}, {})
        self._cls = cls
        self._index = index
        self._reach = reach
        namespace = {
            "value": _field(index),
            "_value": _field(index),
            "view": lambda view, function, /, *args: view._tree_.project(index, function, args),
            "apply": lambda view, function, /, *args: view._tree_.apply(index, function, args),
        }
        self._kind = _kind(cls, ("_value",), _set_value_only, namespace)

    def made(self, tree: Tree, parts: dict[Any, Any]) -> Any:
        """A view of the cell, which has no parts."""
        view = _ordinary(self._kind, parts)
        self.back(view, tree)
        return view

    def back(self, view: Any, tree: Tree) -> None:
        """Let a view find its value in ``tree``."""
        super().back(view, self._reach(tree, self._index))

    def replaced(self, view: Any, value: Any, tree: Tree) -> Any:
        """The view of this place after it was given ``value``, which may be an ordinary set or dict."""
        given = self._cls(value) if isinstance(value, self._cls.takes) else value
        return super().replaced(view, given, tree)

    def require_alike(self, value: Any) -> None:
        """Refuse another class."""
        if value.__class__ is not self._cls:
            self.refuse(value, f"a {self._cls.__name__}, or to its value")


class FamilyPlace(Place):
    """A dict, of which all values have parts, or none."""

    get = staticmethod(getitem)

    def made(self, tree: Tree, parts: dict[Any, Any]) -> Any:
        """A view with these views in it."""
        return Family.of(self, tree, parts) if parts else FieldFamily(self.fields, tree)

    def require_alike(self, value: Any) -> None:
        """Refuse other keys."""
        if not isinstance(value, Mapping):
            self.refuse(value, "a dict with the same keys")
        keys = self.fields or self.parts
        if other := [*(key for key in value if key not in keys), *(key for key in keys if key not in value)]:
            given = "with" if other[0] in value else "without"
            raise ContractError(
                f"{self.label} was given a dict {given} the key {render(other[0])}",
                where=calling_line(),
                remedy="the keys of a family are fixed by the initial state",
            )


def _field(index: int) -> property:
    return property(lambda view: view._tree_.read(index), lambda view, value: view._tree_.write(index, value))


def _kind(
    cls: type, names: Iterable[str], assign: Callable[[Any, str, Any], None], namespace: dict[str, Any]
) -> type:
    """The class of the views of one place. Whoever asks for their class, or copies one, gets an ordinary object."""

    def reduce(view: Any, _protocol: object) -> Any:
        return _ordinary, (cls, {name: getattr(view, name) for name in names})

    return type(
        cls.__name__,
        (cls,),
        {
            "__slots__": ("_tree_",),
            "__class__": property(lambda _view: cls),
            "__setattr__": assign,
            "__delattr__": _keep,
            "__hash__": None,
            "__reduce_ex__": reduce,
            **namespace,
        },
    )


def _ordinary(cls: type, contents: dict[str, Any]) -> Any:
    """An object of the class of a view, with the same in it."""
    made: Any = object.__new__(cls)
    for name, value in contents.items():
        object.__setattr__(made, name, value)
    return made


def _equal_fields(cls: type) -> Any:
    """An ``__eq__`` that compares field by field, and reads no more than it needs."""
    names = [f.name for f in dataclasses.fields(cls) if f.compare]

    def equal(self: Any, other: object) -> bool:
        return isinstance(other, cls) and all(getattr(self, name) == getattr(other, name) for name in names)

    return equal


def _set_value_only(view: Any, name: str, value: Any) -> None:
    """Assign to a cell: only to its value, so that nothing is kept outside the state."""
    if name != "value":
        raise ContractError(
            f"{name} cannot be assigned",
            where=calling_line(),
            remedy="a cell has nothing but its value and its operations",
        )
    type(view).value.fset(view, value)


def _keep(_view: Any, name: str) -> NoReturn:
    raise ContractError(
        f"{name} cannot be deleted",
        where=calling_line(),
        remedy="a state has the same fields at all times; assign None, say",
    )


def _refuse(*_args: Any, **_kwargs: Any) -> NoReturn:
    raise ContractError(
        "the keys of a family are fixed by the initial state",
        where=calling_line(),
        remedy="assign to the fields below it",
    )


class Family(dict[Any, Any]):
    """A view of a dict whose values are records, cells or families.

    Called as a class, as `dataclasses.asdict` does, it makes an ordinary dict.
    """

    __slots__ = ("_place", "_tree_")
    _place: Place
    _tree_: Tree

    def __new__(cls, *args: Any) -> Any:
        """An ordinary dict."""
        return dict(*args)

    @staticmethod
    def of(place: Place, tree: Tree, members: dict[Any, Any]) -> Family:
        """The view of a family with these members."""
        family: Family = dict.__new__(Family)
        dict.update(family, members)
        family._place, family._tree_ = place, tree
        return family

    def __setitem__(self, key: Any, value: Any) -> None:
        if key not in self:
            _refuse()
        dict.__setitem__(self, key, self._place.parts[key].replaced(self[key], value, self._tree_))

    def __ior__(self, other: Any) -> Any:  # type: ignore[misc]
        self.update(other)
        return self

    def __reduce_ex__(self, _protocol: object) -> Any:
        return dict, (dict(self),)

    update = MutableMapping.update
    setdefault = MutableMapping.setdefault
    __delitem__ = pop = popitem = clear = _refuse


class FieldFamily(MutableMapping[Any, Any]):
    """A view of a dict whose values are fields."""

    __slots__ = ("_fields", "_tree_")

    def __init__(self, fields: dict[Any, int], tree: Tree) -> None:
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
            _refuse()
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

    __delitem__ = pop = popitem = clear = _refuse
