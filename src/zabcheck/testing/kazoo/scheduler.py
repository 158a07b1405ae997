"""Cooperative threads on greenlets: the checker picks the next one whenever a thread blocks or synchronizes.

`Lock`, `RLock`, `Event`, `Condition` and `Queue` replace the standard classes of the same names.
"""

from __future__ import annotations

import sys
import traceback
import uuid
from collections import deque
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from greenlet import getcurrent, greenlet

from zabcheck.checker import ContractError
from zabcheck.testing.kazoo.failures import find_expected_cause, is_swallowed_by_kazoo

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from types import FrameType

T = TypeVar("T")


# Frames in these packages are skipped when an error is attributed to a source line.
LIBRARY_PACKAGES = {"zabcheck", *sys.stdlib_module_names}


def locate_user_call(frame: FrameType | None) -> tuple[str, str]:
    """Return ``file:line`` of the innermost frame in user code, and the name of the kazoo function that it calls.

    If the stack has no user code, return the innermost frame in kazoo.
    """
    where = called = ""
    while frame is not None:
        module = frame.f_globals.get("__name__", "").partition(".")[0]
        if module not in LIBRARY_PACKAGES:
            where = where or f"{frame.f_code.co_filename}:{frame.f_lineno}"
            if module != "kazoo":
                return f"{frame.f_code.co_filename}:{frame.f_lineno}", called
            called = frame.f_code.co_qualname
        frame = frame.f_back
    return where, called


def locate_user_line(frame: FrameType | None) -> str:
    """Return ``file:line`` of the innermost frame in user code."""
    return locate_user_call(frame)[0]


def is_user_frame(frame: FrameType) -> bool:
    """Return whether a frame runs code other than that of kazoo, zabcheck and the standard library."""
    package = frame.f_globals.get("__name__", "").partition(".")[0]
    return package != "kazoo" and package not in LIBRARY_PACKAGES


def select_own_line(lines: Iterable[tuple[FrameType, int]]) -> str:
    """Return ``file:line`` of the first frame in user code, preferring code that is not an installed package."""
    installed = ""
    for frame, number in lines:
        if is_user_frame(frame):
            where = f"{frame.f_code.co_filename}:{number}"
            if "site-packages" not in where and "dist-packages" not in where:
                return where
            installed = installed or where
    return installed


def locate_own_line(frame: FrameType | None) -> str:
    """Return `select_own_line` for a stack, from the innermost frame; empty if the stack has no user code."""
    return select_own_line(traceback.walk_stack(frame)) if frame else ""


def is_called_from(frame: FrameType | None, *qualified_names: str) -> bool:
    """Return whether one of the named library functions is on the stack, with no user code above it."""
    while frame is not None and not is_user_frame(frame):
        if frame.f_code.co_qualname in qualified_names:
            return True
        frame = frame.f_back
    return False


class ReplayFinished(BaseException):
    """Raised in blocked threads to unwind them when a replay is finished."""


class UnexplorableCode(BaseException):
    """Reports client code that cannot be explored. It is not an `Exception`, which kazoo would log and swallow."""

    def __init__(self, message: str, remedy: str, frame: FrameType | None = None, where: str = "") -> None:
        super().__init__(message)
        where = where or locate_user_line(frame or sys._getframe(1))  # noqa: SLF001 - documented, despite the underscore
        self.error = ContractError(message, where=where or get_scheduler().default_location, remedy=remedy)
        get_scheduler().fatal_error = self  # raised again by the scheduler, even if client code catches it


class ChoiceNeeded(BaseException):
    """Ends a replay at a call of `Scheduler.choose` for which it has no answer."""

    def __init__(self, options: tuple[str, ...], subject: str, settings: tuple[int, ...] = ()) -> None:
        super().__init__()
        self.options = options
        self.subject = subject
        self.settings = settings


class StateHashable:
    """A harness object that tells `hash_state` which of its attributes to include."""

    def list_state(self) -> list[Any]:
        """Return the objects on which the client's future behaviour depends."""
        raise NotImplementedError


class CooperativeThread(StateHashable):
    """A thread that runs on a greenlet, with the condition on which it is blocked."""

    def __init__(self, name: str, run: Callable[[], object], parent: greenlet) -> None:
        self.name = name
        self.greenlet = greenlet(run, parent)
        self.wake_condition: Callable[[], object] = lambda: True
        self.has_timeout = False
        self.timed_out = False
        self.daemon = True
        self.run_count = 0
        self.is_sleeping = False
        # The exception that the thread was handling when it blocked. No frame refers to it.
        self.handled_error: BaseException | None = None

    def list_state(self) -> list[Any]:
        waiting = [self.wake_condition, self.has_timeout, self.timed_out, self.handled_error]
        return [self.name, self.daemon, *waiting, self.greenlet]

    def join(self, timeout: float | None = None) -> None:
        if self.greenlet is getcurrent():
            raise RuntimeError("cannot join current thread")
        get_scheduler().wait(lambda: self.greenlet.dead, timeout)

    def is_alive(self) -> bool:
        return not self.greenlet.dead


@dataclass(frozen=True, eq=False)
class Submission:
    """The thread that submitted a request, or ``None`` for a state listener, and the line of user code."""

    thread: CooperativeThread | None
    run_count: int
    where: str

    @property
    def is_latest_action(self) -> bool:
        """True if the thread has not run again, so that it could still be about to submit the request."""
        return bool(self.thread and self.thread.greenlet and self.thread.run_count == self.run_count)


def _start_untracked_timer(seconds: float) -> tuple[float, Callable[[], object]]:
    return seconds, lambda: None


class Scheduler(StateHashable):
    """The cooperative threads of one client in one replay, and the client's deterministic UUID source."""

    def __init__(self, client: int) -> None:
        self.threads: list[CooperativeThread] = []
        self.client_number = client
        self.uuid_count = 0
        self._hub = getcurrent()
        self._current: CooperativeThread | None = None
        # Aborts the whole check, even if client code catches it.
        self.fatal_error: BaseException | None = None
        # Fails the client: an assertion error in a callback, or an exception that ended a user's thread.
        self.user_error: BaseException | None = None
        # ``file:line`` for an error that is raised while no user code is on the stack.
        self.default_location = ""
        self._shutdown_count = 0
        self._has_skipped_backoff = False
        # A virtual clock's hook: maps a timeout to its length in seconds and a function to call if it expires.
        self.start_timer: Callable[[Any], tuple[float, Callable[[], object]]] = _start_untracked_timer
        # Per-replay objects of other modules. They are part of the state.
        self.extensions: dict[str, Any] = {}
        # Returns the index of the next recorded choice, or None if the replay has used all its answers.
        self.read_choice: Callable[[], int | None] = lambda: 0

    def spawn(self, function: Callable[..., object], *arguments: Any, **keywords: Any) -> CooperativeThread:
        """Create a runnable thread for ``function``. As in Python, an exception ends only that thread."""

        def run() -> None:
            try:
                function(*arguments, **keywords)
            except (ReplayFinished, SystemExit):  # in Python, SystemExit silently ends a thread
                pass
            except Exception as error:  # noqa: BLE001 - Python would print it
                self.on_uncaught_error(error)
            except BaseException as failure:  # noqa: BLE001 - raised again in switch_to()
                self.fatal_error = failure

        self.threads = self.list_live()
        used_names = {thread.name for thread in self.threads}
        name = next(name for n in count(1) if (name := f"thread {n}") not in used_names)
        self.threads.append(thread := CooperativeThread(name, run, self._hub))
        if is_user_frame(sys._getframe(1)):  # noqa: SLF001 - the caller
            offer_switch()
        return thread

    def on_uncaught_error(self, error: BaseException) -> None:
        """Fail the client for an exception that ends a thread or callback, unless a fault explains it."""
        if self.user_error is None and find_expected_cause(error) is None:
            self.user_error = error

    def on_swallowed_error(self, error: BaseException | None) -> None:
        """Handle a logged exception. One that the client's own code has caught counts only if it is an assertion."""
        if error is not None and (isinstance(error, AssertionError) or is_swallowed_by_kazoo(error)):
            self.on_uncaught_error(error)

    def record_submission(self) -> Submission:
        """Return the origin of the request that the calling thread submits."""
        thread = self._current
        return Submission(thread, thread.run_count if thread else 0, locate_own_line(sys._getframe(1)))  # noqa: SLF001 - the caller

    def list_state(self) -> list[Any]:
        return [self.uuid_count, self.extensions, *self.list_live()]

    @property
    def current(self) -> CooperativeThread | None:
        """The running thread, or ``None`` while a state listener runs."""
        return self._current

    def list_live(self) -> list[CooperativeThread]:
        """Return the threads that have not ended."""
        return [thread for thread in self.threads if not thread.greenlet.dead]

    def list_runnable(self) -> list[CooperativeThread]:
        """Return the live threads whose wake condition is true or whose timeout has expired."""
        return [thread for thread in self.list_live() if thread.timed_out or thread.wake_condition()]

    def switch_to(self, thread: CooperativeThread) -> None:
        """Run ``thread`` until it blocks or ends."""
        self._current = thread
        thread.run_count += 1
        self._has_skipped_backoff = False
        thread.greenlet.switch()
        self._current = None
        if self.fatal_error is not None:
            raise self.fatal_error

    def wait(self, until: Callable[[], object], timeout: float | None = None) -> bool:
        """Block the current thread until ``until()`` is true; return false if the wait timed out."""
        self.raise_if_shut_down()
        if until():
            return True
        on_expiry = None
        if timeout is not None:
            timeout, on_expiry = self.start_timer(timeout)
            if timeout <= 0:
                return False
        thread = self._current
        if thread is None:
            raise UnexplorableCode(
                "a connection state listener blocks, which would block kazoo's connection thread",
                "start a thread from the listener, and block there",
            )
        return self._block(thread, until, on_expiry)

    def _block(
        self, thread: CooperativeThread, until: Callable[[], object], on_expiry: Callable[[], object] | None
    ) -> bool:
        """Suspend ``thread``, with a timeout if ``on_expiry`` is given; return false if the wait timed out."""
        thread.wake_condition, thread.has_timeout = until, on_expiry is not None
        thread.handled_error = sys.exception()
        self._hub.switch()
        timed_out = thread.timed_out
        thread.has_timeout = thread.timed_out = thread.is_sleeping = False
        self.raise_if_shut_down()
        if timed_out and on_expiry:
            on_expiry()
        return not timed_out

    def preempt(self) -> None:
        """Let the checker run another thread first, if one is runnable."""
        thread = self._current
        if thread is None or thread.greenlet is not getcurrent() or self.is_shut_down:
            return
        if any(other is not thread and other.wake_condition() for other in self.list_live()):
            self._block(thread, lambda: True, None)

    def choose(self, options: Sequence[T], subject: str = "") -> T:
        """Return one of ``options``; the checker explores each. Their order must be deterministic.

        With a ``subject``, traces show it, followed by the chosen option.
        """
        self.raise_if_shut_down()
        index = self.read_choice() if len(options) > 1 else 0
        if index is not None:
            return options[index]
        return self._end_replay(
            ChoiceNeeded(tuple(map(str, options if subject else range(len(options)))), subject)
        )

    def choose_setting(self, subject: str, options: dict[int, str]) -> int:
        """Return a property of the ensemble, which is the same for all clients. ``subject`` identifies it.

        The first client to ask chooses a key of its ``options``. Traces show that key's text, unless it is empty.
        """
        self.raise_if_shut_down()
        if subject not in self.extensions:
            value = self.read_choice()
            if value is None:
                self._end_replay(ChoiceNeeded(tuple(options.values()), subject, tuple(options)))
            self.extensions[subject] = value
        return int(self.extensions[subject])

    def _end_replay(self, needed: ChoiceNeeded) -> NoReturn:
        if getcurrent() is not self._hub:
            # Raising in the thread would run the client's exception handlers.
            self.fatal_error = needed
            self._hub.switch()
            self.raise_if_shut_down()
        raise needed

    def sleep(self, seconds: float) -> None:
        """Block the current thread until the checker wakes it. Anything can happen meanwhile, whatever the duration."""
        self.raise_if_shut_down()
        seconds, on_expiry = self.start_timer(seconds)
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        thread = self._current
        if thread is None:
            on_expiry()
        elif not self._has_skipped_backoff and is_called_from(sys._getframe(), "KazooRetry.__call__"):  # noqa: SLF001
            # The model can already pause a thread before it handles an error and before it submits a request, so a
            # backoff between the two adds only states. A second one blocks, since the retry may be polling a flag.
            self._has_skipped_backoff = True
            on_expiry()
        else:
            thread.is_sleeping = True
            self._block(thread, bool, on_expiry)

    @property
    def is_shut_down(self) -> bool:
        """True once the replay is finished."""
        return bool(self._shutdown_count)

    def raise_if_shut_down(self) -> None:
        """Raise `ReplayFinished` if the replay is finished."""
        if self._shutdown_count:
            self._shutdown_count += 1
            # The thread catches every exception and retries forever, so abandon it.
            if self._shutdown_count > 100 * len(self.threads):
                self._hub.switch()
            raise ReplayFinished

    def shut_down(self) -> None:
        """Unwind the threads that are still blocked."""
        self._shutdown_count = 1
        for thread in self.threads:
            if thread.greenlet:
                thread.greenlet.throw(ReplayFinished)
                if thread.greenlet:
                    _UNKILLABLE_THREADS.append(thread)

    def generate_uuid(self) -> uuid.UUID:
        """Return a deterministic UUID that is unique across clients, in place of a random one."""
        self.uuid_count += 1
        return DeterministicUUID(int=self.client_number << 64 | self.uuid_count)


class DeterministicUUID(uuid.UUID):
    """A UUID whose ``hex`` is short and names its client: ``c1``, ``c1x2``."""

    @property
    def hex(self) -> str:
        """The client's name, followed by the UUID's sequence number unless it is the first."""
        number = self.int % 2**64
        return f"c{self.int >> 64}" + f"x{number}" * (number > 1)


# Threads that swallowed `ReplayFinished`. They are kept alive, since finalizing a greenlet would run it again.
_UNKILLABLE_THREADS: list[CooperativeThread] = []

_scheduler_stack: list[Scheduler] = []


def get_scheduler() -> Scheduler:
    """Return the scheduler of the client that is being replayed."""
    return _scheduler_stack[-1]


@contextmanager
def use_scheduler(scheduler: Scheduler) -> Iterator[None]:
    """Make ``scheduler`` the current one for the duration of the block."""
    _scheduler_stack.append(scheduler)
    try:
        yield
    finally:
        _scheduler_stack.pop()


def offer_switch() -> None:
    """Preempt the current thread if user code has just started a thread, released a lock or signaled.

    kazoo's own synchronization is not preempted, except in ``rawlink()``: that would multiply the states of every call.
    Neither is that of `concurrent.futures`, which locks in the order of ``id()``.
    """
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001 - the caller
    while frame is not None and not is_user_frame(frame):
        name = frame.f_code.co_qualname
        is_atomic = frame.f_globals.get("__name__", "").startswith(("kazoo.", "concurrent."))
        if name == "Condition.wait" or (is_atomic and name != "AsyncResult.rawlink"):
            return
        frame = frame.f_back
    if frame is not None and _scheduler_stack:
        get_scheduler().preempt()


class Lock:
    """A cooperative `threading.Lock`."""

    def __init__(self) -> None:
        self._held = False

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002 - as Python's
        if not get_scheduler().wait(
            lambda: not self._held, (None if timeout == -1 else timeout) if blocking else 0
        ):
            return False
        self._held = True
        return True

    def release(self) -> None:
        if not self._held:
            raise RuntimeError("release unlocked lock")
        self._held = False
        offer_switch()

    def locked(self) -> bool:
        return self._held

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()


class RLock(Lock):
    """A cooperative `threading.RLock`."""

    def __init__(self) -> None:
        super().__init__()
        self._owner: greenlet | None = None
        self._count = 0

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002 - as Python's
        if self._owner is not getcurrent():
            if not super().acquire(blocking, timeout):
                return False
            self._owner = getcurrent()
        self._count += 1
        return True

    def release(self) -> None:
        if self._owner is not getcurrent():
            raise RuntimeError("cannot release un-acquired lock")
        self._count -= 1
        if not self._count:
            self._owner = None
            super().release()


class _Waiter:
    """A thread's entry in the wait queue of an event or condition."""

    def __init__(self) -> None:
        self.is_woken = False

    def poll(self) -> bool:
        return self.is_woken

    def wait(self, queue: list[_Waiter], timeout: float | None) -> bool:
        """Block until woken; after a timeout, leave ``queue``."""
        if not get_scheduler().wait(self.poll, timeout):
            queue.remove(self)
        return self.is_woken


class Event:
    """A cooperative `threading.Event`."""

    def __init__(self) -> None:
        self._set = False
        self._waiting: list[_Waiter] = []

    def is_set(self) -> bool:
        return self._set

    isSet = is_set  # noqa: N815 - the deprecated alias, which older kazoo releases call

    def set(self) -> None:
        self._set = True
        while self._waiting:
            self._waiting.pop().is_woken = True
        offer_switch()

    def clear(self) -> None:
        self._set = False

    def wait(self, timeout: float | None = None) -> bool:
        """Block until the event is set, even if it is cleared again before this thread runs."""
        get_scheduler().raise_if_shut_down()
        if self._set:
            return True
        self._waiting.append(waiter := _Waiter())
        return waiter.wait(self._waiting, timeout)


class Condition:
    """A cooperative `threading.Condition`."""

    def __init__(self, lock: Any = None) -> None:
        self._lock = lock or RLock()
        self.acquire, self.release = self._lock.acquire, self._lock.release
        self._waiting: list[_Waiter] = []

    def __enter__(self) -> bool:
        return bool(self.acquire())

    def __exit__(self, *_: object) -> None:
        self.release()

    def wait(self, timeout: float | None = None) -> bool:
        """Release the lock, block until notified, and acquire the lock again."""
        self._waiting.append(waiter := _Waiter())
        depth = self._lock._count if isinstance(self._lock, RLock) else 1  # noqa: SLF001 - as Python's
        for _ in range(depth):
            self.release()
        try:
            return waiter.wait(self._waiting, timeout)
        finally:
            for _ in range(depth):
                self.acquire()

    def wait_for(self, predicate: Callable[[], Any], timeout: float | None = None) -> Any:
        while not (result := predicate()) and self.wait(timeout):
            pass
        return result or predicate()

    def notify(self, n: int = 1) -> None:
        for _ in range(min(n, len(self._waiting))):
            self._waiting.pop(0).is_woken = True

    def notify_all(self) -> None:
        self.notify(len(self._waiting))


class Queue:
    """The subset of `queue.Queue` that kazoo's handler uses, on the cooperative scheduler."""

    def __init__(self) -> None:
        self._items: deque[Any] = deque()

    def has_items(self) -> bool:
        return bool(self._items)

    def qsize(self) -> int:
        return len(self._items)

    def empty(self) -> bool:
        return not self._items

    def put(self, item: Any) -> None:
        self._items.append(item)

    def get(self) -> Any:
        """Block until an item is available, then remove and return the oldest."""
        get_scheduler().wait(self.has_items)
        return self._items.popleft()

    def task_done(self) -> None:
        """Do nothing: no caller joins the queue."""
