"""Generates the source code of small models from ordinary Python idioms.

In a template, ``KEY`` stands for an expression with the value 1 or 2, and ``VALUE`` for one with a value in 0..2. No
statement raises an exception or leaves an object in two places; `sharing_oracle` covers that.
"""

from __future__ import annotations

import re
import textwrap
from dataclasses import dataclass

from hypothesis import strategies as st

PRELUDE = """\
from collections import Counter, OrderedDict, defaultdict
from copy import copy, deepcopy
from dataclasses import dataclass, field, replace

@dataclass
class Node:
    a: int = 0
    b: int = 0

    def bump(self):
        self.a = (self.a + 1) % 3
        return self

@dataclass
class Leader(Node):
    def bump(self):
        self.b = (self.b + 1) % 3
        return self

@dataclass(eq=False)
class Peer:
    a: int = 0

@dataclass
class Version:
    a: int = 0
    b: int = 0

    def __eq__(self, other):
        return self.a == other.a

@dataclass
class Host:
    a: int = 0
    node: Node = field(default_factory=Node)
    votes: dict = field(default_factory=dict)

    def __bool__(self):
        return self.a > 0

    def __len__(self):
        return len(self.votes)

    @property
    def level(self):
        return self.node.a

    @level.setter
    def level(self, value):
        self.node.a = value

@dataclass
class Gauge:
    a: int = 0

    def __setattr__(self, name, value):
        super().__setattr__(name, min(value, 1))

class Registry(dict):
    def __missing__(self, key):
        return key

    def register(self, key):
        self[key] = len(self)

@dataclass(frozen=True)
class Message:
    n: int

@dataclass(frozen=True)
class Ack(Message):
    pass

@dataclass(frozen=True)
class Nack(Message):
    pass

@dataclass(frozen=True, order=True)
class Ballot:
    n: int
    payload: int = field(default=0, compare=False)
"""


@dataclass(frozen=True)
class Idiom:
    """A state field, with statements that change it and integer expressions that read it."""

    initial: str
    statements: tuple[str, ...]
    expressions: tuple[str, ...]


# The idioms that apply to any dict of integers, named FIELD.
DICT_STATEMENTS = (
    "FIELD[KEY] = VALUE",
    "FIELD[i] = (FIELD.get(i, 0) + 1) % 3",
    "s.x = FIELD.setdefault(KEY, VALUE)",
    "s.x = FIELD.pop(KEY, 0)",
    "FIELD.update({KEY: VALUE})",
    "if i in FIELD:\n    del FIELD[i]",
    "old = FIELD.copy()\nFIELD[KEY] = VALUE\ns.x = len(old)",
    "keys = FIELD.keys()\nFIELD[KEY] = VALUE\ns.x = len(keys)",
    "for key in list(FIELD):\n    FIELD[key] = VALUE",
    "FIELD.clear()",
    "s.x = choose(list(FIELD))",
)
DICT_EXPRESSIONS = (
    *("len(FIELD)", "FIELD.get(KEY, 0)", "sum(FIELD.values())", "KEY in FIELD", "max(FIELD, default=0)"),
    *("FIELD == {1: 1}", "bool(FIELD)", "isinstance(FIELD, dict)"),
)

IDIOMS = {
    "records": Idiom(
        "{}",
        (
            "FIELD[KEY] = Node(VALUE)",
            "FIELD[KEY] = Leader(VALUE)",
            "FIELD.setdefault(KEY, Node()).bump()",
            "node = FIELD.setdefault(KEY, Node())\nnode.b = VALUE",
            "old = FIELD.get(i)\nFIELD[i] = Node(VALUE)\ns.x = old.a if old else 0",
            "if i in FIELD:\n    s.x = FIELD.pop(i).bump().a",
            "if i in FIELD:\n    old = FIELD[i]\n    del FIELD[i]\n    s.x = old.a",
            "if i in FIELD:\n    FIELD[3 - i] = FIELD.pop(i)",
            "if i in FIELD:\n    FIELD[KEY] = replace(FIELD[i], b=VALUE)",
            "if i in FIELD:\n    node = copy(FIELD[i])\n    s.x = node.bump().a",
            "if i in FIELD:\n    first, second = FIELD[i], FIELD[i]\n    first.bump()\n    s.x = second.a",
            "if len(FIELD) == 2:\n    FIELD[1], FIELD[2] = FIELD[2], FIELD[1]",
            "for node in FIELD.values():\n    node.bump()",
            "nodes = list(FIELD.values())\nFIELD.clear()\ns.x = sum(node.a for node in nodes) % 3",
            "FIELD = {key: node for key, node in FIELD.items() if node.a != VALUE}",
            "old = deepcopy(FIELD)\nFIELD[KEY] = Node(VALUE)\ns.x = int(old == FIELD)",
        ),
        (
            *("len(FIELD)", "sum(node.a + node.b for node in FIELD.values())", "FIELD.get(KEY, Node()).a"),
            *(
                "FIELD.get(1) == FIELD.get(2)",
                "isinstance(FIELD.get(KEY), Leader)",
                "Node(1) in FIELD.values()",
            ),
            "FIELD.get(KEY) is FIELD.get(KEY)",
        ),
    ),
    "nodes": Idiom(
        "{1: Node(), 2: Node(1)}",
        (
            "FIELD[KEY].a = VALUE",
            "node = FIELD[KEY]\nnode.bump()\nnode.b = VALUE",
            "FIELD[1], FIELD[2] = FIELD[2], FIELD[1]",
            "old = FIELD[i]\nFIELD[i] = Node(VALUE)\ns.x = old.bump().a",
            "FIELD[KEY] = replace(FIELD[KEY], b=VALUE)",
            "FIELD = {key: Node(node.b, node.a) for key, node in FIELD.items()}",
            "max(FIELD.values(), key=lambda node: node.a).bump()",
            "for node in FIELD.values():\n    if node is not FIELD[i]:\n        node.bump()",
            "s.x = FIELD.setdefault(KEY, Node()).bump().a",
        ),
        (
            *("FIELD[KEY].a", "FIELD[KEY].b", "FIELD[1] == FIELD[2]", "FIELD[KEY] != Node(1)"),
            "list(FIELD.values()).index(FIELD[KEY])",
        ),
    ),
    "peers": Idiom(
        "{1: Peer(), 2: Peer()}",
        (
            "FIELD[KEY].a = VALUE",
            "for peer in FIELD.values():\n    if peer != FIELD[i]:\n        peer.a = VALUE",
        ),
        ("FIELD[KEY].a", "FIELD[1] == FIELD[KEY]", "list(FIELD.values()).index(FIELD[KEY])"),
    ),
    "versions": Idiom(
        "{1: Version(), 2: Version()}",
        ("FIELD[KEY].a = VALUE", "FIELD[KEY].b = VALUE", "FIELD[KEY] = Version(VALUE, VALUE)"),
        ("FIELD[KEY].b", "FIELD[1] == FIELD[2]", "FIELD[KEY] != Version(0, 1)"),
    ),
    "flags": Idiom(
        "{2: 0, 1: 0}",
        (
            "FIELD[KEY] = VALUE",
            "FIELD[1], FIELD[2] = FIELD[2], FIELD[1]",
            "FIELD |= {KEY: VALUE}",
            "old = FIELD\nFIELD = dict.fromkeys(FIELD, VALUE)\ns.x = old[i]",
        ),
        ("FIELD[KEY]", "next(iter(FIELD))", "max(FIELD, key=FIELD.get)", "FIELD == {1: 0, 2: 0}"),
    ),
    "table": Idiom(
        "{}",
        (*DICT_STATEMENTS, "FIELD |= {KEY: VALUE}", "FIELD = {**FIELD, KEY: VALUE}"),
        DICT_EXPRESSIONS,
    ),
    "arrivals": Idiom(
        "{}",
        ("FIELD[KEY] = VALUE", "FIELD[i] = 1", "if FIELD:\n    s.x = FIELD.popitem()[0]"),
        ("next(iter(FIELD), 0)", "max(FIELD, key=FIELD.get, default=0)", "len(FIELD)"),
    ),
    "ordered": Idiom(
        "OrderedDict()",
        (
            *DICT_STATEMENTS,
            "FIELD[i] = VALUE\nFIELD.move_to_end(i)",
            "if FIELD:\n    s.x = FIELD.popitem(last=False)[0]",
        ),
        (*DICT_EXPRESSIONS, "next(iter(FIELD), 0)"),
    ),
    "bag": Idiom(
        "Counter()",
        (
            "FIELD[KEY] += 1",
            "FIELD.update([KEY, KEY])",
            "FIELD.subtract({KEY: 1})",
            "FIELD -= Counter([KEY])",
        ),
        ("FIELD[KEY]", "FIELD.total()", "len(FIELD)"),
    ),
    "defaults": Idiom(
        "defaultdict(int)",
        ("FIELD[KEY] += 1", "s.x = FIELD[KEY] % 3", "FIELD.pop(KEY, 0)"),
        ("FIELD.get(KEY, 0)", "len(FIELD)", "KEY in FIELD"),
    ),
    "tallies": Idiom(
        "defaultdict(Node)",
        (
            "FIELD[KEY].bump()",
            "first, second = FIELD[KEY], FIELD[KEY]\nfirst.b = VALUE\ns.x = second.b",
            "s.x = FIELD.pop(KEY, Node()).a",
            "if FIELD:\n    s.x = FIELD.popitem()[1].a",
            "for node in FIELD.values():\n    node.b = VALUE",
        ),
        ("len(FIELD)", "sum(node.a + node.b for node in FIELD.values())"),
    ),
    "votes": Idiom(
        "Counter({2: 1})",
        (
            "FIELD[KEY] += 1",
            "FIELD += Counter({KEY: VALUE})",
            "del FIELD[KEY]",
            "FIELD = +FIELD",
            "FIELD[i] -= 1",
        ),
        ("FIELD[KEY]", "(FIELD.most_common(1) or [(0, 0)])[0][0]", "FIELD == Counter([2])", "len(FIELD)"),
    ),
    "recent": Idiom(
        "OrderedDict({1: Node(), 2: Node(1)})",
        (
            "FIELD.move_to_end(KEY)",
            "next(iter(FIELD.values())).bump()",
            "key, node = FIELD.popitem(last=False)\nFIELD[key] = node.bump()",
        ),
        ("next(reversed(FIELD))", "FIELD[KEY].a"),
    ),
    "registry": Idiom(
        "Registry()",
        ("FIELD.register(KEY)", "FIELD.pop(KEY, None)", "FIELD[KEY] = FIELD[KEY] % 2"),
        ("FIELD[KEY]", "FIELD.get(KEY, 0)", "len(FIELD)"),
    ),
    "hosts": Idiom(
        "{1: Host(), 2: Host(1)}",
        (
            "FIELD[KEY].votes[KEY] = VALUE",
            "FIELD[KEY].level = VALUE",
            "FIELD[KEY].a = VALUE",
            "FIELD[KEY] = deepcopy(FIELD[KEY])",
            "FIELD[KEY].votes = dict(FIELD[KEY].votes)",
            "FIELD[1], FIELD[2] = FIELD[2], FIELD[1]",
            "FIELD[1].votes, FIELD[2].votes = FIELD[2].votes, FIELD[1].votes",
            "votes = FIELD[i].votes\nFIELD[i] = Host()\nvotes[1] = 1\ns.x = len(votes)",
            "node = FIELD[i].node\nFIELD[i] = replace(FIELD[i], a=VALUE)\nnode.bump()",
            "(FIELD[i] or FIELD[3 - i]).node.bump()",
            "FIELD[KEY].votes.update(FIELD[KEY].votes)",
            "FIELD = dict(sorted(FIELD.items(), key=lambda item: -item[1].a))",
        ),
        (
            *("len(FIELD[KEY])", "bool(FIELD[KEY])", "FIELD[KEY].level", "FIELD[1] == FIELD[2]"),
            *("next(iter(FIELD[KEY].votes), 0)", "FIELD[1].votes.keys() <= FIELD[2].votes.keys()"),
            "next(iter(FIELD))",
        ),
    ),
    "gauge": Idiom("Gauge()", ("FIELD.a = VALUE", "FIELD.a += 1", "FIELD = Gauge(VALUE)"), ("FIELD.a",)),
    "roles": Idiom(
        "{}",
        ("FIELD[KEY] = choose([Node, Leader])()", "FIELD.pop(KEY, None)", "FIELD.get(KEY, Node()).bump()"),
        ("type(FIELD.get(KEY)) is Leader", "isinstance(FIELD.get(KEY), Leader)", "FIELD.get(KEY, Node()).b"),
    ),
    "groups": Idiom(
        "{}",
        (
            "FIELD[KEY] = FIELD.get(KEY, frozenset()) | {VALUE}",
            "FIELD[KEY] = FIELD.pop(KEY, frozenset()) - {VALUE}",
            "for key in [key for key, group in FIELD.items() if not group]:\n    del FIELD[key]",
        ),
        ("sum(map(len, FIELD.values()))", "next((key for key, group in FIELD.items() if 1 in group), 0)"),
    ),
    "log": Idiom(
        "()",
        (
            "FIELD += (VALUE,)",
            "entries = list(FIELD)\nentries.append(VALUE)\nentries.sort()\nFIELD = tuple(entries[-2:])",
            "if FIELD:\n    s.x, *rest = FIELD\n    FIELD = tuple(rest)",
        ),
        ("len(FIELD)", "FIELD.count(1)", "FIELD[-1:] == (1,)", "sum(FIELD)"),
    ),
    "best": Idiom(
        "Ballot(0)",
        ("FIELD = Ballot(KEY, VALUE)", "FIELD = max(FIELD, Ballot(KEY, VALUE))"),
        ("FIELD.n", "FIELD.payload", "FIELD == Ballot(1)"),
    ),
    "acks": Idiom(
        "frozenset()",
        ("FIELD |= {KEY}", "FIELD -= {KEY}", "keys = set(FIELD)\nkeys.add(KEY)\nFIELD = frozenset(keys)"),
        ("len(FIELD)", "KEY in FIELD", "FIELD >= {1, 2}", "min(FIELD, default=0)"),
    ),
    "sent": Idiom(
        "SetOf()",
        (
            "FIELD.add(Ack(KEY))",
            "FIELD.add(choose([Ack, Nack, Message])(KEY))",
            "FIELD.discard(Ack(KEY))",
            "FIELD |= {Nack(KEY)}",
            "FIELD -= set(FIELD.of(Message, n=KEY))",
            "old = frozenset(FIELD)\nFIELD.clear()\ns.x = len(old) % 3",
        ),
        ("len(FIELD)", "Ack(KEY) in FIELD", "len(FIELD.of(Message, n=KEY))", "len(FIELD.of(Ack))"),
    ),
    "net": Idiom(
        "Channel()",
        (
            "FIELD.send(Ack(VALUE))",
            "FIELD.send(choose([Ack, Nack])(KEY))",
            "FIELD.send(Nack(KEY))\ns.x = FIELD.receive().n",
            "s.x = FIELD.take(Ack).n",
            "if FIELD.next_is(Message):\n    s.x = FIELD.take(Message).n",
            "for message in list(FIELD)[:1]:\n    FIELD.send(message)",
            "FIELD.clear()",
        ),
        ("len(FIELD)", "bool(FIELD)", "FIELD.next_is(Nack)", "Ack(1) in FIELD", "FIELD.head == Ack(1)"),
    ),
    "replies": Idiom(
        "Channel()",
        ("FIELD.send(choose([None, 0, 1]))", "s.x = int(FIELD.receive() is None)"),
        ("len(FIELD)", "FIELD.is_empty"),
    ),
}

COMMON_STATEMENTS = ("s.x = VALUE", "require(VALUE != 1)", "s.x = choose([VALUE, VALUE])")
# Results other than a bool are true or false as in an `if` statement.
CONDITIONS = (
    "VALUE != 2",
    "VALUE <= VALUE",
    "2 - VALUE",
    "(VALUE - 1) or VALUE != 2",
    "1 + s.x and VALUE < 2",
)
# Each step consumes fuel, which keeps the state space small.
FUEL = 3


@st.composite
def model_sources(draw: st.DrawFn) -> str:
    """Return a module with `State`, the transitions ``step_N(s, i)`` for i in 1, 2, and the invariants ``holds_N``."""
    names = draw(st.lists(st.sampled_from(sorted(IDIOMS)), min_size=1, max_size=2, unique=True))
    statements = [t.replace("FIELD", f"s.{name}") for name in names for t in IDIOMS[name].statements]
    expressions = [t.replace("FIELD", f"s.{name}") for name in names for t in IDIOMS[name].expressions]

    def fill(template: str, keys: tuple[str, ...], literals: tuple[str, ...]) -> str:
        values = st.sampled_from([*literals, "s.x", *(f"(int({e}) % 3)" for e in expressions)])
        with_values = re.sub("VALUE", lambda _: draw(values), template)
        return re.sub("KEY", lambda _: draw(st.sampled_from(keys)), with_values)

    lines = ["@dataclass", "class State:", f"    fuel: int = {FUEL}", "    x: int = 0"]
    lines += [f"    {name}: object = field(default_factory=lambda: {IDIOMS[name].initial})" for name in names]
    for number in range(draw(st.integers(2, 3))):
        body = [draw(st.sampled_from(statements))]
        body += draw(st.lists(st.sampled_from([*statements, *COMMON_STATEMENTS]), max_size=2))
        text = fill("\n".join(body), ("i", "3 - i", "1"), ("i", "i", "1"))
        lines += ["", f"def step_{number}(s, i):", "    require(s.fuel)", "    s.fuel -= 1"]
        lines.append(textwrap.indent(text, "    "))
    for number in range(2):
        condition = fill(draw(st.sampled_from(CONDITIONS)), ("1", "2"), ())
        lines += ["", f"def holds_{number}(s):", f"    return {condition}"]
    return "\n".join(lines) + "\n"
