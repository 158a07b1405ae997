"""The links between the servers of an ensemble, for code that is not in an event loop: to cut, to reset, to heal."""

from __future__ import annotations

import asyncio
import resource
import threading
from typing import TYPE_CHECKING

from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.proxy import EnsembleProxy

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

    from zabcheck.implementation.local.proxy import ProxyRoute


class ProxyThread:
    """A switchboard in a thread of its own; what is cut stays cut while it is closed."""

    def __init__(self, routes: Iterable[ProxyRoute], capture: Path | None = None) -> None:
        self._capture = capture
        self.routes = tuple(routes)
        self.blocked: frozenset[tuple[int, int]] = frozenset()
        """pairs of servers, from and to, between which nothing passes"""
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        self._proxy: EnsembleProxy | None = None

    def open(self) -> None:
        """Listen for all servers, unless that is done already."""
        if self._loop is not None:
            return
        needed = (
            2 * len(self.routes) ** 2
        )  # two servers may connect to each other twice, each time through a relay
        if needed > (allowed := resource.getrlimit(resource.RLIMIT_NOFILE)[0]):
            raise ServerError(
                f"the links of {len(self.routes)} servers need {needed} open files, and {allowed} are allowed; "
                f"take fewer servers, or say: ulimit -n {needed}"
            )
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="links", daemon=True)
        self._thread.start()
        self._proxy = EnsembleProxy(self.routes, self._capture)
        try:
            asyncio.run_coroutine_threadsafe(self._proxy.open(), self._loop).result()
        except OSError as error:
            self.close()
            raise ServerError(f"cannot listen between the servers: {error}") from error
        self.set_blocked(self.blocked)

    def close(self) -> None:
        """Listen no more, and break all connections."""
        if self._loop is None or self._thread is None or self._proxy is None:
            return
        asyncio.run_coroutine_threadsafe(self._proxy.close(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        self._loop = self._thread = self._proxy = None

    def set_blocked(self, ways: Iterable[tuple[int, int]]) -> None:
        """Let nothing pass between these pairs of servers, from and to; everything else does."""
        self.blocked = cut = frozenset(ways)
        self._call_in_thread(lambda board: board.set_blocked(cut))

    def reset(self, one: int, other: int, *, votes: bool = True) -> None:
        """Break all connections between two servers, or all but those for ``votes``."""
        self._call_in_thread(lambda board: board.reset(frozenset({one, other}), votes=votes))

    def _call_in_thread(self, what: Callable[[EnsembleProxy], None]) -> None:
        """Do something in the thread, if there is one, and wait until it is done."""

        async def done(board: EnsembleProxy) -> None:
            what(board)

        if self._loop is not None and self._proxy is not None:
            asyncio.run_coroutine_threadsafe(done(self._proxy), self._loop).result()
