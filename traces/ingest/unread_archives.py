"""Judges the archives that are not read, because they are nested or have an unsupported compression.

Such an archive is an unusable file, unless something shows that it cannot matter: it is a jar, or a tar or zip archive
that has no evidence and is small enough for `read_members` (96 MiB and 10,000 files when unpacked).
If it may hold a server's disk, no copy takes the disk's place.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from enum import Enum, auto
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.archive_members import is_packed, read_members
from zabcheck.traces.ingest.marks import MARKS, Kind
from zabcheck.traces.ingest.settings import BACKUP_NAME_PATTERN, DATA_FOLDER
from zabcheck.traces.ingest.unread_logs import CONTROL_PATTERN, SAMPLE_BYTES

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

ARCHIVE_NAME_PATTERN = re.compile(MARKS[Kind.ARCHIVE].name)


class Content(Enum):
    """The kind of input that a member of an archive would add to the recording."""

    NOTHING = auto()
    SETTINGS = auto()  # a ``myid`` or a zoo.cfg
    DATA = auto()  # a file of a ``version-2``
    OTHER_EVIDENCE = auto()
    UNKNOWN = auto()


class UnreadArchive(NamedTuple):
    """An archive that may hold data files."""

    name: str
    owner: int | None
    is_in_server_folder: bool


def is_archive(source: Source) -> bool:
    """Return whether a file packs other files. A jar has only code, and macOS stores attributes under ``._``."""
    if source.basename.endswith(".jar") or source.basename.startswith("._"):
        return False
    try:
        with source.open() as stream:
            head = stream.read(SAMPLE_BYTES)
    except UnreadableError:
        return True
    is_text = bool(head) and not CONTROL_PATTERN.search(head)  # such as the checksum in X.tar.gz.sha512
    return is_packed(head) or (bool(ARCHIVE_NAME_PATTERN.search(source.basename)) and not is_text)


def find_missed_content(
    archive: Source,
    classify: Callable[[Source], Content],
    data_folders: Mapping[PurePosixPath, Sequence[Source]],
) -> set[Content]:
    """Return what the recording lacks without an archive, given the files of each folder that was read."""
    members = read_members(archive)
    content = {Content.UNKNOWN} if members is None else set(map(classify, members)) - {Content.NOTHING}
    if content and _is_copy(PurePosixPath(archive.name), members, data_folders):
        return {Content.OTHER_EVIDENCE}  # it is not the disk, but may have commits that the disk has lost
    return content


def _is_copy(
    archive: PurePosixPath,
    members: Sequence[Source] | None,
    data_folders: Mapping[PurePosixPath, Sequence[Source]],
) -> bool:
    """Return whether the data files in an archive are a copy of a ``version-2`` beside it."""
    stem = ARCHIVE_NAME_PATTERN.sub("", archive.name)
    if archive.parent / stem / DATA_FOLDER in data_folders:
        return True
    beside = data_folders.get(archive.parent / DATA_FOLDER)
    if beside is None:
        return False
    if stem.startswith(DATA_FOLDER) or BACKUP_NAME_PATTERN.search(stem):
        return True
    # Beside a folder without logs, the archive may replace a separate dataLogDir.
    return members is not None and any(each.basename.startswith("log.") for each in beside)


def make_unread_error(archive: Source) -> UnreadableError:
    reason = (
        "an archive within an archive, or with a compression other than gzip, is not read, and this one may "
        f"hold evidence; {MARKS[Kind.ARCHIVE].remedy}, or remove it"
    )
    return UnreadableError(archive.name, None, reason)
