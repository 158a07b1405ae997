"""Shared objects: records, dicts and cells that are in several places of a state.

The checker stores a state as a tree, with a separate copy in each place. That equals Python's behavior unless a
function modifies a shared object or tests its identity. A search only notes whether sharing is possible, which costs
nearly nothing. If it is, the search is repeated with *tracking*: an extra field then lists the places that hold the
same object, and `sharing_probe` compares every evaluation with Python's behavior. The first difference ends that
search, and becomes a warning on the result of the first.

Reading, replacing, removing or moving a shared object causes no warning. The warning fails no test, even under ``-W
error``. The second search has no checkpoint.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.dict_of import DictOf
from zabcheck.checker.dsl.values import is_record
from zabcheck.checker.errors import CheckerError

if TYPE_CHECKING:
    from zabcheck.checker.dsl.report_data import CopyWarning

# The attribute names and dict keys that lead from the root of a state to an object.
Path = tuple[Any, ...]
# The paths of one shared object.
Group = frozenset[Path]

# The label of the extra field, whose value is a frozenset of groups.
SHARED_OBJECTS = "shared objects"

tracked_model: ContextVar[object] = ContextVar("tracked_model", default=None)


class CopyDependenceError(CheckerError):
    """Ends a search with tracking at the first function whose outcome depends on copying."""

    def __init__(self, warning: CopyWarning) -> None:
        super().__init__(warning)
        self.warning = warning


@contextmanager
def track_sharing(model: object) -> Iterator[None]:
    """Make the evaluators of ``model`` that are created in the block track shared objects."""
    token = tracked_model.set(model)
    try:
        yield
    finally:
        tracked_model.reset(token)


class Place(NamedTuple):
    """A place in a state, the object that it holds, and the object that it belongs to."""

    path: Path
    value: Any
    owner: Any


class Sharing:
    """Finds the shared objects in the states of one schema. ``templates`` are its records, dicts and cells by path."""

    def __init__(self, templates: Mapping[Path, Any], where: str, *, is_tracked: bool) -> None:
        self.is_tracked = is_tracked
        # Whether an initial state shares an object, or an evaluated step may have shared one.
        self.is_possible = False
        self.initial_location = where
        # By path: the line of an assignment that shared the object there.
        self.locations: dict[Path, str] = {}
        self._templates = templates
        self._keys: dict[Path, list[Any]] = {}
        for path in filter(None, templates):
            self._keys.setdefault(path[:-1], []).append(path[-1])

    def list_places(self, value: Any, path: Path = (), owner: Any = None) -> Iterator[Place]:
        """Yield the places of all mutable objects in a state, without reading a field.

        Of the records in a `DictOf`, only those that are in use as objects can be shared, and are included.
        """
        yield Place(path, value, owner)
        members: Iterable[tuple[Any, Any]] = ()
        if path in self._keys:
            members = [(key, get_member(value, key)) for key in self._keys[path]]
        elif isinstance(value, DictOf):
            members = value._list_records_()
        elif issubclass(type(value), dict):  # excludes the proxy of a dict of immutable values
            members = [(key, member) for key, member in value.items() if is_record(member)]
        for key, member in members:
            yield from self.list_places(member, (*path, key), value)

    def format_path(self, path: Path) -> str:
        """Return a path as a Python expression, such as ``nodes[1].inbox``."""
        parts = (
            f".{key}" if is_record(self._templates.get(path[:length])) else f"[{key!r}]"
            for length, key in enumerate(path)
        )
        return "".join(parts).removeprefix(".")


def find_groups(places: Iterable[Place]) -> dict[Group, Any]:
    """Return the shared objects by their paths, except those that are shared only as members of a shared object."""
    by_id: dict[int, list[Place]] = {}
    for place in places:
        by_id.setdefault(id(place.value), []).append(place)
    return {
        frozenset(place.path for place in same): same[0].value
        for same in by_id.values()
        if len(same) > 1 and len({(id(place.owner), place.path[-1]) for place in same}) > 1
    }


def get_member(owner: Any, key: Any) -> Any:
    """Return a field of a record, or an item of a dict."""
    return getattr(owner, key) if is_record(owner) else owner[key]


def set_member(owner: Any, key: Any, value: Any) -> None:
    """Store a reference to ``value`` in a record or dict, without writing to the state's fields."""
    if isinstance(owner, DictOf):
        owner._set_reference_(key, value)
    else:
        (object.__setattr__ if is_record(owner) else dict.__setitem__)(owner, key, value)
