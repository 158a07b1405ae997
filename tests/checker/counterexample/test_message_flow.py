"""Message inference, for channels that are indexed by sender first or by receiver first."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from zabcheck.checker import Channel, Model, Options, check, durable, require
from zabcheck.checker.result import Message


@dataclass(frozen=True)
class EmptyScope:
    """An empty scope."""


@durable("disk")
@dataclass
class Node:
    disk: int = 0
    up: bool = True


@dataclass
class State:
    nodes: dict[str, Node]
    wires: dict[str, dict[str, Channel[str]]]
    time: int = 0


def make_channel_model(*, sender_first: bool) -> Model[EmptyScope]:
    """Return a model in which ``a`` sends messages; ``b`` receives one, persists it, and loses the rest in a crash."""
    model: Model[EmptyScope] = Model("postal", "Two letters.", EmptyScope)

    @model.initial
    def initial(_scope: EmptyScope) -> State:
        keys = ("a", "b") if sender_first else ("b", "a")
        return State({"a": Node(), "b": Node()}, {keys[0]: {keys[1]: Channel(("early",))}})

    def wire(state: Any) -> Any:
        return state.wires["a"]["b"] if sender_first else state.wires["b"]["a"]

    def tick(state: Any, when: int) -> None:
        require(state.time == when)
        state.time += 1

    @model.runs
    def runs(state: Any, node: str) -> bool:
        return bool(state.nodes[node].up)

    @model.transition(over=lambda _: ["a"])
    def write(state: Any, node: str) -> None:
        tick(state, 0)
        wire(state).send("one")
        wire(state).send("two")

    @model.transition(over=lambda _: ["b"])
    def read(state: Any, node: str) -> None:
        tick(state, 1)
        wire(state).receive()
        state.nodes[node].disk = 1

    @model.transition(over=lambda _: [("a", "b")], environment=True)
    def storm(state: Any, one: str, other: str) -> None:
        tick(state, 2)

    @model.transition(over=lambda _: ["b"], fault=True)
    def crash(state: Any, node: str) -> None:
        tick(state, 3)
        wire(state).clear()
        state.nodes[node].up = False

    @model.transition(over=lambda _: ["a"])
    def write_again(state: Any, node: str) -> None:
        tick(state, 4)
        wire(state).send("late")

    @model.invariant()
    def short(state: Any) -> bool:
        return bool(state.time < 5)

    return model


@pytest.mark.parametrize("engine", ["interpreted", "native"])
@pytest.mark.parametrize("sender_first", [True, False])
def test_infers_sent_received_and_lost_messages(sender_first: bool, engine: str) -> None:  # noqa: FBT001
    result = check(make_channel_model(sender_first=sender_first), EmptyScope(), Options(), engine=engine)
    trace = result.counterexample
    assert trace is not None
    channel = "wires.a.b" if sender_first else "wires.b.a"
    assert trace.lanes == ("a", "b")
    assert trace.messages == (
        Message("a", "b", "early", channel, sent=0, ended=2, received=True),
        Message("a", "b", "one", channel, sent=1, ended=4),
        Message("a", "b", "two", channel, sent=1, ended=4),
        Message("a", "b", "late", channel, sent=5),
    )
    marks = [(s.lanes, s.environment, s.fault, s.durable, s.down) for s in trace.steps]
    assert marks == [
        (("a",), False, False, (), ()),
        (("b",), False, False, ("nodes.b.disk",), ()),
        (("a", "b"), True, False, (), ()),
        (("b",), False, True, (), ("b",)),
        (("a",), False, False, (), ("b",)),
    ]


def test_durable_rejects_an_unknown_field(golden: Any) -> None:
    with pytest.raises(TypeError) as raised:
        durable("disc")(Node)
    golden(raised.value)
