"""Graceful handling of SIGINT and SIGTERM during a search.

The first signal stops the search, which then reports its partial result. The second aborts the command, and the third
exits without cleanup. Before the search has reported any progress, the first signal aborts the command.

SIGTERM is handled like SIGINT so that an external timeout still yields the partial result.
"""

from __future__ import annotations

import os
import signal
import threading
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Self, TypeVar

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.watchdog import request_stop
from zabcheck.cli.exit_status import CommandExit

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

SIGNALS = (signal.SIGINT, signal.SIGTERM)
NOTICE = b"zabcheck: note: stopping with a partial result; interrupt again to exit immediately\n"
# For a terminal, where the cursor is at the end of the progress line.
BRIEF_NOTICE = b"  stopping (Ctrl-C to abort)"


class InterruptHandler:
    """Context manager that counts SIGINT and SIGTERM, so that a listener from `wrap_listener` can stop the search."""

    def __init__(self, *, quiet: bool = False) -> None:
        self.signal_count = 0
        self._quiet = quiet
        self._searching = False
        self._previous_handlers: dict[int, Any] = {}

    def __enter__(self) -> Self:
        if threading.current_thread() is threading.main_thread():
            for signum in SIGNALS:
                if signal.getsignal(signum) not in (signal.SIG_IGN, None):
                    self._previous_handlers[signum] = signal.signal(signum, self._on_signal)
        return self

    def __exit__(self, *_: object) -> None:
        for signum, handler in self._previous_handlers.items():
            signal.signal(signum, handler)

    def _on_signal(self, signum: int, _frame: object) -> None:
        """Escalate with each signal: stop the search, abort the command, then exit without cleanup."""
        self.signal_count += 1
        if not self._searching:
            raise KeyboardInterrupt
        if self.signal_count == 1:
            request_stop()  # in case the search does not call its listener again
            if not self._quiet:
                with suppress(OSError):
                    # print() is not reentrant, and the signal may have interrupted it.
                    os.write(2, BRIEF_NOTICE if os.isatty(2) else NOTICE)
        elif self.signal_count == 2:
            raise CommandExit(128 + signum)
        else:
            os._exit(128 + signum)

    def wrap_listener(self, report: Callable[[T], None]) -> Callable[[T], None]:
        """Return a progress listener that calls ``report``, or stops the search by raising once a signal arrived."""

        def listener(progress: T) -> None:
            self._searching = True
            if self.signal_count:
                raise StopSearch
            report(progress)

        return listener
