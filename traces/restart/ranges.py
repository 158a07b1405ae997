"""Replaces each range of zxids that no disk tells apart by one transaction of the model.

The handlers only compare zxids with each other, and with those at which a history, a snapshot or a log ends. Since each
of those ends a range, a range behaves like its last transaction, and millions of records become a few.

The HTML report of a restart therefore also draws each range as one transaction.
"""

from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import MIN_TEST_COUNTER, get_counter, get_epoch, make_zxid, unpack_zxid
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.presets.restart import RecordedZxid
from zabcheck.model.zookeeper.state.log import make_log
from zabcheck.model.zookeeper.state.storage import Files
from zabcheck.traces.disks.replay_plan import History, select_epoch_links

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk


class Span(NamedTuple):
    """The first and last zxid of a range, and the number of its transactions."""

    first: int
    last: int
    length: int
    is_exact: bool = True  # see `ZxidRange.is_count_exact`

    @property
    def txn(self) -> Txn:
        """The model's transaction."""
        return Txn(RecordedZxid(*unpack_zxid(self.last)), f"last of {self.length:,}")


def _list_test_starts(disk: Disk) -> Iterator[int]:
    """Yield the zxids with which a server begins an epoch near its end, as in a test of the rollover."""
    previous = disk.snapshot_zxid
    for run in disk.runs:
        if get_epoch(run.first) > get_epoch(previous) and get_counter(run.first) >= MIN_TEST_COUNTER:
            yield run.first
        previous = max(previous, run.last)


class Ranges:
    """The ranges of a set of disks, in zxid order. Equal zxids must have equal data."""

    def __init__(self, disks: Sequence[Disk]) -> None:
        runs = [run for disk in disks for run in disk.runs]
        found = [link for disk in disks for link in disk.links]
        links = select_epoch_links(found, runs)
        # An epoch may also follow transactions that only a snapshot has, if some disk shows a later end before it.
        later = (
            each.after
            for each in links.values()
            for link in found
            if link.after == each.after and link.before > each.before
        )
        self._linked_epochs = {0, *links} - {*map(get_epoch, later)}
        self._snapshots = {disk: History(disk.covered_zxid, links) for disk in disks}
        fixed = {zxid for disk in disks for zxid in (disk.covered_zxid, disk.last_zxid)}
        ends = fixed | {zxid for run in runs for zxid in (run.first - 1, run.last)}
        ends -= {zxid - 1 for disk in disks for zxid in _list_test_starts(disk)} - fixed
        ends |= {link.before for link in links.values()}
        self.spans = list(self._merge(sorted(filter(get_counter, ends)), fixed))

    def _merge(self, ends: Sequence[int], fixed: set[int]) -> Iterator[Span]:
        """Yield the ranges between ``ends``, joined wherever each snapshot and each log has both or neither."""
        pending: Span | None = None
        for (previous, end), following in zip(pairwise((0, *ends)), (*ends[1:], 0), strict=False):
            first = max(previous, make_zxid(get_epoch(end))) + 1
            span = Span(first, end, end - first + 1)
            if get_epoch(end) != get_epoch(previous) and get_epoch(end) not in self._linked_epochs:
                span = span._replace(first=previous + 1, is_exact=False)
            if pending:
                span = Span(
                    pending.first, end, pending.length + span.length, pending.is_exact and span.is_exact
                )
            pending = span
            # Whether a leader may send TRUNC depends on the epoch of its next transaction after the learner's last.
            ends_epoch = get_epoch(following) != get_epoch(end) and pending.first - 1 in fixed
            if end in fixed or ends_epoch or not following or self._locate(end) != self._locate(following):
                yield pending
                pending = None

    def _locate(self, zxid: int) -> list[tuple[bool, bool]]:
        return [(self._is_in_snapshot(disk, zxid), disk.has_record(zxid)) for disk in self._snapshots]

    def _is_in_snapshot(self, disk: Disk, zxid: int) -> bool:
        """Return whether the snapshot has a transaction. If no log shows that, the search finds no harm in it."""
        history = self._snapshots[disk]
        return get_epoch(zxid) < min(history.last_by_epoch) or zxid in history

    def list_history(self, disk: Disk) -> Sequence[Txn]:
        """Return the ranges that a server loads from a disk."""
        return self.build_files(disk, Files).restore().log.txns

    def build_files(self, disk: Disk, kind: type[Files]) -> Files:
        """Return the model's snapshot and log for a disk."""
        logged = (span for run in disk.runs for span in self.spans if run.first <= span.last <= run.last)
        in_snapshot = (span.txn for span in self.spans if self._is_in_snapshot(disk, span.last))
        records = (span.txn for span, _ in groupby(logged))
        return kind(
            make_log(*records), make_log(*in_snapshot), RecordedZxid(*unpack_zxid(disk.snapshot_zxid))
        )
