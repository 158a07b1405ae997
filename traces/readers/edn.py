"""Splits EDN text into values with their positions. The library edn_format scans and parses them.

Tags are ignored.
"""

import re
from collections.abc import Iterator
from typing import Any

from edn_format import EDNDecodeError, edn_lex, edn_parse

DEPTH_CHANGES = dict.fromkeys(("VECTOR_START", "LIST_START", "MAP_START", "SET_START"), 1) | dict.fromkeys(
    ("VECTOR_END", "LIST_END", "MAP_OR_SET_END"), -1
)
# Tokens that apply to the following value.
PREFIXES = ("DISCARD_TAG", "MAP_NAMESPACE_TAG")
# Clojure also prints #"regex", #'var and name' in errors. Strings, characters and comments may contain the same text.
CLOJURE_PATTERN = re.compile(r"""(?P<edn>"(?:[^"\\]|\\.)*"|\\.|;.*)|(?P<regex>#"(?:[^"\\]|\\.)*")|#?'""")
# The scanner rejects the surrogates that stand for undecodable bytes, so it gets private-use characters for them.
HIDE_BYTES = {0xDC00 + byte: 0x10FE00 + byte for byte in range(0x80, 0x100)}
SHOW_BYTES = {private: surrogate for surrogate, private in HIDE_BYTES.items()}


class Name(str):
    """A keyword, with its colon, or a symbol. The library's classes for them are slow to hash."""

    __slots__ = ()


class EdnError(ValueError):
    """Invalid EDN, with its position in the text."""

    def __init__(self, reason: str, offset: int) -> None:
        super().__init__(reason)
        self.offset = offset


def read_values(text: str, *, unwraps: bool = False) -> Iterator[tuple[int, Any]]:
    """Yield the offset and the content of each value. Tags are dropped, so a record reads as a map.

    With ``unwraps``, the elements of an outermost vector or list are yielded in its place.
    """
    tokens: list[Any] = []
    depth, is_unwrapping = 0, False
    for token in _read_tokens(text):
        change = DEPTH_CHANGES.get(token.type, 0)
        is_outer_bracket = not tokens and token.type.startswith(("VECTOR", "LIST"))
        if unwraps and is_outer_bracket and is_unwrapping == (change < 0):
            is_unwrapping = not is_unwrapping
        elif token.type != "TAG":
            tokens.append(token)
            depth += change
            if depth <= 0 and token.type not in PREFIXES:
                yield from ((tokens[0].lexpos, value) for value in _parse(tokens))
                tokens = []
    if tokens or is_unwrapping:
        raise EdnError("a bracket is not closed", tokens[0].lexpos if tokens else len(text.rstrip()))


def _read_tokens(text: str) -> Iterator[Any]:
    lexer = edn_lex.lex(CLOJURE_PATTERN.sub(_convert_to_edn, text.translate(HIDE_BYTES)))
    try:
        for token in lexer:
            if token.type in ("KEYWORD", "SYMBOL") and not isinstance(token.value, bool | None):
                token.value = Name(token.value)
            elif token.type == "STRING":
                token.value = token.value.translate(SHOW_BYTES)
            yield token
    except ValueError, ArithmeticError:
        raise EdnError("a character or literal is invalid", lexer._pos) from None  # noqa: SLF001 - not public


def _convert_to_edn(match: re.Match[str]) -> str:
    """Return text of the same length, in which a regex is a string and the others are symbols."""
    if match["regex"]:
        return " " + re.sub(r"\\.", "//", match[0][1:])
    return match["edn"] or " " * len(match[0])


def _parse(tokens: list[Any]) -> list[Any]:
    try:
        return list(edn_parse._Parser(tokens).parse_all())  # noqa: SLF001 - the public functions take only text
    except EDNDecodeError, RecursionError:
        raise EdnError("brackets do not match, or a key of a map has no value", tokens[0].lexpos) from None
