"""Selects one member of a `SetOf`, with reads that say little about the other members.

The set of all messages has a new value in nearly every state. An invariant's loop over it, or a step's `choose`,
therefore becomes three choices: a part of the set (see `set_partitioning`), a hash bucket of that part, and a member of
that bucket. A bucket rarely holds more than one member, so the paths after these choices are shared by all states in
which the set has that member.
"""

from collections.abc import Callable, Iterable
from functools import lru_cache
from itertools import chain, permutations, product
from typing import Any, NamedTuple
from zlib import crc32

from zabcheck.checker.dsl.class_keys import find_classes, list_kind_keys
from zabcheck.checker.dsl.primitives import SetOf, _filter_members
from zabcheck.checker.dsl.proxy_classes import StateProxy
from zabcheck.checker.dsl.values import Exact, Id, encode_canonical, is_same_value, permute

# The engine visits every bucket of a part that has members. Checkpoints depend on this number and on the hash.
BUCKETS = 8

# The names and values of the attributes that a member must have.
Attributes = tuple[tuple[str, Any], ...]
# The sets of interchangeable ids. No permutation changes this value.
IdSets = frozenset[frozenset[Id]]


class MemberQuery(NamedTuple):
    """The members of a set in the state, or a call of `SetOf.of`, before they are read."""

    cell: Any
    class_keys: tuple[str, ...] = list_kind_keys(object)
    having: Attributes = ()

    @property
    def parts(self) -> list[int]:
        """The fields that store the set."""
        parts: list[int] = self.cell._accessor_.parts
        return parts

    def project(self, part: int, function: Callable[..., Any], *args: Any) -> Any:
        """Return ``function(members of the part, class_keys, having, *args)``, and depend only on that result."""
        return self.cell._accessor_.project_part(part, function, (self.class_keys, self.having, *args))

    def read_all(self) -> Iterable[Any]:
        """Return the members, as the original function reads them."""
        members: Iterable[Any] = self.cell.of(find_classes(self.class_keys), **dict(self.having))
        return members


def is_partitioned_set(value: object) -> bool:
    """Return whether ``value`` is a `SetOf` in the state that has parts, and its usual ways to list members."""
    kind: Any = type(value)
    return (
        issubclass(kind, StateProxy)
        and issubclass(kind, SetOf)
        and (kind.__iter__, kind.of) == (SetOf.__iter__, SetOf.of)
        and hasattr(value._accessor_, "parts")  # type: ignore[attr-defined]
    )


class _IdEraser(dict[Id, Id]):
    """A mapping for `permute` that replaces all ids by the same one."""

    def get(self, _key: Id, _default: object = None) -> Id:
        return _ANY_ID


_ANY_ID, _ID_ERASER = Id(""), _IdEraser()


def has_members(items: frozenset[Any], class_keys: tuple[str, ...], having: Attributes) -> bool:
    """Return whether a part has a member that a query matches."""
    return bool(_filter_members(items, class_keys, having))


def filter_bucket(
    items: frozenset[Any],
    class_keys: tuple[str, ...],
    having: Attributes,
    is_symmetric: bool,  # noqa: FBT001 - a projection takes no keyword arguments
    bucket: int,
) -> frozenset[Any]:
    """Return the members in one bucket that a query matches. With symmetry, a member's images share its bucket."""
    return frozenset(
        item
        for item in _filter_members(items, class_keys, having)
        if crc32(encode_canonical(permute(item, _ID_ERASER) if is_symmetric else item)) % BUCKETS == bucket
    )


def list_bucket_images(
    items: frozenset[Any],
    class_keys: tuple[str, ...],
    having: Attributes,
    id_sets: IdSets,
    bucket: int,
) -> frozenset[Any]:
    """Return all images of the members in one bucket. Unlike those members, they are the same in most states.

    If two different images compare equal, no set can hold both, so the result is just the members.
    """
    members = filter_bucket(items, class_keys, having, True, bucket)
    distinct = frozenset().union(*(_list_images(Exact((member,)), id_sets) for member in members))
    images = frozenset(image[0] for image in distinct)
    return images if len(images) == len(distinct) else members


@lru_cache(4096)
def _list_images(member: Exact, id_sets: IdSets) -> frozenset[Exact]:
    ids = list(chain.from_iterable(id_sets))
    orders = map(chain.from_iterable, product(*map(permutations, id_sets)))
    return frozenset(Exact((permute(member[0], dict(zip(ids, order, strict=True))),)) for order in orders)


def contains_exactly(items: frozenset[Any], item: Any) -> bool:
    """Return whether the set has this value, rather than another one that compares equal."""
    return item in items and any(is_same_value(member, item) for member in items if member == item)


# Their arguments come from the engine, so one that equals a member is no mistake of the model.
ENGINE_VIEWS = frozenset((has_members, filter_bucket, list_bucket_images, contains_exactly))
