"""Finds and unpacks every recording of an ensemble that the repository stores."""

from __future__ import annotations

import re
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

ROOT = Path(__file__).parents[1]
ARCHIVE_PATTERNS = (
    "src/zabcheck/recordings/*.zip",
    "tests/data/**/*.tar.*",
    "tests/traces/**/*.tar.*",
    "tests/compatibility/data/*/collected.tar.gz",
)
# The event files and disks of reference servers.
FOLDER_PATTERN = "tests/compatibility/data/*/ensemble"
SERVER_FOLDER_PATTERN = re.compile(r"(?:s|zk|server)-?\d+")


def unpack_all(target: Path) -> list[Path]:
    """Unpack the stored recordings into ``target``, at their paths in the repository, and return them."""
    for archive in (each for pattern in ARCHIVE_PATTERNS for each in ROOT.glob(pattern)):
        name = re.sub(r"\.(?:zip|tar\.\w+)$", "", str(archive.relative_to(ROOT)))
        shutil.unpack_archive(archive, target / name)
    for folder in ROOT.glob(FOLDER_PATTERN):
        shutil.copytree(folder, target / folder.relative_to(ROOT), dirs_exist_ok=True)
    return list(find_recordings(target))


def find_recordings(folder: Path) -> Iterator[Path]:
    """Yield the outermost folders that have a server's folder, and the log excerpts beside them."""
    entries = sorted(folder.iterdir())
    if any(each.is_dir() and SERVER_FOLDER_PATTERN.fullmatch(each.name) for each in entries):
        yield folder
        return
    for entry in entries:
        if entry.is_dir():
            yield from find_recordings(entry)
        elif entry.suffix == ".log":
            yield entry
