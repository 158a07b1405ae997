"""The cores and the memory that checks share."""

from __future__ import annotations

import os
import threading
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from zabcheck.gate.matrix import GateCheck

MIN_CHECK_MEMORY = 128 << 20
"""Bytes with which a check can begin."""

CGROUP_LIMIT_FILES = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
"""Files in which Linux has the memory that a container may use."""


@dataclass(frozen=True)
class Allocation:
    """The share of a check: threads that compute, and bytes of memory."""

    workers: int
    memory: int


class ResourcePool:
    """``jobs`` workers and ``memory`` bytes; fewer workers where there is not `LEAST` for each."""

    def __init__(self, jobs: int, memory: int) -> None:
        if memory < MIN_CHECK_MEMORY:
            raise UsageError(f"--max-memory: a check needs {MIN_CHECK_MEMORY >> 20}M to begin")
        self.workers = min(jobs, memory // MIN_CHECK_MEMORY)
        self.memory = memory
        self._free = Allocation(self.workers, memory)
        self._changed = threading.Condition()

    def compute_allocation(self, check: GateCheck) -> Allocation:
        """The part for a check: the workers and memory that it asks for, or all workers and a share for each."""
        workers = min(check.workers, self.workers)
        return Allocation(workers, check.memory or self.memory * workers // self.workers)

    def acquire(self, part: Allocation) -> None:
        """Wait until a part is free, and take it."""
        with self._changed:
            self._changed.wait_for(
                lambda: part.workers <= self._free.workers and part.memory <= self._free.memory
            )
            self._free = Allocation(self._free.workers - part.workers, self._free.memory - part.memory)

    def release(self, part: Allocation) -> None:
        """Free a part for others."""
        with self._changed:
            self._free = Allocation(self._free.workers + part.workers, self._free.memory + part.memory)
            self._changed.notify_all()


def compute_default_memory() -> int:
    """Three quarters of what this machine, or this container, has."""
    found = [os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")]
    for name in CGROUP_LIMIT_FILES:
        with suppress(OSError, ValueError):  # another system, or "max"
            found.append(int(Path(name).read_text(encoding="ascii")))
    return max(min(found) * 3 // 4, MIN_CHECK_MEMORY)
