"""Strategies that make a few edits to a valid input, so that most of it still parses."""

from __future__ import annotations

import json
import re
from copy import deepcopy
from typing import TYPE_CHECKING, Any

from hypothesis import strategies as st

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

INTEGERS = (0, 1, 2, 3, 4, 14, 16, -1, -2, -11, 128, 255, 256, 2**16, 2**26, 2**31 - 1, -(2**31),
            2**32, 2**32 + 1, 2**32 - 1, 2**33 + 2, 2**32 + 2**31, 2**53, -(2**56) + 5, 2**63 - 1,
            -(2**63), 2**64 - 1)  # fmt: skip
NUMERALS = (
    *map(str, INTEGERS),
    "00",
    "13",
    "99",
    "9999",
    "f" * 16,
    "7" + "f" * 15,
    "9" * 30,
    "9" * 5000,
    "1e999",
    "²",
)
TEXTS = (
    *(
        "",
        " ",
        "\0",
        "\n",
        "\r",
        "\t",
        "\x1b[31m",
        "\ufeff",
        "\u2028",
        "é",
        "٣",
        "\\",
        "\\u12",
        "\\u0000",
        "\\ud800",
    ),
    *(
        "/",
        "//",
        "/a/",
        "..",
        ":",
        ";",
        "=",
        "|",
        ",",
        "@",
        "%s",
        "{0}",
        "[",
        "]",
        "(",
        ")",
        "{",
        "}",
        '"',
        "'",
        "<",
        "#",
    ),
    *(
        "inf",
        "nan",
        "null",
        "0x",
        "-0x1",
        "0x" + "f" * 40,
        "x" * 300,
        "s1/log",
        "s9/disk",
        "wire/1/a-b",
        "[::1]",
    ),
)
VALUES = (
    *INTEGERS,
    *TEXTS,
    None,
    True,
    False,
    10**30,
    0.5,
    -1e18,
    1e18,
    1e308,
    [],
    [[]],
    [None],
    {},
    {"": {}},
)


def positions(items: Sequence[Any]) -> st.SearchStrategy[int]:
    return st.sampled_from(range(max(len(items), 1)))


def edits(*names: str) -> st.SearchStrategy[list[str]]:
    return st.lists(st.sampled_from(names), min_size=1, max_size=3)


@st.composite
def mutate_bytes(draw: st.DrawFn, original: bytes) -> bytes:
    """Overwrite fields with boundary values, flip bits, or insert, delete, repeat or truncate bytes."""
    data = bytearray(original)
    for edit in draw(edits("field", "field", "field", "flip", "insert", "delete", "repeat", "truncate")):
        offset, size = draw(positions(data)), draw(st.sampled_from((4, 8, 1)))
        match edit:
            case "field":
                data[offset : offset + size] = (draw(st.sampled_from(INTEGERS)) % 256**size).to_bytes(size)
            case "flip" if data:
                data[offset] ^= 1 << draw(st.integers(0, 7))
            case "insert":
                data[offset:offset] = draw(st.binary(max_size=12))
            case "delete":
                del data[offset : offset + size]
            case "repeat":
                data[offset:offset] = data[draw(positions(data)) :][:40]
            case "truncate":
                del data[offset:]
    return bytes(data)


@st.composite
def mutate_text(draw: st.DrawFn, original: bytes) -> bytes:
    """Replace numbers and words, insert special characters or invalid UTF-8, repeat a token many times, or truncate."""
    tokens = re.findall(rb"(?<=0x)[0-9a-f]+|0x|\d+|[A-Za-z]+|.", original, re.DOTALL) or [b""]
    numbers = [index for index, token in enumerate(tokens) if token[:1].isdigit() and token != b"0x"] or [0]
    for edit in draw(edits("number", "number", "number", "replace", "insert", "bytes", "repeat", "truncate")):
        index = draw(st.sampled_from(numbers) if edit == "number" else positions(tokens))
        match edit:
            case "number":
                tokens[index] = draw(st.sampled_from(NUMERALS)).encode()
            case "replace":
                tokens[index] = draw(st.sampled_from(TEXTS)).encode()
            case "insert":
                tokens[index] += draw(st.sampled_from(TEXTS)).encode()
            case "bytes":
                tokens[index] += draw(st.binary(min_size=1, max_size=3))
            case "repeat":  # provokes backtracking and deep recursion
                unit = b"".join(tokens[index : index + draw(st.integers(1, 4))])[:20] or b"["
                tokens[index] = unit * (draw(st.sampled_from((100, 900, 60_000))) // len(unit))
            case "truncate":
                tokens[index:] = [b""] * (len(tokens) - index)
    return b"".join(tokens)


@st.composite
def mutate_sequence(draw: st.DrawFn, original: Sequence[Any], mutate_item: Callable[[Any], Any]) -> list[Any]:
    """Mutate, delete, duplicate or move items, or drop the first or last ones."""
    items = list(original)
    for edit in draw(edits(*["item"] * 8, "delete", "copy", "move", "head", "tail")):
        if not items:
            break
        index = draw(positions(items))
        match edit:
            case "item":
                items[index] = draw(mutate_item(items[index]))
            case "delete":
                del items[index]
            case "copy":
                items.insert(draw(positions(items)), items[index])
            case "move":
                items.insert(draw(positions(items)), items.pop(index))
            case "head":
                del items[:index]
            case "tail":
                del items[index + 1 :]
    return items


def mutate_line(original: bytes) -> st.SearchStrategy[bytes]:
    """Mutate a line as text or, if it is a JSON object, one of its values."""
    if not original.startswith(b'{"'):
        return mutate_text(original)
    try:
        values = mutate_value(json.loads(original))
    except ValueError, RecursionError:  # an earlier mutation broke it
        return mutate_text(original)
    return mutate_text(original) | values.map(lambda value: json.dumps(value).encode() + b"\n")


def mutate_lines(original: bytes) -> st.SearchStrategy[bytes]:
    return mutate_sequence(original.splitlines(keepends=True), mutate_line).map(b"".join)


@st.composite
def mutate_value(draw: st.DrawFn, original: Any) -> Any:
    """Change one part of a nested value. Most changes keep its type, so that they pass a schema check."""
    if isinstance(original, (dict, list, tuple)) and original and draw(st.sampled_from(range(20))) < 19:
        copy = dict(original) if isinstance(original, dict) else list(original)
        key = draw(st.sampled_from(list(copy)) if isinstance(copy, dict) else positions(copy))
        if draw(st.sampled_from(range(10))) < 9:
            copy[key] = draw(mutate_value(copy[key]))
        else:
            del copy[key]
        return tuple(copy) if isinstance(original, tuple) else copy
    if isinstance(original, bytes):
        return draw(mutate_bytes(original))
    if isinstance(original, str) and original.startswith("0x"):
        similar = [hex(number) for number in (*INTEGERS, 2**200)]
    else:
        similar = [value for value in VALUES if type(value) is type(original)] or VALUES
    return deepcopy(draw(st.sampled_from(similar if draw(st.sampled_from(range(4))) < 3 else VALUES)))
