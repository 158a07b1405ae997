"""Lists a small archive that cannot be streamed, so that a caller can tell whether its members matter."""

import io
import tarfile
import zipfile
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.preview import COMPRESSION_BY_MAGIC, read_preview
from zabcheck.formats.streams.source import CORRUPTION_ERRORS, escape_unprintable, source_from_bytes

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# The members are held in memory. Both limits leave room for a binary distribution of ZooKeeper.
MAX_LISTED_BYTES = 96 << 20
MAX_LISTED_MEMBERS = 10_000


def is_packed(head: bytes) -> bool:
    """Return whether a file that starts with these bytes is compressed or a tar archive."""
    return head.startswith((*COMPRESSION_BY_MAGIC,)) or _is_tar(head)


def _is_tar(head: bytes) -> bool:
    return head[257:262] == b"ustar"


def read_members(archive: Source) -> list[Source] | None:
    """Return all files in an archive, or ``None`` if it is too large, damaged or of an unknown format.

    A compressed file that is no tar archive has one member.
    """
    preview = read_preview(archive, MAX_LISTED_BYTES)
    try:
        if preview.compression == "zip" and archive.progress.total <= MAX_LISTED_BYTES:
            members = list(_iter_zip(archive))
        elif preview.is_complete and _is_tar(preview.content):
            members = list(_iter_tar(preview.content))
        elif preview.compression and preview.is_complete:
            members = [(archive.basename.rpartition(".")[0] or archive.basename, preview.content)]
        else:
            return None
    except (UnreadableError, tarfile.TarError, zipfile.BadZipFile, *CORRUPTION_ERRORS):
        return None
    return [source_from_bytes(f"{archive.name}/{escape_unprintable(name)}", data) for name, data in members]


def _iter_tar(content: bytes) -> Iterator[tuple[str, bytes]]:
    with tarfile.open(fileobj=io.BytesIO(content), mode="r:") as tar:
        for count, info in enumerate(tar):
            end = info.offset_data + info.size
            if count >= MAX_LISTED_MEMBERS or info.issparse() or end > len(content):
                raise tarfile.ReadError
            if info.isreg():
                yield info.name, content[info.offset_data : end]
        # `tarfile` also stops silently at a damaged or missing header.
        if not (rest := content[tar.offset :]) or rest.strip(b"\0"):
            raise tarfile.ReadError


def _iter_zip(archive: Source) -> Iterator[tuple[str, bytes]]:
    with archive.open() as stream, zipfile.ZipFile(io.BytesIO(stream.read(MAX_LISTED_BYTES))) as packed:
        files = [each for each in packed.infolist() if not each.is_dir()]
        # Only for these methods does `zipfile` bound the output of a read.
        is_bounded = all(each.compress_type in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED) for each in files)
        size = sum(each.file_size for each in files)
        if not is_bounded or len(files) > MAX_LISTED_MEMBERS or size > MAX_LISTED_BYTES:
            raise zipfile.BadZipFile
        for info in files:
            with packed.open(info) as member:
                yield info.filename, member.read(info.file_size)
