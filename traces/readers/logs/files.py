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
from zabcheck.formats.streams.source import CHUNK_SIZE, Source
from zabcheck.traces.readers.logs.lines import MAX_LINE_BYTES, LogLine, read_log_lines
from zabcheck.traces.readers.logs.parser import STARTUP_MESSAGES, extract_server_id
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES, READING_CONFIG_MESSAGE, match_message

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

SAMPLE_LINES = 1000
"""Lines from which the order of a file is known."""
MAX_STARTUP_LINES = 20
"""Lines of a start that are kept until one of them says whose they are."""
MIN_TIME_DECREASES = 5
"""Times that are earlier than the one before, in a file whose newest line is first; fewer if none is later."""
UTF_16_BOMS = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


@dataclass(frozen=True)
class ServerLog(Source):
    """The lines of one server in a file."""

    sid: int | None = None
    """the server that its lines name"""
    origin: str | None = None
    """its container, pod or host, if the file has lines of several"""
    newest_first: bool = False
    interleaving: Literal["lines", "blocks"] | None = None
    """a file with lines of several servers, and no origins: line by line, or one server after another"""

    @property
    def location(self) -> str:
        """The server's place, as far as is known: a container, a pod, a host, or else the folder of the file."""
        return self.origin or self.name.rpartition("/")[0]

    @classmethod
    def from_source(cls, source: Source) -> ServerLog:
        """The file as one log, in UTF-8."""
        return cls(source.name, source.size, partial(_open_as_utf8, source))

    def read_lines(self, classes: Container[bytes] | None = None) -> Iterator[LogLine]:
        """Its lines, the oldest first."""
        found = self._read_oldest_first(classes)
        if self.interleaving is None:
            yield from found
            return
        current, waiting = None, list[LogLine]()
        for line in found:
            if (sid := extract_server_id(line)) is not None:
                if sid == self.sid:
                    yield from waiting
                current, waiting = sid, []
            elif self.interleaving == "lines":
                continue
            elif waiting or line.text.startswith(READING_CONFIG_MESSAGE):
                current, waiting = None, [*waiting[:MAX_STARTUP_LINES], line]
            if current == self.sid:
                yield line

    def _read_oldest_first(self, classes: Container[bytes] | None) -> Iterator[LogLine]:
        with self.open() as stream:
            if not self.newest_first:
                yield from read_log_lines(stream, self.name, classes=classes, origin=self.origin)
                return
            with tempfile.TemporaryFile() as copy:
                while piece := stream.read(CHUNK_SIZE):
                    copy.write(piece)
                last = _ReverseLineReader(copy)
                yield from read_log_lines(
                    last, self.name, classes=classes, origin=self.origin, last=last.count_lines()
                )


def split_server_logs(source: Source) -> list[ServerLog]:
    """The logs of a file, one for each server whose lines are in it."""
    whole = ServerLog.from_source(source)
    first = list(islice(whole.read_lines(), SAMPLE_LINES))
    if _is_newest_first(first):
        whole = replace(whole, newest_first=True)
    if not any(line.origin for line in first):
        named_ids = {extract_server_id(line) for line in chain(first, _read_last_lines(whole))} - {None}
        if len(named_ids) > 1:
            return _split_by_server_id(whole)
        ids = (sid for line in whole.read_lines() if (sid := extract_server_id(line)) is not None)
        return [replace(whole, sid=next(iter(named_ids), None) if named_ids else next(ids, None))]
    named: dict[str, int | None] = defaultdict(lambda: None)
    for line in whole.read_lines():
        if named[line.origin] is None:
            named[line.origin] = extract_server_id(line)
    if len(named) == 1:
        return [replace(whole, sid=sid) for sid in named.values()]
    return [replace(whole, sid=sid, origin=origin) for origin, sid in named.items()]


def _read_last_lines(log: ServerLog) -> Iterator[LogLine]:
    """Some of its last lines, if it can be read from there."""
    with log.open() as stream:
        if log.size is not None and log.size > CHUNK_SIZE and stream.seekable():
            stream.seek(log.size - CHUNK_SIZE)
            yield from read_log_lines(stream)


def _split_by_server_id(log: ServerLog) -> list[ServerLog]:
    """The logs of several servers in one file without origins: one after another, or lines that say whose they are."""
    ids: set[int] = set()
    turns, current, unnamed = 0, None, 0
    for line in log.read_lines(LOGGER_CLASSES):
        if (sid := extract_server_id(line)) is not None:
            ids.add(sid)
            turns += sid != current
            current = sid
        elif (known := match_message(line.outer_class, line.text)) and known[0].kind not in STARTUP_MESSAGES:
            unnamed += 1
    if turns < 2 * len(ids):
        return [replace(log, sid=sid, interleaving="blocks") for sid in sorted(ids)]
    if unnamed:
        why = (
            "lines of several servers are mixed, and not all say whose they are; give a file for each server"
        )
        raise UnreadableError(log.name, None, why)
    return [replace(log, sid=sid, interleaving="lines") for sid in sorted(ids)]


def _is_newest_first(lines: list[LogLine]) -> bool:
    """True if time goes back from line to line."""
    times = [line.wall for line in lines if line.wall is not None]
    falls = sum(one > two for one, two in pairwise(times))
    rises = sum(one < two for one, two in pairwise(times))
    return falls > 9 * rises and falls >= (MIN_TIME_DECREASES if rises else 2)


def _open_as_utf8(source: Source) -> BinaryIO:
    """The file in UTF-8; PowerShell writes UTF-16."""
    with source.open() as stream:
        begin = stream.read(2)
    stream = source.open()
    return io.BufferedReader(_Utf16Transcoder(stream)) if begin in UTF_16_BOMS else stream


class _Utf16Transcoder(io.RawIOBase):
    """UTF-16 as UTF-8."""

    def __init__(self, inner: BinaryIO) -> None:
        self.inner = inner
        self.decoder = codecs.getincrementaldecoder("utf-16")("replace")
        self.pending = b""

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self.pending and (piece := self.inner.read(1 << 14)):
            self.pending = self.decoder.decode(piece).encode(errors="replace")
        size = min(len(buffer), len(self.pending))
        buffer[:size], self.pending = self.pending[:size], self.pending[size:]
        return size

    def close(self) -> None:
        self.inner.close()
        super().close()


class _ReverseLineReader:
    """The lines of a file from the last to the first; of a long line only its beginning."""

    def __init__(self, stream: Any) -> None:
        self.stream = stream
        self.offset = stream.seek(0, os.SEEK_END)
        if self.offset and stream.seek(self.offset - 1) and stream.read(1) == b"\n":
            self.offset -= 1
        self.lines: list[bytes] = []
        self.partial_line = b""

    def count_lines(self) -> int:
        """The number of lines."""
        self.stream.seek(0)
        ends, left = 0, self.offset
        while piece := self.stream.read(min(CHUNK_SIZE, left)):
            ends, left = ends + piece.count(b"\n"), left - len(piece)
        return ends + 1

    def readline(self, _limit: int) -> bytes:
        """The line before."""
        while not self.lines and self.offset:
            size = min(self.offset, MAX_LINE_BYTES)
            self.offset -= size
            self.stream.seek(self.offset)
            first, *others = (self.stream.read(size) + self.partial_line).split(b"\n")
            self.partial_line = first[: MAX_LINE_BYTES - 1]
            self.lines = others
        if self.lines:
            return self.lines.pop()[: MAX_LINE_BYTES - 2] + b"\n"
        line, self.partial_line = self.partial_line, b""
        return line and line + b"\n"
