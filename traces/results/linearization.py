"""A history of operations on registers, and the result of checking it against a consistency model."""

import math
from collections.abc import Iterable
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Verdict

# The value of a register that was never written, and of a znode that does not exist.
NIL = "nil"


class Consistency(StrEnum):
    """The consistency models. The values are those of ``--consistency``."""

    LINEARIZABLE = "linearizable"
    ZOOKEEPER = "zookeeper"


class HistoryOptions(NamedTuple):
    """The arguments of `zabcheck.validate` that apply to a history."""

    consistency: Consistency | None = None
    initial: str | None = None
    is_complete: bool = False


class RegisterOperation(NamedTuple):
    """A read, write or compare-and-set that took effect, or may have. Equal values have equal text."""

    client: str
    """the client that issued the operation"""
    session: str
    key: str
    """the register; empty if the history has one unnamed register"""
    expected: str | None
    """the value that was read or compared; ``None`` for a write"""
    written: str | None
    """the value that was written; ``None`` for a read"""
    invoked: float
    returned: float
    """on the same clock as `invoked`; infinite if the outcome is unknown"""
    at: str
    """the file and line of the result"""

    @property
    def is_acknowledged(self) -> bool:
        """Whether the operation is known to have succeeded."""
        return self.returned < math.inf

    @property
    def function(self) -> str:
        """``read``, ``write`` or ``cas``."""
        return "read" if self.written is None else "write" if self.expected is None else "cas"

    def describe(self) -> str:
        """Return the operation without its client, such as ``read 3`` or ``cas /a: 1 → 2``."""
        values = " → ".join(value for value in (self.expected, self.written) if value is not None)
        return f"{self.function} {f'{self.key}: ' * bool(self.key)}{values}"


class RegisterHistory(NamedTuple):
    """The operations that constrain the registers. Failed operations and unanswered reads are ``ignored``."""

    operations: tuple[RegisterOperation, ...]
    initial: str
    """the value of every register before the first operation"""
    ignored: int = 0
    failed_writes: tuple[RegisterOperation, ...] = ()
    """the writes and compare-and-sets among those, which only explain a violation"""

    @property
    def acknowledged_count(self) -> int:
        """The number of successful operations. The outcome of the others is unknown."""
        return sum(operation.is_acknowledged for operation in self.operations)

    @property
    def key_count(self) -> int:
        """The number of registers."""
        return len({operation.key for operation in self.operations})


class LongestPrefix(NamedTuple):
    """The evidence for a violation: no valid order has ``blocked`` and all operations that returned before it."""

    order: tuple[RegisterOperation, ...]
    """a valid order of the operations that returned before `blocked`, with the concurrent ones that it needs"""
    blocked: RegisterOperation
    operations: tuple[RegisterOperation, ...]
    """the operations that were searched together: those of one key, or of all"""

    def find_writes(self) -> tuple[RegisterOperation | None, RegisterOperation | None]:
        """Return the last write of the blocked operation's key in `order`, and the last that could supply its value."""
        blocked = self.blocked
        writes = (
            each for each in reversed(self.order) if each.key == blocked.key and each.written is not None
        )
        return next(writes, None), self._find_source(self.operations)

    def find_failed_write(self, history: RegisterHistory) -> RegisterOperation | None:
        """Return a failed write of the blocked operation's value that may have taken effect after all.

        Where values repeat, many compare-and-sets fail. If the value has another source, the failed write must
        therefore be later than that, and applicable to the value after `order`.
        """
        last_write, source = self.find_writes()
        if source is None and self.blocked.expected != history.initial:
            return self._find_source(history.failed_writes)
        actual = last_write.written if last_write else history.initial
        since = source.invoked if source else -math.inf
        return self._find_source(
            each for each in history.failed_writes if each.invoked > since and each.expected in (None, actual)
        )

    def _find_source(self, operations: Iterable[RegisterOperation]) -> RegisterOperation | None:
        """Return the last write of the blocked operation's value that was invoked in time."""
        blocked = self.blocked
        sources = (
            each
            for each in operations
            if (each.key, each.written) == (blocked.key, blocked.expected)
            and each.invoked <= blocked.returned
            and each != blocked
        )
        return max(sources, key=lambda each: each.invoked, default=None)


class HistoryCheck(NamedTuple):
    """The result of checking a history against a consistency model."""

    consistency: Consistency
    """the consistency model"""
    history: RegisterHistory
    states: int
    """the number of states that were searched"""
    violations: tuple[LongestPrefix, ...] = ()
    """one violation for each key that violates the model, or one for the order across keys"""
    unfinished: str = ""
    """the reason why the history was not read or a search stopped, with what remains unchecked"""
    fails_with_any_initial: bool = False
    """whether other initial values were tried; `history` then has the one that explains most"""

    @property
    def doubt(self) -> str:
        """The reason why the absence of violations proves nothing, or an empty string."""
        return self.unfinished or "the history has no successful operation" * (
            not self.history.acknowledged_count
        )

    @property
    def verdict(self) -> Verdict:
        """The verdict on the history alone."""
        return "violates" if self.violations else "inconclusive" if self.doubt else "conforms"

    @property
    def not_covered(self) -> tuple[str, ...]:
        """The limitations of the verdict. Empty unless the history conforms."""
        if self.verdict != "conforms":
            return ()
        is_observed = any(each.expected and each.is_acknowledged for each in self.history.operations)
        limits = (
            "no read or compare-and-set succeeded, so nothing observed the writes" * (not is_observed),
            "durability, since ZooKeeper's model lets new sessions read any prefix of the writes"
            * (self.consistency is Consistency.ZOOKEEPER),
        )
        return tuple(filter(None, limits))
