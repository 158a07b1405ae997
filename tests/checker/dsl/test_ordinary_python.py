"""A step has the same effect on state proxies as on ordinary Python objects."""

from __future__ import annotations

from copy import copy, deepcopy
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import ENGINES, mask_line_numbers, needs_core
from zabcheck.checker import Channel, ContractError, Id, Model, Options, SetOf, check, constant, require
from zabcheck.checker.dsl.primitives import Cell

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.slow


@dataclass(frozen=True)
class Scope:
    n: int = 0


@dataclass
class Part:
    x: int = 0
    inbox: Channel[int] = field(default_factory=Channel)


@dataclass
class Node:
    x: int = 0
    y: str = ""
    part: Part = field(default_factory=Part)
    said: SetOf[int] = field(default_factory=SetOf)
    votes: dict[int, int] = field(default_factory=lambda: {1: 0, 2: 0})

    @property
    def double(self) -> int:
        return 2 * self.x

    @double.setter
    def double(self, value: int) -> None:
        self.x = value // 2


@dataclass
class Numbered:
    number: int = constant()
    x: int = 0


@dataclass
class State:
    scope: Scope
    a: Node = field(default_factory=lambda: Node(1, "a", Part(2, Channel((1, 2))), SetOf(frozenset({1}))))
    b: Node = field(default_factory=lambda: Node(3, "b", Part(4), SetOf(frozenset({2, 3})), {1: 5, 2: 6}))
    nodes: dict[Id, Node] = field(default_factory=lambda: {Id("p"): Node(7), Id("q"): Node(8, "q")})
    flags: dict[int, bool] = field(default_factory=lambda: {1: True, 2: False})
    numbered: dict[int, Numbered] = field(default_factory=lambda: {1: Numbered(1), 2: Numbered(2)})
    net: Channel[Any] = field(default_factory=lambda: Channel((1, "two", 3)))
    seen: SetOf[Any] = field(default_factory=lambda: SetOf(frozenset({"z", 1, (2,), "a"})))
    one: Cell[int] = field(default_factory=lambda: Cell(1))
    out: Any = None
    done: bool = False


P, Q = Id("p"), Id("q")
STEPS: list[Callable[[State], None]] = []


def step(function: Callable[[State], None]) -> Callable[[State], None]:
    STEPS.append(function)
    return function


# -- records --


@step
def crash(s: State) -> None:
    s.nodes[P] = Node()


@step
def crash_and_go_on(s: State) -> None:
    s.nodes[P] = Node(y="new")
    s.nodes[P].x += 1
    s.nodes[P].part.inbox.send(4)
    s.nodes[P].votes[1] = 9


@step
def remember(s: State) -> None:
    s.b.part.inbox.send(9)
    old = s.b
    part, said, votes, inbox = old.part, old.said, old.votes, old.part.inbox
    s.b = Node()
    s.b.x = 100
    s.out = old.x, part.x, said.value, votes[2], old.votes[1], inbox.head, old.double, s.b.x, s.b.votes[2]


@step
def change_before_and_after(s: State) -> None:
    old = s.a
    old.x += 10
    s.a = Node()
    old.x += 10
    old.said.add(77)
    old.votes[1] = 3
    s.b = old


@step
def swap(s: State) -> None:
    s.a, s.b = s.b, s.a


@step
def swap_in_a_dict(s: State) -> None:
    s.nodes[P], s.nodes[Q] = s.nodes[Q], s.nodes[P]
    s.nodes[P].x += 1


@step
def rotate_twice(s: State) -> None:
    for _ in range(2):
        s.a, s.b, s.nodes[P] = s.b, s.nodes[P], s.a


@step
def itself(s: State) -> None:
    s.a = s.a
    s.a.x += 1
    s.nodes = s.nodes
    s.nodes[P].x += 1


@step
def replaced(s: State) -> None:
    s.b = replace(s.a, part=Part(9))
    s.a = replace(s.a, x=50)
    s.a.part.x += 1
    s.nodes[P].part = replace(s.b.part, x=5)


@step
def copied(s: State) -> None:
    one, other = copy(s.a), deepcopy(s.b)
    one.x, other.x = 60, 70
    other.part.x = 71
    other.said.add(72)
    other.votes[1] = 73
    s.out = s.a.x, s.b.x, s.b.part.x, len(s.b.said), s.b.votes[1]
    s.b = other


@step
def as_dicts(s: State) -> None:
    plain = asdict(s.a)
    plain["x"] = 5
    plain["part"]["x"] = 6
    nodes = asdict(s)["nodes"]
    nodes[P]["x"] = 7
    s.out = plain["x"], plain["part"]["x"], nodes[P]["x"], nodes[Q]["y"], s.a.x, type(nodes).__name__


@step
def compared(s: State) -> None:
    s.out = (s.a == s.b, s.a == replace(s.a), Node(7) == s.nodes[P], s.nodes[P] != Node(7), s.a == s.out)
    s.b = s.a
    s.out = (*s.out, s.a == s.b, s.a.part == s.b.part, s.nodes == {P: Node(7), Q: Node(8, "q")})


@step
def by_a_property(s: State) -> None:
    s.a.double = 12


@step
def classes(s: State) -> None:
    s.out = s.a.__class__ is Node, isinstance(s.a.part, Part), s.seen.__class__ is SetOf


# -- fixed-key maps --


@step
def all_flags(s: State) -> None:
    old = s.flags
    s.flags = {key: not value for key, value in s.flags.items()}
    s.flags[1] = s.flags[2]
    s.out = old[1], old == {1: True, 2: False}


@step
def some_flags(s: State) -> None:
    s.flags.update({2: True})
    s.flags |= {1: False}
    s.out = s.flags.setdefault(1, True), len(s.flags), (s.flags | {3: True})[3], s.flags.copy()[1]


@step
def all_nodes(s: State) -> None:
    old = s.nodes
    s.nodes = {node: Node(x=old[node].x + 1) for node in s.nodes}
    s.out = old[P].x, s.nodes[P].x


@step
def all_but_one(s: State) -> None:
    kept = s.nodes[Q]
    s.nodes = {**s.nodes, P: Node()}
    kept.x += 1


@step
def exchanged_in_a_new_dict(s: State) -> None:
    s.nodes = {P: s.nodes[Q], Q: s.nodes[P]}
    s.nodes |= {P: s.nodes[Q]}


@step
def records_with_constants(s: State) -> None:
    s.numbered[1] = Numbered(1, 5)
    s.numbered[2] = replace(s.numbered[2], x=s.numbered[1].x + s.numbered[2].number)


# -- cells --


@step
def new_cells(s: State) -> None:
    old = s.net
    s.net = Channel((5,))
    s.seen = SetOf()
    s.net.send(6)
    s.one = Cell(s.one.value + 1)
    s.out = old.head, len(old), s.net.head


@step
def exchanged_cells(s: State) -> None:
    s.a.said, s.b.said = s.b.said, s.a.said


@step
def sizes(s: State) -> None:
    s.out = len(s.net), len(s.seen), bool(s.net), bool(s.nodes[P].said), bool(s.a.part.inbox), len(s.b.said)


@step
def in_order(s: State) -> None:
    s.out = tuple(s.seen), tuple(s.net), 3 in s.net, 4 in s.net, 3 not in s.seen


@step
def equal_cells(s: State) -> None:
    s.out = (
        s.seen == {"z", 1, (2,), "a"},
        s.seen == s.b.said,
        s.net == (1, "two", 3),
        s.net == [1, "two", 3],
        s.net == Channel((1, "two", 3)),
        s.net == s.a.part.inbox,
        s.one == Cell(1),
        s.seen != frozenset(),
    )


@step
def emptied(s: State) -> None:
    s.net.clear()
    s.seen.clear()
    s.out = len(s.net), len(s.seen), s.seen == set()


@step
def like_a_set(s: State) -> None:
    s.seen |= {5, 6}
    s.seen -= {"a"}
    s.b.said &= {3, 4}
    s.seen.update({7}, (8, 9))
    s.seen.remove(5)
    s.out = (
        s.b.said | {1},
        s.b.said & {1},
        {1, 3} - s.b.said,
        s.b.said <= {3, 4},
        s.b.said >= {4},
        s.b.said.isdisjoint({1}),
        s.a.said <= s.b.said,
    )


@step
def loop_and_change(s: State) -> None:
    for item in s.b.said:
        s.b.said.discard(item)
        s.seen.add(item)


def make_model(function: Callable[[State], None]) -> Model[Scope]:
    """Return a model with a single step, which can be taken once."""
    model = Model("ordinary", "ordinary Python", Scope)
    model.initial(State)

    @model.transition(name="step")
    def take(s: State) -> None:
        require(not s.done)
        function(s)
        s.done = True

    return model


def reaches(function: Callable[[State], None], expected: State, engine: str) -> bool:
    """Return whether the step leads to the ``expected`` state."""
    model = make_model(function)
    model.goal(name="expected")(lambda s: s == expected)
    result = check(model, Scope(), Options(cache=False), engine=engine)
    assert result.distinct_states == 2
    return result.properties["expected"].verdict == "reached"


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("function", STEPS)
def test_step_has_the_same_effect_as_in_plain_python(function: Callable[[State], None], engine: str) -> None:
    expected = State(Scope())
    function(expected)
    expected.done = True
    assert reaches(function, expected, engine)


def forget(s: State) -> None:
    s.a = Node(1)
    s.nodes[P], s.flags, s.net = Node(), dict.fromkeys(s.flags, False), Channel()


@needs_core
def test_step_does_not_depend_on_the_values_it_overwrites() -> None:
    """``count`` gives the overwritten fields a hundred values, which must not cause new evaluations of ``forget``."""
    model = Model("forgetful", "a step that replaces what others change", Scope)
    model.initial(State)
    runs: list[None] = []

    @model.transition()
    def count(s: State) -> None:
        require(s.a.x < 100)
        s.a.x += 1
        s.flags[1] = not s.flags[1]

    @model.transition(name="forget")
    def counted(s: State) -> None:
        runs.append(None)
        forget(s)

    check(model, Scope(), Options(cache=False), engine="native")
    assert len(runs) < 5


REJECTED: dict[str, Callable[[Any], None]] = {}


def rejected(function: Callable[[Any], None]) -> None:
    """Register a step whose first statement is an invalid assignment."""
    REJECTED[function.__name__] = function


@rejected
def another_class(s: State) -> None:
    s.a = Part()  # type: ignore[assignment]


@rejected
def no_record(s: State) -> None:
    s.nodes[P] = None  # type: ignore[assignment]


@rejected
def another_class_inside(s: State) -> None:
    s.a = Node(part=Node())  # type: ignore[arg-type]


@rejected
def value_for_a_cell(s: State) -> None:
    s.a.part.inbox = ()  # type: ignore[assignment]


@rejected
def key_that_is_missing(s: State) -> None:
    s.nodes = {P: Node()}


@rejected
def key_too_many(s: State) -> None:
    s.flags = {1: True, 2: True, 3: True}


@rejected
def list_for_a_dict(s: State) -> None:
    s.flags = [True, False]  # type: ignore[assignment]


@rejected
def another_constant(s: State) -> None:
    s.numbered[1] = s.numbered[2]


@rejected
def constant_that_is_assigned(s: State) -> None:
    s.numbered[1].number = 2


@rejected
def record_with_a_list(s: State) -> None:
    s.b = Node([])  # type: ignore[arg-type]


@rejected
def deleted_attribute(s: State) -> None:
    del s.a.x


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("name", REJECTED)
def test_rejects_an_assignment_that_changes_the_schema(golden: Any, name: str, engine: str) -> None:
    function = REJECTED[name]
    with pytest.raises(ContractError) as raised:
        check(make_model(function), Scope(), Options(cache=False), engine=engine)
    assert raised.value.where == f"{__file__}:{function.__code__.co_firstlineno + 2}"
    golden(mask_line_numbers(raised.value))


@pytest.mark.parametrize("engine", ENGINES)
def test_property_may_copy_the_state_but_not_assign(golden: Any, engine: str) -> None:
    model = make_model(lambda s: None)
    model.invariant(name="copies")(lambda s: replace(s.a, x=5).x == 5 and asdict(deepcopy(s))["b"]["x"] == 3)
    result = check(model, Scope(), Options(cache=False), engine=engine)
    assert result.properties["copies"].verdict == "holds"

    @model.invariant()
    def assigns(s: State) -> bool:
        s.a = Node()
        return True

    with pytest.raises(ContractError) as raised:
        check(model, Scope(), Options(cache=False), engine=engine)
    golden(mask_line_numbers(raised.value))
