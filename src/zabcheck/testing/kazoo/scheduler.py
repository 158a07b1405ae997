"""Threads that take turns: one goes on until it has to wait, and then the checker says which is next.

The classes stand for those of `threading`, with the same names and methods.
"""

from __future__ import annotations

import sys
import uuid
from collections import deque
from contextlib import contextmanager
from itertools import count
from typing import TYPE_CHECKING, Any

from greenlet import getcurrent, greenlet

from zabcheck.checker import ContractError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType


LIBRARY_PACKAGES = {"zabcheck", *sys.stdlib_module_names}
"""Packages whose lines are never at fault."""


def locate_user_call(frame: FrameType | None) -> tuple[str, str]:
    """``file:line`` of the innermost call in a user's file, and the function of kazoo that is called there.

    Without a user's file it is the innermost call in kazoo.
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
    """``file:line`` of what is at fault in a user's code."""
    return locate_user_call(frame)[0]


class Over(BaseException):
    """The run has been looked at, and what still waits in it is cleared away."""


class Refused(BaseException):
    """Code that cannot be explored; not an `Exception`, which kazoo would log and forget."""

    def __init__(self, what: str, remedy: str, frame: FrameType | None = None, where: str = "") -> None:
        super().__init__(what)
        where = where or locate_user_line(frame or sys._getframe(1))  # noqa: SLF001 - the stack is what there is
        self.error = ContractError(what, where=where, remedy=remedy)
        get_scheduler().fatal_error = self  # whoever may catch it


class StateHashable:
    """An object of ours that says by itself what a client goes on with."""

    def list_state(self) -> list[Any]:
        """The part of a thread that its future depends on."""
        raise NotImplementedError


class CooperativeThread(StateHashable):
    """A thread, with what it waits for."""

    def __init__(self, name: str, run: Callable[[], object], parent: greenlet) -> None:
        self.name = name
        self.greenlet = greenlet(run, parent)
        self.wake_condition: Callable[[], object] = lambda: True
        """true when it can go on"""
        self.has_timeout = False
        """it waits no longer than some time"""
        self.timed_out = False
        """that time is over"""

    def list_state(self) -> list[Any]:
        """Its name, and where it waits for what."""
        return [self.name, self.wake_condition, self.has_timeout, self.greenlet]

    def join(self, timeout: float | None = None) -> None:
        """Wait for its end."""
        get_scheduler().wait(lambda: self.greenlet.dead, timeout)

    def is_alive(self) -> bool:
        """True before its end."""
        return not self.greenlet.dead


class Scheduler(StateHashable):
    """The threads of one client in one run of its code, and its random names."""

    def __init__(self, client: int) -> None:
        self.threads: list[CooperativeThread] = []
        self.client_number = client
        self.uuid_count = 0
        self._hub = getcurrent()
        self._current: CooperativeThread | None = None
        self.fatal_error: BaseException | None = None
        """the error that ends the run, whoever may catch it"""
        self.user_error: BaseException | None = None
        """an assertion that failed in a callback, or what ended a thread of the user's"""
        self._shutdown_count = 0

    def spawn(self, function: Callable[..., object], *arguments: Any, **named: Any) -> CooperativeThread:
        """A thread that runs ``function`` when its turn comes; an exception ends it, as in Python."""

        def run() -> None:
            try:
                function(*arguments, **named)
            except Over:
                pass
            except Exception as error:  # noqa: BLE001 - Python would print it
                self.on_swallowed_error(error)
            except BaseException as failure:  # noqa: BLE001 - raised again in `go_on`
                self.fatal_error = failure

        self.threads = self.list_live()
        taken = {thread.name for thread in self.threads}
        name = next(name for n in count(1) if (name := f"thread {n}") not in taken)
        self.threads.append(thread := CooperativeThread(name, run, self._hub))
        return thread

    def on_swallowed_error(self, error: BaseException | None) -> None:
        """An error that is printed or logged, and forgotten; but not if it is what the user claims."""
        if isinstance(error, AssertionError):
            self.user_error = self.user_error or error

    def list_state(self) -> list[Any]:
        """The threads, and how many names there were."""
        return [self.uuid_count, *self.list_live()]

    def list_live(self) -> list[CooperativeThread]:
        """The threads that have not ended."""
        return [thread for thread in self.threads if not thread.greenlet.dead]

    def list_runnable(self) -> list[CooperativeThread]:
        """The threads that can go on."""
        return [thread for thread in self.list_live() if thread.timed_out or thread.wake_condition()]

    def switch_to(self, thread: CooperativeThread) -> None:
        """Let a thread run until it waits or ends."""
        self._current = thread
        thread.greenlet.switch()
        self._current = None
        if self.fatal_error is not None:
            raise self.fatal_error

    def wait(self, until: Callable[[], object], timeout: float | None = None) -> bool:
        """Let others run until ``until()`` is true; false if the time was up before."""
        self.raise_if_shut_down()
        if until():
            return True
        if timeout == 0:
            return False
        thread = self._current
        if thread is None:
            raise Refused("a listener waits, and the connection with it", "start a thread in the listener")
        thread.wake_condition, thread.has_timeout = until, timeout is not None and timeout > 0
        self._hub.switch()
        thread.has_timeout = thread.timed_out = False
        self.raise_if_shut_down()
        return bool(until())

    def yield_control(self) -> None:
        """Let others run that can, before or after what comes next: a sleep of unknown length."""
        self.raise_if_shut_down()
        thread = self._current
        if thread is not None and len(self.list_runnable()) > 1:
            thread.wake_condition = lambda: True
            self._hub.switch()
            self.raise_if_shut_down()

    def raise_if_shut_down(self) -> None:
        """Raise `Over` in what is left when the run has been looked at."""
        if self._shutdown_count:
            self._shutdown_count += 1
            if self._shutdown_count > 100 * len(
                self.threads
            ):  # it catches everything, and tries again for ever
                self._hub.switch()
            raise Over

    def shut_down(self) -> None:
        """End the threads that still wait."""
        self._shutdown_count = 1
        for thread in self.threads:
            if thread.greenlet:
                thread.greenlet.throw(Over)
                if thread.greenlet:
                    _UNKILLABLE_THREADS.append(thread)

    def generate_uuid(self) -> uuid.UUID:
        """A name that nobody else has, in place of a random one."""
        self.uuid_count += 1
        return DeterministicUUID(int=self.client_number << 64 | self.uuid_count)


class DeterministicUUID(uuid.UUID):
    """A UUID whose ``hex`` is short and says whose it is: ``c1``, ``c1x2``."""

    @property
    def hex(self) -> str:
        """The client, and which of its names this is."""
        number = self.int % 2**64
        return f"c{self.int >> 64}" + f"x{number}" * (number > 1)


_UNKILLABLE_THREADS: list[CooperativeThread] = []
"""Threads that did not end; forgotten, they would run again."""

_scheduler_stack: list[Scheduler] = []
"""The threads of the client whose code runs, while one does."""


def get_scheduler() -> Scheduler:
    """The threads of the client whose code runs."""
    return _scheduler_stack[-1]


@contextmanager
def use_scheduler(scheduler: Scheduler) -> Iterator[None]:
    """Let a client's code find its threads."""
    _scheduler_stack.append(scheduler)
    try:
        yield
    finally:
        _scheduler_stack.pop()


class Lock:
    """`threading.Lock`."""

    def __init__(self) -> None:
        self._held = False

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002 - as Python's
        """Take it, when nobody has it."""
        if not get_scheduler().wait(lambda: not self._held, timeout if blocking else 0):
            return False
        self._held = True
        return True

    def release(self) -> None:
        """Give it back."""
        if not self._held:
            raise RuntimeError("release unlocked lock")
        self._held = False

    def locked(self) -> bool:
        """True if somebody has it."""
        return self._held

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()


class RLock(Lock):
    """`threading.RLock`."""

    def __init__(self) -> None:
        super().__init__()
        self._owner: greenlet | None = None
        self._count = 0

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002 - as Python's
        """Take it, when nobody else has it."""
        if self._owner is not getcurrent():
            if not super().acquire(blocking, timeout):
                return False
            self._owner = getcurrent()
        self._count += 1
        return True

    def release(self) -> None:
        """Give it back as often as it was taken."""
        if self._owner is not getcurrent():
            raise RuntimeError("cannot release un-acquired lock")
        self._count -= 1
        if not self._count:
            self._owner = None
            super().release()


class Event:
    """`threading.Event`."""

    def __init__(self) -> None:
        self._set = False

    def is_set(self) -> bool:
        """True between `set` and `clear`."""
        return self._set

    isSet = is_set  # noqa: N815 - the name that it had first, and has in older releases of kazoo

    def set(self) -> None:
        """Wake everybody who waits."""
        self._set = True

    def clear(self) -> None:
        """Let those wait who come from now on."""
        self._set = False

    def wait(self, timeout: float | None = None) -> bool:
        """Wait until it is set."""
        return get_scheduler().wait(self.is_set, timeout)


class Condition:
    """`threading.Condition`."""

    def __init__(self, lock: Any = None) -> None:
        self._lock = lock or RLock()
        self.acquire, self.release = self._lock.acquire, self._lock.release
        self._waiting: deque[Event] = deque()

    def __enter__(self) -> bool:
        return bool(self.acquire())

    def __exit__(self, *_: object) -> None:
        self.release()

    def wait(self, timeout: float | None = None) -> bool:
        """Give the lock back, wait to be notified, and take it again."""
        self._waiting.append(woken := Event())
        self.release()
        try:
            return woken.wait(timeout)
        finally:
            self.acquire()

    def wait_for(self, predicate: Callable[[], Any], timeout: float | None = None) -> Any:
        """Wait until ``predicate()`` is true."""
        while not (found := predicate()) and self.wait(timeout):
            pass
        return found or predicate()

    def notify(self, n: int = 1) -> None:
        """Wake the first ``n`` that wait."""
        for _ in range(min(n, len(self._waiting))):
            self._waiting.popleft().set()

    def notify_all(self) -> None:
        """Wake everybody who waits."""
        self.notify(len(self._waiting))


class Queue:
    """As much of `queue.Queue` as kazoo's handler needs."""

    def __init__(self) -> None:
        self._items: deque[Any] = deque()

    def has_items(self) -> bool:
        """True if there is an item."""
        return bool(self._items)

    def put(self, item: Any) -> None:
        """Append an item."""
        self._items.append(item)

    def get(self) -> Any:
        """Take the first item, when there is one."""
        get_scheduler().wait(self.has_items)
        return self._items.popleft()

    def task_done(self) -> None:
        """Nobody waits for that."""
