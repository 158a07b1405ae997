"""Text that comes from models and recordings, made harmless: the one place where it is done.

Characters that control rather than show (of terminals, of XML, of the direction of writing) are replaced one by one by
a character that shows, so that lengths stay and nothing can be hidden. What means something in HTML, XML or Mermaid is
escaped by whoever writes those.
"""

from __future__ import annotations

import unicodedata

MAX_LINE_LENGTH = 2_000
"""Characters of a value in a page; the JSON report has all of them."""
MAX_NAME_LENGTH = 200
"""Characters of a name in a page."""
MAX_TEXT_LENGTH = 20_000
"""Characters of a passage."""


class _ReplacementTable(dict[int, int]):
    """Every character, by its number, as it is shown."""

    def __missing__(self, number: int) -> int:
        if number < 0x20:
            shown = 0x2400 + number
        elif number == 0x7F:
            shown = 0x2421
        elif unicodedata.category(chr(number)) in ("Cc", "Cf", "Cs", "Co", "Cn", "Zl", "Zp"):
            shown = 0xFFFD
        else:
            shown = number
        self[number] = shown
        return shown


_REPLACEMENTS = _ReplacementTable()


def replace_controls(text: str) -> str:
    """``text`` on one line, with a visible character for each that controls something."""
    return text if text.isascii() and text.isprintable() else text.translate(_REPLACEMENTS)


def sanitize_line(text: str, max_length: int = MAX_LINE_LENGTH) -> str:
    """``text``, legible, and cut with a remark if it is very long."""
    if len(text) <= max_length:
        return replace_controls(text)
    return f"{replace_controls(text[:max_length])}… ({len(text):,} characters)"


def sanitize_name(text: str) -> str:
    """The same of a name, which is very long much earlier."""
    return sanitize_line(text, MAX_NAME_LENGTH)


def sanitize_text(text: str, max_length: int = MAX_TEXT_LENGTH) -> str:
    """``text`` of several lines, each legible, for formats that keep them; cut with a remark if it is very long."""
    shown = "\n".join(map(replace_controls, text[:max_length].split("\n")))
    return shown if len(text) <= max_length else f"{shown}… ({len(text):,} characters)"
