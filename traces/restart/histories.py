"""Compares the histories of two sources: the client writes that only one has, and which of them served last."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import decode_txn, get_type_name, list_changed_paths
from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.equal_records import find_different_record
from zabcheck.traces.disks.unlinked import have_same_beginning, list_missed_writes
from zabcheck.traces.readers.disks.log_index import LogSegment, clip_runs, read_segments
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.formats.transactions import DecodedTxn
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble

# These delete znodes without a client's request.
EXPIRIES = ("closeSession", "deleteContainer")


@dataclass
class OwnWrites:
    """The client writes that some histories have, and that others lack."""

    logged: set[tuple[int, int]] = field(default_factory=set)  # (time, zxid); a zxid may be used twice
    is_complete: bool = True
    paths: dict[str, None] = field(default_factory=dict)

    def update(self, other: OwnWrites) -> None:
        self.logged |= other.logged
        self.is_complete &= other.is_complete
        self.paths |= other.paths


class OwnPart(NamedTuple):
    """The transactions of one history that another lacks."""

    spans: list[tuple[int, int]]  # the first and the last zxid of each range
    segments: list[LogSegment]
    is_logged: bool  # whether the segments have all of them

    def __contains__(self, zxid: object) -> bool:
        return isinstance(zxid, int) and any(first <= zxid <= last for first, last in self.spans)

    def read(self) -> Iterator[DecodedTxn]:
        for _, payload in read_segments(self.segments):
            report_progress("planning the recovery")
            yield decode_txn(payload, "a transaction")


class HistoryComparer:
    """Compares disks whose histories are in a problem."""

    def __init__(self, ensemble: StoppedEnsemble, problem: RestartProblem) -> None:
        self._ensemble, self._problem = ensemble, problem
        self._find_fork, self._have_same_beginning = cache(_find_fork), cache(_have_same_beginning)
        self.find_own_writes = cache(self._find_own_writes)

    def are_related(self, one: Disk, other: Disk) -> bool:
        """Return whether each zxid stands for one transaction in both histories, so that their epochs compare."""
        if not self._ensemble.are_rivals(one, other):
            return True
        return self._locate_fork(one, other) == (None, True)

    def _find_own_part(self, holder: Disk, other: Disk) -> OwnPart:
        ensemble, histories = self._ensemble, self._problem.histories
        fork, is_logged = self._locate_fork(holder, other)
        relatives = [holder, *(each for each in ensemble.at_stake if not ensemble.are_rivals(holder, each))]
        spans, segments = [], []
        for txn, each in self._problem.ranges.items():
            if txn not in histories[holder]:
                continue
            first, count = int(each.first), each.count
            if txn in histories[other]:
                if fork is None or each.last < fork:
                    continue
                if first < fork:
                    # If the range spans epochs, the logs that have the fork show how many transactions follow.
                    skipped = _join_segments(relatives, first, fork - 1)
                    is_one_epoch = get_epoch(fork) == get_epoch(each.last)
                    first, count = fork, each.last - fork + 1 if is_one_epoch else count - _count(skipped)
            logged = _join_segments(relatives, first, each.last)
            is_logged &= _count(logged) >= count and (each.is_count_exact or first > each.first)
            spans.append((first, int(each.last)))
            segments += logged
        return OwnPart(spans, segments, is_logged)

    def _locate_fork(self, one: Disk, other: Disk) -> tuple[int | None, bool]:
        """Return the first zxid that is known to stand for two transactions, and whether no earlier one can."""
        if not self._ensemble.are_rivals(one, other):
            return None, True
        fork = self._find_fork(one, other)
        if fork is None:
            return None, self._have_same_beginning(one, other) or _share_record(one, other)
        if get_counter(fork) > 1:
            return fork, all(clip_runs(disk.runs, fork - 1, fork - 1) for disk in (one, other))
        is_first = all(each.first >= fork for each in self._problem.ranges.values())
        return fork, is_first or self._have_same_beginning(one, other)

    def _find_own_writes(self, holder: Disk, other: Disk) -> OwnWrites:
        """Return the client writes of ``holder`` that ``other`` lacks."""
        part, are_rivals = self._find_own_part(holder, other), self._ensemble.are_rivals(holder, other)
        writes = OwnWrites(is_complete=part.is_logged)
        if not (part.spans or are_rivals):
            return writes
        changed: dict[str, None] = {}
        for txn in part.read():
            if get_type_name(txn.type) not in EXPIRIES and (
                paths := [*list_changed_paths(txn.effective_operations)]
            ):
                writes.logged.add((txn.time, txn.zxid))
                changed |= dict.fromkeys(paths)
        own, others = holder.read_stats(), other.read_stats()
        unlogged = [path for path, stat in sorted(own.items()) if stat.mzxid in part and path not in changed]
        if are_rivals:
            missed = self._list_missed_znodes(holder, other, own, others)
            unlogged += (path for path in missed if path not in changed)
        # A write leaves no difference if the same history has undone it.
        differing = (
            path for path in (*changed, *unlogged) if _identify(own, path) != _identify(others, path)
        )
        writes.paths = dict.fromkeys(differing)
        writes.is_complete &= not unlogged
        return writes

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
        is_older = self._problem.histories[holder] <= self._problem.histories[other]
        certain = {*list_missed_writes(holder, other)} if is_older else set()

        def may_have_unlogged_change(path: str) -> bool:
            if path in others:
                return others[path].mzxid > own[path].mzxid
            if own[path].ephemeral_owner:  # a closeSession may not list its znodes
                return bool(later.spans)
            while path != "/" and path not in others:
                path = get_parent_path(path)
            return not later.is_logged and path in others and others[path].pzxid in later

        for path in different:
            if path not in changed and (path in certain or not may_have_unlogged_change(path)):
                yield path

    def served_after(self, one: Disk, other: Disk, copies: Sequence[Disk]) -> bool:
        """Return whether the epochs or the clocks show that one history served later, and neither contradicts that."""

        def has_later_epoch(later: Disk, earlier: Disk) -> bool:
            # The disks may have been restored after a copy was set aside, and then count their epochs again.
            if later in copies or later.current_epoch <= earlier.current_epoch:
                return False
            joined = [each for each in self._ensemble.supplied if each.current_epoch == later.current_epoch]
            is_established = self._ensemble.epochs.is_established_after(later.current_epoch - 1, joined)
            return is_established and self.are_related(later, earlier)

        def has_later_record(later: Disk, earlier: Disk) -> bool:
            # No file has the time of an epoch without records. A folder of another history has not served since.
            is_idle = earlier.current_epoch > get_epoch(earlier.covered_or_logged_zxid)
            if is_idle and (earlier not in copies or self.are_related(later, earlier)):
                return False
            time, earlier_time = (_read_time(each, each.covered_or_logged_zxid) for each in (later, earlier))
            return time is not None and earlier_time is not None and time > earlier_time

        signs = (has_later_epoch, has_later_record)
        return any(sign(one, other) for sign in signs) and not any(sign(other, one) for sign in signs)


def _find_fork(one: Disk, other: Disk) -> int | None:
    """Return the first zxid for which two logs have different records."""
    overlaps = (
        (max(a.first, b.first), min(a.last, b.last), [a], [b]) for a, b in product(one.runs, other.runs)
    )
    return min(filter(None, (find_different_record(*each) for each in overlaps)), default=None)


def _share_record(one: Disk, other: Disk) -> bool:
    return any(clip_runs(other.runs, run.first, run.last) for run in one.runs)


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


def _read_time(disk: Disk, zxid: int) -> int | None:
    with suppress(UnreadableError):
        for _, payload in read_segments(clip_runs(disk.runs, zxid, zxid)):
            return decode_txn(payload, "a transaction").time
    return None


def _identify(stats: Mapping[str, StatPersisted], path: str) -> tuple[int, ...] | None:
    """Return the fields of a znode that its own writes set."""
    stat = stats.get(path)
    return stat and (stat.czxid, stat.ctime, stat.mzxid, stat.mtime, stat.aversion)
