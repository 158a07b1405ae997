"""A step that chooses from a set runs once per member, and one that reads all of a growing set gets a note."""

from dataclasses import dataclass, field
from enum import IntEnum
from itertools import count
from typing import NamedTuple

import pytest

from tests.checker.agreement import agree, interpreted, native, needs_core
from tests.checker.random_set_choices import compare_engines, summarize
from zabcheck.checker import ContractError, Id, Limits, Model, SetOf, check, choose, require
from zabcheck.reports.json import serialize_check_result

pytestmark = needs_core

NODES = tuple(map(Id, "abc"))


@dataclass(frozen=True)
class Scope:
    pass


@dataclass(frozen=True)
class Ping:
    sender: Id
    receiver: Id
    round: int


PINGS = [Ping(a, b, n) for a in NODES for b in NODES if a != b for n in (0, 1)]


@dataclass
class State:
    network: SetOf[Ping] = field(default_factory=SetOf)
    seen: frozenset[Ping] = frozenset()


def build_model(step):
    """Return a model in which ``step`` meets every subset of `PINGS`, 4,096 in all."""
    model = Model("pings", "pings on an unordered network", Scope)
    model.identities(lambda _: NODES)
    model.initial(lambda _: State())
    model.transition(over=lambda _: PINGS, name="send")(lambda s, ping: s.network.add(ping))
    model.transition(name="step")(step)
    return model


def receive(s):
    s.network.remove(choose(s.network))


@pytest.mark.slow
@pytest.mark.parametrize("seed", [100, 102, 104, 105])
def test_engines_agree_on_a_random_model(seed, tmp_path):
    compare_engines(seed, tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("symmetry", [False, True])
def test_runs_of_a_step_do_not_grow_with_the_values_of_the_set(symmetry):
    runs = count()
    result = native(build_model(lambda s: (next(runs), receive(s))[1]), Scope(), symmetry=symmetry)
    assert (result.symmetric_states or result.distinct_states, result.notes) == (4096, ())
    # Without the split, there are 24,576: one for each member of each value.
    assert next(runs) < 1000


class Request(NamedTuple):
    node: Id


class Reply(NamedTuple):
    node: Id


class Level(IntEnum):
    LOW = 0
    HIGH = 1


@dataclass(frozen=True)
class Tagged:
    node: object
    tag: object = field(compare=False)


# The members for a leader and another node. Each equals an argument of the engine, or an image of the other member.
LOOKALIKES = {
    "integers": lambda _leader, _other: range(3),
    "enum": lambda _leader, _other: Level,
    "named tuples": lambda leader, other: (Request(leader), Reply(other)),
    "one and true": lambda leader, other: ((leader, 1), (other, True)),
    "uncompared field": lambda leader, other: (Tagged(leader, 1), Tagged(other, 2)),
    "uncompared id": lambda leader, other: (Tagged(1, leader), Tagged(2, other)),
}


@dataclass
class Mailbox:
    network: SetOf = field(default_factory=SetOf)
    leader: Id | None = None
    received: tuple = ()


@pytest.mark.slow
@pytest.mark.parametrize("name", LOOKALIKES)
def test_members_that_compare_equal_to_other_values_are_chosen_as_they_are(name):
    model = Model("lookalikes", "receives each member", Scope)
    model.identities(lambda _: NODES)
    model.initial(lambda _: Mailbox())

    @model.transition(over=lambda _: [(a, b) for a in NODES for b in NODES if a != b])
    def start(s, leader, other):
        require(s.leader is None)
        s.leader = leader
        s.network.update(LOOKALIKES[name](leader, other))

    @model.transition()
    def read(s):
        s.received = (choose(s.network),)

    expected = summarize(interpreted(model, Scope()))
    assert expected["states"] >= 1 + 3 + 3 * 2  # the start, each leader, and each of its messages
    for symmetry in (False, True):
        assert summarize(native(model, Scope(), symmetry=symmetry)) == expected


@pytest.mark.slow
def test_property_may_have_the_name_of_a_split_step():
    model = build_model(receive)
    model.invariant(name="step")(lambda s: len(s.network.of(Ping, round=0)) < 2)
    assert len(native(model, Scope(), symmetry=True).counterexample.steps) == 2


@pytest.mark.slow
def test_trace_takes_the_members_in_the_order_of_the_interpreter():
    model = Model("drain", "every order of delivery leads to the violation", Scope)
    model.initial(lambda _: State(SetOf(PINGS[:4])))
    model.transition()(receive)
    model.invariant(name="in_flight")(lambda s: bool(s.network))
    assert [step.choices for step in agree(model, Scope()).counterexample.steps] == [(0,)] * 4


@pytest.mark.parametrize("symmetry", [False, True])
def test_nondeterminism_after_the_choice_is_detected(symmetry):
    runs = count()

    def step(s):
        ping = choose(s.network)
        require(ping.round == 0 or next(runs) % 2 == 0)
        s.network.remove(ping)

    with pytest.raises(ContractError, match="not deterministic"):
        native(build_model(step), Scope(), symmetry=symmetry)


def test_exception_after_the_choice_has_a_shortest_trace():
    with pytest.raises(ContractError, match="ZeroDivisionError") as caught:
        check(build_model(lambda s: require(1 / choose(s.network).round > 0)))
    assert len(caught.value.trace.run.steps) == 1


def loop(s):
    s.network.remove(choose(ping for ping in s.network if ping.round))


def measure(s):
    require(len(s.network) > 3)


def remember(s):
    s.seen |= {choose(PINGS)}


def select(s):
    require(s.network)
    s.network.add(PINGS[0])
    require(len(s.network.of(Ping, round=1)) > 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "line", "advice"),
    [
        (loop, 1, "`s.network.of(Kind, field=value)`"),
        (measure, 1, "`choose(s.network)`"),
        (remember, 0, "make it a SetOf"),
        (select, 0, None),
    ],
)
def test_step_that_reads_all_of_a_growing_set_is_named_within_1000_states(step, line, advice):
    result = native(build_model(step), Scope(), limits=Limits(states=1000))
    where = f"{__file__}:{step.__code__.co_firstlineno + line}"
    notes = [
        (note.function, note.path, advice in note.detail) for note in result.search_notes if note.function
    ]
    assert notes == ([("step", where, True)] if advice else [])
    assert sum(where in note for note in serialize_check_result(result)["notes"]) == len(notes)


@pytest.mark.slow
def test_steps_are_not_blamed_for_the_reads_of_a_constraint():
    model = build_model(receive)
    model.constraint(lambda s: len(s.network) < 3)
    assert [note.function for note in native(model, Scope()).search_notes] == ["<lambda>"]
