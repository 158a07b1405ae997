"""GitHub code scanning's line fingerprint, which identifies a finding after its line has moved.

GitHub's upload action computes missing fingerprints and warns about different ones; uploads through the API must
supply them. The fingerprint is a polynomial hash of the 100 characters from the start of a line, ignoring spaces and
tabs (``fingerprints.ts`` in that action).
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

_WINDOW_LENGTH, _HASH_BASE = 100, 37
_EOF_PADDING = "\uffff" + "\0" * _WINDOW_LENGTH
_MAX_FILE_BYTES = 1 << 22


def fingerprint_file_line(file: Path, line: int) -> str | None:
    """Return the fingerprint of a line, or ``None`` if the line does not exist or the file is too large."""
    try:
        # Skip devices, which report no size and may never end.
        if not file.is_file() or file.stat().st_size > _MAX_FILE_BYTES:
            return None
        text = file.read_bytes().decode("utf-8", "replace")
    except OSError:
        return None
    return fingerprint_text_line(text, line)


def fingerprint_text_line(text: str, line: int) -> str | None:
    """Return ``HASH:N`` for the 1-based ``line``, where N numbers the lines that have the same hash."""
    text = re.sub(r"\r\n?", "\n", re.sub(r"[ \t]", "", text)) + _EOF_PADDING
    starts = [0, *(match.end() for match in re.finditer("\n", text))]
    if line > len(starts):
        return None
    windows = [text[start : start + _WINDOW_LENGTH] for start in starts[:line]]
    value = 0
    for character in windows[-1]:
        value = (value * _HASH_BASE + ord(character)) % (1 << 64)
    return f"{value:x}:{windows.count(windows[-1])}"
