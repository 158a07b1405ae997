"""Logs that are being written: lines as they come, across rotation, and standard input as such a file."""

from __future__ import annotations

import os
import tempfile
import time
from contextlib import suppress
from threading import Thread
from typing import TYPE_CHECKING, BinaryIO

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import PIECE
from zabcheck.traces.readers.logs.lines import Layouts, log_lines
from zabcheck.traces.readers.logs.patterns import CLASSES

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import Line

PREFIX = "zabcheck-standard-input-"
AT_ONCE = 10_000
"""Lines of one file that are read before others have their turn."""


class Spool:
    """A copy of standard input on the disk, which grows: what a server wrote before is read more than once."""

    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream
        self._copy = tempfile.NamedTemporaryFile(prefix=PREFIX)  # noqa: SIM115 - lives as long
        self._last = time.monotonic()
        self._thread = Thread(target=self._write, daemon=True)
        self._thread.start()

    def _write(self) -> None:
        read = getattr(self._stream, "read1", self._stream.read)
        with suppress(ValueError, OSError):  # it was closed
            while piece := read(PIECE):
                self._copy.write(piece)
                self._copy.flush()
                self._last = time.monotonic()

    @property
    def name(self) -> str:
        """The path of the copy."""
        return self._copy.name

    @property
    def has_ended(self) -> bool:
        """True if nothing more comes."""
        return not self._thread.is_alive()

    def wait(self, quiet: float, longest: float) -> None:
        """Return when the stream has ended or was quiet for so many seconds, after the ``longest`` time anyway."""
        begun = time.monotonic()
        while not self.has_ended and time.monotonic() - max(self._last, begun) < quiet:
            self._thread.join(quiet / 4)
            if time.monotonic() - begun >= longest:
                return


class Growing:
    """The lines of a server in a file that is written. When the file is replaced or emptied, its successor follows."""

    def __init__(self, log: ServerLog) -> None:
        self._log = log
        self._shown = "standard input" if PREFIX in log.name else log.name
        self._stream = log.open()
        self._file = identity(log.name)
        self._layouts = Layouts()
        self._part = b""
        self._number = 0
        self._left: float = 0

    def lines(self, at_once: float = AT_ONCE) -> Iterator[Line]:
        """The lines that came since the last time, so many at most."""
        while True:
            self._left = at_once
            yield from log_lines(
                self,
                self._log.name,
                None,
                CLASSES,
                self._log.origin,
                before=self._number,
                layouts=self._layouts,
            )
            if self._left <= 0 or not self._is_replaced():
                return
            self._stream.close()
            self._stream, self._file = self._log.open(), identity(self._log.name)
            self._part, self._number = b"", 0

    @property
    def is_dry(self) -> bool:
        """True if the last lines were all that there are."""
        return self._left > 0

    def has_read(self, name: str) -> bool:
        """True if this file is the one that is read."""
        return identity(name) == self._file

    def readline(self, limit: int) -> bytes:
        """The next line, if it is whole."""
        if self._left <= 0:
            return b""
        line = self._part + self._stream.readline(limit - len(self._part))
        if line[-1:] != b"\n" and len(line) < limit:
            self._part = line
            return b""
        self._part = b""
        self._left -= 1
        self._number += line[-1:] == b"\n"
        return line

    def _is_replaced(self) -> bool:
        """True if its name stands for another file now, or for one that was emptied."""
        now = identity(self._log.name)
        if now is None:
            return False  # between two names
        try:
            return now != self._file or os.path.getsize(self._log.name) < self._stream.tell()  # noqa: PTH202 - a name
        except (OSError, UnreadableError):
            return False


def identity(name: str) -> tuple[int, int] | None:
    """The device and number of a file, which it keeps when it is renamed."""
    try:
        found = os.stat(name)  # noqa: PTH116 - a name
    except OSError:
        return None
    return found.st_dev, found.st_ino
