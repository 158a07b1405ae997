"""Keeping within a memory budget: how much of it Python takes, and what is left for the core."""

from __future__ import annotations

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import read_current_memory

BYTES_PER_EVALUATION = 4096
"""Bytes of Python objects that one learned path may leave behind, generously."""

RESERVE_BYTES = 24 << 20
"""Bytes kept free for what is allocated between two looks at the clock."""

MIN_CORE_BYTES = 16 << 20
"""Bytes without which the core cannot begin."""

NO_LIMIT = 2**63


class MemoryBudget:
    """The memory that a search may use, in bytes of the whole process; ``None`` for all there is."""

    def __init__(self, limit: int | None) -> None:
        self._limit = limit
        self._baseline = read_current_memory()
        if limit is not None and self.bytes_for_core(0) < MIN_CORE_BYTES:
            least = (self._baseline + RESERVE_BYTES + MIN_CORE_BYTES >> 20) + 1
            raise UsageError(f"the memory limit is too small to begin: at least {least}M is needed")

    def bytes_for_core(self, evaluations: int) -> int:
        """The bytes left for the core once so many evaluations are learned."""
        if self._limit is None:
            return NO_LIMIT
        return max(0, self._limit - self._baseline - RESERVE_BYTES - evaluations * BYTES_PER_EVALUATION)
