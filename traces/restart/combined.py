"""Builds a disk from a snapshot of one disk, the *base*, and the logs that lead to the end of another, the *holder*."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.formats.disk.transaction_log import RECORD_PREFIX, TxnLogReader
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.formats.zxids import FIRST_ZXID, find_snapshot_start, get_counter
from zabcheck.traces.disks.forks import find_fork, have_different_records, share_record
from zabcheck.traces.disks.gaps import find_end_by_digest, is_contradicted, list_epoch_changes, mark_gap
from zabcheck.traces.disks.replay_plan import select_epoch_links
from zabcheck.traces.disks.wrong_replicas import has_zxid_between, list_written_zxids
from zabcheck.traces.readers.disks.log_index import LogSegment
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.account import Disk, DiskReader
    from zabcheck.traces.readers.disks.log_index import LogRun


class LogChain:
    """The logs that have the holder's history without a gap, from its end backwards.

    A log can be cut at its end, but not at its start. If disks disagree on the end of an epoch, the base decides.
    """

    def __init__(self, holder: Disk, base: Disk, others: Iterable[Disk], *, guess_from: Disk | None) -> None:
        self._holder = holder
        self._disks = [holder]
        for disk in dict.fromkeys((base, *others)):
            if disk is not holder and not any(have_different_records(disk, each) for each in self._disks):
                self._disks.append(disk)
        self._runs = [(run, disk) for disk in self._disks for run in disk.runs]
        links = select_epoch_links(
            (link for disk in self._disks for link in disk.all_links),
            (run for run, _ in self._runs),
        ) | select_epoch_links(base.links, base.runs)
        self._before = {1: 0, FIRST_ZXID: 0} | {link.after: link.before for link in links.values()}
        if link := base.last_link:
            self._before[link.after] = link.before
        # A disk's last record before an epoch may be its predecessor. `build_disk` demands evidence for that.
        starts = {run.first for run, _ in self._runs if get_counter(run.first) == 1}
        runs = guess_from.runs if guess_from else ()
        self._before |= {
            after: before
            for after in starts - self._before.keys()
            if (
                before := (guess_from and find_end_by_digest(guess_from, holder, after))
                or max((run.last for run in runs if run.last < after), default=0)
            )
        }
        self.segments = list(self._walk()) if base in self._disks else []  # the last one first
        files = {file.basename: file for file in base.files}
        lasts = {
            files[each.name]: find_snapshot_start(each.event.zxid, each.event.digest_zxid)
            for each in base.directory.without_stray_snapshots().snapshots
            if each.event.valid
        }
        # The base's snapshots from which the logs lead to the end, the oldest first, with their last transactions.
        self.snapshots = {file: start for file, start in lasts.items() if self._select_segments(start)}

    def _find_previous(self, zxid: int) -> int | None:
        return self._before.get(zxid, zxid - 1 if get_counter(zxid) > 1 else None)

    def _walk(self) -> Iterator[LogSegment]:
        zxid: int | None = self._holder.covered_or_logged_zxid
        while zxid and (segment := self._choose_segment(zxid)):
            yield segment
            run = segment.run
            zxid = self._find_previous(run.first)
            # A server also replays the earlier records of that file, so they must be the preceding ones.
            own = {each.index: each for each, _ in self._runs if each.source is run.source}
            for earlier in [own[index] for index in sorted(own, reverse=True) if index < run.index]:
                is_repeated = earlier.first <= run.first <= earlier.last
                if not (earlier.last == zxid or is_repeated):
                    return
                yield LogSegment(run := earlier, earlier.first, earlier.last)
                zxid = self._find_previous(run.first)

    def _choose_segment(self, zxid: int) -> LogSegment | None:
        """Return the run up to ``zxid`` that needs the fewest disks and cuts."""
        found = ((run, disk) for run, disk in self._runs if run.first <= zxid <= run.last)
        ranked = sorted(found, key=lambda each: (each[1] not in self._disks[:2], each[0].last > zxid))
        return next((LogSegment(run, run.first, zxid) for run, _ in ranked), None)

    def _select_segments(self, start: int) -> list[LogSegment]:
        """Return the segments that follow a zxid, or none if it is not in the chain."""
        for count, each in enumerate(self.segments, 1):
            if each.first - 1 <= start <= each.last or start == self._find_previous(each.first):
                return self.segments[:count]
        return []

    def build_disk(self, reader: DiskReader, snapshot: Source) -> Disk | None:
        """Return the disk with one of `snapshots` and the holder's epochs, if it is sound."""
        holder, segments = self._holder, self._select_segments(self.snapshots[snapshot])
        logs = dict(map(self._cut_log, {each.run.source: each for each in reversed(segments)}.values()))
        disk = reader.read_repaired(holder.server, [snapshot, *logs, *holder.epoch_files], DiskKind.COPIED)
        if (
            not disk.is_sound
            or has_false_link(disk, self._disks)
            or not all(self._is_confirmed(disk, *change) for change in list_epoch_changes(disk))
            or mark_gap(disk, self._disks) is not disk
        ):
            return None
        torn = disk.cut or next((each for each in logs.values() if each == holder.cut), None)
        cuts = tuple(each for each in logs.values() if each and each != torn)
        return replace(disk, cut=torn, cuts=cuts, is_combined=True)

    def _is_confirmed(self, disk: Disk, before: int, after: int) -> bool:
        """Return whether something besides the zxids puts ``before`` at the start of an epoch.

        An idle disk shows where an epoch of that number began, but a restored quorum may have used the number again.
        """
        holder = self._holder
        if is_replayed(before, after, self._disks) or after in disk.digests.verified_epoch_starts:
            return True
        if holder.snapshot_zxid >= after:
            return holder.build_tree().items() <= disk.build_tree().items()
        # A disk without a snapshot has no links. `Fates` allows for a SNAP between its records.
        is_own_order = not holder.snapshot and (before, after) in list_epoch_changes(holder)
        idle_ends = (each.last_link[:2] for each in self._disks if each.last_link)
        return (is_own_order and after != holder.recovery.resumes_at) or (before, after) in idle_ends

    def _cut_log(self, end: LogSegment) -> tuple[Source, tuple[str, int] | None]:
        """Return a log without the records after a segment, and the cut that gives it from the supplied file."""
        run, log = end.run, end.run.source
        owner = next(disk for each, disk in self._runs if each is run)
        if not any(
            each.source is log and (each.index, each.last) > (run.index, end.last) for each in owner.runs
        ):
            return log, next(
                (cut for cut in (*owner.cuts, owner.cut) if cut and cut[0] == log.basename), None
            )
        return _cut_after(run, end.last)


def _cut_after(run: LogRun, zxid: int) -> tuple[Source, tuple[str, int]]:
    """Return the log of a run up to one of its records, with its name and its new size."""
    log = run.source
    offset, _, payload = next(islice(TxnLogReader(log), run.index + zxid - run.first, None))
    size = offset + RECORD_PREFIX.size + len(payload) + 1  # a record ends with a marker byte
    with log.open() as stream:
        return source_from_bytes(log.name, stream.read(size)), (log.basename, size)


def is_replayed(before: int, after: int, disks: Iterable[Disk]) -> bool:
    """Return whether the files of one server put two transactions in this order."""
    return any(link[:2] == (before, after) for disk in disks if not disk.is_combined for link in disk.links)


def has_false_link(combined: Disk, disks: Sequence[Disk]) -> bool:
    """Return whether an epoch follows other transactions than on any of the disks, and the evidence is against that."""

    def is_trusted(disk: Disk) -> bool:
        is_original = disk.is_sound and not disk.is_combined
        return is_original and not (disk.mismatch or have_different_records(disk, combined))

    def is_false(before: int, after: int) -> bool:
        # A sound disk overrules a digest, because a transaction that changes no znode fits any digest.
        linking = (disk for disk in disks if any(link.after == after for link in disk.links))
        return any(map(is_trusted, linking)) or is_contradicted(combined, before, after)

    return any(is_false(*each) for each in list_epoch_changes(combined) if not is_replayed(*each, disks))


def combine(reader: DiskReader, holder: Disk, base: Disk, others: Sequence[Disk]) -> Disk | None:
    """Return a sound disk with the end of ``holder`` and the snapshot that ``base`` loads, if the logs link them."""
    for each in () if base.recovery.damage else dict.fromkeys((base, holder)):
        chain = LogChain(holder, base, others, guess_from=each)
        if base.snapshot in chain.snapshots and (disk := chain.build_disk(reader, base.snapshot)):
            return disk if has_one_history(disk, holder, others) else None
    return None


def has_one_history(combined: Disk, holder: Disk, others: Sequence[Disk]) -> bool:
    """Return whether all files of a combined disk may be from the holder's history. Their zxids cannot show that."""
    fuzzy_end = combined.snapshot_end
    if combined.snapshot_zxid < fuzzy_end <= combined.last_zxid and not combined.has_record(fuzzy_end):
        return False  # the snapshot has a write that the logs omit
    # The snapshot of the empty tree belongs to every history.
    names = {file.name for file in combined.files if combined.snapshot_zxid or file is not combined.snapshot}
    givers = (
        each for each in others if each is not holder and any(file.name in names for file in each.files)
    )
    relatives = [
        each
        for each in dict.fromkeys((holder, *others))
        if share_record(combined, each) and not have_different_records(combined, each)
    ]
    if any(
        find_fork(combined, each) is not None
        for each in dict.fromkeys((combined, holder, *givers, *relatives))
    ):
        return False
    if _fails_digest_at_joint(combined, [holder, *others]):
        return False
    # If epoch numbers were used again, the snapshot may have writes that a digest shows this epoch to omit.
    verified = [
        link
        for disk in relatives
        for link in disk.links
        if link.after <= combined.last_zxid and link.after in disk.digests.verified_epoch_starts
    ]
    if not verified:
        return True
    # A delete, or a write that a later one has replaced, leaves no zxid in the tree.
    applied = (
        combined.covered_zxid,
        *(run.last for run in combined.runs if run.last > combined.covered_zxid),
    )
    known = sorted({*list_written_zxids(combined.build_tree()), *filter(get_counter, applied)})
    return not any(has_zxid_between(known, link.before, link.after) for link in verified)


def _fails_digest_at_joint(combined: Disk, disks: Sequence[Disk]) -> bool:
    """Return whether the digests begin to differ within an epoch, where no single disk has the files on both sides."""
    zxid = combined.mismatch.zxid if combined.mismatch else 0
    if get_counter(zxid) <= 1 or not combined.has_record(zxid):
        return False

    def has_predecessor(disk: Disk) -> bool:
        has_snapshot = combined.snapshot in disk.files and combined.snapshot_end >= zxid - 1
        return has_snapshot or disk.has_record(zxid - 1)

    holders = (disk for disk in disks if disk.has_record(zxid) and has_predecessor(disk))
    return all(have_different_records(disk, combined) for disk in holders)


def list_older_disks(reader: DiskReader, holder: Disk, others: Sequence[Disk], before: int) -> Iterator[Disk]:
    """Yield the holder with the oldest snapshot of each disk from which the logs lead to its end, if before a zxid."""
    bases = dict.fromkeys((*others, holder))
    guesses = dict.fromkeys((base, guide) for base in bases for guide in (holder, base, None))
    chains = (LogChain(holder, base, others, guess_from=guide) for base, guide in guesses)
    oldest = {file: (start, chain) for chain in chains for file, start in [*chain.snapshots.items()][:1]}
    for snapshot, (start, chain) in sorted(oldest.items(), key=lambda item: item[1][0]):
        older = chain.build_disk(reader, snapshot) if start < before else None
        if older and older.snapshot_end <= holder.last_zxid:
            yield older
            if not start:
                return  # no snapshot is better than that of the empty tree


def list_prefixes(reader: DiskReader, disk: Disk) -> Iterator[Disk]:
    """Yield the disk without the records after each corrupt record, gap or end of an epoch, the longest first."""
    starts, damaged = (
        {run.first for run in disk.runs},
        {log.name for log in disk.directory.logs if log.damage},
    )
    others = [file for file in disk.files if file.basename in EPOCH_FILES or file is disk.snapshot]
    for count, run in reversed([*enumerate(disk.runs)]):
        is_end = run is disk.runs[-1] and run.source.basename not in damaged
        if not (is_end or run.last + 1 in starts or disk.recovery.damage):
            log, cut = _cut_after(run, run.last)
            earlier = dict.fromkeys(
                each.source for each in disk.runs[:count] if each.source is not run.source
            )
            part = reader.read_repaired(disk.server, [*others, *earlier, log], DiskKind.COPIED)
            yield replace(part, cuts=(cut,), is_combined=True)
