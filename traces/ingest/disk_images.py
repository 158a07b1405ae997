"""Decides which of a server's folders are its disk, from which it starts, and which are copies.

The disk is in the ``dataDir`` and the ``dataLogDir`` of the server's zoo.cfg. A recording has other paths than the
server, so a folder is matched by the ``myid`` beside it, or by the end of its path. If none matches, the only folder
with such files takes its place. That is a doubt if anything suggests that the server reads another folder.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from itertools import chain, product, takewhile
from operator import eq
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.traces.ingest.settings import DATA_FOLDER

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.discovery import DiscoveredFiles

BACKUP_NAME_PATTERN = re.compile(
    rf"(?:^|[-_.])(?:old|bak|backups?|orig)(?![a-z])|^{DATA_FOLDER}.", re.IGNORECASE
)
LOG, SNAPSHOT, EPOCH = "log", "snapshot", "epoch"


@dataclass(frozen=True)
class DiskLayout:
    """The data files of one server."""

    files: Sequence[Source] = ()
    copies: Mapping[str, Sequence[Source]] = field(default_factory=dict)  # by folder
    # A folder that the server may not read, although it has no other with such files.
    unread: str | None = None
    # A folder whose files stop the server (``FileTxnSnapLog.checkSnapDir``, ``checkLogDir``), or a note on them.
    misplaced: str | None = None


def find_layout(files: DiscoveredFiles, sid: int, read_errors: list[str]) -> DiskLayout:
    """Return a server's layout. If several folders fit equally well, all are copies, and ``read_errors`` says so."""
    if sid not in files.disks:
        return DiskLayout(misplaced=files.misplaced_notes.get(sid))
    return _Matcher(files, sid, read_errors).match()


class _Matcher:
    def __init__(self, files: DiscoveredFiles, sid: int, read_errors: list[str]) -> None:
        self._sid, self._errors, self._note = sid, read_errors, files.misplaced_notes.get(sid)
        self._sources = {PurePosixPath(folder): each for folder, each in sorted(files.disks[sid].items())}
        self._kinds = {
            folder: {
                EPOCH if each.basename in EPOCH_FILES else each.basename.partition(".")[0] for each in sources
            }
            for folder, sources in self._sources.items()
        }
        self._configured = files.settings.list_folders(sid)
        self._log_dirs = {each.logs for each in self._configured if each.logs != each.data}
        self._myid = PurePosixPath(files.myids[sid]) if sid in files.myids else None
        self._home = files.server_folders.get(sid)

    def match(self) -> DiskLayout:
        usable = [folder for folder in self._sources if not self._is_set_aside(folder)]
        with_data = [folder for folder in usable if self._kinds[folder] != {LOG} or self._has_myid(folder)]
        disk = self._choose(with_data, self._rank_data_folder)
        data_dir = self._myid or next(map(_get_root, disk), None)
        doubtful = [folder for folder in disk if self._may_be_unread(folder)]
        named = [each for each in usable if each not in disk and self._is_log_dir(each, data_dir)]
        disk += self._choose(named, lambda folder: (-len(folder.parts),))
        for kind in (SNAPSHOT,) if named else (SNAPSHOT, LOG):
            others = [each for each in usable if self._can_supply(each, kind, disk, data_dir)]
            for folder in self._choose(others, lambda each: (-len(each.parts),)):
                doubtful += [folder] * (kind != LOG or not self._may_be_log_dir(folder, data_dir))
                disk.append(folder)
        copies = [folder for folder in self._sources if folder not in disk]
        # Copies with just what the disk lacks may be a part of it that the recording has renamed.
        if all(
            self._kinds[one].isdisjoint(self._kinds[other] - {EPOCH}) for one, other in product(disk, copies)
        ):
            doubtful += [folder for folder in copies if self._kinds[folder] != {EPOCH}]
        # A repair sets wrong epoch files aside, so they are no evidence of a server's fault.
        kept = {
            str(folder): [
                each for each in self._sources[folder] if folder in usable or each.basename not in EPOCH_FILES
            ]
            for folder in copies
        }
        return DiskLayout(
            list(chain.from_iterable(self._sources[folder] for folder in disk)),
            {folder: sources for folder, sources in kept.items() if sources},
            next(map(str, doubtful), None),
            self._note or next((str(folder) for folder in disk if self._is_misplaced(folder, disk)), None),
        )

    def _choose(
        self, folders: Sequence[PurePosixPath], rank: Callable[[PurePosixPath], tuple[int, ...]]
    ) -> list[PurePosixPath]:
        """Return the folder with the highest rank, if there is exactly one."""
        highest = max(map(rank, folders), default=None)
        if len(best := [folder for folder in folders if rank(folder) == highest]) > 1:
            self._errors.append(
                f"server {self._sid} has data files in several directories ({', '.join(map(str, best))}); "
                "supply its zoo.cfg and myid, or leave out those that it does not read"
            )
            return []
        return best

    def _has_myid(self, folder: PurePosixPath) -> bool:
        return self._myid in (folder, _get_root(folder))

    def _is_data_dir(self, path: PurePosixPath | None) -> bool:
        """Return whether a folder has the name of the ``dataDir``. ``collect`` names its own after the server."""
        return path is not None and path.name in {each.data.name for each in self._configured} - {
            "",
            f"s{self._sid}",
        }

    def _is_set_aside(self, folder: PurePosixPath) -> bool:
        """Return whether the recording shows the server's ``version-2`` to be elsewhere, even if it is missing."""
        parent = folder.parent
        if folder / DATA_FOLDER in self._sources or (parent.name == DATA_FOLDER and self._has_myid(parent)):
            return True
        if folder.name.startswith(DATA_FOLDER) and folder.name != DATA_FOLDER:
            names = {path.name for path in chain(*self._configured)}
            return parent == self._myid or parent.name in names or parent / DATA_FOLDER in self._sources
        is_elsewhere = not (self._has_myid(folder) or self._is_log_dir(folder, self._myid))
        return is_elsewhere and self._is_data_dir(self._myid) and self._kinds[folder] != {LOG}

    def _rank_data_folder(self, folder: PurePosixPath) -> tuple[int, ...]:
        root = _get_root(folder)
        is_named, has_myid = self._is_data_dir(root), self._has_myid(folder)
        is_at_home = self._home is not None and folder.is_relative_to(self._home)
        return is_named or has_myid, is_at_home, -len(root.parts), is_named, has_myid

    def _may_be_unread(self, folder: PurePosixPath) -> bool:
        """Return whether the best data folder lacks its ``version-2`` or its ``myid``, or is named like a backup."""
        root = _get_root(folder)
        if self._has_myid(folder):
            return folder == root and self._is_data_dir(root)
        return self._is_backup(folder) or (
            self._myid is not None and not (root.name == "data" or self._is_data_dir(root))
        )

    def _is_backup(self, folder: PurePosixPath) -> bool:
        """Return whether a name in the server's own part of the path suggests a backup, and is in no zoo.cfg."""
        shared = _count_shared(folder.parts, PurePosixPath(self._home).parts) if self._home else -2
        names = set(folder.parts[shared:]).difference(*(path.parts for path in chain(*self._configured)))
        return any(map(BACKUP_NAME_PATTERN.search, names))

    def _is_log_dir(self, folder: PurePosixPath, data_dir: PurePosixPath | None) -> bool:
        """Return whether the part of the path that ``data_dir`` does not share is the end of the ``dataLogDir``."""
        parts = folder.parent.parts
        own = parts[_count_shared(parts[:-1], data_dir.parts) if data_dir else -1 :]
        return folder.name == DATA_FOLDER and any(each.parts[-len(own) :] == own for each in self._log_dirs)

    def _can_supply(
        self, folder: PurePosixPath, kind: str, disk: Sequence[PurePosixPath], data_dir: PurePosixPath | None
    ) -> bool:
        """Return whether a folder that no zoo.cfg names may have the disk's files of one kind."""
        if folder in disk or self._kinds[folder] != {kind}:
            return False
        # A recording with the server's own layout would have these logs under their own name.
        is_near = all(each.logs.parent == each.data.parent for each in self._configured)
        if self._is_data_dir(data_dir) and is_near and folder.name == DATA_FOLDER:
            return False
        closeness = {
            each: _count_shared(folder.parts, each.parts)
            for each in self._sources
            if self._kinds[each] != {kind}
        }
        if disk and any(count > _count_shared(folder.parts, disk[0].parts) for count in closeness.values()):
            return False  # it is the other half of a copy
        if not any(kind in self._kinds[each] for each in disk):
            return True
        # Logs that were left in the dataDir belong to the disk, although the server does not start with them.
        names = {file.basename for each in disk for file in self._sources[each]}
        is_new = names.isdisjoint(file.basename for file in self._sources[folder])
        return kind == LOG and is_new and self._may_be_log_dir(folder, data_dir)

    def _may_be_log_dir(self, folder: PurePosixPath, data_dir: PurePosixPath | None) -> bool:
        """Return whether nothing contradicts that the recording has renamed the ``dataLogDir`` to this folder."""
        if self._is_backup(folder) or (self._configured and not self._log_dirs):
            return False
        return not self._is_data_dir(data_dir) or folder.parts[-2:] == ("datalog", DATA_FOLDER)

    def _is_misplaced(self, folder: PurePosixPath, disk: Sequence[PurePosixPath]) -> bool:
        if not self._log_dirs or any(each.logs == each.data for each in self._configured):
            return False
        if folder != disk[0]:
            return SNAPSHOT in self._kinds[folder]
        # A recording may merge two folders that have one name.
        root = _get_root(folder)
        is_named = self._is_data_dir(root) and all(each.name != root.name for each in self._log_dirs)
        return LOG in self._kinds[folder] and (len(disk) > 1 or is_named)


def _get_root(folder: PurePosixPath) -> PurePosixPath:
    """Return the folder that stands for the ``dataDir`` or ``dataLogDir``. A recording may omit the ``version-2``."""
    return folder.parent if folder.name == DATA_FOLDER else folder


def _count_shared(one: Iterable[str], other: Iterable[str]) -> int:
    """Return the number of leading components that two paths share."""
    return sum(takewhile(bool, map(eq, one, other)))
