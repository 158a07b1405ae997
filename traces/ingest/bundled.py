"""The example recordings that ship with zabcheck, each a zip archive of one directory with the example's name."""

import os
from collections.abc import Iterator, Sequence
from importlib import resources
from typing import TYPE_CHECKING
from zipfile import ZipFile

from zabcheck.formats.streams.source import source_from_bytes

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

ARCHIVES = resources.files("zabcheck") / "recordings"
# Generated examples contain a file of this name, so that unpacked copies are also reported as synthetic.
SYNTHETIC_MARKER = "zabcheck-synthetic.txt"
SYNTHETIC_NOTE = "this example is synthetic; no real server wrote these logs"


def refers_to_bundled(paths: Sequence[str]) -> bool:
    """Return whether the only path of a recording is the name of a bundled one.

    Anything at that path, even a broken link, takes precedence. An example is never mixed with other input.
    """
    if len(set(paths)) != 1 or os.path.lexists(paths[0]):
        return False
    return any(archive.name == f"{paths[0]}.zip" for archive in ARCHIVES.iterdir())


def read_bundled(name: str) -> Iterator[Source]:
    """Yield the files of a bundled recording, with the same paths and in the same order as after unpacking."""
    for path, content in sorted(load_bundled_files(name).items(), key=lambda file: file[0].split("/")):
        yield source_from_bytes(path, content)


def load_bundled_files(name: str) -> dict[str, bytes]:
    """Return the content of each file of a bundled recording, by its path, which starts with ``name``."""
    with (ARCHIVES / f"{name}.zip").open("rb") as stream, ZipFile(stream) as archive:
        return {member.filename: archive.read(member) for member in archive.infolist() if not member.is_dir()}
