"""Sources of bytes: files in a folder, and members of archives there.

A source is a name and a way to open it. Nothing is extracted to a disk, so a member called ``../../etc/passwd`` is
only a name here; what is packed is read piece by piece, and no more of it than a recording could be.
"""

from __future__ import annotations

import io
import os
import stat
import tarfile
import zipfile
import zlib
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, BinaryIO, Protocol

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.seekable_gzip import GzipIndex, SeekableGzipReader

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

CHUNK_SIZE = 2**20
"""Bytes that are read at once."""

MAX_DECOMPRESSED_SIZE = 2**38
"""Bytes that come out of a packed file at most."""

MAX_COMPRESSION_RATIO = 200
"""The factor by which a packed file may grow once it is larger than `UNSUSPICIOUS`.

Preallocated transaction logs are nearly all zeros, 64 MiB each, so that a thousand times is usual for small ones.
"""

MIN_DECOMPRESSION_LIMIT = 2**33

MAX_TAR_NAME_SIZE = 2**20
"""Bytes of a tar header that gives a long name; it is read at once."""

CORRUPTION_ERRORS = (OSError, EOFError, ValueError, OverflowError, RuntimeError, zlib.error)
"""Errors of the libraries on files that are damaged, encrypted, or packed in a way that they do not know."""

ARCHIVE_SUFFIXES = (".tar", ".tar.gz", ".tgz", ".zip")


@dataclass(frozen=True)
class Source:
    """A named sequence of bytes; opened each time that it is read."""

    name: str
    """folders, archive and member with ``/`` between, printable"""
    size: int | None
    """in bytes, as its folder or archive says; unknown if it is packed by itself"""
    open: Callable[[], BinaryIO] = field(repr=False)
    """gives the bytes, which the caller closes; errors while reading are `UnreadableError`"""

    @property
    def basename(self) -> str:
        """The last part of the name."""
        return self.name.rpartition("/")[2]


def source_from_bytes(name: str, data: bytes) -> Source:
    """A source of what is in memory."""
    return Source(name, len(data), lambda: io.BytesIO(data))


def source_from_file(path: Path) -> Source:
    """The file at ``path``, unpacked as it is read if its name ends in ``.gz``."""
    try:
        size = path.stat().st_size
    except OSError as error:
        raise _make_unreadable_error(str(path), None, error) from error
    return _make_file_source(escape_unprintable(str(path)), path, size)


def walk_sources(path: Path, unread: list[str] | None = None) -> Iterator[Source]:
    """All files at or under ``path`` in the order of their names; of an archive, its members in their own order.

    A file whose name ends in ``.gz`` is unpacked as it is read; archives in archives are not looked into. Links are
    followed, but no folder is entered twice. Devices, pipes and sockets are left out. What is wrong with a damaged
    archive, or a folder that may not be read, is added to ``unread`` if that is given, and the other files follow.
    """
    for name, file, size in _walk_files(path, unread):
        try:
            yield from _iter_file_sources(name, file, size)
        except UnreadableError as error:
            if unread is None:
                raise
            unread.append(str(error))


def _walk_files(top: Path, unread: list[str] | None) -> Iterator[tuple[str, Path, int]]:
    """Names, paths and sizes."""
    seen: set[tuple[int, int]] = set()
    todo = [(escape_unprintable(str(top)), top)]
    while todo:
        name, path = todo.pop()
        try:
            what = path.stat()
        except (OSError, ValueError) as error:
            if path is not top and path.is_symlink():
                continue  # it leads nowhere
            raise _make_unreadable_error(str(path), None, error) from error
        if stat.S_ISREG(what.st_mode):
            yield name, path, what.st_size
        if not stat.S_ISDIR(what.st_mode) or (what.st_dev, what.st_ino) in seen:
            continue
        if path is not top and path.is_symlink() and path.resolve().is_relative_to(top.resolve()):
            continue  # it is entered under its own name
        seen.add((what.st_dev, what.st_ino))
        try:
            entries = sorted(path.iterdir(), reverse=True)
        except OSError as error:
            refused = _make_unreadable_error(str(path), None, error)
            if path is top or unread is None:
                raise refused from error
            unread.append(str(refused))
            continue
        todo += [(f"{name}/{escape_unprintable(entry.name)}", entry) for entry in entries]


def _iter_file_sources(name: str, path: Path, size: int) -> Iterator[Source]:
    lower = name.lower()
    if lower.endswith(".zip"):
        yield from _iter_zip_sources(name, path)
    elif lower.endswith(ARCHIVE_SUFFIXES):
        yield from _iter_tar_sources(name, path, size)
    else:
        yield _make_file_source(name, path, size)


def _make_file_source(name: str, path: Path, size: int) -> Source:
    if name.lower().endswith(".gz"):
        return Source(name, None, lambda: _open_gzip(name, _open_regular_file(name, path), size))
    return Source(name, size, lambda: _open_regular_file(name, path))


def _open_regular_file(name: str, path: Path) -> BinaryIO:
    """A file, if it is one: between a look at it and its opening it may have become a pipe, which would block."""
    try:
        number = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
        if not stat.S_ISREG(os.fstat(number).st_mode):
            os.close(number)
            raise UnreadableError(name, None, "this is not a file")
        return _guard_stream(name, os.fdopen(number, "rb", buffering=0), None)
    except (OSError, ValueError) as error:
        raise _make_unreadable_error(name, None, error) from error


def _open_gzip(name: str, packed: BinaryIO, size: int, marks: GzipIndex | None = None) -> BinaryIO:
    """The unpacked bytes of ``packed``, which has this ``size``."""
    return _guard_stream(
        name, SeekableGzipReader(name, packed, compute_decompression_limit(size), marks), None, packed
    )


def compute_decompression_limit(size: int) -> int:
    """The most bytes that may come out of a file of this size."""
    return min(MAX_DECOMPRESSED_SIZE, max(MIN_DECOMPRESSION_LIMIT, MAX_COMPRESSION_RATIO * size))


def _iter_tar_sources(name: str, path: Path, size: int) -> Iterator[Source]:
    marks = None if name.lower().endswith(".tar") else GzipIndex()

    def opener(member: str, info: tarfile.TarInfo, *, packed: bool) -> Callable[[], BinaryIO]:
        def opened() -> BinaryIO:
            tar = _open_tar(name, path, size, marks)
            content = tar.extractfile(info)
            if content is None:
                raise AssertionError(info)
            stream = _guard_stream(member, content, size, tar)
            return _open_gzip(member, stream, info.size) if packed else stream

        return opened

    with _open_tar(name, path, size, marks) as tar:
        for info in _iter_tar_members(name, tar):
            if info.isreg():
                member = f"{name}/{escape_unprintable(info.name)}"
                packed = member.lower().endswith(".gz")
                yield Source(member, None if packed else info.size, opener(member, info, packed=packed))


class _BoundedTarInfo(tarfile.TarInfo):
    """A header of a tar archive; one that is followed by a name longer than any is refused before it is read."""

    @classmethod
    def frombuf(cls, buf: bytes | bytearray, encoding: str, errors: str) -> _BoundedTarInfo:
        info = super().frombuf(buf, encoding, errors)
        if info.type in b"gxXLK" and info.size > MAX_TAR_NAME_SIZE:
            raise tarfile.ReadError(f"a name of {info.size} bytes")
        return info


class _OwningTarFile(tarfile.TarFile):
    members: list[tarfile.TarInfo]
    owned_stream: BinaryIO

    def close(self) -> None:
        super().close()
        self.owned_stream.close()


def _open_tar(name: str, path: Path, size: int, marks: GzipIndex | None) -> _OwningTarFile:
    stream = _open_regular_file(name, path)
    if marks is not None:
        stream = _open_gzip(name, stream, size, marks)
    try:
        tar = _OwningTarFile.open(fileobj=stream, mode="r:", tarinfo=_BoundedTarInfo)
        tar.owned_stream = stream
        return tar
    except (tarfile.TarError, *CORRUPTION_ERRORS) as error:
        stream.close()
        raise _make_unreadable_error(name, None, error) from error


def _iter_tar_members(name: str, tar: _OwningTarFile) -> Iterator[tarfile.TarInfo]:
    """Its members one after another, none of them kept."""
    while True:
        try:
            info = tar.next()
        except (tarfile.TarError, *CORRUPTION_ERRORS) as error:
            raise _make_unreadable_error(name, None, error) from error
        if info is None:
            return
        tar.members.clear()
        yield info


def _iter_zip_sources(name: str, path: Path) -> Iterator[Source]:
    def opener(member: str, info: zipfile.ZipInfo) -> Callable[[], BinaryIO]:
        def opened() -> BinaryIO:
            if info.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
                raise UnreadableError(member, None, f"packed by method {info.compress_type}, not by deflate")
            archive = _open_zip(name, path)
            try:
                content = archive.open(info)
            except (zipfile.BadZipFile, *CORRUPTION_ERRORS) as error:
                archive.close()
                raise _make_unreadable_error(member, None, error) from error
            stream = _guard_stream(member, content, info.compress_size, archive)
            return _open_gzip(member, stream, info.file_size) if member.lower().endswith(".gz") else stream

        return opened

    with _open_zip(name, path) as archive:
        infos = archive.infolist()
    for info in infos:
        kind = info.external_attr >> 16
        if not info.is_dir() and (stat.S_IFMT(kind) == 0 or stat.S_ISREG(kind)):
            member = f"{name}/{escape_unprintable(info.filename)}"
            size = None if member.lower().endswith(".gz") else info.file_size
            yield Source(member, size, opener(member, info))


class _OwningZipFile(zipfile.ZipFile):
    def __init__(self, under: BinaryIO) -> None:
        self.owned_stream = under
        super().__init__(under)

    def close(self) -> None:
        super().close()
        self.owned_stream.close()


def _open_zip(name: str, path: Path) -> _OwningZipFile:
    stream = _open_regular_file(name, path)
    try:
        return _OwningZipFile(stream)
    except (zipfile.BadZipFile, *CORRUPTION_ERRORS) as error:
        stream.close()
        raise _make_unreadable_error(name, None, error) from error


class _Closable(Protocol):
    def close(self) -> None: ...


class _Readable(_Closable, Protocol):
    def read(self, size: int, /) -> bytes | None: ...

    def seek(self, offset: int, whence: int, /) -> int: ...

    def seekable(self) -> bool: ...


class _GuardedReader(io.RawIOBase):
    """A stream that says which file is damaged, and that ends when more comes out than can have been packed."""

    def __init__(self, name: str, inner: _Readable, packed: int | None, held: ExitStack) -> None:
        self.name = name
        self.inner = inner
        self.resources = held
        self.position = 0
        self.limit = None if packed is None else compute_decompression_limit(packed)

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return self.limit is None and self.inner.seekable()

    def seek(self, offset: int, whence: int = 0) -> int:
        with self._translate_errors():
            self.position = self.inner.seek(offset, whence)
        return self.position

    def readinto(self, buffer: Any) -> int:
        target = memoryview(buffer).cast("B")[:CHUNK_SIZE]
        with self._translate_errors():
            data = self.inner.read(len(target)) or b""
        self.position += len(data)
        if self.limit is not None and self.position > self.limit:
            why = f"more than {self.limit} bytes come out of it; unpack it by hand if it is no trap"
            raise UnreadableError(self.name, None, why)
        target[: len(data)] = data
        return len(data)

    @contextmanager
    def _translate_errors(self) -> Iterator[None]:
        """Turn errors of the libraries into one that names the file."""
        try:
            yield
        except UnreadableError:
            raise
        except (tarfile.TarError, zipfile.BadZipFile, *CORRUPTION_ERRORS) as error:
            raise _make_unreadable_error(self.name, self.position, error) from error

    def close(self) -> None:
        if not self.closed:
            self.resources.close()
        super().close()


def _guard_stream(name: str, inner: _Readable, packed: int | None, *held: _Closable) -> BinaryIO:
    """The stream ``inner``, perhaps out of ``packed`` bytes; ``held`` is closed with it."""
    stack = ExitStack()
    for item in reversed((inner, *held)):
        stack.callback(item.close)
    return io.BufferedReader(_GuardedReader(name, inner, packed, stack), CHUNK_SIZE // 4)


def escape_unprintable(name: str) -> str:
    """A name of a file as it can be printed: a terminal obeys control characters."""
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in name)


def _make_unreadable_error(name: str, where: int | None, error: BaseException) -> UnreadableError:
    reason = (isinstance(error, OSError) and error.strerror) or str(error) or type(error).__name__
    return UnreadableError(name, where, escape_unprintable(str(reason)))
