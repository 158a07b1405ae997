"""The matching of synchronizations to decisions, compared with networkx and with a scan of all decisions."""

import networkx as nx
import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.traces.event import Hex, SyncInputs, SyncReceived
from zabcheck.traces.membership.members import UNSET, build_recorded_ensemble
from zabcheck.traces.rules.logs.synchronization import DecisionIndex, SyncDecision, enumerate_sync_choices
from zabcheck.traces.rules.prefix_matching import Prefix, find_maximum_matching

ZXIDS = st.sampled_from([0, 1 << 32, (1 << 32) + 1, (1 << 32) + 2, (1 << 32) + 5, (2 << 32) + 1, UNSET]).map(
    Hex
)


def match(candidates):
    return find_maximum_matching([[Prefix(options, len(options))] for options in candidates])


def test_matches_each_sync_with_a_distinct_decision():
    """A greedy assignment would give the first sync the only decision that fits the second."""
    assert match([[0, 1], [0]]) == {0: 1, 1: 0}
    assert match([[0], [1]]) == {0: 0, 1: 1}
    assert len(match([[0], [0], [0, 1]])) == 2
    assert match([[]]) == match([]) == {}
    assert len(match([[0, 1], [1, 2], [0, 1]])) == 3


@pytest.mark.slow
@given(st.randoms(use_true_random=True))
def test_matching_is_maximum(random):
    lists = [random.sample(range(8), 5) for _ in range(4)]
    candidates = [
        [Prefix(options, random.randrange(4)) for options in random.sample(lists, 2)] for _ in range(8)
    ]
    graph = nx.empty_graph(8)
    graph.add_edges_from(
        (index, f"option {option}")
        for index, prefixes in enumerate(candidates)
        for options, length in prefixes
        for option in options[:length]
    )
    matching = find_maximum_matching(candidates)
    assert all(graph.has_edge(index, f"option {option}") for index, option in matching.items())
    assert (
        len(set(matching.values()))
        == len(matching)
        == len(nx.bipartite.maximum_matching(graph, range(8))) // 2
    )


@pytest.mark.slow
@given(
    st.lists(st.tuples(ZXIDS, ZXIDS, ZXIDS, ZXIDS), min_size=3),
    st.sampled_from(["diff", "trunc", "snap"]),
    ZXIDS,
)
def test_index_finds_the_decisions_that_allow_a_sync(rows, mode, zxid):
    switches = build_recorded_ensemble(frozenset({1, 2, 3})).switches
    inputs = [SyncInputs(1, *row, track="s3/log", seq=0) for row in rows]
    decisions = [SyncDecision(item, frozenset(enumerate_sync_choices(switches, item))) for item in inputs]
    sync = SyncReceived(mode, zxid, track="s1/log", seq=0)
    found = {
        index for options, length in DecisionIndex(decisions).find_options(sync) for index in options[:length]
    }
    assert found == {index for index, decision in enumerate(decisions) if decision.allows(sync)}
