"""Logs that are being written: lines as they come, across rotation, and standard input as such a file."""

from __future__ import annotations

import os
import tempfile
import time
from contextlib import suppress
from threading import Thread
from typing import TYPE_CHECKING, BinaryIO

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE
from zabcheck.traces.readers.logs.lines import LayoutCache, read_log_lines
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import LogLine

SPOOL_FILE_PREFIX = "zabcheck-standard-input-"
LINES_PER_POLL = 10_000
"""Lines of one file that are read before others have their turn."""


class StdinSpool:
    """A copy of standard input on the disk, which grows: what a server wrote before is read more than once."""

    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream
        self._file = tempfile.NamedTemporaryFile(prefix=SPOOL_FILE_PREFIX)  # noqa: SIM115 - lives as long
        self._last_write_time = time.monotonic()
        self._thread = Thread(target=self._copy_stream, daemon=True)
        self._thread.start()

    def _copy_stream(self) -> None:
        read = getattr(self._stream, "read1", self._stream.read)
        with suppress(ValueError, OSError):  # it was closed
            while piece := read(CHUNK_SIZE):
                self._file.write(piece)
                self._file.flush()
                self._last_write_time = time.monotonic()

    @property
    def name(self) -> str:
        """The path of the copy."""
        return self._file.name

    @property
    def has_ended(self) -> bool:
        """True if nothing more comes."""
        return not self._thread.is_alive()

    def wait_until_idle(self, quiet: float, longest: float) -> None:
        """Return when the stream has ended or was quiet for so many seconds, after the ``longest`` time anyway."""
        begun = time.monotonic()
        while not self.has_ended and time.monotonic() - max(self._last_write_time, begun) < quiet:
            self._thread.join(quiet / 4)
            if time.monotonic() - begun >= longest:
                return


class LogTailer:
    """The lines of a server in a file that is written. When the file is replaced or emptied, its successor follows."""

    def __init__(self, log: ServerLog) -> None:
        self._log = log
        self._shown = "standard input" if SPOOL_FILE_PREFIX in log.name else log.name
        self._stream = log.open()
        self._file_id = get_file_id(log.name)
        self._layouts = LayoutCache()
        self._partial_line = b""
        self._line_number = 0
        self._remaining_lines: float = 0

    def read_new_lines(self, at_once: float = LINES_PER_POLL) -> Iterator[LogLine]:
        """The lines that came since the last time, so many at most."""
        while True:
            self._remaining_lines = at_once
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
            self._partial_line, self._line_number = b"", 0

    @property
    def is_caught_up(self) -> bool:
        """True if the last lines were all that there are."""
        return self._remaining_lines > 0

    def is_reading(self, name: str) -> bool:
        """True if this file is the one that is read."""
        return get_file_id(name) == self._file_id

    def readline(self, limit: int) -> bytes:
        """The next line, if it is whole."""
        if self._remaining_lines <= 0:
            return b""
        line = self._partial_line + self._stream.readline(limit - len(self._partial_line))
        if line[-1:] != b"\n" and len(line) < limit:
            self._partial_line = line
            return b""
        self._partial_line = b""
        self._remaining_lines -= 1
        self._line_number += line[-1:] == b"\n"
        return line

    def _was_rotated(self) -> bool:
        """True if its name stands for another file now, or for one that was emptied."""
        now = get_file_id(self._log.name)
        if now is None:
            return False  # between two names
        try:
            return now != self._file_id or os.path.getsize(self._log.name) < self._stream.tell()  # noqa: PTH202 - a name
        except (OSError, UnreadableError):
            return False


def get_file_id(name: str) -> tuple[int, int] | None:
    """The device and number of a file, which it keeps when it is renamed."""
    try:
        found = os.stat(name)  # noqa: PTH116 - a name
    except OSError:
        return None
    return found.st_dev, found.st_ino
