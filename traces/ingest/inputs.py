"""Sources of a recording: files, folders, archives, pipes, and standard input as ``-``."""

from __future__ import annotations

import atexit
import gzip
import shutil
import sys
import zlib
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING, BinaryIO

from zabcheck.formats.disk.epoch_files import MYID
from zabcheck.formats.streams.source import escape_unprintable, source_from_file, walk_sources

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.source import Source

STANDARD_INPUT = "standard input"
ARCHIVE_SIGNATURES = ((0, b"\x1f\x8b", ".gz"), (0, b"PK\x03\x04", ".zip"), (257, b"ustar", ".tar"))
"""Places and beginnings of what is packed, each with the end of its name."""


def expand_inputs(names: Iterable[str], unread: list[str]) -> Iterator[Source]:
    """All files of a recording; what is wrong with an archive is added to ``unread``."""
    homes = set()
    for name in names:
        path = Path(name)
        if name == "-":
            yield from _spool_stream(sys.stdin.buffer, STANDARD_INPUT, unread)
            continue
        if path.is_fifo():
            with path.open("rb") as pipe:
                yield from _spool_stream(pipe, escape_unprintable(name), unread)
            continue
        yield from walk_sources(path, unread)
        if (home := path if path.is_dir() else path.parent) not in homes:
            homes.add(home)
            yield from _find_parent_myid(home)


def _find_parent_myid(folder: Path) -> Iterator[Source]:
    """The ``myid`` of a folder ``version-2``, beside which it lies, as if it were in that folder."""
    above = folder.absolute().parent / MYID
    if folder.absolute().name == "version-2" and above.is_file():
        yield replace(source_from_file(above), name=f"{escape_unprintable(str(folder))}/{MYID}")


def _spool_stream(stream: BinaryIO, name: str, unread: list[str]) -> Iterator[Source]:
    """A stream, kept in a file until this process ends, since it is read more than once."""
    folder = mkdtemp()
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    path = Path(folder, "input")
    with path.open("wb") as file:
        shutil.copyfileobj(stream, file)
    path = path.rename(f"{path}{_detect_suffix(path)}")
    for source in walk_sources(path, unread):
        yield replace(source, name=source.name.replace(escape_unprintable(str(path)), name, 1))


def _detect_suffix(path: Path) -> str:
    """The end that the name of this file should have, by its content."""
    with path.open("rb") as file:
        begin = file.read(512)
    ending = next((end for at, magic, end in ARCHIVE_SIGNATURES if begin.startswith(magic, at)), "")
    if ending == ".gz":
        with suppress(OSError, EOFError, zlib.error), gzip.open(path) as unpacked:
            return ".tar.gz" if unpacked.read(512).startswith(b"ustar", 257) else ending
    return ending
