"""Draws the source of a small model from a seed, with a repair of it and a query."""

import random
import re
from contextlib import suppress
from dataclasses import dataclass
from textwrap import indent

from tests.checker.drawn.oracle import LIVENESS_KINDS, Oracle, Query
from tests.checker.drawn.state_graph import TooLargeError

MIN_STATES = 6
VARIANT = "off-by-one"

HEADER = """\
from dataclasses import dataclass, field, replace

from zabcheck.checker import Id, Model, SetOf, choose, ignored, option, require, require_bound

IDS = tuple(map(Id, {names!r}))

@dataclass(frozen=True)
class Scope:
    limit: int = option(2, "the highest value to which g counts")
    quorum: int = option(2, "a number of nodes, and not the name of a zoo.cfg")
    audit: int = option(0, "1 enables more properties, and changes no step")

@dataclass(frozen=True)
class Msg:
    to: object
    v: int

@ignored("seen")
@dataclass
class State:
    scope: Scope
    x: dict
    g: int = 0
    owner: object = None
    seen: int = 0
    net: SetOf = field(default_factory=SetOf)

def count(messages, i):
    return sum(m.to == i for m in messages)

model = Model("drawn", "A drawn model", Scope)
ids = model.identities(lambda scope: IDS)
model.initial(lambda scope: [State(scope, dict.fromkeys(IDS, 0), g) for g in range({initial_states})])
checked = model.assertion("asserted", "An assertion.")
"""

# In these templates, `i` is a node, {k} a number from 0 to 2, and {op} a comparison.
CONDITIONS = (
    "s.g {op} {k}",
    "s.g {op} {k}",
    "s.g {op} s.scope.limit",
    "s.owner is None",
    "not s.net",
    "len(s.net) < 2",
    "all(s.x[j] {op} {k} for j in IDS)",
    "any(s.x[j] {op} {k} for j in IDS)",
    "sum(s.x[j] > 0 for j in IDS) {op} s.scope.quorum",
    "all(s.x[m.to] {op} m.v for m in s.net)",
)
NODE_CONDITIONS = (
    "s.x[i] {op} {k}",
    "s.x[i] {op} s.g",
    "s.owner != i",
    "Msg(i, 0) not in s.net",
    "s.net.view(count, i) == 0",
    "not s.net.of(Msg, to=i, v=1)",
)
# These effects cannot be repeated forever.
PROGRESS_EFFECTS = ("require(s.g < s.scope.limit); s.g += 1",)
NODE_PROGRESS_EFFECTS = (
    "require(s.x[i] < s.scope.quorum); s.x[i] += 1",
    "require(s.x[i] == 0); s.x[i] = 1; s.net.add(Msg(i, s.g % 2))",
    "require(s.owner is None); s.owner = i",
)
EFFECTS = (
    "require(s.g != {k}); s.g = {k}",
    "s.g = choose((0, 1))",
    "s.g = min(s.g + 1, s.scope.limit)",
    "s.g = choose(range(s.scope.limit, -1, -2))",
    "require(s.owner is not None); s.owner = None",
)
NODE_EFFECTS = (
    "s.x[i] = (s.x[i] + 1) % 3; s.seen += 1",
    "require(s.x[i] > 0); s.x[i] = 0",
    "s.owner = i",
    "s.x[i] = s.scope.quorum % 3",
    "s.net.update(Msg(j, 0) for j in IDS if j != i)",
)
NODE_CHOICES = (
    "i = choose(IDS)",
    "i = choose(IDS)",
    "m = choose(s.net); i = m.to; s.net.remove(m)",
    "m = choose(s.net); i = m.to; s.x[i] = m.v",
)
SUMMARY = "(s.g, sorted(s.x[j] for j in IDS), len(s.net))"
STEP_CONDITIONS = ("s.x[i] <= t.x[i]", "s.g <= t.g", "len(s.net) <= len(t.net)")
TRANSITION_KINDS = {
    "fair=True": 4,
    "fair='strongly'": 2,
    "fair=False": 1,
    "fault=True": 1,
    "intervention=True": 1,
}
SKIPPING_KEYWORDS = ("opt_in=True", "needs={'audit': 1}")

# Edits that a user might make after a violation, as (pattern, replacement). None adds a state.
REPAIRS = (
    (r"fair=(True|False)", "fair='strongly'"),
    (r"(fault|intervention)=True", "fair=True"),
    (r"fair=False", "fault=True"),
    (r"require\(", "require_bound("),
    *((rf"(def t{number}\(.*\n)", r"\1    require(False)\n") for number in range(3)),
)


@dataclass(frozen=True)
class Case:
    source: str
    repaired_source: str
    query: Query
    failing_query: Query | None
    """A query with a violation or an unreached goal, if the model has one. The repair often corrects it."""
    is_lopsided: bool
    """Whether the first node may have a bound where the others have a guard, which makes the model asymmetric."""


def draw_case(seed):
    """Return the first case of ``seed`` whose state graph is neither trivial nor too large for the oracle."""
    draws = random.Random(seed)
    while True:
        with suppress(TooLargeError):
            if case := _Generator(draws).draw_case():
                return case


class _Generator:
    def __init__(self, draws):
        self._random = draws
        self._has_bounds = self._chance(0.6)
        self._is_lopsided = self._has_bounds and self._chance(0.35)
        self._terminates = self._chance(0.35)  # other models have few states without a successor

    def draw_case(self):
        names, initial_states = self._random.choice(("ab", "ab", "abc")), self._random.choice((1, 1, 2))
        parts = [
            HEADER.format(names=names, initial_states=initial_states),
            *map(self._draw_transition, range(self._random.randint(3, 5))),
            *self._draw_properties(),
            self._draw_variant(),
        ]
        oracle = Oracle(source := "\n".join(parts))
        query = self._draw_query(oracle)
        oracle = Oracle(source := source + self._draw_leads_to(oracle.answer(query).graph))
        # Nearly every model violates some property, but the front ends differ most on a pass.
        if self._chance(0.6):
            source, query = self._make_pass(source, oracle, query)
        oracle = Oracle(source)
        if len(oracle.answer(query).graph.states) < MIN_STATES:
            return None
        failing_query = self._draw_failing_query(oracle, query)
        oracle.answer(Query(oracle.answer(query).options))  # the graph without the variant must be small too
        return Case(source, self._draw_repair(source, failing_query), query, failing_query, self._is_lopsided)

    def _chance(self, probability):
        return self._random.random() < probability

    def _fill(self, templates):
        template = self._random.choice(templates)
        return template.format(k=self._random.randrange(3), op=self._random.choice(("==", "!=", "<=", ">=")))

    def _draw_condition(self, *, has_node=False):
        templates = CONDITIONS + (2 * NODE_CONDITIONS if has_node else ())
        if self._chance(0.3):
            return f"({self._fill(templates)} {self._random.choice(('and', 'or', 'or'))} {self._fill(templates)})"
        return self._fill(templates)

    def _draw_transition(self, number):
        has_parameter = self._chance(0.6)
        has_node = has_parameter or self._chance(0.6)
        body = [
            f"require({self._draw_condition(has_node=has_node)})"
            for _ in range(self._random.choice((0, 1, 1, 1, 2)))
        ]
        if self._is_lopsided and has_node and self._chance(0.6):
            bound = self._fill(NODE_CONDITIONS)
            body += [f"require_bound({bound} or i != IDS[0])", f"require({bound})"]
        elif self._has_bounds and self._chance(0.4):
            body += [f"require_bound({self._draw_condition(has_node=has_node)})"]
        body += [self._draw_effect(has_node=has_node) for _ in range(self._random.choice((1, 1, 2)))]
        if self._chance(0.25):
            first, second = (self._draw_condition(has_node=has_node) for _ in range(2))
            # With this guard or bound, the assertion fails only in disabled steps.
            guard = self._random.choice(
                ("", f"; require({first})", *[f"; require_bound({first})"] * 2 * self._has_bounds)
            )
            condition = first if guard else f"{first} or {second}"
            body.insert(
                self._random.randint(0, len(body)), f"checked.check({condition}, lambda: 'false'){guard}"
            )
        if has_node and not has_parameter:
            body.insert(0, self._random.choice(NODE_CHOICES))
        (kind,) = self._random.choices(list(TRANSITION_KINDS), TRANSITION_KINDS.values())
        kind = "fault=True" if number == 2 and self._chance(0.8) else kind
        decorator = f"@model.transition({'over=ids, ' * has_parameter}{kind})"
        return _format_function(decorator, f"t{number}(s{', i' * has_parameter})", "\n".join(body))

    def _draw_effect(self, *, has_node):
        templates = PROGRESS_EFFECTS + NODE_PROGRESS_EFFECTS * has_node
        effect = self._fill(templates if self._terminates else templates + EFFECTS + NODE_EFFECTS * has_node)
        return (
            effect.replace("require(", "require_bound(") if self._has_bounds and self._chance(0.3) else effect
        )

    def _draw_properties(self):
        yield self._draw_property("invariant", "inv", terms=2)
        yield self._draw_property("invariant", "inv2", terms=4)
        coverage = ["reached_with={'limit': 3}"] * self._chance(0.3)
        yield self._draw_property("goal", "goal", *coverage, terms=2)
        for number in "12":
            yield self._draw_property("eventually", f"ev{number}")
            yield self._draw_property("recoverable", f"rec{number}")
        yield self._draw_property("leads_to", "lead1")
        if self._chance(0.25):
            yield self._draw_property("goal", "stall", "exempts='a stall'", terms=2)
        if self._terminates or self._chance(0.7):
            body = f"return {self._draw_condition()} and {self._draw_condition()}"
            yield _format_function("@model.final", "final(s)", body)
        if self._chance(0.25):
            body = f"return {self._draw_condition()} or {self._draw_condition()}"
            yield _format_function("@model.constraint", "small(s)", body)
        if self._chance(0.4):
            body = f"return {self._random.choice(STEP_CONDITIONS)} or {self._draw_condition(has_node=True)}"
            yield _format_function("@model.step_property(over=ids)", "step(s, t, i)", body)

    def _draw_leads_to(self, graph):
        """Return a property that leads from a reachable state to later ones, so that a fault can make a difference."""

        def summarize(number):
            state = graph.states[number]
            return state.g, sorted(state.x.values()), len(state.net)

        def list_successors(number):
            return [e.target for e in graph.edges[number] if not e.transition.fault and e.target != number]

        exposed = [
            n
            for n, edges in enumerate(graph.edges)
            if any(e.transition.fault and e.target != n for e in edges)
        ]
        first = self._random.choice([n for n in exposed if list_successors(n)] or [0])
        later = {first}
        for _ in range(self._random.randint(1, 3)):
            later = {target for number in later for target in list_successors(number) or [number]}
        return (
            f"\ndef lead2(s):\n    return {SUMMARY} in {list(map(summarize, sorted(later)))}\n"
            f"model.leads_to(lambda s: {SUMMARY} == {summarize(first)}, lead2)\n"
        )

    def _draw_property(self, kind, name, *keywords, terms=1):
        has_node = self._chance(0.4)
        parameters, keywords = "s" + ", i" * has_node, [*["over=ids"] * has_node, *keywords]
        if kind in ("eventually", "recoverable") and self._chance(0.5):
            keywords.append(f"when=lambda {parameters}: {self._draw_condition(has_node=has_node)}")
        if kind in LIVENESS_KINDS and self._chance(0.3):
            keywords.append(f"spare_bounds=lambda s: {self._draw_condition()}")
        if kind != "goal" and self._chance(0.3):
            keywords.append("exercised_by='goal'")
        if kind != "goal" and self._chance(0.15):
            keywords.append(self._random.choice(SKIPPING_KEYWORDS))
        body = (" and " if kind == "goal" else " or ").join(
            self._draw_condition(has_node=has_node) for _ in range(terms)
        )
        if kind == "leads_to":
            condition = self._draw_condition(has_node=has_node)
            arguments = ", ".join([f"lambda {parameters}: {condition}", name, *keywords])
            return f"def {name}({parameters}):\n    return {body}\nmodel.leads_to({arguments})\n"
        return _format_function(
            f"@model.{kind}({', '.join(keywords)})", f"{name}({parameters})", f"return {body}"
        )

    def _draw_variant(self):
        """Return a variant that gives another scope when it is applied twice."""
        option = self._random.choice(("limit", "quorum"))
        keywords = ", caught_by=('inv',)" * self._chance(0.5) + ", needs={'limit': 3}" * self._chance(0.2)
        body = f"return replace(scope, {option}=scope.{option} {self._random.choice('+-')} 1)"
        return _format_function(f"@model.variant({VARIANT!r}, 'off by one'{keywords})", "shift(scope)", body)

    def _draw_query(self, oracle):
        options = {name: self._random.randint(1, 3) for name in ("limit", "quorum") if self._chance(0.4)}
        selected = self._random.sample(oracle.selectable, self._random.choice((0, 0, 0, 1, 2, 3)))
        selected += ["goal"] * (bool(selected) and "goal" not in selected and self._chance(0.3))
        return Query(
            options | ({"audit": 1} if self._chance(0.1) else {}),
            (VARIANT,) * self._chance(0.5),
            tuple(selected),
        )

    def _make_pass(self, source, oracle, query):
        """Return a source and a query that leave out the violated properties, and perhaps the inconclusive ones."""
        answer = oracle.answer(oracle.reselect(query, oracle.selectable))
        failing = answer.list_with_verdict("violated", *["incomplete"] * self._chance(0.5))
        failing = [name for name in failing if name != "goal"]  # a goal counts only if it is selected
        for name in failing:
            if name == "Deadlock":
                source = re.sub(r"@model.final\n.*\n.*\n", "", source)
            elif name == "asserted":
                source = re.sub(r" +checked.check.*\n", "", source)
            else:  # an omitted property stays in the model, where a front end could mistake it for one that holds
                decorator = rf"(@model\.\w+\()(?!.*(?:opt_in|needs))(.*\ndef {name}\()"
                keyword = self._random.choice(SKIPPING_KEYWORDS)
                source = re.sub(decorator, rf"\1{keyword}, \2", source)
                source = re.sub(rf"(leads_to\((?!.*(?:opt_in|needs)).*, {name})\b", rf"\1, {keyword}", source)
        selected = tuple(name for name in query.properties if name not in failing)
        return source, Query(query.options, query.variants, selected)

    def _draw_failing_query(self, oracle, query):
        if oracle.answer(query).verdict == "violated":
            return query
        names = oracle.answer(oracle.reselect(query, oracle.selectable)).list_with_verdict(
            "violated", "unreached"
        )
        return oracle.reselect(query, [self._random.choice(names)]) if names else None

    def _draw_repair(self, source, failing_query):
        for repair in self._random.sample(REPAIRS, 4):
            repaired = re.sub(*repair, source)
            if not failing_query or Oracle(repaired).answer(failing_query).verdict != "violated":
                break
        return repaired


def _format_function(decorator, signature, body):
    return f"{decorator}\ndef {signature}:\n{indent(body, '    ')}\n"
