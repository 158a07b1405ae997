"""Shallow snapshots of mutable containers, which detect and undo changes. Contents are compared by identity.

Containers are accessed through the methods of their built-in base class, so that no user code runs.
"""

import gc
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import batched, chain
from operator import is_
from typing import Any

# The value of a deleted key or an unset attribute.
MISSING: Any = type("Missing", (), {})

# The number of snapshots that are compared in one pass of C code.
_GROUP_SIZE = 32


class Snapshot:
    """The recorded contents of one container, which ``path`` identifies."""

    def __init__(self, path: str, *views: Any) -> None:
        self.path = path
        self.views = views  # iterables over the container's current contents
        self.contents: list[Any] = []

    def record(self) -> None:
        """Record the current contents."""
        self.contents = self._read()

    def _read(self) -> list[Any]:
        return list(chain.from_iterable(self.views))

    def has_changed(self) -> bool:
        current = self._read()
        return len(current) != len(self.contents) or not all(map(is_, current, self.contents))

    def restore(self) -> None:
        """Put the recorded contents back."""
        self._write(self.contents)

    def list_changes(self) -> list[Any]:
        """Return objects that, together with the recorded contents, determine the current contents."""
        return self._read()

    def save_changes(self) -> Callable[[], None]:
        """Return a function that makes the current changes again."""
        current = self._read()
        return lambda: self._write(current)

    def _write(self, contents: list[Any]) -> None:
        raise NotImplementedError

    def list_keys(self) -> list[Any]:
        """Return the keys for `get` and `put`."""
        raise NotImplementedError

    def get(self, key: Any) -> Any:
        """Return the current value at ``key``, or `MISSING`."""
        raise NotImplementedError

    def put(self, key: Any, value: Any) -> None:
        """Set the value at ``key``."""
        raise NotImplementedError


class DictSnapshot(Snapshot):
    """A snapshot of a dictionary. Its contents are the keys followed by the values."""

    def __init__(self, path: str, container: Any, base: Any) -> None:
        super().__init__(path, base.keys(container), base.values(container))
        self.container, self._base = container, base

    def list_keys(self) -> list[Any]:
        return list(self.views[0])

    def get(self, key: Any) -> Any:
        return self._base.get(self.container, key, MISSING)

    def put(self, key: Any, value: Any) -> None:
        if value is MISSING:
            self._base.__delitem__(self.container, key)
        else:
            self._base.__setitem__(self.container, key, value)

    def _diff(self, old: list[Any], new: list[Any]) -> list[tuple[Any, Any]]:
        """Return the `put` calls that turn the contents ``old`` into ``new``, with the same order of keys."""
        old_size, new_size = len(old) // 2, len(new) // 2
        kept = 0
        while kept < min(old_size, new_size) and old[kept] is new[kept]:
            kept += 1
        return [
            *((key, MISSING) for key in old[kept:old_size]),
            *(
                (new[n], new[new_size + n])
                for n in range(new_size)
                if n >= kept or old[old_size + n] is not new[new_size + n]
            ),
        ]

    def list_changes(self) -> list[Any]:
        return self._diff(self.contents, self._read())

    def save_changes(self) -> Callable[[], None]:
        changes = self.list_changes()
        return lambda: self._apply(changes)

    def _write(self, contents: list[Any]) -> None:
        self._apply(self._diff(self._read(), contents))

    def _apply(self, changes: list[tuple[Any, Any]]) -> None:
        for key, value in changes:
            self.put(key, value)


class ClassSnapshot(DictSnapshot):
    """A snapshot of the attributes of a class."""

    def __init__(self, path: str, kind: type) -> None:
        super().__init__(path, vars(kind), type(vars(kind)))
        self._kind = kind

    def put(self, key: Any, value: Any) -> None:
        if value is MISSING:
            type.__delattr__(self._kind, key)
        else:
            type.__setattr__(self._kind, key, value)

    def _diff(self, old: list[Any], new: list[Any]) -> list[tuple[Any, Any]]:
        # Some attributes, such as __doc__, cannot be deleted and inserted again, so the order is not restored.
        before, after = (dict(zip(flat, flat[len(flat) // 2 :], strict=False)) for flat in (old, new))
        values = ((key, after.get(key, MISSING)) for key in before | after)
        return [(key, value) for key, value in values if before.get(key, MISSING) is not value]


class SequenceSnapshot(Snapshot):
    """A snapshot of a list, deque, bytearray or set."""

    def __init__(self, path: str, container: Any, base: Any) -> None:
        is_exact = type(container) is base
        super().__init__(path, container if is_exact else _View(lambda: list(base.__iter__(container))))
        self._container, self._base = container, base

    def list_keys(self) -> list[Any]:
        return [] if self._base is set else list(range(len(self.views[0])))

    def get(self, key: Any) -> Any:
        return self._base.__getitem__(self._container, key) if key < len(self.views[0]) else MISSING

    def put(self, key: Any, value: Any) -> None:
        self._base.__setitem__(self._container, key, value)

    def _write(self, contents: list[Any]) -> None:
        self._base.clear(self._container)
        (set.update if self._base is set else self._base.extend)(self._container, contents)

    def has_changed(self) -> bool:
        # Refilling a set can change its order.
        if self._base is set:
            return set(map(id, self._read())) != set(map(id, self.contents))
        return super().has_changed()


class AttributeSnapshot(Snapshot):
    """A snapshot of attributes that are stored outside a ``__dict__``. The keys are indices of ``descriptors``."""

    def __init__(self, path: str, owner: Any, descriptors: tuple[Any, ...]) -> None:
        super().__init__(path, _View(lambda: [self.get(key) for key in range(len(descriptors))]))
        self.owner, self._descriptors = owner, descriptors

    def list_keys(self) -> list[Any]:
        return list(range(len(self._descriptors)))

    def get(self, key: Any) -> Any:
        try:
            return self._descriptors[key].__get__(self.owner)
        except AttributeError, ValueError:  # ValueError: an empty cell
            return MISSING

    def put(self, key: Any, value: Any) -> None:
        if value is not MISSING:
            self._descriptors[key].__set__(self.owner, value)
        else:
            with suppress(AttributeError):
                self._descriptors[key].__delete__(self.owner)

    def _write(self, contents: list[Any]) -> None:
        for key, value in enumerate(contents):
            self.put(key, value)


class _View:
    """An iterable over the current result of ``read``."""

    def __init__(self, read: Callable[[], list[Any]]) -> None:
        self._read = read

    def __iter__(self) -> Iterator[Any]:
        return iter(self._read())

    def __len__(self) -> int:
        return len(self._read())


class _Group:
    """Snapshots whose containers can be compared without running Python code for each."""

    def __init__(self, snapshots: list[Snapshot]) -> None:
        self.snapshots = snapshots
        self._owners = [one.owner for one in snapshots if isinstance(one, AttributeSnapshot)]
        self._views = [
            view for one in snapshots if not isinstance(one, AttributeSnapshot) for view in one.views
        ]
        self._sizes, self._contents = list(map(len, self._views)), list(chain.from_iterable(self._views))
        self._referents = gc.get_referents(*self._owners)

    def is_unchanged(self) -> bool:
        referents = gc.get_referents(*self._owners)
        return (
            list(map(len, self._views)) == self._sizes
            and all(map(is_, chain.from_iterable(self._views), self._contents))
            and len(referents) == len(self._referents)
            and all(map(is_, referents, self._referents))
        )


class SnapshotSet:
    """Finds the changed containers among many. Each replay does so twice, so unchanged groups are skipped."""

    def __init__(self, snapshots: list[Snapshot]) -> None:
        self._groups = [_Group(list(group)) for group in batched(snapshots, _GROUP_SIZE, strict=False)]

    def list_changed(self) -> list[Snapshot]:
        """Return the snapshots whose containers differ from the recorded contents."""
        suspects = (one for group in self._groups if not group.is_unchanged() for one in group.snapshots)
        return [snapshot for snapshot in suspects if snapshot.has_changed()]
