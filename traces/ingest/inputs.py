"""Expands input paths to files. Accepts files, folders, archives, named pipes, and ``-`` for standard input."""

import atexit
import gzip
import re
import shutil
import sys
import zlib
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp
from typing import BinaryIO

from zabcheck.formats.disk.epoch_files import MYID
from zabcheck.formats.streams.source import Source, escape_unprintable, source_from_file, walk_sources
from zabcheck.traces.ingest.archive_paths import strip_archive_suffix
from zabcheck.traces.ingest.settings import DATA_FOLDER

STANDARD_INPUT = "standard input"
# (offset, magic bytes, file suffix)
ARCHIVE_SIGNATURES = ((0, b"\x1f\x8b", ".gz"), (0, b"PK\x03\x04", ".zip"), (257, b"ustar", ".tar"))
UNFINISHED_PATTERN = re.compile(r"\.new-z[0-9a-f]{5}/")


def name_unfinished(name: str, checksum: str) -> str:
    """Return the name of a folder that a recovery plan fills. It may be incomplete, so no recording includes it."""
    return f"{name}.new-z{checksum[:5]}"


def expand_inputs(
    names: Iterable[str], read_errors: list[str], folders: list[str] | None = None
) -> Iterator[Source]:
    """Yield every file in or below the given paths. See `walk_sources` for the two lists."""
    folders, parents = [] if folders is None else folders, set()
    for name in names:
        path = Path(name)
        if name == "-":
            yield from _spool_stream(sys.stdin.buffer, STANDARD_INPUT, read_errors, folders)
            continue
        if path.is_fifo():
            with path.open("rb") as pipe:
                yield from _spool_stream(pipe, escape_unprintable(name), read_errors, folders)
            continue
        yield from walk_sources(path, read_errors, folders)
        is_folder = path.is_dir() or strip_archive_suffix(path.name) == DATA_FOLDER
        if (folder := path if is_folder else path.parent) not in parents:
            parents.add(folder)
            yield from _find_parent_myid(folder)


def _find_parent_myid(folder: Path) -> Iterator[Source]:
    """If ``folder`` is a ``version-2``, yield the ``myid`` next to it as if the file were inside it."""
    myid_path = folder.absolute().parent / MYID
    name = folder.absolute().name
    if DATA_FOLDER in (name, strip_archive_suffix(name)) and myid_path.is_file():
        yield replace(source_from_file(myid_path), name=f"{escape_unprintable(str(folder))}/{MYID}")


def _spool_stream(
    stream: BinaryIO, name: str, read_errors: list[str], folders: list[str]
) -> Iterator[Source]:
    """Copy a stream to a temporary file, so that it can be read repeatedly, and yield the files in it.

    The copy is deleted when the process exits.
    """
    folder = mkdtemp()
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    path = Path(folder, "input")
    with path.open("wb") as file:
        shutil.copyfileobj(stream, file)
    path = path.rename(f"{path}{_detect_suffix(path)}")
    spooled, found = escape_unprintable(str(path)), list[str]()
    for source in walk_sources(path, read_errors, found):
        yield replace(source, name=source.name.replace(spooled, name, 1))
    folders += (each.replace(spooled, name, 1) for each in found)


def _detect_suffix(path: Path) -> str:
    """Return the archive or compression suffix that matches the file's content, or an empty string."""
    with path.open("rb") as file:
        head = file.read(512)
    suffix = next(
        (candidate for offset, magic, candidate in ARCHIVE_SIGNATURES if head.startswith(magic, offset)), ""
    )
    if suffix == ".gz":
        with suppress(OSError, EOFError, zlib.error), gzip.open(path) as unpacked:
            return ".tar.gz" if unpacked.read(512).startswith(b"ustar", 257) else suffix
    return suffix
