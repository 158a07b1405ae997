"""A record is merged by its template only if parsing it would have merged it too."""

import pytest

from tests.traces.readers.logs.scan_oracles import assert_skipping_changes_nothing
from tests.traces.readers.logs.test_scanner import disconnections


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


@pytest.mark.parametrize(("known", "similar"), [("w.", "wx"), ("w\\d", "w7"), ("w(|)", "w")])
def test_the_text_of_a_record_is_no_pattern(known, similar):
    text = disconnections(20).replace("w-1", known) + disconnections(20, start=20).replace("w-1", similar)
    assert_skipping_changes_nothing(text.encode(), chunk_size=500)
