"""Watch registration and triggering (``WatchManager``).

A standard watch fires once. A persistent watch stays registered, and a recursive one also fires for descendants.
"""

from collections.abc import Iterator
from enum import IntFlag
from typing import TYPE_CHECKING, Protocol

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.implementation.clients.opcodes import EventType

if TYPE_CHECKING:
    from collections.abc import Set as AbstractSet

    from zabcheck.formats.jute import Acl


class Watcher(Protocol):
    """A recipient of watch events, normally a client connection."""

    def notify(self, event: EventType, path: str, acl: tuple[Acl, ...], zxid: int = -1) -> None:
        """Deliver a watch event, subject to the znode's ``acl``."""


class WatchMode(IntFlag):
    """The kinds of watch. A watcher may hold several on the same path."""

    STANDARD = 1
    PERSISTENT = 2
    RECURSIVE = 4
    ALL = 7


class WatchManager:
    """A table of watches. A data tree has one for data watches and one for child watches.

    Without ``keeps_modes``, which models older releases, a watcher holds only one mode per path: a new watch
    replaces the old one, and removing any mode removes the watch.
    """

    def __init__(self, *, keeps_modes: bool = True) -> None:
        self._keeps_modes = keeps_modes
        self._by_path: dict[str, dict[Watcher, WatchMode]] = {}
        self._by_watcher: dict[Watcher, set[str]] = {}
        # Lets trigger() skip the walk over ancestors when there are no recursive watches.
        self._recursive_count = 0

    def __len__(self) -> int:
        return sum(map(len, self._by_path.values()))

    def add(self, path: str, watcher: Watcher, mode: WatchMode = WatchMode.STANDARD) -> None:
        modes = self._by_path.setdefault(path, {})
        old = modes.get(watcher, WatchMode(0))
        new = old | mode if self._keeps_modes else mode
        self._recursive_count += bool(new & WatchMode.RECURSIVE) - bool(old & WatchMode.RECURSIVE)
        modes[watcher] = new
        self._by_watcher.setdefault(watcher, set()).add(path)

    def remove(self, path: str, watcher: Watcher, modes: WatchMode = WatchMode.ALL) -> bool:
        """Remove the watcher's watches of the given ``modes`` on ``path``; return whether there were any."""
        old = self._by_path.get(path, {}).get(watcher, WatchMode(0))
        if modes and not self._keeps_modes:
            modes = WatchMode.ALL
        if not old & modes:
            return False
        self._recursive_count -= bool(old & modes & WatchMode.RECURSIVE)
        if remaining := old & ~modes:
            self._by_path[path][watcher] = remaining
            return True
        del self._by_path[path][watcher]
        if not self._by_path[path]:
            del self._by_path[path]
        self._by_watcher[watcher].discard(path)
        if not self._by_watcher[watcher]:
            del self._by_watcher[watcher]
        return True

    def contains(self, path: str, watcher: Watcher, modes: WatchMode = WatchMode.ALL) -> bool:
        """Return whether ``watcher`` holds one of ``modes`` on ``path`` (``containsWatcher``).

        Without ``keeps_modes``, any watcher's watch on the path counts, as in older releases.
        """
        if not self._keeps_modes:
            return bool(modes) and path in self._by_path
        return bool(self._by_path.get(path, {}).get(watcher, WatchMode(0)) & modes)

    def remove_watcher(self, watcher: Watcher) -> None:
        """Remove all watches of ``watcher``."""
        for path in tuple(self._by_watcher.get(watcher, ())):
            self.remove(path, watcher)

    def trigger(
        self,
        path: str,
        event: EventType,
        acl: tuple[Acl, ...],
        zxid: int,
        suppress: AbstractSet[Watcher] = frozenset(),
    ) -> AbstractSet[Watcher]:
        """Fire the watches that match ``path``, remove the one-shot ones, and return the matching watchers.

        Watchers in ``suppress`` have already received this event and are not notified again.
        """
        if not self._by_path:
            return frozenset()
        triggered: dict[Watcher, None] = {}
        for watched_path in self._iter_path_and_ancestors(path) if self._recursive_count else (path,):
            for watcher, mode in tuple(self._by_path.get(watched_path, {}).items()):
                if mode is WatchMode.RECURSIVE and event is EventType.CHILDREN_CHANGED:
                    continue  # a recursive watch gets the child's own event instead
                if watched_path == path:
                    triggered[watcher] = None
                    if mode & WatchMode.STANDARD:
                        self.remove(path, watcher, WatchMode.STANDARD)
                elif mode & WatchMode.RECURSIVE:
                    triggered[watcher] = None
        for watcher in triggered:
            if watcher not in suppress:
                watcher.notify(event, path, acl, zxid)
        return triggered.keys()

    @staticmethod
    def _iter_path_and_ancestors(path: str) -> Iterator[str]:
        yield path
        while path != "/":
            path = get_parent_path(path)
            yield path
