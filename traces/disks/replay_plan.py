"""Selects the transactions that advance a server's snapshot to a given zxid.

Zxids are consecutive within an epoch, so the *history* up to a zxid is determined by the last zxid of each earlier
epoch. A log may hold more: an uncommitted tail, or proposals that were superseded by SNAP. A *link* is the evidence on
one disk that a transaction directly follows another. Links determine where each epoch ends, and a transaction of the
history can then be read from any server's log.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.readers.disks.log_index import LogSegment
from zabcheck.traces.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.readers.disks.log_index import LogRun


class Link(NamedTuple):
    """Two zxids that are not consecutive, but follow each other on a server's disk."""

    before: int
    after: int
    # Whether they are adjacent in one file. Otherwise a file between them may be missing from the recording.
    is_certain: bool


@dataclass
class Span:
    """The part of a `LogRun` that determines links."""

    index: int
    first: int
    last: int


def find_links(
    runs: Iterable[LogRun | Span], snapshot_zxids: Sequence[int], aliases: Mapping[int, int]
) -> Iterator[Link]:
    """Yield the links on one disk. ``snapshot_zxids`` must be sorted.

    A snapshot between two records may have been received by SNAP, and then precedes the second. The records before
    the oldest snapshot yield no links, because such a snapshot may have been purged. ``aliases`` maps the
    zxid of a snapshot that is named after the start of an epoch to the last transaction in it.
    """
    highest, runs, logged = 0, list(runs), ZxidSet()
    for run in runs:
        logged.add_range(run.first, run.last + 1)
    for run in runs:
        # A start also replays the records that come later in the log than they should.
        skipped = range(max(highest, make_zxid(get_epoch(run.first))) + 1, run.first)
        is_reordered = bool(skipped) and all(zxid in logged for zxid in skipped)
        if run.first > highest + 1 and not is_reordered and (count := bisect_left(snapshot_zxids, run.first)):
            before = max(highest, snapshot_zxids[count - 1])
            is_certain = before == highest and run.index > 0
            if (before := aliases.get(before, before)) + 1 != run.first:
                yield Link(before, run.first, is_certain)
        highest = max(highest, run.last)


def select_epoch_links(links: Iterable[Link], runs: Iterable[LogRun | Span]) -> dict[int, Link]:
    """Return, by epoch, the link that most likely shows the predecessor of the epoch's first transaction.

    Certain links decide by majority. Next come predecessors that are in ``runs``, because one that only a snapshot
    shows may have been truncated (ZOOKEEPER-1549). Among equals the highest wins, since a missing file lowers it.
    """
    votes = Counter(link for link in links if get_counter(link.after) == 1)
    logged = ZxidSet()
    for run in runs:
        logged.add_range(run.first, run.last + 1)

    def rank(link: Link) -> tuple[int, bool, int]:
        return link.is_certain * votes[link], link.before in logged, link.before

    ranked = sorted(votes, key=rank)
    return {get_epoch(link.after): link for link in ranked if get_epoch(link.before) < get_epoch(link.after)}


def list_confirmed_ends(links: Mapping[int, Iterable[Link]], verified: Container[int]) -> set[int]:
    """Return the ends of epochs that two of the servers, one file, or the digest of a ``verified`` zxid show.

    A log keeps the proposals that a SNAP has superseded, so one disk that has lost that snapshot can show a wrong end.
    """
    votes = Counter(pair for own in links.values() for pair in {link[:2] for link in own})
    found = (link for own in links.values() for link in own)
    return {link.before for link in found if link.is_certain or votes[link[:2]] > 1 or link.after in verified}


def may_follow_lost_log(zxid: int, links: Iterable[Link], other_links: Iterable[Link]) -> bool:
    """Return whether a disk may have lost the log before an epoch's first zxid, which another disk does not refute.

    If its digests begin to differ there, that explains them as well as a leader that had lost znodes.
    """
    confirmed = {link[:2] for link in other_links}
    starts = (link for link in links if link.after == zxid and get_counter(zxid) == 1)
    return any(not link.is_certain and link[:2] not in confirmed for link in starts)


class History:
    """The transactions up to ``last_zxid``, back to the first epoch whose predecessor is unknown."""

    def __init__(self, last_zxid: int, epoch_links: Mapping[int, Link]) -> None:
        self.last_by_epoch = {get_epoch(last_zxid): last_zxid}
        while link := epoch_links.get(get_epoch(last_zxid)):
            last_zxid = self.last_by_epoch[get_epoch(link.before)] = link.before

    def __contains__(self, zxid: int) -> bool:
        return zxid <= self.last_by_epoch.get(get_epoch(zxid), -1)

    def add(self, other: History) -> None:
        """Add the transactions of ``other``."""
        for epoch, last in other.last_by_epoch.items():
            self.last_by_epoch[epoch] = max(last, self.last_by_epoch.get(epoch, 0))

    def list_ranges_after(self, zxid: int) -> list[tuple[int, int]]:
        """Return the inclusive ranges of the zxids above ``zxid``, in order."""
        ranges = (
            (max(make_zxid(epoch), zxid) + 1, last) for epoch, last in sorted(self.last_by_epoch.items())
        )
        return [(first, last) for first, last in ranges if first <= last]


class ReplayPlan(NamedTuple):
    """The transactions to apply to a snapshot."""

    segments: list[LogSegment]
    # Whether the server's own log has transactions that the common history lacks, or skips some that it has.
    deviates: bool

    def reads_any(self, logs: Sequence[Source]) -> bool:
        """Return whether some transaction is read from one of ``logs``."""
        return any(segment.run.source in logs for segment in self.segments)

    def fills_gap(self, logs: Sequence[Source]) -> bool:
        """Return whether another server's transaction precedes one from ``logs``."""
        return (False, True) in pairwise(segment.run.source in logs for segment in self.segments)


def plan_replay(
    snapshot_range: tuple[int, int],
    target: int,
    own_links: Iterable[Link],
    epoch_links: Mapping[int, Link],
    runs: Sequence[LogRun],
) -> ReplayPlan | None:
    """Return the plan that advances a snapshot to ``target``, or ``None`` if there is none.

    Args:
        snapshot_range: the zxid at which the snapshot began, and the last one that it is known to reflect.
        target: the zxid to reach.
        own_links: the links on the server's own disk. Where they deviate from the history of ``target``, the plan
            follows them, as the server does when it starts.
        epoch_links: see `select_epoch_links`.
        runs: all servers' runs, the server's own first.
    """
    start, end = snapshot_range
    history = History(target, epoch_links)
    links = [link for link in own_links if link.before >= start and link.after in history]
    common_ranges = history.list_ranges_after(start)
    for link in links:
        if link.before not in history and (link.is_certain or get_counter(link.after) == 1):
            history.add(History(link.before, epoch_links))
    if start not in history or end not in history:
        return None
    ranges = history.list_ranges_after(start)
    for link in links:
        if link.is_certain:
            ranges = list(_remove_between(ranges, link.before, link.after))
    segments = []
    for first, last in ranges:
        if (found := find_segments(first, last, runs)) is None:
            return None
        segments += found
    return ReplayPlan(segments, deviates=ranges != common_ranges)


def _remove_between(ranges: Iterable[tuple[int, int]], before: int, after: int) -> Iterator[tuple[int, int]]:
    """Yield the ranges without the zxids strictly between ``before`` and ``after``."""
    for first, last in ranges:
        if first <= before:
            yield first, min(last, before)
        if last >= after:
            yield max(first, after), last


def find_segments(first: int, last: int, runs: Sequence[LogRun]) -> list[LogSegment] | None:
    """Cover the zxids from ``first`` to ``last``, preferring earlier ``runs``; return ``None`` if some are in none."""
    segments = []
    while first <= last:
        end = last
        for run in runs:
            if run.first <= first <= run.last:
                segments.append(LogSegment(run, first, min(end, run.last)))
                break
            if run.first > first:
                end = min(end, run.first - 1)
        else:
            return None
        first = segments[-1].last + 1
    return segments
