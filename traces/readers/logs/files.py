"""A file of log lines as it was collected: perhaps of several servers, newest line first, or in UTF-16."""

from __future__ import annotations

import codecs
import io
import os
import tempfile
from collections import defaultdict
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain, islice, pairwise
from typing import TYPE_CHECKING, Any, BinaryIO, Literal

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import PIECE, Source
from zabcheck.traces.readers.logs.lines import LONGEST, Line, log_lines
from zabcheck.traces.readers.logs.parser import INTRODUCTIONS, named_in
from zabcheck.traces.readers.logs.patterns import CLASSES, FIRST, recognise

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

LOOKED_AT = 1000
"""Lines from which the order of a file is known."""
MOST_WAITING = 20
"""Lines of a start that are kept until one of them says whose they are."""
FALLS = 5
"""Times that are earlier than the one before, in a file whose newest line is first; fewer if none is later."""
UTF_16 = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


@dataclass(frozen=True)
class ServerLog(Source):
    """The lines of one server in a file."""

    sid: int | None = None
    """the server that its lines name"""
    origin: str | None = None
    """its container, pod or host, if the file has lines of several"""
    newest_first: bool = False
    mixed: Literal["lines", "blocks"] | None = None
    """a file with lines of several servers, and no origins: line by line, or one server after another"""

    @property
    def place(self) -> str:
        """The server's place, as far as is known: a container, a pod, a host, or else the folder of the file."""
        return self.origin or self.name.rpartition("/")[0]

    @classmethod
    def of(cls, source: Source) -> ServerLog:
        """The file as one log, in UTF-8."""
        return cls(source.name, source.size, partial(_opened, source))

    def lines(self, classes: Container[bytes] | None = None) -> Iterator[Line]:
        """Its lines, the oldest first."""
        found = self._read(classes)
        if self.mixed is None:
            yield from found
            return
        current, waiting = None, list[Line]()
        for line in found:
            if (sid := named_in(line)) is not None:
                if sid == self.sid:
                    yield from waiting
                current, waiting = sid, []
            elif self.mixed == "lines":
                continue
            elif waiting or line.text.startswith(FIRST):
                current, waiting = None, [*waiting[:MOST_WAITING], line]
            if current == self.sid:
                yield line

    def _read(self, classes: Container[bytes] | None) -> Iterator[Line]:
        with self.open() as stream:
            if not self.newest_first:
                yield from log_lines(stream, self.name, classes=classes, origin=self.origin)
                return
            with tempfile.TemporaryFile() as copy:
                while piece := stream.read(PIECE):
                    copy.write(piece)
                last = _Backwards(copy)
                yield from log_lines(last, self.name, classes=classes, origin=self.origin, last=last.count())


def logs_in(source: Source) -> list[ServerLog]:
    """The logs of a file, one for each server whose lines are in it."""
    whole = ServerLog.of(source)
    first = list(islice(whole.lines(), LOOKED_AT))
    if _falls(first):
        whole = replace(whole, newest_first=True)
    if not any(line.origin for line in first):
        named_ids = {named_in(line) for line in chain(first, _last(whole))} - {None}
        if len(named_ids) > 1:
            return _unmixed(whole)
        ids = (sid for line in whole.lines() if (sid := named_in(line)) is not None)
        return [replace(whole, sid=next(iter(named_ids), None) if named_ids else next(ids, None))]
    named: dict[str, int | None] = defaultdict(lambda: None)
    for line in whole.lines():
        if named[line.origin] is None:
            named[line.origin] = named_in(line)
    if len(named) == 1:
        return [replace(whole, sid=sid) for sid in named.values()]
    return [replace(whole, sid=sid, origin=origin) for origin, sid in named.items()]


def _last(log: ServerLog) -> Iterator[Line]:
    """Some of its last lines, if it can be read from there."""
    with log.open() as stream:
        if log.size is not None and log.size > PIECE and stream.seekable():
            stream.seek(log.size - PIECE)
            yield from log_lines(stream)


def _unmixed(log: ServerLog) -> list[ServerLog]:
    """The logs of several servers in one file without origins: one after another, or lines that say whose they are."""
    ids: set[int] = set()
    turns, current, unnamed = 0, None, 0
    for line in log.lines(CLASSES):
        if (sid := named_in(line)) is not None:
            ids.add(sid)
            turns += sid != current
            current = sid
        elif (known := recognise(line.outer, line.text)) and known[0].meaning not in INTRODUCTIONS:
            unnamed += 1
    if turns < 2 * len(ids):
        return [replace(log, sid=sid, mixed="blocks") for sid in sorted(ids)]
    if unnamed:
        why = (
            "lines of several servers are mixed, and not all say whose they are; give a file for each server"
        )
        raise UnreadableError(log.name, None, why)
    return [replace(log, sid=sid, mixed="lines") for sid in sorted(ids)]


def _falls(lines: list[Line]) -> bool:
    """True if time goes back from line to line."""
    times = [line.wall for line in lines if line.wall is not None]
    falls = sum(one > two for one, two in pairwise(times))
    rises = sum(one < two for one, two in pairwise(times))
    return falls > 9 * rises and falls >= (FALLS if rises else 2)


def _opened(source: Source) -> BinaryIO:
    """The file in UTF-8; PowerShell writes UTF-16."""
    with source.open() as stream:
        begin = stream.read(2)
    stream = source.open()
    return io.BufferedReader(_Recoded(stream)) if begin in UTF_16 else stream


class _Recoded(io.RawIOBase):
    """UTF-16 as UTF-8."""

    def __init__(self, inner: BinaryIO) -> None:
        self.inner = inner
        self.decoder = codecs.getincrementaldecoder("utf-16")("replace")
        self.ready = b""

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self.ready and (piece := self.inner.read(1 << 14)):
            self.ready = self.decoder.decode(piece).encode(errors="replace")
        size = min(len(buffer), len(self.ready))
        buffer[:size], self.ready = self.ready[:size], self.ready[size:]
        return size

    def close(self) -> None:
        self.inner.close()
        super().close()


class _Backwards:
    """The lines of a file from the last to the first; of a long line only its beginning."""

    def __init__(self, stream: Any) -> None:
        self.stream = stream
        self.at = stream.seek(0, os.SEEK_END)
        if self.at and stream.seek(self.at - 1) and stream.read(1) == b"\n":
            self.at -= 1
        self.lines: list[bytes] = []
        self.rest = b""

    def count(self) -> int:
        """The number of lines."""
        self.stream.seek(0)
        ends, left = 0, self.at
        while piece := self.stream.read(min(PIECE, left)):
            ends, left = ends + piece.count(b"\n"), left - len(piece)
        return ends + 1

    def readline(self, _limit: int) -> bytes:
        """The line before."""
        while not self.lines and self.at:
            size = min(self.at, LONGEST)
            self.at -= size
            self.stream.seek(self.at)
            first, *others = (self.stream.read(size) + self.rest).split(b"\n")
            self.rest = first[: LONGEST - 1]
            self.lines = others
        if self.lines:
            return self.lines.pop()[: LONGEST - 2] + b"\n"
        line, self.rest = self.rest, b""
        return line and line + b"\n"
