"""Corner cases of the Java property file syntax."""

from __future__ import annotations

import pytest

from zabcheck.checker import UsageError
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.java_compat import split


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a=b", {"a": "b"}),
        ("a:b", {"a": "b"}),
        ("a b", {"a": "b"}),
        ("  a \t = \f b", {"a": "b"}),
        ("a = = b", {"a": "= b"}),
        ("a=b ", {"a": "b "}),
        ("a", {"a": ""}),
        ("=b", {"": "b"}),
        ("# a=b\n! c=d\n\n  # e=f\\\ng=h", {"g": "h"}),
        ("a=b\\\n  c\\\r\n\td", {"a": "bcd"}),
        ("a=b\\\\\nc=d", {"a": "b\\", "c": "d"}),
        ("a=b\\", {"a": "b"}),
        ("\\\n# a=b\n\\\nc=d", {"c": "d"}),
        ("a\\=\\:\\ b=c\\td\\q", {"a=: b": "c\tdq"}),
        ("a=\\u0041\\u00e9", {"a": "A\u00e9"}),
        ("a=1\ra=2", {"a": "2"}),
        ("server.1=host:2888:3888", {"server.1": "host:2888:3888"}),
    ],
)
def test_parses_like_java_util_properties(text: str, expected: dict[str, str]) -> None:
    assert {key: line.value for key, line in parse_properties(text, "zoo.cfg").items()} == expected


def test_location_is_first_line_of_logical_line() -> None:
    properties = parse_properties("# one\na=\\\n  b\n\nc=d\n", "zoo.cfg")
    assert (properties["a"].location, properties["c"].location) == ("zoo.cfg:2", "zoo.cfg:5")


def test_rejects_short_unicode_escape(golden) -> None:
    with pytest.raises(UsageError) as error:
        parse_properties("a=b\nc=\\u12\n", "zoo.cfg")
    golden(error.value)


@pytest.mark.parametrize(
    "text",
    ["", "x", "3 ", "1_000", "9223372036854775808", "0x1", "--1", "1.0", pytest.param("1" * 5000, id="long")],
)
def test_parse_int_accepts_only_java_numbers(text: str, golden) -> None:
    line = parse_properties("weight.1=1", "zoo.cfg")["weight.1"]
    with pytest.raises(UsageError) as error:
        line.parse_int(text)
    golden(str(error.value).replace("1" * 5000, "<5000 digits>"))
    assert [line.parse_int(t) for t in ("+7", "-7", "007")] == [7, -7, 7]
    assert line.parse_int("fF", base=16) == 255


@pytest.mark.parametrize(
    ("text", "parts"),
    [("", [""]), (":", []), ("a:", ["a"]), (":a", ["", "a"]), ("a::b::", ["a", "", "b"])],
)
def test_split_drops_trailing_empty_parts(text: str, parts: list[str]) -> None:
    assert split(text, ":") == parts
