"""A search passes only if it tested something and left no doubt, and each remedy settles its doubt."""

from dataclasses import dataclass, field

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.checker import (
    Id,
    Limits,
    Model,
    Options,
    Simulation,
    check,
    option,
    require,
    require_bound,
    simulate,
)
from zabcheck.checker.diagnostics import StopCause
from zabcheck.checker.exploration.query import build_query, exercise_guarantees
from zabcheck.checks.search import prepare_query
from zabcheck.model import shipped

ENGINES = ["interpreted", pytest.param("native", marks=needs_core)]


@dataclass(frozen=True)
class Scope:
    top: int = option(3, "the highest value")


@dataclass
class Box:
    value: int = 0


@dataclass
class State:
    scope: Scope
    n: int = 0
    side: int = 0
    failed: bool = False
    one: Box = field(default_factory=Box)
    other: Box = field(default_factory=Box)


@dataclass
class Flags:
    raised: dict


def build(*parts):
    model = Model("counter", "a counter", Scope)
    model.initial(State)
    for part in parts:
        part(model)
    return model


def cycles(model):
    @model.transition()
    def turn(s):
        s.n = (s.n + 1) % s.scope.top


def stops(model):
    @model.transition()
    def count(s):
        require(s.n < s.scope.top)
        s.n += 1


def is_bounded(model):
    @model.transition()
    def count(s):
        require(not s.side)
        require_bound(s.n < s.scope.top)
        s.n += 1


def strays(model):
    @model.transition()
    def stray(s):
        require(s.n == 2 and not s.side)
        s.side = 1


def never_fails(model):
    @model.transition()
    def fail(s):
        require(s.n < 0)
        s.failed = True


def shares(model):
    @model.transition()
    def share(s):
        s.other = s.one
        s.other.value = 1 - s.other.value


def asserts_early(model):
    is_low = model.assertion("IsLow", "Only a low value is handled.")

    @model.transition()
    def handle(s):
        is_low.check(s.n < 2)
        require(s.n < 2)


def in_range(model):
    model.invariant(name="InRange")(lambda s: s.n <= s.scope.top)


def has_flag(model):
    model.invariant(name="NoFailure")(lambda s: not s.failed)


def ends(predicate):
    return lambda model: model.final(predicate)


def goal(value):
    return lambda model: model.goal(name="Hit")(lambda s: s.n == value)


def opt_in(model):
    model.invariant(name="Optional", opt_in=True)(lambda s: s.n >= 0)


DOUBTS = {
    "no property": ((cycles,), StopCause.NOTHING_CHECKED),
    "only an unreached goal": ((cycles, goal(9)), StopCause.NOTHING_CHECKED),
    "only an unselected property": ((cycles, opt_in), StopCause.NOTHING_CHECKED),
    "only a final that is always true": ((stops, ends(lambda s: True)), StopCause.NOTHING_CHECKED),
    "only a final over a constant field": ((stops, ends(lambda s: not s.failed)), StopCause.NOTHING_CHECKED),
    "a flag beside a dead step": ((cycles, never_fails, has_flag, in_range), StopCause.VACUOUS),
    "an end": ((stops, in_range), StopCause.UNDECLARED_END),
    "an end beside a bound": ((is_bounded, strays, in_range), StopCause.UNDECLARED_END),
    "an assertion before a guard": ((cycles, asserts_early), StopCause.DISCARDED_ASSERTION),
    "a shared object": ((cycles, shares, in_range), StopCause.SHARED_OBJECT),
}
PASSES = {
    "an invariant": (cycles, in_range),
    "a reached goal": (cycles, goal(2)),
    "an unset flag": (cycles, has_flag),
    "a declared end": (stops, in_range, ends(lambda s: True)),
    "only a final that can be false": (stops, ends(lambda s: s.n == s.scope.top)),
    "only a final that forbids all ends": (cycles, ends(lambda s: False)),
    "an end at a bound": (is_bounded, in_range),
}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("name", DOUBTS)
def test_a_doubt_prevents_the_pass(name, engine):
    parts, cause = DOUBTS[name]
    result = check(build(*parts), engine=engine)
    assert (result.verdict, bool(result)) == ("incomplete", False)
    assert [doubt.cause for doubt in result.doubts] == [cause]
    assert result.remedy


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("name", PASSES)
def test_a_tested_model_passes(name, engine):
    result = check(build(*PASSES[name]), engine=engine)
    assert (result.verdict, bool(result), result.remedy) == ("holds", True, "")


@pytest.mark.parametrize("name", [*DOUBTS, *PASSES])
def test_walks_apply_the_same_rule(name):
    parts, cause = DOUBTS.get(name) or (PASSES[name], StopCause.WALKS_FINISHED)
    result = simulate(build(*parts), None, Simulation(seed=1, walks=8))
    assert result.stop_reason.cause is cause
    assert result.has_finished_walks == (name in PASSES)


@pytest.mark.parametrize("name", DOUBTS)
def test_a_violation_stays_a_violation(name):
    model = build(*DOUBTS[name][0])
    model.invariant(name="Low")(lambda s: s.n < 2)
    result = check(model)
    assert (result.verdict, bool(result), bool(result.properties["Low"])) == ("violated", False, False)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_violation_beyond_an_undeclared_end_is_found(engine):
    model = build(is_bounded, strays)
    model.invariant(name="Low")(lambda s: s.n < 8)
    assert check(model, {"top": 9}, engine=engine).counterexample.property == "Low"


@pytest.mark.parametrize("engine", ENGINES)
def test_the_trace_leads_to_the_end_that_no_bound_explains(engine):
    result = check(build(is_bounded, strays, in_range), {"top": 9}, engine=engine)
    assert [step.transition for step in result.trace.steps] == ["count", "count", "stray"]
    assert result.counterexample is None


def test_a_search_that_takes_no_step_is_no_pass():
    model = Model("idle", "two initial states", Scope)
    model.initial(lambda scope: [State(scope, 0), State(scope, 1)])
    for part in (never_fails, in_range, ends(lambda s: True)):
        part(model)
    assert (check(model).verdict, check(model).reason) == ("incomplete", "no transition ever fired")


def test_only_a_search_for_goals_ignores_ends():
    model = build(stops, in_range, goal(3))
    assert check(model, options=Options(properties=("Hit",)))
    assert (
        check(model, options=Options(properties=("InRange",))).stop_reason.cause is StopCause.UNDECLARED_END
    )


def test_all_doubts_are_listed_at_once():
    result = check(build(stops, never_fails, has_flag))
    assert [doubt.cause for doubt in result.doubts] == [StopCause.VACUOUS, StopCause.UNDECLARED_END]
    assert "model.final" in dict(result.caveats)["Undecided"]
    assert not result.properties["NoFailure"]


def test_a_property_that_is_in_doubt_is_false():
    result = check(build(cycles, asserts_early, in_range))
    assert (bool(result.properties["IsLow"]), bool(result.properties["InRange"])) == (False, True)
    assert not check(build(cycles, shares, in_range)).properties["InRange"]


def test_disabled_liveness_is_settled_by_enabling_it():
    model = build(cycles)
    model.eventually(name="Returns")(lambda s: s.n == 0)
    assert check(model, options=Options(liveness=False)).remedy == "omit --no-liveness"
    assert check(model)


def test_a_limit_is_the_reason_for_an_unfinished_search():
    result = check(build(stops), options=Options(limits=Limits(depth=2)))
    assert (result.stop_reason.cause, result.doubts) == (StopCause.DEPTH_LIMIT, ())


@pytest.mark.slow
@needs_core
def test_a_resumed_search_finds_an_end_that_lies_before_its_checkpoint(tmp_path):
    model, path = build(is_bounded, strays, in_range), tmp_path / "search"
    stopped = check(model, {"top": 9}, Options(limits=Limits(depth=7), checkpoint=path))
    assert (stopped.stop_reason.cause, stopped.terminal_states) == (StopCause.DEPTH_LIMIT, 1)
    assert check(model, {"top": 9}, Options(resume=path)).stop_reason.cause is StopCause.UNDECLARED_END


@needs_core
def test_ends_are_found_although_the_bounds_are_not_symmetric():
    first, second = Id("a"), Id("b")
    model = Model("pair", "two flags", Scope)
    model.identities(lambda scope: (first, second))
    model.initial(lambda scope: Flags({first: False, second: False}))
    model.invariant(name="AtMostOne")(lambda s: sum(s.raised.values()) <= 1)

    @model.transition(over=lambda scope: (first, second))
    def lift(s, me):
        require(not s.raised[me])
        (require_bound if me == first else require)(not any(s.raised.values()))
        s.raised[me] = True

    assert check(model, options=Options(symmetry=True)).stop_reason.cause is StopCause.UNDECLARED_END


def test_the_remedy_for_a_vacuous_guarantee_names_its_bounds():
    result = zabcheck.check("zookeeper", {"release": "fixed", "crashes": 0, "transactions": 0})
    assert (result.verdict, result.vacuous) == ("incomplete", ("P1s", "P2"))
    assert result.remedy.startswith("use --transactions 1 --crashes 1,")


def test_a_property_that_is_added_to_a_shipped_model_is_important():
    zab = shipped("zab")
    model = zab.make_preset("extended", "zab with one more invariant", zab.scope)
    model.invariant(name="Added", over=lambda scope: ())(lambda s, member: False)
    assert check(model, {"servers": 2, "epochs": 1, "ghosts": 0}).vacuous == ("Added",)


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, (2, 3)),
        ({"timeouts": 3}, (3, 3)),
        ({"epochs": 2}, (1, 2)),
        ({"servers": 2}, (1, 2)),
        ({"ghosts": 0}, (1, 2)),
    ],
)
def test_unset_bounds_are_raised_only_if_that_exercises_a_guarantee(given, expected):
    scope = exercise_guarantees(build_query(shipped("zab"), given)).scope
    assert (scope.timeouts, scope.epochs) == expected


def test_the_servers_of_a_configuration_are_not_raised(tmp_path):
    config = tmp_path / "zoo.cfg"
    config.write_text("server.1=a:2888:3888\nserver.2=b:2888:3888\n")
    assert prepare_query(shipped("failover"), {"quorum": config}).scope.servers == 2


@needs_core
@pytest.mark.slow
def test_plain_zab_tests_both_guarantees():
    result = zabcheck.check("zab")
    assert result
    assert result.properties["CommittedSurvives"]
    assert result.properties["UncommittedDiscarded"]
