"""Computes a sequence of results in forked processes, and delivers them in order.

A process only saves time. If it ends early for any reason, the main process computes its remaining results, and so
meets and reports any error itself.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import POLL_INTERVAL
from zabcheck.worker import Worker

if TYPE_CHECKING:
    from multiprocessing.connection import Connection


class Workers[T]:
    """The results of ``compute`` for the ``items``. Process k of n takes every n-th item, from the k-th."""

    def __init__(self, items: range) -> None:
        self._items = items
        self._connections: list[Connection | None] = []

    @contextmanager
    def start(self, compute: Callable[[int], T], count: int) -> Iterator[None]:
        """Run ``count`` processes until the block ends."""
        self._connections = [None] * count
        with ExitStack() as cleanup:
            with suppress(OSError):  # the system has no further process or descriptor
                for index in range(count):
                    worker = Worker(partial(_work, compute, self._items[index::count]))
                    cleanup.callback(worker.stop)
                    self._connections[index] = worker.connection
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
    with suppress(BaseException):
        for item in items:  # the signals stay blocked, because the main process decides what they mean
            connection.send(compute(item))
