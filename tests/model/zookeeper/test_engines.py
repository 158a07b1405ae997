"""Both engines give the same results for the model, in scopes small enough for the interpreted one."""

from __future__ import annotations

from typing import Any

import pytest

from zabcheck.checker import Options, check
from zabcheck.model.zookeeper import Scope, model

SCOPES: list[Any] = [
    {"servers": 1, "crashes": 1},
    {"servers": 2, "crashes": 1},
    pytest.param({"servers": 2, "crashes": 1, "history": 0}, marks=pytest.mark.long),
    pytest.param(
        {"servers": 2, "crashes": 0, "partitions": 1, "transactions": 2, "grain": "coarse"},
        marks=pytest.mark.long,
    ),
    pytest.param({"servers": 2, "crashes": 1, "timeouts": 1, "grain": "coarse"}, marks=pytest.mark.long),
    {"servers": 2, "crashes": 0, "observers": 1, "grain": "coarse", "window": 1},
    pytest.param(
        {"servers": 2, "crashes": 1, "election": "fine", "rounds": 2, "transactions": 0},
        marks=pytest.mark.long,
    ),
    {"servers": 3, "crashes": 0, "absent": 1, "election": "fine", "phases": "election", "rounds": 2},
    pytest.param({"servers": 3, "crashes": 0, "grain": "coarse", "transactions": 0}, marks=pytest.mark.long),
    pytest.param({"servers": 2, "crashes": 1, "release": "3.4.0"}, marks=pytest.mark.long),
    pytest.param({"servers": 2, "crashes": 1, "release": "3.8.0"}, marks=pytest.mark.long),
]


@pytest.mark.slow
@pytest.mark.parametrize("bounds", SCOPES, ids=str)
def test_engines_agree(bounds: dict[str, Any]) -> None:
    interpreted, native = (
        check(model, Scope(**bounds), Options(workers=2), engine=engine)
        for engine in ("interpreted", "native")
    )
    assert interpreted.verdict == native.verdict
    assert interpreted.states_by_depth == native.states_by_depth
    assert interpreted.generated_states == native.generated_states
    assert {n: c.fired for n, c in interpreted.transitions.items()} == {
        n: c.fired for n, c in native.transitions.items()
    }
    assert interpreted.properties == native.properties
    assert interpreted.counterexample == native.counterexample
