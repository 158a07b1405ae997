"""The examples match independently counted states, and each of their variants is caught."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from zabcheck.checker import Options, check, native_available
from zabcheck.model import EXAMPLES, shipped

PAGE = (Path(__file__).parents[2] / "docs/models/examples.md").read_text(encoding="utf-8")
PUBLISHED = {  # distinct states in the default scope
    "hanoi": 27,
    "peterson": 42,
    "philosophers": 67,
    "chang-roberts": 137,
    "ewd840": 302,
    "two-phase-commit": 288,
    "paxos": 3_921,
    "raft": 10_411,
    "lamport-mutex": 724_274,
    "paxos-commit": 1_321_761,
}

ORBITS = {"two-phase-commit": 80, "paxos": 443, "raft": 1_808}  # states under symmetry reduction

ENGINES = [
    (name, engine)
    for name, states in PUBLISHED.items()
    for engine in ("native", "interpreted")
    if engine == "native" or states < 3_000
]
VARIANTS = [(name, variant) for name in EXAMPLES for variant in shipped(name).variants]


@pytest.mark.slow
@pytest.mark.long_cases("paxos-native", "paxos-commit-native")
@pytest.mark.parametrize(("name", "engine"), ENGINES)
def test_state_count_matches_the_published_count(name: str, engine: str) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")
    result = check(shipped(name), options=Options(cache=False), engine=engine)
    assert (result.verdict, result.reason, result.distinct_states) == ("holds", "", PUBLISHED[name])
    assert {verdict.verdict for verdict in result.properties.values()} <= {"holds", "reached"}
    assert all(coverage.fired for coverage in result.transitions.values())


@pytest.mark.slow
@pytest.mark.long_cases("paxos-commit-119992")
@pytest.mark.skipif(not native_available(), reason="the core was not built")
@pytest.mark.parametrize(("name", "orbits"), [*ORBITS.items(), ("paxos-commit", 119_992)])
def test_symmetry_reduction_represents_every_state(name: str, orbits: int) -> None:
    result = check(shipped(name), options=Options(cache=False, symmetry=True), engine="native")
    assert (result.distinct_states, result.symmetric_states) == (orbits, PUBLISHED[name])


@pytest.mark.slow
@pytest.mark.parametrize(("name", "variant"), VARIANTS)
def test_a_variant_violates_each_declared_property(name: str, variant: str) -> None:
    model = shipped(name)
    for caught_by in model.variants[variant].caught_by:
        options = Options(cache=False, properties=(caught_by,))
        result = check(model, options=options, variant=variant)
        assert result.verdict == "violated", caught_by


def test_the_manual_lists_each_example_with_its_state_count() -> None:
    rows = re.findall(r"^\| \[`([\w-]+)`\].* ([\d,]+) \|$", PAGE, re.MULTILINE)
    assert rows == [(name, f"{states:,}") for name, states in PUBLISHED.items()]
    assert list(PUBLISHED) == list(EXAMPLES)
