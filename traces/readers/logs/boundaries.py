"""Finds the first and last lines of each server in a chunk, without parsing the lines between them.

These lines show which servers a file has and which period each log covers, even if none of its lines is relevant.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.traces.readers.logs.layout import generalize_origin
from zabcheck.traces.readers.logs.lines import MAX_LINE_BYTES, LayoutCache, LineParser, parse_lines
from zabcheck.traces.readers.logs.patterns import READING_CONFIG_MESSAGE

if TYPE_CHECKING:
    from zabcheck.traces.readers.logs.lines import LogLine

# The lines of one origin that are searched for a header. Another program's lines never have one.
MAX_SEARCHED_LINES = 200
# Per chunk. The lines of further origins are examined one by one.
MAX_PREFIXES = 100


def iter_lines_before(chunk: bytes, end: int, limit: int = 0) -> Iterator[tuple[int, bytes]]:
    """Yield the offset and text of each line in ``chunk[limit:end]``, last first."""
    while end > limit:
        start = chunk.rfind(b"\n", 0, end - 1) + 1
        yield start, chunk[start : min(end, start + MAX_LINE_BYTES)]
        end = start


def iter_lines_from(chunk: bytes, start: int) -> Iterator[tuple[int, bytes]]:
    """Yield the offset and text of each line from ``start`` on."""
    while start < len(chunk):
        end = chunk.find(b"\n", start) + 1 or len(chunk)
        yield start, chunk[start : min(end, start + MAX_LINE_BYTES)]
        start = end


class BoundaryFinder:
    """Receives the chunks of one file in order, each after it was parsed."""

    def __init__(self, file: str, layouts: LayoutCache, *, has_origins: bool) -> None:
        self._file, self._layouts, self._has_origins = file, layouts, has_origins
        self._has_first_line = False
        self._myids: set[str] = set()
        self._prefixes: set[bytes] = set()

    def find(self, chunk: bytes, numbers: range, relevant: Sequence[LogLine]) -> list[LogLine]:
        """Return the boundary lines, given the chunk's line numbers and relevant lines."""
        chunk = chunk[: chunk.rfind(b"\n") + 1]
        searches = [iter_lines_before(chunk, len(chunk))]
        if not self._has_first_line:
            searches.append(iter_lines_from(chunk, 0))
        if self._has_origins:
            searches += (islice(lines, MAX_SEARCHED_LINES) for lines in self._search_origins(chunk))
        found = dict(filter(None, map(self._find_header, searches)))
        self._has_first_line |= bool(found)
        self._myids.update(line.myid for line in (*relevant, *found.values()) if line.myid)
        if not self._has_origins:
            found |= filter(None, map(self._find_header, self._search_concatenated_logs(chunk, relevant)))
        return [
            line._replace(number=_count_line(chunk, start, numbers), is_boundary=True)
            for start, line in found.items()
        ]

    def _find_header(self, lines: Iterable[tuple[int, bytes]]) -> tuple[int, LogLine] | None:
        for start, raw in lines:
            if self._layouts.match_known_layout(raw):
                parser = LineParser(self._file, LayoutCache(self._layouts.recent))
                for line in parse_lines(parser, [raw]):
                    return start, line
        return None

    def _search_concatenated_logs(
        self, chunk: bytes, relevant: Sequence[LogLine]
    ) -> Iterator[Iterator[tuple[int, bytes]]]:
        """Yield searches for the last line with each ``[myid:N]``, and for the line before each process start."""
        for myid in sorted(self._myids) if len(self._myids) > 1 else ():
            if (offset := chunk.rfind(f"[myid:{myid}]".encode())) >= 0:
                yield islice(iter_lines_before(chunk, chunk.find(b"\n", offset) + 1), 1)
        if any(line.text.startswith(READING_CONFIG_MESSAGE) for line in relevant):
            for match in re.finditer(READING_CONFIG_MESSAGE.encode(), chunk):
                yield islice(
                    iter_lines_before(chunk, chunk.rfind(b"\n", 0, match.start()) + 1), MAX_SEARCHED_LINES
                )

    def _search_origins(self, chunk: bytes) -> Iterator[Iterator[tuple[int, bytes]]]:
        """Yield searches for the first line of each new origin, and for the last line of each origin."""
        present, start = set[bytes](), 0
        while start < len(chunk):
            _, raw = next(iter_lines_from(chunk, start))
            if prefix := self._find_prefix(raw, present):
                present.add(prefix)
                if prefix not in self._prefixes:
                    self._prefixes.add(prefix)
                    yield _select_lines(iter_lines_from(chunk, start), prefix)
            else:
                yield iter([(start, raw)])
            # An indented line without a prefix is a stack frame.
            other_line = re.compile(rb"\n(?!%b)" % b"|".join([*sorted(present), b"\t"])).search(chunk, start)
            start = other_line.end() if other_line else len(chunk)
        for prefix in sorted(present):
            last = re.match(rb"(?s:.*)\n(?=%b)" % prefix, chunk)
            yield _select_lines(
                iter_lines_before(chunk, chunk.index(b"\n", last.end() if last else 0) + 1), prefix
            )

    def _find_prefix(self, raw: bytes, present: Collection[bytes]) -> bytes | None:
        """Return a regular expression for the start of the lines that have this line's origin, if it has one."""
        prefixes = (layout.strip_prefix(raw)[0] for layout in self._layouts.recent)
        if not (prefix := next(filter(None, prefixes), None)) or len(present) == MAX_PREFIXES:
            return None
        if raw.startswith(prefix):
            pattern = generalize_origin(prefix[: len(prefix.rstrip()) + 1])
        else:  # a field of a JSON object
            pattern = b".*" + re.escape(b'"%b"' % prefix)
        return pattern if re.match(pattern, raw) else None


def _select_lines(lines: Iterable[tuple[int, bytes]], prefix: bytes) -> Iterator[tuple[int, bytes]]:
    match = re.compile(prefix).match
    return (line for line in lines if match(line[1]))


def _count_line(chunk: bytes, start: int, numbers: range) -> int:
    """Return the number of the line at ``start``, counting from the nearer end of the chunk."""
    if start < len(chunk) // 2:
        return numbers.start + chunk.count(b"\n", 0, start)
    return numbers.stop - chunk.count(b"\n", start)
