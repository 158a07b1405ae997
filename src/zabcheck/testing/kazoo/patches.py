"""Monkey patches that make client code deterministic while it is explored.

`threading` is redirected to the cooperative scheduler and `uuid4` to a counter. Clocks, random numbers and I/O are
rejected. kazoo and user code call these modules as usual, and need no changes.
"""

from __future__ import annotations

import builtins
import io
import logging
import random
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from kazoo import exceptions
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.retry import RetryFailedError

from zabcheck.testing.kazoo import children, own_clients
from zabcheck.testing.kazoo.scheduler import Condition, Event, Lock, RLock, UnexplorableCode, get_scheduler

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType

# Errors that a lost connection or a timeout explains. A client may end with one of them without failing the check.
EXPECTED_ERRORS = (
    exceptions.ConnectionLoss,
    exceptions.SessionExpiredError,
    exceptions.OperationTimeoutError,
    exceptions.LockTimeout,
    exceptions.CancelledError,
    RetryFailedError,
    KazooTimeoutError,
)


class NullStream(io.TextIOBase):
    """A stream that discards clients' output, which would be repeated in every replay."""

    def write(self, text: str) -> int:
        return len(text)


def _start_thread(thread: Any) -> None:
    """Replace `threading.Thread.start`: run the thread on the cooperative scheduler."""

    def run() -> None:
        try:
            thread.run()
        except EXPECTED_ERRORS:
            pass
        except Exception as error:  # noqa: BLE001 - reported as a failure of the client
            get_scheduler().user_error = get_scheduler().user_error or error

    thread.greenlet = get_scheduler().spawn(run)


def _join_thread(thread: Any, timeout: float | None = None) -> None:
    thread.greenlet.join(timeout)


def _is_thread_alive(thread: Any) -> bool:
    return hasattr(thread, "greenlet") and thread.greenlet.is_alive()


def _sleep(_seconds: float) -> None:
    """Replace `time.sleep`: yield to the other threads, whatever the duration."""
    get_scheduler().yield_control()


def _make_nondeterminism_stub(name: str, for_kazoo: Any) -> Callable[..., Any]:
    """Return a replacement for a clock or random function. kazoo gets ``for_kazoo``; other callers fail."""

    def stub(*_: Any, **__: Any) -> Any:
        get_scheduler().raise_if_shut_down()
        if sys._getframe(1).f_globals.get("__name__", "").startswith("kazoo."):  # noqa: SLF001 - the caller
            return for_kazoo
        raise UnexplorableCode(
            f"{name}() is nondeterministic",
            "replace clocks and random numbers with fixed values in the checked code",
        )

    return stub


def _make_forbidden_stub(message: str, remedy: str) -> Callable[..., Any]:
    """Return a replacement that raises `UnexplorableCode`, for a function that has effects outside the model."""

    def stub(*_: Any, **__: Any) -> Any:
        get_scheduler().raise_if_shut_down()
        raise UnexplorableCode(message, remedy)

    return stub


_CLOCK_FUNCTIONS = ("time", "time_ns", "monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")
_RANDOM_FUNCTIONS = (
    "random",
    "uniform",
    "randint",
    "randrange",
    "choice",
    "choices",
    "sample",
    "shuffle",
    "getrandbits",
)

# (owner, attribute name, replacement)
_PATCHES: list[tuple[Any, str, Any]] = [
    (threading, "Lock", Lock),
    (threading, "RLock", RLock),
    (threading, "Condition", Condition),
    (threading, "Event", Event),
    (threading.Thread, "start", _start_thread),
    (threading.Thread, "join", _join_thread),
    (threading.Thread, "is_alive", _is_thread_alive),
    (time, "sleep", _sleep),
    (uuid, "uuid4", lambda: get_scheduler().generate_uuid()),
    (logging.Logger, "isEnabledFor", lambda *_: False),
    (logging.Logger, "exception", lambda *_, **__: get_scheduler().on_swallowed_error(sys.exc_info()[1])),
    (
        builtins,
        "input",
        _make_forbidden_stub("input() cannot be called during a check", "pass a fixed value instead"),
    ),
    (
        sys,
        "exit",
        _make_forbidden_stub("sys.exit() cannot be called during a check", "return, or raise an exception"),
    ),
    (
        socket,
        "socket",
        _make_forbidden_stub("a socket cannot be opened during a check", "replace network I/O with a stub"),
    ),
    (
        subprocess,
        "Popen",
        _make_forbidden_stub("a subprocess cannot be started during a check", "replace the call with a stub"),
    ),
    (sys, "stdout", NullStream()),
    (sys, "stderr", NullStream()),
    *((time, name, _make_nondeterminism_stub(f"time.{name}", 0)) for name in _CLOCK_FUNCTIONS),
    *((random, name, _make_nondeterminism_stub(f"random.{name}", 1)) for name in _RANDOM_FUNCTIONS),
    *children.PATCHES,
    *own_clients.PATCHES,
]


# Seconds that one replay may take. A typical replay takes a millisecond.
RUN_TIMEOUT = 10.0


@contextmanager
def limit_run_time() -> Iterator[None]:
    """Raise `UnexplorableCode` at the current line if the block exceeds `RUN_TIMEOUT`.

    The limit uses SIGALRM, so it is skipped outside the main thread and while another timer is set.
    """

    def on_timeout(_number: int, frame: FrameType | None) -> None:
        raise UnexplorableCode(
            f"the client ran for {RUN_TIMEOUT:.0f} seconds without a request or a wait",
            "wait on a watch or an event instead of polling a flag, create locks and events inside the function, "
            "and avoid thread pools",
            frame,
        )

    if threading.current_thread() is not threading.main_thread() or any(signal.getitimer(signal.ITIMER_REAL)):
        yield
        return
    previous_handler = signal.signal(signal.SIGALRM, on_timeout)
    signal.setitimer(signal.ITIMER_REAL, RUN_TIMEOUT)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous_handler)


@contextmanager
def apply_patches() -> Iterator[None]:
    """Install the patches and the run time limit for the duration of the block."""
    originals = [getattr(owner, name) for owner, name, _ in _PATCHES]
    for owner, name, replacement in _PATCHES:
        setattr(owner, name, replacement)
    try:
        with limit_run_time():
            yield
    finally:
        for (owner, name, _), original in zip(_PATCHES, originals, strict=True):
            setattr(owner, name, original)
