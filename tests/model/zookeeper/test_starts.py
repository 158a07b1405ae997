"""The serving and divergent initial states are states that a cold start reaches."""

import random
from dataclasses import dataclass, replace

import pytest

from zabcheck.checker import Options, UsageError, check
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.exploration.problem import Problem
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.catalog.versions import LATEST_PATCH
from zabcheck.model.zookeeper.properties.liveness import is_recovered
from zabcheck.model.zookeeper.starts import list_starts

pytestmark = pytest.mark.slow

QUIET = Scope(release="fixed", transactions=0, crashes=0, rounds=1, grain="coarse")
# The leader's record of which quorum replied first. Steps only test whether it is a quorum.
FIRST_QUORUM = ("connecting", "electing")


def make_evaluator(scope):
    return Problem(model, scope, Options(properties=("P1s",))).evaluator


def project(evaluator, state):
    fields = zip(evaluator.schema.fields, state, strict=True)
    return tuple((field.label, value) for field, value in fields if not field.label.endswith(FIRST_QUORUM))


def collect_idle_states(scope, walks):
    """Walk at random from every initial state, and return the serving states in which no step is left."""
    evaluator, rng, idle = make_evaluator(scope), random.Random(0), set()
    stepper = MemoizedEvaluator(evaluator)
    for root in evaluator.initial * walks:
        ids = stepper.intern_state(root)
        for _ in range(300):
            if not (steps := list(stepper.successors(ids))):
                if is_recovered(evaluator.load_proxy(state := stepper.decode_state(ids))):
                    idle.add(state)
                break
            ids = rng.choice(steps)[1]
    return evaluator, idle


def list_leaders(scope):
    return [sid for state in model.initial_states(scope) for sid in state.servers if state.serves(sid)]


@pytest.mark.parametrize("election", ["fine", "coarse"])
def test_serving_states_are_the_idle_states_of_a_cold_start(election):
    cold, idle = collect_idle_states(replace(QUIET, election=election), walks=60)
    _, *by_equal_logs = make_evaluator(replace(QUIET, election=election, start="serving")).initial
    assert set(by_equal_logs) <= idle
    assert {project(cold, state) for state in idle} == {project(cold, state) for state in by_equal_logs}


def test_the_lowest_id_serves_as_after_a_divergent_start():
    divergent, idle = collect_idle_states(replace(QUIET, election="fine", start="divergent"), walks=8)
    serving = make_evaluator(replace(QUIET, election="fine", start="serving")).initial[0]
    assert project(divergent, serving) in {project(divergent, state) for state in idle}


def test_a_packet_that_arrives_before_its_handler_is_enabled_is_not_lost():
    """With a step after the ACK of NEWLEADER, UPTODATE must wait for that step."""
    scope = Scope(start="serving", changed=(("newleader", (Sync.ACK_NEWLEADER, Sync.EPOCH)),))
    assert [is_recovered(start.build_state(scope)) for start in list_starts(scope)] == [True] * 3


def test_an_empty_ensemble_reaches_all_divergent_disks():
    @dataclass(frozen=True)
    class EmptyScope(Scope):
        pass

    def make_goal(disks):
        return lambda state: all(
            (me.accepted_epoch, me.current_epoch, me.disk.zxid) == (epoch, epoch, log.zxid)
            for me, (epoch, log) in zip(state.servers.values(), disks.values(), strict=True)
        )

    probe, starts = model.make_preset("probe", "", EmptyScope), list_starts(Scope(start="divergent"))
    for number, start in enumerate(starts):
        probe.goal(name=f"disks{number}")(make_goal(start.disks))
    bounds = {"release": "fixed", "history": 0, "epochs": 2, "crashes": 2, "discovery": "coarse"}
    result = check(probe, bounds, Options(tuple(f"disks{n}" for n in range(len(starts))), workers=2))
    assert [goal.verdict for goal in result.properties.values()] == ["reached"] * 13


@pytest.mark.parametrize("election", ["fine", "coarse"])
@pytest.mark.parametrize(
    ("bounds", "leaders"),
    [
        ({}, [1, 2, 3]),
        ({"servers": 1}, [1]),
        ({"servers": 2}, [1, 2]),
        ({"servers": 5}, [1, 2, 3, 4, 5]),
        ({"observers": 1, "discovery": "coarse"}, [1, 2, 3]),
        ({"absent": 1}, [2, 3]),
        ({"history": 0}, [2, 3]),
        ({"history": 3, "window": 2, "storage": "fine"}, [1, 2, 3]),
        ({"reconfigurations": 1}, [1, 2, 3]),
        ({"reconfigurations": 1, "change_by": "restart"}, [1, 2, 3]),
        *(({"release": f"{line}.0"}, [1, 2, 3]) for line in LATEST_PATCH),
    ],
    ids=str,
)
def test_every_voter_that_can_win_is_an_initial_leader(bounds, leaders, election):
    assert list_leaders(Scope(start="serving", election=election, **bounds)) == leaders


@pytest.mark.parametrize(
    ("bounds", "variant", "message"),
    [
        ({"start": "serving", "epochs": 1}, None, "raise --epochs"),
        ({"start": "serving"}, "uptodate-forgotten", "use --start cold"),
        ({"start": "divergent", "history": 0}, None, "--history 1"),
    ],
)
def test_an_impossible_start_is_a_usage_error(bounds, variant, message):
    with pytest.raises(UsageError, match=message):
        check(model, bounds, variant=variant)


@pytest.mark.parametrize("start", ["serving", pytest.param("divergent", marks=pytest.mark.long)])
def test_all_properties_hold_from_each_start(start):
    bounds = {"release": "fixed", "start": start, "grain": "coarse", "discovery": "coarse"}
    assert check(model, bounds, Options(workers=2)).verdict == "holds"
