"""Draws the source of a small model from a seed, with a repair of it and a query."""

import random
import re
from contextlib import suppress
from dataclasses import dataclass
from textwrap import indent

from tests.checker.drawn.edits import REPAIRS, remove_violations, settle_doubts
from tests.checker.drawn.oracle import LIVENESS_KINDS, Oracle, Query
from tests.checker.drawn.state_graph import TooLargeError
from tests.checker.drawn.templates import (
    ASSERTION,
    CONDITIONS,
    EFFECTS,
    FLAG_PROPERTIES,
    HEADER,
    IDLE_TRANSITIONS,
    NODE_CHOICES,
    NODE_CONDITIONS,
    NODE_EFFECTS,
    NODE_PROGRESS_EFFECTS,
    PROGRESS_EFFECTS,
    SHARING_EFFECTS,
    SKIPPING_KEYWORDS,
    STEP_CONDITIONS,
    SUMMARY,
    TRANSITION_KINDS,
)

MIN_STATES = 6
VARIANT = "off-by-one"
ALL_KINDS = ("invariant", "goal", "liveness", "step", "final")
# The kinds of properties that a model may have, with their weights. With few of them, a check may test nothing.
PROPERTY_KINDS = {
    ALL_KINDS: 20,
    (): 1,
    ("goal",): 1,
    ("final",): 1,
    ("goal", "final"): 1,
    ("flag", "final"): 3,
}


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
        self._terminates = self._chance(0.7)  # other models have few states without a successor
        (self._kinds,) = draws.choices(list(PROPERTY_KINDS), PROPERTY_KINDS.values())
        self._has_flag = "flag" in self._kinds or (self._kinds is ALL_KINDS and self._chance(0.2))

    def draw_case(self):
        source = self._draw_source()
        oracle = Oracle(source)
        query = self._draw_query(oracle)
        if self._terminates and not oracle.answer(query).ends and self._chance(0.5):
            return None
        if self._kinds is ALL_KINDS:
            source += self._draw_leads_to(oracle.answer(query).graph)
        # Nearly every model violates some property, but the front ends differ most on a pass.
        if self._chance(0.8):
            source, query = settle_doubts(self._random, *remove_violations(self._random, source, query))
        source += self._draw_guarantees(Oracle(source))
        oracle = Oracle(source)
        if len(oracle.answer(query).graph.states) < MIN_STATES:
            return None
        failing_query = self._draw_failing_query(oracle, query)
        # The graph without the variant must be small too.
        oracle.answer(Query(oracle.answer(query).options))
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

    def _draw_source(self):
        names, initial_states = self._random.choice(("ab", "ab", "abc")), self._random.choice((1, 1, 2))
        transitions = [self._draw_transition(number) for number in range(self._random.randint(3, 5))]
        if self._has_flag and self._chance(0.25):
            transitions.append(self._random.choice(IDLE_TRANSITIONS))
        parts = [HEADER.format(names=names, initial_states=initial_states)]
        if any("checked" in each for each in transitions) or (self._kinds is ALL_KINDS and self._chance(0.1)):
            parts.append(ASSERTION)
        return "\n".join([*parts, *transitions, *self._draw_properties(), self._draw_variant()])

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
        if "step" in self._kinds and self._chance(0.25):
            first, second = (self._draw_condition(has_node=has_node) for _ in range(2))
            # With this guard or bound, the assertion fails only in disabled steps.
            guard = self._random.choice(
                ("", *[f"; require({first})"] * 2, *[f"; require_bound({first})"] * 2 * self._has_bounds)
            )
            condition = first if guard else f"{first} or {second}"
            body.insert(
                self._random.randint(0, len(body)), f"checked.check({condition}, lambda: 'false'){guard}"
            )
        if self._has_flag and self._chance(0.3):
            body.append(f"if {' and '.join(self._draw_condition() for _ in range(3))}: s.error = True")
        if not self._terminates and self._chance(0.15):
            body.append(self._random.choice(SHARING_EFFECTS))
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
        if "invariant" in self._kinds:
            yield self._draw_property("invariant", "inv", terms=2)
            yield self._draw_property("invariant", "inv2", terms=4)
        if "goal" in self._kinds:
            coverage = ["reached_with={'limit': 3}"] * self._chance(0.3)
            yield self._draw_property("goal", "goal", *coverage, terms=2)
        if "liveness" in self._kinds:
            for number in "12":
                yield self._draw_property("eventually", f"ev{number}")
                yield self._draw_property("recoverable", f"rec{number}")
            yield self._draw_property("leads_to", "lead1")
        if self._has_flag:
            yield self._random.choice(FLAG_PROPERTIES)
        if self._kinds and self._chance(0.25):
            yield self._draw_property("goal", "stall", "exempts='a stall'", terms=2)
        if "final" in self._kinds and self._chance(0.5):
            condition = f"{self._draw_condition()} and {self._draw_condition()}"
            body = self._random.choice((condition, condition, "True", "False"))
            yield _format_function("@model.final", "final(s)", f"return {body}")
        if self._chance(0.25):
            body = f"return {self._draw_condition()} or {self._draw_condition()}"
            yield _format_function("@model.constraint", "small(s)", body)
        if "step" in self._kinds and self._chance(0.4):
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
        domain = "over=lambda scope: ()" if self._chance(0.05) else "over=ids"
        parameters, keywords = "s" + ", i" * has_node, [*[domain] * has_node, *keywords]
        if kind in ("eventually", "recoverable") and self._chance(0.5):
            keywords.append(f"when=lambda {parameters}: {self._draw_condition(has_node=has_node)}")
        if kind in LIVENESS_KINDS and self._chance(0.3):
            keywords.append(f"spare_bounds=lambda s: {self._draw_condition()}")
        if kind != "goal" and self._chance(0.3):
            keywords.append("exercised_by='goal'")
        if kind != "goal" and self._chance(0.08):
            keywords.append("idle='nothing tests it'")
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
        is_caught = "invariant" in self._kinds and self._chance(0.5)
        keywords = ", caught_by=('inv',)" * is_caught + ", needs={'limit': 3}" * self._chance(0.2)
        body = f"return replace(scope, {option}=scope.{option} {self._random.choice('+-')} 1)"
        return _format_function(f"@model.variant({VARIANT!r}, 'off by one'{keywords})", "shift(scope)", body)

    def _draw_guarantees(self, oracle):
        names = [name for name in oracle.selectable if name not in ("goal", "Deadlock")]
        if not names or self._chance(0.7):
            return ""
        return f"model.guarantees = {dict.fromkeys(self._random.choices(names, k=2), 'a claim')}\n"

    def _draw_query(self, oracle):
        options = {name: self._random.randint(1, 3) for name in ("limit", "quorum") if self._chance(0.4)}
        count = min(len(oracle.selectable), self._random.choice((0, 0, 0, 1, 2, 3)))
        selected = self._random.sample(oracle.selectable, count)
        if selected and "goal" in oracle.selectable and "goal" not in selected and self._chance(0.3):
            selected.append("goal")
        if self._chance(0.2):
            audit = self._random.randrange(2)
            options["audit"] = 1 if selected else audit  # 0 is an error if a selected property needs 1
        return Query(options, (VARIANT,) * self._chance(0.5), tuple(selected))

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
