"""A search that reaches a limit has correct partial counts and the verdict "incomplete", never "holds"."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import ENGINES, STORES, TWO_PHASE_COMMIT, get_stop_reason, needs_core, verdicts
from zabcheck.checker import Limits, Model, Options, UsageError, check, option
from zabcheck.checker.diagnostics import StopCause, StopReason

ROOT = Path(__file__).parents[3]
SCOPE = TWO_PHASE_COMMIT.scope(rms=4)
# The number of states per level of two-phase commit with four managers.
LEVELS = (1, 9, 36, 88, 154, 216, 260, 270, 233, 161, 88, 38, 12, 2)


def check_with_limits(
    model: Model[Any], scope: Any, engine: str, variant: str | None = None, **limits: Any
) -> Any:
    options = Options(limits=Limits(**limits), cache=False)
    return check(model, scope, options, engine=engine, variant=variant)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_search_without_limits_visits_every_level(engine: str) -> None:
    result = check_with_limits(TWO_PHASE_COMMIT, SCOPE, engine)
    assert (result.verdict, result.reason, result.states_by_depth) == ("holds", "", LEVELS)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("depth", range(1, len(LEVELS) + 1))
def test_depth_counts_levels_with_the_initial_state_as_the_first(engine: str, depth: int) -> None:
    result = check_with_limits(TWO_PHASE_COMMIT, SCOPE, engine, depth=depth)
    assert (result.verdict, get_stop_reason(result)) == (
        "incomplete",
        StopReason(StopCause.DEPTH_LIMIT, depth),
    )
    assert result.states_by_depth == LEVELS[:depth]
    assert result.depth == depth
    assert "holds" not in verdicts(result).values()


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_unreached_depth_limit_has_no_effect(engine: str) -> None:
    result = check_with_limits(TWO_PHASE_COMMIT, SCOPE, engine, depth=len(LEVELS) + 1)
    assert (result.verdict, result.reason, result.states_by_depth) == ("holds", "", LEVELS)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("states", [1, 2, 100, 1_000, 1_500])
def test_state_limit_stops_the_search(engine: str, states: int) -> None:
    result = check_with_limits(TWO_PHASE_COMMIT, SCOPE, engine, states=states)
    assert (result.verdict, get_stop_reason(result)) == (
        "incomplete",
        StopReason(StopCause.STATE_LIMIT, states),
    )
    assert result.distinct_states >= states
    whole, last = result.states_by_depth[:-1], result.states_by_depth[-1]
    assert whole == LEVELS[: len(whole)]
    assert last <= LEVELS[len(whole)]
    assert "holds" not in verdicts(result).values()


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_unreached_state_limit_has_no_effect(engine: str) -> None:
    assert check_with_limits(TWO_PHASE_COMMIT, SCOPE, engine, states=sum(LEVELS) + 1).verdict == "holds"


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.parametrize("store", STORES)
def test_state_limit_is_overshot_only_slightly(workers: int, store: str) -> None:
    """Once the tables are complete, each state is either fully expanded or not at all."""
    for states in (200_000, 300_001, 400_002):
        options = Options(
            limits=Limits(states=states), workers=workers, store=store, properties=("all_nines",), cache=False
        )
        result = check(protocols.odometer, protocols.Scope(6), options, engine="native")
        assert states <= result.distinct_states < states + 100


@dataclass(frozen=True)
class StepScope:
    step: int = option(1, "how far to go at a time")


@dataclass
class Number:
    n: int = 0


endless = Model("endless", "counts for ever", StepScope)


@endless.initial
def zero(scope: StepScope) -> Number:
    return Number()


@endless.transition()
def count(s: Number) -> None:
    s.n += 1


@endless.invariant()
def small(s: Number) -> bool:
    return s.n < 10**9


@endless.goal()
def negative(s: Number) -> bool:
    return s.n < 0


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("seconds", [0, 0.05])
def test_time_limit_stops_the_search(engine: str, seconds: float) -> None:
    started = time.process_time()
    result = check_with_limits(endless, StepScope(), engine, seconds=seconds)
    assert (result.verdict, get_stop_reason(result)) == (
        "incomplete",
        StopReason(StopCause.TIME_LIMIT, seconds),
    )
    assert set(verdicts(result).values()) == {"incomplete"}
    assert result.seconds >= seconds
    assert time.process_time() - started < seconds + 5


@pytest.mark.parametrize("engine", ENGINES)
def test_the_first_limit_that_is_reached_is_the_reason(engine: str) -> None:
    result = check_with_limits(endless, StepScope(), engine, depth=30, states=10**6, seconds=3600)
    assert get_stop_reason(result) == StopReason(StopCause.DEPTH_LIMIT, 30)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_violation_within_the_limit_is_reported(engine: str) -> None:
    broken: dict[str, Any] = {"model": TWO_PHASE_COMMIT, "scope": SCOPE, "engine": engine, "variant": "hasty"}
    short = check_with_limits(**broken, depth=5)
    assert (short.verdict, short.properties["consistent"].verdict) == ("incomplete", "incomplete")
    enough = check_with_limits(**broken, depth=6)
    assert (enough.verdict, enough.reason) == ("violated", "")
    assert enough.properties["consistent"].depth == 6


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_goal_is_undecided_until_its_level_is_reached(engine: str) -> None:
    levels = {
        depth: check_with_limits(TWO_PHASE_COMMIT, SCOPE, engine, depth=depth).properties["all_committed"]
        for depth in (13, 14)
    }
    assert (levels[13].verdict, levels[13].depth) == ("incomplete", None)
    assert (levels[14].verdict, levels[14].depth) == ("reached", 14)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_a_goal_is_undecided_where_a_violation_ended_the_search(engine: str) -> None:
    options = Options(properties=("consistent", "all_committed"), cache=False)
    result = check(TWO_PHASE_COMMIT, SCOPE, options, engine=engine, variant="hasty")
    assert verdicts(result) == {"consistent": "violated", "all_committed": "incomplete"}


# -- memory --

RUN = """
import json, sys
from pathlib import Path
from zabcheck.checker import Limits, Options, check
from zabcheck.model_loader import load_model_file

model = load_model_file(Path(sys.argv[1]))
limits = Limits(memory=int(sys.argv[2]))
options = Options(limits=limits, cache=False, store=sys.argv[4], workers=int(sys.argv[5]))
result = check(model, model.scope(rms=9), options, engine=sys.argv[3])
status = Path("/proc/self/status").read_text()
peak = next(line.split()[1] for line in status.splitlines() if line.startswith("VmHWM"))
print(json.dumps([result.verdict, result.reason, result.states_by_depth, int(peak) << 10]))
"""
FIRST_LEVELS = [1, 19, 171, 978, 4_029, 12_888, 33_828, 76_212]


def run_with_memory(limit: int, engine: str, store: str = "fingerprint", workers: int = 1) -> list[Any]:
    """Check two-phase commit with nine managers in a subprocess; return its verdict, reason, levels and peak memory."""
    model = ROOT / "tests/model/two_phase_commit.py"
    process = subprocess.run(
        [sys.executable, "-c", RUN, model, str(limit), engine, store, str(workers)],
        capture_output=True,
        text=True,
        check=True,
        env={"PYTHONPATH": ":".join(sys.path)},
    )
    levels: list[Any] = json.loads(process.stdout)
    return levels


LINUX = pytest.mark.skipif(not sys.platform.startswith("linux"), reason="reads /proc")


@pytest.mark.slow
@LINUX
@needs_core
@pytest.mark.parametrize(
    ("store", "workers"), [pytest.param("exact", 1, marks=pytest.mark.long), ("fingerprint", 2)]
)
def test_native_engine_stays_within_the_memory_limit(store: str, workers: int) -> None:
    """The search runs in a fresh process, whose peak does not include the test process's memory."""
    limit = 120 << 20
    verdict, reason, levels, peak = run_with_memory(limit, "native", store, workers)
    assert (verdict, reason) == ("incomplete", str(StopReason(StopCause.MEMORY_LIMIT, limit)))
    assert levels[: len(FIRST_LEVELS)] == FIRST_LEVELS
    assert sum(levels) > 250_000
    assert peak <= limit


@pytest.mark.slow
@LINUX
def test_interpreted_engine_stays_within_the_memory_limit() -> None:
    *_, initial_peak = run_with_memory(1, "interpreted")
    limit = initial_peak + (3 << 20)
    verdict, reason, levels, peak = run_with_memory(limit, "interpreted")
    assert (verdict, reason) == ("incomplete", str(StopReason(StopCause.MEMORY_LIMIT, limit)))
    assert levels[:4] == FIRST_LEVELS[:4]
    assert peak <= limit


@needs_core
def test_rejects_a_memory_limit_below_the_minimum(golden) -> None:
    with pytest.raises(UsageError) as raised:
        check_with_limits(TWO_PHASE_COMMIT, SCOPE, "native", memory=10 << 20)
    golden(re.sub(r"\d+M", "<size>", str(raised.value)))


@pytest.mark.slow
@needs_core
def test_reported_minimum_memory_is_sufficient() -> None:
    with pytest.raises(UsageError) as raised:
        check_with_limits(TWO_PHASE_COMMIT, SCOPE, "native", memory=10 << 20)
    (megabytes,) = map(int, re.findall(r"(\d+)M\b", str(raised.value)))
    assert (
        check_with_limits(TWO_PHASE_COMMIT, SCOPE, "native", memory=megabytes + 8 << 20).distinct_states > 0
    )
