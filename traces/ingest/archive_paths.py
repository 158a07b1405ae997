"""Reads the path of an archive's member as if the archive were a folder.

``X.tar.gz`` stands for the folder ``X``, and a top folder ``X`` in it is not doubled. It is never merged with
another folder. These paths only serve to recognize folders by name. Results and plans show the stored paths, at which
the user finds the files.
"""

import os
from dataclasses import dataclass
from pathlib import PurePosixPath

from zabcheck.formats.streams.source import ARCHIVE_SUFFIXES
from zabcheck.traces.ingest.owners import get_dirname


def strip_archive_suffix(name: str) -> str | None:
    """Return the name of the folder for which an archive stands, or ``None`` if this is no archive's name."""
    suffix = next((each for each in ARCHIVE_SUFFIXES if name.lower().endswith(each)), None)
    return (name[: -len(suffix)] or None) if suffix else None


def find_archive(folder: str) -> PurePosixPath | None:
    """Return the archive that is or contains a folder. Archives in archives are not read, so it is the outermost."""
    path = PurePosixPath(folder)
    named = (each for each in (*reversed(path.parents), path) if strip_archive_suffix(each.name))
    # Some tools unpack X.tar.gz to a folder X.tar.
    return next((each for each in named if not os.path.isdir(each)), None)  # noqa: PTH112 - never raises


def unpack_path(folder: str) -> PurePosixPath:
    """Return the path that a folder would have if its archive were replaced by a folder."""
    path = PurePosixPath(folder)
    if (archive := find_archive(folder)) is None:
        return path
    top, inner = _get_folder(archive), path.relative_to(archive).parts
    is_doubled = inner[:1] == (top.name,)
    return top.joinpath(*(inner[1:] if is_doubled else inner))


def find_stored_parent(folder: str) -> str:
    """Return the stored path of the parent of ``unpack_path(folder)``."""
    path, parent = unpack_path(folder), get_dirname(folder)
    while parent and unpack_path(parent) == path:
        parent = get_dirname(parent)
    return parent


def _get_folder(archive: PurePosixPath) -> PurePosixPath:
    return archive.parent / (strip_archive_suffix(archive.name) or archive.name)


@dataclass(frozen=True)
class RealFolders:
    """The folders of the input that are in no archive."""

    paths: frozenset[PurePosixPath] = frozenset()

    def resolve(self, folder: str) -> PurePosixPath:
        """Return `unpack_path`, unless that would merge the archive with a real folder of its name."""
        archive = find_archive(folder)
        is_name_taken = archive is not None and _get_folder(archive) in self.paths
        return PurePosixPath(folder) if is_name_taken else unpack_path(folder)

    def has_original(self, folder: str) -> bool:
        """Return whether this is a folder in an archive that also exists unpacked."""
        return find_archive(folder) is not None and unpack_path(folder) in self.paths
