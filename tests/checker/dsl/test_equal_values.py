"""Values that Python takes for one another are kept apart: random models that are full of them.

Both engines are held against a search that runs the same functions on plain objects, and that knows a state by the text
of its values, types included.
"""

from __future__ import annotations

import copy
from dataclasses import dataclass, field
from itertools import product
from random import Random
from typing import Any

import pytest

from tests.checker.agreement import ENGINES, agree, needs_core
from tests.strategies import MIMICS, Ask, Pair, Tell, kind_of
from zabcheck.checker import Channel, Limits, Model, SetOf, check, choose, option, require
from zabcheck.checker.dsl.primitives import NotEnabled, set_step_context
from zabcheck.checker.errors import ContractError
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.reports.diagram.from_trace import build_trace_diagram

MOST = 250
"""States of a random model that are looked at, at most."""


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


def exactly(one: Any, other: Any) -> bool:
    """True if a model can see no difference; written without a look at `zabcheck.checker.dsl.values`."""
    return repr(one) == repr(other)


def random_model(seed: int) -> Model[Scope]:
    """Rules that move a few values about, guarded by what a value is exactly, and a property that some violate."""
    random = Random(seed)
    model = Model(f"mimics{seed}", "values that are equal", Scope)
    few = random.sample(MIMICS, 5)

    def place() -> tuple[Any, Any]:
        """The functions that read and write a place of the state."""
        name = random.choice(("x", "y", 1, 2))
        if isinstance(name, int):
            return (lambda s: s.by[name]), lambda s, value: s.by.__setitem__(name, value)
        return (lambda s: getattr(s, name)), lambda s, value: setattr(s, name, value)

    def rule() -> Any:
        (read, _), (other, write), wrap = place(), place(), random.choice(WRAPPED)
        what, asked = random.choice(("assign", "choose", "send", "receive", "copy")), random.choice(few)
        guarded, options = random.random() < 0.4, random.sample(few, 2)

        def take(s: State, given: Any) -> None:
            require(not guarded or not exactly(read(s), asked))
            if what == "assign":
                write(s, wrap(given))
            elif what == "choose":
                write(s, wrap(choose(options)))
            elif what == "copy":
                write(s, read(s))
            elif what == "send":
                require(len(s.wire.value) < 2)
                s.wire.send(wrap(given))
            else:
                message = s.wire.receive()
                require(not exactly(message, other(s)))
                write(s, message)

        return take

    starts = random.sample(few, 2)
    model.initial(lambda _: [State(x=value) for value in starts])
    for number in range(4):
        model.transition(over=lambda _: few[:3], name=f"rule{number}")(rule())
    read, sought = place()[0], random.choice(WRAPPED)(random.choice(few))
    model.goal(name="seen")(lambda s: exactly(read(s), sought))
    model.eventually(name="comes")(lambda s: exactly(read(s), sought))
    return model


class Always:
    """Takes the same option wherever there are several."""

    def __init__(self, number: int) -> None:
        self.number = number

    def choose(self, _count: int) -> int:
        return self.number

    def fail(self, name: str) -> None:
        raise AssertionError(name)


def levels_of(model: Model[Scope]) -> list[set[str]]:
    """The states of ``model`` by level, each as text."""
    scope = Scope()

    def text(s: State) -> str:
        return repr((s.x, s.y, s.by, s.wire.value))

    frontier = {text(s): s for s in model.initial_states(scope)}
    seen, levels = set(frontier), [set(frontier)]
    instances = [i for t in model.transitions.values() for i in t.instantiate(scope)]
    while frontier and len(seen) < MOST:
        following: dict[str, State] = {}
        for state, instance, number in product(frontier.values(), instances, (0, 1)):
            after = copy.deepcopy(state)
            previous = set_step_context(Always(number))
            try:
                instance.function(after, *instance.arguments)
            except NotEnabled:
                continue
            finally:
                set_step_context(previous)
            following.setdefault(text(after), after)
        frontier = {name: state for name, state in following.items() if name not in seen}
        seen |= set(frontier)
        if frontier:
            levels.append(set(frontier))
    return levels


@needs_core
@pytest.mark.parametrize("seed", range(16))
def test_no_state_is_taken_for_another(seed: int) -> None:
    model = random_model(seed)
    levels = levels_of(model)
    found = agree(
        model, Scope(), limits=Limits(depth=len(levels)), configurations=((1, "fingerprint"), (1, "exact"))
    )
    assert found.states_by_depth == tuple(map(len, levels))


@dataclass
class Talk:
    said: SetOf[Any] = field(default_factory=SetOf)
    heard: bool = False


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("word", ["add", "discard", "__contains__"])
def test_a_set_refuses_what_it_would_take_for_another_member(engine: str, word: str) -> None:
    model = Model("talk", "two kinds of message in one set", Scope)
    model.initial(lambda _: Talk(SetOf(frozenset({(Ask.PUT, 7)}))))

    @model.transition()
    def speak(s: Talk) -> None:
        getattr(s.said, word)((Tell.PUT, 7))
        s.heard = True

    with pytest.raises(
        ContractError, match=r"test_equal_values.*Ask.PUT.*and Python takes.*Tell.PUT"
    ) as refused:
        check(model, Scope(), engine=engine)
    at, begin = (
        int(where.split(":")[1]) for where in (refused.value.where, model.transitions["speak"].where)
    )
    assert at - begin in range(3)


@pytest.mark.parametrize("engine", ENGINES)
def test_two_classes_of_one_name_are_refused(engine: str) -> None:
    """Nothing that outlives a run could tell their members apart."""
    one, other = kind_of(__name__), kind_of(__name__)
    model = Model("kinds", "two classes of one name", Scope)
    model.initial(lambda _: State(x=one))

    @model.transition()
    def change(s: State) -> None:
        s.x = other

    with pytest.raises(ContractError, match="another class"):
        check(model, Scope(), engine=engine)


def test_steps_and_initial_states_have_names_of_their_own() -> None:
    """A path is kept as text, and is to be found again."""
    model = Model("names", "values that look alike", Scope)
    model.initial(lambda _: [State(x=value) for value in MIMICS])

    @model.transition(over=lambda _: MIMICS)
    def take(s: State, value: Any) -> None:
        require(exactly(s.x, Tell.PUT))
        s.y = value

    model.invariant(name="never")(lambda s: not exactly(s.y, Tell.PUT))
    walk = Stepper(model, Scope())
    assert len({walk.format_step(instance) for instance in walk.evaluator.selection.transitions}) == len(
        MIMICS
    )
    found = check(model, Scope(), engine="interpreted").counterexample
    assert found is not None
    (step,), root = found.steps, walk.find_initial_index(found.initial)
    place = next(place for place, value in enumerate(MIMICS) if value is Tell.PUT)
    assert root == place
    assert walk.take_step(walk.initial[root], step.name).state[1] is Tell.PUT
    assert len(set(found.lanes)) == len(MIMICS)
    assert build_trace_diagram(found).rows[0].lanes == (place,)
