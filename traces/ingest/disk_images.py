"""Decides which of a server's folders are its disk, from which it starts, and which are copies.

The disk is in the ``dataDir`` and the ``dataLogDir`` of the server's zoo.cfg. A recording has other paths than the
server, so a folder is matched by the ``myid`` beside it, or by the end of its path. If none matches, the only folder
with such files takes its place. That is a doubt if anything suggests that the server reads another folder.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from difflib import SequenceMatcher
from enum import Enum, auto
from itertools import chain, product
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.traces.ingest.owners import parse_server_number
from zabcheck.traces.ingest.settings import BACKUP_NAME_PATTERN, DATA_FOLDER, count_shared, measure_fit

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.discovery import DiscoveredFiles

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
    # A folder that is taken for the ``dataLogDir``, although only the ``dataDir`` has its own name.
    assumed: str | None = None
    set_aside: frozenset[str] = frozenset()  # the copies that lie beside or within the disk

    def join_copies(self) -> dict[str, Sequence[Source]]:
        """Return the copies. A folder with only logs joins the one with only snapshots whose path is most similar."""
        kinds = {
            name: {file.basename.partition(".")[0] for file in files} & {LOG, SNAPSHOT}
            for name, files in self.copies.items()
        }
        halves = ([name for name in kinds if kinds[name] == {kind}] for kind in (SNAPSHOT, LOG))
        joined, used = dict(self.copies), set[str]()
        for data, logs in sorted(
            product(*halves),
            key=lambda pair: -SequenceMatcher(None, pair[0], pair[1], autojunk=False).ratio(),
        ):
            if used.isdisjoint((data, logs)):
                joined[data] = [
                    *joined[data],
                    *(file for file in joined.pop(logs) if file.basename not in EPOCH_FILES),
                ]
                used |= {data, logs}
        return joined


def find_layouts(
    files: DiscoveredFiles, sids: Iterable[int], read_errors: list[str]
) -> dict[int, DiskLayout]:
    """Return the servers' layouts. If several folders fit equally well, all are copies, and ``read_errors`` says so."""
    matchers = {sid: _Matcher(files, sid, read_errors) for sid in sids}
    usual = set[_Sign]().union(*(each.signs for each in matchers.values()))
    return {sid: each.build_layout(usual - each.signs) for sid, each in matchers.items()}


class _Sign(Enum):
    """A sign that a folder is part of the disk. Servers are copied alike, so its absence on only some is a doubt."""

    MYID = auto()
    DATA_DIR_NAME = auto()
    LOG_DIR_NAME = auto()


class _Matcher:
    def __init__(self, files: DiscoveredFiles, sid: int, read_errors: list[str]) -> None:
        self._sid, self._errors, self._note = sid, read_errors, files.misplaced_notes.get(sid)
        self._sources = {
            PurePosixPath(folder): each for folder, each in sorted(files.disks.get(sid, {}).items())
        }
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
        self._empty = [PurePosixPath(each) for each in files.empty_folders.get(sid, ())]
        self._configs = [PurePosixPath(each) for each in files.settings.by_path]
        self._usable = usable = [folder for folder in self._sources if not self._is_set_aside(folder)]
        with_data = [each for each in usable if self._kinds[each] != {LOG} or self._has_myid(each)]
        # Beside a known dataDir, a folder with only logs cannot stand for it.
        known = self._myid if usable and self._fit_data_dir(self._myid) else None
        self._data = self._choose(with_data if with_data or known else usable, self._rank_data_folder)
        self._data_dir = next(map(_get_root, self._data), known)
        named = [each for each in usable if each not in self._data and self._is_log_dir(each, self._data_dir)]
        self._logs = self._choose(named, lambda folder: (-len(folder.parts),))
        found = (any(map(self._has_myid, self._data)), self._fit_data_dir(self._data_dir), named)
        self.signs = {sign for sign, is_found in zip(_Sign, found, strict=True) if is_found}

    def build_layout(self, lacking: set[_Sign]) -> DiskLayout:
        """Return the layout, given the signs that only other servers have."""
        disk, usable, assumed = [*self._data, *self._logs], self._usable, None
        doubtful = [folder for folder in self._data if self._may_be_unread(folder, lacking)]
        for kind in (SNAPSHOT,) if self._logs else (SNAPSHOT, LOG):
            others = [each for each in usable if self._can_supply(each, kind, disk, lacking)]
            for folder in self._choose(others, lambda each: (not self._is_backup(each), -len(each.parts))):
                disk.append(folder)
                if kind != LOG or not self._may_be_log_dir(folder, lacking):
                    doubtful.append(folder)
                elif _Sign.DATA_DIR_NAME in self.signs:
                    assumed = str(folder)
        copies = [folder for folder in self._sources if folder not in disk]
        # Copies with just what the disk lacks may be a part of it that the recording has renamed.
        if all(
            self._kinds[one].isdisjoint(self._kinds[other] - {EPOCH}) for one, other in product(disk, copies)
        ):
            doubtful += [folder for folder in copies if self._kinds[folder] != {EPOCH}]
        return DiskLayout(
            list(chain.from_iterable(self._sources[folder] for folder in disk)),
            {str(folder): self._sources[folder] for folder in copies},
            next(map(str, doubtful), None),
            self._note or next((str(folder) for folder in disk if self._is_misplaced(folder, disk)), None),
            assumed,
            frozenset(str(folder) for folder in copies if folder not in usable),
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

    def _fit_data_dir(self, path: PurePosixPath | None) -> int:
        """Return `measure_fit` for the ``dataDir``. ``collect`` merges both folders into one with the server's name."""
        if path is None or path.name == f"s{self._sid}":
            return 0
        return measure_fit(path, (each.data for each in self._configured))

    def _has_empty_rival(self, folder: PurePosixPath, configured: Collection[PurePosixPath]) -> bool:
        """Return whether an empty folder fits a configured path at least as well."""
        fit = max(measure_fit(_get_root(folder), configured), 1)
        return any(
            measure_fit(_get_root(each), configured) >= fit and not self._is_backup(each)
            for each in self._empty
        )

    def _is_set_aside(self, folder: PurePosixPath) -> bool:
        """Return whether the recording shows the server's ``version-2`` to be elsewhere, even if it is missing."""
        parent = folder.parent
        if folder / DATA_FOLDER in self._sources or (parent.name == DATA_FOLDER and self._has_myid(parent)):
            return True
        if folder.name.startswith(DATA_FOLDER) and folder.name != DATA_FOLDER:
            names = {path.name for path in chain(*self._configured)}
            return parent == self._myid or parent.name in names or parent / DATA_FOLDER in self._sources
        is_elsewhere = not (self._has_myid(folder) or self._is_log_dir(folder, self._myid))
        is_outranked = self._fit_data_dir(self._myid) >= max(self._fit_data_dir(_get_root(folder)), 1)
        return is_elsewhere and is_outranked and self._kinds[folder] != {LOG}

    def _rank_data_folder(self, folder: PurePosixPath) -> tuple[int, ...]:
        root = _get_root(folder)
        fit, has_myid = self._fit_data_dir(root), self._has_myid(folder)
        is_at_home = self._home is not None and folder.is_relative_to(self._home)
        return (
            not self._is_backup(folder),
            fit > 1,
            bool(fit or has_myid),
            is_at_home,
            -len(root.parts),
            fit,
            has_myid,
        )

    def _may_be_unread(self, folder: PurePosixPath, lacking: set[_Sign]) -> bool:
        """Return whether something suggests that the best data folder is not in the ``dataDir``."""
        root = _get_root(folder)
        if self._is_backup(folder) or self._has_empty_rival(folder, [each.data for each in self._configured]):
            return True
        if not self._has_myid(folder) and any(map(self._has_myid, self._usable)):
            return True
        if self._fit_data_dir(root):
            return folder == root and self._has_myid(folder)  # the version-2 is missing
        if (
            self._myid
            and not self._has_myid(folder)
            and (_Sign.MYID in lacking or self._myid / DATA_FOLDER in self._empty)
        ):
            return True
        return _Sign.DATA_DIR_NAME in lacking and parse_server_number(root.name) is None

    def _is_backup(self, folder: PurePosixPath) -> bool:
        """Return whether a name suggests a backup. The folders that have a zoo.cfg, or that one names, do not count."""
        shared = max((count_shared(folder.parts, each.parts) for each in self._configs), default=-2)
        names = set(folder.parts[shared:]).difference(*(path.parts for path in chain(*self._configured)))
        return any(map(BACKUP_NAME_PATTERN.search, names))

    def _is_log_dir(self, folder: PurePosixPath, data_dir: PurePosixPath | None) -> bool:
        """Return whether the part of the path that ``data_dir`` does not share is the end of the ``dataLogDir``."""
        parts = folder.parent.parts
        own = parts[count_shared(parts[:-1], data_dir.parts) if data_dir else -1 :]
        return folder.name == DATA_FOLDER and any(each.parts[-len(own) :] == own for each in self._log_dirs)

    def _can_supply(
        self, folder: PurePosixPath, kind: str, disk: Sequence[PurePosixPath], lacking: set[_Sign]
    ) -> bool:
        """Return whether a folder that no zoo.cfg names may have the disk's files of one kind."""
        if folder in disk or self._kinds[folder] != {kind}:
            return False
        may_be_read = kind == LOG and self._may_be_log_dir(folder, lacking)
        if not may_be_read and _Sign.DATA_DIR_NAME in self.signs and folder.name == DATA_FOLDER:
            return False
        closeness = {
            each: count_shared(folder.parts, each.parts)
            for each in self._sources
            if self._kinds[each] != {kind}
        }
        if disk and any(count > count_shared(folder.parts, disk[0].parts) for count in closeness.values()):
            return False  # it is the other half of a copy
        if not any(kind in self._kinds[each] for each in disk):
            return True
        # Logs that were left in the dataDir belong to the disk, although the server does not start with them.
        names = {file.basename for each in disk for file in self._sources[each]}
        return may_be_read and names.isdisjoint(file.basename for file in self._sources[folder])

    def _may_be_log_dir(self, folder: PurePosixPath, lacking: set[_Sign]) -> bool:
        """Return whether nothing contradicts that the recording has renamed the ``dataLogDir`` to this folder."""
        # A copy of the parent of both folders would have kept both names.
        has_parent = self._fit_data_dir(self._data_dir) > 1 and all(
            each.logs.parent == each.data.parent for each in self._configured
        )
        return not (
            has_parent
            or _Sign.LOG_DIR_NAME in lacking
            or (self._configured and not self._log_dirs)
            or self._is_backup(folder)
            or self._has_empty_rival(folder, self._log_dirs)
            or (
                folder == _get_root(folder)
                and folder.name in {each.name for each in self._log_dirs}
                and _Sign.DATA_DIR_NAME in self.signs
            )
        )

    def _is_misplaced(self, folder: PurePosixPath, disk: Sequence[PurePosixPath]) -> bool:
        if not self._log_dirs or any(each.logs == each.data for each in self._configured):
            return False
        if folder != disk[0]:
            return SNAPSHOT in self._kinds[folder]
        # A recording may merge two folders that have one name.
        root = _get_root(folder)
        is_named = self._fit_data_dir(root) > measure_fit(root, self._log_dirs)
        return LOG in self._kinds[folder] and (
            len(disk) > 1 or is_named or self._has_empty_rival(folder, self._log_dirs)
        )


def _get_root(folder: PurePosixPath) -> PurePosixPath:
    """Return the folder that stands for the ``dataDir`` or ``dataLogDir``. A recording may omit the ``version-2``."""
    return folder.parent if folder.name == DATA_FOLDER else folder
