"""Text input is UTF-8, with an optional byte order mark. Only zoo.cfg is Latin-1, as in Java."""

from __future__ import annotations

import re
from codecs import BOM_UTF8

from zabcheck.formats.errors import UnreadableError

# A byte order mark of UTF-16 or UTF-32, or ASCII characters with their padding.
_WIDE_START_PATTERN = re.compile(rb"\xff\xfe|(?:\0\0)?\xfe\xff|\0{0,3}(?:[\t-~]\0(?:\0\0)?){7}")


class WideTextError(UnreadableError):
    """A file is in UTF-16 or UTF-32, so nothing is known about its content."""


def decode(content: bytes, errors: str = "replace") -> str:
    return content.decode("utf-8-sig", errors)


def strip_byte_order_mark(content: bytes) -> bytes:
    """For the readers that parse bytes without decoding them."""
    return content.removeprefix(BOM_UTF8)


def refuse_wide_text(name: str, head: bytes) -> None:
    """Raise `WideTextError` if a file that starts with ``head`` is in UTF-16 or UTF-32."""
    if _WIDE_START_PATTERN.match(head):
        hint = "replace it with a copy in UTF-8, such as the output of `iconv -f UTF-16 -t UTF-8 FILE`"
        raise WideTextError(name, None, "the file is UTF-16 or UTF-32 text", hint=hint)
