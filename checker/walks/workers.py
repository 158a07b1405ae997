"""Computes a sequence of results in forked processes, and delivers them in order.

A process only saves time. If it ends early for any reason, the main process computes its remaining results, and so
meets and reports any error itself.
"""

from __future__ import annotations

import gc
import multiprocessing
import signal
import warnings
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import POLL_INTERVAL
from zabcheck.child_process import exit_with_parent

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from multiprocessing.connection import Connection

_SIGNALS = signal.SIGINT, signal.SIGTERM


class Workers[T]:
    """The results of ``compute`` for the ``items``. Process k of n takes every n-th item, from the k-th."""

    def __init__(self, items: range) -> None:
        self._items = items
        self._connections: list[Connection | None] = []

    @contextmanager
    def start(self, compute: Callable[[int], T], count: int) -> Iterator[None]:
        """Run ``count`` processes until the block ends."""
        context = multiprocessing.get_context("fork")
        self._connections = [None] * count
        with ExitStack() as cleanup:
            # Until a child has its own handlers, a signal would run those of this process.
            mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
            try:
                for index in range(count):
                    connection, child_end = context.Pipe(duplex=False)
                    cleanup.enter_context(connection)
                    process = context.Process(
                        target=_work, args=(compute, self._items[index::count], child_end)
                    )
                    with child_end, warnings.catch_warnings():
                        # Python warns if the process has other threads. The child needs none of their locks.
                        warnings.simplefilter("ignore", DeprecationWarning)
                        process.start()
                    cleanup.callback(process.join)
                    cleanup.callback(process.kill)
                    self._connections[index] = connection
            except OSError:  # the system has no further process or descriptor
                pass
            finally:
                signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            yield

    def receive(self, item: int, poll: Callable[[], None]) -> T | None:
        """Wait for the result of the next item, or return ``None`` if no process computes it."""
        if not self._connections:
            return None
        index = self._items.index(item) % len(self._connections)
        if connection := self._connections[index]:
            with suppress(EOFError, OSError):
                while not connection.poll(POLL_INTERVAL):
                    poll()
                return connection.recv()  # type: ignore[no-any-return]
        self._connections[index] = None
        return None


def _work(compute: Callable[[int], object], items: range, connection: Connection) -> None:
    gc.freeze()  # a collection would copy the pages that are shared with the parent
    with suppress(BaseException):
        exit_with_parent(multiprocessing.parent_process().sentinel)  # type: ignore[union-attr]
        for item in items:  # the signals stay blocked, because the main process decides what they mean
            connection.send(compute(item))
