"""Lists the data that a plan can give to every server."""

from __future__ import annotations

from itertools import islice, product
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.disks.gaps import may_fill_gap
from zabcheck.traces.disks.unlinked import have_same_beginning
from zabcheck.traces.restart.combined import combine, has_one_history, list_older_disks, list_prefixes
from zabcheck.traces.restart.lost_znodes import list_lacking

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.disks.account import Disk, DiskReader
    from zabcheck.traces.restart.problem import StoppedEnsemble


def list_sources(ensemble: StoppedEnsemble) -> list[Disk]:
    """Return the sound disks and copies, and for each other end, the most that a sound snapshot and logs give."""
    supplied = [*ensemble.repaired.values(), *ensemble.copies.folders]
    # A what-if option may have removed files that an older disk needs.
    names = {file.name for disk in supplied for file in disk.files}
    better = (disk for disk in ensemble.older if names.issuperset(file.name for file in disk.files))
    disks = [
        disk for disk in (*ensemble.repaired.values(), *ensemble.copies.needed, *better) if disk.last_zxid
    ]
    newest = sorted(disks, key=lambda disk: (not disk.is_sound, -disk.snapshot_zxid, -disk.last_zxid))
    spare = [copy for copy in ensemble.copies.folders if not ensemble.found[copy.server].recovery.damage]
    sources = [disk for disk in disks if disk.is_sound]
    for disk in sorted(disks, key=lambda disk: (-disk.last_zxid, not disk.is_whole)):
        equals = [each for each in sources if each.last_zxid == disk.last_zxid]
        unlogged = ensemble.unlogged_zxid * (disk.last_zxid == ensemble.last_zxid)
        for base in newest + spare * (not equals):
            if (
                base not in equals
                and (base.snapshot_end <= disk.last_zxid or base.snapshot_end == unlogged)
                and all(_may_be_better(base, each, ensemble) for each in equals)
                and (not disk.is_sound or _shares_history(base, disk) or _shares_znodes(base, disk))
                and (combined := combine(ensemble.reader, disk, base, supplied))
            ):
                equals.append(combined)
                sources.append(combined)
        if not equals:
            sources += islice(_list_partial(ensemble.reader, disk, newest, supplied), 1)
    # A fuzzy snapshot has a consistent tree only with the records up to its end.
    ends = [disk.last_zxid for disk in sources]
    return [
        disk
        for disk in sources
        if not any(
            disk.last_zxid < disk.snapshot_end <= end
            for end in ends
            if get_epoch(end) == get_epoch(disk.snapshot_end)
        )
    ]


def _list_partial(
    reader: DiskReader, disk: Disk, bases: Sequence[Disk], supplied: Sequence[Disk]
) -> Iterator[Disk]:
    """Yield the sound disks with the logs of one whose end no loaded snapshot reaches, the longest first."""
    wrong = {each.snapshot for each in supplied if each.recovery.damage}
    older = list_older_disks(reader, disk, supplied, disk.last_zxid)
    yield from (
        each for each in older if each.snapshot not in wrong and has_one_history(each, disk, supplied)
    )
    for part in list_prefixes(reader, disk):
        if part.is_sound:
            yield part
        for base in (each for each in bases if each.snapshot_end <= part.last_zxid):
            yield from filter(None, [combine(reader, part, base, supplied)])


def _shares_history(base: Disk, disk: Disk) -> bool:
    """Return whether a record or an epoch links two sound disks. With different trees, they may have two histories."""
    return any(base.last_link and run.first == base.last_link.after for run in disk.runs) or any(
        max(one.first, other.first, base.covered_zxid) <= min(one.last, other.last)
        for one, other in product(base.runs, disk.runs)
    )


def _shares_znodes(base: Disk, disk: Disk) -> bool:
    """Return whether a base without logs, which can share no record, has the early znodes of the disk."""
    return not (base.runs or list_lacking(base, disk)) and have_same_beginning(base, disk)


def _may_be_better(disk: Disk, kept: Disk, ensemble: StoppedEnsemble) -> bool:
    """Return whether a disk may have the right tree, so that it is offered with the later logs too."""
    if kept.snapshot_end < disk.snapshot_end == ensemble.unlogged_zxid or may_fill_gap(disk, kept):
        return True
    return ensemble.are_rivals(kept, disk) and (
        any(ensemble.trees.list_other_znodes(kept, disk)) or kept.mismatch is not None
    )
