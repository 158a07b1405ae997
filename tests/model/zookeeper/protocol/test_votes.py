"""The ordering and counting of election votes."""

from __future__ import annotations

from itertools import permutations, product
from random import Random

import pytest

from tests.model.zookeeper.peers import Network, Peer
from zabcheck.checker import Options, check
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.model.quorums import Group, Hierarchical
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.protocol.election import is_better_vote
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

VOTES = [
    Vote(sid, Zxid(*zxid), epoch) for sid, zxid, epoch in product((1, 2, 3), ((1, 1), (1, 2), (2, 0)), (1, 2))
]


def is_strict_total_order(scope: Scope) -> bool:
    def better(a: Vote, b: Vote) -> bool:
        return is_better_vote(scope, a, b)

    irreflexive = not any(better(a, a) for a in VOTES)
    total = all(better(a, b) != better(b, a) for a, b in permutations(VOTES, 2))
    transitive = all(better(a, c) for a, b, c in product(VOTES, repeat=3) if better(a, b) and better(b, c))
    return irreflexive and total and transitive


@pytest.mark.parametrize("release", ["3.4.4", "3.8.0", "3.9.4"])
def test_votes_have_a_strict_total_order(release: str) -> None:
    assert is_strict_total_order(Scope(release=release))


def test_zookeeper_1419_breaks_the_total_order() -> None:
    assert not is_strict_total_order(Scope(release="3.4.0"))


@pytest.mark.parametrize(
    ("better", "worse"),
    [
        (Vote(1, Zxid(1, 1), 2), Vote(3, Zxid(1, 9), 1)),  # the epoch first
        (Vote(1, Zxid(1, 123), 1), Vote(3, Zxid(1, 122), 1)),  # then the zxid
        (Vote(3, Zxid(1, 1), 1), Vote(2, Zxid(1, 1), 1)),  # then the sid
    ],
)
def test_votes_compare_by_epoch_then_zxid_then_sid(better: Vote, worse: Vote) -> None:
    assert is_better_vote(Scope(), better, worse)
    assert not is_better_vote(Scope(), worse, better)


def test_a_server_without_weight_never_wins() -> None:
    system = Hierarchical(
        voters=frozenset({1, 2, 3}), groups=(Group(1, frozenset({1, 2, 3})),), weights=frozenset({(3, 0)})
    )
    scope = Scope(quorum_system=system)
    assert not is_better_vote(scope, Vote(3, Zxid(9, 9), 9), Vote(1, Zxid(1, 1), 1))
    assert is_better_vote(scope, Vote(2, Zxid(1, 1), 1), Vote(1, Zxid(1, 1), 1))


@pytest.mark.slow
@pytest.mark.parametrize("weightless", [1, 3])
def test_a_server_without_weight_forms_no_circle_of_votes(weightless):
    system = Hierarchical(
        voters=frozenset({1, 2, 3}),
        groups=(Group(1, frozenset({1, 2, 3})),),
        weights=frozenset({(weightless, 0)}),
    )
    result = check(
        model, Scope(quorum_system=system, transactions=0), Options(properties=("NoVoteCircle",), cache=False)
    )
    assert result.properties["NoVoteCircle"].verdict == "holds"


def make_looking_peer() -> tuple[Peer, Vote, Vote]:
    """Return server 3 in its first round, its vote for itself, and an otherwise equal vote for server 2."""
    peer = Peer(Scope(election="fine"), 3, Network(Random(0)))
    election.ensure_round_started(peer.me, peer)
    own = election.get_proposed_vote(peer.me)
    return peer, own, Vote(2, own.zxid, own.epoch)


def test_earlier_vote_counts_once_its_candidate_leads() -> None:
    peer, _, other = make_looking_peer()
    election.on_notification(peer.me, 1, Notification(other, 1, Role.LOOKING), peer)
    assert peer.me.role is Role.LOOKING
    election.on_notification(peer.me, 2, Notification(other, 1, Role.LEADING), peer)
    assert peer.me.leader == 2


def make_finalizing_peer() -> Peer:
    peer, own, _ = make_looking_peer()
    election.on_notification(peer.me, 1, Notification(own, 1, Role.LOOKING), peer)
    assert peer.me.finalizing
    return peer


@pytest.mark.parametrize(
    ("round_", "role"), [(2, Role.LEADING), (1, Role.LEADING), (2, Role.FOLLOWING), (0, Role.LOOKING)]
)
def test_any_better_vote_ends_the_finalize_wait_until_the_own_vote_is_resent(round_: int, role: Role) -> None:
    peer = make_finalizing_peer()
    election.on_notification(peer.me, 2, Notification(Vote(2, Zxid(1, 9), 1), round_, role), peer)
    assert (peer.me.role, peer.me.finalizing) == (Role.LOOKING, False)
    election.resend_vote(peer.me, peer)
    assert peer.me.finalizing


def test_worse_votes_count_after_the_finalize_wait_has_ended() -> None:
    peer = make_finalizing_peer()
    worse = Vote(2, Zxid(1, 0), 1)
    election.on_notification(peer.me, 2, Notification(Vote(2, Zxid(1, 9), 1), 2, Role.LEADING), peer)
    election.on_notification(peer.me, 1, Notification(worse, 2, Role.FOLLOWING), peer)
    assert peer.me.leader == 2


def test_the_finalize_wait_discards_a_worse_vote() -> None:
    peer = make_finalizing_peer()
    election.on_notification(peer.me, 2, Notification(Vote(2, Zxid(1, 0), 1), 2, Role.LOOKING), peer)
    assert (peer.me.round, peer.me.finalizing) == (1, True)


def test_a_followers_vote_does_not_start_the_finalize_wait() -> None:
    peer = Peer(Scope(election="fine", servers=5), 1, Network(Random(0)))
    election.ensure_round_started(peer.me, peer)
    vote = Vote(5, Zxid(1, 1), 1)
    election.on_notification(peer.me, 2, Notification(vote, 1, Role.LOOKING), peer)
    election.on_notification(peer.me, 3, Notification(vote, 1, Role.FOLLOWING), peer)
    assert (election.has_quorum(peer.me, peer.me.recvset), peer.me.finalizing) == (True, False)


@pytest.mark.slow
def test_vote_is_lost_when_both_sender_and_receiver_crash() -> None:
    scope = Scope(election="fine", crashes=2)
    evaluator = Evaluator(model, scope, build_selection(model, scope, ("P1s",)))
    crashes = {
        instance.arguments[0]: instance
        for instance in evaluator.selection.transitions
        if instance.name == "crash"
    }
    state = evaluator.initial[0]
    for server in (1, 3):
        assert not evaluator.load_proxy(state).mail[1][3].is_empty
        after = evaluator.take_step(state, PathStep(crashes[server]))
        assert after is not None
        state = after
    mail = evaluator.load_proxy(state).mail
    assert (mail[1][3].is_empty, mail[2][3].is_empty) == (True, False)
