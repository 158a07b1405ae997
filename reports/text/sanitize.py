"""Sanitizes untrusted text from models and recordings. All reports use these functions.

Each control or formatting character (terminal escapes, characters invalid in XML, bidirectional overrides) is replaced
by one visible character, which preserves lengths and hides nothing. Escaping for HTML, XML or Mermaid is left to the
renderers of those formats.
"""

import re
import unicodedata

# In characters. JSON reports are not truncated.
MAX_LINE_LENGTH = 2_000
MAX_NAME_LENGTH = 200
MAX_TEXT_LENGTH = 20_000

_UNUSUAL_SPACE_PATTERN = re.compile(r"[^\S \x00-\x1f]")  # such as a no-break space; controls have pictures
_HIDDEN_SPACE_PATTERN = re.compile(rf"\A | \Z|  |{_UNUSUAL_SPACE_PATTERN.pattern}")


class _ReplacementTable(dict[int, int]):
    """A lazily filled `str.translate` table that maps non-printing code points to visible ones."""

    def __missing__(self, code_point: int) -> int:
        if code_point < 0x20:
            replacement = 0x2400 + code_point  # the Control Pictures block
        elif code_point == 0x7F:
            replacement = 0x2421
        elif unicodedata.category(chr(code_point)) in ("Cc", "Cf", "Cs", "Co", "Cn", "Zl", "Zp"):
            replacement = 0xFFFD
        else:
            replacement = code_point
        self[code_point] = replacement
        return replacement


_REPLACEMENTS = _ReplacementTable()


def replace_controls(text: str) -> str:
    """Replace each control character, including newlines, with a visible character."""
    return text if text.isascii() and text.isprintable() else text.translate(_REPLACEMENTS)


def quote_spaces(text: str) -> str:
    """Put text in quotation marks if a reader would miss some of its spaces, and escape the unusual ones."""
    if not _HIDDEN_SPACE_PATTERN.search(text):
        return text
    escaped = _UNUSUAL_SPACE_PATTERN.sub(lambda space: f"\\u{ord(space[0]):04x}", text)
    return f'"{escaped}"'


def sanitize_line(text: str, max_length: int = MAX_LINE_LENGTH) -> str:
    """Replace control characters, including newlines, and truncate long text with a note of its full length."""
    if len(text) <= max_length:
        return replace_controls(text)
    return f"{replace_controls(text[:max_length])}… ({len(text):,} characters)"


def sanitize_name(text: str) -> str:
    """Apply `sanitize_line` with the shorter limit for names."""
    return sanitize_line(text, MAX_NAME_LENGTH)


def sanitize_text(text: str, max_length: int = MAX_TEXT_LENGTH) -> str:
    """Sanitize multi-line text like `sanitize_line`, but keep its newlines.

    Long text ends with a whole line if it can, because a part of a command can do harm.
    """
    if len(text) <= max_length:
        return "\n".join(map(replace_controls, text.split("\n")))
    whole, line_end, part = text[:max_length].rpartition("\n")
    return f"{sanitize_text(whole + line_end or part, max_length)}… ({len(text):,} characters)"
