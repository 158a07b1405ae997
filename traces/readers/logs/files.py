"""Normalizes collected log files, which may mix several servers or list the newest line first."""

import io
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, islice, pairwise
from operator import attrgetter
from typing import TYPE_CHECKING, Literal

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE, Source
from zabcheck.formats.text import BinaryDataError, WideTextError, has_binary_data, has_wide_log_lines
from zabcheck.traces.readers.logs.chunks import open_reversed, read_chunks
from zabcheck.traces.readers.logs.layout import DEFAULT_LAYOUT
from zabcheck.traces.readers.logs.lines import LayoutCache, LineParser, LogLine, parse_lines, read_log_lines
from zabcheck.traces.readers.logs.parser import STARTUP_MESSAGES, extract_server_id
from zabcheck.traces.readers.logs.patterns import READING_CONFIG_MESSAGE, match_message
from zabcheck.traces.readers.logs.saved_forms import open_as_lines
from zabcheck.traces.readers.logs.scanner import scan_chunks
from zabcheck.traces.readers.logs.scans import LogScan

if TYPE_CHECKING:
    from zabcheck.traces.readers.logs.layout import LogLayout

# A file's order and origins are detected from this many leading lines.
SAMPLE_LINES = 1000
# A log with more relevant lines names its server soon. It is validated while the rest is scanned.
MAX_ID_SEARCH_LINES = 20_000
# Startup lines are buffered up to this limit until one of them names its server.
MAX_STARTUP_LINES = 20
# Timestamp decreases needed to treat a file as newest-first. Two suffice if there is no increase.
MIN_TIME_DECREASES = 5


@dataclass(frozen=True)
class ServerLog(Source):
    """One server's share of a log file, which may be the whole file."""

    # The server id, if the lines name one.
    sid: int | None = None
    # Set if the file has lines of several origins; selects those of one container, pod or host.
    origin: str | None = None
    newest_first: bool = False
    # Set if the file mixes several servers without origins: line by line, or one server after another.
    interleaving: Literal["lines", "blocks"] | None = None
    # Set if the server may have logged more lines after the last one in the file.
    cut: UnreadableError | None = None
    # The layouts known in advance, so that the lines before the first known message are read too.
    layouts: tuple[LogLayout, ...] = field(default=(DEFAULT_LAYOUT,), compare=False)
    # The origins and server ids of the file's first lines. `origins` is empty if no line has one.
    origins: frozenset[str] = field(default=frozenset(), compare=False)
    leading_ids: frozenset[int] = field(default=frozenset(), compare=False)
    # Shared by the logs of one file. Without it, each read scans the file.
    scan: LogScan | None = field(default=None, compare=False, repr=False)

    @property
    def can_be_tailed(self) -> bool:
        """Whether a line that is appended to the file continues the log."""
        return not self.newest_first

    @property
    def location(self) -> str:
        """The server's container, pod or host if known, otherwise the file's folder."""
        return self.origin or self.name.rpartition("/")[0]

    @classmethod
    def from_source(cls, source: Source) -> ServerLog:
        """Wrap a whole file as one log."""
        return cls(source.name, source.size, partial(open_as_lines, source), progress=source.progress)

    def read_lines(self, classes: Container[bytes] | None = None) -> Iterator[LogLine]:
        """Parse every line, and yield this server's, oldest first, optionally only those logged by ``classes``."""
        return self._select(self._parse_file(classes))

    def read_relevant_lines(self) -> Iterator[LogLine]:
        """Yield this server's lines that can yield an event, with its `routine_lines` merged."""
        return self._select(line for line in self._read_scan() if not line.is_boundary)

    def read_outline(self) -> Iterator[LogLine]:
        """Yield this server's relevant lines and its `boundaries`, which include its first and its last line."""
        return self._select(self._read_scan())

    def find_last_time(self) -> float | None:
        """Return the timestamp of this server's last line that has one."""
        timed = (line for line in ServerLog._select(self, self._read_scan()) if line.wall is not None)
        last = (min if self.newest_first else max)(timed, key=attrgetter("number"), default=None)
        return last.wall if last else None

    def _read_scan(self) -> Iterator[LogLine]:
        # The text around binary data is still used, since a power loss leaves NUL bytes. `scan` keeps the error.
        with suppress(BinaryDataError):
            yield from self.scan.read() if self.scan else chain.from_iterable(self.scan_file())

    def _parse_file(self, classes: Container[bytes] | None) -> Iterator[LogLine]:
        parser = LineParser(self.name, LayoutCache(self.layouts), classes, self.origins)
        with ExitStack() as resources:
            chunks, renumber = self._open_chunks(resources)
            yield from map(renumber, parse_lines(parser, chain.from_iterable(map(io.BytesIO, chunks))))

    def scan_file(self) -> Iterator[list[LogLine]]:
        """Yield the result of `scan_chunks` for the whole file, with the lines of all its servers."""
        is_damaged = False

        def examine(chunk: bytes) -> bytes:
            """The parser would skip what is not text, as it does any line without a header."""
            nonlocal is_damaged
            if has_wide_log_lines(chunk):
                raise WideTextError(self.name, is_partly=True)
            is_damaged = is_damaged or has_binary_data(chunk)
            return chunk

        with ExitStack() as resources:
            chunks, renumber = self._open_chunks(resources)
            for lines in scan_chunks(
                map(examine, chunks), self.name, LayoutCache(self.layouts), self.origins
            ):
                yield list(map(renumber, lines))
        if is_damaged:
            raise BinaryDataError(self.name)

    def _open_chunks(self, resources: ExitStack) -> tuple[Iterator[bytes], Callable[[LogLine], LogLine]]:
        """Return the chunks in chronological order, and a function that gives a line its number in the file."""
        stream = resources.enter_context(self.open())
        if not self.newest_first:
            return read_chunks(stream), lambda line: line
        count, chunks = resources.enter_context(open_reversed(stream))
        return chunks, lambda line: line.renumber(lambda number: count + 1 - number)

    def _select(self, lines: Iterable[LogLine]) -> Iterator[LogLine]:
        """Yield this server's lines among those of the file."""
        if self.interleaving is None:
            yield from (line for line in lines if self.origin in (None, line.origin))
            return
        current, startup_lines = None, list[LogLine]()
        for line in lines:
            if (sid := extract_server_id(line)) is not None:
                if sid == self.sid:
                    yield from startup_lines
                current, startup_lines = sid, []
            elif self.interleaving == "lines":
                continue
            elif startup_lines or line.text.startswith(READING_CONFIG_MESSAGE):
                current, startup_lines = None, [*startup_lines[:MAX_STARTUP_LINES], line]
            if current == self.sid:
                yield line


def split_server_logs(source: Source) -> list[ServerLog]:
    """Split a file into one log per server, and detect its line order."""
    return split_log_file(open_log_file(source))


def open_log_file(source: Source) -> ServerLog:
    """Return a whole file as one log, with the format that its first lines show and a scan that has not started."""
    log, layouts = ServerLog.from_source(source), LayoutCache()
    with log.open() as stream:
        sample = list(islice(read_log_lines(stream, layouts=layouts), SAMPLE_LINES))
    origins = frozenset(line.origin for line in sample)
    log = replace(
        log,
        # A layout without a level matches almost any text.
        layouts=tuple(layouts.recent) if all(line.level for line in sample) else log.layouts,
        newest_first=_is_newest_first(sample),
        origins=origins if any(origins) else frozenset(),
        leading_ids=_collect_ids(sample),
    )
    return replace(log, scan=LogScan(log.scan_file, log.progress))


def split_log_file(log: ServerLog) -> list[ServerLog]:
    """Split the result of `open_log_file` into one log per server."""
    if not log.origins:
        ids = _find_server_ids(log)
        return _split_by_server_id(log) if len(ids) > 1 else [replace(log, sid=min(ids, default=None))]
    sids_by_origin: dict[str, int | None] = {}
    for line in log.read_outline():
        if sids_by_origin.get(line.origin) is None:
            sids_by_origin[line.origin] = extract_server_id(line)
    # Lines without a prefix or an id, such as the JVM's own, belong to the only origin.
    if len(sids_by_origin) == 2 and sids_by_origin.get("", 0) is None:
        del sids_by_origin[""]
    if len(sids_by_origin) == 1:
        return [replace(log, sid=sid) for sid in sids_by_origin.values()]
    return [replace(log, sid=sid, origin=origin) for origin, sid in sids_by_origin.items()]


def _find_server_ids(log: ServerLog) -> set[int]:
    """Return the ids that a file without origins names. A read error after the first is reported with the events."""
    ids = set(log.leading_ids)
    try:
        for index, line in enumerate(log.read_outline()):
            ids |= _collect_ids([line])
            if ids and index >= MAX_ID_SEARCH_LINES:
                return ids | _collect_ids(_read_last_lines(log))
    except UnreadableError:
        if not ids:
            raise
    return ids


def _collect_ids(lines: Iterable[LogLine]) -> frozenset[int]:
    return frozenset(sid for line in lines if (sid := extract_server_id(line)) is not None)


def _read_last_lines(log: ServerLog) -> Iterator[LogLine]:
    """Yield the lines of the file's last chunk, if the file is seekable and longer than one chunk."""
    with log.open() as stream:
        if log.size is not None and log.size > CHUNK_SIZE and stream.seekable():
            stream.seek(log.size - CHUNK_SIZE)
            yield from read_log_lines(stream, layouts=LayoutCache(log.layouts))


def _split_by_server_id(log: ServerLog) -> list[ServerLog]:
    """Split a file that mixes several servers and has no origin prefixes.

    If the server id rarely changes, each server is assumed to have contiguous blocks. Otherwise every known message
    must name its server, or `UnreadableError` is raised.
    """
    ids: set[int] = set()
    switches, current, unnamed = 0, None, 0
    for line in log.read_outline():
        if (sid := extract_server_id(line)) is not None:
            ids.add(sid)
            if not line.is_boundary:
                switches += sid != current
                current = sid
        elif (match := match_message(line.outer_class, line.text)) and match[0].kind not in STARTUP_MESSAGES:
            unnamed += 1
    if switches < 2 * len(ids):
        return [replace(log, sid=sid, interleaving="blocks") for sid in sorted(ids)]
    if unnamed:
        reason = "the lines of several servers are interleaved, and some lines have no server id"
        raise UnreadableError(log.name, None, reason, hint="provide one log file per server")
    return [replace(log, sid=sid, interleaving="lines") for sid in sorted(ids)]


def _is_newest_first(lines: list[LogLine]) -> bool:
    """Return whether the timestamps almost always decrease from line to line."""
    times = [line.wall for line in lines if line.wall is not None]
    decreases = sum(time > next_time for time, next_time in pairwise(times))
    increases = sum(time < next_time for time, next_time in pairwise(times))
    return decreases > 9 * increases and decreases >= (MIN_TIME_DECREASES if increases else 2)
