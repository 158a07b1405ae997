"""A schedule gives the search's answer on every kind of property, and a model's options keep their meaning."""

from dataclasses import dataclass, make_dataclass

import pytest

from tests.model import votes
from zabcheck.checker import Model, UsageError, choose, option, require, state_machine

FAILED = pytest.fail.Exception
DECIDED = (*["vote()"] * 4, "decide()")


@dataclass(frozen=True)
class Scope:
    delivers: int = option(0, "1 lets the message arrive")


@dataclass
class State:
    scope: Scope
    up: bool = False
    delivered: bool = False


link = Model("link", "A flickering link", Scope)
link.initial(State)


@link.transition()
def flicker(s):
    s.up = not s.up


@link.transition()
def deliver(s):
    require(s.scope.delivers)
    s.delivered = True


link.eventually(name="arrives")(lambda s: s.delivered)
link.eventually(name="opted", opt_in=True)(lambda s: s.delivered)
link.recoverable(name="can_arrive")(lambda s: s.delivered)
link.leads_to(lambda s: s.up, lambda s: s.delivered, name="follows")
link.goal(name="arrived")(lambda s: s.delivered)


@pytest.mark.slow
@pytest.mark.parametrize("steps", [(), ("flicker()", "flicker()"), ("flicker()", "deliver()")])
@pytest.mark.parametrize("name", link.properties)
@pytest.mark.parametrize("delivers", [0, 1])
def test_liveness_and_goals_get_the_verdict_of_the_search(zabcheck, delivers, name, steps):
    schedule = zabcheck(link, delivers=delivers).along(*steps)
    true, false = (schedule.keeps, schedule.violates) if delivers else (schedule.violates, schedule.keeps)
    true(name)
    with pytest.raises(FAILED, match=r"^expected [^,]*; actual"):
        false(name)


@pytest.mark.parametrize("options", [{"max_depth": 1}, {"no_liveness": True}])
@pytest.mark.parametrize("claim", ["keeps", "violates"])
def test_undecided_liveness_fails(zabcheck, claim, options):
    with pytest.raises(FAILED, match=r"inconclusive|cannot be checked"):
        getattr(zabcheck(link, delivers=1, **options).along("flicker()"), claim)("arrives")


def test_a_schedule_that_reaches_a_goal_needs_no_search(zabcheck):
    zabcheck(link, delivers=1, max_depth=1).along("deliver()").keeps("arrived")


@pytest.mark.parametrize("name", ["unanimous", "audited"])
def test_a_schedule_selects_its_property_and_the_options_that_it_needs(zabcheck, name):
    zabcheck(votes).along(*DECIDED).violates(name)
    zabcheck(votes).along(*DECIDED[:-1]).keeps(name)
    with pytest.raises(FAILED, match=f"after step 5, {name} is false"):
        zabcheck(votes).along(*DECIDED).keeps(name)


def test_a_schedule_does_not_change_an_option_that_is_set(zabcheck):
    with pytest.raises(FAILED, match="needs --audit 1, but --audit 0 was given"):
        zabcheck(votes, audit=0).along(*DECIDED).keeps("audited")


@pytest.mark.parametrize("name", ["quorum", "recording", "store", "variant", "engine", "evidence"])
def test_a_model_may_name_an_option_like_one_of_zabcheck(zabcheck, name):
    scope = make_dataclass("Scope", [(name, int, option(4, "a bound")), ("delivers", int, 1)], frozen=True)
    assert zabcheck(link.make_preset("named", "", scope), **{name: 5}).holds().scope == {name: 5}


@pytest.mark.parametrize("name", ["arrives", "arrived"])
def test_a_state_machine_refuses_a_property_that_it_cannot_decide(name):
    with pytest.raises(UsageError, match=f"one run cannot decide {name}"):
        state_machine(link, properties=[name])


@dataclass
class Counter:
    n: int = 0


dice = Model("dice", "Adds one of several numbers", Scope)
dice.initial(lambda scope: Counter())
dice.invariant(name="not_five")(lambda s: s.n != 5)
is_low = dice.assertion("is_low", "only a low sum is reset")


@dice.transition()
def add(s):
    amount = choose((0, 1, 2, 3))
    require(amount and s.n < 4)
    s.n += amount


@dice.transition()
def reset(s):
    is_low.check(s.n < 3)
    require(s.n < 3)
    s.n = 0


def test_a_step_without_a_suffix_stands_for_all_outcomes(zabcheck):
    check = zabcheck(dice)
    check.along("add()").keeps("not_five")
    check.along("add() #1", "add()").keeps("not_five")
    check.along("add()", "add()").violates("not_five")
    for steps in (("add()", "add()"), ("add()", "add() #2"), ("add() #3", "add()")):
        with pytest.raises(FAILED, match="after step 2, not_five is false"):
            check.along(*steps).keeps("not_five")


@pytest.mark.parametrize(
    "steps",
    [("add() #3", "add() #3", "add() #1"), ("add() #3", "add() #0"), ()],
    ids=["disabled step", "disabled outcome", "no step"],
)
def test_a_search_decides_if_the_schedule_does_not_run(zabcheck, steps):
    with pytest.raises(FAILED, match=r"actual: .* violates not_five"):
        zabcheck(dice).along(*steps).keeps("not_five")


@pytest.mark.parametrize("steps", [("add() #3", "reset()"), ("add()", "reset()"), ("add() #1",)])
def test_a_search_decides_an_assertion_that_is_discarded_or_not_evaluated(zabcheck, steps):
    zabcheck(dice).along("add() #2", "reset()").keeps("is_low")
    with pytest.raises(FAILED, match=r"inconclusive: .*the assertion is_low fails in reset"):
        zabcheck(dice).along(*steps).keeps("is_low")
