"""Compares the histories of two sources: the client writes that only one has, and which of them served last.

A *client write* is a successful request that created, changed or deleted a znode; sessions and expiries do not count.
Its time is that of the leader's clock. If logs were purged, only a lower bound or the paths are known. A history counts
as having served last only if the epochs or the times of the records show it.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.transactions import get_type_name, list_changed_paths
from zabcheck.formats.zxids import FIRST_ZXID, get_counter, get_epoch, make_zxid
from zabcheck.traces.disks.forks import (
    decode_segments,
    find_fork,
    list_different_records,
    list_inherited_forks,
    read_time,
    share_record,
)
from zabcheck.traces.disks.replay_plan import select_epoch_links
from zabcheck.traces.disks.unlinked import find_last_common_write, have_same_beginning, list_missed_writes
from zabcheck.traces.readers.disks.log_index import LogSegment, clip_runs
from zabcheck.traces.restart.ranges import Ranges, Span

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.formats.transactions import DecodedTxn
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import StoppedEnsemble

# These delete znodes without a client's request.
EXPIRIES = ("closeSession", "deleteContainer")


@dataclass
class OwnWrites:
    """The client writes that some histories have, and that others lack."""

    logged: set[tuple[int, int]] = field(default_factory=set)  # (time, zxid); a zxid may be used twice
    is_complete: bool = True
    paths: dict[str, None] = field(default_factory=dict)
    other_paths: dict[str, None] = field(default_factory=dict)  # see `ClientWrites`
    has_undone: bool = False

    @property
    def all_paths(self) -> dict[str, None]:
        return self.paths | self.other_paths

    def update(self, other: OwnWrites) -> None:
        self.logged |= other.logged
        self.is_complete &= other.is_complete
        self.paths |= other.paths
        self.other_paths |= other.other_paths
        self.has_undone |= other.has_undone


class OwnPart(NamedTuple):
    """The transactions of one history that another lacks."""

    spans: list[tuple[int, int]]  # the first and the last zxid of each range
    segments: list[LogSegment]
    is_logged: bool  # whether the segments have all of them
    last_common: int  # the last zxid that both histories have, or 0

    def __contains__(self, zxid: object) -> bool:
        return isinstance(zxid, int) and any(first <= zxid <= last for first, last in self.spans)

    def read(self) -> Iterator[DecodedTxn]:
        return decode_segments(self.segments)


class HistoryComparer:
    """Compares the disks, copies and sources of an ensemble."""

    def __init__(self, ensemble: StoppedEnsemble) -> None:
        self._ensemble = ensemble
        self._find_fork, self._have_same_beginning = cache(find_fork), cache(_have_same_beginning)
        self._list_different_records = cache(lambda one, other: [*list_different_records(one, other)])
        self.list_relatives, self._list_spans = cache(self._list_relatives), cache(self._compute_spans)
        self.find_own_writes, self._build_ranges = cache(self._find_own_writes), cache(self._compute_ranges)

    def are_related(self, one: Disk, other: Disk) -> bool:
        """Return whether each zxid stands for one transaction in both histories, so that their epochs compare."""
        return one is other or self._locate_fork(one, other) == (None, True)

    def have_fork(self, one: Disk, other: Disk) -> bool:
        """Return whether some zxid is known to stand for two transactions."""
        return self._locate_fork(one, other)[0] is not None

    def includes(self, disk: Disk, other: Disk) -> bool:
        """Return whether the history of a disk has all transactions of the other."""
        part = self._find_own_part(other, disk)
        return part.is_logged and not part.spans

    def _list_relatives(self, disk: Disk) -> list[Disk]:
        supplied = (*self._ensemble.supplied, *self._ensemble.copies.folders)
        related = (each for each in supplied if each is not disk and self.are_related(disk, each))
        return [disk, *(each for each in related if not self._may_hide_fork(disk, each))]

    def _compute_ranges(self, disk: Disk, *others: Disk) -> Ranges:
        """Return the ranges for a disk. Only its relatives and ``others`` can show where its epochs end."""
        return Ranges([*dict.fromkeys((*self.list_relatives(disk), *others))])

    def _compute_spans(self, disk: Disk, *others: Disk) -> list[Span]:
        """Return the history of a disk."""
        ranges = self._build_ranges(disk, *others)
        held = {*ranges.list_history(disk)}
        return [span for span in ranges.spans if span.txn in held]

    def _find_own_part(self, holder: Disk, other: Disk) -> OwnPart:
        fork, is_logged = self._locate_fork(holder, other)
        witnesses = [holder] if self.are_related(holder, other) else []
        # A span may reach over the end of an epoch, which the holder may have continued.
        skipped = sorted(
            (link.before + 1, link.after - 1) for link in select_epoch_links(other.links, other.runs).values()
        )
        common = [
            part
            for span in self._list_spans(other, *witnesses)
            for part in _subtract(
                span.first, span.last if fork is None else min(span.last, fork - 1), skipped if fork else ()
            )
        ]
        spans, segments = [], []
        for span in self._list_spans(holder):
            logged = _join_segments(self.list_relatives(holder), span.first, span.last)
            is_whole = span.is_exact and _count(logged) >= span.length
            for first, last in _subtract(span.first, span.last, common):
                own = _join_segments(self.list_relatives(holder), first, last)
                is_logged &= is_whole or _count(own) == last - first + 1
                spans.append((first, last))
                segments += own
        shared = (
            part for span in self._list_spans(holder) for part in _subtract(span.first, span.last, spans)
        )
        return OwnPart(spans, segments, is_logged, max((last for _, last in shared), default=0))

    def _locate_fork(self, one: Disk, other: Disk) -> tuple[int | None, bool]:
        """Return the first zxid that is known to stand for two transactions, and whether no earlier one can."""
        is_damaged = not all((each.repaired or each).is_sound for each in (one, other))
        forks = [*self._list_inherited_forks(one, other), *self._list_inherited_forks(other, one)]
        if not (forks or is_damaged or self._ensemble.are_rivals(one, other)):
            return None, True
        fork = min(filter(None, (*forks, self._find_fork(one, other))), default=None)
        if fork is None:
            return None, is_damaged or share_record(one, other) or self._have_same_beginning(one, other)
        if get_counter(fork) > 1:
            return fork, one.has_record(fork - 1) and other.has_record(fork - 1)
        return fork, fork <= FIRST_ZXID or self._have_same_beginning(one, other)

    def _list_inherited_forks(self, one: Disk, other: Disk) -> Iterator[int]:
        thirds = (*self._ensemble.supplied, *self._ensemble.copies.folders)
        return list_inherited_forks(one, other, thirds, self._list_different_records)

    def _may_hide_fork(self, one: Disk, other: Disk) -> bool:
        """Return whether the trees differ, and no common record shows up to where the zxids mean the same."""
        if share_record(one, other):
            return False
        return self._ensemble.are_rivals(one, other) or self._find_fork(one, other) is not None

    def _find_own_writes(self, holder: Disk, other: Disk) -> OwnWrites:
        """Return the client writes of ``holder`` that ``other`` lacks."""
        part, are_rivals = self._find_own_part(holder, other), self._ensemble.are_rivals(holder, other)
        writes = OwnWrites(is_complete=part.is_logged)
        if not (part.spans or are_rivals):
            return writes
        own, others = holder.read_stats(), other.read_stats()
        changed: dict[str, None] = {}
        is_applied, is_lacking = (
            self._select_applied(holder),
            self._select_lacking(holder, other, own, others),
        )
        doubtful: dict[str, None] = {}
        # A log that a SNAP has bridged can misplace the end of an epoch.
        confirmed = find_last_common_write(own, others)
        # A server that has joined another history appends its records to the log of the first.
        replayed = {
            txn.zxid: txn
            for first, last in part.spans
            for txn in decode_segments(clip_runs(other.runs, max(first, other.snapshot_zxid + 1), last))
        }
        for txn in part.read():
            is_request = get_type_name(txn.type) not in EXPIRIES and txn != replayed.get(txn.zxid)
            if is_request and (paths := [*list_changed_paths(txn.effective_operations)]):
                if not is_applied(txn.zxid):
                    writes.is_complete = False
                elif txn.zxid > confirmed and is_lacking(txn.zxid):
                    writes.logged.add((txn.time, txn.zxid))
                    changed |= dict.fromkeys(paths)
                else:
                    doubtful |= dict.fromkeys(paths)
                    writes.is_complete &= txn.zxid <= confirmed
        written = [path for path, stat in sorted(own.items()) if stat.mzxid in part and path not in changed]
        unlogged = [path for path in written if own[path].mzxid > confirmed and is_lacking(own[path].mzxid)]
        missed = self._list_missed_znodes(holder, other, own, others) if are_rivals else ()
        unexplained = [path for path in (*doubtful, *written, *missed) if path not in changed]

        def select_differing(paths: Iterable[str]) -> dict[str, None]:
            # A write leaves no difference if the same history has undone it.
            return dict.fromkeys(path for path in paths if _identify(own, path) != _identify(others, path))

        writes.paths = select_differing((*changed, *unlogged))
        writes.has_undone = not changed.keys() <= writes.paths.keys()
        unconfirmed = self._ensemble.trees.list_unconfirmed_records(holder, other)
        writes.other_paths = select_differing(unexplained) | dict.fromkeys(unconfirmed)
        # Only a record in both logs shows that two different trees mean the same transactions by their common zxids.
        is_linked = holder.has_record(part.last_common) and other.has_record(part.last_common)
        is_uncounted = not changed.keys() >= {*unconfirmed}
        may_miss_writes = unexplained or is_uncounted or (are_rivals and part.last_common and not is_linked)
        writes.is_complete &= not may_miss_writes
        return writes

    def _select_applied(self, disk: Disk) -> Callable[[int], bool]:
        """Return a test of whether a record is known to be in a disk's history, and not superseded by a SNAP."""
        ranges = self._build_ranges(disk)
        return lambda zxid: (
            not ranges.is_assumed(disk, zxid) or zxid <= disk.last_writes.get(get_epoch(zxid), 0)
        )

    def _select_lacking(
        self, holder: Disk, other: Disk, own: Mapping[str, StatPersisted], others: Mapping[str, StatPersisted]
    ) -> Callable[[int], bool]:
        """Return a test of whether ``other`` is known to lack a transaction that nothing shows it to have."""
        ranges, (fork, _) = self._build_ranges(other), self._locate_fork(holder, other)
        if not ranges.is_assumed(other, holder.covered_or_logged_zxid):
            return lambda zxid: not ranges.is_assumed(other, zxid) or (fork is not None and zxid >= fork)
        # A history that lacks one write also lacks the later ones.
        paths = list_missed_writes(holder, other) if self._have_same_beginning(holder, other) else ()
        missed = (_find_missed_zxid(path, own, others) for path in paths)
        # An earlier one is missing only because the tree has lost a znode.
        later = (zxid for zxid in missed if zxid > other.last_writes.get(get_epoch(zxid), 0))
        first = min(filter(None, (*later, fork)), default=None)
        return lambda zxid: first is not None and zxid >= first

    def _list_missed_znodes(
        self, holder: Disk, other: Disk, own: Mapping[str, StatPersisted], others: Mapping[str, StatPersisted]
    ) -> Iterator[str]:
        """Yield the znodes of ``holder`` whose state in ``other`` no later transaction of that history explains."""
        different = (path for path in self._ensemble.trees.list_other_znodes(other, holder) if path in own)
        if not self._have_same_beginning(holder, other):
            yield from different
            return
        later = self._find_own_part(other, holder)
        changed = {path for txn in later.read() for path in list_changed_paths(txn.effective_operations)}
        is_older = holder.covered_or_logged_zxid <= other.covered_or_logged_zxid
        certain = {*self._ensemble.trees.list_doubtful_writes(holder, other)} if is_older else set()

        def may_have_unlogged_change(path: str) -> bool:
            if path in others:
                return others[path].mzxid > own[path].mzxid
            return bool(own[path].ephemeral_owner and later.spans)  # a closeSession may not list its znodes

        for path in different:
            if path in certain or not (path in changed or may_have_unlogged_change(path)):
                yield path

    def began_after(self, one: Disk, other: Disk) -> bool:
        """Return whether the clocks show that the last epoch of one history began after the other had ended."""
        end = other.covered_or_logged_zxid
        start_time = self._read_time(one, make_zxid(get_epoch(one.covered_or_logged_zxid)) + 1)
        end_time = self._read_time(other, end) if get_epoch(end) == other.possible_epoch else None
        return start_time is not None and end_time is not None and start_time > end_time

    def _read_time(self, disk: Disk, zxid: int) -> int | None:
        """Return the time of a transaction in a disk's history, which may be only in the log of a relative."""
        return read_time(
            next((each for each in self.list_relatives(disk) if each.has_record(zxid)), disk), zxid
        )

    def served_after(self, one: Disk, other: Disk, copies: Sequence[Disk]) -> bool:
        """Return whether the epochs or the clocks show that one history served later, and neither contradicts that."""

        def is_idle(disk: Disk) -> bool:
            # No file has the time of an epoch without records.
            return disk.possible_epoch > get_epoch(disk.covered_or_logged_zxid)

        def has_later_epoch(later: Disk, earlier: Disk) -> bool:
            # The disks may have been restored after a copy was set aside, and then count their epochs again.
            if later in copies or later.current_epoch <= earlier.possible_epoch:
                return False
            # It may be the one that was restored and started last.
            if is_idle(earlier) and self._find_own_part(earlier, later).spans:
                return False
            joined = [each for each in self._ensemble.supplied if each.current_epoch == later.current_epoch]
            is_established = self._ensemble.epochs.is_established_after(later.current_epoch - 1, joined)
            return (
                is_established
                and self.are_related(later, earlier)
                and self._find_own_part(earlier, later).last_common > 0  # empty servers restart at epoch 1
                and not self._may_hide_fork(later, earlier)
            )

        def has_later_record(later: Disk, earlier: Disk) -> bool:
            # A folder of another history has not served since.
            if is_idle(earlier) and (earlier not in copies or self.are_related(later, earlier)):
                return False
            time, earlier_time = (read_time(each, each.covered_or_logged_zxid) for each in (later, earlier))
            return time is not None and earlier_time is not None and time > earlier_time

        signs = (has_later_epoch, has_later_record)
        return any(sign(one, other) for sign in signs) and not any(sign(other, one) for sign in signs)


def _find_missed_zxid(
    path: str, own: Mapping[str, StatPersisted], others: Mapping[str, StatPersisted]
) -> int:
    """Return a zxid that the other history lacks, or 0, for a znode of `list_missed_writes`."""
    stat, parent = own[path], get_parent_path(path)
    if path in others and others[path].czxid == stat.czxid:
        lacks_acl = others[path].aversion < stat.aversion  # no field has the zxid of a setACL
        return 0 if lacks_acl else max(stat.mzxid, stat.pzxid)
    # Otherwise the parent shows only that the create of some child is missing.
    return stat.czxid if others[parent].pzxid < stat.czxid else own[parent].pzxid


def _subtract(first: int, last: int, ranges: Iterable[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    """Yield the parts of a range of zxids that are in none of the sorted ``ranges``."""
    for start, end in ranges:
        if start > last or start > end:
            break
        if first < start:
            yield from _trim(first, start - 1)
        first = max(first, end + 1)
    yield from _trim(first, last)


def _trim(first: int, last: int) -> Iterator[tuple[int, int]]:
    """Yield a range unless it is empty, or only reaches from the end of one epoch to the start of another."""
    if first <= last and get_counter(last):
        yield first, last


def _have_same_beginning(one: Disk, other: Disk) -> bool:
    return have_same_beginning(*sorted((one, other), key=lambda disk: disk.covered_or_logged_zxid))


def _join_segments(disks: Iterable[Disk], first: int, last: int) -> list[LogSegment]:
    """Return each record of a range that some log has, once."""
    joined: list[LogSegment] = []
    found = (each for disk in disks for each in clip_runs(disk.runs, first, last))
    for each in sorted(found, key=lambda each: (each.first, -each.last)):
        start = max(each.first, joined[-1].last + 1) if joined else each.first
        if start <= each.last:
            joined.append(LogSegment(each.run, start, each.last))
    return joined


def _count(segments: Iterable[LogSegment]) -> int:
    return sum(each.last - each.first + 1 for each in segments)


def _identify(stats: Mapping[str, StatPersisted], path: str) -> tuple[int, ...] | None:
    """Return the fields of a znode that its own writes set."""
    stat = stats.get(path)
    return stat and (stat.czxid, stat.ctime, stat.mzxid, stat.mtime, stat.aversion)
