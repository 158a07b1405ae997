"""Splits a client history or an event file into its entries, in the forms in which people save such a file.

The entries are JSON objects: one on each line, or indented, or in an array. A banner, such as that of ``nohup``, and
header records may precede them. Comment lines are skipped.
"""

import io
import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain, count, dropwhile
from typing import NamedTuple

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.json_lines import strip_padding
from zabcheck.formats.text import strip_byte_order_mark
from zabcheck.input_limits import JSON_DOCUMENT_SIZE, JSON_LINE_LENGTH

MAX_LINE_BYTES = JSON_LINE_LENGTH.maximum
LINES_HINT = "write one whole JSON object per line"
COMMENT_PREFIXES = (b"#", b"//")
# The first line of an array, or of an indented object.
_DOCUMENT_START_PATTERN = re.compile(rb"\[\s*(?:[{\]]|\Z)|\{\s*\n")
# No banner has these: an object's start or end, a key, or the NUL bytes of binary data.
_NO_BANNER_PATTERN = re.compile(rb'\A\{|\},?\s*\Z|"\s*:|\0')
_SEPARATOR_PATTERN = re.compile(r"[\s,\[\]]*")


class Entry(NamedTuple):
    """The JSON text of an entry, which need not be valid. That of a line includes the line end."""

    unit: str  # "line", or "entry" in an array
    number: int
    text: bytes


def split_entries(lines: Iterable[bytes], name: str, entry_keys: frozenset[str]) -> Iterator[Entry]:
    """Yield the entries of the file ``name``. The leading objects that have none of ``entry_keys`` are headers.

    Raises:
        UnreadableError: the file exceeds a limit, or has an invalid array or indented object.
    """
    numbered = _skip_comments(_read_bounded_lines(lines, name) if isinstance(lines, io.IOBase) else lines)
    for first in numbered:
        if _DOCUMENT_START_PATTERN.match(first.text):
            entries = _split_documents(chain([first], numbered), name)
            yield from dropwhile(lambda entry: _is_header(entry.text, entry_keys), entries)
        elif _NO_BANNER_PATTERN.search(first.text) and not _is_header(first.text, entry_keys):
            yield first
            yield from numbered


def find_first_keys(head: bytes, entry_keys: frozenset[str]) -> set[str]:
    """Return the keys of the first entry of a file that starts with ``head``. The entry may lack its end."""
    with suppress(UnreadableError):
        first = next(split_entries(io.BytesIO(head), "", entry_keys), None)
        if first and first.text.startswith(b"{"):
            keys = _parse_keys(first.text)
            return {key.decode() for key in re.findall(rb'"(\w+)"', first.text)} if keys is None else keys
    return set()


def _parse_keys(text: bytes) -> set[str] | None:
    with suppress(ValueError, RecursionError):
        if isinstance(fields := json.loads(text.decode(errors="replace")), dict):
            return set(fields)
    return None


def _is_header(text: bytes, entry_keys: frozenset[str]) -> bool:
    keys = _parse_keys(text)
    return keys is not None and keys.isdisjoint(entry_keys)


def _read_bounded_lines(stream: io.IOBase, name: str) -> Iterator[bytes]:
    """Yield the lines of a file, and refuse a long one before it is in memory. A line may hold a whole array."""
    for number in count(1):
        line = stream.readline(MAX_LINE_BYTES + 1)
        if not line:
            return
        if len(line) > MAX_LINE_BYTES:
            if not strip_byte_order_mark(line).lstrip().startswith(b"["):
                raise UnreadableError(name, f"line {number}", JSON_LINE_LENGTH.describe_excess("the line"))
            if not line.endswith(b"\n"):
                line += stream.readline(JSON_DOCUMENT_SIZE.maximum)
        yield line


def _skip_comments(lines: Iterable[bytes]) -> Iterator[Entry]:
    """Yield the lines that are neither blank nor comments."""
    for number, line in enumerate(lines, 1):
        text = strip_byte_order_mark(strip_padding(line)).lstrip()
        if text and not text.startswith(COMMENT_PREFIXES):
            yield Entry("line", number, text)


def _join_lines(lines: Iterable[Entry], name: str) -> str:
    """Return a text in which each line keeps its number."""
    content, next_number = bytearray(), 1
    for _, number, line in lines:
        content += b"\n" * (number - next_number) + line
        next_number = number + 1
        if len(content) > JSON_DOCUMENT_SIZE.maximum:
            raise UnreadableError(name, None, JSON_DOCUMENT_SIZE.describe_excess("the file"), hint=LINES_HINT)
    return content.decode(errors="surrogateescape")


def _split_documents(lines: Iterable[Entry], name: str) -> Iterator[Entry]:
    """Yield the objects of a text one at a time, so that a limit can stop the work."""
    text, decoder = _join_lines(lines, name), json.JSONDecoder()
    start = end = open_arrays = 0
    line_number = 1
    for number in count(1):
        separator = _SEPARATOR_PATTERN.match(text, end)[0]  # type: ignore[index]  # it always matches
        open_arrays += separator.count("[") - separator.count("]")
        previous, start = start, end + len(separator)
        line_number += text.count("\n", previous, start)
        if start == len(text):
            break
        try:
            end = decoder.raw_decode(text, start)[1]
        except (ValueError, RecursionError) as error:
            reason = f"invalid JSON: {getattr(error, 'msg', 'a value is too large or nested too deeply')}"
            raise UnreadableError(name, f"line {line_number}", reason, hint=LINES_HINT) from None
        content = text[start:end].encode(errors="surrogateescape")
        yield Entry("entry", number, content) if open_arrays else Entry("line", line_number, content)
    if open_arrays:
        raise UnreadableError(name, None, "invalid JSON: the array is incomplete", hint=LINES_HINT)
