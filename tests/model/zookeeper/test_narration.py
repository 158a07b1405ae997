"""The descriptions of steps stay true if the handlers are edited."""

from types import SimpleNamespace

import pytest

from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.state.messages import Vote
from zabcheck.model.zookeeper.transitions.election_narration import _explain_preference


@pytest.mark.parametrize(
    ("key", "winner", "loser", "reason"),
    [
        (lambda v: (v.epoch, v.zxid, v.leader), (1, 1, 1, 3), (2, 2, 1, 2), " (higher epoch)"),
        (lambda v: (v.epoch, v.zxid, v.leader), (3, 2, 1, 2), (2, 1, 5, 2), " (higher zxid)"),
        (lambda v: (v.zxid, v.leader), (3, 1, 1, 3), (2, 1, 1, 2), " (higher id)"),
        (lambda v: (v.epoch, v.zxid.counter, v.leader), (3, 2, 1, 2), (2, 1, 1, 2), " (higher id)"),
        (lambda v: (v.epoch, v.zxid.counter, v.leader), (1, 1, 5, 2), (2, 2, 1, 2), ""),
        (lambda v: (v.epoch, v.zxid, -v.leader), (1, 1, 1, 2), (2, 1, 1, 2), ""),
    ],
)
def test_reason_for_a_vote_follows_the_order_in_use(monkeypatch, key, winner, loser, reason):
    monkeypatch.setattr(election, "prefers_vote", lambda _, new, current: key(new) > key(current))
    votes = (Vote(sid, Zxid(*zxid), epoch) for sid, *zxid, epoch in (winner, loser))
    assert _explain_preference(SimpleNamespace(), *votes) == reason
