"""The CPU and memory budget that a gate's concurrent checks share."""

import threading
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.available_memory import read_available_memory

if TYPE_CHECKING:
    from zabcheck.gate.matrix import GateCheck

MIN_CHECK_MEMORY = 128 << 20  # bytes that a check needs to start


@dataclass(frozen=True)
class ResourceAllocation:
    """A number of worker threads and bytes of memory."""

    workers: int
    memory: int


class ResourcePool:
    """A thread-safe budget of workers and memory. Workers are capped so that each has `MIN_CHECK_MEMORY`."""

    def __init__(self, jobs: int, memory: int) -> None:
        if memory < MIN_CHECK_MEMORY:
            raise UsageError(
                f"--max-memory must be at least {MIN_CHECK_MEMORY >> 20}M, the minimum for one check"
            )
        self.workers = min(jobs, memory // MIN_CHECK_MEMORY)
        self.memory = memory
        self._free = ResourceAllocation(self.workers, memory)
        self._changed = threading.Condition()

    def compute_allocation(self, check: GateCheck) -> ResourceAllocation:
        """Return the check's requested workers, capped by the pool, and its own memory limit or a pro rata share."""
        workers = min(check.workers, self.workers)
        return ResourceAllocation(workers, check.memory or self.memory * workers // self.workers)

    def acquire(self, allocation: ResourceAllocation) -> None:
        """Block until ``allocation`` is available, and reserve it."""
        with self._changed:
            self._changed.wait_for(
                lambda: allocation.workers <= self._free.workers and allocation.memory <= self._free.memory
            )
            self._free = ResourceAllocation(
                self._free.workers - allocation.workers, self._free.memory - allocation.memory
            )

    def release(self, allocation: ResourceAllocation) -> None:
        """Return ``allocation`` to the pool."""
        with self._changed:
            self._free = ResourceAllocation(
                self._free.workers + allocation.workers, self._free.memory + allocation.memory
            )
            self._changed.notify_all()


def compute_default_memory() -> int:
    """Return three quarters of the physical memory or of the container's limit, whichever is smaller."""
    return max(read_available_memory() * 3 // 4, MIN_CHECK_MEMORY)
