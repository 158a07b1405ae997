"""The options that walks draw, the phases of a walk, and shrinking, on a small replicated counter."""

import os
from dataclasses import dataclass

import pytest

from tests.checker.agreement import facts, mask_line_numbers
from zabcheck.checker import (
    ContractError,
    Model,
    Options,
    Simulation,
    UsageError,
    option,
    require,
    require_bound,
    simulate,
)
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.query import build_query
from zabcheck.checker.run import run_query
from zabcheck.checker.walks import walker
from zabcheck.checker.walks.shrinking import Shrinker


@dataclass(frozen=True)
class Scope:
    nodes: int = option(3, "number of nodes", minimum=1)
    writes: int = option(1, "number of writes")
    crashes: int = option(0, "number of crashes")
    needed: int = option(0, "running nodes that a write needs, if more than a majority", minor=True)


@dataclass
class State:
    scope: Scope
    down: frozenset = frozenset()
    written: int = 0


def draw_sizes(random):
    return {"nodes": random.randint(1, 7), "writes": random.randint(1, 9), "crashes": random.randint(0, 7)}


def has_majority(s):
    return 2 * len(s.down) < s.scope.nodes


def make_model(draw=draw_sizes):
    model = Model("counter", "A majority takes writes.", Scope)
    model.initial(State)
    if draw:
        model.varies(draw)

    @model.transition(over=lambda scope: range(scope.nodes), fault=True)
    def crash(s, node):
        require(len(s.down) < s.scope.crashes)
        s.down |= {node}

    @model.transition(requests=lambda scope: scope.writes)
    def write(s):
        require(
            s.written < s.scope.writes and has_majority(s) and s.scope.nodes - len(s.down) >= s.scope.needed
        )
        s.written += 1

    @model.recoverable(when=has_majority)
    def all_written(s):
        return s.written == s.scope.writes

    return model


def make_faulty_model():
    model = make_model()
    model.invariant(name="small")(lambda s: not (s.written >= 4 and 4 in s.down))
    return model


@pytest.mark.slow
def test_a_violation_needs_drawn_options_and_is_shrunk_with_them():
    result = simulate(make_faulty_model(), None, Simulation())
    assert sorted(step.name for step in result.counterexample.steps) == ["crash(4)", *["write()"] * 4]
    assert result.walks.options == result.chosen == {"nodes": 5, "writes": 4, "crashes": 1}
    assert result.scope == {**result.chosen, "needed": 0}


@pytest.mark.slow
def test_an_initial_state_can_be_the_violation():
    model = make_model()
    model.invariant(name="small")(lambda s: s.scope.nodes < 6)
    result = simulate(model, None, Simulation())
    assert (result.counterexample.steps, result.scope["nodes"]) == ((), 6)


@pytest.mark.slow
def test_the_failed_walk_can_be_repeated_alone():
    result = simulate(make_faulty_model(), None, Simulation(3))
    alone = simulate(make_faulty_model(), None, Simulation(3, 1, first=result.walks.failed))
    assert (alone.counterexample, alone.scope, result.walks.count > 1) == (
        result.counterexample,
        result.scope,
        True,
    )


def test_ctrl_c_during_shrinking_keeps_the_violation(monkeypatch):
    def stop(_shrinker):
        raise StopSearch

    monkeypatch.setattr(Shrinker, "_delete_steps", stop)
    assert simulate(make_faulty_model(), None, Simulation()).counterexample.property == "small"


@pytest.mark.parametrize("scope", [Scope(), {"writes": 5}])
def test_a_scope_that_is_passed_in_python_is_fixed(scope):
    result = simulate(make_faulty_model(), scope, Simulation(walks=50))
    assert (result.verdict, result.walks.drawn, result.transitions["crash"].fired) == ("incomplete", {}, 0)


def test_a_preset_is_fixed():
    preset = make_model().make_preset("preset", "A preset.", Scope)
    assert simulate(preset, None, Simulation(walks=8)).walks.drawn == {}


@pytest.mark.slow
def test_an_option_that_is_set_stays_fixed_even_at_its_default():
    result = run_query(build_query(make_faulty_model(), {"nodes": 3}), simulation=Simulation(walks=200))
    assert (result.verdict, [*result.walks.drawn]) == ("incomplete", ["writes", "crashes"])


def test_a_model_needs_no_function_that_draws():
    result = simulate(make_model(None), None, Simulation(walks=5))
    assert (result.walks.drawn, result.transitions["write"].fired) == ({}, 5)


def test_a_request_is_left_for_a_bare_quorum():
    """Only a write that comes after the third crash can be stuck."""
    result = simulate(make_model(), Scope(7, writes=9, crashes=7, needed=5), Simulation(walks=10))
    assert [step.transition for step in result.counterexample.steps] == ["crash"] * 3


def test_invalid_options_are_drawn_again():
    result = simulate(make_model(lambda random: {"nodes": random.randint(-3, 2)}), None, Simulation(walks=40))
    assert result.walks.drawn == {"nodes": (1, 2)}


@pytest.mark.parametrize(
    "draw",
    [lambda _: {"nodes": 0}, lambda _: {"node": 1}, lambda _: None, lambda _: 1 // 0, lambda: None],
    ids=["never valid", "unknown name", "no dict", "raises", "no parameter"],
)
def test_a_faulty_function_gets_an_error(golden, draw):
    with pytest.raises((ContractError, UsageError)) as raised:
        simulate(make_model(draw), None, Simulation())
    golden(mask_line_numbers(raised.value).rpartition("/")[2])


@pytest.mark.slow
def test_an_exception_names_the_walk_and_its_options():
    model = make_model()
    model.invariant(name="divides")(lambda s: 1 // (s.written - 7) < 9)
    with pytest.raises(ContractError, match=r"ZeroDivisionError.*\(in walk \d+, with --nodes") as raised:
        simulate(model, None, Simulation())
    assert [step.transition for step in raised.value.trace.run.steps] == ["write"] * 7


def test_a_walk_that_the_length_cuts_is_unconfirmed():
    result = simulate(make_model(), Scope(writes=9), Simulation(0, 3, 5))
    assert (result.verdict, result.walks.unconfirmed, result.walks.longest) == ("incomplete", (1, 2, 3), 5)
    assert "3 unconfirmed walks" in result.not_covered[0]


def test_the_default_length_cuts_no_walk():
    result = simulate(make_model(), Scope(writes=300), Simulation(0, 2))
    assert (Simulation().length, result.walks.longest, result.not_covered) == (100, 301, ())


def make_slow_model(kind, *, bound=None, goal=None):
    model = Model("slow", "Counts up.", Scope)
    model.initial(State)

    @model.transition()
    def count(s):
        require_bound(s.written != bound)
        s.written += 1

    getattr(model, kind)(name="ends")(lambda s: goal is not None and s.written >= goal)
    return model


@pytest.mark.parametrize("kind", ["recoverable", "eventually"])
@pytest.mark.parametrize(
    ("settings", "unconfirmed"),
    [({}, (1,)), ({"bound": 300}, (1,)), ({"goal": 10**6}, (1,)), ({"goal": 410}, ())],
    ids=["endless", "at a bound", "slow", "found by the search"],
)
def test_slow_recovery_is_no_violation(monkeypatch, kind, settings, unconfirmed):
    monkeypatch.setattr(walker, "MAX_FAIR_STEPS", 400)
    monkeypatch.setattr(walker, "STORM_STEPS", (1, 1))
    result = simulate(make_slow_model(kind, **settings), None, Simulation(walks=1))
    assert (result.verdict, result.walks.unconfirmed) == ("incomplete", unconfirmed)


def test_no_liveness_skips_the_fair_phase():
    scope = Scope(7, writes=9, crashes=7, needed=5)
    result = simulate(make_model(), scope, Simulation(walks=20), Options(liveness=False))
    assert (result.verdict, result.properties["all_written"].verdict) == ("incomplete", "not checked")


@pytest.mark.slow
@pytest.mark.parametrize("fails", [pytest.param(False, marks=pytest.mark.long), True])
def test_the_result_does_not_depend_on_the_workers(monkeypatch, fails):
    monkeypatch.setattr("zabcheck.checker.walks.engine.can_fork", lambda: True)
    model = make_model()
    model.invariant(name="rare")(lambda s: not fails or s.written < 8 or s.down != {6})
    one, three = (simulate(model, None, Simulation(walks=999), Options(workers=n)) for n in (1, 3))
    assert (facts(one), one.walks) == (facts(three), three.walks)
    assert (one.verdict == "violated", one.walks.count > 32) == (fails, True)


@pytest.mark.slow
def test_the_walks_of_a_worker_that_dies_are_taken_again(monkeypatch):
    monkeypatch.setattr("zabcheck.checker.walks.engine.can_fork", lambda: True)
    model, main = make_model(), os.getpid()
    model.invariant(name="survives")(lambda s: s.written < 9 or os.getpid() == main or os._exit(1))
    one, two = (simulate(model, None, Simulation(walks=200), Options(workers=n)) for n in (1, 2))
    assert (facts(one), one.walks.count) == (facts(two), 200)


@pytest.mark.slow
def test_a_goal_is_required_from_a_state_that_the_walk_has_left():
    model = make_slow_model("recoverable", goal=0)

    @model.transition(intervention=True)
    def reset(s):
        s.written = 0

    del model.transitions["count"]
    model.transition(name="count")(lambda s: setattr(s, "written", min(s.written + 1, 3)))
    model.recoverable(name="never", when=lambda s: s.written == 1)(lambda _: False)
    result = simulate(model, None, Simulation())
    assert (result.counterexample.property, len(result.counterexample.steps)) == ("never", 1)


@pytest.mark.slow
@pytest.mark.parametrize("liveness", [True, False])
def test_a_storm_ends_although_events_never_do(liveness):
    model = Model("switch", "An operator toggles a switch.", Scope)
    model.initial(State)
    model.transition(name="toggle", intervention=True, fair=False)(
        lambda s: setattr(s, "written", 1 - s.written)
    )
    model.recoverable(name="any")(lambda _: True)
    assert simulate(model, None, Simulation(walks=20), Options(liveness=liveness)).walks.longest < 200


def make_line(**last):
    """Return a model that counts to 5. ``last`` has the settings of the last step."""
    model = Model("line", "Counts to 5.", Scope)
    model.initial(State)

    @model.transition()
    def count(s):
        require(s.written < 4)
        s.written += 1

    @model.transition(**last)
    def finish(s):
        require(s.written == 4)
        s.written = 5

    return model


@pytest.mark.parametrize("seed", range(3))
def test_a_trigger_in_the_middle_of_a_short_run_is_seen(seed):
    model = make_line()
    model.eventually(name="answered", when=lambda s: s.written == 2)(lambda _: False)
    assert simulate(model, None, Simulation(seed, 100)).verdict == "violated"


@pytest.mark.parametrize("last", [{"intervention": True}, {"fair": False}, {"fault": True}], ids=str)
def test_a_goal_must_not_depend_on_a_step_that_may_never_happen(last):
    model = make_line(**last)
    model.eventually(name="ends")(lambda s: s.written == 5)
    assert simulate(model, None, Simulation(walks=20)).verdict == "violated"


def test_a_fault_can_follow_the_last_request():
    model = make_model()
    model.step_property(name="quiet")(lambda before, after: not before.written or before.down == after.down)
    assert simulate(model, Scope(crashes=1), Simulation(walks=100)).counterexample.property == "quiet"


def test_a_selected_property_keeps_the_options_that_it_needs():
    model = make_model(lambda _: {"writes": 0})
    model.invariant(name="unwritten", needs={"writes": 1})(lambda s: not s.written)
    assert simulate(model, None, Simulation(walks=20), Options(("unwritten",))).verdict == "violated"
    unselected = simulate(model, None, Simulation(walks=20))
    assert unselected.properties["unwritten"].verdict == "not checked"
    assert "no walk drew the options" in unselected.remarks[0]
