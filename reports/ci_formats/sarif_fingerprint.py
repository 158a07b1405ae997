"""Fingerprints of lines as GitHub's code scanning computes them: by these it knows a finding again when lines move.

Its action for uploads fills them in, and warns of others; who uploads through the API has to bring them. The hash is a
polynomial over the hundred characters from the beginning of a line on, without blanks (its file `fingerprints.ts`).
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

_WINDOW_LENGTH, _HASH_BASE = 100, 37
_EOF_PADDING = "\uffff" + "\0" * _WINDOW_LENGTH
_MAX_FILE_BYTES = 1 << 22
"""Bytes of a file that is read for this."""


def fingerprint_file_line(file: Path, line: int) -> str | None:
    """The fingerprint of a line of a file; none where there is no such line, or the file is very large."""
    try:
        if (
            not file.is_file() or file.stat().st_size > _MAX_FILE_BYTES
        ):  # a device has no size, and may have no end
            return None
        text = file.read_bytes().decode("utf-8", "replace")
    except OSError:
        return None
    return fingerprint_text_line(text, line)


def fingerprint_text_line(text: str, line: int) -> str | None:
    """The same of a line of a text; lines with the same hash are counted."""
    text = re.sub(r"\r\n?", "\n", re.sub(r"[ \t]", "", text)) + _EOF_PADDING
    starts = [0, *(found.end() for found in re.finditer("\n", text))]
    if line > len(starts):
        return None
    begun = [text[start : start + _WINDOW_LENGTH] for start in starts[:line]]
    value = 0
    for character in begun[-1]:
        value = (value * _HASH_BASE + ord(character)) % (1 << 64)
    return f"{value:x}:{begun.count(begun[-1])}"
