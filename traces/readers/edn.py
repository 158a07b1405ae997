"""Splits EDN text into values with their positions. The library edn_format scans and parses them.

Tags are ignored.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from edn_format import EDNDecodeError, edn_lex, edn_parse
from ply import yacc

if TYPE_CHECKING:
    from collections.abc import Iterator

DEPTH_CHANGES = dict.fromkeys(("VECTOR_START", "LIST_START", "MAP_START", "SET_START"), 1) | dict.fromkeys(
    ("VECTOR_END", "LIST_END", "MAP_OR_SET_END"), -1
)
# Tokens that apply to the following value.
PREFIXES = ("DISCARD_TAG", "MAP_NAMESPACE_TAG")


class Name(str):
    """A keyword, with its colon, or a symbol. The library's classes for them are slow to hash."""

    __slots__ = ()


class EdnError(ValueError):
    """Invalid EDN, with its position in the text."""

    def __init__(self, reason: str, offset: int) -> None:
        super().__init__(reason)
        self.offset = offset


class EdnReader:
    """Reuses one parser. The library's own functions build one for each call, and give no positions."""

    def __init__(self) -> None:
        self._lexer = edn_lex.lex()
        self._parser = yacc.yacc(
            module=edn_parse, debug=False, write_tables=False, errorlog=yacc.NullLogger()
        )

    def read_values(self, text: str, *, unwraps: bool = False) -> Iterator[tuple[int, Any]]:
        """Yield the offset and the content of each value. Tags are dropped, so a record reads as a map.

        With ``unwraps``, the elements of an outermost vector or list are yielded in its place.
        """
        self._lexer.input(text)
        tokens: list[Any] = []
        depth, is_unwrapping = 0, False
        while token := self._read_token():
            change = DEPTH_CHANGES.get(token.type, 0)
            if (
                unwraps
                and not tokens
                and token.type.startswith(("VECTOR", "LIST"))
                and is_unwrapping == (change < 0)
            ):
                is_unwrapping = not is_unwrapping
            elif token.type != "TAG":
                tokens.append(token)
                depth += change
                if depth <= 0 and token.type not in PREFIXES:
                    yield from ((tokens[0].lexpos, value) for value in self._parse(tokens))
                    tokens = []
        if tokens or is_unwrapping:
            raise EdnError("a bracket is not closed", tokens[0].lexpos if tokens else len(text.rstrip()))

    def _read_token(self) -> Any:
        lexer = self._lexer
        while True:
            try:
                token = lexer.token()
                break
            except ValueError, ArithmeticError:
                # Clojure also prints #"regex", #'var and name' in errors. They read as a string or symbol.
                if not lexer.lexdata.startswith(('#"', "#'", "'"), lexer.lexpos):
                    raise EdnError("a character or literal is invalid", lexer.lexpos) from None
                lexer.skip(1)
        if token and token.type in ("KEYWORD", "SYMBOL") and not isinstance(token.value, bool | None):
            token.value = Name(token.value)
        return token

    def _parse(self, tokens: list[Any]) -> list[Any]:
        try:
            return list(self._parser.parse(lexer=self._lexer, tokenfunc=partial(next, iter(tokens), None)))
        except EDNDecodeError, RecursionError:
            reason = "brackets do not match, or a key of a map has no value"
            raise EdnError(reason, tokens[0].lexpos) from None
