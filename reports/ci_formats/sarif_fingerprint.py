"""GitHub code scanning's line fingerprint, which identifies a finding after its line has moved.

GitHub's upload action computes missing fingerprints and warns about different ones; uploads through the API must
supply them. The fingerprint is a polynomial hash of the 100 characters from the start of a line, ignoring spaces and
tabs (``fingerprints.ts`` in that action).
"""

import re
from collections import Counter
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

_WINDOW_LENGTH, _HASH_BASE = 100, 37
_EOF_PADDING = "\uffff" + "\0" * _WINDOW_LENGTH
_MAX_FILE_BYTES = 1 << 22


class LineFingerprints:
    """The fingerprints of the lines of one text. The text is scanned once, however many lines are requested."""

    def __init__(self, text: str) -> None:
        self._text = re.sub(r"\r\n?", "\n", re.sub(r"[ \t]", "", text)) + _EOF_PADDING
        self._starts = [0, *(match.end() for match in re.finditer("\n", self._text))]
        self._window_counts: Counter[str] = Counter()
        # For each line scanned so far: the number of lines up to it that have the same window.
        self._occurrences: list[int] = []

    def compute(self, line: int) -> str | None:
        """Return ``HASH:N`` for the 1-based ``line``, where N numbers the lines that have the same hash."""
        if line > len(self._starts):
            return None
        for index in range(len(self._occurrences), line):
            window = self._get_window(index)
            self._window_counts[window] += 1
            self._occurrences.append(self._window_counts[window])
        value = 0
        for character in self._get_window(line - 1):
            value = (value * _HASH_BASE + ord(character)) % (1 << 64)
        return f"{value:x}:{self._occurrences[line - 1]}"

    def _get_window(self, index: int) -> str:
        return self._text[self._starts[index] : self._starts[index] + _WINDOW_LENGTH]


def read_fingerprints(file: Path) -> LineFingerprints | None:
    """Return the fingerprints of a file, or ``None`` if it is unreadable or too large."""
    try:
        # Skip devices and the kernel's files, which report no size and may never end.
        if not file.is_file() or not 0 < file.stat().st_size <= _MAX_FILE_BYTES:
            return None
        return LineFingerprints(file.read_bytes().decode("utf-8", "replace"))
    except OSError:
        return None
