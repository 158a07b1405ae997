"""Values: what a field may hold, when two of them are one, and pure functions over them.

Values are compared, hashed by content, permuted (for symmetry) and shown to people. All four walk the same
grammar: ``None``, ``bool``, ``int``, ``str``, ``bytes``, enum members, `Id`, tuples and frozensets of values,
and frozen dataclasses whose fields are values. Anything else could change under the checker's feet, or would
compare by identity, and is refused.

Two values are one when they are equal and of the same type, and so are all their parts. Python's ``==`` alone takes
``1`` for ``True``, and the members of two ``IntEnum`` classes for each other; a model can tell them apart.
"""

from __future__ import annotations

import dataclasses
from enum import Enum
from functools import cache
from hashlib import blake2b
from itertools import takewhile
from operator import attrgetter, is_
from typing import TYPE_CHECKING, Any, TypeVar

from zabcheck.checker.dsl.class_names import find_stable_name

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

T = TypeVar("T")

SCALAR_TYPES = (bool, int, str, bytes, type(None))


class Id:
    """An opaque name, such as that of a server, which may be permuted with its peers under ``--symmetry``.

    It can be compared for equality only. That it has no order is what makes symmetry sound: a model cannot
    decide by "the larger id" without the interpreter refusing.
    """

    __slots__ = ("_hash", "name")

    def __init__(self, name: str) -> None:
        self.name = name
        self._hash = hash(("Id", name))

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, Id) and other.name == self.name)

    def __hash__(self) -> int:
        return self._hash

    def __repr__(self) -> str:
        return self.name

    def __reduce__(self) -> tuple[type[Id], tuple[str]]:
        return (Id, (self.name,))


ATOMIC_TYPES = frozenset((*SCALAR_TYPES, Id))
"""Types that are fit whatever they hold; subclasses, such as an ``IntEnum``, are not among them."""

LEAF_TYPES = (*SCALAR_TYPES, Id, Enum)
"""Types of values without parts."""


class Exact(tuple[Any, ...]):
    """A tuple of values that equals another tuple only if all their items are the same values.

    States are such tuples; what a table is to tell apart is kept under one.
    """

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, tuple)
            and len(self) == len(other)
            and (
                all(map(is_, self, other))
                or all(one is item or is_same_value(one, item) for one, item in zip(self, other, strict=True))
            )
        )

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = tuple.__hash__


def is_same_value(one: object, other: object) -> bool:
    """True if two values are one: equal and of the same type, and so are all their parts."""
    pairs: list[tuple[Any, Any]] = [(one, other)]
    while pairs:  # not by recursion: values may be nested deeper than calls
        one, other = pairs.pop()
        if one is other:
            continue
        kind: Any = one.__class__
        if kind is not other.__class__:
            return False
        parts = _make_parts_getter(kind)
        if parts:
            ones, others = parts(one), parts(other)
            if len(ones) != len(others):
                return False
            pairs += zip(ones, others, strict=True)
        elif one != other:
            return False
        elif isinstance(one, frozenset) and isinstance(other, frozenset):
            found = dict(zip(other, other, strict=True))
            pairs += ((item, found[item]) for item in one)
    return True


@cache
def _make_parts_getter(kind: type) -> Callable[[Any], tuple[Any, ...]] | None:
    """A function that gives the parts of a value of this type in their order; ``None`` if it has none."""
    if issubclass(kind, Enum):
        return None
    if issubclass(kind, tuple):
        return tuple
    if not dataclasses.is_dataclass(kind):
        return None
    names = [f.name for f in dataclasses.fields(kind) if f.compare]
    return attrgetter(*names) if len(names) > 1 else lambda value: tuple(getattr(value, n) for n in names)


def get_field_names(cls: type) -> tuple[str, ...]:
    """The names of a dataclass's fields, in declaration order."""
    names = _field_name_cache.get(cls)
    if names is None:
        names = _field_name_cache[cls] = tuple(f.name for f in dataclasses.fields(cls))
    return names


_field_name_cache: dict[type, tuple[str, ...]] = {}


def find_absent_fields(value: Any) -> frozenset[str]:
    """The names of the `optional` fields that a dataclass is without."""
    fields = dataclasses.fields(value)
    return frozenset(f.name for f in fields if f.metadata.get("optional") and getattr(value, f.name) is None)


def is_frozen_dataclass(value: object) -> bool:
    """True if ``value`` is an instance of a ``@dataclass(frozen=True)``."""
    parameters = getattr(type(value), "__dataclass_params__", None)
    return parameters is not None and bool(parameters.frozen)


def explain_invalid_value(value: object, classes: dict[str, type] | None = None) -> str | None:
    """The reason why ``value`` may not be held by a field, or ``None`` when it may.

    ``classes`` are those of the values so far, by name: two of one name could not be told apart by content.
    """
    kind = type(value)
    if kind in ATOMIC_TYPES:
        return None
    if classes is not None and classes.setdefault(get_stable_class_name(kind), kind) is not kind:
        return f"a {kind.__qualname__}, and another class of {kind.__module__} has that name too"
    if isinstance(value, LEAF_TYPES):
        return None
    if isinstance(value, (tuple, frozenset)):
        return next((reason for item in value if (reason := explain_invalid_value(item, classes))), None)
    if is_frozen_dataclass(value):
        if kind.__eq__ is object.__eq__:
            return f"a {kind.__name__}, which compares by identity"
        for name in get_field_names(kind):
            if reason := explain_invalid_value(getattr(value, name), classes):
                return f"{kind.__name__}.{name} is {reason}"
        return None
    if isinstance(value, (list, set, dict, bytearray)) or dataclasses.is_dataclass(kind):
        return f"a mutable {kind.__name__}"
    return f"a {kind.__name__}, which is not a value the checker knows"


def get_stable_class_name(cls: type) -> str:
    """Return the name that represents a class in fingerprints."""
    return find_stable_name(cls.__module__, cls.__qualname__)


_UNNAMED_TYPES = ATOMIC_TYPES | {tuple, frozenset}
"""Types that a letter stands for in canonical forms; any other is named."""


class IdentityCache(dict[Any, Any]):
    """Results for objects that were asked about lately, by identity: large values share most of their parts."""

    MAX_ENTRIES = 50_000

    def store(self, key: Any, result: T, *alive: object) -> T:
        """Remember a result; objects whose identity is in the key are kept ``alive``."""
        if len(self) >= self.MAX_ENTRIES:
            self.clear()
        self[key] = result, alive
        return result


_encoding_cache = IdentityCache()
_permutation_cache = IdentityCache()


def encode_canonical(value: object) -> bytes:
    """A byte string that is equal exactly for values that are one, in every process and on every machine."""
    if is_frozen_dataclass(value):
        known = _encoding_cache.get(id(value))
        return known[0] if known else _encoding_cache.store(id(value), _encode_uncached(value), value)
    return _encode_uncached(value)


def _encode_uncached(value: object) -> bytes:
    kind: Any = type(value)
    if isinstance(value, Enum):
        letter, body = (
            "e",
            str(value.name).encode()
            + (b"" if explain_invalid_value(value.value) else encode_canonical(value.value)),
        )
    elif isinstance(value, Id):
        letter, body = "i", value.name.encode()
    elif parts := _make_parts_getter(kind):
        letter, body = "t" if isinstance(value, tuple) else "d", b"".join(map(encode_canonical, parts(value)))
        for _ in (
            takewhile(find_absent_fields(value).__contains__, reversed(get_field_names(kind)))
            if letter == "d"
            else ()
        ):
            body = body.removesuffix(encode_canonical(None))  # as if its class did not have these fields
    elif isinstance(value, frozenset):
        letter, body = "f", b"".join(sorted(map(encode_canonical, value)))
    elif isinstance(value, bool):
        letter, body = "l", str(int(value)).encode()
    elif isinstance(value, int):
        letter, body = "n", str(int(value)).encode()
    elif isinstance(value, str):
        letter, body = "s", str.encode(value, "utf-8", "surrogatepass")
    elif isinstance(value, bytes):
        letter, body = "b", bytes(value)
    elif value is None:
        letter, body = "0", b""
    else:
        raise TypeError(f"{value!r} is {explain_invalid_value(value)}")
    tag = letter if kind in _UNNAMED_TYPES else letter + get_stable_class_name(kind)
    return f"{tag}:{len(body)}:".encode() + body


def hash_field(path: bytes, value: object) -> int:
    """128 bits that stand for "the field at ``path`` holds ``value``"; the path in canonical form.

    A state's fingerprint is the exclusive or of these over its fields, so it can be updated field by field and
    is the same in every engine, run and process.
    """
    digest = blake2b(path + encode_canonical(value), digest_size=16).digest()
    return int.from_bytes(digest, "little")


def permute(value: Any, mapping: Mapping[Id, Id]) -> Any:
    """``value`` with every `Id` inside it replaced through ``mapping``."""
    if isinstance(value, Id):
        return mapping.get(value, value)
    if isinstance(value, Enum):
        return value
    if isinstance(value, (tuple, frozenset)):
        make = getattr(value, "_make", type(value))  # of a named tuple
        return make(permute(item, mapping) for item in value)
    if is_frozen_dataclass(value):
        key = id(value), id(mapping)
        if known := _permutation_cache.get(key):
            return known[0]
        image = dataclasses.replace(
            value, **{name: permute(getattr(value, name), mapping) for name in get_field_names(type(value))}
        )
        return _permutation_cache.store(key, image, value, mapping)
    return value


def make_unique_renderer(values: Iterable[Any]) -> Callable[[Any], str]:
    """A function that gives ``values`` their names: as `render`, or with their types where two would look alike."""
    first: dict[str, Any] = {}
    alike = {
        name for value in values if not is_same_value(first.setdefault(name := render(value), value), value)
    }
    return lambda value: repr(value) if (name := render(value)) in alike else name


def render(value: object) -> str:
    """``value`` for people: enum members by name, sets in a fixed order, records as ``Name(field=...)``."""
    if isinstance(value, Enum):
        return value.name or str(value)
    if isinstance(value, tuple) and type(value).__str__ is object.__str__:
        return "⟨" + ", ".join(map(render, value)) + "⟩"
    if isinstance(value, frozenset):
        return "{" + ", ".join(render(item) for item in sorted(value, key=encode_canonical)) + "}"
    if is_frozen_dataclass(value) and type(value).__str__ is object.__str__:
        without = find_absent_fields(value)
        body = ", ".join(
            f"{name}={render(getattr(value, name))}"
            for name in get_field_names(type(value))
            if name not in without
        )
        return f"{type(value).__name__}({body})"
    return str(value) if not isinstance(value, str) else value
