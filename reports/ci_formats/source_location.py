"""Places in files, as CI services find them: a line of a file of the checkout."""

from __future__ import annotations

import os
import re
from dataclasses import dataclass
from pathlib import Path

from zabcheck.reports.text.sanitize import sanitize_text

_LOCATION_PATTERN = re.compile(
    r"(?P<file>.+?)(?::(?P<line>[1-9][0-9]*)|, frame [0-9]+| at byte [0-9]+)", re.DOTALL
)
"""A line of a text, a packet of a capture, or a record of a file of ZooKeeper."""
_COMPRESSED_SUFFIXES = (".gz", ".bz2", ".xz", ".zst", ".lz4")
"""Endings of files whose lines nobody sees before they are unpacked."""
_PACKAGE_ROOT = Path(__file__).parents[2]


@dataclass(frozen=True)
class Location:
    """A line of a file."""

    file: str
    line: int = 1

    @property
    def file_exists(self) -> bool:
        """True if there is such a file: events name those of the machine where they were made."""
        return os.path.exists(self.file)  # noqa: PTH110 - any name


def parse_location(where: str) -> tuple[Location, ...]:
    """The place that ``where`` names, as readers of evidence and declarations write it; none if it names none.

    A binary file has one line. What lies in an archive is where the archive is. The models that come with zabcheck are
    no place: nobody who reads a report can change them.
    """
    found = _LOCATION_PATTERN.fullmatch(where)
    if not found:
        return ()
    file = found["file"]
    if file.endswith(".py") and Path(file).is_relative_to(_PACKAGE_ROOT):
        return ()
    archive = next((str(path) for path in Path(file).parents if os.path.isfile(path)), None)  # noqa: PTH113 - any name
    if archive or file.endswith(_COMPRESSED_SUFFIXES):
        return (Location(archive or file),)
    return (Location(file, int(found["line"] or 1)),)


def relative_to_checkout(at: Location) -> Path:
    """The file of a place, by its path from the top of the checkout; absolute where it is outside of it."""
    file = Path(os.path.realpath(sanitize_text(at.file)))
    top = _find_checkout_root()
    return file.relative_to(top) if file.is_relative_to(top) else file


def _find_checkout_root() -> Path:
    """The folder that a repository was checked out to; the working directory, where that is in none."""
    here = Path.cwd().resolve()
    return next((folder for folder in (here, *here.parents) if (folder / ".git").exists()), here)
