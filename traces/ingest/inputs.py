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

from zabcheck.formats.disk.epoch_files import IDENTITY
from zabcheck.formats.streams.source import of_file, shown, walk

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.source import Source

STANDARD_INPUT = "standard input"
PACKED = ((0, b"\x1f\x8b", ".gz"), (0, b"PK\x03\x04", ".zip"), (257, b"ustar", ".tar"))
"""Places and beginnings of what is packed, each with the end of its name."""


def given(names: Iterable[str], unread: list[str]) -> Iterator[Source]:
    """All files of a recording; what is wrong with an archive is added to ``unread``."""
    homes = set()
    for name in names:
        path = Path(name)
        if name == "-":
            yield from _kept(sys.stdin.buffer, STANDARD_INPUT, unread)
            continue
        if path.is_fifo():
            with path.open("rb") as pipe:
                yield from _kept(pipe, shown(name), unread)
            continue
        yield from walk(path, unread)
        if (home := path if path.is_dir() else path.parent) not in homes:
            homes.add(home)
            yield from _identity_above(home)


def _identity_above(folder: Path) -> Iterator[Source]:
    """The ``myid`` of a folder ``version-2``, beside which it lies, as if it were in that folder."""
    above = folder.absolute().parent / IDENTITY
    if folder.absolute().name == "version-2" and above.is_file():
        yield replace(of_file(above), name=f"{shown(str(folder))}/{IDENTITY}")


def _kept(stream: BinaryIO, name: str, unread: list[str]) -> Iterator[Source]:
    """A stream, kept in a file until this process ends, since it is read more than once."""
    folder = mkdtemp()
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    path = Path(folder, "input")
    with path.open("wb") as file:
        shutil.copyfileobj(stream, file)
    path = path.rename(f"{path}{_ending(path)}")
    for source in walk(path, unread):
        yield replace(source, name=source.name.replace(shown(str(path)), name, 1))


def _ending(path: Path) -> str:
    """The end that the name of this file should have, by its content."""
    with path.open("rb") as file:
        begin = file.read(512)
    ending = next((end for at, magic, end in PACKED if begin.startswith(magic, at)), "")
    if ending == ".gz":
        with suppress(OSError, EOFError, zlib.error), gzip.open(path) as unpacked:
            return ".tar.gz" if unpacked.read(512).startswith(b"ustar", 257) else ending
    return ending
