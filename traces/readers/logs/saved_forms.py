"""Opens a log file with ordinary line ends, however it was saved."""

import io
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, BinaryIO

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# The form of a file is detected from this many leading bytes.
HEAD_BYTES = 1 << 14


def open_as_lines(source: Source) -> BinaryIO:
    """Open a log, converting CR line ends and skipping the NUL bytes at its start.

    After logrotate's ``copytruncate``, a process that does not append goes on writing at its old offset. The hole
    before that reads as NUL bytes.
    """
    with source.open() as stream:
        head = stream.read(HEAD_BYTES)
    with ExitStack() as on_error:
        stream = on_error.enter_context(source.open())
        if head.startswith(b"\0"):
            head = _skip_hole(stream)
        on_error.pop_all()
    # A carriage return within a line, as a progress bar writes, is not a line end.
    has_cr_line_ends = head.count(b"\r") > 2 * head.count(b"\n")
    return io.BufferedReader(_LineFeeds(stream)) if has_cr_line_ends else stream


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


class _LineFeeds(io.RawIOBase):
    """A stream that turns the carriage returns of another into line feeds."""

    def __init__(self, inner: BinaryIO) -> None:
        self.inner = inner

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self.inner.read(len(buffer))
        buffer[: len(data)] = data.replace(b"\r", b"\n")
        return len(data)

    def close(self) -> None:
        self.inner.close()
        super().close()
