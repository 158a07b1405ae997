"""Opens a log file as UTF-8 with ordinary line ends, however it was saved."""

from __future__ import annotations

import codecs
import io
import re
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, BinaryIO

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# The form of a file is detected from this many leading bytes.
HEAD_BYTES = 1 << 14
# PowerShell writes a byte order mark. Without one, the first characters of a log are ASCII.
ENCODING_PATTERNS = {
    "utf-32": re.compile(rb"\xff\xfe\0\0|\0\0\xfe\xff"),
    "utf-16": re.compile(rb"\xff\xfe|\xfe\xff"),
    "utf-16-le": re.compile(rb"(?:[\t-~]\0){8}"),
    "utf-16-be": re.compile(rb"(?:\0[\t-~]){8}"),
}


def detect_encoding(head: bytes) -> str | None:
    """Return the encoding of a file that starts with ``head``, or ``None`` for UTF-8."""
    return next((name for name, pattern in ENCODING_PATTERNS.items() if pattern.match(head)), None)


def open_as_utf8(source: Source) -> BinaryIO:
    """Open a log, converting UTF-16, UTF-32 and CR line ends, and skipping the NUL bytes at its start.

    After logrotate's ``copytruncate``, a process that does not append goes on writing at its old offset. The hole
    before that reads as NUL bytes.
    """
    with source.open() as stream:
        head = stream.read(HEAD_BYTES)
    encoding = detect_encoding(head)
    with ExitStack() as on_error:
        stream = on_error.enter_context(source.open())
        if encoding is None and head.startswith(b"\0"):
            head = _skip_hole(stream)
        on_error.pop_all()
    # A carriage return within a line, as a progress bar writes, is not a line end.
    has_cr_line_ends = head.count(b"\r") > 2 * head.count(b"\n")
    if encoding is None and not has_cr_line_ends:
        return stream
    return io.BufferedReader(_Transcoder(stream, encoding or "utf-8", has_cr_line_ends=has_cr_line_ends))


def strip_hole(data: bytes) -> bytes:
    """Remove the leading NUL bytes. A comparison is much faster than `bytes.lstrip` for a long hole."""
    return b"" if data[:1] == b"\0" and data == bytes(len(data)) else data.lstrip(b"\0")


def _skip_hole(stream: BinaryIO) -> bytes:
    """Advance to the first byte that is not NUL, and return some of the bytes from there."""
    if not isinstance(stream, io.BufferedReader):  # a file in memory
        data = strip_hole(stream.read())
        stream.seek(-len(data), io.SEEK_END)
        return data
    while (data := stream.peek()).startswith(b"\0"):
        stream.read(len(data) - len(strip_hole(data)))
    return data


class _Transcoder(io.RawIOBase):
    """A stream that decodes another stream and returns UTF-8."""

    def __init__(self, inner: BinaryIO, encoding: str, *, has_cr_line_ends: bool) -> None:
        self.inner = inner
        self.decoder = codecs.getincrementaldecoder(encoding)("replace")
        self.has_cr_line_ends = has_cr_line_ends
        self.pending = b""

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self.pending and (chunk := self.inner.read(1 << 14)):
            text = self.decoder.decode(chunk)
            self.pending = (text.replace("\r", "\n") if self.has_cr_line_ends else text).encode(
                errors="replace"
            )
        size = min(len(buffer), len(self.pending))
        buffer[:size], self.pending = self.pending[:size], self.pending[size:]
        return size

    def close(self) -> None:
        self.inner.close()
        super().close()
