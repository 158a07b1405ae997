"""The demo scenarios meet their expectations, and fail when the decision that they illustrate is broken."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from zabcheck.checker import Act, Do, Let, Script, play
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.switches import NEWLEADER_STEPS, VoteOrder
from zabcheck.model.zookeeper.scenarios import SCENARIOS, SCRIPTED_TRANSITIONS

pytestmark = pytest.mark.slow

RUN_ALL = Let(frozenset({1, 2, 3}), SCRIPTED_TRANSITIONS)


@pytest.mark.long_cases("runtime-election", "runtime-election-epoch")
@pytest.mark.parametrize("example", SCENARIOS.values(), ids=SCENARIOS)
def test_all_expectations_hold(example: Script) -> None:
    result = play(model, example)
    assert result.stopped == ""
    assert [claim.sentence for claim in result.claims if not claim.holds] == []
    assert result.holds


@pytest.mark.long_cases("runtime-election", "runtime-election-epoch")
@pytest.mark.parametrize("example", SCENARIOS.values(), ids=SCENARIOS)
def test_acts_with_steps_lie_between_the_initial_state_and_the_outcome(example: Script) -> None:
    first, *others, last = play(model, example).acts
    assert all(act.steps for act in others)
    assert (first.steps, last.steps) == ((), ())


# What a caption says about the state at the end of its act: a part of the caption, and the rendered fields.
CAPTION_FACTS = {
    "startup-election": {
        "adopts that vote": {"servers[1].proposal": "2 (0.0, epoch 0)", "servers[1].finalizing": "True"},
        "also knows of a quorum": {"servers[2].finalizing": "True"},
        "One reply is not a quorum": {"servers[3].role": "LOOKING"},
    },
    "runtime-election": {
        "so it is committed": {"servers[2].last_committed": "1.123", "servers[2].role": "LEADING"},
        "keeps its own vote": {"servers[1].proposal": "1 (1.123, epoch 1)", "servers[1].finalizing": "False"},
    },
    "runtime-election-epoch": {
        "not synchronized yet": {"servers[1].current_epoch": "1", "servers[3].current_epoch": "2"},
        "adopts that vote": {"servers[1].proposal": "3 (1.122, epoch 2)", "servers[1].finalizing": "True"},
    },
    "leader-dies-after-c2": {
        "counts as one ACK": {"servers[3].outstanding": "⟨1.1=1 (3), 1.2=2 (3)⟩"},
        "C1:": {"ghosts.committed": "{1.1=1}", "servers[1].tree": "⟨⟩"},
        "C2:": {"ghosts.committed": "{1.1=1, 1.2=2}"},
        "No follower has received 1.3": {
            "servers[1].disk": "⟨1.1=1, 1.2=2⟩",
            "servers[2].disk": "⟨1.1=1⟩",
            "servers[3].disk": "⟨1.1=1, 1.2=2, 1.3=3⟩",
            "servers[1].tree": "⟨⟩",
            "servers[2].tree": "⟨⟩",
        },
        "sends it in a DIFF": {"servers[2].sync_mode": "DIFF", "servers[2].not_logged": "⟨1.2=2⟩"},
        "whole history on disk": {"servers[2].disk": "⟨1.1=1, 1.2=2⟩", "ghosts.established_epoch": "1"},
        "epoch 2 is established": {"ghosts.established_epoch": "2"},
        "still on disk": {"servers[3].disk": "⟨1.1=1, 1.2=2, 1.3=3⟩", "servers[3].role": "LOOKING"},
        "sends TRUNC 1.2": {"links[3][1]": "⟨Trunc(zxid=1.2), NewLeader(epoch=2)⟩"},
        "truncates its log": {"servers[3].disk": "⟨1.1=1, 1.2=2⟩"},
    },
    "orphan-discarded": {
        "Only its own disk": {"servers[3].disk": "⟨1.1=1, 1.2=2⟩", "ghosts.committed": "{1.1=1}"},
        "is empty": {"servers[1].sync_mode": "DIFF", "links[1][2]": "⟨NewLeader(epoch=2)⟩"},
    },
    "orphan-survives": {
        "whole history on disk": {"servers[1].disk": "⟨1.1=1, 1.2=2⟩", "ghosts.committed": "{1.1=1}"},
        "commits the whole history": {"ghosts.committed": "{1.1=1, 1.2=2}"},
    },
}


@pytest.mark.long_cases("runtime-election", "runtime-election-epoch")
@pytest.mark.parametrize("name", SCENARIOS)
def test_captions_agree_with_the_state(name: str) -> None:
    result = play(model, SCENARIOS[name])
    fields, found = dict(result.initial), {}
    for act in result.acts:
        fields |= {change.field: change.after for step in act.steps for change in step.changes}
        for part, facts in CAPTION_FACTS[name].items():
            if part in act.remark:
                found[part] = {field: fields[field] for field in facts}
    assert found == CAPTION_FACTS[name]


def find_act(example: Script, caption: str) -> int:
    """Return the index of the act whose caption starts with ``caption``."""
    return next(index for index, act in enumerate(example.acts) if act.remark.startswith(caption))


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


@pytest.mark.parametrize(
    ("name", "order"),
    [
        ("runtime-election", VoteOrder.SID),
        pytest.param("runtime-election-epoch", VoteOrder.ZXID_SID, marks=pytest.mark.long),
    ],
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
    writes = Act("2 writes before 3 returns.", (Do("leader_process_request", (2,)), RUN_ALL))
    returns = Act("3 returns.", (Do("restart", (3,)), Do("join", (3, 2)), RUN_ALL))
    example = replace(
        example, acts=(*example.acts[: find_act(example, "Server 3 restarts")], writes, returns)
    )
    assert play(model, example).stopped == ""
    kept = play(model, example, model.variants["ZOOKEEPER-1154"].apply(example.scope))
    golden(kept.stopped)


def test_p3_survives_if_a_follower_logged_it() -> None:
    example = SCENARIOS["leader-dies-after-c2"]
    logs = Act(
        "Server 1 receives COMMIT 1.1 and logs 1.3.",
        (Do("learner_process_commit", (1, 3)), Do("learner_process_proposal", (1, 3))),
    )
    recovers = Act("All recover.", (Do("restart", (3,)), Do("join", (3, 1)), RUN_ALL))
    crash, discovery = find_act(example, "Server 3 crashes"), find_act(example, "Discovery")
    acts = (*example.acts[:crash], logs, *example.acts[crash:discovery], recovers)
    result = play(model, replace(example, acts=acts))
    assert result.stopped == ""
    ends_without, starts_without, never_committed, serve = (claim.holds for claim in result.claims)
    assert (ends_without, starts_without, never_committed, serve) == (False, False, False, True)
