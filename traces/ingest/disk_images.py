"""Decides which of a server's folders are its disk, from which it starts, and which are copies.

The disk is in the ``dataDir`` and the ``dataLogDir`` of the server's zoo.cfg. A recording has other paths than the
server, so a folder is matched by the ``myid`` beside it, or by the end of its path. If none matches, the only folder
with such files takes its place. That is a doubt if anything suggests that the server reads another folder.
Folders are compared by their `archive_paths`.

A linked folder within the recording is read under its real name, so the link's name identifies no disk.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Sequence
from enum import Enum, auto
from itertools import chain
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.traces.ingest.archive_paths import find_archive
from zabcheck.traces.ingest.disk_layout import EPOCH, LOG, SNAPSHOT, DiskLayout
from zabcheck.traces.ingest.owners import get_dirname, parse_server_number
from zabcheck.traces.ingest.settings import BACKUP_NAME_PATTERN, DATA_FOLDER, count_shared, measure_fit
from zabcheck.traces.results.folders import is_renamed_data_folder

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.archive_paths import RealFolders
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles


class Sign(Enum):
    """A sign that a folder is part of the disk. Servers are copied alike, so its absence on only some is a doubt."""

    MYID = auto()
    DATA_DIR_NAME = auto()
    LOG_DIR_NAME = auto()


class _DataRank(NamedTuple):
    """The reasons to take a folder for the ``dataDir``'s ``version-2``, strongest first. The greatest rank wins."""

    has_ordinary_name: bool  # a backup of the whole ``dataDir`` has all the other signs too
    has_parent_name: bool  # the last name alone, such as ``data``, is common
    is_identified: bool  # by the name of the ``dataDir``, or by the ``myid``
    is_at_home: bool  # below the folder with the server's ``myid`` or log
    shallowness: int  # copies are usually put in a subfolder
    fit: int
    has_myid: bool


class DiskMatcher:
    """Finds the disk of one server. A *folder* has data files, and its *root* is the folder that a zoo.cfg names."""

    def __init__(
        self, files: DiscoveredFiles, sid: int, excluded: frozenset[PurePosixPath] = frozenset()
    ) -> None:
        self._files, self._sid, self._note = files, sid, files.misplaced_notes.get(sid)
        self.excluded = excluded  # guesses that are taken to be wrong
        # By guessed folder, all that could take its place, including itself. Complete after `build_layout`.
        self.rivals: dict[PurePosixPath, list[PurePosixPath]] = {}
        self._real = files.real_folders
        self._real_data_folders = {PurePosixPath(each) for each in files.real_data_folders.get(sid, ())}
        self._stored = _resolve_folders(files.disks.get(sid, {}), self._real)
        self._sources = {folder: files.disks[sid][stored] for folder, stored in self._stored.items()}
        self._kinds = {folder: set(map(_get_kind, each)) for folder, each in self._sources.items()}
        self._configured = files.settings.list_folders(sid)
        self._data_dirs = [each.data for each in self._configured]
        self._log_dirs = {each.logs for each in self._configured if each.logs != each.data}
        self._myid = self._real.resolve(files.myids[sid]) if sid in files.myids else None
        self._all_myids = {self._real.resolve(each) for each in files.all_myids.get(sid, ())}
        self._home = self._real.resolve(files.server_folders[sid]) if sid in files.server_folders else None
        self._empty = [self._real.resolve(each) for each in files.empty_folders.get(sid, ())]
        self._config_folders = [self._real.resolve(get_dirname(each)) for each in files.settings.by_path]
        self._own_config_folders = [
            self._real.resolve(get_dirname(each))
            for each in files.settings.by_path
            if files.settings.owners.get(each) == sid
        ]
        self._set_aside = [folder for folder in self._sources if self._is_set_aside(folder)]
        self._usable = [
            each for each in self._sources if each not in self._set_aside and each not in excluded
        ]
        self.signs: set[Sign] = set()
        self._data, self._data_dir = self._find_data_folder()
        self._logs = self._find_log_folder()

    def exclude(self, folders: frozenset[PurePosixPath]) -> DiskMatcher:
        return DiskMatcher(self._files, self._sid, folders)

    def list_rivals(self) -> list[str]:
        return sorted({self._show(folder) for folder in chain(*self.rivals.values())})

    @property
    def data_folder(self) -> str | None:
        return self._show(self._data) if self._data else None

    @property
    def is_identified(self) -> bool:
        """Whether the folder with the snapshots has the ``myid`` or the name of the ``dataDir``."""
        return self._data is not None and not self.signs.isdisjoint((Sign.MYID, Sign.DATA_DIR_NAME))

    @property
    def is_wiped_beside_myid(self) -> bool:
        return any(
            each / DATA_FOLDER in self._empty and not self._is_backup(each) for each in self._all_myids
        )

    def list_possible_disks(self) -> list[str]:
        """Return the folders with snapshots that are set aside for a ``version-2`` which the recording lacks."""
        if self.is_identified or self.is_wiped_beside_myid:
            return []
        return [
            self._show(each)
            for each in self._set_aside
            if SNAPSHOT in self._kinds[each] and not self._is_archived_copy(each)
        ]

    def list_namesakes(self) -> list[str]:
        """Return the folders such as ``version-2-final`` that only their names tell from the disk beside them."""
        if self._data is None or self._data.name != DATA_FOLDER:
            return []
        # ZooKeeper gave a real folder its name, but a user named an archive.
        archive = find_archive(self._stored[self._data])
        is_named_by_user = archive is not None and self._real.resolve(str(archive)) == self._data
        if self.is_identified and not is_named_by_user:
            return []
        # The archive version-2-final.tgz may have a top folder version-2.
        roots = {each: _get_root(each) for each in self._sources if SNAPSHOT in self._kinds[each]}
        return [
            self._show(each)
            for each, root in roots.items()
            if root.parent == self._data.parent
            and _is_namesake(root.name)
            and not self._is_archived_copy(each)
        ]

    def list_possible_parts(self, layout: DiskLayout) -> list[str]:
        """Return the copies that may be parts of the disk, as when its files were stored in several archives."""
        names = {file.basename for file in layout.files}
        return [
            self._show(folder)
            for folder, files in self._sources.items()
            if names and names.isdisjoint(file.basename for file in files) and self._may_be_part(folder)
        ]

    def _may_be_part(self, folder: PurePosixPath) -> bool:
        """Return whether the name and the place of a folder leave it open that the server reads its files."""
        archive = find_archive(self._stored[folder])
        is_packed_within_disk = archive is not None and archive.parent.name == DATA_FOLDER
        # Beside version-2.tgz, version-2-part2.tgz has no real folder of which it could be a copy.
        is_beside_archive = (
            archive is not None and _is_namesake(archive.name) and not self._is_archived_copy(folder)
        )
        if is_packed_within_disk or is_beside_archive:
            return True
        return folder not in self._set_aside and not self._is_backup(folder)

    def find_possible_copy(self, lacking: set[Sign]) -> str | None:
        """Return the folder that is taken for the disk for want of another, if the disk may be wiped or left out."""
        if self._data is None or self._is_beside_config(_get_root(self._data)):
            return None
        is_myid_alone = self._myid is not None and (Sign.MYID in lacking or not self.is_identified)
        is_doubted = not self.is_identified and self._may_be_unread(self._data, lacking)
        return self._show(self._data) if self.may_be_wiped or is_myid_alone or is_doubted else None

    @property
    def may_be_wiped(self) -> bool:
        """Whether an empty ``version-2``, or an empty folder with the name of the ``dataDir``, may be the disk."""
        if self.is_wiped_beside_myid or self._data is None:
            return self.is_wiped_beside_myid
        return self._may_replace_wiped_disk(self._data) or self._has_empty_rival(self._data, self._data_dirs)

    def _may_replace_wiped_disk(self, folder: PurePosixPath) -> bool:
        """Return whether the server has an empty ``version-2`` that would be a rival of this folder if it had files."""
        return any(
            not (self._is_log_dir(each, self._data_dir) or self._rules_out(folder, each))
            for each in self._list_wiped_folders()
        )

    def _list_wiped_folders(self) -> list[PurePosixPath]:
        return [each for each in self._empty if each.name == DATA_FOLDER and not self._is_backup(each)]

    def _find_data_folder(self) -> tuple[PurePosixPath | None, PurePosixPath | None]:
        """Return the folder with the snapshots and epoch files, and the ``dataDir``, which may have no such folder."""
        known_data_dir = self._myid if self._usable and self._fit_data_dir(self._myid) else None
        candidates = [each for each in self._usable if not self._has_only_logs(each) or self._has_myid(each)]
        if not candidates and not known_data_dir:
            candidates = self._usable  # the server may have lost all its other files
        if candidates or self.excluded:
            # Which of several myids is the copy may itself be a guess.
            candidates = [*candidates, *(each for each in self._set_aside if self._has_rival_myid(each))]
        folder = self._choose(candidates, self._rank_data_folder, self._rules_out)
        if folder and self._has_any_myid(folder) and not self._has_myid(folder):
            self._myid = folder if folder in self._all_myids else _get_root(folder)
        data_dir = _get_root(folder) if folder else known_data_dir
        if folder and self._has_myid(folder):
            self.signs.add(Sign.MYID)
        if self._fit_data_dir(data_dir):
            self.signs.add(Sign.DATA_DIR_NAME)
        return folder, data_dir

    def _has_rival_myid(self, folder: PurePosixPath) -> bool:
        """Return whether a folder has its own ``myid``, and is set aside only because of another one."""
        is_data_folder = folder.name == DATA_FOLDER and not self._is_archived_copy(folder)
        return is_data_folder and self._has_any_myid(folder) and folder not in self.excluded

    def _find_log_folder(self) -> PurePosixPath | None:
        """Return the folder that has the name of a separate ``dataLogDir``."""
        named = [
            each for each in self._usable if each != self._data and self._is_log_dir(each, self._data_dir)
        ]
        if named:
            self.signs.add(Sign.LOG_DIR_NAME)
        return self._choose(named, lambda folder: (-len(folder.parts),), self._is_original_of)

    def _is_original_of(self, folder: PurePosixPath, other: PurePosixPath) -> bool:
        """Return whether, of two folders that the zoo.cfg names, the other one is a backup."""
        return self._is_backup(other) and not self._is_backup(folder)

    def build_layout(self, lacking: set[Sign]) -> DiskLayout:
        """Return the layout, given the signs that only other servers have."""
        disk = [folder for folder in (self._data, self._logs) if folder]
        doubtful = [self._data] if self._data and self._may_be_unread(self._data, lacking) else []
        # After a change of the dataLogDir, the old folder may have the same last name as the new, empty one.
        if self._logs and self._has_empty_rival(self._logs, self._log_dirs):
            doubtful.append(self._logs)
        assumed, guessed = None, []
        for kind in (SNAPSHOT,) if self._logs else (SNAPSHOT, LOG):
            if (folder := self._find_unnamed_part(kind, disk, lacking)) is None:
                continue
            disk.append(folder)
            is_renamed_log_dir = kind == LOG and self._may_be_log_dir(folder, lacking)
            if not is_renamed_log_dir or self._list_wiped_folders():
                doubtful.append(folder)
                guessed.append(self._show(folder))
            elif self._log_dirs:
                assumed = self._show(folder)
        copies = [folder for folder in self._sources if folder not in disk]
        if self._may_complete_disk(copies, disk):
            doubtful += [folder for folder in copies if self._kinds[folder] != {EPOCH}]
        misplaced = (self._show(folder) for folder in disk if self._is_misplaced(folder, disk))
        return DiskLayout(
            files=[source for folder in disk for source in self._sources[folder]],
            copies={self._show(folder): self._sources[folder] for folder in copies},
            unread=self._show(doubtful[0]) if doubtful else None,
            misplaced=self._note or next(misplaced, None),
            assumed=assumed,
            archive=next(filter(None, map(self._find_replacing_archive, disk)), None),
            guessed_parts=tuple(guessed),
            set_aside=frozenset(self._show(folder) for folder in copies if folder in self._set_aside),
        )

    def _find_replacing_archive(self, folder: PurePosixPath) -> str | None:
        """Return the archive in the place of a folder of the disk, unless the server could not start without it."""
        if (archive := find_archive(self._stored[folder])) is None:
            return None
        unpacked = self._real.resolve(str(archive))
        leaves_myid = self._myid is not None and not self._myid.is_relative_to(unpacked)
        is_in_place = unpacked.name == DATA_FOLDER or (leaves_myid and unpacked == _get_root(folder))
        return str(archive) if is_in_place else None

    def _find_unnamed_part(
        self, kind: str, disk: Sequence[PurePosixPath], lacking: set[Sign]
    ) -> PurePosixPath | None:
        """Return the folder that has the disk's files of one kind, although no zoo.cfg names it."""
        candidates = [each for each in self._usable if self._can_supply(each, kind, disk, lacking)]
        return self._choose(candidates, lambda each: (not self._is_backup(each), -len(each.parts)))

    def _may_complete_disk(self, copies: Sequence[PurePosixPath], disk: Sequence[PurePosixPath]) -> bool:
        """Return whether the copies have just what the disk lacks, so that they may be a renamed part of it."""
        on_disk = {kind for folder in disk for kind in self._kinds[folder]}
        return all(on_disk.isdisjoint(self._kinds[folder] - {EPOCH}) for folder in copies)

    def _choose(
        self,
        folders: Sequence[PurePosixPath],
        rank: Callable[[PurePosixPath], tuple[int, ...]],
        rules_out: Callable[[PurePosixPath, PurePosixPath], bool] = lambda _one, _other: False,
    ) -> PurePosixPath | None:
        """Return the only folder that no other rules out. If several remain, guess by rank, and record the rivals."""
        remaining = [
            each for each in folders if not any(rules_out(other, each) for other in folders if other != each)
        ]
        remaining = remaining or list(folders)  # the evidence is contradictory
        best = max(remaining, key=rank, default=None)
        if best and len(remaining) > 1:
            self.rivals[best] = remaining
        return best

    def _rules_out(self, folder: PurePosixPath, other: PurePosixPath) -> bool:
        """Return whether a ``myid`` or the zoo.cfg shows that the server starts from ``folder``, not from ``other``."""
        has_myid, other_has_myid = self._has_any_myid(folder), self._has_any_myid(other)
        if has_myid and not other_has_myid:
            return not (self._is_named_better(other, folder) or self._may_be_copy_of(folder, other))
        # A backup of a whole dataDir has its myid too, and may have its name.
        is_other_backup = self._is_original_of(folder, other)
        if other_has_myid and not has_myid:
            return is_other_backup and self._is_named_better(folder, other)
        is_identified = has_myid or self._fit_data_dir(_get_root(folder)) > 0
        # Users add a copy to the folder of a server, whose own version-2 and myid are at its top.
        contains_other = has_myid and other.is_relative_to(_get_root(folder))
        # Beside zk1/data-copy, zk1/monday/data may be the backup: one has the name of a copy, and one the place.
        is_plain_original = is_identified and is_other_backup and len(folder.parts) <= len(other.parts)
        return self._is_named_better(folder, other) or contains_other or is_plain_original

    def _may_be_copy_of(self, folder: PurePosixPath, other: PurePosixPath) -> bool:
        """Return whether a folder has the name or the place of a backup of ``other``, which may include the myid."""
        if self._is_named_better(folder, other):
            return False
        root, other_root = _get_root(folder), _get_root(other)
        is_within_other = other_root in root.parents
        is_other_at_home = other_root in self._own_config_folders and root not in self._own_config_folders
        return self._is_original_of(other, folder) or is_within_other or is_other_at_home

    def _is_named_better(self, folder: PurePosixPath, other: PurePosixPath) -> bool:
        """Return whether the zoo.cfg names ``folder`` rather than ``other``."""
        root, other_root = _get_root(folder), _get_root(other)
        if self._is_beside_config(root) != self._is_beside_config(other_root):
            return self._is_beside_config(root)
        fit, other_fit = self._fit_data_dir(root), self._fit_data_dir(other_root)
        # Beside zk1/volume, the name of zk1/monday/data shows nothing, because a copy may keep the dataDir's name.
        has_fewer_other_names = len(root.parts) - fit < len(other_root.parts) - other_fit
        other_names = root.parts[count_shared(root.parts, other_root.parts) : len(root.parts) - fit]
        is_in_server_folder = all(parse_server_number(name) is not None for name in other_names)
        return fit > other_fit and has_fewer_other_names and is_in_server_folder

    def _is_beside_config(self, root: PurePosixPath) -> bool:
        """Return whether a folder has the ``dataDir``'s name, and was copied together with the zoo.cfg."""
        if not (fit := self._fit_data_dir(root)):
            return False
        copied = PurePosixPath(*root.parts[:-fit])
        return any(each.is_relative_to(copied) for each in self._own_config_folders)

    def _has_any_myid(self, folder: PurePosixPath) -> bool:
        """Like `_has_myid`, but the ``myid`` may be one that seems to be a copy."""
        return not self._all_myids.isdisjoint((folder, _get_root(folder)))

    def _show(self, folder: PurePosixPath) -> str:
        return str(PurePosixPath(self._stored[folder]))

    def _has_only_logs(self, folder: PurePosixPath) -> bool:
        return self._kinds[folder] == {LOG}

    def _has_myid(self, folder: PurePosixPath) -> bool:
        return self._myid in (folder, _get_root(folder))

    def _fit_data_dir(self, path: PurePosixPath | None) -> int:
        """Return `measure_fit` for the ``dataDir``. ``collect`` merges both folders into one with the server's name."""
        if path is None or path.name == f"s{self._sid}":
            return 0
        return measure_fit(path, self._data_dirs)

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
        # A repair moves faulty files one level up, or into a subfolder.
        is_above_data_folder = folder / DATA_FOLDER in self._sources
        is_within_data_folder = parent.name == DATA_FOLDER and self._has_myid(parent)
        is_nesting_configured = any(each.are_nested for each in self._configured)
        is_moved = (is_above_data_folder or is_within_data_folder) and not is_nesting_configured
        if is_moved or self._is_archived_copy(folder):
            return True
        if is_renamed_data_folder(folder.name):
            # Elsewhere, a name such as version-2-zk1 may be the one under which the disk was copied.
            configured_names = {path.name for path in chain(*self._configured)}
            is_in_root = parent == self._myid or parent.name in configured_names
            return is_in_root or parent / DATA_FOLDER in self._sources
        return self._is_outside_known_data_dir(folder)

    def _is_archived_copy(self, folder: PurePosixPath) -> bool:
        """Return whether the folder is in an archive beside a real ``version-2``. ZooKeeper reads no archive."""
        stored = self._stored[folder]
        if (archive := find_archive(stored)) is None:
            return False
        if self._real.has_original(stored):
            return True
        is_beside = not self._real_data_folders.isdisjoint((archive.parent / DATA_FOLDER, archive.parent))
        # That version-2 stands only for the dataDir if the archive replaces a separate dataLogDir.
        is_log_dir = self._has_only_logs(folder) and self._is_log_dir(folder, archive.parent)
        return is_beside and not is_log_dir

    def _is_outside_known_data_dir(self, folder: PurePosixPath) -> bool:
        """Return whether the ``myid`` and the zoo.cfg agree on a ``dataDir`` that does not have this folder."""
        is_myid_in_copy = self._myid is not None and self._may_be_copy_of(self._myid / DATA_FOLDER, folder)
        may_be_disk = self._has_myid(folder) or self._is_log_dir(folder, self._myid) or is_myid_in_copy
        is_outranked = self._fit_data_dir(self._myid) >= max(self._fit_data_dir(_get_root(folder)), 1)
        # A folder with only logs may be a renamed dataLogDir.
        return is_outranked and not may_be_disk and not self._has_only_logs(folder)

    def _rank_data_folder(self, folder: PurePosixPath) -> _DataRank:
        root = _get_root(folder)
        fit, has_myid = self._fit_data_dir(root), self._has_myid(folder)
        return _DataRank(
            has_ordinary_name=not self._is_backup(folder),
            has_parent_name=fit > 1,
            is_identified=fit > 0 or has_myid,
            is_at_home=self._home is not None and folder.is_relative_to(self._home),
            shallowness=-len(root.parts),
            fit=fit,
            has_myid=has_myid,
        )

    def _may_be_unread(self, folder: PurePosixPath, lacking: set[Sign]) -> bool:
        """Return whether something suggests that the best data folder is not in the ``dataDir``."""
        root, has_myid = _get_root(folder), self._has_myid(folder)
        is_myid_beside_other = not has_myid and any(map(self._has_myid, self._usable))
        if self._is_backup(folder) or self._has_empty_rival(folder, self._data_dirs) or is_myid_beside_other:
            return True
        if self._may_replace_wiped_disk(folder):
            return True
        if self._fit_data_dir(root):
            # The dataDir was copied with its name and its myid, so it would have kept a version-2.
            lacks_data_folder = folder == root
            return lacks_data_folder and has_myid
        if self._myid and not has_myid and Sign.MYID in lacking:
            return True
        # A copy of the dataDir is often named after its server.
        has_server_name = parse_server_number(root.name) is not None
        return Sign.DATA_DIR_NAME in lacking and not has_server_name

    def _is_backup(self, folder: PurePosixPath) -> bool:
        """Return whether a name suggests a backup. The folders that have a zoo.cfg, or that one names, do not count."""
        if self._config_folders:
            own_names = folder.parts[
                max(count_shared(folder.parts, each.parts) for each in self._config_folders) :
            ]
        else:
            own_names = folder.parts[-2:]  # the others may be those of the whole recording
        configured_names = {name for path in chain(*self._configured) for name in path.parts}
        return any(BACKUP_NAME_PATTERN.search(name) for name in own_names if name not in configured_names)

    def _is_log_dir(self, folder: PurePosixPath, data_dir: PurePosixPath | None) -> bool:
        """Return whether the part of the path that ``data_dir`` does not share is the end of the ``dataLogDir``."""
        if folder.name != DATA_FOLDER:
            return False
        parts = folder.parent.parts
        own = parts[count_shared(parts[:-1], data_dir.parts) :] if data_dir else parts[-1:]
        return any(each.parts[-len(own) :] == own for each in self._log_dirs)

    def _can_supply(
        self, folder: PurePosixPath, kind: str, disk: Sequence[PurePosixPath], lacking: set[Sign]
    ) -> bool:
        """Return whether a folder that no zoo.cfg names may have the disk's files of one kind."""
        if folder in disk or self._kinds[folder] != {kind}:
            return False
        may_be_read = kind == LOG and self._may_be_log_dir(folder, lacking)
        # The recording keeps the server's names, so the server would not look for this version-2.
        is_in_other_root = Sign.DATA_DIR_NAME in self.signs and folder.name == DATA_FOLDER
        if is_in_other_root and not may_be_read:
            return False
        if disk and self._is_half_of_copy(folder, disk[0]):
            return False
        is_kind_missing = not any(kind in self._kinds[each] for each in disk)
        if is_kind_missing:
            return True
        # Logs that were left in the dataDir belong to the disk, although the server does not start with them.
        names = {file.basename for each in disk for file in self._sources[each]}
        repeats_files = any(file.basename in names for file in self._sources[folder])
        return may_be_read and not repeats_files

    def _is_half_of_copy(self, folder: PurePosixPath, data_folder: PurePosixPath) -> bool:
        """Return whether a folder with other kinds of files is nearer to this one than the disk is."""
        shared_with_disk = count_shared(folder.parts, data_folder.parts)
        others = (each for each in self._sources if self._kinds[each] != self._kinds[folder])
        return any(count_shared(folder.parts, each.parts) > shared_with_disk for each in others)

    def _may_be_log_dir(self, folder: PurePosixPath, lacking: set[Sign]) -> bool:
        """Return whether nothing contradicts that the recording has renamed the ``dataLogDir`` to this folder."""
        has_no_log_dir = bool(self._configured) and not self._log_dirs
        # A copy of the parent of both folders would have kept both names.
        have_one_parent = all(each.logs.parent == each.data.parent for each in self._configured)
        is_parent_copied = have_one_parent and self._fit_data_dir(self._data_dir) > 1
        is_named_on_other_servers = Sign.LOG_DIR_NAME in lacking
        # Both folders have their own names, so the logs lie in the dataLogDir itself, where no server looks.
        is_outside_data_folder = (
            folder.name in {each.name for each in self._log_dirs} and Sign.DATA_DIR_NAME in self.signs
        )
        return not (
            has_no_log_dir
            or is_parent_copied
            or is_named_on_other_servers
            or is_outside_data_folder
            or self._is_backup(folder)
            or self._has_empty_rival(folder, self._log_dirs)
        )

    def _is_misplaced(self, folder: PurePosixPath, disk: Sequence[PurePosixPath]) -> bool:
        """Return whether a folder of the disk has files that belong in the other one."""
        may_share_one_folder = not self._log_dirs or any(each.logs == each.data for each in self._configured)
        if may_share_one_folder:
            return False
        if folder != disk[0]:
            return SNAPSHOT in self._kinds[folder]
        # A recording may merge the two folders, so logs beside snapshots need a sign that this is the dataDir alone.
        root = _get_root(folder)
        has_data_dir_name = self._fit_data_dir(root) > measure_fit(root, self._log_dirs)
        has_separate_log_dir = len(disk) > 1 or self._has_empty_rival(folder, self._log_dirs)
        return LOG in self._kinds[folder] and (has_data_dir_name or has_separate_log_dir)


def _resolve_folders(folders: Iterable[str], real: RealFolders) -> dict[PurePosixPath, str]:
    """Return each stored path by the path that it stands for. Folders that would be merged keep their own."""
    resolved = {each: real.resolve(each) for each in sorted(folders)}
    counts = Counter(resolved.values())
    return {path if counts[path] == 1 else PurePosixPath(each): each for each, path in resolved.items()}


def _is_namesake(name: str) -> bool:
    """Return whether a name extends ``version-2`` without saying that the folder is a backup."""
    suffix = name.removeprefix(DATA_FOLDER)
    return name.startswith(DATA_FOLDER) and not BACKUP_NAME_PATTERN.search(suffix)


def _get_kind(source: Source) -> str:
    return EPOCH if source.basename in EPOCH_FILES else source.basename.partition(".")[0]


def _get_root(folder: PurePosixPath) -> PurePosixPath:
    """Return the folder that stands for the ``dataDir`` or ``dataLogDir``. A recording may omit the ``version-2``."""
    return folder.parent if folder.name == DATA_FOLDER else folder
