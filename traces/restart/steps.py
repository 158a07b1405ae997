"""Turns the changes to the disks of a stopped ensemble into steps with the servers' real paths."""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.traces.ingest.settings import DATA_FOLDER
from zabcheck.traces.results.plan import Operation, Step, StepKind
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.ingest.settings import Folders
    from zabcheck.traces.restart.problem import StoppedEnsemble


class UnknownFoldersError(Exception):
    """A step needs the folders of a server, and no zoo.cfg shows them."""

    def __init__(self, server: int) -> None:
        super().__init__(server)
        self.server = server


class StepWriter:
    """Writes the steps for one ensemble."""

    def __init__(self, ensemble: StoppedEnsemble) -> None:
        self._ensemble = ensemble

    def list_steps(self, disks: Mapping[int, Disk], source: int | None, znode_count: int) -> Iterator[Step]:
        """Yield the steps that lead to ``disks``, in which each copy is one of ``source``, and start the servers."""
        ensemble, what_if = self._ensemble, self._ensemble.what_if
        starting = tuple(disk.server for disk in ensemble.list_starting(disks))
        used = [disk for sid, disk in disks.items() if sid in (*starting, source)]
        copied = [disk.server for disk in used if disk.kind is DiskKind.COPIED]
        restored = [disk for disk in used if disk.server in what_if.restore and disk.server not in copied]
        repaired = [disk for disk in used if disk.kind is DiskKind.REPAIRED]
        replaced = [disk.server for disk in used if disk.server in (*copied, *what_if.wipe, *what_if.restore)]
        yield Step(StepKind.BACK_UP, tuple(disks), tuple(self._list_backups(disks)))
        operations = {
            StepKind.TRUNCATE: [each for disk in repaired for each in self._truncate(disk)],
            StepKind.MOVE_FILES: [each for disk in repaired for each in self._move_files(disk)],
            StepKind.SET_ASIDE: [each for sid in replaced for each in self._set_aside(sid)],
            StepKind.RESTORE: [each for disk in restored for each in self._copy(disk, None)],
            StepKind.COPY: [each for sid in copied for each in self._copy(disks[sid], source)],
        }
        for kind, items in operations.items():
            if servers := tuple(dict.fromkeys(each.server for each in items)):
                yield Step(kind, servers, tuple(items), source if kind is StepKind.COPY else None)
        later = [(sid,) for sid in starting if sid not in ensemble.first]
        for group in (ensemble.first, *later) if ensemble.first else (starting,):
            yield Step(StepKind.START, group)
        yield Step(StepKind.VERIFY, starting, znode_count=znode_count)

    def _require_folders(self, sid: int) -> Folders:
        if (folders := self._ensemble.recording.find_folders(sid)) is None:
            raise UnknownFoldersError(sid)
        return folders

    def format_path(self, path: PurePosixPath) -> str:
        """Return a path that no command takes for an option."""
        text = self._ensemble.recording.redact_file_path(str(path))
        return text if text.startswith(("/", ".")) else f"./{text}"

    def _list_backups(self, sids: Iterable[int]) -> Iterator[Operation]:
        for sid in sids:
            for folder in dict.fromkeys(self._ensemble.recording.find_folders(sid) or ()):
                yield Operation(sid, self.format_path(folder))

    def _truncate(self, disk: Disk) -> Iterator[Operation]:
        if disk.cut:
            name, size = disk.cut
            name = name.removesuffix(".gz")  # a server compresses no log, but a copy may
            path = self._require_folders(disk.server).locate(name) / name
            yield Operation(disk.server, self.format_path(path), size=size)

    def _group_by_folder(self, sid: int, names: Iterable[str]) -> dict[PurePosixPath, tuple[str, ...]]:
        groups: dict[PurePosixPath, tuple[str, ...]] = defaultdict(tuple)
        for name in names:
            groups[self._require_folders(sid).locate(name)] += (name,)
        return groups

    def _move_files(self, disk: Disk) -> Iterator[Operation]:
        for folder, names in self._group_by_folder(disk.server, disk.repair).items():
            yield Operation(disk.server, self.format_path(folder), self.format_path(folder.parent), names)

    def _set_aside(self, sid: int) -> Iterator[Operation]:
        names = self._group_by_folder(sid, sorted(file.basename for file in self._ensemble.found[sid].files))
        # The epoch keeps a later recovery from moving its folder into this one.
        old_name = f"{DATA_FOLDER}.old{max(disk.accepted_epoch for disk in self._ensemble.found.values())}"
        for parent in dict.fromkeys(self._require_folders(sid)):
            path, target = (self.format_path(parent / name) for name in (DATA_FOLDER, old_name))
            yield Operation(sid, path, target, names[parent / DATA_FOLDER])

    def _copy(self, disk: Disk, source: int | None) -> Iterator[Operation]:
        """Yield the copies of a disk's files to its server, from the server ``source`` or else from where they are."""
        groups: dict[tuple[PurePosixPath, PurePosixPath], list[str]] = defaultdict(list)
        for file in sorted(disk.files, key=lambda file: (file.basename.startswith("log."), file.basename)):
            path = PurePosixPath(file.name)
            folder = (
                PurePosixPath(Path.cwd(), path.parent)
                if source is None
                else self._require_folders(source).locate(path.name)
            )
            groups[folder, self._require_folders(disk.server).locate(path.name)].append(path.name)
        for (folder, target), names in groups.items():
            yield Operation(disk.server, self.format_path(folder), self.format_path(target), tuple(names))
