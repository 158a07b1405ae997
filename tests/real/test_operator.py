"""The random operator: its plans, its truth, its targets, and a sample on real servers."""

from __future__ import annotations

import json
from dataclasses import asdict

import pytest

from tests.real.diagnosis.__main__ import main
from tests.real.diagnosis.cluster import Storage
from tests.real.diagnosis.random_operator import run as runner
from tests.real.diagnosis.random_operator.plan import Action, Kind, OperatorPlan, draw_plan
from tests.real.diagnosis.random_operator.score import Result, compute_figures
from tests.real.diagnosis.random_operator.summary import format_losses
from tests.real.diagnosis.random_operator.truth import (
    EVIDENCE_NAME,
    Epoch,
    Run,
    Transaction,
    Truth,
    derive_truth,
    find_losses,
    load_run,
)
from tests.real.diagnosis.record import run_plans
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.diagnosis.writes import Mix
from tests.real.jars import find_builds
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture

ALL = (1, 2, 3)
SOUND = Result(Truth.NO_LOSS, True, "healthy", with_archive=(("healthy", "survived"),))


def test_plans_depend_only_on_the_seed() -> None:
    assert draw_plan(7) == draw_plan(7)
    assert len({draw_plan(seed).actions for seed in range(60)}) == 60


@pytest.mark.slow
def test_every_planned_action_is_possible() -> None:
    for plan in map(draw_plan, range(300)):
        running, configured = set(), set(range(1, plan.size + 1))
        for index, action in enumerate(plan.actions):
            servers = set(action.servers)
            if action.kind in (Kind.STOP, Kind.KILL):
                assert servers <= running
                running -= servers
            elif action.kind is Kind.RECONFIG:
                assert plan.is_dynamic
                assert servers <= running
            elif action.kind is Kind.EDIT:
                assert servers <= set(action.members)
                configured |= servers
            elif action.kind not in (Kind.BACK_UP, Kind.PURGE):
                assert servers <= configured - running
            if action.kind is Kind.START:
                running |= servers
            if action.kind is Kind.RESTORE:
                backup = plan.actions[:index][action.backup]
                assert backup.kind is Kind.BACK_UP
                assert ({action.source} if action.source else servers) <= set(backup.servers)


def test_plans_apply_every_action_to_one_and_more_servers() -> None:
    actions = [action for seed in range(60) for action in draw_plan(seed).actions]
    assert {(action.kind, min(len(action.servers), 3)) for action in actions} == {
        (kind, count) for kind in Kind for count in ALL
    }
    assert {len(action.members) for action in actions if action.kind is Kind.EDIT} == {1, 2, 3, 4, 5}


def make_run(*later, applied=None, logged_by=ALL, copies=("s1/log.100000001",)) -> Run:
    """Return a run whose epoch 1 proposes /a at time 11. The ``later`` states start at times 20, 30 and so on."""
    states = enumerate([[], *later], 1)
    epochs = [Epoch(number, 1, 10 * number, list(ALL), state) for number, state in states]
    txn = Transaction(0x100000001, 11, list(logged_by), list(copies))
    return Run(0, "3.9.5", [], epochs, {"/a": txn}, {"/a": applied} if applied else {}, {}, ends_equal=True)


@pytest.mark.parametrize(
    ("run", "truth"),
    [
        pytest.param(make_run(["/a"], applied=12), Truth.NO_LOSS, id="kept"),
        pytest.param(make_run([], applied=12), Truth.LOSS, id="omitted"),
        pytest.param(make_run([], ["/a"], applied=12), Truth.LOSS, id="returns later"),
        pytest.param(make_run([], applied=25), Truth.LOSS, id="applied beside a later epoch"),
        pytest.param(make_run(["/a"], [], logged_by=[1]), Truth.LOSS, id="applied by the next epoch"),
        pytest.param(make_run([], logged_by=[1]), Truth.NO_LOSS, id="discarded"),
        pytest.param(
            make_run([], ["/a"], applied=31, logged_by=[1]), Truth.NO_LOSS, id="discarded and revived"
        ),
        pytest.param(make_run([], logged_by=[1, 2]), Truth.LOGGED_ONLY, id="logged by a quorum"),
        pytest.param(make_run([], logged_by=[1, 4, 5]), Truth.NO_LOSS, id="logged by non-voters"),
        pytest.param(make_run(applied=12, copies=[]), Truth.NO_COPY, id="wiped at the end"),
        pytest.param(make_run(None, ["/a"], applied=12), Truth.INVALID, id="unread epoch"),
        pytest.param(make_run(None, [], applied=12), Truth.LOSS, id="loss after an unread epoch"),
    ],
)
def test_derives_the_truth(run: Run, truth: Truth) -> None:
    assert derive_truth(run) is truth


@pytest.mark.parametrize(
    ("inherited", "truth"), [(0x100000001, Truth.LOGGED_ONLY), (0x100000002, Truth.NO_LOSS)]
)
def test_the_leaders_disk_decides_about_writes_after_the_last_marker(inherited: int, truth: Truth) -> None:
    run = make_run(["/a"], applied=12)
    run.transactions["type 5"] = Transaction(0x100000002, 12, list(ALL))
    run.epochs[1].inherited = inherited
    assert derive_truth(run) is truth


def test_tells_apart_transactions_with_a_reused_zxid() -> None:
    run = make_run([], ["0x7"], applied=12)
    run.epochs[1].number = 1
    run.transactions["0x7"] = Transaction(0x100000001, 21, list(ALL), ["s2/log.100000001"])
    run.applied["0x7"] = 22
    [line] = format_losses(run)
    assert line.startswith("loss: 1 from 0x100000001 (/a) to 0x100000001 (/a) of epoch 1, omitted by epoch 1")
    assert line.endswith("copies: s1/log.100000001")


def test_an_older_epoch_that_still_serves_is_counted_separately() -> None:
    run = make_run(applied=12)
    run.epochs.insert(0, Epoch(1, 2, 5, [2], [], last_acknowledged=13))
    assert derive_truth(run) is Truth.OLDER_EPOCH


def test_an_applied_transaction_that_no_log_showed_invalidates_the_run() -> None:
    run = make_run(["/a"], applied=12)
    run.applied["/b"] = 13
    assert derive_truth(run) is Truth.INVALID


@pytest.mark.parametrize(
    ("wrong", "count", "missed_targets"),
    [
        (Result(Truth.NO_LOSS, False, "data loss"), 1, [0]),
        (SOUND._replace(reported="inconclusive"), 2, []),
        (SOUND._replace(reported="inconclusive"), 3, [1]),
        (Result(Truth.NO_LOSS, False, "outage"), 9, []),
        (SOUND._replace(reported="inconclusive", needs_archive=True), 9, []),
        (SOUND._replace(reported="outage", needs_archive=True), 3, [1]),
        (Result(Truth.LOSS, True, "healthy"), 1, [3]),
        (Result(Truth.LOSS, True, "inconclusive"), 3, [2]),
        (Result(Truth.LOSS, True, "data loss", holds=True), 1, [4]),
        (Result(Truth.LOGGED_ONLY, True, "data loss"), 9, []),
        (Result(Truth.INVALID, True, "crashed"), 1, [5]),
        (SOUND._replace(rotated="data loss"), 1, [6]),
        (Result(Truth.LOSS, True, "data loss", rotated="healthy"), 1, []),
        (Result(Truth.LOSS, True, "data loss", rotated="healthy", is_on_disk=True), 1, [7]),
        (SOUND._replace(with_archive=(("inconclusive", "undecided"),)), 3, [12]),
    ],
)
def test_applies_the_targets(wrong: Result, count: int, missed_targets: list[int]) -> None:
    right = [Result(Truth.LOSS, True, "data loss"), SOUND] * 18
    figures = compute_figures(right + [wrong] * count)
    assert [index for index, figure in enumerate(figures) if not figure.is_met] == missed_targets


def test_scorer_selects_seeds_and_fails_on_a_miss(tmp_path, capsys) -> None:
    for seed, state in enumerate([[], ["/a"]]):
        (tmp_path / str(seed) / EVIDENCE_NAME).mkdir(parents=True)
        (tmp_path / str(seed) / OBSERVATION_NAME).write_text(json.dumps(asdict(make_run(state, applied=12))))
    assert main(["score-operator", str(tmp_path), "--seed", "0"]) == 1
    line, totals, *_ = capsys.readouterr().out.splitlines()
    assert "MISSED" in line
    assert totals.startswith("1 runs: 1 loss, 0 no loss")


def test_scoring_no_runs_fails(tmp_path) -> None:
    assert main(["score-operator", str(tmp_path)]) == 1


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
def test_observes_a_loss_only_when_a_quorum_is_wiped(tmp_path) -> None:
    def make_plan(seed: int, wiped: tuple[int, ...]) -> OperatorPlan:
        steps = [(Kind.START, ALL), (Kind.KILL, wiped), (Kind.WIPE, wiped), (Kind.START, wiped)]
        actions = tuple(Action(*step, pause=1) for step in steps)
        return OperatorPlan(
            seed, 3, 60, Storage(has_log_dir=True, compression="gz"), False, actions, ALL, Mix()
        )

    lines = list(
        run_plans(tmp_path, [make_plan(0, (1,)), make_plan(1, ALL)], find_builds(), 2, runner.__name__)
    )
    assert all("recorded" in line for line in lines), lines
    intact, lossy = load_run(tmp_path / "0"), load_run(tmp_path / "1")
    assert (derive_truth(intact), intact.ends_equal) == (Truth.NO_LOSS, True)
    assert derive_truth(lossy) is Truth.LOSS
    wiped_at = lossy.actions[2][0]
    lost = {loss.name for loss in find_losses(lossy) if loss.kind is Truth.LOSS}
    assert lost == {name for name, seen in lossy.applied.items() if seen < wiped_at}
    assert main(["score-operator", str(tmp_path), "--seed", "0"]) == 0
