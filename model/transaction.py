"""Transactions and their identifiers, which both models speak of."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple


class Zxid(NamedTuple):
    """The identifier of a transaction: the epoch it was proposed in and its number in that epoch."""

    epoch: int
    counter: int

    def __str__(self) -> str:
        return f"{self.epoch}.{self.counter}"


ZERO_ZXID = Zxid(0, 0)
"""The zxid that stands for "no transaction"."""


def next_zxid(last: Zxid, epoch: int) -> Zxid:
    """The zxid after ``last`` in ``epoch``: the next number, or the first where ``last`` is of another epoch."""
    return Zxid(epoch, last.counter + 1 if epoch == last.epoch else 1)


def is_next_zxid(last: Zxid, zxid: Zxid) -> bool:
    """True if ``zxid`` is the successor of ``last``, in its epoch or as the first of a later one."""
    return zxid == next_zxid(last, zxid.epoch) and zxid > last


@dataclass(frozen=True, order=True)
class Txn:
    """A transaction. Two are the same only if both the zxid and the value are.

    What the value is, no function of a server asks: the checker numbers the writes, a real server puts there what it
    writes to its log.
    """

    zxid: Zxid
    value: Any

    def __str__(self) -> str:
        return f"{self.zxid}={self.value}"
