"""Finds the lines that the readers of event files and JSON logs skip: a cut last line, and a log's invalid JSON.

A cut last line is normal in the copy of a growing file, and gets a note. Any other line may be the one that shows a
fault, so the log is unusable. A line of a JSON log that exceeds `MAX_LINE_BYTES` counts as invalid.
"""

import io
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

import msgspec

from zabcheck.formats import json_lines
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE
from zabcheck.input_limits import JSON_LINE_LENGTH
from zabcheck.traces.ingest.cut_exports import check_exports
from zabcheck.traces.readers.logs.chunks import count_lines, read_chunks
from zabcheck.traces.readers.logs.export_rows import ExportedLog
from zabcheck.traces.readers.logs.json_layout import (
    is_complete_json_line,
    is_cut_json_line,
    is_invalid_json_line,
)
from zabcheck.traces.readers.logs.lines import ANSI_ESCAPE_PATTERN, MAX_LINE_BYTES
from zabcheck.traces.readers.logs.silent_output import HEADER_PATTERN
from zabcheck.traces.readers.supervision import report_reading

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.readers.logs.files import ServerLog

_LINE_WITH_OBJECT_PATTERN = re.compile(rb'\{[ \t]*"[^\n]*')
# Checks the syntax of objects without building them.
_OBJECT_DECODER = msgspec.json.Decoder(msgspec.defstruct("AnyObject", ()))


def check_lines(
    event_files: Sequence[Source], logs: Iterable[ServerLog], read_errors: list[str]
) -> list[str]:
    """Return a note for each file whose last line is cut off, and append an error for each log with invalid JSON.

    Raises:
        UnreadableError: an export of ``zabcheck trace`` lacks its end.
    """
    cut_files = list(filter(ends_in_cut_event, event_files))
    check_exports(event_files, cut_files)
    log_files = {log.open: log for log in logs}.values()  # several servers may share a file
    for log in filter(_is_json_log, log_files):
        numbers, line_count = _find_invalid_lines(log)
        if _ends_in_cut_log_line(log):
            cut_files.append(log)
            numbers = [number for number in numbers if number < line_count]
        if isinstance(log, ExportedLog):
            numbers = [log.row_numbers[number - 1] for number in numbers]
        if numbers:
            reason = "the line is invalid JSON, and may show a fault; copy the log again, or repair the line"
            read_errors.append(str(UnreadableError(log.name, f"line {min(numbers)}", reason)))
    return list(map(describe_cut_line, cut_files))


def describe_cut_line(source: Source) -> str:
    return f"the last line of {source.name} is cut off"


def _find_invalid_lines(log: ServerLog) -> tuple[list[int], int]:
    """Return the numbers of the invalid lines, and the number of all lines.

    The scanner cannot find them, because it parses only the lines that have a keyword.
    """
    numbers, line_count = list[int](), 0
    with suppress(UnreadableError), log.open() as stream:  # its reader reports the error
        for chunk in filter(None, read_chunks(stream)):
            report_reading()
            if not _has_only_plain_objects(chunk):
                lines = [line[:MAX_LINE_BYTES] for line in io.BytesIO(ANSI_ESCAPE_PATTERN.sub(b"", chunk))]
                numbers += (
                    line_count + index + 1
                    for index, line in enumerate(lines)
                    if _is_invalid(line) or _is_fragment(lines, index)
                )
            line_count += count_lines(chunk) + (not chunk.endswith(b"\n"))
    return numbers, line_count


def _is_invalid(line: bytes) -> bool:
    """Return whether a line is a damaged object, even one that is too short or too garbled to have a whole key."""
    if is_invalid_json_line(line):
        return True
    text = line.strip()
    is_end = text.endswith(b"}") and text.count(b"}") > text.count(b"{")
    return not is_complete_json_line(line) and (is_end or text.startswith(b"{"))


def _is_fragment(lines: Sequence[bytes], index: int) -> bool:
    """Return whether a line among objects has a part of a record, but neither the start nor the end of an object."""
    neighbors = (*lines[max(index - 1, 0) : index], *lines[index + 1 : index + 2])
    has_record = HEADER_PATTERN.search(lines[index]) or b'":' in lines[index]
    return (
        bool(has_record)
        and not is_complete_json_line(lines[index])
        and all(map(is_complete_json_line, neighbors))
    )


def _has_only_plain_objects(chunk: bytes) -> bool:
    """Return whether each line is a valid object that the parser reads whole, and that wraps no other line of JSON."""
    lines = chunk.splitlines()
    if b'"{\\"' in chunk or max(map(len, lines)) >= MAX_LINE_BYTES:
        return False
    try:
        return len(_OBJECT_DECODER.decode_lines(chunk)) == len(lines)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return False


def ends_in_cut_event(source: Source) -> bool:
    line = _read_last_line(source)
    return not line.endswith(b"\n") and json_lines.is_cut_off(line)  # with a line end, it is an error


def _is_json_log(log: ServerLog) -> bool:
    """Return whether some line is an object. The layout of a log can change at any restart."""
    with suppress(UnreadableError), log.open() as stream:  # its reader reports the error
        for chunk in read_chunks(stream):
            report_reading()
            if b"{" not in chunk:  # faster than the pattern
                continue
            matches = _LINE_WITH_OBJECT_PATTERN.finditer(chunk)
            lines = (chunk[chunk.rfind(b"\n", 0, each.start()) + 1 : each.end()] for each in matches)
            if any(map(is_complete_json_line, lines)):
                return True
    return False


def _ends_in_cut_log_line(log: ServerLog) -> bool:
    line = _read_last_line(log)
    if line.endswith(b"\n"):  # which a collector may add to a part of a line
        return is_cut_json_line(line)
    # The cut may be within a collector's prefix, before the object opens.
    return bool(line.strip()) and not is_complete_json_line(line)


def _read_last_line(source: Source) -> bytes:
    """Return the file's last line with its line end, or nothing if the file is damaged, which its reader reports."""
    with suppress(UnreadableError), source.open() as stream:
        if source.size and stream.seekable():
            stream.seek(max(0, source.size - JSON_LINE_LENGTH.maximum))
        line = b""
        for chunk in iter(partial(stream.read, CHUNK_SIZE), b""):
            report_reading()
            text = line + chunk
            line = text[text.rfind(b"\n", 0, -1) + 1 :][: JSON_LINE_LENGTH.maximum]
        return line
    return b""
