"""Finds, in a buffer of log text, the lines that may be relevant.

The keywords are derived from `patterns`, so every line with a known message contains one. Hyperscan searches for all
of them in one pass. Without Hyperscan, the `scanner` parses every line.
"""

import re
from collections.abc import Iterable
from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING, Any

from zabcheck.traces.readers.logs.java_exceptions import OUT_OF_MEMORY_ERROR, UNCAUGHT_PREFIX
from zabcheck.traces.readers.logs.lines import WARNING_LEVELS
from zabcheck.traces.readers.logs.patterns import MESSAGE_PATTERNS, OWN_ID_PATTERN

if TYPE_CHECKING:
    from hyperscan import Database

# A shorter prefix, such as "Committing ", also starts frequent messages that do not matter.
MIN_PREFIX_CHARS = 16
# JSON puts a backslash before these characters, so no keyword contains them.
_ESCAPED_CHARACTER = r'["\\/]'
# JSON may also write any other character of a keyword in this form.
_UNICODE_ESCAPE = rb"\\u00[2-7]"


def list_keywords() -> set[str]:
    """Return strings of which every relevant line contains at least one, if its layout has a level."""
    literals = {*WARNING_LEVELS, UNCAUGHT_PREFIX, OUT_OF_MEMORY_ERROR.decode()}
    literals |= find_required_literals(OWN_ID_PATTERN.pattern)
    for message in MESSAGE_PATTERNS:
        if len(message.prefix) >= MIN_PREFIX_CHARS:
            literals.add(message.prefix)
        else:
            required = find_required_literals(re.escape(message.prefix) + message.pattern.pattern)
            # Only its class distinguishes a message that has no word.
            has_words = all(any(map(str.isalpha, each)) for each in required)
            literals.update(required if has_words else message.classes)
    return {max(re.split(_ESCAPED_CHARACTER, literal), key=len) for literal in literals}


def find_required_literals(pattern: str) -> set[str]:
    """Return strings, as long as possible, of which every match of a case-sensitive pattern contains one."""
    return _select_literals(import_module("re._parser").parse(pattern))


def _select_literals(sequence: Iterable[tuple[Any, Any]]) -> set[str]:
    """Select from the parsed items of a concatenation. Repetitions and assertions contribute nothing."""
    choices, literal = list[set[str]](), ""
    for operator, argument in sequence:
        if operator.name == "LITERAL":
            literal += chr(argument)
            continue
        choices.append({literal})
        literal = ""
        if operator.name == "SUBPATTERN":
            choices.append(_select_literals(argument[-1]))
        elif operator.name == "BRANCH":
            choices.append(set().union(*map(_select_literals, argument[1])))
    return max([*choices, {literal}], key=lambda literals: min(map(len, literals)))


@cache
def has_hyperscan() -> bool:
    """Return whether Hyperscan can be imported. The functions below need it."""
    try:
        import_module("hyperscan")
    except ImportError:
        return False
    return True


@cache
def compile_keywords() -> Database:
    """Return the database of the keywords, which is compiled on the first call."""
    import hyperscan  # noqa: PLC0415 - small logs do not need it

    database = hyperscan.Database()
    database.compile([_UNICODE_ESCAPE, *(re.escape(keyword.encode()) for keyword in sorted(list_keywords()))])
    return database


def find_keywords(text: bytes) -> list[int]:
    """Return the offset after each keyword in ``text``, in ascending order."""
    import hyperscan  # noqa: PLC0415 - as above

    database, ends = compile_keywords(), list[int]()
    # Threads cannot share the database's own scratch space.
    scratch = hyperscan.Scratch(database)
    database.scan(text, lambda _id, _start, end, _flags, _context: ends.append(end), scratch=scratch)
    return sorted(ends)
