"""The comparison of a leader's send queue with the model's link."""

import pytest

from zabcheck.conformance.apache import state_comparison
from zabcheck.conformance.apache.packets import list_expected_packets
from zabcheck.conformance.divergence import DivergenceKind
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.state.log import Stored
from zabcheck.model.zookeeper.state.messages import (
    Commit,
    Diff,
    Inform,
    LeaderInfo,
    NewLeader,
    Snap,
    UpToDate,
)

ZXID = Zxid(2, 1)


def test_only_queued_packets_are_expected():
    link = (LeaderInfo(2), Snap(Stored()), Inform(Txn(ZXID, 1)), Commit(ZXID, designated=3), UpToDate())
    assert list_expected_packets(link) == ["INFORM 2.1", "COMMITANDACTIVATE 2.1", "UPTODATE"]


@pytest.mark.parametrize(
    ("queued", "kind"),
    [
        (["DIFF 2.1", "NEWLEADER 2.0"], None),
        (["DIFF 2.1"], DivergenceKind.QUEUED_PACKETS),
        (["TRUNC 2.1", "NEWLEADER 2.0"], DivergenceKind.WRONG_PACKETS),
        (["DIFF 1.1", "NEWLEADER 2.0"], DivergenceKind.WRONG_PACKETS),
        (["NEWLEADER 2.0"], DivergenceKind.WRONG_PACKETS),
        (["DIFF 2.1", "NEWLEADER 2.0", "PROPOSAL 2.2"], DivergenceKind.WRONG_PACKETS),
    ],
)
def test_types_and_zxids_must_match(monkeypatch, queued, kind):
    monkeypatch.setattr(state_comparison, "read_queued_packets", lambda *_: queued)
    comparison = state_comparison.observe_packets((Diff(ZXID), NewLeader(2)), None, 1)
    assert (comparison.kind if comparison.actual != comparison.expected else None) is kind
