"""The campaigns on single leader changes: their cuts, their targets, and a sample on real servers."""

from __future__ import annotations

import json
from dataclasses import asdict

import pytest

from tests.real.diagnosis.__main__ import main
from tests.real.diagnosis.cluster import LOG_NAME
from tests.real.diagnosis.leader_changes import failovers, score
from tests.real.diagnosis.leader_changes.cuts import list_cuts, write_cut
from tests.real.diagnosis.leader_changes.schedules import (
    list_affected_releases,
    list_losing_schedules,
    record_schedule,
)
from tests.real.diagnosis.leader_changes.score import Answer, Verdicts
from tests.real.diagnosis.leader_changes.truth import (
    LOSS_NAME,
    Change,
    Establishment,
    FailoverPlan,
    Failovers,
    Fault,
    load_failovers,
    parse_time,
)
from tests.real.diagnosis.observe import save_observation
from tests.real.diagnosis.random_operator.truth import EVIDENCE_NAME
from tests.real.diagnosis.record import run_plans
from tests.real.jars import find_builds, require_build
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture

EARLY, LATE = "2024-01-01 00:00:10", "2024-01-01 00:00:20"
SCHEDULES = {f"{schedule.bug}.{schedule.variant}": schedule for schedule in list_losing_schedules()}


def test_cuts_each_log_at_each_start_and_election(tmp_path) -> None:
    logs = {"s1": {1: "Reading configuration from: x", 3: "LOOKING", 5: "LEADING"}, "s2": {2: "a", 6: "b"}}
    for name, messages in logs.items():
        (tmp_path / "all" / name / "version-2").mkdir(parents=True)
        lines = [
            f"2024-01-01 00:00:0{at},000 [myid:] - INFO  [t] - {text}\n" for at, text in messages.items()
        ]
        (tmp_path / "all" / name / LOG_NAME).write_text("".join(lines))
    kept = []
    for cut in list_cuts(tmp_path / "all"):
        write_cut(tmp_path / "all", cut, view := tmp_path / cut.name, has_disks=False)
        assert not list(view.glob("*/version-2"))
        lines = [line for name in logs for line in (view / name / LOG_NAME).read_text().splitlines()]
        kept.append("".join(line[18] for line in lines))
    assert kept == ["26", "3526", "126", "526", "1326", "56"]


@pytest.mark.parametrize(
    ("answer", "exit_code"),
    [
        pytest.param(Answer("data loss", [Verdicts(2, 1, LATE, "violated", "holds")]), 0, id="violated"),
        pytest.param(Answer("data loss", [Verdicts(2, 1, EARLY, "holds", "holds")]), 0, id="earlier twin"),
        pytest.param(Answer("data loss", [Verdicts(2, 1, LATE, "holds", "holds")]), 1, id="at the loss"),
        pytest.param(Answer("data loss", [Verdicts(2, None, "", "holds", "holds")]), 1, id="either twin"),
        pytest.param(Answer("healthy", holds=True), 1, id="for the recording"),
        pytest.param(Answer("crashed"), 1, id="crashed"),
    ],
)
def test_a_pass_at_a_loss_fails(answer: Answer, exit_code: int, tmp_path, monkeypatch) -> None:
    (tmp_path / "1" / EVIDENCE_NAME).mkdir(parents=True)
    twins = [Establishment(2, 1, parse_time(time), has_lost=time == LATE) for time in (EARLY, LATE)]
    (tmp_path / "1" / LOSS_NAME).write_text(json.dumps(list(map(asdict, twins))))
    monkeypatch.setattr(score, "validate", lambda _: answer)
    assert main(["score-cuts", str(tmp_path)]) == exit_code


@pytest.mark.parametrize(
    ("status", "others", "exit_code"),
    [
        ("healthy", ["undecided"] * 2, 0),
        ("healthy", ["undecided"] * 3, 1),
        ("healthy", ["violated"], 1),
        ("data loss", [], 1),
    ],
)
def test_applies_the_targets_of_failovers(status, others, exit_code, tmp_path, monkeypatch) -> None:
    (tmp_path / "1").mkdir()
    changes = [Change(Fault.KILL, 2, 1, epoch) for epoch in range(40)]
    save_observation(Failovers("3.9.6", 3, changes, 1, "healthy"), tmp_path / "1")
    verdicts = enumerate(others + ["holds"] * (40 - len(others)))
    answer = Answer(status, [Verdicts(epoch, 1, "", "holds", verdict) for epoch, verdict in verdicts])
    monkeypatch.setattr(score, "validate", lambda _: answer)
    assert main(["score-failovers", str(tmp_path)]) == exit_code


@pytest.mark.parametrize("command", ["score-cuts", "score-failovers"])
def test_scoring_no_recordings_fails(command, tmp_path) -> None:
    assert main([command, str(tmp_path)]) == 1


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
@pytest.mark.parametrize(
    "plan",
    [FailoverPlan(0, (Fault.KILL,)), pytest.param(FailoverPlan(1), marks=pytest.mark.long)],
    ids=["kill", "all faults"],
)
def test_lists_each_failover_without_an_alarm(plan: FailoverPlan, tmp_path) -> None:
    [line] = run_plans(tmp_path, [plan], find_builds(), 1, failovers.__name__)
    assert "recorded" in line
    recording = tmp_path / str(plan.seed)
    run, answer = load_failovers(recording), score.validate(recording / EVIDENCE_NAME)
    assert run.truth == "healthy"
    assert answer.status not in score.ALARMS
    listed = {(each.epoch, each.leader) for each in answer.changes if score.VIOLATED not in each}
    assert listed >= {(change.epoch, change.leader) for change in run.changes} != set()


@pytest.mark.servers
@pytest.mark.parametrize(
    ("name", "cuts"),
    [
        pytest.param("trunc-of-committed.unapplied", slice(0), id="uncut"),
        *(pytest.param(name, slice(None), id=name, marks=pytest.mark.long) for name in SCHEDULES),
    ],
)
def test_committed_survives_never_holds_after_a_schedule(name, cuts, tmp_path) -> None:
    jars = require_build(list_affected_releases(SCHEDULES[name])[-1])
    record_schedule(SCHEDULES[name], jars, tmp_path / name)
    whole, *_ = results = list(score.score_loss(tmp_path / name, None, cuts))
    assert (whole.status, bool(whole.at_loss)) == ("data loss", True)
    assert [result for result in results if result.faults] == []
