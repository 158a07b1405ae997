"""Tells a complete line of JSON Lines from one that is cut off, for every reader of that format.

A line is *complete* once it closes the object that it opens, with or without a line end: no proper prefix of a JSON
object is one. A complete line counts. A line that is *cut off* never does, and the user is told of it.
"""

import re

from zabcheck.formats.text import strip_byte_order_mark

CUT_LINE_HINT = "if the writer was killed in the middle of this line, delete it"
# A string, which may lack its end, or a brace.
_TOKEN_PATTERN = re.compile(rb'"(?:[^"\\]++|\\.)*+"?|[{}]', re.DOTALL)


def is_complete(line: bytes) -> bool:
    """Return whether the line opens an object and closes it. The object need not be valid."""
    return find_object_end(line) is not None


def find_object_end(line: bytes) -> int | None:
    """Return the offset after the object that the line opens, if the line is complete."""
    if not _opens_object(line):
        return None
    depth = 0
    for token in _TOKEN_PATTERN.finditer(line):
        if token[0] == b"{":
            depth += 1
        elif token[0] == b"}":
            depth -= 1
            if depth == 0:
                return token.end()
    return None


def is_cut_off(line: bytes) -> bool:
    """Return whether the line opens an object without closing it, or is only NUL bytes, as after a power loss."""
    is_unwritten = line.startswith(b"\0") and not line.strip(b"\0")
    return is_unwritten or (_opens_object(line) and not is_complete(line))


def strip_padding(line: bytes) -> bytes:
    """Remove the NUL bytes that a power loss may leave in place of the line end of a complete last line."""
    return line.rstrip(b"\0") if line.endswith(b"\0") and is_complete(line) else line


def strip_text_padding(text: str) -> str:
    """Apply `strip_padding` to the last line of a decoded file."""
    is_padded = text.endswith("\0") and is_complete(text.rpartition("\n")[2].encode(errors="replace"))
    return text.rstrip("\0") if is_padded else text


def _opens_object(line: bytes) -> bool:
    return strip_byte_order_mark(line).lstrip().startswith(b"{")
