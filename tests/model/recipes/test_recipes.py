"""Every shipped recipe holds in a small scope, and each of its known bugs has a counterexample."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck import check
from zabcheck.checker import ContractError, Options
from zabcheck.model import RECIPES, shipped

if TYPE_CHECKING:
    from pathlib import Path

FLAWS = {  # the length of each known bug's shortest counterexample
    ("lock", "as-taught"): 10,
    ("lock", "herd"): 8,
    ("lock", "gives-up"): 6,
    ("lock", "creates-again"): 10,
    ("lock", "finds-without-sync"): 11,
    ("lock", "no-fencing"): 9,
    ("lock", "counter-at-limit"): 6,
    ("lock", "orders-by-name"): 6,
    ("lock", "adopts-old-node"): 11,
    ("shared-lock", "waits-for-later-writers"): 8,
    ("queue", "as-taught"): 9,
    ("queue", "orders-by-name"): 6,
    ("election", "does-not-know-itself"): 8,
    ("election", "knows-its-name"): 12,
    ("election", "no-fencing"): 11,
    ("election", "resigns-blindly"): 18,
    ("naming", "tidies-up"): 12,
    ("naming", "counter-at-limit"): 5,
    ("configuration", "watches-after-reading"): 6,
    ("configuration", "forgets-watches"): 5,
    ("configuration", "compares-versions"): 7,
    ("barrier", "as-taught"): 8,
    ("barrier", "any-event-opens"): 3,
    ("double-barrier", "watches-too-late"): 12,
    ("collectors", "as-taught"): 18,
    ("collectors", "persistent-status"): 2,
    ("collectors", "adopts-old-status"): 11,
    ("collectors", "fails-if-registered"): 5,
    ("collectors", "ephemeral-host"): 7,
    ("collectors", "trusts-stale-heartbeat"): 13,
    ("collectors", "reassigns-all"): 13,
}
VACUOUS_WITH_TWO_CLIENTS = {"collectors": ("OneCollector",)}


@pytest.mark.slow
@pytest.mark.parametrize("name", RECIPES)
def test_a_recipe_holds_when_a_connection_breaks(name: str) -> None:
    result = check(name, {"clients": 2, "losses": 1, "expiries": 0})
    assert (ignore_vacuity(result), result.vacuous) == ("holds", VACUOUS_WITH_TWO_CLIENTS.get(name, ()))
    assert {p.verdict for p in result.properties.values()} <= {"holds", "reached", "not checked"}


@pytest.mark.slow
@pytest.mark.long_except("naming", "configuration", "collectors")
@pytest.mark.parametrize("name", RECIPES)
def test_a_recipe_holds_when_a_session_also_expires(name: str) -> None:
    result = check(name, {"clients": 2, "losses": 1, "expiries": 1})
    assert (ignore_vacuity(result), result.vacuous) == ("holds", VACUOUS_WITH_TWO_CLIENTS.get(name, ()))


@pytest.mark.slow
@pytest.mark.long_cases(
    "lock-adopts-old-node-11", "election-knows-its-name-12", "election-resigns-blindly-18"
)
@pytest.mark.parametrize(("name", "flaw", "steps"), [(*flaw, steps) for flaw, steps in FLAWS.items()])
def test_a_known_bug_has_a_shortest_run(name: str, flaw: str, steps: int) -> None:
    result = check(name, variant=flaw)
    (caught,) = shipped(name).variants[flaw].caught_by
    run = result.counterexample
    assert run is not None
    assert (run.property, len(run.steps)) == (caught, steps)
    assert all(step.story for step in run.steps)


def test_every_known_bug_is_tested() -> None:
    assert set(FLAWS) == {(name, variant) for name in RECIPES for variant in shipped(name).variants}


@pytest.mark.slow
def test_symmetry_reduction_represents_every_state() -> None:
    scope = {"clients": 3, "losses": 0, "expiries": 0}
    whole = check("lock", scope, Options(liveness=False))
    orbits = check("lock", scope, Options(liveness=False, symmetry=True))
    assert orbits.verdict == whole.verdict == "holds"
    assert orbits.symmetric_states == whole.distinct_states > 5 * orbits.distinct_states


RECIPE = """import random
from zabcheck.model.recipes.requests import *
from zabcheck.model.recipes.service import coordination, must_end
def mine({arguments}):
    {body}
model = coordination("mine", "Mine", mine, lambda scope: [])
must_end(model)
"""

INVALID_BODIES = {  # with the line that the error must name
    "yield": 5,
    "yield 'coffee'": 5,
    "yield Sync": 5,
    "yield Exists('x')": 5,
    "yield GetChildren('/')": 5,
    "yield Multi((Create('/x'), Delete('/y/')))": 5,
    "yield Exists(f'/{random.random()}')": 5,
    "return 1": 4,
}


@pytest.mark.parametrize("body", INVALID_BODIES)
def test_an_invalid_recipe_is_reported_with_its_line(body: str, tmp_path: Path, golden) -> None:
    file = tmp_path / "mine.py"
    file.write_text(RECIPE.format(arguments="me, scope", body=body))
    with pytest.raises(ContractError, match=rf"mine\.py:{INVALID_BODIES[body]}:") as error:
        check(file, {"losses": 0, "expiries": 0})
    golden(re.sub(r"/\d\.[\de-]+", "/<random>", str(error.value)))


@pytest.mark.slow
def test_a_recipe_may_yield_in_a_finally_block(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "mine.py"
    body = "try: yield Exists('/x')\n    finally: yield Exists('/y')"
    file.write_text(RECIPE.format(arguments="_me, _scope", body=body))
    assert check(file, {"losses": 1, "expiries": 0}).verdict == "holds"
    assert "ignored" not in capfd.readouterr().err
