"""A blocking interface to the ensemble's proxy, for callers that do not run an event loop."""

import asyncio
import resource
import threading
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.proxy import EnsembleProxy

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.implementation.local.proxy import ProxyRoute


class ProxyThread:
    """Runs an `EnsembleProxy` on a background thread. Blocked links stay blocked across `close` and `open`."""

    def __init__(self, routes: Iterable[ProxyRoute], capture: Path | None = None) -> None:
        self._capture = capture
        self.routes = tuple(routes)
        # (source, destination) server ids.
        self.blocked: frozenset[tuple[int, int]] = frozenset()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        self._proxy: EnsembleProxy | None = None

    def open(self) -> None:
        """Start the thread and the proxy, unless they are already running."""
        if self._loop is not None:
            return
        # Each pair of servers may have two connections, and each takes two descriptors in the proxy.
        needed = 2 * len(self.routes) ** 2
        if needed > (allowed := resource.getrlimit(resource.RLIMIT_NOFILE)[0]):
            raise ServerError(
                f"the proxies of {len(self.routes)} servers need {needed} open files, but the limit is {allowed}",
                hint=f"use fewer servers, or run `ulimit -n {needed}`",
            )
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="links", daemon=True)
        self._thread.start()
        self._proxy = EnsembleProxy(self.routes, self._capture)
        try:
            asyncio.run_coroutine_threadsafe(self._proxy.open(), self._loop).result()
        except OSError as error:
            self.close()
            raise ServerError(f"cannot start the proxies between the servers: {error}") from error
        self.set_blocked(self.blocked)

    def close(self) -> None:
        """Close all proxied connections and stop the thread."""
        if self._loop is None or self._thread is None or self._proxy is None:
            return
        asyncio.run_coroutine_threadsafe(self._proxy.close(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        self._loop = self._thread = self._proxy = None

    def set_blocked(self, links: Iterable[tuple[int, int]]) -> None:
        """Block exactly the given (source, destination) links."""
        self.blocked = blocked = frozenset(links)
        self._call_in_thread(lambda proxy: proxy.set_blocked(blocked))

    def reset(self, one: int, other: int, *, votes: bool = True) -> None:
        """Abort the connections between two servers; with ``votes=False``, only the quorum connections."""
        self._call_in_thread(lambda proxy: proxy.reset(frozenset({one, other}), votes=votes))

    def _call_in_thread(self, action: Callable[[EnsembleProxy], None]) -> None:
        """Call ``action`` on the proxy's thread and wait for it. Does nothing if the proxy is not running."""

        async def run_action(proxy: EnsembleProxy) -> None:
            action(proxy)

        if self._loop is not None and self._proxy is not None:
            asyncio.run_coroutine_threadsafe(run_action(self._proxy), self._loop).result()
