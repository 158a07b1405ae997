"""Splits a text log into lines with fields, without interpreting the messages.

A log is written by many threads, may be truncated anywhere, and at DEBUG or TRACE contains raw client data, so no
content is an error. A line without a header is counted and attached to the preceding line as a continuation,
typically a stack trace. In a JSON log, an invalid line is skipped, and `cut_lines` reports it.
"""

import re
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from zabcheck.input_limits import LOG_LINE_LENGTH
from zabcheck.traces.readers.logs.java_exceptions import (
    CAUSED_BY,
    OUT_OF_MEMORY_ERROR,
    UNCAUGHT_PREFIX,
    keep_continuation,
)
from zabcheck.traces.readers.logs.json_layout import (
    JsonLayout,
    infer_json_layout,
    is_complete_json_line,
    is_invalid_json_line,
)
from zabcheck.traces.readers.logs.layout import DEFAULT_LAYOUT, extract_origin, infer_layout
from zabcheck.traces.readers.logs.patterns import PROTOCOL_CLASSES, RAW_PREFIXES_BY_CLASS, match_message

if TYPE_CHECKING:
    from zabcheck.traces.readers.logs.layout import LogLayout

# The rest of a longer line is skipped, which bounds memory use.
MAX_LINE_BYTES = LOG_LINE_LENGTH.maximum

ERROR_LEVELS = frozenset({"ERROR", "FATAL"})
WARNING_LEVELS = ERROR_LEVELS | {"WARN", "WARNING"}
_RAW_WARNING_LEVELS: frozenset[bytes | None] = frozenset(level.encode() for level in WARNING_LEVELS)
# Matches a class without a package, or one in ZooKeeper's package, which may be abbreviated or shaded.
ZOOKEEPER_CLASS_PATTERN = re.compile(rb"[^.]*$|.*(?:zookeeper|\bz)\.")

MAX_CACHED_CLASSES = 1000

_VERBOSE_LEVEL_PATTERN = re.compile(rb"\b(?:TRACE|DEBUG|INFO)\b")
_TRAILING_NUMBER_PATTERN = re.compile(rb"(?<![\w:.])(?:0x[0-9a-f]{0,16}|\d{1,20})\Z")
_RAW_UNCAUGHT_PREFIX = UNCAUGHT_PREFIX.encode()
_LOGGED_OUT_OF_MEMORY = (OUT_OF_MEMORY_ERROR, CAUSED_BY.encode() + OUT_OF_MEMORY_ERROR)

# Layouts remembered per file.
MAX_LAYOUTS = 8
# In a file of several origins, a record ends after this many lines that do not continue it.
MAX_INTERLEAVED_LINES = 200

# Stands for the origins that a reader of one origin does not know.
_OTHER_ORIGIN = " "

ESCAPE = 0x1B
ANSI_ESCAPE_PATTERN = re.compile(rb"\x1b\[[\d;]{0,20}[mK]")


class LogLine(NamedTuple):
    """A log line split into fields, with its continuation lines."""

    file: str
    # Counted from 1.
    number: int
    # Seconds since 1970, reading the timestamp as UTC, since most logs do not name their time zone.
    wall: float | None
    level: str
    thread: str
    # Without the package; empty if the layout has no class.
    class_name: str
    text: str
    # The N of ``[myid:N]``; often empty.
    myid: str = ""
    # The container, pod or host named in the collector's prefix.
    origin: str = ""
    # The first continuation lines, usually a stack trace, followed by its innermost cause.
    continuation: tuple[str, ...] = ()
    # The time and number of each of the `routine_lines` that this one stands for. The last are its own.
    occurrences: tuple[tuple[float, int], ...] = ()
    # Whether this is one of the `boundaries`, which yield no event.
    is_boundary: bool = False

    @property
    def outer_class(self) -> str:
        """The top-level class name, without nested classes."""
        return self.class_name.partition("$")[0]

    @property
    def location(self) -> str:
        """``file:line``, the form used in an event's ``at`` field."""
        return f"{self.file}:{self.number}"

    def renumber(self, convert: Callable[[int], int]) -> LogLine:
        """Return the line with its line numbers converted."""
        occurrences = tuple((wall, convert(number)) for wall, number in self.occurrences)
        return self._replace(number=convert(self.number), occurrences=occurrences)


@dataclass(slots=True)
class ParseStats:
    """Line counts of a parsed log."""

    lines: int = 0
    with_header: int = 0
    # Stack traces and unrelated output.
    without_header: int = 0
    # Longer than `MAX_LINE_BYTES`.
    truncated: int = 0
    # Matched by a message pattern, or reported as a warning.
    recognised: int = 0


class LineReader(Protocol):
    """A source of raw lines, such as a binary file, a reversed file or a tailed file."""

    def readline(self, limit: int, /) -> bytes:
        """Return the next line, or its first ``limit`` bytes. Return empty bytes at the end."""


class LayoutCache:
    """The layouts seen in one file. A line that fits several belongs to the first."""

    def __init__(self, known: Iterable[LogLayout] = (DEFAULT_LAYOUT,)) -> None:
        self.recent = list(known)
        # Whether every layout that was seen has a level.
        self.have_levels = all(layout.has_level for layout in self.recent)

    @property
    def current(self) -> LogLayout:
        """The layout of the latest warning or known message."""
        return self.recent[0]

    def match_known_layout(self, raw: bytes) -> Any:
        """Return the match of the first layout that has one."""
        return next(filter(None, (layout.match(raw) for layout in self.recent)), None)

    def match_other_layout(self, raw: bytes) -> tuple[LogLayout, Any] | None:
        """Return a cached or newly inferred layout, and its match, for a line that the current layout rejected."""
        if raw[:1] in b"\t\n" or OUT_OF_MEMORY_ERROR in raw:
            return None
        for layout in self.recent[1:]:
            if match := layout.match(raw):
                return layout, match
        if b"\tat " in raw:  # a stack frame after a collector's prefix
            return None
        inferred: LogLayout | None = (infer_json_layout(raw) if b'{"' in raw else None) or infer_layout(raw)
        if not (inferred and (match := inferred.match(raw))):
            return None
        self.recent = [*self.recent[: MAX_LAYOUTS - 1], inferred]
        self.have_levels &= inferred.has_level
        return inferred, match

    def make_current(self, layout: LogLayout) -> None:
        self.recent = [layout, *(other for other in self.recent if other is not layout)]


@dataclass(slots=True)
class _Record:
    """A log line that is held back until its continuation lines have been read."""

    line: LogLine
    last_number: int
    continuation: list[str] = field(default_factory=list)


class LineParser:
    """Parses the lines of one file in order, and appends each complete record to `output`.

    A final line without a newline may be truncated, and would then be misread. It is ignored unless it is a warning
    or part of a stack trace, with which a paste often ends. These lose any number at their end, other than a port.

    Args:
        file: the file name for source locations.
        layouts: the layouts already inferred from the file.
        classes: if given, keep only the lines of these top-level classes (without package), and the warnings and
            errors of ZooKeeper's other classes. Unknown messages at DEBUG or TRACE level, or about clients, are
            skipped too. This is much faster.
        origins: those at the start of the file. If there is one, the records of several may be interleaved.
    """

    def __init__(
        self,
        file: str,
        layouts: LayoutCache,
        classes: Container[bytes] | None = None,
        origins: Iterable[str] = (),
    ) -> None:
        self.file, self.layouts, self.stats = file, layouts, ParseStats()
        self.output: list[LogLine] = []
        # That of the latest line. A caller that skips lines adds their count.
        self.number = 0
        # By origin. Lines may be skipped only while this is empty.
        self.open_records: dict[str, _Record] = {}
        self._classes = classes
        self._class_filters: dict[bytes | None, _ClassFilter] = {}
        # Later origins are added at their first warning, since no warning is skipped.
        self._origins = set(origins)
        # Of the latest header. The time is parsed only if it is needed.
        self._layout, self._origin = layouts.current, ""
        self._time: float | tuple[Any, ...] = (None, None, None)

    def feed(self, raw: bytes) -> None:
        """Parse the next line, which includes its newline."""
        self.number += 1
        self.stats.lines += 1
        if len(raw) > MAX_LINE_BYTES or raw[-1:] != b"\n":
            if len(raw) >= MAX_LINE_BYTES:
                raw = raw[:MAX_LINE_BYTES]
                self.stats.truncated += 1
            elif _VERBOSE_LEVEL_PATTERN.search(raw):
                self.stats.without_header += 1
                return
            else:
                raw = _TRAILING_NUMBER_PATTERN.sub(b"...", raw) + b"\n"
        if ESCAPE in raw:
            raw = ANSI_ESCAPE_PATTERN.sub(b"", raw)
        layout = self.layouts.recent[0]
        if match := layout.match(raw):
            self._parse_header(raw, layout, match)
        elif b'"' in raw and is_invalid_json_line(raw):
            self._parse_invalid_json(raw)
        elif other := self.layouts.match_other_layout(raw):
            line = self._parse_header(raw, *other)
            # Only lines that are never skipped may decide how later lines are read.
            if line and (
                line.level in WARNING_LEVELS or not line.level or match_message(line.outer_class, line.text)
            ):
                self.layouts.make_current(other[0])
        else:
            self._parse_continuation(raw)

    def note_header(self, layout: LogLayout, origin: str, time: float | tuple[Any, ...]) -> None:
        """Remember the latest header, for the lines without one."""
        self._layout, self._origin, self._time = layout, origin if self._origins else "", time

    def finish(self) -> None:
        """Complete all records."""
        self.close_records("", self.number)

    def take_output(self) -> list[LogLine]:
        """Remove and return the complete records."""
        output, self.output = self.output, []
        return output

    def close_records(self, origin: str, number: int) -> None:
        """Complete the records that a header of ``origin`` in line ``number`` ends."""
        for key, record in list(self.open_records.items()):
            if may_share_log(key, origin) or number - record.last_number > MAX_INTERLEAVED_LINES:
                line, continuation = record.line, tuple(record.continuation)
                self.output.append(line._replace(continuation=continuation) if continuation else line)
                del self.open_records[key]

    def _parse_header(self, raw: bytes, layout: LogLayout, match: Any) -> LogLine | None:
        """Open a record and return its line, unless the line's class and message are of no interest."""
        self.stats.with_header += 1
        fields = match.group(*layout.groups)
        minute, second, fraction, level, thread, logger, myid, prefix, text = fields
        origin = extract_origin(prefix) if prefix else ""
        self.note_header(layout, origin, (minute, second, fraction))
        if self.open_records:
            self.close_records(origin, self.number)
        if self._origins and level in _RAW_WARNING_LEVELS:
            self._origins.add(origin)
        if logger not in self._class_filters:
            if len(self._class_filters) == MAX_CACHED_CLASSES:
                self._class_filters.clear()
            self._class_filters[logger] = _create_class_filter(logger, self._classes)
        name, prefixes, levels = self._class_filters[logger]
        if text is None:
            text, following = raw[match.end() :], b""
        else:
            text, _, following = text.partition(b"\n")
        if name is None or not (prefixes is None or level in levels or text.startswith(prefixes)):
            return None
        line = LogLine(
            self.file,
            self.number,
            parse_wall_time(minute, second, fraction),
            level.decode() if level else "",
            thread.decode(errors="replace") if thread else "",
            name,
            _decode_text(text),
            myid.decode(errors="replace") if myid else "",
            origin,
        )
        record = self.open_records[self._origin] = _Record(line, self.number)
        if following:
            for part in following.split(b"\n"):
                keep_continuation(record.continuation, part)
        return line

    def _parse_invalid_json(self, raw: bytes) -> None:
        if any(isinstance(layout, JsonLayout) for layout in self.layouts.recent):
            self.stats.without_header += 1
        else:  # in a text log, an exception may quote it
            self._parse_continuation(raw)

    def _parse_continuation(self, raw: bytes) -> None:
        prefix, raw = self._layout.strip_prefix(raw)
        origin = self._origin if prefix is None else extract_origin(prefix)
        # With one origin, a prefix that seems to name another is part of the line.
        key = origin if len(self._origins) > 1 else self._origin
        record = self.open_records.get(key)
        if (error_offset := _find_uncaught_exception(raw)) >= 0:
            self.stats.with_header += 1
            # The error is also the exception of the preceding line, unless the JVM printed it.
            if record and record.line.level in WARNING_LEVELS and raw.startswith(_LOGGED_OUT_OF_MEMORY):
                keep_continuation(record.continuation, raw)
            self.close_records(key, self.number)
            wall = parse_wall_time(*self._time) if isinstance(self._time, tuple) else self._time
            text = _decode_text(raw[error_offset:])
            line = LogLine(self.file, self.number, wall, "", "", "", text, "", origin)
            self.open_records[key] = _Record(line, self.number)
            return
        self.stats.without_header += 1
        if record:
            # A collector's prefix absorbs the tab that marks the cause of a suppressed exception.
            is_indented = prefix is not None and prefix.endswith((b" \t", b"\t\t"))
            keep_continuation(record.continuation, b"\t" + raw if is_indented else raw)
            record.last_number = self.number


def may_share_log(origin: str, other: str) -> bool:
    """Return whether lines of these origins may be one server's. A line without an origin may be any server's."""
    return origin == other or not (origin and other)


def parse_lines(parser: LineParser, lines: Iterable[bytes]) -> Iterator[LogLine]:
    """Feed the lines to the parser, and yield all its records."""
    for raw in lines:
        parser.feed(raw)
        if parser.output:
            yield from parser.take_output()
    parser.finish()
    yield from parser.take_output()


def read_log_lines(
    stream: LineReader,
    file: str = "",
    stats: ParseStats | None = None,
    classes: Container[bytes] | None = None,
    origin: str | None = None,
    last: int | None = None,
    before: int = 0,
    layouts: LayoutCache | None = None,
) -> Iterator[LogLine]:
    """Yield the log lines of a stream, each with its continuation lines.

    Args:
        stream: the raw lines.
        file: the file name for source locations.
        stats: updated with line counts.
        classes: as for `LineParser`.
        origin: if given, yield only the lines of this container, pod or host.
        last: for a reversed file, its line count; lines are then numbered downwards.
        before: when resuming a file, the number of lines already read.
        layouts: the layouts already inferred from the file.
    """
    parser = LineParser(
        file, layouts or LayoutCache(), classes, () if origin is None else (origin, _OTHER_ORIGIN)
    )
    parser.number, parser.stats = before, stats or parser.stats
    for line in parse_lines(parser, _read_truncated_lines(stream)):
        if origin is None or line.origin == origin:
            yield line if last is None else line._replace(number=last + 1 - line.number)


def _read_truncated_lines(stream: LineReader) -> Iterator[bytes]:
    while raw := stream.readline(MAX_LINE_BYTES):
        part = raw
        while len(part) == MAX_LINE_BYTES and part[-1:] != b"\n":
            part = stream.readline(MAX_LINE_BYTES)
        yield raw + b"\n" if raw[-1:] != b"\n" and is_complete_json_line(raw) else raw


def _find_uncaught_exception(raw: bytes) -> int:
    """Return the offset of an exception that is a record of its own, or -1."""
    offset = raw.find(OUT_OF_MEMORY_ERROR)
    return 0 if offset < 0 and raw.startswith(_RAW_UNCAUGHT_PREFIX) else offset


class _ClassFilter(NamedTuple):
    """Selects the lines of one Java class."""

    # Without the package; ``None`` to skip all lines.
    name: str | None
    # A line passes if its message has one of these prefixes, or if it has one of the levels. ``None`` passes all.
    prefixes: tuple[bytes, ...] | None = None
    levels: frozenset[bytes | None] = _RAW_WARNING_LEVELS


def _create_class_filter(logger: bytes | None, classes: Container[bytes] | None) -> _ClassFilter:
    short = logger[logger.rfind(b".") + 1 :] if logger else b""
    name = short.decode(errors="replace")
    if classes is None or not logger:
        return _ClassFilter(name)
    if short.partition(b"$")[0] in classes:
        # Other classes log every client connection at INFO. A protocol class's lines may name the server.
        outer = name.partition("$")[0]
        levels = _RAW_WARNING_LEVELS | {b"INFO", None} if outer in PROTOCOL_CLASSES else _RAW_WARNING_LEVELS
        return _ClassFilter(name, RAW_PREFIXES_BY_CLASS.get(outer), levels)
    return _ClassFilter(name if ZOOKEEPER_CLASS_PATTERN.match(logger) else None, ())


def _decode_text(raw: bytes) -> str:
    return raw.rstrip().decode(errors="replace")


def parse_wall_time(minute: bytes | None, second: bytes, fraction: bytes | None) -> float | None:
    """Convert timestamp fields to seconds since 1970, or ``None`` if they are absent or invalid."""
    if minute is None or (start := parse_minute(minute)) is None:
        return None
    return start + int(second) + (int(fraction) / _POWERS_OF_TEN[len(fraction)] if fraction else 0)


_POWERS_OF_TEN = tuple(10**digits for digits in range(10))


TIMESTAMP_FORMATS = (
    "%Y %m %d %H %M", "%y %m %d %H %M", "%m %d %Y %H %M", "%d %m %Y %H %M", "%d %b %Y %H %M", "%b %d %Y %H %M"
)  # fmt: skip


@lru_cache(maxsize=256)
def parse_minute(raw: bytes) -> float | None:
    """Convert a date and minute to seconds since 1970. Cached, because consecutive lines usually share a minute."""
    start, minute = _parse_hour(raw[:-2] + b"00"), int(raw[-2:])
    return None if start is None or minute >= 60 else start + 60 * minute


@lru_cache(maxsize=256)
def _parse_hour(raw: bytes) -> float | None:
    """A missing date defaults to 1970-01-01, and a missing year to 2000, which is a leap year."""
    words = re.sub(r"(?<=\d)T|\W+", " ", raw.decode())
    if words.count(" ") == 1:
        words = f"1970 1 1 {words}"
    elif words.count(" ") == 3:
        words = re.sub(r" (\d+) ", r" \1 2000 ", words, count=1)
    for time_format in TIMESTAMP_FORMATS:
        try:
            return datetime.strptime(words, time_format).replace(tzinfo=UTC).timestamp()
        except ValueError:
            continue
    return None
