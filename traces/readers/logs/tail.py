"""Reads logs while they are being written, like ``tail -F``. Standard input is spooled to a file for this."""

import os
import tempfile
import time
import weakref
from collections.abc import Iterator
from contextlib import suppress
from threading import Thread
from typing import TYPE_CHECKING, BinaryIO

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE
from zabcheck.traces.readers.logs.json_layout import is_complete_json_line
from zabcheck.traces.readers.logs.lines import LayoutCache, read_log_lines
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES
from zabcheck.traces.readers.logs.saved_forms import strip_hole

if TYPE_CHECKING:
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import LogLine

SPOOL_FILE_PREFIX = "zabcheck-standard-input-"
# Limits the lines read from one file per poll, so that a busy log does not starve the others.
LINES_PER_POLL = 10_000


class StdinSpool:
    """Copies a stream to a temporary file in a background thread, so that it can be read more than once."""

    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream
        self._file = tempfile.NamedTemporaryFile(prefix=SPOOL_FILE_PREFIX)  # noqa: SIM115 - open for the spool's lifetime
        weakref.finalize(self, self._file.close)
        self._last_write_time = time.monotonic()
        self._thread = Thread(target=self._copy_stream, daemon=True)
        self._thread.start()

    def _copy_stream(self) -> None:
        read = getattr(self._stream, "read1", self._stream.read)
        with suppress(ValueError, OSError):  # The stream or the file was closed.
            while chunk := read(CHUNK_SIZE):
                self._file.write(chunk)
                self._file.flush()
                self._last_write_time = time.monotonic()

    @property
    def name(self) -> str:
        """The path of the temporary file."""
        return self._file.name

    @property
    def has_ended(self) -> bool:
        """Whether the whole stream has been copied."""
        return not self._thread.is_alive()

    def wait_until_idle(self, idle_seconds: float, timeout: float) -> None:
        """Block until the stream ends, is silent for ``idle_seconds``, or ``timeout`` seconds have passed."""
        start_time = time.monotonic()
        while not self.has_ended and time.monotonic() - max(self._last_write_time, start_time) < idle_seconds:
            self._thread.join(idle_seconds / 4)
            if time.monotonic() - start_time >= timeout:
                return


class LogTailer:
    """Follows a growing log file, and reopens it when it is rotated or truncated."""

    def __init__(self, log: ServerLog) -> None:
        self._log = log
        self._stream = log.open()
        self._file_id = get_file_id(log.name)
        self._layouts = LayoutCache()
        self._partial_line = b""
        # The latest line was complete JSON, and was returned before its line end was written.
        self._is_line_end_pending = False
        self._line_number = 0
        self._remaining_lines: float = 0

    def read_new_lines(self, max_lines: float = LINES_PER_POLL) -> Iterator[LogLine]:
        """Yield the log lines written since the last call, reading at most ``max_lines`` from each file."""
        while True:
            self._remaining_lines = max_lines
            yield from read_log_lines(
                self,
                self._log.name,
                None,
                LOGGER_CLASSES,
                self._log.origin,
                before=self._line_number,
                layouts=self._layouts,
            )
            if self._remaining_lines <= 0 or not self._was_rotated():
                return
            self._stream.close()
            self._stream, self._file_id = self._log.open(), get_file_id(self._log.name)
            self._partial_line, self._line_number, self._is_line_end_pending = b"", 0, False

    @property
    def is_caught_up(self) -> bool:
        """Whether the last read reached the end of the file rather than the line limit."""
        return self._remaining_lines > 0

    def close(self) -> None:
        self._stream.close()

    def is_reading(self, name: str) -> bool:
        """Return whether ``name`` refers to the open file, possibly after a rename."""
        return get_file_id(name) == self._file_id

    def readline(self, limit: int) -> bytes:
        """Return the next complete line. Return empty bytes, and buffer any partial line, if there is none yet."""
        if self._remaining_lines <= 0:
            return b""
        line = self._partial_line + self._stream.readline(limit - len(self._partial_line))
        while line.startswith(b"\0"):  # the hole that truncation leaves if the writer does not append
            line = strip_hole(line)
            line += b"" if line.endswith(b"\n") else self._stream.readline(limit - len(line))
        if self._is_line_end_pending and line.isspace() and line.endswith(b"\n"):
            self._is_line_end_pending, self._partial_line = False, b""
            return self.readline(limit)
        is_unterminated = line[-1:] != b"\n" and len(line) < limit
        if is_unterminated and not is_complete_json_line(line):
            self._partial_line = line
            return b""
        if is_unterminated:
            line += b"\n"
        self._is_line_end_pending = is_unterminated
        self._partial_line = b""
        self._remaining_lines -= 1
        self._line_number += line[-1:] == b"\n"
        return line

    def _was_rotated(self) -> bool:
        """Return whether the path now refers to a different file, or the file was truncated."""
        file_id = get_file_id(self._log.name)
        if file_id is None:
            return False  # Renamed, but the new file does not exist yet.
        try:
            return file_id != self._file_id or os.path.getsize(self._log.name) < self._stream.tell()  # noqa: PTH202 - the path is a str
        except OSError, UnreadableError:
            return False


def get_file_id(name: str) -> tuple[int, int] | None:
    """Return a file's (device, inode), which survives renaming, or ``None`` if the file is inaccessible."""
    try:
        status = os.stat(name)  # noqa: PTH116 - the path is a str
    except OSError:
        return None
    return status.st_dev, status.st_ino
