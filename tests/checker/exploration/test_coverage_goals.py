"""A property whose coverage goal is unreached is reported as vacuous, and selecting it widens the unset bounds."""

from dataclasses import dataclass

import pytest

from tests.checker.agreement import agree, mask_line_numbers
from zabcheck.checker import (
    ContractError,
    Model,
    Options,
    UsageError,
    check,
    option,
    override_default,
    require,
)


@dataclass(frozen=True)
class Scope:
    limit: int = option(2, "the highest count")
    step: int = option(1, "the increment", minor=True)


@dataclass
class State:
    scope: Scope
    count: int = 0


def make_counter(*, wraps=False, goal="overflows"):
    model = Model("counter", "a counter that saturates at 3", Scope)
    model.initial(State)

    @model.transition()
    def increment(state):
        require(state.count + state.scope.step <= state.scope.limit)
        state.count += state.scope.step

    model.invariant(name="saturates", exercised_by=goal)(lambda state: state.count <= 3 or not wraps)
    model.invariant(name="positive")(lambda state: state.count >= 0)
    model.goal(name="overflows", reached_with={"limit": 4})(lambda state: state.count == 4)
    model.final(lambda state: state.count + state.scope.step > state.scope.limit)
    return model


def test_a_default_check_keeps_its_bounds_and_marks_the_property(golden):
    result = agree(make_counter(wraps=True), {})
    outcome = result.properties["saturates"]
    assert (result.verdict, result.bounds, result.vacuous) == ("incomplete", {"limit": 2}, ("saturates",))
    assert (outcome.vacuous, outcome.coverage_goal.unmet) == (True, {"limit": 4})
    golden("\n".join(result.remarks))
    assert not result.properties["positive"].vacuous


def test_selecting_the_property_widens_unset_bounds():
    result = agree(make_counter(wraps=True), {}, properties=("saturates",))
    assert (result.verdict, result.scope["limit"]) == ("violated", 4)


def test_an_exercised_property_is_not_vacuous():
    result = agree(make_counter(), {"limit": 5}, properties=("saturates",))
    assert (result.verdict, result.scope["limit"], result.vacuous) == ("holds", 5, ())
    assert list(result.properties) == ["saturates"]
    assert result.properties["saturates"].coverage_goal.reached


@pytest.mark.parametrize("properties", [(), ("saturates",)])
@pytest.mark.parametrize("bounds", [{"limit": 3}, {"limit": 4, "step": 3}])
def test_limiting_bounds_of_the_caller_give_no_pass(bounds, properties):
    result = agree(make_counter(wraps=True), bounds, properties=properties)
    assert (result.verdict, result.vacuous, result.bounds) == ("incomplete", ("saturates",), bounds)


def test_another_selected_property_widens_nothing():
    assert check(make_counter(), {}, Options(properties=("positive",))).scope["limit"] == 2


@pytest.mark.parametrize("goal", ["positive", "missing"])
@pytest.mark.parametrize("properties", [(), ("saturates",)])
def test_the_coverage_goal_must_be_a_goal(golden, goal, properties):
    with pytest.raises(ContractError) as raised:
        check(make_counter(goal=goal), {}, Options(properties=properties))
    golden(mask_line_numbers(raised.value))


def test_a_preset_has_its_own_defaults_and_properties():
    @dataclass(frozen=True)
    class Wide(Scope):
        limit: int = override_default(Scope, "limit", 6)

    model = make_counter()
    preset = model.make_preset("wide", "a wider counter", Wide)
    preset.invariant(name="small")(lambda state: state.count < 6)
    assert check(preset).counterexample.property == "small"
    assert check(model, {"limit": 6}).verdict == "holds"


@pytest.mark.parametrize("properties", [(), ("bounded",)])
def test_a_mistyped_option_of_a_coverage_goal_is_named(golden, properties):
    model = make_counter()
    model.invariant(name="bounded", exercised_by="moves")(lambda state: state.count < 9)
    model.goal(name="moves", reached_with={"limt": 1})(lambda state: state.count > 0)
    with pytest.raises(UsageError) as raised:
        check(model, {}, Options(properties=properties))
    golden(raised.value)
