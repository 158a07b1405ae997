"""A record is merged by its template only if parsing it would have merged it too."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.readers.logs.scan_oracles import assert_skipping_changes_nothing, needs_extension
from tests.traces.readers.logs.test_scanner import disconnections
from zabcheck.traces.readers.logs import scanner

pytestmark = needs_extension

INSTRUCTIONS = {b"\1": rb"[0-9]", b"\2": rb"[0-9]{1,9}+", b"\3": rb"[0-9a-f]{1,16}+"}


def merge_one(text, code, merge=lambda *_: True, position=0, keyword_end=1):
    return scanner.merge_records(
        text, position, 0, [keyword_end], 0, 1, ((code, "run"),), lambda _: 0.0, merge
    )


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("Unable to read", "Unbble to read"),
        ("[myid:1]", "[myid:2]"),
        ("@1]", "@a]"),
        ("@1]", "@1234567890]"),
        ("2026-01", "2026-13"),
        (",000", ",0000"),
        ("00:00:20", "00:60:20"),
        ("00:00:20", "00:02:20"),
        ("00:00:20", "00:00:19"),
        ("\nEnd", "\n\nEnd"),
        ("\n\tat", ": No space left on device\n\tat"),
        ("\n\tat", "\njava.lang.OutOfMemoryError\n\tat"),
    ],
)
def test_similar_record_among_known_ones(old, new):
    odd = disconnections(1, start=20).replace(old, new)
    assert odd != disconnections(1, start=20)
    text = disconnections(20) + odd + disconnections(20, start=21)
    assert_skipping_changes_nothing(text.encode(), chunk_size=500)


def test_record_with_the_bytes_of_instructions():
    text = disconnections(20).replace("w-1", "w\1") + disconnections(20, start=20).replace("w-1", "w7")
    assert_skipping_changes_nothing(text.encode(), chunk_size=500)


@pytest.mark.slow
@given(
    st.lists(st.sampled_from([*INSTRUCTIONS, b"a", b"1", b"\n", b"\xff"]), min_size=1, max_size=4),
    st.lists(st.sampled_from([b"1", b"a", b"g", b"\n", b"\xff", b"1" * 8]), max_size=5).map(b"".join),
)
def test_matches_like_a_regular_expression(parts, text):
    expected = re.match(b"".join(INSTRUCTIONS.get(part, part) for part in parts), text)
    merged = merge_one(b"x" + text, b"x" + b"".join(parts))
    assert merged == (expected and (1 + expected.end(), expected[0].count(b"\n"), "run", 0.0))


@pytest.mark.slow
@given(st.lists(st.integers(0, 10), max_size=8).map(bytes))
def test_invalid_template_stays_within_the_chunk(code):
    merged = merge_one(b"12345", code)
    assert merged is None or merged[0] <= 5


def test_errors_propagate():
    with pytest.raises(ZeroDivisionError):
        merge_one(b"x", b"x", lambda *_: 1 / 0)
    for position, keyword_end in ((-1, 1), (0, 2)):
        with pytest.raises(IndexError):
            merge_one(b"x", b"x", position=position, keyword_end=keyword_end)
