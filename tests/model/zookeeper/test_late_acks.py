"""An ACK on a follower's previous connection arrives late, and only the whole fix of the lost write withstands it."""

from __future__ import annotations

import pytest

from tests.model.zookeeper.test_remedies import COARSE, Run
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.conformance.in_process.replay import explain_unsupported
from zabcheck.model.zookeeper import Scope, model

LATE_ACK = {"release": "fixed", "late_acks": 1, "crashes": 0, **COARSE}
DELIVERY = "leader_process_late_ack(3, 1)"


@pytest.mark.slow
def test_fixed_holds_with_a_late_ack() -> None:
    result = check(model, LATE_ACK, Options(workers=1))
    assert ignore_vacuity(result) == "holds"
    assert result.transitions["leader_process_late_ack"].fired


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
    assert "leader_process_late_ack" in [step.transition for step in result.counterexample.steps]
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
    run.take("learner_process_proposal(1, 3)", "break_with_late_acks(3, 1)")
    run.take("learner_notice_end(1, 3)", "leader_notice_end(3, 1)")
    return run


def test_only_an_ack_in_transit_can_be_late() -> None:
    run = propose_write()
    assert not is_enabled(run, "break_with_late_acks(3, 1)")
    run.take("learner_process_proposal(1, 3)")
    assert is_enabled(run, "break_with_late_acks(3, 1)")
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


def test_option_adds_no_state_or_step_when_zero() -> None:
    def list_names(late_acks: int) -> list[str]:
        evaluator = Stepper(model, Scope(late_acks=late_acks)).evaluator
        labels = [field.label for field in evaluator.schema.fields]
        return [
            name
            for name in (*labels, *(i.name for i in evaluator.selection.transitions))
            if "late_ack" in name
        ]

    assert list_names(1)
    assert not list_names(0)


def test_reference_servers_decline_the_replay() -> None:
    assert "no ACK is late" in explain_unsupported(Scope(late_acks=1))
