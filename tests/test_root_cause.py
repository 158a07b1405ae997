"""The root cause of known violations is the faulty step, not the step in which the violation appears."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

import pytest

import zabcheck
from zabcheck.checker import KnownBug, Model, choose, ignored, narrate, require
from zabcheck.checker.dsl.model import ViolationContext
from zabcheck.cli.main import main
from zabcheck.model import zookeeper
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.reports.commands.check_suite import build_check_suite


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "variant", "step", "role"),
    [
        pytest.param(
            "zookeeper", "ZOOKEEPER-4643", "learner_continue_sync", "leads epoch 4", marks=pytest.mark.long
        ),
        ("zab", "leader-keeps-its-history", "leader_process_ackepoch", "leads epoch 2"),
    ],
)
def test_root_cause_is_first_step_that_abstract_protocol_forbids(
    model: str, variant: str, step: str, role: str
) -> None:
    """The new leader lacks a committed transaction because of an earlier step."""
    trace = zabcheck.check(model, variant=variant).counterexample
    assert trace is not None
    assert trace.followed is not None
    lifecycle = trace.followed
    assert lifecycle.subject.startswith("transaction ")
    assert lifecycle.turning_point is not None
    assert trace.steps[lifecycle.turning_point - 1].transition == step
    assert lifecycle.reason
    last = lifecycle.moments[-1]
    assert last.status == "committed"
    assert [standing.role for standing in last.standings if standing.active and not standing.place] == [role]


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["ZOOKEEPER-4646", "ZOOKEEPER-1277", "ZOOKEEPER-1419", "ZOOKEEPER-3769"])
def test_known_bug_has_root_cause_reason(bug: str, golden) -> None:
    """The reason is given even if the abstract protocol has no such step, or the baseline allows the same steps."""
    trace = zabcheck.check("zookeeper", variant=bug).counterexample
    assert trace is not None
    assert trace.followed is not None
    golden(f"reason: {trace.followed.reason}\nfinal status: {trace.followed.moments[-1].status}")


@pytest.mark.slow
def test_an_ack_before_the_epoch_blames_the_epoch() -> None:
    """The history is on disk in that step."""
    early_ack = (Sync.SNAPSHOT, Sync.LOG_COMMITTED, Sync.ACK_NEWLEADER, Sync.EPOCH)
    scope = zookeeper.Scope(release="fixed", servers=2, storage="fine", changed=(("newleader", early_ack),))
    trace = zabcheck.check("zookeeper", scope, zabcheck.Options(("DurableReply",))).counterexample
    assert trace is not None
    assert trace.followed is not None
    assert trace.followed.reason == "server 1 acknowledges NEWLEADER before currentEpoch 2 is on its disk"


@pytest.mark.slow
def test_expected_step_may_precede_root_cause(golden) -> None:
    """Both models write the epoch, but the baseline writes the log first."""
    trace = zabcheck.check("zookeeper", variant="ZOOKEEPER-4646").counterexample
    assert trace is not None
    assert trace.followed is not None
    assert trace.compared is not None
    assert trace.compared.parted == 26
    assert trace.followed.turning_point == 27
    golden(trace.followed.expected)


@pytest.mark.slow
def test_release_check_uses_reason_of_matched_bug(golden) -> None:
    trace = zabcheck.check("zookeeper", {"release": "3.8.3"}).counterexample
    assert trace is not None
    assert trace.followed is not None
    golden(trace.followed.reason)


@pytest.mark.slow
def test_recipe_root_cause_comes_from_baseline(golden: Any) -> None:
    """Without an abstract protocol, the root cause is the first step that the correct recipe does not take."""
    trace = zabcheck.check("lock", variant="finds-without-sync").counterexample
    assert trace is not None
    assert trace.followed is not None
    assert trace.compared is not None
    assert trace.followed.turning_point is not None
    assert len(trace.compared.steps) == trace.followed.turning_point - 1 == 6
    golden(trace.followed.reason)
    golden(trace.followed.expected)
    golden(trace.followed.moments[-1].standings[0].role)


SOLE_VOTER = {"servers": 1, "reconfigurations": 1, "change": "add", "transactions": 0}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "violated", "cause"),
    [
        ("announces-establishment=no", "CatchUp", ""),
        ("takes-joiners-round=no", "ElectionTerminates", "reconfig-stalls-election"),
    ],
    ids=["no cause", "another cause"],
)
def test_a_bug_without_which_the_trace_still_fails_is_no_cause(variant, violated, cause) -> None:
    options = zabcheck.Options(properties=(violated,))
    bounds = SOLE_VOTER if cause else SOLE_VOTER | {"start": "cold"}  # without UPTODATE, no start is serving
    result = zabcheck.check("failover", bounds, options, variant=["drops-old-quorum=no", variant])
    assert [bug.name for bug in result.known_bugs] == [cause] * bool(cause)
    assert "drops-old-quorum" not in result.counterexample.followed.reason


def test_a_trace_that_also_fails_in_fixed_has_no_known_bug() -> None:
    """Without this test of `fixed`, every bug of the release would be sufficient for the trace."""
    violation = ViolationContext("CommittedLogDurability", reproduces_in=lambda _: True)
    remarks = zookeeper.model.remarks_on(zookeeper.Scope(release="3.9.5"), violation)
    assert not [remark for remark in remarks if isinstance(remark, KnownBug)]


@dataclass(frozen=True)
class Scope:
    has_bug: bool = False


@ignored("notes")
@dataclass
class State:
    scope: Scope
    phase: int = 0
    vote: int | None = None
    notes: int = 0


def check_voter(vote, crash):
    """Step 1 votes, step 2 crashes, step 3 idles, and step 4 votes again if the crash has erased the vote."""
    model = Model("voter", "One vote", Scope)
    model.initial(State)
    model.invariant(name="votes_once")(lambda s: s.phase < 4)
    model.variant("forgets", "The vote is forgotten")(lambda scope: Scope(has_bug=True))

    @model.transition()
    def step(s):
        [vote, crash, lambda s: None, lambda s: require(s.vote is None)][s.phase](s)
        s.phase += 1

    return zabcheck.check(model, variant="forgets")


def vote(s):
    s.vote = 1


def vote_with_another_index(s):
    s.vote = choose((1, 2) if s.scope.has_bug else (2, 1))
    require(s.vote == 1)


def vote_with_another_choice(s):
    require(not (s.scope.has_bug and choose((True, False))))
    s.vote = 1


def vote_with_other_notes(s):
    s.vote, s.notes = 1, int(s.scope.has_bug)


def vote_with_other_words(s):
    narrate(lambda: f"votes, with has_bug = {s.scope.has_bug}")
    s.vote = 1


def crash(s):
    if s.scope.has_bug:
        s.vote = None


def narrated_crash(s):
    narrate(lambda: "crashes")
    crash(s)


@pytest.mark.parametrize(
    "first",
    [vote, vote_with_another_index, vote_with_another_choice, vote_with_other_notes, vote_with_other_words],
)
@pytest.mark.parametrize(("second", "words"), [(crash, "step"), (narrated_crash, "crashes")])
def test_the_cause_in_a_users_model_is_the_first_step_with_another_effect(first, second, words):
    trace = check_voter(first, second).counterexample
    assert (len(trace.steps), trace.followed.turning_point, trace.compared.parted) == (4, 2, 2)
    assert trace.followed.expected == f"{words}, which leaves vote unchanged"
    assert trace.compared.title == "without the variant"


def test_the_report_of_an_example_speaks_of_its_variant(tmp_path, capsys):
    page = tmp_path / "run.html"
    main(["check", "peterson", "--variant", "impolite", "--html", str(page)])
    assert "Expected: give way (2), which leaves turn unchanged" in capsys.readouterr().out
    text = " ".join(page.read_text(encoding="utf-8").split())
    assert "Without the variant, the trace first differs at step 5" in text
    assert not re.search("remed|proposed fixes", text)


def test_no_step_is_the_cause_if_the_variant_only_disables_another():
    model = Model("door", "A door that opens", Scope)
    model.initial(State)
    model.variant("stuck", "The door never opens")(lambda scope: Scope(has_bug=True))

    @model.transition()
    def knock(s):
        require(s.phase == 0)
        s.phase = 1

    @model.transition()
    def open_door(s):
        require(s.phase == 1 and not s.scope.has_bug)
        s.phase = 2

    model.leads_to(lambda s: s.phase == 1, lambda s: s.phase == 2, name="opens")
    result = zabcheck.check(model, variant="stuck")
    assert (len(result.counterexample.steps), result.counterexample.followed.turning_point) == (1, None)
    assert "each is the same without the variant: the door never opens" in " ".join(result.remarks)
    (case,) = build_check_suite(result, "door").cases
    assert "1. knock()\nthen the system can stay in this state forever" in case.details


@pytest.mark.parametrize(("others", "expected"), [(["wait"], "wait (1)"), (["wait", "sing"], "")])
def test_another_transition_is_expected_only_if_the_actor_has_no_choice(others, expected):
    model = Model("door", "A door that stays shut", Scope)
    model.initial(State)
    model.variant("loose", "The door opens")(lambda _: Scope(has_bug=True))
    model.invariant(name="shut")(lambda s: s.phase == 0)
    for name in others:
        model.transition(name=name, over=lambda _: (1,))(lambda _s, _actor: None)

    @model.transition(over=lambda _: (1,))
    def open_door(s, _actor):
        require(s.scope.has_bug)
        s.phase = 1

    lifecycle = zabcheck.check(model, variant="loose").counterexample.followed
    assert (lifecycle.turning_point, lifecycle.expected) == (1, expected)
