"""The SMT analysis of quorum systems agrees with an enumeration of all subsets."""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from zabcheck.checker.proof import quorum_intersection
from zabcheck.checker.proof.quorum_intersection import MAX_LOSSES, analyse_quorum_system

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

Set = frozenset[int]


def majority(inside: Mapping[int, Any]) -> Any:
    return sum(inside.values()) > len(inside) // 2


def at_least_half(inside: Mapping[int, Any]) -> Any:
    """Accept half of the members, the classic off-by-one error in a majority."""
    return sum(inside.values()) >= len(inside) // 2


def threshold(weights: tuple[int, ...], least: int) -> Callable[[Mapping[int, Any]], Any]:
    return lambda inside: sum(inside[i] * weight for i, weight in enumerate(weights)) > least


def subsets(members: Set) -> list[Set]:
    return [frozenset(c) for size in range(len(members) + 1) for c in combinations(sorted(members), size)]


@pytest.mark.slow
@settings(max_examples=60)
@given(st.lists(st.integers(-2, 4), min_size=1, max_size=5).map(tuple), st.integers(-1, 8))
def test_analysis_matches_brute_force(weights: tuple[int, ...], least: int) -> None:
    members = frozenset(range(len(weights)))
    quorums = {s for s in subsets(members) if sum(weights[i] for i in s) > least}
    analysis = analyse_quorum_system(members, threshold(weights, least))
    disjoint = any(not one & other for one in quorums for other in quorums)
    assert analysis.verdict == ("violated" if disjoint or not quorums else "holds")
    assert (analysis.disjoint is not None) == disjoint
    if analysis.disjoint:
        one, other = analysis.disjoint
        assert {one, other} <= quorums
        assert not one & other
    if analysis.smallest is None:
        assert not quorums
    else:
        assert analysis.smallest in quorums
        assert len(analysis.smallest) == min(map(len, quorums))
    stopping = [s for s in subsets(members) if not any(q <= members - s for q in quorums)]
    minimal = [s for s in stopping if not any(other < s for other in stopping)]
    assert sorted(map(sorted, analysis.losses)) == sorted(map(sorted, minimal))
    assert analysis.losses_complete
    assert [len(loss) for loss in analysis.losses] == sorted(len(loss) for loss in analysis.losses)


@pytest.mark.slow
def test_finds_disjoint_halves() -> None:
    analysis = analyse_quorum_system(range(1, 5), at_least_half)
    assert analysis.verdict == "violated"
    assert analysis.disjoint is not None
    one, other = analysis.disjoint
    assert (len(one), len(other), len(one | other)) == (2, 2, 4)
    assert analyse_quorum_system(range(1, 5), majority).verdict == "holds"


def test_system_without_a_quorum_is_violated() -> None:
    analysis = analyse_quorum_system(range(3), lambda _: False)
    assert (analysis.verdict, analysis.disjoint, analysis.smallest) == ("violated", None, None)
    assert analysis.losses == (frozenset(),)


@pytest.mark.slow
@pytest.mark.parametrize("members", [31, 51])
def test_decides_large_majority_systems(members: int) -> None:
    """With 31 members, z3's default solver bit-blasts the problem and does not finish."""
    analysis = analyse_quorum_system(range(members), majority, seconds=60)
    assert (analysis.verdict, analysis.reason) == ("holds", "")
    assert analysis.smallest is not None
    assert len(analysis.smallest) == members // 2 + 1
    assert len(analysis.losses) == MAX_LOSSES
    assert not analysis.losses_complete
    assert {len(loss) for loss in analysis.losses} == {members // 2 + 1}


def test_expired_deadline_gives_an_incomplete_verdict(golden) -> None:
    analysis = analyse_quorum_system(range(5), majority, seconds=1e-9)
    assert analysis.verdict == "incomplete"
    golden(analysis.reason)


def test_giving_up_on_losses_keeps_the_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    def losses(_: object) -> Any:
        yield frozenset({1, 2})
        raise quorum_intersection._UndecidedError("enough")  # noqa: SLF001 - simulates z3 giving up

    monkeypatch.setattr(quorum_intersection._QuorumSolver, "find_minimal_losses", losses)  # noqa: SLF001 - as above
    analysis = analyse_quorum_system(range(3), majority)
    assert (analysis.verdict, analysis.reason, analysis.losses_complete) == ("holds", "enough", False)
    assert analysis.losses == (frozenset({1, 2}),)


def test_quorums_from_z3_are_confirmed_concretely() -> None:
    """A predicate that differs between z3 terms and numbers must raise rather than yield a verdict."""

    def inconsistent(inside: Mapping[int, Any]) -> Any:
        return not all(isinstance(term, int) for term in inside.values())

    with pytest.raises(AssertionError, match="z3 returned"):
        analyse_quorum_system(range(2), inconsistent)
