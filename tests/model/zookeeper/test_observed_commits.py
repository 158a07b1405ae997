"""What a serving server has applied counts as committed, whatever the handlers report."""

import pytest

from tests.checker.agreement import needs_core, verdicts
from zabcheck.checker import Options, check
from zabcheck.model import shipped
from zabcheck.model.zookeeper.ensemble import EnsembleOutbox, State
from zabcheck.model.zookeeper.protocol import commit, leader
from zabcheck.model.zookeeper.state.events import TxnCommitted

pytestmark = [pytest.mark.slow, needs_core]


def check_p1s(monkeypatch, is_observed):
    if not is_observed:
        monkeypatch.setattr(State, "_observe_commits", lambda *_: None)
    bounds = {"election": "abstract"}
    return check(shipped("failover"), bounds, Options(properties=("P1s",), cache=False))


@pytest.mark.parametrize(("is_observed", "verdict"), [(False, "holds"), (True, "violated")])
def test_a_write_that_is_applied_before_any_ack_violates_p1s(monkeypatch, is_observed, verdict):
    propose, commit_proposal = leader.propose, commit.commit_proposal

    def propose_and_apply(me, value, out):
        propose(me, value, out)
        me.to_apply.add(me.to_log.last)

    def commit_without_applying(me, proposal, out):
        queued = me.to_apply.value
        commit_proposal(me, proposal, out)
        me.to_apply.value = queued

    monkeypatch.setattr(leader, "propose", propose_and_apply)
    monkeypatch.setattr(commit, "commit_proposal", commit_without_applying)
    assert verdicts(check_p1s(monkeypatch, is_observed))["P1s"] == verdict


@pytest.mark.parametrize(("is_observed", "is_vacuous"), [(False, True), (True, False)])
def test_p1s_is_exercised_although_no_commit_is_reported(monkeypatch, is_observed, is_vacuous):
    observe = EnsembleOutbox.observe
    monkeypatch.setattr(
        EnsembleOutbox, "observe", lambda out, event: isinstance(event, TxnCommitted) or observe(out, event)
    )
    result = check_p1s(monkeypatch, is_observed)
    assert (result.verdict, "P1s" in result.vacuous) == ("incomplete" if is_vacuous else "holds", is_vacuous)


def test_a_discarded_proposal_that_is_served_violates_p2_and_not_p1s():
    options = Options(properties=("P1s", "P2"), all_violations=True, cache=False)
    result = check(shipped("failover"), {"election": "coarse"}, options, variant="no-trunc")
    assert verdicts(result) == {"P1s": "holds", "P2": "violated"}
