"""Quorum systems, compared with a direct transcription of ZooKeeper's Java code."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.model.quorums import Group, Hierarchical, Majority, QuorumVerifier


def java_contains_quorum(quorums: Hierarchical, sids: set[int]) -> bool:
    """Transcribe ``QuorumHierarchical.containsQuorum``. ``int(a / b)`` truncates like Java's division."""
    server_group = {sid: group.number for group in quorums.groups for sid in group.sids}
    group_weight: dict[int, int] = {}
    for sid, gid in server_group.items():
        group_weight[gid] = group_weight.get(gid, 0) + quorums.weight(sid)
    num_groups = len(quorums.groups) - sum(weight == 0 for weight in group_weight.values())
    expansion: dict[int, int] = {}
    for sid in sids:
        if sid in server_group:
            expansion[server_group[sid]] = expansion.get(server_group[sid], 0) + quorums.weight(sid)
    won = sum(weight > int(group_weight[gid] / 2) for gid, weight in expansion.items())
    return won > num_groups // 2


@st.composite
def hierarchies(draw: st.DrawFn, least_weight: int = 0) -> Hierarchical:
    """Generate up to 6 servers in up to 3 groups; some may be non-voters."""
    number = draw(st.integers(1, 6))
    sids = range(1, number + 1)
    group_of = {sid: draw(st.integers(1, 3)) for sid in sids}
    weights = frozenset((sid, draw(st.integers(least_weight, 4))) for sid in sids)
    voters = draw(st.frozensets(st.sampled_from(sids), min_size=1))
    groups = tuple(
        Group(g, frozenset(s for s in sids if group_of[s] == g)) for g in sorted(set(group_of.values()))
    )
    return Hierarchical(voters, groups, weights)


@pytest.mark.slow
@given(hierarchies(least_weight=-3), st.data())
def test_hierarchical_quorums_match_java(quorums: Hierarchical, data: st.DataObject) -> None:
    sids = data.draw(st.sets(st.sampled_from(sorted(quorums.voters))))
    assert quorums.contains_quorum(sids) is java_contains_quorum(quorums, sids)


@pytest.mark.parametrize(("voters", "quorum_size"), [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4)])
def test_majority_needs_more_than_half(voters: int, quorum_size: int) -> None:
    majority = Majority(frozenset(range(1, voters + 1)))
    assert majority.contains_quorum(set(range(1, quorum_size + 1)))
    assert not majority.contains_quorum(set(range(1, quorum_size)))
    assert majority.weight(1) == 1


def test_only_voters_count() -> None:
    assert not Majority(frozenset({1, 2, 3})).contains_quorum({1, 8, 9})
    group = Group(1, frozenset({1, 2, 3}))
    assert not Hierarchical(frozenset({1, 2}), (group,), frozenset({(3, 1)})).contains_quorum({1, 3})


def test_zero_weights_do_not_count() -> None:
    """A group of weight zero does not count, and a server of weight zero contributes nothing."""
    groups = (Group(1, frozenset({1, 2})), Group(2, frozenset({3})), Group(3, frozenset({4})))
    quorums = Hierarchical(frozenset({1, 2, 3, 4}), groups, frozenset({(2, 0), (4, 0)}))
    assert quorums.contains_quorum({1, 3})
    assert not quorums.contains_quorum({2, 3, 4})
    assert (quorums.weight(1), quorums.weight(2)) == (1, 0)


def test_empty_ensemble_has_no_quorum() -> None:
    assert not Majority(frozenset()).contains_quorum(set())
    assert not Hierarchical(frozenset(), ()).contains_quorum(set())


def test_verifiers_compare_and_hash_by_value() -> None:
    def make_verifiers() -> list[QuorumVerifier]:
        return [
            Majority(frozenset({1, 2, 3})),
            Hierarchical(frozenset({1, 2}), (Group(1, frozenset({1, 2})),), frozenset({(1, 3)})),
        ]

    assert make_verifiers() == make_verifiers()
    assert len({*make_verifiers(), *make_verifiers()}) == 2
