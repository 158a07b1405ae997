"""`ZxidSet`, compared with a plain set."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.traces.zxid_ranges import ZxidSet


@pytest.mark.slow
@given(st.lists(st.tuples(st.integers(0, 12), st.integers(0, 12))))
def test_contains_the_union_of_its_ranges(ranges):
    zxids = ZxidSet()
    for start, stop in ranges:
        zxids.add_range(start, stop)
    assert {zxid for zxid in range(-1, 14) if zxid in zxids} == {
        zxid for pair in ranges for zxid in range(*pair)
    }
