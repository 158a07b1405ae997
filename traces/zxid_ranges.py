"""Successor tests for zxids, and a range-compressed zxid sequence whose size is independent of the trace length."""

from bisect import bisect_left, bisect_right
from collections import OrderedDict, deque

from zabcheck.formats.zxids import get_counter, get_epoch

MAX_RANGES = 10_000  # a correct leader produces one range per epoch; the oldest ranges are evicted


def is_successor(previous: int, zxid: int) -> bool:
    """Return whether ``zxid`` may directly follow ``previous``: the next counter, or any zxid of a later epoch."""
    return zxid == previous + 1 if get_epoch(zxid) == get_epoch(previous) else zxid > previous


class EpochStartTracker:
    """The first zxid observed in each epoch.

    The counter normally starts at 1, but ``zookeeper.testingonly.initialZxid`` can change that. So the first zxid of an
    epoch is learned from the trace instead of being assumed.
    """

    def __init__(self) -> None:
        self._first_zxids: OrderedDict[int, int] = OrderedDict()

    def accept_successor(self, previous: int, zxid: int) -> bool:
        """Return whether ``zxid`` is the next in its epoch or the first of a later epoch, and learn that start."""
        epoch = get_epoch(zxid)
        if epoch <= get_epoch(previous):
            return zxid == previous + 1
        first = self._first_zxids.setdefault(epoch, zxid)
        if len(self._first_zxids) > MAX_RANGES:
            self._first_zxids.popitem(last=False)
        return zxid == first or get_counter(zxid) == 1

    @staticmethod
    def is_unusual_epoch_start(previous: int, zxid: int) -> bool:
        """Return whether ``zxid`` starts a later epoch with a counter other than 1."""
        return get_epoch(zxid) > get_epoch(previous) and get_counter(zxid) != 1


class ZxidSet:
    """A union of half-open zxid ranges, with membership tests in logarithmic time."""

    def __init__(self) -> None:
        self._bounds: list[int] = []  # ascending; starts at even indexes and stops at odd ones

    def add_range(self, start: int, stop: int) -> None:
        if start < stop:
            low, high = bisect_left(self._bounds, start), bisect_right(self._bounds, stop)
            self._bounds[low:high] = [start] * (low % 2 == 0) + [stop] * (high % 2 == 0)

    def __contains__(self, zxid: int) -> bool:
        return bisect_right(self._bounds, zxid) % 2 == 1


class ZxidRanges:
    """A FIFO sequence of zxids, stored as ranges of consecutive values."""

    def __init__(self) -> None:
        self._ranges: deque[list[int]] = deque(maxlen=MAX_RANGES)

    def add(self, zxid: int) -> None:
        """Append a zxid, extending the last range if possible."""
        if self._ranges and self._ranges[-1][1] + 1 == zxid:
            self._ranges[-1][1] = zxid
        else:
            self._ranges.append([zxid, zxid])

    def __contains__(self, zxid: int) -> bool:
        for first, last in reversed(self._ranges):  # noqa: SIM110 - any() takes three times as long
            if first <= zxid <= last:
                return True
        return False

    @property
    def oldest(self) -> int | None:
        """The zxid at the front of the sequence, or ``None`` if the sequence is empty."""
        return self._ranges[0][0] if self._ranges else None

    def remove_through(self, zxid: int) -> None:
        """Remove this zxid and all that were added before it. If it is absent, all are removed."""
        while self._ranges:
            first, last = self._ranges.popleft()
            if first <= zxid <= last:
                if zxid < last:
                    self._ranges.appendleft([zxid + 1, last])
                return
