"""Two-phase commit has the published number of states, in both engines."""

from __future__ import annotations

from pathlib import Path

import pytest

from zabcheck.checker import Options, check, native_available
from zabcheck.model_loader import load_model_file

pytestmark = pytest.mark.slow

MODEL = load_model_file(Path(__file__).parent / "two_phase_commit.py")
STATE_COUNTS = {3: 288, 5: 8_832, 6: 50_816, 7: 296_448, 8: 1_745_408}

needs_core = pytest.mark.skipif(not native_available(), reason="the core was not built")


@pytest.mark.parametrize("rms", [3, pytest.param(5, marks=pytest.mark.long)])
def test_interpreted_engine_finds_the_published_state_count(rms: int) -> None:
    result = check(MODEL, MODEL.scope(rms=rms), engine="interpreted")
    assert (result.verdict, result.distinct_states) == ("holds", STATE_COUNTS[rms])


@pytest.mark.long_cases("fingerprint-8", "exact-7", "exact-8")
@needs_core
@pytest.mark.parametrize("rms", [3, 5, 6, 7, 8])
@pytest.mark.parametrize("store", ["fingerprint", "exact"])
def test_native_engine_finds_the_published_state_count(rms: int, store: str) -> None:
    result = check(MODEL, MODEL.scope(rms=rms), Options(store=store, workers=2, cache=False), engine="native")
    assert (result.verdict, result.distinct_states) == ("holds", STATE_COUNTS[rms])


@needs_core
def test_symmetry_reduction_accounts_for_all_states() -> None:
    result = check(MODEL, MODEL.scope(rms=5), Options(symmetry=True, cache=False), engine="native")
    assert (result.verdict, result.symmetric_states) == ("holds", STATE_COUNTS[5])
    assert result.distinct_states < STATE_COUNTS[5] / 20


def test_early_commit_violates_consistency() -> None:
    result = check(MODEL, MODEL.scope(), engine="interpreted", variant="hasty")
    assert result.verdict == "violated"
    assert result.counterexample is not None
    assert result.counterexample.property == "consistent"
    assert len(result.counterexample.steps) == 5
