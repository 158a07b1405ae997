"""Graceful handling of SIGINT and SIGTERM during a search or an event loop.

The first signal stops the search, which then reports its partial result. Before the search has reported any progress,
it aborts the command instead. The second always ends the process, after a bounded time for cleanup, and the third
ends it at once.

SIGTERM is handled like SIGINT so that an external timeout still yields the partial result.
"""

import os
import signal
import threading
from collections.abc import Callable
from contextlib import suppress
from os import _exit  # these three by name, because checks of kazoo code replace them
from time import monotonic, sleep
from typing import Any, Self
lazy import asyncio

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.watchdog import request_stop
from zabcheck.cli.exit_status import CommandExit, schedule_forced_exit

SIGNALS = (signal.SIGINT, signal.SIGTERM)
NOTICE = b"zabcheck: note: stopping with a partial result; interrupt again to exit immediately\n"
# For a terminal, where the cursor is at the end of the progress line.
BRIEF_NOTICE = b"  stopping (Ctrl-C to abort)"
# Seconds within which two SIGTERMs can be one request: `timeout` signals its child and then the process group.
REPEAT_WINDOW = 0.2


class _SignalCounter:
    """Counts the requests to stop. With ``merges_repeats``, a SIGTERM that immediately follows another is none."""

    def __init__(self, *, merges_repeats: bool) -> None:
        self.count = 0
        # The monotonic time until which SIGTERM is ignored.
        self._window_end = 0.0
        self._merges_repeats = merges_repeats

    def add(self, signum: int) -> int:
        """Return the ordinal of the request that a signal makes, or 0 for a repeat."""
        if signum == signal.SIGTERM and self._merges_repeats:
            if monotonic() < self._window_end:
                return 0
            if not self.count:
                self._window_end = monotonic() + REPEAT_WINDOW
        self.count += 1
        return self.count

    def await_repeats(self) -> None:
        """Sleep until any further signal is a new request."""
        if (remaining := self._window_end - monotonic()) > 0:
            sleep(remaining)


def stop_loop_on_signal(stop: Callable[[], None], kill_children: Callable[[], None] = lambda: None) -> None:
    """Call ``stop`` in the running event loop on a signal. After a second one, exit even if the loop is blocked."""
    counter = _SignalCounter(merges_repeats=True)

    def on_signal(signum: int, _frame: object) -> None:
        if counter.add(signum) > 1:
            schedule_forced_exit(128 + signum, kill_children)

    for signum in SIGNALS:
        asyncio.get_running_loop().add_signal_handler(signum, stop)
        signal.signal(
            signum, on_signal
        )  # replaces a no-op; the loop learns of signals through its wakeup socket


class InterruptHandler:
    """Context manager that counts SIGINT and SIGTERM, so that a listener from `wrap_listener` can stop the search.

    With ``merges_repeats``, the two SIGTERMs of ``timeout`` count as one, so that they cannot abort a checkpoint.
    """

    def __init__(self, *, quiet: bool = False, merges_repeats: bool = False) -> None:
        self._signals = _SignalCounter(merges_repeats=merges_repeats)
        self._abort_status: int | None = None
        self._quiet = quiet
        self._searching = False
        self._previous_handlers: dict[int, Any] = {}

    @property
    def signal_count(self) -> int:
        """The number of requests to stop so far."""
        return self._signals.count

    def __enter__(self) -> Self:
        if threading.current_thread() is threading.main_thread():
            for signum in SIGNALS:
                if signal.getsignal(signum) not in (signal.SIG_IGN, None):
                    self._previous_handlers[signum] = signal.signal(signum, self._on_signal)
        return self

    def __exit__(self, *_: object) -> None:
        self._signals.await_repeats()  # the previous handler may kill the process
        for signum, handler in self._previous_handlers.items():
            signal.signal(signum, handler)
        if self._abort_status is not None:  # the first `CommandExit` may have been caught or replaced
            raise CommandExit(self._abort_status)

    def _on_signal(self, signum: int, _frame: object) -> None:
        """Escalate with each signal: stop the search, abort the command, then exit without cleanup."""
        ordinal = self._signals.add(signum)
        if ordinal == 1:
            if not self._searching:
                raise KeyboardInterrupt
            request_stop()  # in case the search does not call its listener again
            if not self._quiet:
                with suppress(OSError):
                    # print() is not reentrant, and the signal may have interrupted it.
                    os.write(2, BRIEF_NOTICE if os.isatty(2) else NOTICE)
        elif ordinal == 2:
            self._abort_status = 128 + signum
            schedule_forced_exit(self._abort_status)
            raise CommandExit(self._abort_status)
        elif ordinal > 2:
            _exit(128 + signum)

    def wrap_listener[T](self, report: Callable[[T], None]) -> Callable[[T], None]:
        """Return a progress listener that calls ``report``, or stops the search by raising once a signal arrived."""

        def listener(progress: T) -> None:
            self._searching = True
            if self.signal_count:
                self._signals.await_repeats()  # so that any signal aborts the writing of a checkpoint
                raise StopSearch
            report(progress)

        return listener
