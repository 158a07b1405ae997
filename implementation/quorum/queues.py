"""The queues of a server's record as they are in a process: changed in place, however much waits in them."""

from __future__ import annotations

from collections import OrderedDict, deque
from typing import TYPE_CHECKING, Any, TypeVar

from zabcheck.checker import require
from zabcheck.model.zookeeper.state.log import Queue
from zabcheck.model.zookeeper.state.proposals import Outstanding, Proposals

if TYPE_CHECKING:
    from zabcheck.model.transaction import Zxid

T = TypeVar("T")


class MutableQueue(Queue[T]):
    """`Queue`, changed in place: a learner that was away for long keeps a hundred thousand transactions."""

    _value: Any

    def __init__(self) -> None:
        self.items: deque[T] = deque()
        self._value = self.items

    @property
    def value(self) -> tuple[T, ...]:
        """All of it."""
        return tuple(self.items)

    @value.setter
    def value(self, value: tuple[T, ...]) -> None:
        self.items.clear()
        self.items.extend(value)

    @property
    def head(self) -> T | None:
        """The item that is next, or ``None`` if there is none."""
        return self.items[0] if self.items else None

    @property
    def last(self) -> T | None:
        """The item that came last, or ``None`` if there is none."""
        return self.items[-1] if self.items else None

    @property
    def is_empty(self) -> bool:
        """True if there is no item."""
        return not self.items

    def add(self, item: T) -> None:
        """Put an item at the end."""
        self.items.append(item)

    def remove_first(self) -> T:
        """Take the item that is next."""
        require(self.items)
        return self.items.popleft()

    def clear(self) -> None:
        """Forget all."""
        self.items.clear()


class ProposalsByZxid(Proposals):
    """`Proposals`, changed in place and found without a search."""

    def __init__(self) -> None:
        self._by_zxid: OrderedDict[Zxid, Outstanding] = OrderedDict()

    @property
    def value(self) -> tuple[Outstanding, ...]:
        """All of them."""
        return tuple(self._by_zxid.values())

    @value.setter
    def value(self, value: tuple[Outstanding, ...]) -> None:
        self._by_zxid.clear()
        self._by_zxid.update((each.txn.zxid, each) for each in value)

    @property
    def first(self) -> Zxid | None:
        """The zxid that is committed next, or ``None`` if nothing is outstanding."""
        return next(iter(self._by_zxid), None)

    def find(self, zxid: Zxid) -> Outstanding | None:
        """The proposal ``zxid``, or ``None`` if it is not outstanding."""
        return self._by_zxid.get(zxid)

    def add(self, proposal: Outstanding) -> None:
        """Put a proposal at the end."""
        self._by_zxid[proposal.txn.zxid] = proposal

    def replace(self, changed: Outstanding) -> None:
        """Put a proposal in the place of the one with its zxid."""
        self._by_zxid[changed.txn.zxid] = changed

    def remove(self, zxid: Zxid) -> None:
        """Take the proposal ``zxid`` out."""
        del self._by_zxid[zxid]
