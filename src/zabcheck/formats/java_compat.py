"""Texts as Java takes them apart: numbers (``Long.parseLong``, ``Integer.parseInt``) and ``String.split``."""

from __future__ import annotations

import re

_DIGIT = r"[^\D\U00010000-\U0010ffff]"
"""A digit of any script that has one ``char`` for it."""

_NUMBER_PATTERNS = {
    10: re.compile(rf"[+-]?{_DIGIT}{{1,4000}}"),
    16: re.compile(rf"[+-]?(?:{_DIGIT}|[a-fA-F]){{1,4000}}"),
}


def parse_int(text: str, *, bits: int = 64, base: int = 10) -> int | None:
    """The number in a text, or nothing where Java throws a ``NumberFormatException``: no blank is allowed."""
    if not _NUMBER_PATTERNS[base].fullmatch(text):
        return None
    number = int(text, base)
    return number if -(2 ** (bits - 1)) <= number < 2 ** (bits - 1) else None


def split(text: str, separator: str) -> list[str]:
    """The parts between separators without the empty ones at the end; an empty text is one part."""
    parts = text.split(separator)
    while parts and not parts[-1] and text:
        parts.pop()
    return parts
