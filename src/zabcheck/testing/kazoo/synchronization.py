"""Replacements for the standard locks, events, conditions and queues, which block on the cooperative scheduler."""

from collections import deque
from collections.abc import Callable
from typing import Any

from greenlet import getcurrent, greenlet

from zabcheck.testing.kazoo.scheduler import get_scheduler, offer_switch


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
