"""Watches of nodes (``WatchManager``); one of these is for data, another for children.

A watch is spent when it was told, unless it is persistent; a recursive one is also told of what happens below.
"""

from __future__ import annotations

from enum import IntFlag
from typing import TYPE_CHECKING, Protocol

from zabcheck.implementation.clients.opcodes import EventType
from zabcheck.implementation.clients.paths import get_parent_path

if TYPE_CHECKING:
    from collections.abc import Iterator
    from collections.abc import Set as AbstractSet

    from zabcheck.formats.jute import Acl


class Watcher(Protocol):
    """A connection of a client."""

    def notify(self, event: EventType, path: str, acl: tuple[Acl, ...], zxid: int = -1) -> None:
        """Tell the client of a change, if the permissions of the node let it know."""


class WatchMode(IntFlag):
    """The behaviour of a watch; a watcher may have several at one path."""

    STANDARD = 1
    PERSISTENT = 2
    RECURSIVE = 4
    ALL = 7


class WatchManager:
    """The watches of one kind.

    Unless ``keeps_modes``, a new watch takes the place of one of another mode at the same node, and goes with it.
    """

    def __init__(self, *, keeps_modes: bool = True) -> None:
        self._keeps_modes = keeps_modes
        self._by_path: dict[str, dict[Watcher, WatchMode]] = {}
        self._by_watcher: dict[Watcher, set[str]] = {}
        self._recursive_count = 0

    def __len__(self) -> int:
        return sum(map(len, self._by_path.values()))

    def add(self, path: str, watcher: Watcher, mode: WatchMode = WatchMode.STANDARD) -> None:
        """Add a watch."""
        modes = self._by_path.setdefault(path, {})
        old = modes.get(watcher, WatchMode(0))
        new = old | mode if self._keeps_modes else mode
        self._recursive_count += bool(new & WatchMode.RECURSIVE) - bool(old & WatchMode.RECURSIVE)
        modes[watcher] = new
        self._by_watcher.setdefault(watcher, set()).add(path)

    def remove(self, path: str, watcher: Watcher, modes: WatchMode = WatchMode.ALL) -> bool:
        """Remove a watch; false if there was none."""
        old = self._by_path.get(path, {}).get(watcher, WatchMode(0))
        if modes and not self._keeps_modes:
            modes = WatchMode.ALL
        if not old & modes:
            return False
        self._recursive_count -= bool(old & modes & WatchMode.RECURSIVE)
        if left := old & ~modes:
            self._by_path[path][watcher] = left
            return True
        del self._by_path[path][watcher]
        if not self._by_path[path]:
            del self._by_path[path]
        self._by_watcher[watcher].discard(path)
        if not self._by_watcher[watcher]:
            del self._by_watcher[watcher]
        return True

    def contains(self, path: str, watcher: Watcher, modes: WatchMode = WatchMode.ALL) -> bool:
        """True if there is such a watch; of anybody, where modes are not kept (``containsWatcher``)."""
        if not self._keeps_modes:
            return bool(modes) and path in self._by_path
        return bool(self._by_path.get(path, {}).get(watcher, WatchMode(0)) & modes)

    def remove_watcher(self, watcher: Watcher) -> None:
        """Remove all watches of a connection that is gone."""
        for path in tuple(self._by_watcher.get(watcher, ())):
            self.remove(path, watcher)

    def trigger(
        self,
        path: str,
        event: EventType,
        acl: tuple[Acl, ...],
        zxid: int,
        told: AbstractSet[Watcher] = frozenset(),
    ) -> AbstractSet[Watcher]:
        """Tell the watchers of a node, except those already ``told``; returns those that know now."""
        if not self._by_path:
            return frozenset()
        found: dict[Watcher, None] = {}
        for place in self._iter_path_and_ancestors(path) if self._recursive_count else (path,):
            for watcher, mode in tuple(self._by_path.get(place, {}).items()):
                if mode is WatchMode.RECURSIVE and event is EventType.CHILDREN_CHANGED:
                    continue  # it is told of the child itself
                if place == path:
                    found[watcher] = None
                    if mode & WatchMode.STANDARD:
                        self.remove(path, watcher, WatchMode.STANDARD)
                elif mode & WatchMode.RECURSIVE:
                    found[watcher] = None
        for watcher in found:
            if watcher not in told:
                watcher.notify(event, path, acl, zxid)
        return found.keys()

    @staticmethod
    def _iter_path_and_ancestors(path: str) -> Iterator[str]:
        yield path
        while path != "/":
            path = get_parent_path(path)
            yield path
