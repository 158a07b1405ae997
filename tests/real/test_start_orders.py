"""The oracle of `check restart`: its plans, its comparison, and a sample on real servers."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.real.diagnosis.cluster import Storage
from tests.real.diagnosis.random_operator.plan import Action, Kind, OperatorPlan
from tests.real.diagnosis.record import run_plans
from tests.real.jars import find_builds
from tests.real.restart import record
from tests.real.restart.plan import draw_outage
from tests.real.restart.record import Outage, Znode
from tests.real.restart.score import Miss, SetResult, WrongPass, compare, compute_figures, score_set
from tests.real.restart.start import Start, Starter
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture
from zabcheck.traces.results.restart import RestartResult, StartOrder, ZxidRange

ALL = (1, 2, 3)
WHOLE, PART = {"/a": 1, "/b": 2}, {"/a": 1}
ZNODES = {
    path: Znode(zxid, ["s3/log.1"], is_acknowledged=True, was_lost=False) for path, zxid in WHOLE.items()
}
OUTAGE = Outage("3.9.5", list(ALL), 20, [], has_restore=False, znodes=ZNODES)
KEEPS = StartOrder((1, 2), (2,))
DROPS = replace(KEEPS, dropped=(ZxidRange(2, 2, 1, (3,), may_be_committed=False),))


def test_plans_end_with_all_servers_stopped() -> None:
    for plan in map(draw_outage, range(200)):
        running = set()
        for action in plan.actions:
            if action.kind is Kind.START:
                running |= set(action.servers)
            elif action.kind in (Kind.STOP, Kind.KILL):
                running -= set(action.servers)
        assert not running


def make_start(*trees, leader=2) -> Start:
    absent = {str(sid): "exited" for sid in ALL[len(trees) :]}
    return Start([1, 2], leader, {str(sid): tree for sid, tree in enumerate(trees, 1)}, absent)


@pytest.mark.parametrize(
    ("outage", "order", "start", "misses", "wrong_pass"),
    [
        (OUTAGE, KEEPS, make_start(WHOLE, WHOLE, WHOLE), set(), None),
        (OUTAGE, KEEPS, make_start(WHOLE, WHOLE, WHOLE, leader=1), {Miss.LEADER}, None),
        (OUTAGE, KEEPS, make_start(PART, PART, PART), {Miss.SURVIVORS}, WrongPass.LOSS),
        (OUTAGE, KEEPS, make_start(PART, WHOLE, WHOLE), {Miss.DIVERGED}, WrongPass.OTHER_HARM),
        (OUTAGE, KEEPS, make_start(WHOLE, WHOLE), {Miss.ABSENT}, WrongPass.OTHER_HARM),
        (OUTAGE, DROPS, make_start(WHOLE, WHOLE, WHOLE), {Miss.SURVIVORS}, None),
        (OUTAGE, replace(DROPS, is_certain=False), make_start(WHOLE, WHOLE, WHOLE), set(), None),
        (OUTAGE, DROPS, make_start(PART, PART, PART), set(), WrongPass.LOSS),
        (replace(OUTAGE, has_restore=True), DROPS, make_start(PART, PART, PART), set(), WrongPass.ASSUMED),
    ],
)
def test_compares_a_start_with_its_prediction(outage, order, start, misses, wrong_pass) -> None:
    comparison = compare(outage, RestartResult(orders=(order,)), order, start)
    assert (comparison.misses, comparison.wrong_pass) == (misses, wrong_pass)


@pytest.mark.parametrize(("alternative", "is_met"), [(set(), False), ({"/a"}, True)])
def test_recommended_order_may_lose_a_write_only_if_every_order_does(alternative, is_met) -> None:
    order = replace(DROPS, dropped=(replace(DROPS.dropped[0], may_be_committed=True),))
    comparison = compare(OUTAGE, RestartResult(orders=(order,)), order, make_start(PART, PART, PART))
    figures = compute_figures([SetResult([], [comparison], [comparison.lost, alternative])])
    assert all(figure.is_met for figure in figures) is is_met


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
def test_predicts_a_safe_and_a_harmful_order_with_a_lagging_and_a_wiped_server(tmp_path) -> None:
    steps = [(Kind.START, ALL), (Kind.KILL, (1,)), (Kind.KILL, (2, 3)), (Kind.WIPE, (2,))]
    plan = OperatorPlan(
        0, 3, 20, Storage(has_log_dir=True), False, tuple(Action(*step, pause=1.5) for step in steps), ALL
    )
    [line] = run_plans(tmp_path, [plan], find_builds(), 1, record.__name__)
    assert "recorded" in line
    recommended, other = score_set(
        tmp_path / "0", Starter(find_builds(), tmp_path), all_orders=False
    ).comparisons
    assert (recommended.start.leader, recommended.did_harm, recommended.misses) == (3, False, set())
    assert (other.order.first, other.order.is_harmful, other.misses) == ((1, 2), True, set())
    assert other.lost
