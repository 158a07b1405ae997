"""The records of several folders' transaction logs as one sequence."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Self

from zabcheck.formats.zxids import get_counter
from zabcheck.traces.readers.disks.log_index import LogSegment

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk


@dataclass(frozen=True)
class Chain:
    """Each logged zxid once, in ascending order. It does not follow that the records are of one history."""

    segments: tuple[LogSegment, ...]

    @classmethod
    def join(cls, folders: Iterable[Disk]) -> Self:
        segments: list[LogSegment] = []
        runs = (run for folder in folders for run in folder.runs)
        for run in sorted(runs, key=lambda run: (run.first, -run.last)):
            first = max(run.first, segments[-1].last + 1) if segments else run.first
            if first <= run.last:
                segments.append(LogSegment(run, first, run.last))
        return cls(tuple(segments))

    @staticmethod
    def may_follow(zxid: int, later: int) -> bool:
        """Return whether the two zxids leave no room for a transaction, or ``later`` begins an epoch."""
        return later <= zxid + 1 or get_counter(later) == 1

    @property
    def start(self) -> int:
        """The first zxid, or 0 if there is no record."""
        return self.segments[0].first if self.segments else 0

    @property
    def end(self) -> int:
        """The last zxid, or 0 if there is no record."""
        return self.segments[-1].last if self.segments else 0

    def clip(self, first: int, last: int) -> list[LogSegment]:
        """Return the records from ``first`` to ``last``, inclusive."""
        parts = (LogSegment(each.run, max(each.first, first), min(each.last, last)) for each in self.segments)
        return [each for each in parts if each.first <= each.last]

    def count_from(self, first: int) -> int:
        return sum(each.last - each.first + 1 for each in self.clip(first, self.end))
