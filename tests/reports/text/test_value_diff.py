"""Compact diffs and abbreviations of formatted values."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.reports.text.value_diff import (
    CLOSING_BRACKETS,
    OPENING_BRACKETS,
    BracketedValue,
    abbreviate,
    format_diff,
    parse_bracketed,
)


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("LOOKING", "LEADING", "LOOKING → LEADING"),
        ("None", "Vote(1, 2)", "None → Vote(1, 2)"),
        ("⟨⟩", "⟨a⟩", "+⟨a⟩"),
        ("⟨a⟩", "⟨a, b, c⟩", "+⟨b, c⟩"),
        ("⟨a, b⟩", "⟨b⟩", "-⟨a⟩"),
        ("⟨a, b⟩", "⟨b, c⟩", "-⟨a⟩ +⟨c⟩"),
        ("⟨a⟩", "⟨⟩", "-⟨a⟩"),
        ("⟨a, b, c⟩", "⟨a, x, c⟩", "#2 b → x"),
        ("⟨a, b, c⟩", "⟨x, y, c⟩", "⟨a, b, c⟩ → ⟨x, y, c⟩"),
        ("⟨a, b, c⟩", "⟨a, b⟩", "⟨a, b, c⟩ → ⟨a, b⟩"),
        ("⟨a, ⟨b⟩⟩", "⟨a, ⟨b, c⟩⟩", "#2 +⟨c⟩"),
        ("{a}", "{a, b}", "+{b}"),
        ("{a, b}", "{b, c}", "-{a} +{c}"),
        ("{a}", "{}", "-{a}"),
        ("{a}", "{b}", "{a} → {b}"),
        ("V(id=1, zxid=2)", "V(id=1, zxid=3)", "V(zxid: 2 → 3)"),
        ("V(a=1, b=⟨x⟩)", "V(a=2, b=⟨x, y⟩)", "V(a: 1 → 2, b: +⟨y⟩)"),
        ("V(id=1)", "W(id=1)", "V(id=1) → W(id=1)"),
        ("1 (s1)", "1 (s1, s2)", "1 (s1) → 1 (s1, s2)"),
        ("a) (b", "c", "a) (b → c"),
    ],
)
def test_formats_diff_by_value_type(before: str, after: str, expected: str) -> None:
    assert format_diff(before, after) == expected


@pytest.mark.parametrize(
    ("text", "width", "expected"),
    [
        ("⟨V(id=1), V(id=2)⟩", 20, "⟨V(id=1), V(id=2)⟩"),
        ("⟨V(id=1), V(id=2)⟩", 15, "⟨V(…), V(…)⟩"),
        ("⟨V(id=1), V(id=2)⟩", 8, "⟨…⟩"),
        ("⟨V(), V(id=2)⟩", 13, "⟨V(), V(…)⟩"),
        ("COMMITTED", 5, "COMM…"),
        ("old → ⟨a, b, c⟩", 11, "old → ⟨…⟩"),
    ],
)
def test_abbreviates_inner_brackets_first(text: str, width: int, expected: str) -> None:
    assert abbreviate(text, width) == expected


def test_parses_only_one_balanced_value() -> None:
    assert parse_bracketed("V(a=⟨1, 2⟩, b=)") == BracketedValue("V", "()", ("a=⟨1, 2⟩", "b="))
    assert parse_bracketed("⟨⟩") == BracketedValue("", "⟨⟩", ())
    assert parse_bracketed("plain") is None
    assert parse_bracketed("⟨a⟩, ⟨b⟩") is None
    assert parse_bracketed("⟨a") is None


texts = st.text(alphabet=[*OPENING_BRACKETS, *CLOSING_BRACKETS, *"ab=, →"], max_size=30)


@pytest.mark.slow
@given(texts, texts)
def test_diff_accepts_arbitrary_text(before: str, after: str) -> None:
    assert format_diff(before, after)


@pytest.mark.slow
@given(texts, st.integers(1, 40))
def test_shortened_text_fits(text: str, width: int) -> None:
    assert len(abbreviate(text, width)) <= width


items = st.lists(st.sampled_from("abc"), max_size=5)


@pytest.mark.slow
@given(items, items)
def test_tuple_diff_can_be_applied(before: list[str], after: list[str]) -> None:
    """Applying the diff of two tuples to the first yields the second."""

    def format_tuple(values: list[str]) -> str:
        return f"⟨{', '.join(values)}⟩"

    diff = format_diff(format_tuple(before), format_tuple(after))
    if diff[0] in "+-" and before != after:
        rebuilt = list(before)
        for word in diff.replace("⟨", "").replace(", ", ",").split("⟩"):
            sign, values = word.strip()[:1], word.strip()[1:].split(",")
            if sign == "-":
                assert rebuilt[: len(values)] == values
                del rebuilt[: len(values)]
            elif sign == "+":
                rebuilt += values
        assert rebuilt == after
