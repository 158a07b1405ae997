"""Transactions and zxids, shared by all ZooKeeper models."""

from dataclasses import dataclass
from typing import Any, NamedTuple


class Zxid(NamedTuple):
    """A transaction id: the epoch of the proposal and a counter within that epoch."""

    epoch: int
    counter: int

    def __str__(self) -> str:
        return f"{self.epoch}.{self.counter}"


# Precedes every transaction; the last zxid of an empty log.
ZERO_ZXID = Zxid(0, 0)


def next_zxid(last: Zxid, epoch: int) -> Zxid:
    """Return the zxid that follows ``last`` in ``epoch``. The counter restarts at 1 in a new epoch."""
    return Zxid(epoch, last.counter + 1 if epoch == last.epoch else 1)


def is_next_zxid(last: Zxid, zxid: Zxid) -> bool:
    """Return whether ``zxid`` directly follows ``last``, in the same epoch or as the first of a later one."""
    return zxid == next_zxid(last, zxid.epoch) and zxid > last


@dataclass(frozen=True, order=True)
class Txn:
    """A transaction, identified by both its zxid and its value.

    The value is opaque to the protocol: the checker uses the number of the write, and a real server its log record.
    """

    zxid: Zxid
    value: Any

    def __str__(self) -> str:
        return f"{self.zxid}={self.value}"
