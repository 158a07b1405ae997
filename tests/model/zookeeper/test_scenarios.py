"""The demo scenarios meet their expectations, and fail when the decision that they illustrate is broken."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from zabcheck.checker import Act, Do, Let, Script, play
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.switches import NEWLEADER_STEPS, VoteOrder
from zabcheck.model.zookeeper.scenarios import SCENARIOS, SCRIPTED_TRANSITIONS


@pytest.mark.slow
@pytest.mark.parametrize("example", SCENARIOS.values(), ids=SCENARIOS)
def test_all_expectations_hold(example: Script) -> None:
    result = play(model, example)
    assert result.stopped == ""
    assert [claim.sentence for claim in result.claims if not claim.holds] == []
    assert result.holds


@pytest.mark.slow
@pytest.mark.parametrize("example", SCENARIOS.values(), ids=SCENARIOS)
def test_every_act_after_the_first_takes_steps(example: Script) -> None:
    first, *others = play(model, example).acts
    assert all(act.steps for act in others)
    assert first.remark


def test_trunc_removes_the_orphan_from_disk() -> None:
    steps = [step for act in play(model, SCENARIOS["orphan-discarded"]).acts for step in act.steps]
    (trunc,) = [step for step in steps if step.transition == "learner_process_trunc"]
    disk = next(change for change in trunc.changes if change.field == "servers[3].disk")
    assert (disk.before, disk.after) == ("⟨1.1=1, 1.2=2⟩", "⟨1.1=1⟩")


def override_switches(example: Script, **switches: Any) -> Scope:
    """Return the scenario's scope with ``switches`` overridden."""
    scope: Scope = replace(example.scope, changed=tuple(switches.items()))
    return scope


@pytest.mark.parametrize(
    ("name", "switches"),
    [
        ("startup-election", {"decides_by_quorum": False}),
        ("runtime-election", {"vote_order": VoteOrder.SID}),
        ("runtime-election-epoch", {"vote_order": VoteOrder.ZXID_SID}),
        ("leader-dies-after-c2", {"fast_forwards": False}),
        ("orphan-discarded", {"truncs": False}),
        ("orphan-survives", {"newleader": NEWLEADER_STEPS["3.4.0"]}),
    ],
    ids=lambda value: value if isinstance(value, str) else next(iter(value)),
)
def test_scenario_stops_at_a_broken_decision(name: str, switches: dict[str, Any], golden) -> None:
    result = play(model, SCENARIOS[name], override_switches(SCENARIOS[name], **switches))
    golden(result.stopped)
    assert not result.claims[0].holds
    assert not result.holds


def unscript_after_crash(example: Script, *servers: int) -> Script:
    """Return the scenario with everything after the leader's crash left unscripted."""
    return replace(
        example, acts=(*example.acts[:3], Act("", (Let(frozenset(servers), SCRIPTED_TRANSITIONS),)))
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "order"),
    [("runtime-election", VoteOrder.SID), ("runtime-election-epoch", VoteOrder.ZXID_SID)],
)
def test_different_vote_order_elects_a_different_leader(name: str, order: VoteOrder) -> None:
    example = unscript_after_crash(SCENARIOS[name], 1, 3)
    example = replace(example, scope=replace(example.scope, phases="election"))
    assert play(model, example).holds
    other = play(model, example, override_switches(example, vote_order=order))
    assert not other.stopped
    assert not other.claims[0].holds


def test_zookeeper_1154_keeps_the_orphan(golden) -> None:
    example = SCENARIOS["orphan-discarded"]
    run_all = Let(frozenset({1, 2, 3}), SCRIPTED_TRANSITIONS)
    writes = Act("2 writes before 3 returns.", (Do("leader_process_request", (2,)), run_all))
    returns = Act("3 returns.", (Do("restart", (3,)), Do("join", (3, 2)), run_all))
    example = replace(example, acts=(*example.acts[:4], writes, returns))
    assert play(model, example).stopped == ""
    kept = play(model, example, model.variants["ZOOKEEPER-1154"].apply(example.scope))
    golden(kept.stopped)


def test_p3_survives_if_a_follower_logged_it() -> None:
    example = SCENARIOS["leader-dies-after-c2"]
    logs = Act(
        "Server 1 receives COMMIT 1.1 and logs 1.3.",
        (Do("learner_process_commit", (1, 3)), Do("learner_process_proposal", (1, 3))),
    )
    result = play(model, replace(example, acts=(*example.acts[:4], logs, *example.acts[4:])))
    assert result.stopped == ""
    survives_without, serve, never_committed = (claim.holds for claim in result.claims)
    assert (survives_without, serve, never_committed) == (False, True, False)
