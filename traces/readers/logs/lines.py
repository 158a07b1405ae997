"""Lines of the text log that a ZooKeeper server writes, whatever it means by them.

`log_layout` finds out what they look like. Such a file is written by many threads, is cut anywhere, and at a low level
holds raw bytes of clients, so nothing in it is an error here: what has no head of a log line belongs to the line before
(a stack trace) or is foreign, and is counted.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from zabcheck.traces.readers.logs.json_layout import infer_json_layout
from zabcheck.traces.readers.logs.layout import DEFAULT_LAYOUT, LineFields, extract_origin, infer_layout

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

    from zabcheck.traces.readers.logs.layout import LogLayout

MAX_LINE_BYTES = 1 << 16
"""Bytes of a line that are read; the rest of it is passed over, so that no line costs more memory than this."""

MAX_CONTINUATION_LINES = 6
"""Lines of a stack trace that are kept with their log line; the first two name the exception and its place."""

CAUSED_BY = "Caused by: "
"""Prefix of a nested exception in a Java stack trace. The last one is the innermost."""

MAX_CACHED_CLASSES = 1000
"""Names of classes that are remembered."""

MAX_LAYOUTS = 8
"""Layouts of one file that are remembered."""

ANSI_ESCAPE_PATTERN = re.compile(rb"\x1b\[[\d;]{0,20}[mK]")


class LogLine(NamedTuple):
    """A line of a log, taken apart."""

    file: str
    number: int
    """of the line in its file, from 1"""
    wall: float | None
    """its time in seconds since 1970, as if the clock on the wall showed UTC: most logs do not name their zone"""
    level: str
    thread: str
    class_name: str
    """without the package; empty if the layout has none"""
    text: str
    myid: str = ""
    """content of the layout's ``[myid:N]``; often empty"""
    origin: str = ""
    """the container, pod or host that a collector named in front"""
    continuation: tuple[str, ...] = ()
    """the first continuation lines, usually of a stack trace, and its innermost cause"""

    @property
    def outer_class(self) -> str:
        """The class without what is nested in it."""
        return self.class_name.partition("$")[0]

    @property
    def location(self) -> str:
        """The place, as events name it."""
        return f"{self.file}:{self.number}"


@dataclass(slots=True)
class ParseStats:
    """Numbers of lines that a log has, and that were understood."""

    lines: int = 0
    with_header: int = 0
    """lines that begin as log lines do"""
    without_header: int = 0
    """lines that do not: stack traces, and what is no log at all"""
    truncated: int = 0
    """lines longer than `LONGEST`"""
    recognised: int = 0
    """lines whose meaning is known, see `log_table`"""


OUT_OF_MEMORY_ERROR = b"java.lang.OutOfMemoryError"
"""The one exception that is a line of its own: Java prints it behind any line, or none."""


class LineReader(Protocol):
    """A file, or what reads one from its end."""

    def readline(self, limit: int, /) -> bytes:
        """The next line, or the beginning of one that is longer."""


class LayoutCache:
    """The layouts of one file: the one that its lines have now, and those that they had before."""

    def __init__(self) -> None:
        self.recent: list[LogLayout] = [DEFAULT_LAYOUT]

    @property
    def current(self) -> LogLayout:
        """The layout of the last line that had one."""
        return self.recent[0]

    def match_other_layout(self, raw: bytes) -> Any:
        """The parts of a line that does not have the current layout; if it has another one, that is the current now."""
        if raw[:1] in b"\t\n" or OUT_OF_MEMORY_ERROR in raw:
            return None
        for place, layout in enumerate(self.recent[1:], 1):
            if match := layout.match(raw):
                self.recent.insert(0, self.recent.pop(place))
                return match
        found: LogLayout | None = (infer_json_layout(raw) if b'{"' in raw else None) or infer_layout(raw)
        match = found.match(raw) if found else None
        if found and match:
            self.recent = [found, *self.recent[: MAX_LAYOUTS - 1]]
        return match


def read_log_lines(
    stream: LineReader,
    file: str = "",
    tally: ParseStats | None = None,
    classes: Container[bytes] | None = None,
    origin: str | None = None,
    last: int | None = None,
    before: int = 0,
    layouts: LayoutCache | None = None,
) -> Iterator[LogLine]:
    """The log lines of ``stream`` in order, only those of these ``classes`` and this ``origin`` if they are given.

    ``last`` is the number of the first line, in a file that is read from its end. Of a file that is read on, there were
    ``before`` so many lines, in these ``layouts``.

    A class is named without package and without nested classes. Asking for a few classes is much faster on a log at
    a low level, where most lines are of no interest. A line that the file ends in is foreign: half a number is another.
    """
    tally = ParseStats() if tally is None else tally
    held: tuple[str, int, float | None, str, str, str, str, str, str] | None = None
    more: list[str] = []
    number, step = (before, 1) if last is None else (last + 1, -1)
    layouts, stamped = layouts or LayoutCache(), None
    layout = layouts.current
    match, class_name = layout.match, layout.groups[LineFields._fields.index("class_name")]
    wanted: dict[bytes | None, str | None] = {}
    coloured = False
    while raw := stream.readline(MAX_LINE_BYTES):
        number += step
        tally.lines += 1
        whole = raw[-1:] == b"\n"
        if not whole and len(raw) == MAX_LINE_BYTES:
            _skip_rest_of_line(stream)
            tally.truncated += 1
            whole = True
        if coloured:
            raw = ANSI_ESCAPE_PATTERN.sub(b"", raw)
        found = match(raw) if whole else None
        if found is None and whole and not coloured and b"\x1b" in raw:
            coloured, raw = True, ANSI_ESCAPE_PATTERN.sub(b"", raw)
            found = match(raw)
        if found is None and whole and (found := layouts.match_other_layout(raw)):
            layout = layouts.current
            match, class_name = layout.match, layout.groups[LineFields._fields.index("class_name")]
        if found is None:
            front, raw = layout.strip_prefix(raw)
            whose = (origin or "") if front is None else extract_origin(front)
            ours = origin is None or whose == origin
            if whole and (thrown := raw.find(OUT_OF_MEMORY_ERROR)) >= 0:
                tally.with_header += 1
                if ours:
                    if held:
                        yield LogLine(*held, tuple(more))
                    wall = _parse_wall_time(*stamped.group(*layout.groups)[:3]) if stamped else None
                    held, more = (file, number, wall, "", "", "", _decode_text(raw[thrown:]), "", whose), []
                continue
            tally.without_header += 1
            if held and whole and ours:
                # A collector's prefix absorbs the tab that marks the cause of a suppressed exception.
                is_indented = front is not None and front.endswith((b" \t", b"\t\t"))
                _keep_continuation(more, b"\t" + raw if is_indented else raw)
            continue
        tally.with_header += 1
        stamped = found
        if (
            origin is not None
            and extract_origin(found[layout.groups[LineFields._fields.index("origin")]] or b"") != origin
        ):
            continue
        if held:
            yield LogLine(*held, tuple(more))
            held = None
        printed_by = found[class_name]
        if printed_by not in wanted:
            if len(wanted) == MAX_CACHED_CLASSES:
                wanted.clear()
            wanted[printed_by] = _filter_class_name(printed_by, classes)
        if (name := wanted[printed_by]) is None:
            continue
        minute, second, fraction, level, thread, _, myid, front, text = found.group(*layout.groups)
        more = []
        if text is None:
            text = raw[found.end() :]
        elif b"\n" in text:
            text, *following = text.split(b"\n")
            for line in following:
                _keep_continuation(more, line)
        held = (
            file,
            number,
            _parse_wall_time(minute, second, fraction),
            level.decode() if level else "",
            thread.decode(errors="replace") if thread else "",
            name,
            _decode_text(text),
            myid.decode(errors="replace") if myid else "",
            extract_origin(front) if front else "",
        )
    if held:
        yield LogLine(*held, tuple(more))


def _keep_continuation(more: list[str], raw: bytes) -> None:
    """Append a continuation line. Beyond `FOLLOWING_LINES`, keep only the latest cause."""
    if len(more) < MAX_CONTINUATION_LINES or raw.startswith(CAUSED_BY.encode()):
        more[MAX_CONTINUATION_LINES:] = [_decode_text(raw[:500])]


def _filter_class_name(name: bytes | None, classes: Container[bytes] | None) -> str | None:
    """The name of a class without its package, or nothing if it is not one of ``classes``."""
    short = name[name.rfind(b".") + 1 :] if name else b""
    if classes is not None and short and short.partition(b"$")[0] not in classes:
        return None
    return short.decode(errors="replace")


def _skip_rest_of_line(stream: LineReader) -> None:
    """Skip what is left of a line."""
    while part := stream.readline(MAX_LINE_BYTES):
        if part[-1:] == b"\n":
            break


def _decode_text(raw: bytes) -> str:
    return raw.rstrip().decode(errors="replace")


def _parse_wall_time(minute: bytes | None, second: bytes, fraction: bytes | None) -> float | None:
    if minute is None or (start := _parse_minute(minute)) is None:
        return None
    return start + int(second) + (int(fraction) / _POWERS_OF_TEN[len(fraction)] if fraction else 0)


_POWERS_OF_TEN = tuple(10**digits for digits in range(10))

TIMESTAMP_FORMATS = (
    "%Y %m %d %H %M", "%y %m %d %H %M", "%m %d %Y %H %M", "%d %m %Y %H %M", "%d %b %Y %H %M", "%b %d %Y %H %M"
)  # fmt: skip


@lru_cache(maxsize=256)
def _parse_minute(written: bytes) -> float | None:
    """Seconds until this minute; most lines share it with the line before. Without a year: in 2000, a leap year."""
    words = re.sub(r"(?<=\d)T|\W+", " ", written.decode())
    if words.count(" ") == 1:
        words = f"1970 1 1 {words}"
    elif words.count(" ") == 3:
        words = re.sub(r" (\d+) ", r" \1 2000 ", words, count=1)
    for stamp in TIMESTAMP_FORMATS:
        try:
            return datetime.strptime(words, stamp).replace(tzinfo=UTC).timestamp()
        except ValueError:
            continue
    return None
