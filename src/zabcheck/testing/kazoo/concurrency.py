"""The standard library's queues, pools and thread-local data on the cooperative scheduler.

`queue.Queue`, `Semaphore`, `Barrier`, `Timer` and `Future` are written in terms of locks and conditions, so they run
unchanged once those and their clock are replaced.
"""

import io
import itertools
import queue
import random
import sys
import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, NoReturn

from greenlet import getcurrent

from zabcheck.testing.kazoo.environment import get_environment
from zabcheck.testing.kazoo.scheduler import UnexplorableCode, get_scheduler, offer_switch
from zabcheck.testing.kazoo.synchronization import Condition, Event, Lock, RLock

if TYPE_CHECKING:
    from types import FrameType

_NATIVE_LOCK, _NATIVE_RLOCK = type(threading.Lock()), type(threading.RLock())
_NATIVE_CONDITION, _NATIVE_EVENT, _NATIVE_LOCAL = threading.Condition, threading.Event, threading.local
_NATIVE_SIMPLE_QUEUE = queue.SimpleQueue

# C modules whose objects have state that a snapshot cannot see.
_STATEFUL_MODULES = ("_io", "_socket", "array", "mmap", "sqlite3", "_hashlib")


class NullStream(io.TextIOBase):
    """A stream that discards clients' output, which would be repeated in every replay."""

    def write(self, text: str) -> int:
        return len(text)


class ThreadLocal:
    """A cooperative `threading.local`. Each greenlet holds its own attributes."""

    def __getattr__(self, name: str) -> Any:
        try:
            return _get_local_data(self)[name]
        except KeyError:
            raise AttributeError(name) from None

    def __setattr__(self, name: str, value: Any) -> None:
        _get_local_data(self)[name] = value

    def __delattr__(self, name: str) -> None:
        getattr(self, name)
        del _get_local_data(self)[name]


def _get_thread_attributes() -> dict[str, Any]:
    """Return a dictionary that belongs to the current thread and is part of the state."""
    environment = get_environment()
    return environment.hub_attributes if getcurrent() is environment.hub else vars(getcurrent())


def _get_local_data(local: ThreadLocal) -> Any:
    return _get_thread_attributes().setdefault("local_data", {}).setdefault(local, {})


def _get_ident(runner: Any = None) -> int:
    """Replace `threading.get_ident`: give a greenlet the lowest number that no other live thread has."""
    used = {vars(thread.greenlet).get("ident") for thread in get_scheduler().list_live()}
    attributes = _get_thread_attributes() if runner is None else vars(runner)
    return int(attributes.setdefault("ident", next(n for n in itertools.count(1) if n not in used)))


def _get_thread_ident(thread: Any) -> int | None:
    if hasattr(thread, "greenlet"):
        return _get_ident(thread.greenlet.greenlet)
    return _get_ident() if _get_thread_attributes().get("thread") is thread else None


def _get_current_thread() -> Any:
    """Replace `threading.current_thread`: return the `Thread` whose ``run`` is on the stack, or else a stand-in."""
    attributes = _get_thread_attributes()
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001 - documented
    is_daemon = False
    while frame and "thread" not in attributes:
        is_daemon |= frame.f_globals.get("__name__") == "kazoo.handlers.threading"
        if frame.f_code.co_name == "run" and isinstance(frame.f_locals.get("self"), threading.Thread):
            attributes["thread"] = frame.f_locals["self"]
        frame = frame.f_back
    if "thread" not in attributes:
        attributes["thread"] = threading.Thread(name=f"Thread-{_get_ident()}", daemon=is_daemon)
    return attributes["thread"]


def _start_thread(thread: Any) -> None:
    if hasattr(thread, "greenlet"):
        raise RuntimeError("threads can only be started once")
    thread.greenlet = get_scheduler().spawn(thread.run)
    thread.greenlet.daemon = thread.daemon
    offer_switch()


def _join_thread(thread: Any, timeout: float | None = None) -> None:
    if not hasattr(thread, "greenlet"):
        raise RuntimeError("cannot join thread before it is started")
    thread.greenlet.join(timeout)


def _init_future(future: Any, _init: Any = Future.__init__) -> None:
    _init(future)
    environment = get_environment()
    environment.future_count += 1
    future.sequence_number = environment.future_count


def _init_pool(
    pool: Any,
    max_workers: int | None = None,
    thread_name_prefix: str = "",  # noqa: ARG001 - as Python's
    initializer: Callable[..., object] | None = None,
    initargs: tuple[Any, ...] = (),
) -> None:
    if max_workers is not None and max_workers <= 0:
        raise ValueError("max_workers must be greater than 0")
    # The default depends on the machine, and is at most 32.
    vars(pool).update(_max_workers=max_workers or 32, _initializer=initializer, _initargs=initargs)
    pool._shutdown = False  # noqa: SLF001


class _PoolState:
    """The queued calls and the number of workers of a pool. An idle worker ends, so it never blocks the client."""

    def __init__(self) -> None:
        self.calls: deque[tuple[Future[Any], Any, Any, Any]] = deque()
        self.workers = 0
        self.is_cancelled = False

    def is_idle(self) -> bool:
        return not self.workers


def _get_pool_state(pool: Any) -> Any:
    # Created on demand, because the pool itself may have been created at import.
    return vars(pool).setdefault("cooperative_state", _PoolState())


def _submit(pool: Any, function: Any, /, *arguments: Any, **keywords: Any) -> Future[Any]:
    if pool._shutdown:  # noqa: SLF001
        raise RuntimeError("cannot schedule new futures after shutdown")
    state = _get_pool_state(pool)
    future: Future[Any] = Future()
    call = future, function, arguments, keywords
    if state.workers < pool._max_workers:  # noqa: SLF001
        # Each new worker has its own first call, so that the calls can start in any order.
        state.workers += 1
        threading.Thread(target=_run_worker, args=(pool, state, call), daemon=False).start()
    else:
        state.calls.append(call)
    return future


def _run_worker(pool: Any, state: _PoolState, call: Any) -> None:
    if getattr(pool, "_initializer", None):
        pool._initializer(*pool._initargs)  # noqa: SLF001
    while call:
        future, function, arguments, keywords = call
        if state.is_cancelled:
            future.cancel()
        if future.set_running_or_notify_cancel():
            try:
                result = function(*arguments, **keywords)
            except (Exception, SystemExit) as error:  # noqa: BLE001 - raised again by result()
                future.set_exception(error)
            else:
                future.set_result(result)
        call = state.calls and state.calls.popleft()
    state.workers -= 1


def _shut_down_pool(pool: Any, wait: bool = True, *, cancel_futures: bool = False) -> None:  # noqa: FBT001, FBT002
    pool._shutdown = True  # noqa: SLF001
    state = _get_pool_state(pool)
    state.is_cancelled |= cancel_futures
    while cancel_futures and state.calls:
        state.calls.popleft()[0].cancel()
    if wait:
        get_scheduler().wait(state.is_idle)


class _Counter:
    """An `itertools.count` whose position can be hashed and restored."""

    def __init__(self, value: Any, step: Any) -> None:
        self.value, self.step = value, step

    def __iter__(self) -> _Counter:
        return self

    def __next__(self) -> Any:
        self.value += self.step
        return self.value - self.step


class _SharedObject:
    """Stands for an object that was created before the check, and whose state cannot be restored."""

    def __init__(self, description: str) -> None:
        self._description = description

    def _reject(self, *_: object) -> NoReturn:
        raise UnexplorableCode(
            f"{self._description} that was created outside the client function cannot be used",
            "create it inside the function, or replace it with a stub",
        )

    __iter__ = __next__ = __getitem__ = __setitem__ = __enter__ = __exit__ = _reject

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        return self._reject


def replace_native_object(value: Any) -> Any:
    """Return a cooperative, restorable equivalent of an object that was created before the check, or ``None``."""
    kind = type(value)
    if kind in (_NATIVE_LOCK, _NATIVE_RLOCK):
        return _replace_lock(value)
    if kind is _NATIVE_CONDITION:
        return Condition(_replace_lock(value._lock))  # noqa: SLF001
    if kind is _NATIVE_EVENT:
        event = Event()
        event._set = value.is_set()  # noqa: SLF001 - set() needs a running thread
        return event
    if kind is _NATIVE_LOCAL:
        return ThreadLocal()
    if kind is _NATIVE_SIMPLE_QUEUE and value.empty():
        return queue._PySimpleQueue()  # type: ignore[attr-defined] # noqa: SLF001
    if kind in (random.Random, random.SystemRandom):
        return random  # its seed is unknown
    if kind is itertools.count:
        start, _, step = repr(value).removeprefix("count(").removesuffix(")").partition(",")
        return _Counter(*(float(text) if "." in text else int(text) for text in (start, step or "1")))
    if any(value is stream for stream in (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__)):
        return NullStream()
    if issubclass(kind, _NATIVE_LOCAL) or any(base.__module__ in _STATEFUL_MODULES for base in kind.__mro__):
        return _SharedObject(f"an instance of {kind.__name__}")
    if kind.__module__ in ("builtins", "itertools") and hasattr(kind, "__next__"):
        return _SharedObject("an iterator")
    return None


# id(native lock) -> (native lock, replacement). A condition and its owner must get the same replacement.
_locks: dict[int, tuple[Any, Lock]] = {}


def _replace_lock(native: Any) -> Lock:
    if id(native) not in _locks:
        lock = Lock() if type(native) is _NATIVE_LOCK else RLock()
        lock._held = type(native) is _NATIVE_LOCK and native.locked()  # noqa: SLF001 - acquire() needs a thread
        _locks[id(native)] = native, lock
    return _locks[id(native)][1]


PATCHES: list[tuple[Any, str, Any]] = [
    (threading, "Lock", Lock),
    (threading, "RLock", RLock),
    (threading, "Condition", Condition),
    (threading, "Event", Event),
    (threading.Thread, "start", _start_thread),
    (threading.Thread, "join", _join_thread),
    (threading.Thread, "is_alive", lambda thread: hasattr(thread, "greenlet") and thread.greenlet.is_alive()),
    (threading.Thread, "ident", property(_get_thread_ident)),
    (threading, "local", ThreadLocal),
    (threading, "get_ident", _get_ident),
    (threading, "current_thread", _get_current_thread),
    # The default name of a thread comes from a counter that all replays would share.
    (threading, "_counter", lambda: 1),
    (queue, "SimpleQueue", queue._PySimpleQueue),  # type: ignore[attr-defined] # noqa: SLF001
    (Future, "__init__", _init_future),
    (Future, "__hash__", lambda future: vars(future).get("sequence_number", 0)),
    (ThreadPoolExecutor, "__init__", _init_pool),
    (ThreadPoolExecutor, "submit", _submit),
    (ThreadPoolExecutor, "shutdown", _shut_down_pool),
]
