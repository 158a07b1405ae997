"""Sets of zxids that are mostly successive: kept as runs, so that a long recording takes no more room than a short."""

from __future__ import annotations

from collections import OrderedDict, deque

MAX_RANGES = 10_000
"""Runs that are kept; the oldest are forgotten. Genuine proposals make one for each epoch."""


def is_successor(before: int, zxid: int) -> bool:
    """True if a zxid can come right after another: the next of its epoch, or one of a later epoch."""
    return zxid == before + 1 if zxid >> 32 == before >> 32 else zxid > before


class EpochStartTracker:
    """The first zxid of each epoch, as far as it was seen.

    It is epoch:1, unless a server was started for a test that has the counter begin elsewhere
    (``zookeeper.testingonly.initialZxid``). So what comes first in an epoch is learned, not demanded.
    """

    def __init__(self) -> None:
        self._first_zxids: OrderedDict[int, int] = OrderedDict()

    def accept_successor(self, before: int, zxid: int) -> bool:
        """True if a proposal can come right after another: the next of its epoch, or the first of a later one."""
        epoch = zxid >> 32
        if epoch == before >> 32 or not is_successor(before, zxid):
            return is_successor(before, zxid)
        first = self._first_zxids.setdefault(epoch, zxid)
        if len(self._first_zxids) > MAX_RANGES:
            self._first_zxids.popitem(last=False)
        return zxid == first or zxid & 0xFFFFFFFF == 1

    @staticmethod
    def is_unusual_epoch_start(before: int, zxid: int) -> bool:
        """True if an epoch begins elsewhere than at 1: for a test, or because something is missing."""
        return zxid >> 32 > before >> 32 and zxid & 0xFFFFFFFF != 1


class ZxidRanges:
    """Zxids in the order in which they were added."""

    def __init__(self) -> None:
        self._ranges: deque[list[int]] = deque(maxlen=MAX_RANGES)

    def add(self, zxid: int) -> None:
        """Put it at the end."""
        if self._ranges and self._ranges[-1][1] + 1 == zxid:
            self._ranges[-1][1] = zxid
        else:
            self._ranges.append([zxid, zxid])

    def __contains__(self, zxid: int) -> bool:
        return any(first <= zxid <= last for first, last in reversed(self._ranges))

    @property
    def oldest(self) -> int | None:
        """The one that was added first and is still there."""
        return self._ranges[0][0] if self._ranges else None

    def remove_through(self, zxid: int) -> None:
        """Remove this one and what was added before it."""
        while self._ranges:
            first, last = self._ranges[0]
            if first <= zxid <= last:
                self._ranges[0][0] = zxid + 1
            if self._ranges[0][0] > last or not first <= zxid <= last:
                self._ranges.popleft()
            if first <= zxid <= last:
                return
