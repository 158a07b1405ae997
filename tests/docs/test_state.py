"""State operations have the effects and read sets that the docstrings of `Model.initial` and the cells give."""

from __future__ import annotations

from dataclasses import dataclass, field

import pytest

from zabcheck.checker import Channel, SetOf
from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner
from zabcheck.checker.evaluation.state_schema import StateSchema

WRITE_ONLY = (
    "s.a.x = 1",
    "s.nodes[1] = Node()",
    "len(s.flags), 1 in s.flags, list(s.flags)",
    "s.flags[1] = True",
    "s.flags.update({1: True})",
    "s.flags |= {1: True}",
    "s.flags = {key: False for key in s.flags}",
    "s.log[1] = 'a'; s.log.clear()",
    "s.net.send('m'); s.net.clear()",
    "s.sent.add('m'); s.sent.discard('m'); s.sent.update({'n'}); s.sent |= {'a'}; s.sent -= {'a'}; s.sent.clear()",
)
SINGLE_READS = {
    "s.flags[1]": "flags[1]",
    "s.flags.get(1)": "flags[1]",
    "1 in s.log": "_get_record_class_name",
    "s.log.get(1)": "_get_record_class_name",
    "len(s.log)": "_list_keys",
    "tuple(s.log)": "_list_keys",
    "s.net.head": "_head",
    "s.net.next_is(str)": "_head_class_name",
    "s.net.is_empty": "_head_class_name",
    "bool(s.net)": "bool",
    "len(s.net)": "len",
    "'m' in s.net": "_contains",
    "'m' in s.sent": "_contains",
    "s.sent.isdisjoint({'a'})": "_contains",
    "s.sent.of(str)": "_filter_members",
    "bool(s.sent)": "bool",
    "len(s.sent)": "len",
    "tuple(s.sent)": "sent",
    "tuple(s.net)": "net",
}


@dataclass
class Node:
    x: int = 0


@dataclass
class State:
    a: Node = field(default_factory=Node)
    nodes: dict[int, Node] = field(default_factory=lambda: {1: Node(), 2: Node()})
    flags: dict[int, bool] = field(default_factory=lambda: {1: False, 2: False})
    log: dict[int, str] = field(default_factory=dict)
    net: Channel[str] = field(default_factory=Channel)
    sent: SetOf[str] = field(default_factory=SetOf)


def restart(s: State) -> None:
    old = s.nodes[1]
    s.nodes[1] = Node()
    s.nodes[2].x = old.x + 1


def broadcast(s: State) -> None:
    s.sent |= {"b", "a"}
    for message in s.sent:
        s.net.send(message)


def list_reads(code: str) -> list[str]:
    """Return the names of the fields and projections that a piece of code reads."""
    state = State()
    schema = StateSchema(state, None, "the example")
    interner = ValueInterner(schema)
    tree = TrackingAccessor(interner)
    tree.begin(interner.intern_state(schema.flatten(state)))
    exec(code, globals(), {"s": schema.build_proxy(tree)})  # noqa: S102 - this is the test
    return [
        interner.projections[slot][1].__name__ if slot in interner.projections else schema.fields[slot].label
        for slot in tree.path[::2]
    ]


@pytest.mark.parametrize("code", WRITE_ONLY)
def test_a_write_reads_nothing(code: str) -> None:
    assert list_reads(code) == []


@pytest.mark.parametrize("code", SINGLE_READS)
def test_a_query_reads_one_field_or_projection(code: str) -> None:
    assert list_reads(code) == [SINGLE_READS[code]]


def test_the_example_transitions_have_the_documented_effect() -> None:
    s = State()
    s.nodes[1].x = 3
    restart(s)
    assert (s.nodes[1].x, s.nodes[2].x) == (0, 4)
    broadcast(s)
    assert s.net == ("a", "b")
