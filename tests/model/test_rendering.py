"""Traces of the built-in models show no Python reprs, and watch expressions agree with the values in the state."""

from __future__ import annotations

import re
from collections import Counter
from random import Random

import pytest

from zabcheck.api import classify_check
from zabcheck.checker.counterexample.builder import diff_states, render_state
from zabcheck.checker.counterexample.replay import find_initial_index
from zabcheck.checker.dsl.values import render
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.model import COMPONENTS, MODEL_NAMES, shipped
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state.log import Stored
from zabcheck.reports.tty.watch_expressions import WatchExpression

SEED = 1
SERVING = {"start": "serving", "transactions": 3, "crashes": 2}
CASES = {
    **{name: {} for name in (*MODEL_NAMES, *COMPONENTS)},
    "restart": {"recording": "lost-volume", "repair": 3},
    "zookeeper snapshots": {**SERVING, "window": 1, "grain": "coarse"},
    "zookeeper files": {**SERVING, "window": 1, "storage": "fine"},
    "zookeeper reconfiguration": {
        "reconfigurations": 1,
        "change": "replace",
        "election": "fine",
        "grain": "coarse",
    },
}
PYTHON_REPR = re.compile(r"Zxid\(|Stored\(|digest=|frozenset\(|<\w+\.\w+|[=(]'|,\)| object at ")
ZXIDS = [Zxid(epoch, counter) for epoch in (1, 2) for counter in (0, 1, 2)]


def check_watch(label, text, value):
    """Compare ``len``, ``not`` and ``in`` on the text of a sequence or set with Python's results on its value."""
    members = value.log.txns if isinstance(value, Stored) else value
    if type(members) not in (tuple, frozenset):
        return
    expected = {"len(x)": len(members), "not x": not members}
    if isinstance(value, Stored):
        expected |= {f"{zxid} in x": value.log.has(zxid) for zxid in ZXIDS}
    for source, result in expected.items():
        assert WatchExpression(source, ["x"]).evaluate({"x": text}) == str(result), (
            f"{source}: {label} = {text}"
        )


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_random_walks_show_each_value_in_its_own_notation(case):
    model = shipped(case.split()[0])
    scope = classify_check(model).phases.prepare(model, CASES[case]).scope
    evaluator = Evaluator(model, scope, build_selection(model, scope, ()))
    random, counts, shown = Random(SEED), Counter(), {}
    index_of = {field.label: index for index, field in enumerate(evaluator.schema.fields)}
    for root in random.sample(range(len(evaluator.initial)), min(len(evaluator.initial), 4)):
        state = evaluator.initial[root]
        fields = render_state(evaluator, state)
        assert find_initial_index(evaluator, fields) == root
        shown |= {(label, text): state[index_of[label]] for label, text in fields}
        for _ in range(80):
            candidates = sorted(
                evaluator.selection.transitions, key=lambda i: (counts[i.name] + 1) * random.random()
            )
            moves = ((i, after) for i in candidates for _, after in evaluator.successors(state, i))
            if (move := next(moves, None)) is None:
                break
            instance, after = move
            counts[instance.name] += 1
            assert list(evaluator.render_arguments(instance).values()) == list(
                map(render, instance.arguments)
            )
            shown |= {
                (c.field, c.after): after[index_of[c.field]] for c in diff_states(evaluator, state, after)
            }
            state = after
    assert counts
    for (label, text), value in shown.items():
        assert text == render(value)
        assert not PYTHON_REPR.search(text), label
        check_watch(label, text, value)
