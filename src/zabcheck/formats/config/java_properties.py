"""A parser for Java property files, the syntax of ``zoo.cfg``.

It follows ``java.util.Properties``: Latin-1 encoding; ``key=value``, ``key: value`` or ``key value``; comment lines
starting with ``#`` or ``!``; backslash escapes and line continuations. Trailing whitespace is part of the value,
and the last occurrence of a key wins. The only possible syntax error is a Unicode escape without four hex digits.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats import java_compat
from zabcheck.formats.text import refuse_wide_text
from zabcheck.input_limits import CONFIG_FILE_SIZE

if TYPE_CHECKING:
    from pathlib import Path

BLANKS = " \t\f"
JAVA_TRIM_CHARS = "".join(map(chr, range(33)))
# In bytes. Guards against reading an unbounded file such as a device.
MAX_FILE_SIZE = CONFIG_FILE_SIZE.maximum

_KEY_VALUE = re.compile(r"((?:\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)", re.DOTALL)
_ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
_CONTROL_ESCAPES = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}


@dataclass(frozen=True)
class JavaProperty:
    """A key-value pair and its source location."""

    key: str
    value: str
    # Formatted as "file:line".
    location: str

    @property
    def trimmed(self) -> str:
        """The value without leading and trailing whitespace, as defined by ``String.trim``."""
        return self.value.strip(JAVA_TRIM_CHARS)

    def make_error(self, message: str, *, hint: str = "") -> UsageError:
        """Return a `UsageError` that prefixes ``message`` with this property's location and key."""
        return UsageError(f"{self.location}: {self.key}: {message}", hint=hint)

    def parse_int(self, text: str, *, bits: int = 64, base: int = 10) -> int:
        """Parse ``text``, a part of this property, as ``parseLong`` or ``parseInt`` does, or raise `UsageError`."""
        if (number := java_compat.parse_int(text, bits=bits, base=base)) is not None:
            return number
        kind = "integer" if base == 10 else "hexadecimal integer"
        hint = "remove the whitespace" if text != text.strip() else ""
        raise self.make_error(f"expected a {bits}-bit {kind}, got {text!r}", hint=hint)

    def parse_bool(self) -> bool:
        """Parse the value as ``true`` or ``false``, ignoring case, or raise `UsageError`."""
        if (word := self.trimmed.lower()) not in ("true", "false"):
            raise self.make_error(f"expected true or false, got {self.value!r}")
        return word == "true"


def load_properties(path: Path) -> dict[str, JavaProperty]:
    """Read a property file and return its properties by key."""
    try:
        with path.open("rb") as file:
            content = file.read(MAX_FILE_SIZE + 1)
    except (OSError, ValueError) as error:
        reason = (isinstance(error, OSError) and error.strerror) or error
        raise UsageError(f"cannot read {path}: {reason}") from error
    if len(content) > MAX_FILE_SIZE:
        raise UsageError(CONFIG_FILE_SIZE.describe_excess(str(path)))
    refuse_wide_text(str(path), content)
    return parse_properties(content.decode("latin-1"), str(path))


def parse_properties(text: str, name: str) -> dict[str, JavaProperty]:
    """Parse a property file's text. ``name`` identifies the file in error messages."""
    properties = {}
    for number, line in _iter_logical_lines(text):
        location = f"{name}:{number}"
        match = _KEY_VALUE.fullmatch(line)
        if match is None:
            raise AssertionError(line)
        key, value = (_unescape(part, location) for part in match.groups())
        properties[key] = JavaProperty(key, value, location)
    return properties


def _iter_logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield (first line number, text) for each logical line, joining continuations and skipping comments and blanks."""
    lines = enumerate(re.split(r"\r\n|\r|\n", text), 1)
    for number, first in lines:
        line = first.lstrip(BLANKS)
        if line.startswith(("#", "!")):
            continue
        # Each part ends with an even number of backslashes, so only the last physical line decides.
        parts: list[str] = []
        while (parts or line != "\\") and (len(line) - len(line.rstrip("\\"))) % 2:
            parts.append(line[:-1])
            line = next(lines, (0, ""))[1].lstrip(BLANKS)
        line = "".join((*parts, line))
        if line not in ("", "\\"):  # a lone backslash does not start a logical line
            yield number, line


def _unescape(text: str, location: str) -> str:
    """Replace backslash escapes with the characters that they denote."""

    def decode_escape(match: re.Match[str]) -> str:
        code = match[1]
        if len(code) > 1:
            return chr(int(code[1:], 16))
        if code == "u":
            raise UsageError(f"{location}: \\u must be followed by four hexadecimal digits")
        return _CONTROL_ESCAPES.get(code, code)

    return _ESCAPE.sub(decode_escape, text)
