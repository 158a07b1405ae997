"""``zabcheck simulate``: random walks find violations and prove nothing."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import native_available

if TYPE_CHECKING:
    from collections.abc import Callable

TWO_PHASE_COMMIT = "tests/model/two_phase_commit.py"


def skip_if_unavailable(engine: str) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")


@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_no_violation_is_no_proof(zabcheck, golden_output, engine: str) -> None:
    skip_if_unavailable(engine)
    outcome = zabcheck(
        "simulate", TWO_PHASE_COMMIT, "--walks", 20, "--length", 30, "--seed", 5, "--engine", engine
    )
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_reports_violation_with_its_seed(zabcheck, golden_output, engine: str) -> None:
    skip_if_unavailable(engine)
    outcome = zabcheck("simulate", TWO_PHASE_COMMIT, "--variant", "hasty", "--engine", engine)
    assert outcome.status == 1
    golden_output(outcome)


def test_seed_determines_the_walks(zabcheck: Callable[..., Any]) -> None:
    def find_counterexample(seed: int) -> Any:
        arguments = (TWO_PHASE_COMMIT, "--rms", 5, "--variant", "hasty", "--seed", seed, "--json", "-")
        result = json.loads(zabcheck("simulate", *arguments).out)
        assert result["simulation"] == {"seed": seed, "walks": 1000, "length": 100}
        return result["counterexample"]

    assert find_counterexample(1) == find_counterexample(1)
    assert len({json.dumps(find_counterexample(seed)) for seed in range(5)}) > 1


@pytest.mark.usefixtures("without_preemption")
def test_stops_at_time_limit(zabcheck, golden) -> None:
    outcome = zabcheck("simulate", TWO_PHASE_COMMIT, "--walks", 10**9, "--max-seconds", 0.5, "--quiet")
    assert outcome.status == 3
    golden(outcome.out.partition(";")[0])  # the number of completed walks follows


@pytest.mark.parametrize("option", ["--walks=0", "--length=0", "--seed=-1", "--seed=x", "--workers=2"])
def test_rejects_bad_options(zabcheck, golden_error, option: str) -> None:
    golden_error(zabcheck("simulate", TWO_PHASE_COMMIT, option))
