"""A leader's handler passes on a packet of a broken connection late, even after its leader has shut down."""

from __future__ import annotations

import pytest

from tests.model.zookeeper.test_remedies import COARSE, Run
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.conformance.in_process.replay import explain_unsupported
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.state.server import Phase

LATE_ACK = {"release": "fixed", "late_acks": 1, "crashes": 0, **COARSE}
DELIVERY = "resume_handler(3, 1)"


@pytest.mark.slow
def test_fixed_holds_with_a_late_ack() -> None:
    result = check(model, LATE_ACK, Options(workers=1))
    assert ignore_vacuity(result) == "holds"
    assert result.transitions["resume_handler"].fired


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bounds", "variant"),
    [
        ({}, "ignores-late-acks=no"),
        ({}, "trunc-of-committed"),
        ({"release": "3.9.5"}, ()),
    ],
)
def test_late_ack_commits_a_truncated_write_without_the_clause(bounds, variant) -> None:
    options = Options(properties=("CommittedLogDurability",), workers=1)
    result = check(model, LATE_ACK | bounds, options, variant=variant)
    assert result.verdict == "violated"
    assert "resume_handler" in [step.transition for step in result.counterexample.steps]
    assert [bug.name for bug in result.known_bugs] == ["trunc-of-committed"]


def is_enabled(run: Run, step: str) -> bool:
    (instance,) = run.stepper.resolve_step(step)
    return bool(list(run.stepper.evaluator.successors(run.states[-1], instance)))


def propose_write(*variants: str) -> Run:
    run = Run(*variants, late_acks=1, **COARSE)
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)")
    return run


def hold_ack(*variants: str) -> Run:
    run = propose_write(*variants)
    run.take("learner_process_proposal(1, 3)", "stall_handler(3, 1)")
    run.take("learner_notice_end(1, 3)", "leader_notice_end(3, 1)")
    return run


def test_only_an_ack_in_transit_can_be_late() -> None:
    run = propose_write()
    assert not is_enabled(run, "stall_handler(3, 1)")
    run.take("learner_process_proposal(1, 3)")
    assert is_enabled(run, "stall_handler(3, 1)")
    assert not is_enabled(run, DELIVERY)


def test_late_ack_counts_once_before_the_follower_is_synchronized() -> None:
    run = hold_ack()
    run.take("crash(1)", DELIVERY)
    assert run.list_zxids(3)[0] == ["1.1", "2.1"]
    assert not is_enabled(run, DELIVERY)


@pytest.mark.slow
@pytest.mark.parametrize("variants", [(), ("ignores-late-acks=no",)])
def test_late_ack_outlives_the_synchronization_only_without_the_clause(variants) -> None:
    run = hold_ack(*variants)
    run.take("join(1, 3)")
    assert is_enabled(run, DELIVERY) == bool(variants)


def test_late_ack_ends_with_the_leader() -> None:
    run = hold_ack("ignores-late-acks=no")
    run.take("crash(3)", "restart(3)")
    assert not is_enabled(run, DELIVERY)


@pytest.mark.parametrize(
    ("count", "phase"), [(1, Phase.DISCOVERY), (3, Phase.SYNCHRONIZATION), (8, Phase.BROADCAST)]
)
def test_a_late_packet_of_the_handshake_completes_its_quorum(count, phase) -> None:
    handshake = (
        *("connect(1, 3)", "leader_process_followerinfo(3, 1)", "learner_process_leaderinfo(1, 3)"),
        *("leader_process_ackepoch(3, 1)", "leader_send_newleader(3, 1)", "learner_process_diff(1, 3)"),
        "learner_process_newleader(1, 3)",
    )
    run = Run(late_acks=1, grain="coarse")
    run.take(
        "elect(3, ⟨1, 3⟩)", *handshake[:count], "stall_handler(3, 1)", "learner_notice_end(1, 3)", DELIVERY
    )
    assert (run.get_server(3).phase, run.get_server(3).accepted_epoch) == (phase, 2)


def outlive_leader(*variants: str) -> Run:
    """The handler of leader 3 for server 1 stalls. Server 3 then accepts epoch 3 from server 2."""
    run = Run(*variants, late_acks=1, grain="coarse")
    run.take("elect(3, ⟨1, 3⟩)", "connect(1, 3)", "stall_handler(3, 1)", "learner_notice_end(1, 3)")
    run.take("elect(2, ⟨1, 2⟩)")
    run.settle(1, 2)
    run.take("leader_lose_quorum(3)", "crash(1)", "restart(1)", "leader_notice_end(2, 1)")
    run.take("leader_lose_quorum(2)", "elect(2, ⟨2, 3⟩)", "connect(3, 2)")
    run.take("leader_process_followerinfo(2, 3)", "learner_process_leaderinfo(3, 2)")
    assert run.get_server(3).accepted_epoch == 3
    return run


def test_in_fixed_a_handler_ends_with_its_leader() -> None:
    run = outlive_leader()
    assert not is_enabled(run, DELIVERY)
    assert not any(
        each.name == "resume_former_handler" for each in run.stepper.evaluator.selection.transitions
    )


def test_a_former_handler_lowers_the_accepted_epoch_but_not_the_epoch_that_is_joined() -> None:
    run = outlive_leader("ends-epoch-wait=no")
    run.take("resume_former_handler(3, 1)")
    assert not is_enabled(run, "resume_former_handler(3, 1)")
    run.settle(2, 3)
    me = run.get_server(3)
    assert (me.phase, me.accepted_epoch, me.current_epoch) == (Phase.BROADCAST, 2, 3)


def test_a_former_handler_ends_with_its_process() -> None:
    run = Run("ends-epoch-wait=no", late_acks=1, grain="coarse")
    run.take("elect(3, ⟨1, 3⟩)", "connect(1, 3)", "stall_handler(3, 1)", "learner_notice_end(1, 3)")
    run.take("leader_lose_quorum(3)")
    assert is_enabled(run, "resume_former_handler(3, 1)")
    run.take("crash(3)", "restart(3)")
    assert not is_enabled(run, "resume_former_handler(3, 1)")


@pytest.mark.slow
def test_a_deferred_decision_does_not_hide_a_stalled_followerinfo() -> None:
    scope = {"release": "fixed", "election": "abstract", "grain": "coarse", "late_acks": 1}
    scope |= {"crashes": 0, "timeouts": 1, "transactions": 0, "epochs": 3}
    result = check(model, scope, Options(("EpochsMonotone",), workers=1), variant="ends-epoch-wait=no")
    assert result.verdict == "violated"


def test_option_adds_no_state_or_step_when_zero() -> None:
    def list_names(late_acks: int) -> list[str]:
        evaluator = Stepper(model, Scope(late_acks=late_acks)).evaluator
        labels = [field.label for field in evaluator.schema.fields]
        return [
            name
            for name in (*labels, *(i.name for i in evaluator.selection.transitions))
            if "late_ack" in name or "stall" in name or "resume" in name
        ]

    assert list_names(1)
    assert not list_names(0)


def test_reference_servers_decline_the_replay() -> None:
    assert "no handler stalls" in explain_unsupported(Scope(late_acks=1))
