"""The model has the same number of states at each depth as TLC finds for the published specification.

``tlc.json`` holds the counts of TLC 2 for ``Zab.tla``, with ``recorder.pc`` excluded from the view.
"""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check, native_available
from zabcheck.model.zab import Scope, model

pytestmark = pytest.mark.slow

Bounds = tuple[int, ...]

TLC: dict[Bounds, list[int]] = {
    tuple(row["scope"]): row["levels"]
    for row in json.loads((Path(__file__).parents[1] / "tlc.json").read_text(encoding="utf-8"))
}

# (states, depth) from a C program written for this one specification, for scopes beyond the reach of TLC.
LARGE_SCOPE_COUNTS: dict[Bounds, tuple[int, int]] = {
    (3, 1, 2, 2, 1): (1_282_949, 43),
    (3, 2, 2, 2, 0): (5_652_958, 48),
}

# State counts with the history variables, which are enabled by default.
COUNTS_WITH_GHOSTS: dict[Bounds, int] = {
    (2, 2, 2, 2, 1): 35_332,
    (3, 1, 1, 1, 1): 10_655,
    (3, 1, 1, 2, 0): 46_774,
    (3, 1, 1, 3, 0): 78_517,
}

MAX_INTERPRETED_STATES = 5_000

needs_core = pytest.mark.skipif(not native_available(), reason="the core was not built")


def without_ghosts(bounds: Bounds) -> Scope:
    """Return the scope whose states are exactly those of the specification."""
    return replace(Scope(*bounds), ghosts=0)


def format_bounds(bounds: Bounds) -> str:
    return "-".join(map(str, bounds))


@pytest.mark.long_cases("3-0-2-1-0", "3-0-3-1-0", "4-0-1-1-0", "2-2-1-2-0")
@pytest.mark.parametrize(
    "bounds",
    [bounds for bounds, levels in TLC.items() if sum(levels) <= MAX_INTERPRETED_STATES],
    ids=format_bounds,
)
def test_interpreted_engine_matches_tlc(bounds: Bounds) -> None:
    result = check(model, without_ghosts(bounds), Options(properties=("MessageLegal",)), engine="interpreted")
    assert (result.verdict, list(result.states_by_depth)) == ("holds", TLC[bounds])


@pytest.mark.long_cases("2-1-3-2-1", "2-2-2-2-1", "3-1-1-2-0", "3-1-1-2-1", "2-2-3-3-1", "2-3-2-3-2")
@needs_core
@pytest.mark.parametrize("bounds", TLC, ids=format_bounds)
def test_native_engine_matches_tlc_with_all_properties(bounds: Bounds) -> None:
    result = check(model, without_ghosts(bounds), Options(cache=False), engine="native")
    assert (result.verdict, list(result.states_by_depth)) == ("holds", TLC[bounds])


@pytest.mark.long_cases("3-2-2-2-0")
@needs_core
@pytest.mark.parametrize("bounds", LARGE_SCOPE_COUNTS, ids=format_bounds)
def test_large_scopes_match_the_independent_count(bounds: Bounds) -> None:
    result = check(model, without_ghosts(bounds), Options(cache=False), engine="native")
    assert (result.verdict, (result.distinct_states, result.depth)) == ("holds", LARGE_SCOPE_COUNTS[bounds])


@needs_core
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param(bounds, marks=pytest.mark.long if count > 20_000 else ())
        for bounds, count in COUNTS_WITH_GHOSTS.items()
    ],
)
def test_ghosts_add_few_states(bounds: Bounds) -> None:
    baseline = check(model, without_ghosts(bounds), Options(cache=False), engine="native")
    ghosts = check(model, vars(Scope(*bounds)), Options(cache=False), engine="native")
    assert (ignore_vacuity(ghosts), ghosts.distinct_states) == ("holds", COUNTS_WITH_GHOSTS[bounds])
    assert ghosts.distinct_states < 1.12 * baseline.distinct_states


def test_every_transition_fires_but_the_filter() -> None:
    result = check(
        model, Scope(2, 1, 1, 1, 1, ghosts=0), Options(properties=("MessageLegal",)), engine="interpreted"
    )
    never_fired = [name for name, coverage in result.transitions.items() if not coverage.fired]
    assert never_fired == ["filter_nonexistent_message"]
