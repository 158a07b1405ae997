"""Generates small models that share objects, and explores them on plain Python objects without using the checker.

In a template, ``NODE``, ``TABLE``, ``QUEUE``, ``SET`` and ``FLAGS`` stand for a random place of that kind. ``ref(x)``
marks an object that is stored: the checker and Python get ``x``, and the run that imitates copying gets a copy.
"""

from __future__ import annotations

import re
import textwrap
from collections import deque
from copy import copy, deepcopy
from dataclasses import dataclass, field, is_dataclass, replace
from functools import partial
from random import Random

from zabcheck import checker

PRELUDE = """\
@dataclass(eq={eq})
class Node:
    x: int = 0

@dataclass
class Host:
    node: Node
    inbox: Channel
    seen: SetOf
    flags: dict

@dataclass
class State:
    a: Node
    b: Node
    nodes: dict
    g: Host
    h: Host
    jobs: dict
    running: dict
    net: Channel
    sent: SetOf
    pc: int = 0
    out: int = 0

def make_host():
    return Host(Node(), Channel(), SetOf(), {{1: 0, 2: 0}})
"""
PLACES = {
    "NODE": ("s.a", "s.b", "s.nodes[i]", "s.nodes[1]", "s.g.node", "s.h.node"),
    "TABLE": ("s.jobs", "s.running"),
    "QUEUE": ("s.net", "s.g.inbox", "s.h.inbox"),
    "SET": ("s.sent", "s.g.seen", "s.h.seen"),
    "FLAGS": ("s.g.flags", "s.h.flags"),
    "HOST": ("s.g", "s.h"),
    "KEY": ("i", "1", "3 - i"),
}
SHARING = (
    *(f"{kind} = ref({kind})" for kind in ("NODE", "NODE", "TABLE", "QUEUE", "SET", "FLAGS", "HOST")),
    "s.nodes = ref(dict.fromkeys((1, 2), Node()))",
    "TABLE = ref(dict(TABLE))",
    "TABLE = ref({k: n for k, n in TABLE.items() if n.x == 0})",
    "HOST = ref(copy(HOST))",
    "HOST = ref(replace(HOST, node=NODE))",
    "n = Node(i)\nNODE = ref(n)\nNODE = ref(n)",
    "n = Node()\nNODE = ref(n)\nNODE.x = i\ns.out = n.x",
    "n = SetOf()\nSET = ref(n)\nSET = ref(n)",
)
# Not for an initial state, in which a dict with entries has fixed keys.
SHARING_IN_STEPS = (
    "TABLE[KEY] = ref(NODE)",
    "TABLE = ref(dict(enumerate([Node()] * 2, 1)))",
    "NODE = ref(s.nodes[choose((1, 2))])",
    "if i in s.jobs:\n    s.running[KEY] = ref(s.jobs[i])",
    "if i in s.jobs:\n    NODE = ref(s.jobs[i])",
    "TABLE.update(ref(dict(TABLE)))",
    "TABLE.setdefault(KEY, ref(NODE))",
)
HARMLESS = (
    "s.a, s.b = ref(s.b), ref(s.a)",
    "s.g, s.h = ref(s.h), ref(s.g)",
    "s.jobs, s.running = ref(s.running), ref(s.jobs)",
    "s.a = ref(s.nodes[i])\ns.nodes[i] = Node()",
    "s.b = ref(s.a)\ns.b.x = i\ns.a = Node()",
    "if i in s.jobs:\n    s.running[KEY] = ref(s.jobs.pop(i))",
    "if i in s.jobs:\n    s.running[i] = ref(s.jobs[i])\n    del s.jobs[i]",
    "NODE = replace(NODE)",
    "HOST = deepcopy(HOST)",
    "TABLE = deepcopy(TABLE)",
    "NODE = Node(i)",
    "HOST = make_host()",
    "TABLE[KEY] = Node()",
    "TABLE.pop(KEY, None)",
)
WRITES = (
    *(
        "NODE.x = i",
        "NODE.x = (NODE.x + 1) % 3",
        "NODE.x = 0",
        "QUEUE.send(i)",
        "QUEUE.clear()",
        "SET.add(i)",
    ),
    *("FLAGS[KEY] = 1", "TABLE.clear()", "TABLE.setdefault(KEY, Node()).x = 2", "s.out = choose((0, 1))"),
    "for n in TABLE.values():\n    n.x = i",
    "for n in s.nodes.values():\n    n.x = i",
)
CONDITIONS = (
    *(
        "NODE.x == 1",
        "NODE.x == 2",
        "NODE.x != NODE.x",
        "len(QUEUE) > 0",
        "2 in SET",
        "FLAGS[1] == 1",
        "s.out == 1",
    ),
    *(
        "len(TABLE) == 2",
        "any(n.x for n in TABLE.values())",
        "NODE is NODE",
        "NODE == NODE",
        "TABLE.get(1) is NODE",
    ),
)
STEPS = 3


def generate(seed: int) -> str:
    """Return the source of the functions ``initial``, ``step`` and ``invariant``."""
    random = Random(seed)
    # Few places per model make it likely that its statements meet.
    places = {kind: random.sample(names, min(3, len(names))) for kind, names in PLACES.items()}

    def draw(templates: tuple[str, ...]) -> str:
        return re.sub(
            "|".join(places), lambda match: random.choice(places[match[0]]), random.choice(templates)
        )

    def draw_block() -> str:
        kinds = random.choices(
            (SHARING + SHARING_IN_STEPS, HARMLESS, WRITES), (3, 2, 4), k=random.randint(1, 2)
        )
        guard = [f"require(not ({draw(CONDITIONS)}))"] * (random.random() < 0.15)
        return textwrap.indent("\n".join([*guard, *map(draw, kinds)]), " " * 8)

    shared = textwrap.indent(draw(SHARING), "    ") if random.random() < 0.3 else ""
    blocks = "\n".join(f"    if action == {action}:\n{draw_block()}" for action in range(3))
    return f"""{PRELUDE.format(eq=random.random() < 0.8)}
def initial():
    i = 1
    s = State(Node(), Node(), {{1: Node(), 2: Node()}}, make_host(), make_host(), {{}}, {{}}, Channel(), SetOf())
{shared}
    return s

def step(s, action, i):
    require(s.pc < {STEPS})
    s.pc += 1
{blocks}

def invariant(s):
    i = 2
    return not (s.pc > 1 and ({draw(CONDITIONS)}) and ({draw(CONDITIONS)}))
"""


ARGUMENTS = [(action, i) for action in range(3) for i in (1, 2)]
_COMMON = {
    "__name__": __name__,
    "dataclass": dataclass,
    "replace": replace,
    "copy": copy,
    "deepcopy": deepcopy,
}


def build_model(source: str) -> checker.Model:
    names = _COMMON | {name: getattr(checker, name) for name in ("Channel", "SetOf", "require", "choose")}
    exec(compile(source.replace("ref(", "("), "generated.py", "exec"), names)  # noqa: S102
    model = checker.Model("generated", "a model that may share objects", Scope)
    model.initial(lambda scope: names["initial"]())
    model.transition(over=lambda scope: ARGUMENTS)(names["step"])
    model.invariant()(names["invariant"])
    model.final(lambda _: True)
    return model


@dataclass(frozen=True)
class Scope:
    pass


class _Queue(list):
    send = list.append


class _DisabledError(Exception):
    pass


def _require(condition):
    if not condition:
        raise _DisabledError


def _choose(taken, options):
    return options[next(taken)]


def _unshare(value):
    """Return a deep copy in which no object is in two places."""
    if is_dataclass(value):
        return replace(value, **{name: _unshare(member) for name, member in vars(value).items()})
    return (
        {key: _unshare(member) for key, member in value.items()} if isinstance(value, dict) else copy(value)
    )


def _freeze(value, numbers=None):
    """Return a hashable form of a state. With ``numbers``, it also tells which objects are the same."""
    if isinstance(value, int):
        return value
    number = None if numbers is None else numbers.setdefault(id(value), len(numbers))
    if isinstance(value, (list, set)):
        return number, tuple(value if isinstance(value, list) else sorted(value))
    members = value if isinstance(value, dict) else vars(value)
    return number, *((key, _freeze(members[key], numbers)) for key in sorted(members))


@dataclass
class Exploration:
    """The reachable behavior. ``is_harmless`` says that copying changes no evaluation in any reachable state."""

    holds: bool = True
    is_harmless: bool = True
    shares: bool = False
    states: set = field(default_factory=set)


def explore(source: str, *, copies: bool = False) -> Exploration:
    """Explore the states that Python reaches or, with ``copies``, those that are reached if every assignment copies."""
    names = _COMMON | {"Channel": _Queue, "SetOf": set, "require": _require, "ref": lambda value: value}
    exec(source, names)  # noqa: S102
    result, start = Exploration(), (_unshare if copies else copy)(names["initial"]())

    def list_successors(state, arguments, copier, ref):
        successors, names["ref"] = [], ref
        for choices in ((0, 0), (0, 1), (1, 0), (1, 1)) if "choose" in source else ((),):
            names["choose"] = partial(_choose, iter(choices))
            successor = copier(state)
            try:
                names["step"](successor, *arguments)
            except _DisabledError:
                continue
            successors.append(successor)
        return successors

    queue, seen = deque([start]), {_freeze(start, {})}
    while queue:
        state = queue.popleft()
        holds, tree = names["invariant"](state), _unshare(state)
        result.states.add(_freeze(state))
        result.holds &= holds
        result.shares |= _freeze(state, {}) != _freeze(tree, {})
        result.is_harmless &= holds == names["invariant"](tree)
        for arguments in ARGUMENTS if state.pc < STEPS else ():
            successors = list_successors(state, arguments, deepcopy, lambda value: value)
            copied = list_successors(state, arguments, _unshare, _unshare)
            result.is_harmless &= set(map(_freeze, successors)) == set(map(_freeze, copied))
            for successor in copied if copies else successors:
                if (key := _freeze(successor, {})) not in seen:
                    seen.add(key)
                    queue.append(successor)
    return result
