"""Divides the memory limit of the process between Python and the C core."""

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.available_memory import AVAILABLE_SHARE, read_available_memory
from zabcheck.checker.exploration.problem import read_current_memory

# A generous estimate of the Python objects that one memoized evaluation retains.
BYTES_PER_EVALUATION = 4096

# Headroom for allocations between two checks of the limit.
RESERVE_BYTES = 24 << 20
MIN_CORE_BYTES = 16 << 20
NO_LIMIT = 2**63


class MemoryBudget:
    """A memory limit in bytes for the whole process, or ``None`` for no limit other than the available memory."""

    def __init__(self, limit: int | None) -> None:
        self._limit = limit
        self._baseline = read_current_memory()
        self._available = max(int(AVAILABLE_SHARE * read_available_memory()) - self._baseline, MIN_CORE_BYTES)
        if limit is not None and self.bytes_for_core(0) < MIN_CORE_BYTES:
            minimum_mib = (self._baseline + RESERVE_BYTES + MIN_CORE_BYTES >> 20) + 1
            raise UsageError(
                "the memory limit is too small to start a search",
                hint=f"set --max-memory to at least {minimum_mib}M",
            )

    def bytes_for_core(self, evaluations: int) -> int:
        """Return the bytes left for the core after ``evaluations`` model evaluations have been memoized."""
        if self._limit is None:
            return self._available
        unused = self._limit - self._baseline - RESERVE_BYTES - evaluations * BYTES_PER_EVALUATION
        return max(0, min(unused, self._available))
