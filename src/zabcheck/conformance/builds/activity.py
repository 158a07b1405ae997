"""Measures how long the servers have been idle, to tell a server that will not take a step from a slow one.

A wall-clock timeout would have to be long, and would still expire on an overloaded machine. Idle time does not
advance while a thread is running, waiting for a CPU or waiting for the disk.
"""

import os
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

from zabcheck.implementation.errors import ServerError

PROC = Path("/proc")
# Seconds between two samples of the thread states. An idle sample counts for this long, however late it is taken.
SAMPLE_INTERVAL = 0.025
# Wall-clock seconds after which a wait is abandoned, because the servers never become idle.
BUSY_TIMEOUT = 180.0
# Without ``/proc``, this fraction of wall-clock time counts as idle.
ASSUMED_IDLE_FRACTION = 0.1


class IdleClock:
    """Creates timers that advance only while the given processes and this process's other threads are idle.

    Timers call ``poll`` with each sample, so that a caller can show progress or cancel a wait.
    """

    def __init__(self, list_pids: Callable[[], Iterable[int]], poll: Callable[[], None]) -> None:
        self._list_pids, self._poll = list_pids, poll

    def start_timer(self, seconds: float) -> Callable[[], bool]:
        """Return a function to poll, which tells whether ``seconds`` of idle time have passed.

        It raises `ServerError` after `BUSY_TIMEOUT`.
        """
        started = sampled = time.monotonic()
        idle = 0.0

        def has_expired() -> bool:
            nonlocal sampled, idle
            if time.monotonic() - sampled >= SAMPLE_INTERVAL:
                self._poll()
                idle += SAMPLE_INTERVAL * self._sample_idleness()
                sampled = time.monotonic()
            if sampled - started > BUSY_TIMEOUT:
                raise ServerError(f"the servers were still busy after {BUSY_TIMEOUT:.0f} seconds")
            return idle >= seconds

        return has_expired

    def wait_until(self, condition: Callable[[], object], seconds: float) -> bool:
        """Poll ``condition`` for ``seconds`` of idle time, and return whether it became true."""
        has_expired = self.start_timer(seconds)
        while not condition():
            time.sleep(SAMPLE_INTERVAL)
            if has_expired():
                return bool(condition())
        return True

    def sleep(self, seconds: float) -> None:
        """Wait for ``seconds`` of idle time."""
        self.wait_until(lambda: False, seconds)

    def _sample_idleness(self) -> float:
        """Return 1 if all threads are blocked and 0 otherwise. This process runs the proxies, debuggers and clients."""
        if not PROC.is_dir():
            return ASSUMED_IDLE_FRACTION
        return float(not any(map(_is_busy, (os.getpid(), *self._list_pids()))))


def _is_busy(pid: int) -> bool:
    """Return whether a thread of the process, other than the caller, is runnable (R) or waits for the disk (D)."""
    caller = str(threading.get_native_id())
    threads: list[str] = []
    with suppress(OSError):  # the process has exited
        threads = os.listdir(f"{PROC}/{pid}/task")  # noqa: PTH208 - pathlib would double the cost of a sample
    for thread in threads:
        with suppress(OSError), open(f"{PROC}/{pid}/task/{thread}/stat", "rb", buffering=0) as file:  # noqa: PTH123
            # The state follows the thread's name, which is in parentheses and may contain any character.
            if thread != caller and file.read(128).rpartition(b") ")[2][:1] in (b"R", b"D"):
                return True
    return False
