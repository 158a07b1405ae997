"""The scanner of large logs gives the same lines as parsing every line, on mutated logs."""

from itertools import chain, zip_longest

import pytest
from hypothesis import strategies as st

from tests.fuzz.harness import bounded, fuzz
from tests.fuzz.mutations import mutate_lines
from tests.traces.layouts import FRONTS, LAYOUTS, relaid
from tests.traces.readers.logs.scan_oracles import assert_skipping_changes_nothing
from tests.traces.readers.logs.test_scanner import add_traffic, encode

LOGS = {(sid, release): add_traffic(sid, release, 150)[-200:] for sid in (1, 2) for release in ("3.4", "3.8")}


@pytest.mark.slow
@fuzz(10)
def test_mutated_log(data):
    layout, front, release = (
        data.draw(st.sampled_from(list(names))) for names in (LAYOUTS, FRONTS, ("3.4", "3.8"))
    )
    sids = data.draw(st.sampled_from([(1,), (1, 2)]))
    logs = [[relaid([entry], layout, front, sid) for entry in LOGS[sid, release]] for sid in sids]
    text = data.draw(mutate_lines(encode(chain(*filter(None, chain(*zip_longest(*logs)))))))
    with bounded():
        assert_skipping_changes_nothing(text, data.draw(st.sampled_from([300, 5000, 1 << 20])))
