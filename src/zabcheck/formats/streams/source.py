"""Byte sources: regular files, gzipped files, and members of tar and zip archives.

Archives are streamed and never extracted, so a member name such as ``../../etc/passwd`` is harmless. Decompressed
sizes are limited to guard against decompression bombs.
"""

import errno
import io
import os
import stat
import tarfile
import threading
import zipfile
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any, BinaryIO, Protocol, cast

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.archive_links import ArchiveLinks
from zabcheck.formats.streams.seekable_gzip import GzipIndex, SeekableGzipReader, describe_excess_expansion
from zabcheck.input_limits import (
    ARCHIVE_MEMBERS,
    COMPRESSION_RATIO,
    DECOMPRESSED_SIZE,
    MEMBER_NAME_LENGTH,
    UNCHECKED_EXPANSION,
)

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.input_limits import InputLimit

# Bytes read at a time.
CHUNK_SIZE = 2**20

MAX_DECOMPRESSED_SIZE = DECOMPRESSED_SIZE.maximum
MAX_COMPRESSION_RATIO = COMPRESSION_RATIO.maximum
MIN_DECOMPRESSION_LIMIT = UNCHECKED_EXPANSION.maximum
UNPACK_HINT = "unpack the logs and data directories, and pass those"

# Limit on a tar long-name or pax header, in bytes, because tarfile reads it into memory.
MAX_TAR_NAME_SIZE = 2**20

# Raised by the standard library for corrupt or encrypted files and unknown compression methods.
CORRUPTION_ERRORS = (OSError, EOFError, ValueError, OverflowError, RuntimeError, zlib.error)

ARCHIVE_SUFFIXES = (".tar", ".tar.gz", ".tgz", ".zip")


@dataclass(slots=True)
class ReadProgress:
    """How far a source has been read from its start, in bytes before decompression."""

    total: int = 0
    done: int = 0


@dataclass(frozen=True)
class Source:
    """A named byte sequence that can be opened any number of times."""

    # Printable path; an archive member is named "archive/member".
    name: str
    # In bytes, according to the directory or archive; None for an individually compressed file.
    size: int | None
    # Returns a stream, which the caller must close. Read errors are raised as UnreadableError.
    open: Callable[[], BinaryIO] = field(repr=False)
    progress: ReadProgress = field(default_factory=ReadProgress, compare=False, repr=False, kw_only=True)
    is_broken_link: bool = field(default=False, kw_only=True)
    # For an individually compressed file, like `open` without the decompression.
    open_stored: Callable[[], BinaryIO] | None = field(default=None, repr=False, kw_only=True)

    @property
    def basename(self) -> str:
        """The last component of the name."""
        return self.name.rpartition("/")[2]


def source_from_bytes(name: str, data: bytes) -> Source:
    """Return a source that reads ``data`` from memory."""
    return Source(name, len(data), lambda: io.BytesIO(data))


def source_from_file(path: Path) -> Source:
    """Return a source for the file at ``path``, which decompresses it if the name ends in ``.gz``."""
    try:
        size = path.stat().st_size
    except OSError as error:
        raise _make_unreadable_error(str(path), None, error) from error
    name = escape_unprintable(str(path))
    return _make_source(name, size, partial(_open_regular_file, name, path))


def read_whole(source: Source, limit: InputLimit) -> bytes:
    """Return the content of a file that must be decoded in memory. Raise `UnreadableError` past ``limit``."""
    if source.size is None or source.size <= limit.maximum:
        size = 0
        with source.open() as stream:  # counts first, so that refusing a compressed file takes no memory
            while size <= limit.maximum and (chunk := stream.read(CHUNK_SIZE)):
                size += len(chunk)
        if size <= limit.maximum:
            with source.open() as stream:
                return stream.read(size)
    raise UnreadableError(source.name, None, limit.describe_excess("the file"))


def walk_sources(
    path: Path, unread: list[str] | None = None, folders: list[str] | None = None
) -> Iterator[Source]:
    """Yield a source for each file at or under ``path``, in name order, and for each member of an archive.

    Files ending in ``.gz`` are decompressed on the fly. Nested archives are not expanded. Symbolic links are
    followed, but each directory is visited once. A broken link is a source that fails to open. Devices, pipes and
    sockets are skipped.

    If ``unread`` is given, a corrupt archive or unreadable subdirectory appends a message to it instead of raising
    `UnreadableError`, and the walk continues. The name of each directory and archive is appended to ``folders``.
    """
    folders = [] if folders is None else folders
    for name, file, size in _walk_files(path, unread, folders):
        try:
            yield from (
                [_make_broken_link(name)] if size is None else _iter_file_sources(name, file, size, folders)
            )
        except UnreadableError as error:
            if unread is None:
                raise
            unread.append(str(error))


def _walk_files(
    root: Path, unread: list[str] | None, folders: list[str]
) -> Iterator[tuple[str, Path, int | None]]:
    """Yield (printable name, path, size) for each regular file and broken link, which has no size, depth first."""
    seen: set[tuple[int, int]] = set()
    stack = [(escape_unprintable(str(root)), root)]
    while stack:
        name, path = stack.pop()
        try:
            status = path.stat()
        except (OSError, ValueError) as error:
            if path is not root and path.is_symlink():
                yield name, path, None
                continue
            raise _make_unreadable_error(str(path), None, error) from error
        if stat.S_ISREG(status.st_mode):
            yield name, path, status.st_size
        if not stat.S_ISDIR(status.st_mode) or (status.st_dev, status.st_ino) in seen:
            continue
        if path is not root and path.is_symlink() and path.resolve().is_relative_to(root.resolve()):
            continue  # the target is visited under its real name
        seen.add((status.st_dev, status.st_ino))
        try:
            entries = sorted(path.iterdir(), reverse=True)
        except OSError as error:
            unreadable = _make_unreadable_error(str(path), None, error)
            if path is root or unread is None:
                raise unreadable from error
            unread.append(str(unreadable))
            continue
        folders.append(name)
        stack += [(f"{name}/{escape_unprintable(entry.name)}", entry) for entry in entries]


def _iter_file_sources(name: str, path: Path, size: int, folders: list[str]) -> Iterator[Source]:
    """Yield the members of the file at ``path`` if it is an archive, else the file itself."""
    lower = name.lower()
    if lower.endswith(".zip"):
        yield from _iter_zip_sources(name, path, folders)
        folders.append(name)
    elif lower.endswith(ARCHIVE_SUFFIXES):
        yield from _iter_tar_sources(name, path, size, folders)
        folders.append(name)
    else:
        yield _make_source(name, size, partial(_open_regular_file, name, path))


def _make_source(name: str, size: int, open_stored: Callable[[ReadProgress], BinaryIO]) -> Source:
    """Return a source for ``size`` stored bytes, which are decompressed if the name ends in ``.gz``."""
    progress = ReadProgress(size)
    stored = partial(open_stored, progress)
    if name.lower().endswith(".gz"):
        return Source(
            name, None, lambda: _open_gzip(name, stored(), size), progress=progress, open_stored=stored
        )
    return Source(name, size, stored, progress=progress)


def _make_broken_link(name: str) -> Source:
    def fail() -> BinaryIO:
        raise UnreadableError(name, None, "the target of the symbolic link is missing")

    return Source(name, 0, fail, is_broken_link=True)


def _follow_links(archive: str, links: ArchiveLinks[Source]) -> Iterator[Source]:
    for member, target in links.resolve():
        name = _make_member_name(archive, member)
        yield _make_broken_link(name) if target is None else replace(target, name=name)


def _open_regular_file(name: str, path: Path, progress: ReadProgress | None = None) -> BinaryIO:
    return _guard_stream(name, _open_unbuffered(name, path), None, progress=progress)


def _open_unbuffered(name: str, path: Path) -> BinaryIO:
    """Open a regular file without blocking, in case it was replaced by a pipe after the directory walk."""
    try:
        fd = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
        if not stat.S_ISREG(os.fstat(fd).st_mode):
            os.close(fd)
            raise UnreadableError(name, None, "not a regular file")
        return os.fdopen(fd, "rb", buffering=0)
    except (OSError, ValueError) as error:
        raise _make_unreadable_error(name, None, error) from error


def _open_gzip(name: str, compressed: BinaryIO, size: int, index: GzipIndex | None = None) -> BinaryIO:
    """Return a stream that decompresses ``compressed``, a gzip stream of ``size`` bytes, and closes it when closed."""
    return _guard_stream(
        name, SeekableGzipReader(name, compressed, compute_decompression_limit(size), index), None, compressed
    )


def compute_decompression_limit(size: int) -> int:
    """Return the maximum number of bytes that a compressed file of ``size`` bytes may expand to."""
    return min(MAX_DECOMPRESSED_SIZE, max(MIN_DECOMPRESSION_LIMIT, MAX_COMPRESSION_RATIO * size))


class _ArchiveLimitError(UnreadableError):
    """An archive is past a limit, so none of its members is read."""

    def __init__(self, name: str, limit: InputLimit, subject: str = "the archive") -> None:
        super().__init__(name, None, limit.describe_excess(subject), hint=UNPACK_HINT)


def _make_member_name(archive: str, member: str) -> str:
    if len(member) > MEMBER_NAME_LENGTH.maximum:
        raise _ArchiveLimitError(archive, MEMBER_NAME_LENGTH, "a name")
    return f"{archive}/{escape_unprintable(member)}"


def _iter_tar_sources(name: str, path: Path, size: int, folders: list[str]) -> Iterator[Source]:
    """Yield a source for each regular file in a tar archive. The members of a gzipped archive share one index."""
    index = None if name.lower().endswith(".tar") else GzipIndex()

    def open_member(member: str, info: tarfile.TarInfo, progress: ReadProgress) -> BinaryIO:
        if info.issparse():
            tar = _open_tar(name, path, size, index)
            return _guard_stream(
                member, cast("BinaryIO", tar.extractfile(info)), size, tar, progress=progress
            )
        file = archive = _open_regular_file(name, path)
        if index is not None:  # unbuffered, because reading ahead would decompress the next members too
            archive = cast(
                "BinaryIO", SeekableGzipReader(name, file, compute_decompression_limit(size), index)
            )
        return _guard_stream(member, _TarMember(archive, info), size, file, progress=progress)

    sources, links = [], ArchiveLinks[Source]()
    try:
        with closing(_open_tar(name, path, size, index)) as tar:  # TarFile.__exit__ skips close on errors
            for count, info in enumerate(_iter_tar_members(name, tar), 1):
                if count > ARCHIVE_MEMBERS.maximum:
                    raise _ArchiveLimitError(name, ARCHIVE_MEMBERS)
                if info.isreg():
                    member = _make_member_name(name, info.name)
                    sources.append(_make_source(member, info.size, partial(open_member, member, info)))
                elif info.isdir():
                    folders.append(_make_member_name(name, info.name))
                if info.issym() or info.islnk():  # a hard link names its target from the root of the archive
                    links.add_link(info.name, f"/{info.linkname}" if info.islnk() else info.linkname)
                else:
                    links.add_member(info.name, sources[-1] if info.isreg() else None)
    except UnreadableError as error:
        if not isinstance(error, _ArchiveLimitError):
            yield from sources  # the members before the damage
        raise
    yield from sources
    yield from _follow_links(name, links)


class _TarMember:
    """Reads one member of a tar archive at its known offset, without parsing any header again."""

    def __init__(self, archive: BinaryIO, info: tarfile.TarInfo) -> None:
        self._archive = archive
        self._start: int | None = info.offset_data
        self._remaining = info.size

    def read(self, size: int) -> bytes:
        if not self._remaining:
            return b""
        if self._start is not None:
            self._archive.seek(self._start)
            self._start = None
        data = self._archive.read(min(size, self._remaining))
        if not data:
            raise tarfile.ReadError("unexpected end of data")
        self._remaining -= len(data)
        return data

    def close(self) -> None:
        self._archive.close()


class _BoundedTarInfo(tarfile.TarInfo):
    """A tar header that rejects an oversized long name before `tarfile` reads it into memory."""

    # The hook that tarfile provides for subclasses. Newer versions do not call `frombuf`.
    def _proc_member(self, archive: tarfile.TarFile) -> object:
        if self.type in b"gxXLK" and self.size > MAX_TAR_NAME_SIZE:
            raise tarfile.ReadError(MEMBER_NAME_LENGTH.describe_excess("a name"))
        return super()._proc_member(archive)  # type: ignore[misc] # missing in typeshed


class _OwningTarFile(tarfile.TarFile):
    """A tar archive that closes its underlying stream when closed."""

    members: list[tarfile.TarInfo]
    owned_stream: BinaryIO

    def close(self) -> None:
        super().close()
        self.owned_stream.close()


def _open_tar(name: str, path: Path, size: int, index: GzipIndex | None) -> _OwningTarFile:
    """Open a tar archive, decompressing it with the checkpoints in ``index`` if one is given."""
    stream = _open_regular_file(name, path)
    if index is not None:
        stream = _open_gzip(name, stream, size, index)
    with ExitStack() as on_error:
        on_error.enter_context(stream)
        try:
            tar = _OwningTarFile.open(fileobj=stream, mode="r:", tarinfo=_BoundedTarInfo)
        except (tarfile.TarError, *CORRUPTION_ERRORS) as error:
            raise _make_unreadable_error(name, None, error) from error
        on_error.pop_all()
    tar.owned_stream = stream
    return tar


def _iter_tar_members(name: str, tar: _OwningTarFile) -> Iterator[tarfile.TarInfo]:
    """Yield the member headers in order, without letting `tarfile` accumulate them."""
    while True:
        try:
            info = tar.next()
        except (tarfile.TarError, *CORRUPTION_ERRORS) as error:
            raise _make_unreadable_error(name, None, error) from error
        if info is None:
            return
        tar.members.clear()
        yield info


def _iter_zip_sources(name: str, path: Path, folders: list[str]) -> Iterator[Source]:
    """Yield a source for each regular file in a zip archive, whose directory is parsed only once."""

    def open_member(member: str, info: zipfile.ZipInfo, progress: ReadProgress) -> BinaryIO:
        if info.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
            reason = f"unsupported zip compression method {info.compress_type}; use deflate"
            raise UnreadableError(member, None, reason)
        if info.file_size > (limit := compute_decompression_limit(info.compress_size)):
            raise UnreadableError(member, None, describe_excess_expansion(limit))
        try:
            return _guard_stream(member, archive.open(info), info.compress_size, progress=progress)
        except (zipfile.BadZipFile, *CORRUPTION_ERRORS) as error:
            raise _make_unreadable_error(member, None, error) from error

    try:
        archive = _BoundedZipFile(cast("BinaryIO", _ReopenedFile(name, path)))
    except _TooManyMembersError:
        raise _ArchiveLimitError(name, ARCHIVE_MEMBERS) from None
    except (zipfile.BadZipFile, *CORRUPTION_ERRORS) as error:
        raise _make_unreadable_error(name, None, error) from error
    # Members can share their compressed data, so the limit on each does not bound the total.
    if sum(info.file_size for info in archive.infolist()) > DECOMPRESSED_SIZE.maximum:
        raise _ArchiveLimitError(name, DECOMPRESSED_SIZE)
    sources, links = [], ArchiveLinks[Source]()
    for info in archive.infolist():
        mode, member = info.external_attr >> 16, _make_member_name(name, info.filename)
        source = _make_source(member, info.file_size, partial(open_member, member, info))
        is_file = not info.filename.endswith("/") and (stat.S_IFMT(mode) == 0 or stat.S_ISREG(mode))
        sources += [source] * is_file
        folders += [member.rstrip("/")] * info.filename.endswith("/")
        if stat.S_ISLNK(mode):
            with open_member(member, info, ReadProgress()) as stream:
                links.add_link(info.filename, os.fsdecode(stream.read(MEMBER_NAME_LENGTH.maximum)))
        else:
            links.add_member(info.filename, source if is_file else None)
    yield from sources
    yield from _follow_links(name, links)


class _TooManyMembersError(Exception):
    """A zip directory has more entries than `ARCHIVE_MEMBERS`."""


class _BoundedMemberList(list[zipfile.ZipInfo]):
    def append(self, info: zipfile.ZipInfo) -> None:
        if len(self) >= ARCHIVE_MEMBERS.maximum:
            raise _TooManyMembersError
        super().append(info)


class _BoundedZipFile(zipfile.ZipFile):
    """A zip archive that counts its members while it parses them, because the declared count may be false."""

    def __setattr__(self, name: str, value: Any) -> None:
        super().__setattr__(name, _BoundedMemberList(value) if name == "filelist" else value)


class _Cursor(threading.local):
    """A file position for each thread. Some releases of `zipfile` seek from the position of the latest read."""

    offset = 0


class _ReopenedFile(io.RawIOBase):
    """A seekable file that is opened for each read, so that a parsed archive holds no file descriptor."""

    def __init__(self, name: str, path: Path) -> None:
        self._open = partial(_open_unbuffered, name, path)
        self._cursor = _Cursor()

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        if whence == os.SEEK_END:
            with self._open() as file:
                offset += file.seek(0, os.SEEK_END)
        elif whence == os.SEEK_CUR:
            offset += self._cursor.offset
        if offset < 0:
            raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
        self._cursor.offset = offset
        return offset

    def read(self, size: int = -1) -> bytes:
        with self._open() as file:
            # A corrupt archive may declare any size.
            available = max(0, os.fstat(file.fileno()).st_size - self._cursor.offset)
            data = os.pread(
                file.fileno(), available if size < 0 else min(size, available), self._cursor.offset
            )
        self._cursor.offset += len(data)
        return data


class _Closable(Protocol):
    def close(self) -> None: ...


class _Readable(_Closable, Protocol):
    def read(self, size: int, /) -> bytes | None: ...


class _GuardedReader(io.RawIOBase):
    """A stream wrapper that raises read errors as `UnreadableError` and enforces the decompression limit."""

    def __init__(
        self,
        name: str,
        inner: _Readable,
        compressed_size: int | None,
        resources: ExitStack,
        progress: ReadProgress,
    ) -> None:
        self.name = name
        self.inner = inner
        self.resources = resources
        self.progress = progress
        self.position = 0
        self.limit = None if compressed_size is None else compute_decompression_limit(compressed_size)

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return self.limit is None and cast("BinaryIO", self.inner).seekable()

    def seek(self, offset: int, whence: int = 0) -> int:
        with self._translate_errors():
            self.position = cast("BinaryIO", self.inner).seek(offset, whence)
        return self.position

    def readinto(self, buffer: Any) -> int:
        target = memoryview(buffer).cast("B")[:CHUNK_SIZE]
        with self._translate_errors():
            data = self.inner.read(len(target)) or b""
        if self.position <= self.progress.done:
            self.progress.done = max(self.progress.done, self.position + len(data))
        self.position += len(data)
        if self.limit is not None and self.position > self.limit:
            raise UnreadableError(self.name, None, describe_excess_expansion(self.limit))
        target[: len(data)] = data
        return len(data)

    @contextmanager
    def _translate_errors(self) -> Iterator[None]:
        """Convert I/O and archive errors to an `UnreadableError` with this stream's name and position."""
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


def _guard_stream(
    name: str,
    inner: _Readable,
    compressed_size: int | None,
    *resources: _Closable,
    progress: ReadProgress | None = None,
) -> BinaryIO:
    """Wrap ``inner`` in a buffered `_GuardedReader`, which closes ``inner`` and ``resources`` when closed.

    ``compressed_size`` determines the decompression limit; ``None`` disables it.
    """
    stack = ExitStack()
    for item in reversed((inner, *resources)):
        stack.callback(item.close)
    reader = _GuardedReader(name, inner, compressed_size, stack, progress or ReadProgress())
    return io.BufferedReader(reader, CHUNK_SIZE // 4)


def escape_unprintable(name: str) -> str:
    """Escape control characters and other unprintable characters, so that ``name`` is safe to print."""
    if name.isprintable():
        return name
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in name)


def _make_unreadable_error(name: str, offset: int | None, error: BaseException) -> UnreadableError:
    """Convert a library exception to an `UnreadableError` for the file ``name``."""
    reason = (isinstance(error, OSError) and error.strerror) or str(error) or type(error).__name__
    return UnreadableError(name, offset, escape_unprintable(str(reason)))
