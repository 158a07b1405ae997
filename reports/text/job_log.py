"""Escapes text that a terminal or a CI runner would execute.

GitHub's runner reads both standard streams. It executes a line that starts with ``::`` after any indentation, and
``##[`` anywhere in a line; Azure's runner executes ``##vso[``. Wrapping decides what starts a line, so these functions
must run last, on the text as it is printed.
"""

import json
import re

from zabcheck.reports.text.sanitize import replace_controls

_LINE_COMMAND = re.compile(r"^((?:[^\S\n]|\x1b\[[\d;]*m)*)::", re.MULTILINE)
_INLINE_COMMAND = re.compile(r"(##(?:vso)?)\[")
_NOT_PRINTABLE_ASCII = re.compile(r"[^\n -~]")


def escape_workflow_commands(text: str) -> str:
    """Break each workflow command with a backslash."""
    return escape_inline_commands(_LINE_COMMAND.sub(r"\1\\::", text))


def escape_inline_commands(text: str) -> str:
    """Break the workflow commands that need not start a line."""
    return _INLINE_COMMAND.sub(r"\1\\[", text)


def escape_line(line: str) -> str:
    """Return ``line`` without control characters, including newlines, and without workflow commands."""
    return escape_workflow_commands(replace_controls(line))


def escape_lines(text: str) -> str:
    """Apply `escape_line` to each line of ``text``."""
    return "\n".join(map(escape_line, text.split("\n")))


def escape_xml(document: str) -> str:
    """Break each workflow command with a character reference, which preserves the document's content."""
    return _INLINE_COMMAND.sub(r"\1&#91;", _LINE_COMMAND.sub(r"\1&#58;:", document))


def escape_json(document: bytes) -> bytes:
    """Escape workflow commands and control characters in encoded JSON, which preserves the document's value.

    Both can occur only inside strings, and no string starts a line.
    """
    text = _INLINE_COMMAND.sub(r"\1\\u005b", document.decode())
    return _NOT_PRINTABLE_ASCII.sub(lambda match: _escape_json_character(match[0]), text).encode()


def _escape_json_character(character: str) -> str:
    return character if replace_controls(character) == character else json.dumps(character)[1:-1]
