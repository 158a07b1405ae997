"""Finds the part of a disk that precedes the damage at its end, which the operator may choose to keep."""

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.disk.transaction_log import split_at_damage
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.results.recovery import StartFailure
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk, DiskReader


def read_intact_part(reader: DiskReader, disk: Disk) -> Disk | None:
    """Return the sound disk without the records from a corrupt or missing one on, if there is one.

    It is a copy, because cutting the disk itself would delete the intact records after the damage.
    """
    recovery, logs = disk.recovery, disk.directory.logs
    if recovery.resumes_at or not (recovery.had or recovery.failure is StartFailure.LOG):
        return None
    index = next((index for index, log in enumerate(logs) if log.name == recovery.file), len(logs))
    omitted = {log.name for log in logs[index + 1 :]}
    omitted |= {each.name for each in disk.directory.snapshots if not each.event.valid}
    files, cut = {file.basename: file for file in disk.files}, None
    for log in logs[index : index + 1]:
        if not log.runs:
            omitted.add(log.name)
            continue
        try:
            intact, _ = split_at_damage(files[log.name])
        except UnreadableError:
            return None
        files[log.name], cut = source_from_bytes(files[log.name].name, intact), (log.name, len(intact))
    part = reader.read(disk.server, [files[name] for name in files if name not in omitted], is_changed=True)
    if not (part.is_sound and part.last_zxid):
        return None
    return replace(part, kind=DiskKind.RESTORED, repair=tuple(sorted(omitted)), cut=cut)
