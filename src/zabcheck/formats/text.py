"""Text input is UTF-8, with an optional byte order mark. Only zoo.cfg is Latin-1, as in Java."""

import re
from codecs import BOM_UTF8

from zabcheck.formats.errors import UnreadableError

ENCODING = "utf-8-sig"
# A byte order mark of UTF-16 or UTF-32, or ASCII characters with their padding.
_WIDE_START_PATTERN = re.compile(rb"\xff\xfe|(?:\0\0)?\xfe\xff|\0{0,3}(?:[\t-~]\0(?:\0\0)?){7}")
# A time of day with such padding.
_WIDE_TIME_PATTERN = re.compile(rb":\0{1,3}\d\0{1,3}\d\0{1,3}:\0{1,3}\d\0{1,3}\d")
# A longer run of NULs than a quoted request has, or a NUL and then bytes that are not UTF-8, in one line.
_BINARY_PATTERN = re.compile(r"\0(?:\0{31}|[^\0\n\udc80-\udcff]*+[\udc80-\udcff])")


class WideTextError(UnreadableError):
    """A file is in UTF-16 or UTF-32, so nothing is known about its content."""

    def __init__(self, name: str, *, is_partly: bool = False) -> None:
        subject, target = ("a part of the file", "that part") if is_partly else ("the file", "it")
        hint = f"replace {target} with a copy in UTF-8, such as the output of `iconv -f UTF-16 -t UTF-8 FILE`"
        super().__init__(name, None, f"{subject} is UTF-16 or UTF-32 text", hint=hint)


class BinaryDataError(UnreadableError):
    """A log has data other than text, which may replace or hide some lines."""

    def __init__(self, name: str) -> None:
        hint = "copy the log again, or remove that part"
        super().__init__(name, None, "a part of the log is NUL bytes or binary data", hint=hint)


def decode(content: bytes, errors: str = "replace") -> str:
    return content.decode(ENCODING, errors)


def strip_byte_order_mark(content: bytes) -> bytes:
    """For the readers that parse bytes without decoding them."""
    return content.removeprefix(BOM_UTF8)


def refuse_wide_text(name: str, head: bytes) -> None:
    """Raise `WideTextError` if a file that starts with ``head`` is in UTF-16 or UTF-32."""
    if _WIDE_START_PATTERN.match(head):
        raise WideTextError(name)


def has_wide_log_lines(content: bytes) -> bool:
    """Return whether any part of a log is in UTF-16 or UTF-32, as after ``>>`` in Windows PowerShell 5."""
    return b"\0" in content and bool(_WIDE_TIME_PATTERN.search(content))


def has_binary_data(content: bytes) -> bool:
    """Return whether a part of a log is not text.

    NUL alone shows nothing: ZooKeeper logs the first bytes of a multi as its path, but encodes them as text.
    """
    return b"\0" in content and bool(_BINARY_PATTERN.search(decode(content, "surrogateescape")))
