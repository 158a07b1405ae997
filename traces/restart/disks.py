"""The what-if options, which change the disks with which the servers start."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.disks.account import Disk, DiskReader
from zabcheck.traces.results.restart import UNABLE_KINDS, DiskKind

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source


@dataclass(frozen=True)
class WhatIf:
    """The changes that the operator makes before the restart, by server id."""

    down: tuple[int, ...] = ()
    wipe: tuple[int, ...] = ()
    restore: Mapping[int, Sequence[Source]] = field(default_factory=dict)
    """The files of a backup, which replace the server's directory."""
    repair: tuple[int, ...] = ()
    """The servers that start with `Disk.repaired`."""


def apply_what_if(found: Mapping[int, Disk], what_if: WhatIf, reader: DiskReader) -> dict[int, Disk]:
    """Return the disks with which the servers start; raise `UsageError` for a change that is impossible."""
    changes = {"wipe": what_if.wipe, "restore": tuple(what_if.restore), "repair": what_if.repair}
    require_members({"down": what_if.down, **changes}, found)
    for sid in found:
        if len(names := [f"--{name}" for name, sids in changes.items() if sid in sids]) > 1:
            raise UsageError(f"{join_with_and(names)} both name server {sid}", hint="omit one of them")
    disks = {**found, **{sid: Disk(sid, DiskKind.WIPED) for sid in what_if.wipe}}
    for sid, files in what_if.restore.items():
        backup = reader.read(sid, files, is_changed=True)
        disks[sid] = backup if backup.kind in UNABLE_KINDS else replace(backup, kind=DiskKind.RESTORED)
    for sid in what_if.repair:
        if (disk := found[sid]).repaired:
            disks[sid] = disk.repaired
        elif disk.kind in (DiskKind.DAMAGED, DiskKind.FAULTY):
            raise UsageError(
                f"--repair {sid}: no repair keeps all transactions of server {sid} ({disk.reason})",
                hint="omit the option; the plan then replaces this disk if another has its data",
            )
    return disks


def require_members(sids_by_option: Mapping[str, Sequence[int]], disks: Mapping[int, Disk]) -> None:
    """Raise `UsageError` if an option names a server that is not in the ensemble."""
    for name, sids in sids_by_option.items():
        if unknown := [sid for sid in sids if sid not in disks]:
            raise UsageError(
                f"--{name}: the ensemble has no server {unknown[0]}",
                hint=f"its servers are {join_with_and(disks)}",
            )
