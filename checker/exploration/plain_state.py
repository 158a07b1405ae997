"""States as plain Python objects: instances of the model's own classes, and real dicts.

This module is the oracle for the state proxies, so it must not use them or the schema. It copies a state, runs a step
on the copy, and compares the outcome with a proxy through attribute and item access alone.
"""

import dataclasses
import gc
from collections import OrderedDict, defaultdict
from collections.abc import Callable, Iterator, Mapping
from functools import cache
from itertools import chain
from operator import is_
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.assignments import list_members
from zabcheck.checker.dsl.primitives import Cell
from zabcheck.checker.dsl.values import (
    ATOMIC_TYPES,
    LEAF_TYPES,
    IdentityCache,
    is_frozen_dataclass,
    is_same_value,
)

if TYPE_CHECKING:
    from zabcheck.checker.dsl.assignments import Contents

# Stands for a dict key that only one of two states has.
MISSING: Any = object()

# The cost of copying or comparing a dict, record or cell, in members.
WORK_PER_NODE = 15


class Difference(NamedTuple):
    """A place where a plain state and a proxy disagree. ``label`` is a Python expression such as ``nodes[1].x``."""

    label: str
    plain: Any
    checked: Any


class _Layout(NamedTuple):
    """The members of a record or cell that belong to the state, and those of them that are compared."""

    members: tuple[str, ...]
    compared: tuple[str, ...]
    slots: tuple[str, ...] = ()  # all fields, if the class may keep some of them outside __dict__


class Scratch:
    """A copy of a state that serves one evaluation after another until it is modified. Most evaluations only read."""

    def __init__(self, source: Any, nodes: list[Any], slotted: list[Any]) -> None:
        self.source = source
        self.state = nodes[-1]
        self._dicts = [node for node in nodes if isinstance(node, dict)]
        self._dicts += [vars(node) for node in nodes if hasattr(node, "__dict__")]
        self._slotted = slotted
        self._contents = self._list_contents()
        self.size = len(self._contents)

    def _list_contents(self) -> list[Any]:
        values = chain.from_iterable(map(dict.values, self._dicts))
        slots = gc.get_referents(*self._slotted)
        return [*map(len, self._dicts), *chain.from_iterable(self._dicts), *values, *slots]

    def is_copy_of(self, source: Any) -> bool:
        """Return whether this is an unmodified copy of ``source``."""
        if source is not self.source:
            return False
        contents = self._list_contents()
        return len(contents) == len(self._contents) and all(map(is_, contents, self._contents))


class PlainStates:
    """Copies and compares the plain states of one model.

    Two documented rules differ from Python, and a *guarded* copy applies both. A set or dict that is assigned to a cell
    becomes a cell. A frozenset has no defined order, so ``intern`` supplies the equal set over which the checker
    iterates. A guarded copy also copies and lists the objects from outside the state that are assigned to it: on
    unguarded objects, a step could modify a module-level template, which must then be restored.

    With ``copies_shared``, no copy has an object in two places, and a guard copies every object that is assigned.
    """

    def __init__(self, scope: object, intern: Callable[[Any], Any]) -> None:
        self._scope = scope
        self._intern = intern
        self.copies_shared = False
        self._layouts: dict[type, _Layout] = {}
        self._value_classes: set[object] = set(ATOMIC_TYPES)
        self._guard_classes: dict[type, type] = {}
        self._equal_values = IdentityCache()
        # The objects that the latest guarded copy has contained, by id().
        self._attached: dict[int, object] = {}
        # The objects from outside the state that the guards have copied.
        self.outside_objects: Contents = []
        # The number of assigned values that a guard has replaced where Python would not.
        self.substitutions = 0
        # The number of members copied or compared, as a machine-independent measure of cost.
        self.work = 0

    def copy(self, state: Any, *, is_guarded: bool = False) -> Scratch:
        """Return a copy of ``state`` that shares no mutable part with it."""
        nodes: list[Any] = []
        copies: dict[int, Any] = {}

        def copy_member(value: Any, _key: object) -> Any:
            if not self._is_mutable(value):
                return value
            if self.copies_shared or id(value) not in copies:
                copies[id(value)] = self._copy_node(value, copy_member, is_guarded=is_guarded)
                nodes.append(copies[id(value)])
            return copies[id(value)]

        copy_member(state, None)
        if is_guarded:
            self._attached = dict(zip(map(id, nodes), nodes, strict=True))
        slotted = [node for node in nodes if (layout := self._layouts.get(node.__class__)) and layout.slots]
        return Scratch(state, nodes, slotted)

    def _is_mutable(self, value: Any) -> bool:
        """Return whether ``value`` is a dict, record or cell of the state."""
        return value is not self._scope and (
            isinstance(value, dict) or bool(self._get_layout(value.__class__))
        )

    def _get_layout(self, cls: Any) -> _Layout | None:
        """Return the layout of a record or cell class; ``None`` for any other class."""
        if cls not in self._layouts and cls not in self._value_classes:
            if Cell in cls.__mro__:
                self._layouts[cls] = _Layout(("_value",), ("value",))
            elif hasattr(cls, "__dataclass_params__") and not cls.__dataclass_params__.frozen:
                fields = dataclasses.fields(cls)
                members = tuple(f.name for f in fields if not f.metadata.get("constant"))
                compared = tuple(name for name in members if name not in getattr(cls, "__ignored__", ()))
                has_slots = any(vars(base).get("__slots__") for base in cls.__mro__)
                self._layouts[cls] = _Layout(members, compared, tuple(f.name for f in fields if has_slots))
            elif not issubclass(cls, Mapping):
                self._value_classes.add(cls)
        return self._layouts.get(cls)

    def _copy_node(self, node: Any, copy_member: Callable[[Any, Any], Any], *, is_guarded: bool) -> Any:
        """Copy one dict, record or cell without calling its constructor or its other methods."""
        cls = (
            self._get_guard_class(node.__class__)
            if is_guarded and self._needs_guard(node)
            else node.__class__
        )
        is_dict, plain_classes = isinstance(node, dict), self._value_classes
        result = (dict if is_dict else object).__new__(cls)
        if hasattr(node, "__dict__"):
            vars(result).update(vars(node))
        if is_dict:
            if isinstance(node, defaultdict):
                result.default_factory = node.default_factory
            store = OrderedDict.__setitem__ if isinstance(node, OrderedDict) else dict.__setitem__
            for key, value in node.items():
                store(result, key, value if type(value) in plain_classes else copy_member(value, key))
            self.work += WORK_PER_NODE + len(node)
            return result
        members, _, slots = self._layouts[node.__class__]
        for name in slots:
            object.__setattr__(result, name, getattr(node, name))
        for name in members:
            if type(value := getattr(node, name)) not in plain_classes:
                object.__setattr__(result, name, copy_member(value, name))
        self.work += WORK_PER_NODE + len(members)
        return result

    def _needs_guard(self, node: Any) -> bool:
        """Return false for a record of numbers and names, which can keep its exact class for the sake of type()."""
        if isinstance(node, dict):
            return True
        values = (getattr(node, name) for name in self._layouts[node.__class__].members)
        return any(value is None or not isinstance(value, LEAF_TYPES) for value in values)

    def _substitute(self, value: Any, current: Any) -> Any:
        """Return the object that the state holds after ``value`` is assigned in place of ``current``."""
        if value is current or type(value) in ATOMIC_TYPES:
            return value
        if isinstance(current, Cell) and isinstance(value, current.takes):
            self.substitutions += 1
            value = current.__class__(value)
        if id(value) in self._attached and not self.copies_shared:
            return value
        if self._is_mutable(value):
            self.substitutions += self.copies_shared
            self.outside_objects.append((value, list_members(value) or {}))

            def copy_member(member: Any, key: Any) -> Any:
                return self._substitute(member, _get_member(current, key))

            stored = self._copy_node(value, copy_member, is_guarded=True)
            self._attached[id(stored)] = stored
            return stored
        if (orders := list(_list_set_orders(value))) and orders != list(
            _list_set_orders(interned := self._intern(value))
        ):
            self.substitutions += 1
            return interned
        return value

    def _get_guard_class(self, cls: type) -> type:
        """Return a subclass of ``cls`` whose attached instances pass assigned values through `_substitute`."""
        if cls not in self._guard_classes:
            methods = self._make_dict_guards(cls) if issubclass(cls, dict) else self._make_record_guards(cls)
            namespace = {"__slots__": (), "__class__": property(lambda _: cls), **methods}
            self._guard_classes[cls] = _make_metaclass(type(cls))(cls.__name__, (cls,), namespace)
        return self._guard_classes[cls]

    def _make_record_guards(self, cls: Any) -> dict[str, Any]:
        members = self._layouts[cls].members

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
                if name in ("setdefault", "__missing__"):  # these return the stored object
                    return dict.get(mapping, args[0] if args else kwargs["key"], result)
                return result

            return call

        names = ("__setitem__", "update", "__ior__", "setdefault", "__missing__")
        return {name: guard(name) for name in names if hasattr(cls, name)}

    def find_difference(self, plain: Any, checked: Any) -> Difference | None:
        """Return the first place where ``plain`` differs from the proxy ``checked``. Key order is not compared."""
        cls = plain.__class__
        layout = self._get_layout(cls)
        if cls not in self._value_classes and isinstance(plain, Mapping) and isinstance(checked, Mapping):
            keys = [*plain, *(key for key in checked if key not in plain)]
            pairs = [(key, _get_member(plain, key), _get_member(checked, key)) for key in keys]
            template = "[{!r}]"
        elif layout and cls is checked.__class__:
            pairs = [(name, getattr(plain, name), getattr(checked, name)) for name in layout.compared]
            template = "" if isinstance(plain, Cell) else ".{}"
        elif is_same_value(plain, checked):
            return self._equal_values.store((id(plain), id(checked)), None, plain, checked)
        else:
            return Difference("", plain, checked)
        self.work += WORK_PER_NODE + 3 * len(pairs)
        for key, left, right in pairs:
            is_known = left is right or (id(left), id(right)) in self._equal_values
            if not is_known and (difference := self.find_difference(left, right)):
                return difference._replace(label=template.format(key) + difference.label)
        return None

    def describe_structure(self, state: Any) -> tuple[Any, ...]:
        """Return what the checker does not store: which objects of a state are the same, and the order of dict keys."""
        numbers: dict[int, int] = {}
        return tuple(
            (numbers.setdefault(id(node), len(numbers)), *(node if isinstance(node, dict) else ()))
            for _, node in self._list_nodes(state)
        )

    def _list_nodes(self, node: Any, path: tuple[Any, ...] = ()) -> Iterator[tuple[tuple[Any, ...], Any]]:
        """Yield the path and the value of each dict, record and cell, except in cells and ignored fields."""
        yield path, node
        members: Iterator[tuple[Any, Any]]
        if isinstance(node, dict):
            members = iter(node.items())
        else:
            layout = None if isinstance(node, Cell) else self._get_layout(node.__class__)
            members = ((name, getattr(node, name)) for name in (layout.compared if layout else ()))
        for key, value in members:
            if type(value) not in self._value_classes and self._is_mutable(value):
                yield from self._list_nodes(value, (*path, key))

    def find_reordered_dict(self, plain: Any, checked: Any) -> Difference | None:
        """Return a dict whose keys have another order in ``plain`` than in the equal proxy ``checked``."""
        for path, mapping in self._list_nodes(plain):
            if not isinstance(mapping, dict):
                continue
            other, label = checked, ""
            for key in path:
                label += f"[{key!r}]" if isinstance(other, Mapping) else f".{key}"
                other = _get_member(other, key)
            if list(mapping) != list(other):
                return Difference(label, tuple(mapping), tuple(other))
        return None


@cache
def _make_metaclass(base: type) -> type:
    """Return a metaclass under which a guard class equals its base, so that ``type(record) == Node`` holds."""

    def equal(cls: type, other: Any) -> bool:
        return bool(cls.__base__ == other)

    return type("Guard", (base,), {"__eq__": equal, "__hash__": lambda cls: hash(cls.__base__)})


def _get_member(node: Any, key: Any) -> Any:
    """Return an item of a mapping or an attribute of another object, or `MISSING`. No default is inserted."""
    if isinstance(node, Mapping):
        return node[key] if key in node else MISSING  # get() would insert into a defaultdict's proxy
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
