"""Python equivalents of Java's ``Long.parseLong``, ``Integer.parseInt`` and ``String.split``."""

from __future__ import annotations

import re

# Java accepts any Unicode decimal digit that fits in one UTF-16 char.
_DIGIT = r"[^\D\U00010000-\U0010ffff]"

_NUMBER_PATTERNS = {
    10: re.compile(rf"[+-]?{_DIGIT}{{1,4000}}"),
    16: re.compile(rf"[+-]?(?:{_DIGIT}|[a-fA-F]){{1,4000}}"),
}


def parse_int(text: str, *, bits: int = 64, base: int = 10) -> int | None:
    """Parse a signed integer; return ``None`` where Java throws ``NumberFormatException``, as for whitespace."""
    if not _NUMBER_PATTERNS[base].fullmatch(text):
        return None
    number = int(text, base)
    return number if -(2 ** (bits - 1)) <= number < 2 ** (bits - 1) else None


def split(text: str, separator: str) -> list[str]:
    """Split ``text`` and drop trailing empty parts, as Java does. An empty string yields one empty part."""
    parts = text.split(separator)
    while parts and not parts[-1] and text:
        parts.pop()
    return parts
