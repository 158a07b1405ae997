"""Carries out the steps of a plan on the files of a recording, in memory, and reads the resulting disks."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.disks.account import Disk
from zabcheck.traces.ingest.settings import DATA_FOLDER, Folders
from zabcheck.traces.restart.steps import get_server_name, locate_backup
from zabcheck.traces.results.plan import StepKind
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.restart.problem import StoppedEnsemble
    from zabcheck.traces.results.plan import Operation, Step


class RejectedPlanError(Exception):
    """The steps break a rule. The message completes "the steps ..."."""


def require(condition: object, fault: str) -> None:
    if not condition:
        raise RejectedPlanError(fault)


class Hosts:
    """The folders on each server, and under ``None`` those on the machine that has the recording."""

    def __init__(self, ensemble: StoppedEnsemble) -> None:
        self._ensemble = ensemble
        self._folders: dict[tuple[int | None, PurePosixPath], dict[str, Source]] = defaultdict(dict)
        self._replaced: set[int] = set()
        # Equal changes give equal files, so that each distinct disk is read once.
        self._make_file = cache(source_from_bytes)
        self._disks = {frozenset(disk.files): disk for disk in ensemble.supplied if disk.is_sound}
        for sid, disk in ensemble.found.items():
            for file in disk.files:
                self._folders[sid, self._find_folders(sid).locate(file.basename)][
                    get_server_name(file.basename)
                ] = file
        recorded = (
            files for folders in ensemble.recording.files.disks.values() for files in folders.values()
        )
        for file in (file for files in (*recorded, *ensemble.what_if.restore.values()) for file in files):
            self._folders[None, locate_backup(file)[1]][get_server_name(file.basename)] = file

    def _find_folders(self, sid: int) -> Folders:
        return self._ensemble.recording.find_folders(sid) or Folders(PurePosixPath(), PurePosixPath())

    def apply(self, steps: Iterable[Step]) -> dict[int, Disk]:
        """Return the disk of each server after the steps."""
        for step in steps:
            for operation in () if step.kind is StepKind.BACK_UP else step.operations:
                self._apply(step, operation)
        return {sid: self._read(sid) for sid in self._ensemble.found}

    def _apply(self, step: Step, operation: Operation) -> None:
        sid, path = operation.server, PurePosixPath(operation.path)
        if step.kind is StepKind.TRUNCATE:
            require(
                path.name in (folder := self._folders[sid, path.parent]),
                "truncate a file that does not exist",
            )
            with folder[path.name].open() as stream:
                folder[path.name] = self._make_file(folder[path.name].name, stream.read(operation.size or 0))
            return
        is_copy, place = step.kind in (StepKind.COPY, StepKind.RESTORE), PurePosixPath(operation.target or "")
        origin, target = self._folders[step.source if is_copy else sid, path], self._folders[sid, place]
        names = [*map(get_server_name, operation.files)]
        require(origin.keys() >= {*names}, "name a file that does not exist")
        if step.kind is StepKind.SET_ASIDE:
            require(not target, "rename a folder to a name that is in use")
            require(operation.checksum or place.name != DATA_FOLDER, "use a copy without verifying it")
            names = list(origin)
            self._replaced.add(sid)
        require(not is_copy or place.name != DATA_FOLDER, "copy into a folder that a server reads")
        target.update({name: origin[name] if is_copy else origin.pop(name) for name in names})
        if operation.accepted_epoch:
            origin[ACCEPTED_EPOCH] = self._make_file(ACCEPTED_EPOCH, b"%d" % operation.accepted_epoch)

    def _read(self, sid: int) -> Disk:
        found, folders, reader = self._ensemble.found[sid], self._find_folders(sid), self._ensemble.reader
        files: list[Source] = []
        for path in {parent / DATA_FOLDER for parent in folders}:
            require(all(folders.locate(name) == path for name in self._folders[sid, path]), "misplace a file")
            files += self._folders[sid, path].values()
        if sid not in self._replaced and {*files} == {*found.files}:
            return found
        if not files:
            return Disk(sid, DiskKind.WIPED)
        if (key := frozenset(files)) not in self._disks:
            self._disks[key] = reader.read(sid, sorted(files, key=lambda file: file.name), is_changed=True)
        require((disk := self._disks[key]).is_sound, f"leave server {sid} with a damaged disk")
        return (
            reader.copy(disk, sid)
            if sid in self._replaced
            else replace(disk, server=sid, kind=DiskKind.REPAIRED)
        )
