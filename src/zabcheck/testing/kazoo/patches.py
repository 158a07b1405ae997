"""Python as a client's code finds it while it is explored: threads that take turns, and neither clocks nor chance.

`threading`, `time`, `random` and `uuid` have other functions for that time, so that kazoo and the code of users, which
ask these modules, run unchanged.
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
from kazoo.client import KazooClient
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.retry import RetryFailedError

from zabcheck.testing.kazoo.scheduler import Condition, Event, Lock, Refused, RLock, get_scheduler

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType

EXPECTED_ERRORS = (
    exceptions.ConnectionLoss,
    exceptions.SessionExpiredError,
    exceptions.OperationTimeoutError,
    exceptions.LockTimeout,
    exceptions.CancelledError,
    RetryFailedError,
    KazooTimeoutError,
)
"""Errors with which code may end when its connection does, or its patience."""


class NullStream(io.TextIOBase):
    """A stream that drops what clients print: there are too many runs for it to tell anything."""

    def write(self, text: str) -> int:
        """Forget it."""
        return len(text)


def _start_thread(thread: Any) -> None:
    def run() -> None:
        try:
            thread.run()
        except EXPECTED_ERRORS:
            pass
        except Exception as error:  # noqa: BLE001 - nobody else would hear of it
            get_scheduler().user_error = get_scheduler().user_error or error

    thread.greenlet = get_scheduler().spawn(run)


def _join_thread(thread: Any, timeout: float | None = None) -> None:
    thread.greenlet.join(timeout)


def _is_thread_alive(thread: Any) -> bool:
    return hasattr(thread, "greenlet") and thread.greenlet.is_alive()


def _sleep(_seconds: float) -> None:
    get_scheduler().yield_control()


def _make_nondeterminism_stub(name: str, for_kazoo: Any) -> Callable[..., Any]:
    """A function in place of one that asks a clock or chance; kazoo may, and is told no news."""

    def answer(*_: Any, **__: Any) -> Any:
        get_scheduler().raise_if_shut_down()
        if sys._getframe(1).f_globals.get("__name__", "").startswith("kazoo."):  # noqa: SLF001 - who asks
            return for_kazoo
        raise Refused(f"{name}() differs from run to run", "leave clocks and chance out of what is checked")

    return answer


def _make_forbidden_stub(what: str, remedy: str) -> Callable[..., Any]:
    """A function in place of one that would reach what is outside of the model, in each of the runs."""

    def refuse(*_: Any, **__: Any) -> Any:
        get_scheduler().raise_if_shut_down()
        raise Refused(what, remedy)

    return refuse


def _start_client(client: Any, _start: Any = KazooClient.start_async) -> Any:
    if client.connected:
        return _start(client)
    raise Refused(
        "a client of its own would look for real servers", "use the client that the function is given"
    )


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
    (KazooClient, "start_async", _start_client),
    (
        builtins,
        "input",
        _make_forbidden_stub("input() waits for a person", "call what is checked with a value"),
    ),
    (
        sys,
        "exit",
        _make_forbidden_stub(
            "sys.exit() ends the process, and the checker with it", "return, or raise an error"
        ),
    ),
    (
        socket,
        "socket",
        _make_forbidden_stub("a socket reaches outside of the model", "leave it out of what is checked"),
    ),
    (
        subprocess,
        "Popen",
        _make_forbidden_stub("a process would be started in every run", "leave it out of what is checked"),
    ),
    (sys, "stdout", NullStream()),
    (sys, "stderr", NullStream()),
    *((time, name, _make_nondeterminism_stub(f"time.{name}", 0)) for name in _CLOCK_FUNCTIONS),
    *((random, name, _make_nondeterminism_stub(f"random.{name}", 1)) for name in _RANDOM_FUNCTIONS),
]


RUN_TIMEOUT = 10.0
"""Seconds that one run may take, of which most take a thousandth."""


@contextmanager
def limit_run_time() -> Iterator[None]:
    """Refuse code that does not come to a request or a wait, at the line where it is; only in the main thread."""

    def refuse(_number: int, frame: FrameType | None) -> None:
        what = f"nothing is asked or waited for within {RUN_TIMEOUT:.0f} seconds"
        raise Refused(what, "let loops wait, and make locks and events inside the function", frame)

    if threading.current_thread() is not threading.main_thread() or any(signal.getitimer(signal.ITIMER_REAL)):
        yield
        return
    before = signal.signal(signal.SIGALRM, refuse)
    signal.setitimer(signal.ITIMER_REAL, RUN_TIMEOUT)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)


@contextmanager
def apply_patches() -> Iterator[None]:
    """Let these functions take the place of Python's."""
    pythons = [getattr(owner, name) for owner, name, _ in _PATCHES]
    for owner, name, ours in _PATCHES:
        setattr(owner, name, ours)
    try:
        with limit_run_time():
            yield
    finally:
        for (owner, name, _), python in zip(_PATCHES, pythons, strict=True):
            setattr(owner, name, python)
