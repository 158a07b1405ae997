"""States as plain Python objects: instances of the model's own classes, and real dicts.

This module is the oracle for the state proxies, so it must not use them or the schema. It copies a state, runs a step
on the copy, and compares the outcome with a proxy through attribute and item access alone.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.primitives import Cell
from zabcheck.checker.dsl.values import ATOMIC_TYPES, LEAF_TYPES, is_frozen_dataclass, is_same_value

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

# Stands for a dict key that only one of two states has.
MISSING: Any = object()


class Difference(NamedTuple):
    """A place where a plain state and a proxy disagree. ``label`` is a Python expression such as ``nodes[1].x``."""

    label: str
    plain: Any
    checked: Any


class _Layout(NamedTuple):
    """The members of a record or cell that belong to the state, and those of them that are compared."""

    members: tuple[str, ...]
    compared: tuple[str, ...]


class PlainStates:
    """Copies and compares the plain states of one model.

    Two documented rules differ from Python, and `copy_guarded` applies both. Assignment copies a mutable object; on
    unguarded objects, a step could instead modify a module-level template and corrupt the model. A frozenset has no
    defined order, so ``intern`` supplies the equal set over which the checker iterates.
    """

    def __init__(self, scope: object, intern: Callable[[Any], Any]) -> None:
        self._scope = scope
        self._intern = intern
        self._layouts: dict[type, _Layout | None] = {}
        self._guard_classes: dict[type, type] = {}
        # The objects that the latest guarded state has contained, by id().
        self._attached: dict[int, object] = {}
        # Whether a guard has replaced an assigned value since the latest `copy_guarded`.
        self.has_substituted = False
        # The number of members copied or compared, as a machine-independent measure of cost.
        self.work = 0

    def copy(self, state: Any) -> Any:
        """Return a copy of ``state`` that shares no mutable part with it, and has no object in two places."""
        return self._copy_node(state, lambda cls: cls, self._copy_member)

    def _copy_member(self, value: Any, _key: object) -> Any:
        return self.copy(value) if self._is_mutable(value) else value

    def copy_guarded(self, state: Any) -> Any:
        """Return a copy of ``state`` made of subclasses that apply the documented rules on assignment."""
        self._attached.clear()
        self.has_substituted = False
        return self._attach(state)

    def _attach(self, node: Any) -> Any:
        guarded = self._copy_node(
            node, self._get_guard_class, lambda v, _: self._attach(v) if self._is_mutable(v) else v
        )
        self._attached[id(guarded)] = guarded
        return guarded

    def _is_mutable(self, value: Any) -> bool:
        """Return whether ``value`` is a dict, record or cell of the state."""
        return value is not self._scope and (
            isinstance(value, dict) or self._get_layout(value.__class__) is not None
        )

    def _get_layout(self, cls: type) -> _Layout | None:
        """Return the layout of a record or cell class; ``None`` for any other class."""
        if cls not in self._layouts:
            layout = None
            if issubclass(cls, Cell):
                layout = _Layout(("_value",), ("value",))
            elif dataclasses.is_dataclass(cls) and not cls.__dataclass_params__.frozen:  # type: ignore[attr-defined]
                names = tuple(f.name for f in dataclasses.fields(cls) if not f.metadata.get("constant"))
                ignored = getattr(cls, "__ignored__", ())
                layout = _Layout(names, tuple(name for name in names if name not in ignored))
            self._layouts[cls] = layout
        return self._layouts[cls]

    def _copy_node(
        self, node: Any, pick_class: Callable[[type], type], copy_member: Callable[[Any, Any], Any]
    ) -> Any:
        """Copy one dict, record or cell without calling its constructor or its ``__setattr__``."""
        cls = pick_class(node.__class__)
        result: Any = dict.__new__(cls) if isinstance(node, dict) else object.__new__(cls)  # type: ignore[type-var]
        if hasattr(node, "__dict__"):
            vars(result).update(vars(node))
        if isinstance(node, dict):
            if hasattr(node, "default_factory"):
                result.default_factory = node.default_factory
            # OrderedDict keeps a list of its keys, which dict.__setitem__ would not update.
            store = next(c for c in cls.__mro__ if c.__module__ in ("builtins", "collections")).__setitem__  # type: ignore[attr-defined]
            for key, value in node.items():
                store(result, key, value if type(value) in ATOMIC_TYPES else copy_member(value, key))
            self.work += 4 + len(node)
            return result
        if hasattr(node.__class__, "__slots__") and not isinstance(node, Cell):
            for f in dataclasses.fields(node):
                object.__setattr__(result, f.name, getattr(node, f.name))
        members = self._layouts[node.__class__].members if self._get_layout(node.__class__) else ()  # type: ignore[union-attr]
        for name in members:
            if type(value := getattr(node, name)) not in ATOMIC_TYPES:
                object.__setattr__(result, name, copy_member(value, name))
        self.work += 4 + len(members)
        return result

    def _substitute(self, value: Any, current: Any) -> Any:
        """Return the object that the state holds after ``value`` is assigned in place of ``current``."""
        if value is current or type(value) in ATOMIC_TYPES:
            return value
        if isinstance(current, Cell) and isinstance(value, current.takes):
            value = current.__class__(value)
        if self._is_mutable(value):
            self.has_substituted = True
            # A member that stays in its place is not copied, so references to it remain valid.
            stored = self._copy_node(
                value, self._get_guard_class, lambda v, key: self._substitute(v, _get_member(current, key))
            )
            self._attached[id(stored)] = stored
            return stored
        if (orders := list(_list_set_orders(value))) and orders != list(
            _list_set_orders(interned := self._intern(value))
        ):
            self.has_substituted = True
            return interned
        return value

    def _get_guard_class(self, cls: type) -> type:
        """Return a subclass of ``cls`` whose attached instances pass assigned values through `_substitute`."""
        if cls not in self._guard_classes:
            methods = self._make_dict_guards(cls) if issubclass(cls, dict) else self._make_record_guards(cls)
            namespace = {"__slots__": (), "__class__": property(lambda _: cls), **methods}
            self._guard_classes[cls] = type(cls.__name__, (cls,), namespace)
        return self._guard_classes[cls]

    def _make_record_guards(self, cls: Any) -> dict[str, Any]:
        members = (self._get_layout(cls) or _Layout((), ())).members

        def set_attribute(record: Any, name: str, value: Any) -> None:
            if name in members and id(record) in self._attached:
                value = self._substitute(value, getattr(record, name))
            cls.__setattr__(record, name, value)

        return {"__setattr__": set_attribute}

    def _make_dict_guards(self, cls: Any) -> dict[str, Any]:
        def guard(name: str) -> Callable[..., Any]:
            def call(mapping: Any, /, *args: Any, **kwargs: Any) -> Any:
                before = dict(mapping)
                result = getattr(cls, name)(mapping, *args, **kwargs)
                if id(mapping) in self._attached:
                    for key, value in list(dict.items(mapping)):
                        dict.__setitem__(mapping, key, self._substitute(value, before.get(key)))
                is_lookup = name in ("setdefault", "__missing__")
                return dict.get(mapping, args[0], result) if is_lookup else result

            return call

        names = ("__setitem__", "update", "__ior__", "setdefault", "__missing__")
        return {name: guard(name) for name in names if hasattr(cls, name)}

    def find_difference(self, plain: Any, checked: Any) -> Difference | None:
        """Return the first place where ``plain`` differs from the proxy ``checked``. Key order is not compared."""
        self.work += 2
        if plain is checked:
            return None
        if isinstance(plain, Mapping) and isinstance(checked, Mapping):
            keys = [*plain, *(key for key in checked if key not in plain)]
            pairs = ((key, _get_member(plain, key), _get_member(checked, key)) for key in keys)
            template = "[{!r}]"
        elif plain.__class__ is checked.__class__ and (layout := self._get_layout(plain.__class__)):
            pairs = ((name, getattr(plain, name), getattr(checked, name)) for name in layout.compared)
            template = "" if isinstance(plain, Cell) else ".{}"
        else:
            return None if is_same_value(plain, checked) else Difference("", plain, checked)
        for key, left, right in pairs:
            if difference := self.find_difference(left, right):
                return difference._replace(label=template.format(key) + difference.label)
        return None

    def list_dicts(self, node: Any, path: tuple[Any, ...] = ()) -> Iterator[tuple[tuple[Any, ...], Any]]:
        """Yield the path and the value of each dict in a state or proxy, except in cells and ignored fields."""
        members: Iterator[tuple[Any, Any]]
        if isinstance(node, dict):
            yield path, node
            members = iter(node.items())
        else:
            layout = None if isinstance(node, Cell) else self._get_layout(node.__class__)
            members = ((name, getattr(node, name)) for name in (layout.compared if layout else ()))
        for key, value in members:
            if type(value) not in ATOMIC_TYPES and self._is_mutable(value):
                yield from self.list_dicts(value, (*path, key))

    def find_reordered_dict(self, plain: Any, checked: Any) -> Difference | None:
        """Return a dict whose keys have another order in ``plain`` than in the equal proxy ``checked``."""
        for path, mapping in self.list_dicts(plain):
            other, label = checked, ""
            for key in path:
                label += f"[{key!r}]" if isinstance(other, Mapping) else f".{key}"
                other = _get_member(other, key)
            if list(mapping) != list(other):
                return Difference(label, tuple(mapping), tuple(other))
        return None


def _get_member(node: Any, key: Any) -> Any:
    """Return an item of a mapping or an attribute of another object, or `MISSING`. No default is inserted."""
    if isinstance(node, Mapping):
        return node[key] if key in node else MISSING  # noqa: SIM401 - get() would insert into a defaultdict's proxy
    return getattr(node, key, MISSING) if isinstance(key, str) else MISSING


def _list_set_orders(value: Any) -> Iterator[tuple[Any, ...]]:
    """Yield the members, in iteration order, of each frozenset in an immutable value that has several."""
    if isinstance(value, LEAF_TYPES):
        return
    if isinstance(value, frozenset) and len(value) > 1:
        yield tuple(value)
    if isinstance(value, (tuple, frozenset)):
        for item in value:
            yield from _list_set_orders(item)
    elif is_frozen_dataclass(value):
        for f in dataclasses.fields(value):
            yield from _list_set_orders(getattr(value, f.name))
