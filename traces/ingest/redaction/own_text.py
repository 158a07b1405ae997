"""Extracts zabcheck's own messages and the vocabulary of its models from the installed source.

A string literal of zabcheck cannot contain user data, and an f-string shows exactly where data is inserted. So a new
error message needs no registration. If the source is not installed, such messages become pseudonyms.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from itertools import groupby
from pathlib import Path

import zabcheck
from zabcheck.traces.ingest.redaction.phrases import Phrase, Slot

# The modules whose messages reach events, notes or errors, as glob patterns below the package.
MESSAGE_SOURCES = (
    *("formats/**/*.py", "traces/readers/**/*.py", "traces/ingest/*.py", "traces/*.py"),
    *("traces/step_matching/*.py", "cli/*.py", "cli/validation/*.py", "cli/checking/explore.py"),
    *("argument_types.py", "format_versions.py", "option_parsing.py", "checker/suggestions.py"),
    *("model/zookeeper/catalog/versions.py", "implementation/tracing/*.py"),
    *("reports/files/*.py", "reports/file_kind.py", "api.py", "traces/restart/setup.py"),
)
# The reference server writes its reasons directly to events.
REFERENCE_SERVER_SOURCES = ("implementation/quorum/*.py", "implementation/wire/*.py")
MODEL_SOURCES = ("model/**/*.py", "checker/dsl/values.py", "checker/counterexample/builder.py")
# The names of inserted values that are positions, sizes or server ids.
NUMERIC_NAME_PATTERN = re.compile(
    r"[A-Z_]+|len|(?:\w+_)?(?:sid|voters|observers|number|offset|length|count|size|seq|limit)"
)
# A phrase has at least two words, because a single word may be a user's name for something.
# "at byte" is excluded, because it is part of a location.
TWO_WORDS_PATTERN = re.compile(r"\A(?! at byte \Z).*?[A-Za-z]{2}.*[ \0].*[A-Za-z]{2}")
OPTION_PATTERN = re.compile(r"(?<![\w-])--[a-z][a-z-]*")
WORD_PATTERN = re.compile(r"[^\W\d_]+")


def _parse_modules(patterns: Iterable[str]) -> Iterator[ast.Module]:
    root = Path(zabcheck.__file__).parent
    for pattern in patterns:
        for path in sorted(root.glob(pattern)):
            with suppress(OSError):
                yield ast.parse(path.read_bytes())


def _walk_code(tree: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes of a tree, except for docstrings and the fixed parts of f-strings."""
    stack = [tree]
    while stack:
        node = stack.pop()
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            continue
        yield node
        if isinstance(node, ast.JoinedStr):
            stack += (part.value for part in node.values if isinstance(part, ast.FormattedValue))
        else:
            stack += ast.iter_child_nodes(node)


def _list_parts(node: ast.AST) -> list[str | Slot]:
    """Return the fixed parts and slots of a string literal or f-string; none for another node."""
    if isinstance(node, ast.Constant):
        return [node.value] if isinstance(node.value, str) and node.value else []
    if not isinstance(node, ast.JoinedStr):
        return []
    parts: list[str | Slot] = []
    for value in node.values:
        if isinstance(value, ast.FormattedValue):
            is_quoted = bool(parts) and str(parts[-1]).endswith("'")
            parts.append(Slot.OPAQUE if is_quoted else _classify_value(value))
        else:
            parts += _list_parts(value)
    return parts


def _classify_value(value: ast.FormattedValue) -> Slot:
    if value.conversion == ord("r"):
        return Slot.QUOTED
    names = (getattr(node, "id", None) or getattr(node, "attr", "") for node in ast.walk(value.value))
    is_numeric = value.format_spec is not None or any(map(NUMERIC_NAME_PATTERN.fullmatch, names))
    return Slot.OWN_NUMBER if is_numeric else Slot.TEXT


def _build_phrase(parts: list[str | Slot]) -> Phrase:
    """Join adjacent fixed parts, and merge adjacent slots."""
    merged: list[str | Slot] = []
    for is_slot, group in groupby(parts, key=lambda part: isinstance(part, Slot)):
        first, *others = group
        merged.append((Slot.TEXT if others else first) if is_slot else "".join(map(str, (first, *others))))
    return Phrase(tuple(merged))


@cache
def _extract_strings(patterns: tuple[str, ...]) -> tuple[Phrase, ...]:
    nodes = (node for tree in _parse_modules(patterns) for node in _walk_code(tree))
    phrases = (_build_phrase(parts) for node in nodes if (parts := _list_parts(node)))
    return tuple(dict.fromkeys(phrase for phrase in phrases if phrase.literals))


@cache
def extract_phrases(patterns: tuple[str, ...]) -> tuple[Phrase, ...]:
    """Return the string literals and f-strings of two or more words in the given modules."""
    return tuple(
        phrase
        for phrase in _extract_strings(patterns)
        if TWO_WORDS_PATTERN.search("\0".join(phrase.literals))
    )


@cache
def extract_option_names() -> frozenset[str]:
    """Return the command-line options that zabcheck's messages and help texts mention."""
    literals = (literal for phrase in _extract_strings(MESSAGE_SOURCES) for literal in phrase.literals)
    return frozenset(OPTION_PATTERN.findall(" ".join(literals)))


@cache
def extract_model_words() -> frozenset[str]:
    """Return the words from which the shipped models' transition names, fields and values are formed."""
    texts = ["True False None"]
    for node in (node for tree in _parse_modules(MODEL_SOURCES) for node in _walk_code(tree)):
        texts += (
            name for key in ("id", "attr", "name", "arg") if isinstance(name := getattr(node, key, 0), str)
        )
        # Sentences describe bugs and properties, and are never part of a state.
        texts += (part for part in _list_parts(node) if isinstance(part, str) and part.count(" ") < 4)
    return frozenset(WORD_PATTERN.findall(" ".join(texts)))
