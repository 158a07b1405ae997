"""Generated models get the verdicts and state counts of a brute-force explorer, or are rejected.

For a longer run with new models: ``IDIOM_EXAMPLES=5000 pytest -k large --hypothesis-profile random THIS_FILE``.
"""

from __future__ import annotations

import os
import sys
from collections import Counter
from dataclasses import dataclass
from types import ModuleType

import pytest
from hypothesis import HealthCheck, given, note, settings

from tests.checker import brute_force
from tests.checker.agreement import verdicts
from tests.checker.python_idioms import PRELUDE, model_sources
from zabcheck import checker
from zabcheck.checker import ContractError, Model, Options, check, native_available

EXAMPLES = int(os.environ.get("IDIOM_EXAMPLES", "40"))
MODULE = "generated_model"


@dataclass(frozen=True)
class Scope:
    pass


def load_source(source, primitives):
    """Execute a generated model with the given primitives; return its state class, transitions and invariants."""
    module = sys.modules[MODULE] = ModuleType(MODULE)
    names = vars(module)
    names.update(primitives)
    exec(compile(PRELUDE + source, f"{MODULE}.py", "exec", dont_inherit=True), names)  # noqa: S102
    steps = [value for name, value in names.items() if name.startswith("step_")]
    return names["State"], steps, {name: value for name, value in names.items() if name.startswith("holds_")}


def build_model(source):
    state, steps, invariants = load_source(source, {n: getattr(checker, n) for n in brute_force.PRIMITIVES})
    model = Model("generated", "ordinary Python", Scope)
    model.initial(lambda scope: state())
    for step in steps:
        model.transition(over=lambda scope: (1, 2))(step)
    for invariant in invariants.values():
        model.invariant()(invariant)
    model.final(lambda _: True)
    return model


def compare_with_brute_force(source):
    """Return the verdict of each engine, or ``rejected``, after comparing its result with the oracle's."""
    state, steps, invariants = load_source(source, brute_force.PRIMITIVES)
    expected = brute_force.explore(state(), steps, invariants)
    model, outcomes = build_model(source), []
    for engine in ("interpreted", "native")[: 1 + native_available()]:
        try:
            result = check(model, Scope(), Options(cache=False, all_violations=True), engine=engine)
        except ContractError as error:
            note(str(error))
            outcomes.append("rejected")
            continue
        assert verdicts(result) == expected.verdicts | {"Deadlock": "holds"}, engine
        # zabcheck stores the order of only those dicts on whose order the model depends.
        assert expected.states <= result.distinct_states <= expected.ordered_states, engine
        outcomes.append(result.verdict)
    return outcomes


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.usefixtures("cross_checked")
@pytest.mark.parametrize("examples", [12, EXAMPLES], ids=["small", "large"])
def test_generated_models_agree_with_brute_force(monkeypatch, examples):
    monkeypatch.setitem(sys.modules, MODULE, None)
    outcomes = Counter()

    @settings(max_examples=examples, suppress_health_check=list(HealthCheck))
    @given(model_sources())
    def compare(source):
        note(source)
        outcomes.update(compare_with_brute_force(source))

    compare()
    assert outcomes["rejected"] < 0.15 * outcomes.total(), outcomes
    assert min(outcomes["holds"], outcomes["violated"]) > 0.1 * outcomes.total(), outcomes
