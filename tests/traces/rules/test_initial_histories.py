"""`InitialHistories` against a scan of all epochs."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.traces.event import Activated, Hex
from zabcheck.traces.rules.initial_histories import InitialHistories, InitialHistory

ZXIDS = st.builds(lambda epoch, counter: epoch << 32 | counter, st.integers(0, 8), st.integers(0, 3))


def build_histories(last_zxids):
    activations = (Activated(track="s1/log", seq=0, epoch=Hex(epoch)) for epoch in last_zxids)
    return InitialHistories(InitialHistory(each, last_zxids[each.epoch], each) for each in activations)


@pytest.mark.slow
@given(st.dictionaries(st.integers(1, 9), ZXIDS), ZXIDS, st.integers(0, 9))
def test_finds_the_first_later_epoch_that_ends_below_a_zxid(last_zxids, zxid, after):
    omitting = [epoch for epoch, last in last_zxids.items() if epoch > max(zxid >> 32, after) and last < zxid]
    found = build_histories(last_zxids).find_omitting(zxid, after)
    assert (found and found.epoch) == min(omitting, default=None)


def test_an_unlogged_epoch_hides_whether_a_later_one_has_a_transaction():
    assert build_histories({3: 0x100000002}).find_containing(0x100000002).epoch == 3
    assert build_histories({3: 0x200000001}).find_containing(0x100000002) is None
    assert build_histories({3: 0x100000001}).find_containing(0x100000002) is None
