"""Both engines report a violation of the modelling rules with its cause, source line and remedy."""

from __future__ import annotations

import inspect
import itertools
import random
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import ENGINES, mask_line_numbers, native, needs_core
from zabcheck.checker import (
    Channel,
    ContractError,
    DictOf,
    Limits,
    Model,
    Options,
    SetOf,
    UsageError,
    check,
    choose,
    option,
    require,
)
from zabcheck.checker.dsl.primitives import Cell

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(frozen=True)
class Scope:
    most: int = option(3, "how far to count")


@dataclass
class Part:
    x: int = 0


@dataclass
class State:
    n: int = 0
    value: Any = 0
    part: Part = field(default_factory=Part)
    parts: dict[Any, Part] = field(default_factory=lambda: {1: Part(), 2: Part()})
    votes: dict[int, int] = field(default_factory=lambda: {1: 0, 2: 0})
    cell: Cell[Any] = field(default_factory=lambda: Cell(0))
    channel: Channel[Any] = field(default_factory=Channel)
    said: SetOf[Any] = field(default_factory=SetOf)


class Opaque:
    """Compared by identity."""


class Unhashable:
    __hash__ = None  # type: ignore[assignment]


@dataclass(frozen=True, eq=False)
class Anonymous:
    n: int = 0


def to_list(value: Any) -> list[Any]:
    return [value]


def to_opaque(value: Any) -> Opaque:
    return Opaque()


def raise_lookup_error() -> None:
    raise LookupError("somewhere below")


BROKEN: dict[str, tuple[Any, str]] = {}


def breaks(fragment: str = "") -> Callable[[Any], Any]:
    """Register a function that adds an error to a model, on the line that is marked ``# here``.

    The message is compared with a golden file. If it differs between the engines, pass a ``fragment`` instead.
    """

    def register(function: Any) -> Any:
        BROKEN[function.__name__] = (function, fragment)
        return function

    return register


# -- values --


@breaks()
def mutable_value(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = [s.n]  # here


@breaks()
def mutable_value_inside(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = ((1, {2}),)  # here


@breaks()
def record_as_value(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = (Part(),)  # here


@breaks()
def unhashable_value(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = Unhashable()  # here


@breaks()
def value_with_an_identity(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = Opaque()  # here


@breaks()
def frozen_dataclass_without_equality(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = Anonymous()  # here


@breaks()
def float_equal_to_a_whole_number(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = 1
        s.value = 1.0  # here


@breaks()
def mutable_member_of_a_dict(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.votes[1] = []  # type: ignore[assignment]  # here


@breaks()
def mutable_message(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.channel.send([s.n])  # here


@breaks()
def member_with_an_identity(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.said.add(Opaque())  # here


@breaks("list")
def membership_of_something_mutable(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        require([1] in s.said)  # here


@breaks()
def mutable_result_of_an_operation(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.cell.apply(to_list)  # here, or at the operation


@breaks()
def operation_whose_result_is_read_at_once(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.cell.apply(to_opaque)  # here, or at the operation
        require(s.cell.value)


@breaks()
def mutable_result_of_a_view(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        require(s.cell.view(to_list))  # there


@breaks()
def view_that_is_not_written_in_python(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        require(s.channel.view(sorted))  # there


# -- hidden state --


@breaks()
def attribute_that_is_not_declared(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.secret = 1  # type: ignore[attr-defined]  # here


@breaks()
def attribute_of_a_record_that_is_not_declared(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.parts[1].secret = 1  # type: ignore[attr-defined]  # here


@breaks()
def misspelt_attribute_that_is_written(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.valeu = 1  # type: ignore[attr-defined]  # here


@breaks()
def misspelt_attribute_that_is_read(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.n = s.valeu  # type: ignore[attr-defined]  # here


@breaks()
def attribute_of_a_cell(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.channel.secret = 1  # type: ignore[attr-defined]  # here


@breaks()
def attribute_of_a_dict(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.votes.secret = 1  # type: ignore[attr-defined]  # here


@breaks()
def another_record_in_its_place(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.part = Scope()  # type: ignore[assignment]  # here


@breaks()
def new_key_of_a_dict_of_fields(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.votes[3] = 1  # here


@breaks()
def new_key_of_a_dict_of_records(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.parts[3] = Part()  # here


@breaks()
def deleted_key(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        del s.parts[1]  # here


# -- exceptions --


@breaks()
def transition_that_raises(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        s.value = 1 // s.n  # here


@breaks()
def transition_that_raises_in_a_helper(model: Model[Scope]) -> None:
    @model.transition()
    def step(s: State) -> None:
        raise_lookup_error()  # there


@breaks()
def transition_without_end(model: Model[Scope]) -> None:
    @model.transition()  # here
    def step(s: State) -> None:
        step(s)


@breaks()
def invariant_that_raises(model: Model[Scope]) -> None:
    add_counter(model)

    @model.invariant()
    def claim(s: State) -> bool:
        return s.votes[s.n] == 0 if s.n else True  # here


@breaks()
def invariant_that_forgets_to_return(model: Model[Scope]) -> None:
    add_counter(model)

    @model.invariant()  # here
    def claim(s: State) -> None:
        s.n >= 0  # noqa: B015


@breaks()
def goal_that_chooses(model: Model[Scope]) -> None:
    add_counter(model)

    @model.goal()
    def aim(s: State) -> bool:
        return choose((True, False))  # here


@breaks()
def final_predicate_that_raises(model: Model[Scope]) -> None:
    add_counter(model)

    @model.final
    def end(s: State) -> bool:
        return s.no_such_thing  # type: ignore[attr-defined, no-any-return]  # here


@breaks()
def step_property_that_raises(model: Model[Scope]) -> None:
    add_counter(model)

    @model.step_property()
    def change(before: State, after: State) -> bool:
        return after.n // before.n > 0  # here


@breaks()
def initial_state_that_raises(model: Model[Scope]) -> None:
    add_counter(model)

    @model.initial
    def initial(scope: Scope) -> State:
        return State(1 // 0)  # here


@breaks()
def domain_that_raises(model: Model[Scope]) -> None:
    @model.transition(over=lambda scope: range(1 // 0))  # here
    def step(s: State, i: int) -> None: ...


@breaks()
def opt_in_that_raises(model: Model[Scope]) -> None:
    add_counter(model)

    @model.invariant(opt_in=lambda scope: scope.missing)  # here
    def is_small(s: State) -> bool:
        return s.n < 9


@breaks()
def transition_with_another_number_of_parameters(model: Model[Scope]) -> None:
    @model.transition(over=lambda scope: range(3))  # here
    def step(s: State) -> None: ...


# -- return values and writes in properties --


@breaks()
def transition_that_answers(model: Model[Scope]) -> None:
    @model.transition()  # here
    def step(s: State) -> bool:
        return s.n > 0


@breaks()
def invariant_that_writes(model: Model[Scope]) -> None:
    add_counter(model)

    @model.invariant()
    def claim(s: State) -> bool:
        s.n = 0  # here
        return True


@breaks()
def invariant_that_writes_to_a_dict(model: Model[Scope]) -> None:
    add_counter(model)

    @model.invariant()
    def claim(s: State) -> bool:
        s.votes[1] = 1  # here
        return True


@breaks()
def goal_that_sends(model: Model[Scope]) -> None:
    add_counter(model)

    @model.goal()
    def aim(s: State) -> bool:
        s.channel.send(1)  # here
        return True


@breaks()
def step_property_that_writes_before(model: Model[Scope]) -> None:
    add_counter(model)

    @model.step_property()
    def change(before: State, after: State) -> bool:
        before.n = 1  # here
        return True


@breaks()
def step_property_that_writes_after(model: Model[Scope]) -> None:
    add_counter(model)

    @model.step_property()
    def change(before: State, after: State) -> bool:
        after.part.x = 1  # here
        return True


def add_counter(model: Model[Scope]) -> None:
    """Add a valid transition."""

    @model.transition()
    def step(s: State) -> None:
        require(s.n < 3)
        s.n += 1


def make_model(add_error: Any) -> Model[Scope]:
    base = Model("broken", "a model with a fault", Scope)
    base.initial(lambda scope: State())
    model = base.make_preset(base.name, base.sentence, Scope)  # a preset may declare its own initial states
    add_error(model)
    return model


def expect_contract_error(model: Model[Any], engine: str) -> ContractError:
    with pytest.raises(ContractError) as raised:
        check(model, Scope(), Options(cache=False, limits=Limits(states=100)), engine=engine)
    error = raised.value
    assert str(error).startswith(f"{error.where}: ")
    assert str(error).endswith(f"({error.remedy})")
    assert "\n" not in str(error)
    assert error.remedy
    return error


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("fault", BROKEN)
def test_error_has_message_line_and_remedy(golden: Any, fault: str, engine: str) -> None:
    add_error, fragment = BROKEN[fault]
    error = expect_contract_error(make_model(add_error), engine)
    if fragment:
        assert fragment in str(error)
    else:
        golden(str(error).removeprefix(f"{error.where}: "))
    lines, first = inspect.getsourcelines(add_error)
    marked = {number for number, line in enumerate(lines, first) if "# here" in line}
    if any("or at the operation" in line for line in lines):
        marked |= {inspect.getsourcelines(operation)[1] for operation in (to_list, to_opaque)}
    if marked:
        assert error.where in {f"{__file__}:{number}" for number in marked}


def test_exception_in_a_helper_is_located_in_the_helper() -> None:
    error = expect_contract_error(make_model(transition_that_raises_in_a_helper), "interpreted")
    assert error.where == f"{__file__}:{inspect.getsourcelines(raise_lookup_error)[1] + 1}"


@pytest.mark.parametrize("engine", ENGINES)
def test_invalid_projection_is_located_at_its_definition(engine: str) -> None:
    error = expect_contract_error(make_model(mutable_result_of_a_view), engine)
    assert error.where == f"{__file__}:{inspect.getsourcelines(to_list)[1]}"


# -- initial states --

INITIAL: dict[str, Any] = {
    "none at all": (),
    "a frozen record": Scope(),
    "a dict": {"n": 1},
    "a mutable value": State(value=[]),
    "an unhashable value": State(value=Unhashable()),
    "a value with an identity": State(value=(Opaque(),)),
    "a mutable value in a cell": State(cell=Cell({})),
    "a mutable value in the second": [State(), State(value={1})],
    "other keys": [State(), State(votes={1: 0, 3: 0})],
    "fewer keys": [State(), State(parts={1: Part()})],
    "more keys": [State(), State(votes={1: 0, 2: 0, 3: 0})],
    "an invalid key": State(parts={Opaque(): Part()}),
    "records among values": State(value={1: Part(), 2: 0}),
}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("fault", INITIAL)
def test_rejects_invalid_initial_states(golden: Any, fault: str, engine: str) -> None:
    states = INITIAL[fault]
    model = make_model(add_counter)
    model.initial(lambda scope: states)
    error = expect_contract_error(model, engine)
    golden(mask_line_numbers(error))
    assert error.where.startswith(f"{__file__}:")


def test_the_hint_for_initial_states_with_different_keys_solves_the_error() -> None:
    def build(container: Callable[[Any], Any]) -> Model[Scope]:
        model = make_model(add_counter)
        model.initial(lambda scope: [State(votes=container({key: 0})) for key in (1, 2)])

        @model.invariant()
        def lacks_key(s: State) -> bool:
            return 2 not in s.votes

        return model

    assert "DictOf" in str(expect_contract_error(build(dict), "interpreted"))
    assert check(build(DictOf), Scope(), Options(cache=False), engine="interpreted").verdict == "violated"


@pytest.mark.parametrize("engine", ENGINES)
def test_rejects_a_guard_in_the_initial_state(golden: Any, engine: str) -> None:
    model = make_model(add_counter)

    @model.initial
    def initial(scope: Scope) -> State:
        require(scope.most > 5)
        return State()

    golden(mask_line_numbers(expect_contract_error(model, engine)))


def test_rejects_a_model_without_an_initial_state(golden: Any) -> None:
    model = Model("empty", "nothing", Scope)
    add_counter(model)
    golden(expect_contract_error(model, "interpreted"))


def test_rejects_a_model_without_transitions(golden: Any) -> None:
    model = Model("still", "nothing moves", Scope)
    model.initial(lambda scope: State())
    golden(expect_contract_error(model, "interpreted"))


# -- names --


def test_rejects_duplicate_transition_names(golden: Any) -> None:
    model = make_model(add_counter)
    with pytest.raises(ContractError) as error:
        add_counter(model)
    golden(mask_line_numbers(error.value))
    assert error.value.where == f"{__file__}:{inspect.getsourcelines(add_counter)[1] + 3}"


def test_rejects_duplicate_property_names(golden: Any) -> None:
    model = make_model(add_counter)
    model.assertion("claim", "never wrong")
    with pytest.raises(ContractError) as raised:
        model.invariant(name="claim")(lambda s: True)
    golden(mask_line_numbers(raised.value))
    with pytest.raises(ContractError) as raised:
        model.goal(name="claim")(lambda s: True)
    golden(mask_line_numbers(raised.value))


def test_rejects_a_second_final_predicate(golden: Any) -> None:
    model = make_model(add_counter)
    model.final(lambda s: True)
    with pytest.raises(ContractError) as raised:
        model.final(lambda s: False)
    golden(mask_line_numbers(raised.value))


# -- errors that only memoization detects --

COUNTER = itertools.count()
HISTORY: list[int] = []


def use_random_number(s: State) -> None:
    s.n = random.randrange(1_000)


def use_global_counter(s: State) -> None:
    s.n = next(COUNTER)


def use_global_list(s: State) -> None:
    HISTORY.append(s.n)
    s.n = len(HISTORY) % 7


@needs_core
@pytest.mark.parametrize("function", [use_random_number, use_global_counter, use_global_list])
def test_detects_a_nondeterministic_transition(golden: Any, function: Any) -> None:
    error = expect_contract_error(make_model(lambda model: model.transition(name="step")(function)), "native")
    golden(mask_line_numbers(error))
    assert error.where == f"{__file__}:{inspect.getsourcelines(function)[1]}"


@needs_core
@pytest.mark.parametrize("kind", ["invariant", "goal"])
def test_detects_a_nondeterministic_property(golden: Any, kind: str) -> None:
    answers = itertools.cycle((True, False, False))
    model = make_model(add_counter)
    getattr(model, kind)(name="claim")(lambda s: next(answers))
    golden(mask_line_numbers(expect_contract_error(model, "native")))


@pytest.mark.slow
@needs_core
def test_detects_nondeterminism_that_starts_late(golden: Any) -> None:
    """The first evaluations are consistent; a sample of them is repeated at the end of the search."""
    calls = itertools.count()
    model = make_model(lambda _: None)

    @model.transition()
    def step(s: State) -> None:
        require(s.n < 400)
        s.n += 1
        s.value = int(next(calls) > 600)

    with pytest.raises(ContractError) as raised:
        native(model, Scope())
    golden(mask_line_numbers(raised.value))


def make_local_function() -> Callable[[Any], Any]:
    def local(value: Any) -> Any:
        return value

    return local


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("where", ["view", "apply"])
@pytest.mark.parametrize("function", [lambda value: value, make_local_function()], ids=["lambda", "local"])
def test_rejects_a_lambda_or_local_function_as_a_cell_operation(
    golden: Any, where: str, function: Any
) -> None:
    model = make_model(lambda _: None)
    model.transition(name="step")(lambda s: ignore(getattr(s.cell, where)(function)))
    error = expect_contract_error(model, "native")
    golden(mask_line_numbers(error))
    assert error.where.startswith(f"{__file__}:")


def ignore(value: Any) -> None:
    """Discard a value, so that a lambda transition returns ``None``."""


@needs_core
def test_rejects_a_step_property_that_forbids_stuttering(golden: Any) -> None:
    model = make_model(add_counter)

    @model.transition()
    def other(s: State) -> None:
        s.value = 1

    @model.step_property()
    def grows(before: State, after: State) -> bool:
        return after.n > before.n

    error = expect_contract_error(model, "native")
    golden(mask_line_numbers(error))
    assert error.where == f"{__file__}:{inspect.getsourcelines(grows)[1]}"


def test_rejects_a_scope_that_is_not_a_dataclass(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        check(Model("broken", "a model with a fault", object))
    golden(raised.value)


@pytest.mark.parametrize(
    "over", [range(2), lambda: range(2), lambda scope: 2], ids=["range", "no scope", "int"]
)
def test_an_invalid_domain_is_reported_at_the_transition(golden: Any, over: Any) -> None:
    def add_step(model: Model[Scope]) -> None:
        @model.transition(over=over)
        def step(s: State, number: int) -> None:
            s.value = number

    error = expect_contract_error(make_model(add_step), "interpreted")
    assert error.where.startswith(f"{__file__}:")
    golden(error.remedy)


def test_an_initial_function_without_a_parameter_is_reported_with_its_signature(golden: Any) -> None:
    model = make_model(add_counter)
    model.initial(lambda: State(value=0))
    error = expect_contract_error(model, "interpreted")
    assert error.where.startswith(f"{__file__}:")
    golden(error.remedy)
