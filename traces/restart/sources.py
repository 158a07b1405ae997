"""Lists the data that a plan can give to every server."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.restart.combined import combine
from zabcheck.traces.restart.gaps import may_fill_gap
from zabcheck.traces.restart.older_snapshots import list_older_disks

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import StoppedEnsemble


def list_sources(ensemble: StoppedEnsemble) -> list[Disk]:
    """Return the sound disks and copies, and sound snapshots with the logs whose end only another tree has."""
    disks = [disk for disk in (*ensemble.repaired.values(), *ensemble.copies.needed) if disk.last_zxid]
    newest = sorted(disks, key=lambda disk: (not disk.is_sound, -disk.snapshot_zxid))
    spare = [copy for copy in ensemble.copies.folders if not ensemble.found[copy.server].recovery.damage]
    spare += [older for older in ensemble.older if any(older.snapshot in disk.files for disk in disks)]
    sources = [disk for disk in disks if disk.is_sound]
    accused = {each.server for each in ensemble.replicas.digest_mismatches if not each.may_be_leaders}
    for disk in [each for each in sources if each.server in accused and each.mismatch]:
        matching = (older for older in list_older_disks(ensemble.reader, disk) if not older.mismatch)
        sources += filter(None, [next(matching, None)])
    for disk in sorted(disks, key=lambda disk: -disk.last_zxid):
        equals = [each for each in sources if each.last_zxid == disk.last_zxid]
        unlogged = ensemble.unlogged_zxid * (disk.last_zxid == ensemble.last_zxid)
        bases = (
            base
            for base in newest + spare * (not equals)
            if base not in equals
            and (base.snapshot_end <= disk.last_zxid or base.snapshot_end == unlogged)
            and all(_may_be_better(base, each, ensemble) for each in equals)
        )
        sources += filter(None, [combine(ensemble.reader, disk, bases)])
    return sources


def _may_be_better(disk: Disk, kept: Disk, ensemble: StoppedEnsemble) -> bool:
    """Return whether a disk may have the right tree, so that it is offered with the later logs too."""
    if kept.snapshot_end < disk.snapshot_end == ensemble.unlogged_zxid or may_fill_gap(disk, kept):
        return True
    return ensemble.are_rivals(kept, disk) and (
        any(ensemble.trees.list_other_znodes(kept, disk)) or kept.mismatch is not None
    )
