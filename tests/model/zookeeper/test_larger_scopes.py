"""Scopes that are too costly for the standard suite, and the remedies of `fixed` that only they need."""

import pytest

from tests.checker.agreement import needs_core
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check
from zabcheck.model import shipped
from zabcheck.model.zookeeper.protocol import leader, learner, reconfiguration

pytestmark = [pytest.mark.slow, needs_core]

SNAPSHOTS = {"election": "coarse", "discovery": "coarse", "storage": "fine", "liveness": "off"}
THREE_CRASHES = SNAPSHOTS | {"grain": "fine", "crashes": 3}


@pytest.mark.long_except("one crash")
@pytest.mark.parametrize(
    "bounds",
    [
        THREE_CRASHES | {"crashes": 1},
        THREE_CRASHES,
        SNAPSHOTS | {"start": "divergent", "history": 2, "window": 1, "transactions": 2, "epochs": 3},
    ],
    ids=["one crash", "three crashes", "a lag and unequal logs"],
)
def test_fixed_is_safe_with_snapshot_files(bounds):
    assert check(shipped("failover"), bounds).verdict == "holds"


# A shortest counterexample, which the search takes half a minute to find.
SNAP_BELOW_SNAPSHOT = (
    "leader_process_request(1)",
    "crash(1)",
    "learner_notice_end(2, 1)",
    "learner_notice_end(3, 1)",
    "elect(3, ⟨2, 3⟩)",
    "leader_send_newleader(3, 2)",
    "learner_process_diff(2, 3)",
    "learner_process_newleader(2, 3)",
    "leader_process_ack(3, 2)",
    "restart(1)",
    "join(1, 3)",
    "learner_process_snap(1, 3)",
    "leader_send_newleader(3, 1)",
    "learner_process_newleader(1, 3)",
    "crash(3)",
    "learner_notice_end(1, 3)",
    "learner_notice_end(2, 3)",
    "restart(3)",
    "elect(3, ⟨2, 3⟩)",
    "join(1, 3)",
    "learner_process_snap(1, 3)",
    "leader_send_newleader(3, 1)",
    "learner_process_newleader(1, 3)",
    "leader_process_ack(3, 1)",
    "learner_process_uptodate(1, 3)",
    "crash(3)",
    "learner_notice_end(1, 3)",
)


@pytest.mark.long_cases("search")
@pytest.mark.parametrize("steps", [SNAP_BELOW_SNAPSHOT, ()], ids=["replay", "search"])
def test_a_snap_below_the_newest_snapshot_needs_the_remedy(steps, zabcheck, monkeypatch):
    """Without it, the learner applies a discarded proposal."""
    monkeypatch.setattr(learner, "_is_below_snapshot", lambda _me: False)
    bounds = THREE_CRASHES | {"grain": "coarse"}
    zabcheck("failover", **bounds).along(*steps, search=not steps).violates("MemDisk")


TWO_ROLES = {
    "election": "coarse",
    "discovery": "coarse",
    "servers": 2,
    "reconfigurations": 2,
    "change": "role",
}
ONE_VOTER = {"servers": 1, "reconfigurations": 1, "change": "add", "transactions": 0}
PROMOTION = TWO_ROLES | {"servers": 3, "observers": 1, "reconfigurations": 1, "transactions": 0}
PROMOTION_BUGS = ("logs-before-promotion=no", "pings-followers-only=no")


def count_demoted_followers(monkeypatch):
    """Let a leader accept a reconfig whose quorum needs a follower that is about to reconnect as an observer."""
    check_reconfig = reconfiguration.check_reconfig

    def check_with_demoted(me, new):
        refusal = check_reconfig(me, new)
        following = {me.sid, *filter(me.treats_as_follower, me.list_learners(*leader.FORWARDING_STAGES))}
        lacks_quorum = refusal is reconfiguration.Refusal.NEW_CONFIG_NO_QUORUM
        return None if lacks_quorum and new.quorums.contains_quorum(following) else refusal

    monkeypatch.setattr(reconfiguration, "check_reconfig", check_with_demoted)


@pytest.mark.long_except("addition to one voter")
@pytest.mark.parametrize(
    ("bounds", "variants", "failures"),
    [
        (TWO_ROLES | {"epochs": 5}, PROMOTION_BUGS, ("CommittedLogDurability", "Progress")),
        (ONE_VOTER, ("takes-joiners-round=no",), ("Recovery",)),
        (PROMOTION, PROMOTION_BUGS, ("CommittedLogDurability", "Progress")),
    ],
    ids=["demotion and promotion", "addition to one voter", "promotion"],
)
def test_fixed_holds_in_reconfigurations_that_fail_without_its_remedies(
    bounds, variants, failures, monkeypatch
):
    result = check(shipped("failover"), bounds)
    assert (ignore_vacuity(result), result.properties["Reconfigured"].verdict) == ("holds", "reached")
    count_demoted_followers(monkeypatch)
    for name in failures:
        assert result.properties[name].verdict == "holds"
        options = Options((name,), cache=False)
        assert check(shipped("failover"), bounds, options, variant=variants).verdict == "violated"


def test_the_remedy_for_early_activation_needs_no_other_remedy_after_a_demotion():
    bounds = TWO_ROLES | {"epochs": 5}
    result = check(shipped("failover"), bounds, Options(("Progress",)), variant="pings-followers-only=no")
    assert result.verdict == "holds"
