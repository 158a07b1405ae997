"""Extracts the relevant lines of a log file, and parses little else.

`keywords` finds the lines that may be relevant. The parser receives those, the header before each, and the lines
after each until its record is complete. It would drop all other lines, so skipping them changes no result.
"""

import io
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator
from operator import attrgetter
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.readers.logs.boundaries import BoundaryFinder, iter_lines_before
from zabcheck.traces.readers.logs.chunks import count_lines
from zabcheck.traces.readers.logs.keywords import find_keywords, has_hyperscan
from zabcheck.traces.readers.logs.lines import (
    ANSI_ESCAPE_PATTERN,
    ESCAPE,
    MAX_LINE_BYTES,
    LineParser,
)
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES
from zabcheck.traces.readers.logs.routine_lines import RunMerger
from zabcheck.traces.readers.logs.templates import learn_template, merge_records

if TYPE_CHECKING:
    from zabcheck.traces.readers.logs.lines import LayoutCache, LogLine
    from zabcheck.traces.readers.logs.routine_lines import Run
    from zabcheck.traces.readers.logs.templates import Template

# A smaller chunk is parsed whole, which takes less time than compiling the keywords.
MIN_SEARCHED_BYTES = 1 << 17
# Skipping less takes more time than parsing it.
MIN_SKIPPED_BYTES = 500
# The oldest is dropped.
MAX_TEMPLATES = 32
# Up to this many distinct color codes are removed one by one, which is faster than with a regular expression.
MAX_COLOR_CODES = 8


def scan_chunks(
    chunks: Iterable[bytes], file: str, layouts: LayoutCache, origins: Collection[str]
) -> Iterator[list[LogLine]]:
    """Yield, for each chunk and at the end, the relevant lines that are complete and the `boundaries`."""
    scanner = _Scanner(LineParser(file, layouts, LOGGER_CLASSES, origins))
    boundaries = BoundaryFinder(file, layouts, has_origins=bool(origins))
    try:
        for raw in chunks:
            chunk = _remove_colors(raw)
            first_number = scanner.parser.number + 1
            lines = scanner.scan(chunk)
            # The range omits a final line without a newline, whose time may be incomplete.
            numbers = range(first_number, scanner.parser.number + chunk.endswith(b"\n"))
            yield sorted([*lines, *boundaries.find(chunk, numbers, lines)], key=attrgetter("number"))
    except UnreadableError:
        yield scanner.finish()
        raise
    yield scanner.finish()


def select_lines_with_keywords(chunk: bytes) -> Iterable[bytes]:
    """Return lines of the chunk, among which are all that have a known message."""
    if not _is_searched(chunk):
        return io.BytesIO(chunk)
    starts = dict.fromkeys(chunk.rfind(b"\n", 0, end) + 1 for end in find_keywords(chunk))
    return (chunk[start : chunk.find(b"\n", start) + 1 or None] for start in starts)


def is_slowed_by_missing_hyperscan(size: int | None) -> bool:
    """Return whether a log of this size in bytes, if that is known, is parsed whole for lack of Hyperscan."""
    return (size is None or size >= MIN_SEARCHED_BYTES) and not has_hyperscan()


def _is_searched(chunk: bytes) -> bool:
    return len(chunk) >= MIN_SEARCHED_BYTES and has_hyperscan()


def _remove_colors(chunk: bytes) -> bytes:
    for _ in range(MAX_COLOR_CODES):
        if ESCAPE not in chunk or not (code := ANSI_ESCAPE_PATTERN.search(chunk)):
            return chunk
        chunk = chunk.replace(code[0], b"")
    return ANSI_ESCAPE_PATTERN.sub(b"", chunk)


class _Scanner:
    """Holds the state between the chunks of one file."""

    def __init__(self, parser: LineParser) -> None:
        self.parser, self._merger = parser, RunMerger()
        self._templates: tuple[Template, ...] = ()
        self._template_layout = parser.layouts.current
        # The next template is learned once the merger has merged this many parsed lines.
        self._learn_at = 1

    def scan(self, chunk: bytes) -> list[LogLine]:
        """Process the next chunk, and return the relevant lines that are complete."""
        position = 0
        if _is_searched(chunk):
            keyword_ends = find_keywords(chunk)
            while (index := bisect_right(keyword_ends, position)) < len(keyword_ends):
                start = chunk.rfind(b"\n", 0, keyword_ends[index]) + 1
                position = self._complete_records(chunk, position, start)
                if (end := self._merge_known_records(chunk, position, keyword_ends, index)) is None:
                    end = chunk.find(b"\n", start) + 1 or len(chunk)
                    self._learn_template(chunk, start, end)
                    self._feed(chunk, self._skip(chunk, position, start), end)
                position = end
            position = self._skip(chunk, self._complete_records(chunk, position, len(chunk)), len(chunk))
        self._feed(chunk, position, len(chunk))
        return self._take_output()

    def finish(self) -> list[LogLine]:
        """Return the lines that were held back."""
        self.parser.finish()
        self._merge_parsed_lines()
        self._merger.close_runs()
        return self._take_output()

    def _merge_known_records(
        self, chunk: bytes, position: int, keyword_ends: list[int], index: int
    ) -> int | None:
        """Merge the records at the keywords from ``index`` on, while they match a template. Return their end."""
        parser = self.parser
        if not (templates := self._get_templates()):
            return None
        # The lines after the first record may continue another origin's.
        stop, merge = (
            (index + 1, self._close_and_extend)
            if parser.open_records
            else (len(keyword_ends), self._merger.extend)
        )
        # A slice would copy the rest of the list for each record.
        ends = map(keyword_ends.__getitem__, range(index, stop))
        merged = merge_records(chunk, position, parser.number, ends, templates, merge)
        if merged is None:
            return None
        end, parser.number, run, wall = merged
        parser.note_header(self._template_layout, run.sample.origin, wall)
        return end

    def _close_and_extend(self, run: Run, wall: float, content: tuple[bytes, bytes], number: int) -> bool:
        self.parser.close_records(run.sample.origin, number)
        self._merge_parsed_lines()
        return self._merger.extend(run, wall, content, number)

    def _get_templates(self) -> tuple[Template, ...]:
        layouts = self.parser.layouts
        return self._templates if layouts.have_levels and layouts.current is self._template_layout else ()

    def _learn_template(self, chunk: bytes, start: int, end: int) -> None:
        """Try to learn from this line, if it has a header. Attempts become rarer, because some records never repeat."""
        count, layout = self._merger.parsed_count, self.parser.layouts.current
        if count >= self._learn_at and layout.match(chunk[start:end][:MAX_LINE_BYTES]):
            self._learn_at = count + 1 + count // 16
            template, known = learn_template(chunk, start, layout, self._merger), self._get_templates()
            if template and template not in known:
                self._templates, self._template_layout = (*known[1 - MAX_TEMPLATES :], template), layout

    def _complete_records(self, chunk: bytes, position: int, limit: int) -> int:
        """Parse lines until no record is open, at most up to ``limit``. Return the new position."""
        parser = self.parser
        while parser.open_records and position < limit:
            start, position = position, chunk.find(b"\n", position) + 1 or limit
            parser.feed(chunk[start:position])
        self._merge_parsed_lines()
        return position

    def _skip(self, chunk: bytes, position: int, limit: int) -> int:
        """Skip to the last header before ``limit``, whose time an uncaught exception needs. Return its offset.

        Nothing is skipped in a layout without levels, where any line may report an error.
        """
        layouts = self.parser.layouts
        if limit - position >= MIN_SKIPPED_BYTES and layouts.have_levels:
            for start, raw in iter_lines_before(chunk, chunk.rfind(b"\n", 0, limit) + 1, position):
                if layouts.match_known_layout(raw):
                    self.parser.number += count_lines(chunk[position:start])
                    return start
        return position

    def _feed(self, chunk: bytes, position: int, limit: int) -> None:
        feed = self.parser.feed
        while position < limit:
            start, position = position, chunk.find(b"\n", position) + 1 or limit
            feed(chunk[start:position])
        self._merge_parsed_lines()

    def _merge_parsed_lines(self) -> None:
        for line in self.parser.take_output():
            self._merger.add(line)

    def _take_output(self) -> list[LogLine]:
        output, self._merger.output = self._merger.output, []
        return output
