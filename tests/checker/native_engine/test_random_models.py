"""The random protocols vary enough in size, depth and verdict to make the comparison of engines meaningful."""

from __future__ import annotations

from collections import Counter

import pytest

from tests.checker.agreement import native, needs_core
from tests.checker.sampling import run_examples
from tests.strategies import Program, Scope, build, programs
from zabcheck.checker import Limits
from zabcheck.checker.dsl.declarations import PropertyKind

EXAMPLES = 120


@pytest.mark.slow
@needs_core
def test_random_protocols_vary() -> None:
    seen = Counter[str]()
    kinds = Counter[tuple[str, int]]()
    distinct_programs: set[Program] = set()

    def explore(program: Program) -> None:
        limits = Limits(states=30 if seen["over 1000 states"] else 1_001)  # one large search suffices
        result = native(build(program), Scope(program.nodes), limits=limits)
        distinct_programs.add(program)
        seen["over 100 states"] += result.distinct_states > 100
        seen["over 1000 states"] += result.distinct_states > 1_000
        seen["over 5 levels"] += result.depth > 5
        seen["terminal"] += result.terminal_states > 0
        seen["several initial states"] += result.states_by_depth[0] > 1
        seen["transition that never fires"] += any(not t.fired for t in result.transitions.values())
        seen[result.verdict] += 1
        for property_result in result.properties.values():
            if property_result.verdict in ("violated", "reached") and property_result.depth is not None:
                kinds[property_result.kind, property_result.depth] += 1

    run_examples(explore, programs(), EXAMPLES)
    assert len(distinct_programs) > EXAMPLES / 2
    assert seen["over 100 states"]
    assert seen["over 1000 states"]
    assert seen["over 5 levels"]
    assert seen["terminal"]
    assert seen["several initial states"]
    assert seen["transition that never fires"]
    assert seen["holds"]
    assert seen["violated"]
    depths = {kind: {depth for name, depth in kinds if name == kind.value} for kind in PropertyKind}
    assert len(depths[PropertyKind.INVARIANT]) >= 1
    assert len(depths[PropertyKind.STEP]) >= 1
    assert len(depths[PropertyKind.GOAL]) >= 1
    assert depths[PropertyKind.ASSERTION]
    assert depths[PropertyKind.FINAL]
