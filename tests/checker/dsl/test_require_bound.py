"""A run that exhausts a bound is no liveness violation, and every other violation is still found."""

from dataclasses import dataclass

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.checker.agreement import agree, verdicts
from zabcheck.checker import Cell, Model, Options, check, choose, option, require, require_bound
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.model import shipped

NODES = 6


@dataclass(frozen=True)
class Scope:
    retries: int = option(2, "the number of retries")


@dataclass
class State:
    scope: Scope
    node: Cell
    retries: int = 0


def is_even(node):
    return node % 2 == 0


def make_graph_model(edges, goals, *, explicit):
    """Build a walk on a graph whose edges are plain, bounded or faults.

    The ``explicit`` form is the oracle: it uses ordinary guards, and adds the states at a bound to the goal.
    """
    model = Model("walk", "a walk on a graph", Scope)
    model.initial(lambda scope: State(scope, Cell(0)))
    guard = require if explicit else require_bound

    def follow(state, source, kinds):
        require(state.node.view(is_even) == is_even(source))  # covers reads through a view
        require(state.node.value == source)
        target, kind = choose([(to, kind) for start, to, kind in edges if start == source and kind in kinds])
        if kind != "plain":
            guard(state.retries < state.scope.retries)
            state.retries += 1
        state.node.value = target

    @model.transition(over=lambda _: range(NODES))
    def step(state, source):
        follow(state, source, ("plain", "bounded"))

    @model.transition(over=lambda _: range(NODES), fault=True)
    def fail(state, source):
        follow(state, source, ("fault",))

    def is_goal(state):
        node = state.node.value
        has_bounded_edge = any(start == node and kind == "bounded" for start, _, kind in edges)
        return node in goals or (explicit and has_bounded_edge and state.retries == state.scope.retries)

    model.recoverable(name="can")(is_goal)
    model.eventually(name="will")(is_goal)
    return model


NODE = st.integers(0, NODES - 1)


@settings(max_examples=60)
@given(
    st.lists(st.tuples(NODE, NODE, st.sampled_from(["plain", "bounded", "fault"])), min_size=5, max_size=14),
    st.frozensets(NODE, max_size=2),
)
def test_states_at_a_bound_count_as_goals(edges, goals):
    result = agree(make_graph_model(edges, goals, explicit=False), Scope(), configurations=((1, "exact"),))
    oracle = check(make_graph_model(edges, goals, explicit=True), engine="interpreted")
    assert verdicts(result) == verdicts(oracle)
    assert result.distinct_states == oracle.distinct_states


RETRY_LOOP = [(0, 1, "plain"), (1, 0, "bounded"), (0, 2, "plain")]


def test_pass_reports_that_runs_were_exempt(golden):
    result = agree(make_graph_model(RETRY_LOOP, {2}, explicit=False), Scope())
    assert result.verdict == "holds"
    golden("\n".join(result.remarks))


def test_a_dead_end_is_found_beside_an_exhausted_bound():
    result = agree(make_graph_model([*RETRY_LOOP, (1, 3, "plain")], {2}, explicit=False), Scope())
    assert verdicts(result) == {"can": "violated", "will": "violated"}


def test_a_stored_run_that_ends_at_a_bound_is_no_counterexample():
    dead_end = make_graph_model([(0, 1, "plain")], {2}, explicit=False)
    trace = check(dead_end, Scope(retries=0), Options(properties=("will",))).counterexample
    bounded = make_graph_model([(0, 1, "plain"), (1, 2, "bounded")], {2}, explicit=False)
    assert replay_trace(dead_end, Scope(retries=0), trace).result.trace is not None
    assert replay_trace(bounded, Scope(retries=0), trace).result.trace is None


@pytest.mark.parametrize(
    "bounds",
    [{"epochs": 2, "election": "coarse"}, {"rounds": 1}, {"epochs": 2}],
    ids=["epochs in a coarse election", "rounds", "epochs in discovery"],
)
def test_zookeeper_recovers_unless_a_bound_prevents_it(tmp_path, monkeypatch, bounds, golden):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    scope = {"servers": 2, "transactions": 0, **bounds}
    for _ in ("computed tables", "cached tables"):
        result = check(shipped("failover"), scope, Options(properties=("Recovery", "RecoversEventually")))
        assert result.verdict == "holds"
        golden("\n".join(result.remarks))
        assert result.vacuous == ("Recovery", "RecoversEventually")  # no second election can finish


def test_liveness_that_a_limit_leaves_undecided_is_not_called_vacuous():
    def stop_after_the_search(progress):
        if progress.phase == "building the liveness graph":
            raise StopSearch

    model = make_graph_model(RETRY_LOOP, {2}, explicit=False)
    result = check(model, options=Options(on_progress=stop_after_the_search))
    assert (result.verdict, result.remarks) == ("incomplete", ())


COARSE = {"election": "coarse", "discovery": "coarse", "start": "cold"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "bounds",
    [
        {"rounds": 1},
        {"rounds": 2},
        {"rounds": 3},
        {"crashes": 0, "timeouts": 1},
        {"crashes": 0, "partitions": 1},
        {"absent": 1, "rounds": 3},
        {"servers": 2, "resets": 1, "epochs": 2},
        {"servers": 2, "transactions": 2, "counter": 1},
        COARSE | {"epochs": 1},
        COARSE | {"epochs": 3, "crashes": 2},
        COARSE | {"epochs": 3, "observers": 1},
    ],
    ids=str,
)
def test_no_bound_causes_a_false_alarm(bounds):
    liveness = ("Recovery", "Progress", "CatchUp", "ElectionTerminates", "Join", "RecoversEventually")
    result = check(
        shipped("failover"), {"transactions": 0, **bounds}, Options(properties=liveness, workers=2)
    )
    assert result.verdict == "holds"
