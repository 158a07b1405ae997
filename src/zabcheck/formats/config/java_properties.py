"""The syntax of Java's property files, in which ZooKeeper is configured.

As ``java.util.Properties`` reads it: bytes are Latin-1, ``key=value``, ``key: value`` or ``key value``, comments
after ``#`` or ``!``, lines that go on after a backslash, escapes. White space after a value belongs to it. Any bytes
at all are such a file, except that a Unicode escape must have four digits. Of two lines with one key, the last counts.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats import java_compat

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

BLANKS = " \t\f"
JAVA_TRIM_CHARS = "".join(map(chr, range(33)))
MAX_FILE_SIZE = 2**20
"""Bytes; what has more is something else, such as a device without an end."""

_KEY_VALUE = re.compile(r"((?:\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)", re.DOTALL)
_ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
_CONTROL_ESCAPES = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}


@dataclass(frozen=True)
class JavaProperty:
    """A key with its value, and where it was read."""

    key: str
    value: str
    location: str
    """``file:line``"""

    @property
    def trimmed(self) -> str:
        """The value without what Java takes for white space around it (``String.trim``)."""
        return self.value.strip(JAVA_TRIM_CHARS)

    def make_error(self, message: str) -> UsageError:
        """The error that says what is wrong here."""
        return UsageError(f"{self.location}: {self.key}: {message}")

    def parse_int(self, text: str, *, bits: int = 64, base: int = 10) -> int:
        """The number that Java's ``parseLong`` or ``parseInt`` makes of a part of the key or value."""
        if (number := java_compat.parse_int(text, bits=bits, base=base)) is not None:
            return number
        kind = "whole" if base == 10 else "hexadecimal"
        blank = "; remove the white space" if text != text.strip() else ""
        raise self.make_error(f"expected a {kind} number of {bits} bits, not {text!r}{blank}")

    def parse_bool(self) -> bool:
        """The switch that the value is."""
        if (word := self.trimmed.lower()) not in ("true", "false"):
            raise self.make_error(f"expected true or false, not {self.value!r}")
        return word == "true"


def load_properties(path: Path) -> dict[str, JavaProperty]:
    """The properties in the file at ``path``."""
    try:
        with path.open("rb") as file:
            content = file.read(MAX_FILE_SIZE + 1)
    except (OSError, ValueError) as error:
        reason = (isinstance(error, OSError) and error.strerror) or error
        raise UsageError(f"cannot read {path}: {reason}") from error
    if len(content) > MAX_FILE_SIZE:
        raise UsageError(f"cannot read {path}: it is larger than 1 MiB, so it is no configuration")
    return parse_properties(content.decode("latin-1"), str(path))


def parse_properties(text: str, name: str) -> dict[str, JavaProperty]:
    """The properties in a text; ``name`` is what errors call it."""
    found = {}
    for number, line in _iter_logical_lines(text):
        where = f"{name}:{number}"
        match = _KEY_VALUE.fullmatch(line)
        if match is None:
            raise AssertionError(line)
        key, value = (_unescape(part, where) for part in match.groups())
        found[key] = JavaProperty(key, value, where)
    return found


def _iter_logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Lines with what they go on with, each with the number of its first; without comments and empty ones."""
    lines = enumerate(re.split(r"\r\n|\r|\n", text), 1)
    for number, first in lines:
        line = first.lstrip(BLANKS)
        if line.startswith(("#", "!")):
            continue
        while line != "\\" and (len(line) - len(line.rstrip("\\"))) % 2:
            line = line[:-1] + next(lines, (0, ""))[1].lstrip(BLANKS)
        if line not in ("", "\\"):  # a backslash alone is no beginning yet
            yield number, line


def _unescape(text: str, where: str) -> str:
    def character(match: re.Match[str]) -> str:
        code = match[1]
        if len(code) > 1:
            return chr(int(code[1:], 16))
        if code == "u":
            raise UsageError(f"{where}: \\u needs four hexadecimal digits after it")
        return _CONTROL_ESCAPES.get(code, code)

    return _ESCAPE.sub(character, text)
