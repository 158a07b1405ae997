"""Mutable replacements for the model's tuple-based queues, with constant-time operations."""

from collections import OrderedDict, deque
from typing import TYPE_CHECKING, Any

from zabcheck.checker import require
from zabcheck.model.zookeeper.state.log import Queue
from zabcheck.model.zookeeper.state.proposals import Outstanding, Proposals

if TYPE_CHECKING:
    from zabcheck.model.transaction import Zxid


class MutableQueue[T](Queue[T]):
    """A `Queue` backed by a deque. A learner that is catching up may queue 100,000 transactions."""

    _value: Any

    def __init__(self) -> None:
        self.items: deque[T] = deque()
        self._value = self.items

    @property
    def value(self) -> tuple[T, ...]:
        return tuple(self.items)

    @value.setter
    def value(self, value: tuple[T, ...]) -> None:
        self.items.clear()
        self.items.extend(value)

    @property
    def head(self) -> T | None:
        """The oldest item, or ``None`` if the queue is empty."""
        return self.items[0] if self.items else None

    @property
    def last(self) -> T | None:
        """The newest item, or ``None`` if the queue is empty."""
        return self.items[-1] if self.items else None

    @property
    def is_empty(self) -> bool:
        return not self.items

    def add(self, item: T) -> None:
        """Append an item."""
        self.items.append(item)

    def remove_first(self) -> T:
        """Remove and return the oldest item. If the queue is empty, the current step is not enabled."""
        require(self.items)
        return self.items.popleft()

    def clear(self) -> None:
        self.items.clear()


class ProposalsByZxid(Proposals):
    """The leader's outstanding `Proposals`, indexed by zxid and kept in proposal order."""

    def __init__(self) -> None:
        self._by_zxid: OrderedDict[Zxid, Outstanding] = OrderedDict()

    @property
    def value(self) -> tuple[Outstanding, ...]:
        return tuple(self._by_zxid.values())

    @value.setter
    def value(self, value: tuple[Outstanding, ...]) -> None:
        self._by_zxid.clear()
        self._by_zxid.update((proposal.txn.zxid, proposal) for proposal in value)

    @property
    def first(self) -> Zxid | None:
        """The zxid of the oldest outstanding proposal, or ``None`` if there is none."""
        return next(iter(self._by_zxid), None)

    def find(self, zxid: Zxid) -> Outstanding | None:
        """Return the outstanding proposal with this zxid, or ``None``."""
        return self._by_zxid.get(zxid)

    def add(self, proposal: Outstanding) -> None:
        """Append a proposal."""
        self._by_zxid[proposal.txn.zxid] = proposal

    def replace(self, changed: Outstanding) -> None:
        """Replace the proposal that has the same zxid, keeping its position."""
        self._by_zxid[changed.txn.zxid] = changed

    def remove(self, zxid: Zxid) -> None:
        del self._by_zxid[zxid]
