"""Monkey patches that make client code deterministic while it is explored.

Threads, clocks and random numbers are redirected to the checker, logging is disabled, and I/O is rejected. kazoo and
user code call these modules as usual, and need no changes.
"""

import _thread
import asyncio
import atexit
import builtins
import ctypes
import gc
import importlib
import io
import os
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import date, datetime
from multiprocessing.context import BaseContext, DefaultContext
from multiprocessing.process import BaseProcess
from types import BuiltinFunctionType, FunctionType, MethodType
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient

from zabcheck.checker import ContractError
from zabcheck.testing.kazoo import (
    children,
    clock,
    concurrency,
    hashes,
    loggers,
    own_clients,
    randomness,
    state_hash,
    symbolic,
)
from zabcheck.testing.kazoo.concurrency import NullStream
from zabcheck.testing.kazoo.environment import Environment, get_environment, use_environment
from zabcheck.testing.kazoo.module_state import ModuleState, is_untracked
from zabcheck.testing.kazoo.scheduler import UnexplorableCode, get_scheduler
from zabcheck.testing.kazoo.snapshots import MISSING

if TYPE_CHECKING:
    from types import FrameType


def list_assumptions() -> tuple[str, ...]:
    """Return the assumptions about the Python environment under which a check passes."""
    assumptions = (
        "clients are separate processes on one host, and process ids matter only for equality",
        "no server is in read-only mode, and atexit handlers do not run",
        "clocks never go back, and sets iterate in one order",
        "installed packages use hash() and id() only for their own tables, and struct and ctypes get neither",
        "a clock reading or random number is not compared once the client has formatted it, or a C extension parsed it",
        "UUIDs are unique; any two, and a client's first three, sort in every order, except in kazoo's recipes",
    )
    if state_hash.CAN_READ_FRAMES:  # type: ignore[attr-defined] # the flag that hashing consults
        return assumptions
    return *assumptions, "state merging is off on this Python interpreter, so polling loops cannot be checked"


def _make_forbidden_stub(message: str, remedy: str) -> Callable[..., Any]:
    """Return a replacement that raises `UnexplorableCode`, for a function that has effects outside the model."""

    def stub(*_: Any, **__: Any) -> Any:
        get_scheduler().raise_if_shut_down()
        raise UnexplorableCode(message, remedy)

    return stub


_reject_file_change = _make_forbidden_stub(
    "a file cannot be changed during a check", "keep the data in a variable or a znode, or use a stub"
)


def _open_file(file: Any, mode: str = "r", *arguments: Any, _open: Any = open, **keywords: Any) -> Any:
    if set(mode) & set("wax+") and file != os.devnull:
        _reject_file_change()
    return _open(file, mode, *arguments, **keywords)


def _open_descriptor(path: Any, flags: int, *arguments: Any, _open: Any = os.open, **keywords: Any) -> Any:
    if flags & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
        _reject_file_change()
    return _open(path, flags, *arguments, **keywords)


_IMPORT_SYSTEM: Any = importlib._bootstrap  # noqa: SLF001 - the only function that every import passes through


def _import_module(name: str, importer: Any, _find_and_load: Any = _IMPORT_SYSTEM._find_and_load) -> Any:  # noqa: SLF001
    """Import a module with the patches suspended, since it outlives the replay and must not keep a replacement."""
    modules = get_environment().modules
    if name in sys.modules and (is_untracked(name) or id(sys.modules[name]) in modules.paths):
        return _find_and_load(name, importer)
    try:
        with _installed.suspend(), modules.extend():
            module = _find_and_load(name, importer)
            if not is_untracked(name):
                modules.add_module(name, module)
            return module
    except ContractError as error:  # the client would take it for a failure of its own
        refusal = UnexplorableCode(str(error), error.remedy)
        refusal.error = error
        raise refusal from None


# (owner, attribute names, message, remedy)
_FORBIDDEN: list[tuple[Any, str, str, str]] = [
    (builtins, "input", "input() cannot be called during a check", "pass a fixed value instead"),
    (
        os,
        "_exit abort kill killpg",
        "a process cannot be ended during a check",
        "return, raise an exception, or call sys.exit()",
    ),
    *(
        (owner, name, "a socket cannot be opened during a check", "replace network I/O with a stub")
        for owner, name in ((socket.socket, "__init__"), (socket, "getaddrinfo"))
    ),
    (
        select,
        "select poll epoll",
        "I/O cannot be awaited during a check",
        "wait on an event or a queue instead",
    ),
    (
        socket,
        "gethostbyname gethostbyname_ex gethostbyaddr",
        "a host name cannot be resolved during a check",
        "use a fixed address",
    ),
    (
        subprocess.Popen,
        "__init__",
        "a subprocess cannot be started during a check",
        "replace the call with a stub",
    ),
    (
        os,
        "system fork posix_spawn execv execve",
        "a subprocess cannot be started during a check",
        "replace the call with a stub",
    ),
    (
        os,
        "putenv unsetenv chdir",
        "environment variables and the working directory cannot be changed during a check",
        "set them at import",
    ),
    *(
        (owner, "new_event_loop", "asyncio cannot be used during a check", "use threads instead")
        for owner in (asyncio, asyncio.events)
    ),
    *(
        (owner, name, "multiprocessing cannot be used during a check", "use a ThreadPoolExecutor instead")
        for owner, name in (
            (BaseContext, "get_context"),
            (DefaultContext, "get_context"),
            (BaseProcess, "start"),
        )
    ),
    (signal, "alarm pause", "signals cannot be used during a check", "use a timed wait instead"),
    (_thread, "start_new_thread", "_thread cannot be used during a check", "use threading.Thread instead"),
]

# (owner, attribute name, replacement)
_PATCHES: list[tuple[Any, str, Any]] = [
    *(
        (owner, name, _make_forbidden_stub(message, remedy))
        for owner, names, message, remedy in _FORBIDDEN
        for name in names.split()
        if hasattr(owner, name)
    ),
    *((owner, "open", _open_file) for owner in (builtins, io)),
    (tempfile, "_get_candidate_names", _reject_file_change),
    (os, "open", _open_descriptor),
    *(
        (os, name, _reject_file_change)
        for name in ("mkdir", "rmdir", "remove", "unlink", "rename", "replace", "link", "symlink", "truncate")
    ),
    (socket, "getfqdn", lambda name="": name or socket.gethostname()),
    (os, "getpid", lambda: 1000 + get_scheduler().client_number),
    # These would close the checker's standard input.
    *(
        (builtins, name, lambda code=None: sys.exit(code))
        for name in ("exit", "quit")
        if hasattr(builtins, name)
    ),
    # No signal arrives, and a client's process does not exit.
    (signal, "signal", lambda *_: signal.SIG_DFL),
    (atexit, "register", lambda function, *_, **__: function),
    (atexit, "unregister", lambda _: None),
    (sys, "stdout", NullStream()),
    (sys, "stderr", NullStream()),
    (warnings, "warn", lambda *_, **__: None),
    (_IMPORT_SYSTEM, "_find_and_load", _import_module),
    *loggers.PATCHES,
    *hashes.PATCHES,
    *clock.PATCHES,
    *symbolic.PATCHES,
    *concurrency.PATCHES,
    *randomness.PATCHES,
    *children.PATCHES,
    *own_clients.PATCHES,
]


def _set_attribute(owner: Any, name: str, value: Any) -> None:
    """Set an attribute, or delete it if ``value`` is `MISSING`, even in immutable classes of `datetime` and `re`."""
    if owner is datetime or owner is date or owner is re.Pattern:
        # Replacing the classes instead would break isinstance(), pickling and subclasses.
        gc.get_referents(vars(owner))[0][name] = value
        ctypes.pythonapi.PyType_Modified(ctypes.py_object(owner))
    elif value is MISSING:
        delattr(owner, name)
    else:
        setattr(owner, name, value)


class _InstalledPatches:
    """The values that the patches have replaced, while they are installed."""

    def __init__(self) -> None:
        self._originals: list[tuple[Any, str, Any]] = []
        self._added: list[list[tuple[Any, str, Any]]] = []

    def install(self, *added: list[tuple[Any, str, Any]]) -> None:
        self._added = []
        self._apply([*_PATCHES, *loggers.list_loguru_patches()])
        for patches in added:
            self.add(patches)

    def add(self, patches: list[tuple[Any, str, Any]]) -> None:
        """Install patches that few replays need."""
        if patches not in self._added:
            self._added.append(patches)
            self._apply(patches)

    def _apply(self, patches: list[tuple[Any, str, Any]]) -> None:
        for owner, name, replacement in patches:
            original = (
                vars(owner).get(name, MISSING) if isinstance(owner, type) else getattr(owner, name, MISSING)
            )
            self._originals.append((owner, name, original))
            _set_attribute(owner, name, replacement)

    def uninstall(self) -> None:
        try:
            while self._originals:
                _set_attribute(*self._originals[-1])
                self._originals.pop()
        finally:
            # A time or memory limit can interrupt any line, and must not leave the interpreter patched.
            while self._originals:
                with suppress(AttributeError):
                    _set_attribute(*self._originals.pop())

    @contextmanager
    def suspend(self) -> Iterator[None]:
        """Remove the patches, and stop the timer of `limit_run_time`, for the duration of the block."""
        self.uninstall()
        timer = signal.setitimer(signal.ITIMER_REAL, 0)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, *timer)
            self.install(*self._added)


_installed = _InstalledPatches()

# Maps each patched function or class to its replacement, for the names that `from` imports have bound to it.
_REPLACEMENTS = {
    getattr(owner, name): replacement.__get__(None, owner) if isinstance(owner, type) else replacement
    for owner, name, replacement in _PATCHES
    if (not isinstance(owner, type) or owner in (datetime, date))
    and not name.startswith("_")
    and callable(getattr(owner, name))
}


def _find_replacement(value: Any) -> Any:
    """Return the object that stands for ``value`` during a replay, or ``None`` if there is none."""
    kind = type(value)
    if kind in (type, FunctionType, BuiltinFunctionType) and value in _REPLACEMENTS:
        return _REPLACEMENTS[value]
    if kind in (BuiltinFunctionType, MethodType):
        owner = concurrency.replace_native_object(value.__self__)
        method = None if owner is None else getattr(owner, value.__name__, None)
        return _REPLACEMENTS.get(method, method)
    return concurrency.replace_native_object(value)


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
            "sleep or wait in every polling loop, and do not block in C extensions",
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
def apply_patches(modules: ModuleState | None = None, *, verify: bool = True) -> Iterator[None]:
    """Run the block as the current scheduler's client: with the patches, a time limit and its own module state.

    ``verify`` is passed to `ModuleState.isolate`.
    """
    modules = modules or ModuleState()
    client_attributes = set(vars(KazooClient))
    get_scheduler().start_timer = clock.start_timer
    with (
        modules.isolate(_find_replacement, verify=verify),
        use_environment(Environment(modules, _installed.add)),
        limit_run_time(),
    ):
        try:
            _installed.install()
            yield
        finally:
            _installed.uninstall()
            for name in vars(KazooClient).keys() - client_attributes:
                delattr(KazooClient, name)
