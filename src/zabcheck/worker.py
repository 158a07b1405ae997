"""Runs a function in a forked process. The walks, the suite, the log scans and the gate all do so through `Worker`."""

import gc
import multiprocessing
import os
import signal
import threading
import warnings
from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

_SIGNALS = signal.SIGINT, signal.SIGTERM


class Worker:
    """A process that calls ``work`` with the other end of `connection`, and does not outlive its parent.

    SIGINT and SIGTERM are blocked in it, because they would run the parent's handlers. See `unblock_signals`.

    Raises:
        OSError: the system has no further process or descriptor.
    """

    def __init__(self, work: Callable[[Connection], None]) -> None:
        context = multiprocessing.get_context("fork")
        self.connection, child_end = context.Pipe()
        self.process = context.Process(target=_run, args=(work, child_end))
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
        try:
            with child_end, warnings.catch_warnings():
                # Python warns if the process has other threads. The child needs none of their locks.
                warnings.simplefilter("ignore", DeprecationWarning)
                self.process.start()
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def stop(self) -> int:
        """Kill the process unless it has ended, and return its exit code."""
        self.process.kill()
        self.process.join()
        self.connection.close()
        return self.process.exitcode or 0


def unblock_signals() -> None:
    """Let a worker receive SIGINT and SIGTERM, once it has handlers for them."""
    signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)


def exit_with_parent() -> None:
    """Make a process of `multiprocessing` exit as soon as its parent has ended, even by SIGKILL."""

    def watch() -> None:
        multiprocessing.parent_process().join()  # type: ignore[union-attr]
        os._exit(1)

    try:
        threading.Thread(target=watch, daemon=True).start()
    except RuntimeError:  # the system has no further thread
        os._exit(1)


def _run(work: Callable[[Connection], None], connection: Connection) -> None:
    gc.freeze()  # a collection would copy the pages that are shared with the parent
    exit_with_parent()
    work(connection)
