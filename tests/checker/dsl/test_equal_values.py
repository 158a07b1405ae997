"""Values that are equal in Python but differ in type, such as ``1`` and ``True``, stay distinct.

Both engines are compared with a reference search that runs the same functions on ordinary objects and identifies
states by their ``repr``.
"""

from __future__ import annotations

import copy
from dataclasses import dataclass, field
from itertools import product
from random import Random
from typing import Any

import pytest

from tests.checker.agreement import ENGINES, agree, mask_line_numbers, needs_core
from tests.strategies import MIMICS, Ask, Pair, Tell, kind_of
from zabcheck.checker import Channel, Limits, Model, SetOf, check, choose, option, require
from zabcheck.checker.dsl.primitives import NotEnabled, set_step_context
from zabcheck.checker.errors import ContractError
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.reports.diagram.from_trace import build_trace_diagram

MAX_STATES = 250


@dataclass(frozen=True)
class Scope:
    n: int = option(0, "nothing")


@dataclass
class State:
    x: Any = 0
    y: Any = (False,)
    by: dict[int, Any] = field(default_factory=lambda: {1: "put", 2: 1})
    wire: Channel[Any] = field(default_factory=Channel)


WRAPPED = (
    lambda v: v,
    lambda v: (v,),
    lambda v: Pair(v, 1),
    lambda v: frozenset({v}),
    lambda v: ((v, True),),
)


def is_identical(one: Any, other: Any) -> bool:
    """Compare values including their types, independently of `zabcheck.checker.dsl.values`."""
    return repr(one) == repr(other)


def random_model(seed: int) -> Model[Scope]:
    """Return a model whose rules move look-alike values between fields, with guards that distinguish them."""
    random = Random(seed)
    model = Model(f"mimics{seed}", "values that are equal", Scope)
    pool = random.sample(MIMICS, 5)

    def pick_field() -> tuple[Any, Any]:
        """Return a getter and a setter for a random field."""
        name = random.choice(("x", "y", 1, 2))
        if isinstance(name, int):
            return (lambda s: s.by[name]), lambda s, value: s.by.__setitem__(name, value)
        return (lambda s: getattr(s, name)), lambda s, value: setattr(s, name, value)

    def rule() -> Any:
        (read, _), (other, write), wrap = pick_field(), pick_field(), random.choice(WRAPPED)
        action, guard_value = (
            random.choice(("assign", "choose", "send", "receive", "copy")),
            random.choice(pool),
        )
        guarded, options = random.random() < 0.4, random.sample(pool, 2)

        def take(s: State, given: Any) -> None:
            require(not guarded or not is_identical(read(s), guard_value))
            if action == "assign":
                write(s, wrap(given))
            elif action == "choose":
                write(s, wrap(choose(options)))
            elif action == "copy":
                write(s, read(s))
            elif action == "send":
                require(len(s.wire.value) < 2)
                s.wire.send(wrap(given))
            else:
                message = s.wire.receive()
                require(not is_identical(message, other(s)))
                write(s, message)

        return take

    starts = random.sample(pool, 2)
    model.initial(lambda _: [State(x=value) for value in starts])
    for number in range(4):
        model.transition(over=lambda _: pool[:3], name=f"rule{number}")(rule())
    read, target = pick_field()[0], random.choice(WRAPPED)(random.choice(pool))
    model.goal(name="seen")(lambda s: is_identical(read(s), target))
    model.eventually(name="comes")(lambda s: is_identical(read(s), target))
    return model


class FixedChoice:
    """A step context that takes the same option at every choice."""

    def __init__(self, number: int) -> None:
        self.number = number

    def choose(self, _count: int) -> int:
        return self.number

    def fail(self, name: str) -> None:
        raise AssertionError(name)


def list_levels(model: Model[Scope]) -> list[set[str]]:
    """Return the states of ``model`` by level, each as its ``repr``."""
    scope = Scope()

    def text(s: State) -> str:
        return repr((s.x, s.y, s.by, s.wire.value))

    frontier = {text(s): s for s in model.initial_states(scope)}
    seen, levels = set(frontier), [set(frontier)]
    instances = [i for t in model.transitions.values() for i in t.instantiate(scope)]
    while frontier and len(seen) < MAX_STATES:
        next_frontier: dict[str, State] = {}
        for state, instance, number in product(frontier.values(), instances, (0, 1)):
            after = copy.deepcopy(state)
            previous = set_step_context(FixedChoice(number))
            try:
                instance.function(after, *instance.arguments)
            except NotEnabled:
                continue
            finally:
                set_step_context(previous)
            next_frontier.setdefault(text(after), after)
        frontier = {name: state for name, state in next_frontier.items() if name not in seen}
        seen |= set(frontier)
        if frontier:
            levels.append(set(frontier))
    return levels


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("seed", range(16))
def test_equal_values_of_different_types_give_distinct_states(seed: int) -> None:
    model = random_model(seed)
    levels = list_levels(model)
    result = agree(
        model, Scope(), limits=Limits(depth=len(levels)), configurations=((1, "fingerprint"), (1, "exact"))
    )
    assert result.states_by_depth == tuple(map(len, levels))


@dataclass
class Talk:
    said: SetOf[Any] = field(default_factory=SetOf)
    heard: bool = False


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("word", ["add", "discard", "__contains__"])
def test_set_rejects_an_argument_that_equals_a_member_of_another_type(
    golden: Any, engine: str, word: str
) -> None:
    model = Model("talk", "two kinds of message in one set", Scope)
    model.initial(lambda _: Talk(SetOf(frozenset({(Ask.PUT, 7)}))))

    @model.transition()
    def speak(s: Talk) -> None:
        getattr(s.said, word)((Tell.PUT, 7))
        s.heard = True

    with pytest.raises(ContractError) as raised:
        check(model, Scope(), engine=engine)
    golden(mask_line_numbers(raised.value))
    error_line, first_line = (
        int(where.split(":")[1]) for where in (raised.value.where, model.transitions["speak"].where)
    )
    assert error_line - first_line in range(3)


@pytest.mark.parametrize("engine", ENGINES)
def test_rejects_two_classes_with_one_name(golden: Any, engine: str) -> None:
    """Their members would have the same canonical encoding."""
    one, other = kind_of(__name__), kind_of(__name__)
    model = Model("kinds", "two classes of one name", Scope)
    model.initial(lambda _: State(x=one))

    @model.transition()
    def change(s: State) -> None:
        s.x = other

    with pytest.raises(ContractError) as raised:
        check(model, Scope(), engine=engine)
    golden(mask_line_numbers(raised.value))


def test_look_alike_arguments_and_initial_states_get_distinct_names() -> None:
    """A path that is stored as text must resolve to the same steps."""
    model = Model("names", "values that look alike", Scope)
    model.initial(lambda _: [State(x=value) for value in MIMICS])

    @model.transition(over=lambda _: MIMICS)
    def take(s: State, value: Any) -> None:
        require(is_identical(s.x, Tell.PUT))
        s.y = value

    model.invariant(name="never")(lambda s: not is_identical(s.y, Tell.PUT))
    stepper = Stepper(model, Scope())
    assert len(
        {stepper.format_step(instance) for instance in stepper.evaluator.selection.transitions}
    ) == len(MIMICS)
    trace = check(model, Scope(), engine="interpreted").counterexample
    assert trace is not None
    (step,), root = trace.steps, stepper.find_initial_index(trace.initial)
    index = next(index for index, value in enumerate(MIMICS) if value is Tell.PUT)
    assert root == index
    assert stepper.take_step(stepper.initial[root], step.name).state[1] is Tell.PUT
    assert len(set(trace.lanes)) == len(MIMICS)
    assert build_trace_diagram(trace).rows[0].lanes == (index,)
