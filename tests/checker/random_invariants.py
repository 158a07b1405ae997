"""Generates the source of random invariants, for a model in which three nodes send messages to a growing set."""

from __future__ import annotations

from dataclasses import dataclass, field
from random import Random
from textwrap import indent

from zabcheck.checker import Id, Model, SetOf, choose, option, require

IDS = (Id("a"), Id("b"), Id("c"))


@dataclass(frozen=True)
class Scope:
    steps: int = option(3, "the number of messages to send")
    leader: bool = option(False, "whether one node starts with a higher ballot")


@dataclass(frozen=True)
class Ask:
    src: Id
    bal: int


@dataclass(frozen=True)
class Reply:
    src: Id
    dst: Id
    bal: int


@dataclass
class Node:
    ballot: int = 0
    heard: SetOf[Ask] = field(default_factory=SetOf)


@dataclass
class State:
    scope: Scope
    nodes: dict[Id, Node]
    first: Id | None
    msgs: SetOf[Ask | Reply] = field(default_factory=SetOf)
    log: tuple[int, ...] = ()


def build(predicate):
    """Return the model with ``predicate`` as its property, and any end."""
    model = Model("messages", "ballots and replies", Scope)
    model.identities(lambda _: IDS)
    model.final(lambda _: True)

    @model.initial
    def initial(scope):
        first = IDS[1] if scope.leader else None
        return State(scope, {i: Node(int(i == first)) for i in IDS}, first)

    @model.transition(over=lambda _: IDS)
    def ask(s, i):
        require(len(s.log) < s.scope.steps)
        s.log += (0,)
        s.nodes[i].ballot += 1
        s.msgs.add(Ask(i, s.nodes[i].ballot))

    @model.transition(over=lambda _: IDS)
    def reply(s, i):
        require(len(s.log) < s.scope.steps)
        m = choose(s.msgs.of(Ask))
        require(m.src != i and m.bal > s.nodes[i].ballot)
        s.log += (1,)
        s.nodes[i].ballot = m.bal
        s.nodes[i].heard.add(m)
        s.msgs.add(Reply(i, m.src, m.bal))
        if choose((False, True)):
            s.msgs.discard(m)

    model.invariant(name="p")(predicate)
    return model


class InvariantGenerator:
    """Writes a module that defines the invariant ``p``. ``bound`` lists the variables in scope as (kind, name)."""

    def __init__(self, seed):
        self._random = Random(seed)
        self._names = (f"v{number}" for number in range(1000))
        self._helpers = []

    def _pick(self, *options):
        return self._random.choice(options)

    def write_module(self):
        body = self._write_block([], 2)
        header = f"from itertools import combinations\nfrom {__name__} import IDS, Ask, Reply\n"
        return "\n".join([header, *self._helpers, f"def p(s):\n{indent(body, '    ')}\n    return True\n"])

    def _write_number(self, bound):
        options = ["len(s.log)"] * (not bound or self._random.random() < 0.2)
        for kind, name in bound:
            options += {
                "message": [f"{name}.bal", f"{name}.bal", f"s.nodes[{name}.src].ballot"],
                "id": [f"s.nodes[{name}].ballot"],
                "node": [f"{name}.ballot"],
                "number": [name],
            }[kind]
        return self._pick(*options)

    def _write_test(self, bound):
        """Return a condition that is often false."""
        ids = [f"{n}.src" if kind == "message" else n for kind, n in bound if kind in ("message", "id")]
        options = [f"{self._write_number(bound)} {self._pick('<', '>', '==')} {self._pick(1, 2)}"] * 3
        options += [f"isinstance({name}, Reply)" for kind, name in bound if kind == "message"]
        options += [f"{self._pick(*ids)} == {self._pick(*ids, 's.first')}"] * 2 if ids else []
        if self._random.random() < 0.1:  # not symmetric
            return f"{self._pick(*ids)} == IDS[2]" if ids else "s.nodes[IDS[0]].ballot > 1"
        return self._pick(*options)

    def _write_atom(self, bound):
        """Return a condition that is usually true."""
        first, second = self._write_number(bound), self._write_number(bound)
        return self._pick(
            *[f"{first} <= {self._pick(2, 3, 4, 4)}"] * 5,
            *[f"{first} - {second} <= {self._pick(1, 2, 3, 4)}"] * 5,
            f"12 // ({self._pick(3, 4, 5)} - {first}) > 0",
            f"len(s.msgs) <= {first} + {self._pick(2, 4)}",
            f"any(w.bal >= {first} - 2 for w in {self._pick('s.msgs', 's.msgs.of(Ask)')})",
            f"(Ask(IDS[0], {first}) not in s.msgs or {second} < 4)",
            f"{first} + {self._pick(0, 1)}",
        )

    def _write_loop(self, bound):
        """Return ``TARGET in ITERABLE`` and the variables that are then bound."""
        name, other = next(self._names), next(self._names)
        sets = ["s.msgs"] * 4 + ["s.msgs.of(Ask)", "s.msgs.of(Reply)", "sorted(s.msgs, key=repr)"]
        sets += [f"s.msgs.of(Ask, bal={self._write_number(bound)})"]
        sets += [f"s.msgs.of(Ask | Reply, dst={n})" for k, n in bound if k == "id" and self._pick(0, 0, 1)]
        sets += [f"s.msgs.of(Reply, src={n})" for kind, n in bound if kind == "id"]
        sets += [f"{n}.heard" for kind, n in bound if kind == "node"] * 4
        iterable, *kinds = self._pick(
            *[(self._pick(*sets), "message")] * 12,
            (self._pick("IDS", "s.nodes"), "id"),
            ("s.nodes.values()", "node"),
            ("s.nodes.items()", "id", "node"),
            ("combinations(IDS, 2)", "id", "id"),
            self._pick(
                ("enumerate(s.nodes.values())", "number", "node"), ("IDS[:2]", "id"), ("s.log", "number")
            ),
        )
        variables = list(zip(kinds, (name, other), strict=False))
        return f"{', '.join(n for _, n in variables)} in {iterable}", bound + variables

    def _write_condition(self, bound, depth):
        form = self._pick("all", "all", "any", "and", "or", "helper", "atom" if bound else "all")
        if depth == 0 or form == "atom":
            return self._write_atom(bound)
        if form == "and":
            return f"({self._write_condition(bound, depth)} and {self._write_condition(bound, depth - 1)})"
        if form == "or":
            return f"({self._write_test(bound)} or {self._write_condition(bound, depth)})"
        if form == "helper":
            call = f"{next(self._names)}({', '.join(['s', *(name for _, name in bound)])})"
            self._helpers.append(
                f"def {call}:\n{indent(self._write_block(bound, depth), '    ')}\n    return True\n"
            )
            return call
        loop, inner = self._write_loop(bound)
        clause = f"for {loop}" + self._pick("", f" if {self._write_test(inner)}")
        body = self._write_condition(inner, depth - 1)
        return f"all({body} {clause})" if form == "all" else f"(not any(not {body} {clause}))"

    def _write_block(self, bound, depth, skip="return True"):
        """Return statements that return ``False`` or else continue."""
        messages = [name for kind, name in bound if kind == "message"]
        form = self._pick("if", "if", "if", "for", "for", "guard", "variable", "match" if messages else "if")
        name = next(self._names)
        if depth and form == "for":
            loop, inner = self._write_loop(bound)
            return f"for {loop}:\n{indent(self._write_block(inner, depth - 1, 'continue'), '    ')}"
        if form == "guard":
            return f"if {self._write_test(bound)}:\n    {skip}\n{self._write_block(bound, depth, skip)}"
        if depth and form == "variable":
            body = self._write_condition([*bound, ("message", f"{name}m")], depth - 1)
            other_use = self._pick("", "", f" or len({name}) > 2")
            return f"{name} = s.msgs.of(Ask)\nif not all({body} for {name}m in {name}){other_use}:\n    return False"
        if form == "match":
            body = self._write_atom([*bound, ("number", name)])
            return f"match {messages[-1]}:\n    case Reply(bal={name}) if not {body}:\n        return False"
        return f"if not {self._write_condition(bound, depth)}:\n    return False"
