"""Marks znode data that contains a *stamp*: a clock reading or a random number, formatted as the placeholder.

The stamp's real value is unknown, so code may use the data only in ways that do not depend on it. Marked text carries
variants with other digits in its stamps, and runs each method on all of them. Equal results are plain, different
texts are marked again, and any other difference is rejected. `json` and `datetime` parse a stamp into a symbolic
number, and the standard library's other parsers reject it.
"""

import builtins
import codecs
import hashlib
import json
import math
import re
import sys
import zlib
from collections.abc import Callable
from datetime import date, datetime
from functools import partial
from typing import Any, NoReturn

from zabcheck.testing.kazoo.clock import make_datetime
from zabcheck.testing.kazoo.environment import get_environment
from zabcheck.testing.kazoo.symbolic import PLACEHOLDER_PATTERN, STORED, draw_number, reject_use

_TIME_OF_DAY = r"\d\d(?:[:.-]?\d\d){0,2}(?:[.,]\d+)?"
# The whole of each text that `PLACEHOLDER_PATTERN` recognizes.
_STAMP = re.compile(
    rf"(?<!\d)(?:7777000000\d*(?:\.\d+)?|(?:\d\d(?::\d\d)+ )?2216[-/.]?06[-/.]?1\d(?:[T _-]?{_TIME_OF_DAY})?)"
    r"|(?:\d\d )?Jun.{0,16}2216(?: \d\d(?::\d\d)+)?"
)
_DIGITS = re.compile(r"\d{4}|^[-:. ]*\d[-:. \d]*$")
_CONTROL_CHARACTER = re.compile(rb"[\x00-\x08\x0e-\x1f]")

# Parsers that would read marked text unnoticed.
_FOREIGN_PARSERS = ("orjson", "rapidjson", "simplejson", "ujson")


def _to_str(text: Any) -> str:
    """Return the characters of text or bytes as a plain string, and "" for any other value."""
    if isinstance(text, bytes):
        return bytes.decode(text, "latin-1")
    return str.__str__(text) if isinstance(text, str) else ""


def _has_stamp(value: Any) -> bool:
    return isinstance(value, Stamped) or bool(PLACEHOLDER_PATTERN.search(_to_str(value)))


def _is_stamp_like(value: Any) -> bool:
    """Return whether text could match a part of a real stamp, although it matches no variant."""
    return bool(_DIGITS.search(_STAMP.sub("", _to_str(value))))


class Stamped:
    """Text that depends on a stamp. ``variants`` has its plain value, and those with the least and greatest digits."""

    variants: tuple[Any, ...]

    def apply(self, name: str, *arguments: Any, **keywords: Any) -> Any:
        """Call a method on each variant. Marked arguments vary in the opposite direction."""
        results = []
        for n, variant in enumerate(self.variants):
            operands = (x.variants[-n] if isinstance(x, Stamped) else x for x in arguments)
            try:
                results.append(getattr(variant, name)(*operands, **keywords))
            except ValueError:
                if results:
                    reject_use(STORED, "searched")
                raise
        if isinstance(results[0], int) and any(map(_is_stamp_like, arguments)):
            reject_use(STORED, "compared")
        return _merge(results)

    def __radd__(self, other: Any) -> Any:
        return _merge([other + variant for variant in self.variants])

    def __iter__(self) -> Any:
        return iter(_merge([list(variant) for variant in self.variants]))

    def __copy__(self) -> Any:
        return self

    def __deepcopy__(self, _memo: object) -> Any:
        return self

    def __reduce_ex__(self, _protocol: object) -> NoReturn:
        reject_use(STORED, "returned or pickled")

    def __hash__(self) -> NoReturn:  # noqa: PLE0309 - always raises
        reject_use(STORED, "used as a key")

    def __int__(self) -> NoReturn:
        reject_use(STORED, "converted to a plain number")

    __float__ = __int__


class StampedStr(Stamped, str):  # noqa: SLOT000 - has attributes
    """A string that depends on a stamp."""

    def __str__(self) -> str:
        return self

    def __format__(self, spec: str) -> Any:
        # Python may copy the result into a longer string, in which only a whole placeholder can be recognized.
        if not PLACEHOLDER_PATTERN.search(format(self.variants[0], spec)):
            reject_use(STORED, "formatted in part")
        return self.apply("__format__", spec)


class StampedBytes(Stamped, bytes):
    """Bytes that depend on a stamp."""

    def __bytes__(self) -> bytes:
        return self


def _make_method(name: str) -> Callable[..., Any]:
    return lambda self, *arguments, **keywords: self.apply(name, *arguments, **keywords)


_OPERATORS = ("eq", "ne", "lt", "le", "gt", "ge", "contains", "getitem", "add", "mul", "rmul", "mod")
for _kind, _base in ((StampedStr, str), (StampedBytes, bytes)):
    for _name in (*(x for x in vars(_base) if not x.startswith("_")), *(f"__{x}__" for x in _OPERATORS)):
        setattr(_kind, _name, _make_method(_name))


def _merge(results: list[Any]) -> Any:
    """Return the one value that stands for the results of an operation on each variant."""
    first = results[0]
    if all(result == first for result in results):
        return first
    if isinstance(first, str | bytes):
        marked = StampedStr(first) if isinstance(first, str) else StampedBytes(first)
        marked.variants = tuple(results)
        return marked
    if not (isinstance(first, list | tuple) and len(set(map(len, results))) == 1):
        reject_use(STORED, "compared")
    return type(first)(_merge(list(parts)) for parts in zip(*results, strict=True))


def _list_variants(text: str) -> list[str]:
    def fill(digit: str, stamp: re.Match[str]) -> str:
        return "".join(digit if character.isdigit() else character for character in stamp[0])

    return [text, *(_STAMP.sub(partial(fill, digit), text) for digit in "09")]


def mark_data(data: bytes | None) -> bytes | None:
    """Return a znode's data, marked if it is text with a stamp. Other data with a stamp is rejected when it is read."""
    if not _has_stamp(data) or _CONTROL_CHARACTER.search(data or b""):
        return data
    if any(name in sys.modules for name in _FOREIGN_PARSERS):
        return data
    get_environment().add_patches(_GUARDS)
    marked: bytes = _merge([variant.encode("latin-1") for variant in _list_variants(_to_str(data))])
    return marked


def _draw_stored_number() -> Any:
    return draw_number(-math.inf, math.inf, STORED)


class _Pairs(list[tuple[str, Any]]):
    """A JSON object before the decoder's hooks have converted it."""


def _decode_json(decoder: Any, s: str, idx: int = 0, _decode: Any = json.JSONDecoder.raw_decode) -> Any:
    """Replace `JSONDecoder.raw_decode`: mark the values that contain a stamp, before any hook sees them."""
    if not _has_stamp(s):
        return _decode(decoder, s, idx)
    if not PLACEHOLDER_PATTERN.search(s) or (decoder.parse_float, decoder.parse_int) != (float, int):
        reject_use(STORED, "converted to a plain number")

    def mark(value: Any) -> Any:
        if isinstance(value, _Pairs):
            pairs = [(mark(key), mark(member)) for key, member in value]
            if decoder.object_pairs_hook:
                return decoder.object_pairs_hook(pairs)
            return decoder.object_hook(dict(pairs)) if decoder.object_hook else dict(pairs)
        if isinstance(value, list):
            return list(map(mark, value))
        if isinstance(value, str):
            return _merge(_list_variants(value))
        return _draw_stored_number() if _has_stamp(repr(value)) else value

    value, end = _decode(json.JSONDecoder(strict=decoder.strict, object_pairs_hook=_Pairs), _to_str(s), idx)
    return mark(value), end


def _guard_datetime_parser(name: str) -> Any:
    parse = vars(datetime)[name]

    def call(kind: type, text: Any, *template: Any) -> Any:
        if not _has_stamp(text):
            return parse(kind, text, *template)
        # The variant without a placeholder passes the guard of regular expressions.
        parsed = parse(kind, _to_str(text).replace("2216", "2016"), *template)
        return make_datetime(_draw_stored_number(), parsed.tzinfo)

    return classmethod(call)


def _guard(function: Callable[..., Any]) -> Callable[..., Any]:
    def call(*arguments: Any, **keywords: Any) -> Any:
        caller = sys._getframe(1)  # noqa: SLF001 - documented
        is_harness = caller.f_globals.get("__package__") == __package__
        if not is_harness and any(map(_has_stamp, (*arguments, *keywords.values()))):
            reject_use(STORED, f"passed to {function.__name__}()")
        if function.__name__ == "eval" and len(arguments) == 1:
            arguments += caller.f_globals, caller.f_locals
        return function(*arguments, **keywords)

    return call


_GUARDS: list[tuple[Any, str, Any]] = [
    (json.JSONDecoder, "raw_decode", _decode_json),
    *((datetime, name, _guard_datetime_parser(name)) for name in ("fromisoformat", "strptime")),
    (date, "fromisoformat", classmethod(_guard(vars(date)["fromisoformat"]))),
    *(
        (owner, name, _guard(getattr(owner, name)))
        for owner, names in (
            (re.Pattern, ("match", "fullmatch", "search", "findall", "finditer", "split", "sub", "subn")),
            (builtins, ("compile", "eval")),
            (codecs, ("decode",)),
            (hashlib, ("new", *sorted(hashlib.algorithms_guaranteed))),
            (zlib, ("adler32", "crc32")),
        )
        for name in names
    ),
]
