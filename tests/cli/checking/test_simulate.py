"""``zabcheck simulate``: random walks find violations and prove nothing."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import native_available

if TYPE_CHECKING:
    from collections.abc import Callable

TWO_PHASE_COMMIT = "tests/model/two_phase_commit.py"


def skip_if_unavailable(engine: str) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_no_violation_is_no_proof(zabcheck, golden_output, engine: str) -> None:
    skip_if_unavailable(engine)
    outcome = zabcheck(
        "simulate", TWO_PHASE_COMMIT, "--walks", 20, "--length", 30, "--seed", 5, "--engine", engine
    )
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.slow
def test_reports_violation_with_its_seed(zabcheck, golden_output) -> None:
    outcome = zabcheck("simulate", TWO_PHASE_COMMIT, "--variant", "hasty")
    assert outcome.status == 1
    golden_output(outcome)


@pytest.mark.slow
def test_seed_determines_the_walks(zabcheck: Callable[..., Any]) -> None:
    def find_counterexample(seed: int) -> Any:
        arguments = (TWO_PHASE_COMMIT, "--rms", 5, "--variant", "hasty", "--seed", seed, "--json", "-")
        result = json.loads(zabcheck("simulate", *arguments).out)
        assert result["simulation"] == {"seed": seed, "walks": 1000, "length": result["walks"]["longest"]}
        return result["counterexample"]

    assert find_counterexample(1) == find_counterexample(1)
    assert len({json.dumps(find_counterexample(seed)) for seed in range(5)}) > 1


@pytest.mark.slow
@pytest.mark.usefixtures("without_preemption")
def test_stops_at_time_limit(zabcheck, golden) -> None:
    outcome = zabcheck("simulate", TWO_PHASE_COMMIT, "--walks", 10**9, "--max-seconds", 0.5, "--quiet")
    assert outcome.status == 3
    golden(outcome.out.partition(";")[0])  # the number of completed walks follows


@pytest.mark.parametrize(
    "option", ["--walks=0", "--length=0", "--seed=-1", "--seed=x", "--workers=0", "--walk=0"]
)
def test_rejects_bad_options(zabcheck, golden_error, option: str) -> None:
    golden_error(zabcheck("simulate", TWO_PHASE_COMMIT, option))


def test_walk_excludes_walks(zabcheck, golden_error) -> None:
    golden_error(zabcheck("simulate", TWO_PHASE_COMMIT, "--walk", 3, "--walks", 5))


@pytest.mark.slow
def test_a_time_limit_lifts_the_default_count(zabcheck) -> None:
    result = json.loads(zabcheck("simulate", "peterson", "--max-seconds", 0.2, "--json", "-").out)
    assert result["simulation"]["walks"] > 10**9


@pytest.mark.slow
def test_without_a_model_it_draws_options_for_fixed(zabcheck, golden_output) -> None:
    outcome = zabcheck("simulate", "--walks", 8, "--servers", 2)
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.slow
@pytest.mark.parametrize(("model", "is_drawn"), [("zookeeper", True), ("failover", False)])
def test_only_a_preset_keeps_its_options(zabcheck, model, is_drawn) -> None:
    outcome = zabcheck("simulate", model, "--release", "fixed", "--servers", 2, "--walks", 1, "--json", "-")
    drawn = json.loads(outcome.out)["walks"]["drawn"]
    assert ("crashes" in drawn, "servers" in drawn) == (is_drawn, False)


@pytest.mark.slow
def test_unconfirmed_walks_are_not_covered(zabcheck) -> None:
    outcome = zabcheck("simulate", "--walks", 2, "--length", 3, "--servers", 3, "--json", "-")
    assert (outcome.status, json.loads(outcome.out)["walks"]["unconfirmed"]) == (3, [1, 2])
    assert "Not covered: liveness in 2 unconfirmed" in zabcheck("simulate", "--walks", 2, "--length", 3).out


def find_command(outcome, label):
    (line,) = (line for line in outcome.out.splitlines() if line.startswith(f"  {label}:"))
    return shlex.split(line)[2:]


@pytest.mark.slow
@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(
    ("bug", "prop"), [("no-trunc", "P2"), pytest.param("ZOOKEEPER-3769", "Join", marks=pytest.mark.long)]
)
def test_a_failure_works_with_the_other_commands(zabcheck, bug, prop) -> None:
    files = "--json", "r.json", "--write-test", "test_walk.py", "--html", "r.html", "--export", "r.jsonl"
    outcome = zabcheck("simulate", "--variant", bug, "--property", prop, *files)
    result = json.loads(Path("r.json").read_bytes())
    assert (outcome.status, bool(result["walks"]["options"])) == (1, True)
    repeated = json.loads(zabcheck(*find_command(outcome, "Repeat"), "--json", "-").out)
    assert (repeated["counterexample"], repeated["walks"]["count"]) == (result["counterexample"], 1)
    searched = json.loads(zabcheck(*find_command(outcome, "Search"), "--json", "-").out)
    assert searched["counterexample"]["property"] == result["counterexample"]["property"]
    replayed = json.loads(zabcheck("replay", "r.json", "--json", "-").out)
    assert (replayed["verdict"], replayed["parted"], replayed["taken"]) == ("violated", "", replayed["steps"])
    tested = subprocess.run(
        [sys.executable, "-m", "pytest", "test_walk.py"], capture_output=True, check=False
    )
    assert (tested.returncode, b"1 passed" in tested.stdout) == (0, True)  # it expects the injected bug


@pytest.mark.slow
def test_neither_workers_nor_the_hash_seed_change_the_result() -> None:
    def run(workers, hash_seed):
        command = [
            sys.executable,
            "-m",
            "zabcheck",
            "simulate",
            "--walks",
            "20",
            "--servers",
            "2",
            "--json",
            "-",
        ]
        environment = os.environ | {"PYTHONHASHSEED": hash_seed}
        output = subprocess.run(
            [*command, "--workers", workers], env=environment, capture_output=True, check=False
        )
        return [json.loads(output.stdout)[key] for key in ("walks", "transitions", "property_details")]

    assert run("1", "1") == run("2", "2")
