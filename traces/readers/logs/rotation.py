"""Orders the rotated files of one log chronologically.

Numbered files count backwards (``zookeeper.log.1`` is the newest rotated file), dated files count forwards, and any
of them may be compressed. In the wrong order, a process would appear to stop before it started.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

COMPRESSED_SUFFIX_PATTERN = re.compile(r"\.(?:gz|bz2|xz|zst|zip)$")
DATE_PATTERN = re.compile(r"(\d{4})[-_]?([01]\d)[-_]?([0-3]\d)(?!\d)")
INDEX_SUFFIX_PATTERN = re.compile(r"\.(\d{1,9})(?:\.log)?$")


def sort_rotated_files(names: Iterable[str]) -> list[str]:
    """Return the file names oldest first, ending with the current file."""
    return sorted(names, key=_compute_sort_key)


def _compute_sort_key(path: str) -> tuple[int, tuple[int, ...], str]:
    """Return a key that sorts dated files first, then numbered files by descending index, then the current file."""
    name = COMPRESSED_SUFFIX_PATTERN.sub("", path.replace("\\", "/").rpartition("/")[2])
    if dated := DATE_PATTERN.search(name):
        within_day = re.findall(r"\d{1,18}", name[dated.end() :])
        return 0, tuple(map(int, (*dated.groups(), *within_day))), path
    if numbered := INDEX_SUFFIX_PATTERN.search(name):
        return 1, (-int(numbered[1]),), path
    return 2, (), path
