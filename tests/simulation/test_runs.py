"""The unmodified server passes, and a run can be repeated and shrunk."""

import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.simulation.campaign import describe_run, try_seed
from tests.simulation.plans import Fault, Plan, draw_plan, shrink_plan
from tests.simulation.runs import RECORDING, run_plan
from tests.waiting import TIMEOUT, wait_until
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.model.zookeeper.state.messages import NewLeader
from zabcheck.model.zookeeper.transitions import replication

# The child of a fork uses none of pytest's threads.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")]
ROOT = Path(__file__).parents[2]


def simulate(*arguments, **environment):
    command = [sys.executable, "-m", "tests.simulation", *map(str, arguments)]
    return subprocess.run(
        command, cwd=ROOT, env=os.environ | environment, capture_output=True, text=True, check=False
    )


def read_files(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def assert_run_passes(seed, folder):
    report = run_plan(draw_plan(seed), folder)
    assert not report.failures, describe_run(report.failures, folder, ["--seed", seed, "--runs", 1])
    return report


@pytest.mark.long_except("3", "7", "9", "11")
@pytest.mark.parametrize("seed", range(16))
def test_server_passes(seed, tmp_path):
    assert_run_passes(seed, tmp_path)


def test_runs_reach_failovers_truncations_snapshots_and_power_losses(tmp_path):
    missing = {"failover", "DIFF", "TRUNC", "SNAP", "power loss of a quorum"}
    for seed in range(7, 47):  # the first of these reaches most
        missing -= assert_run_passes(seed, tmp_path).counts.keys()
        if not missing:
            break
    assert not missing


def test_a_run_without_faults_counts_none(tmp_path):
    report = run_plan(Plan(0), tmp_path)
    assert not report.failures
    assert report.counts.keys() <= {"DIFF", "SNAP"}


def test_a_crash_of_the_leader_counts_as_one_failover(tmp_path):
    faults = Fault("move session", "1", wait=1.6), Fault("kill", "leader", seconds=2.5)
    report = run_plan(Plan(0, faults=faults), tmp_path)
    assert (report.failures, report.counts["failover"], report.counts["power loss of a quorum"]) == ([], 1, 0)


@pytest.mark.parametrize(
    "seed", [1, pytest.param(2, marks=pytest.mark.long), pytest.param(3, marks=pytest.mark.long)]
)
def test_same_seed_gives_same_bytes_in_another_process(seed, tmp_path):
    here, there = tmp_path / "here", tmp_path / "some/other/place"
    run_plan(draw_plan(seed), here)
    assert simulate("--plan", here / "plan.json", "--output", there, PYTHONHASHSEED=str(seed)).returncode == 0
    assert len(read_files(here / RECORDING)) > 15
    assert read_files(there / str(seed)) == read_files(here)


def test_workers_exit_when_the_parent_is_killed(tmp_path):
    command = [sys.executable, "-m", "tests.simulation", "--seed", "0", "--jobs", "2", "--output", tmp_path]
    environment = os.environ | {"TMPDIR": str(tmp_path)}
    with subprocess.Popen(
        command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, process_group=0
    ) as parent:
        try:
            wait_until(lambda: len(list(tmp_path.glob("*/plan.json"))) == 2, "both workers run a plan")
            parent.kill()
            parent.communicate(timeout=TIMEOUT)  # the workers keep the pipe open until they exit
        except BaseException:
            os.killpg(parent.pid, signal.SIGKILL)
            raise
    assert parent.returncode == -signal.SIGKILL


def test_a_timeout_has_the_last_complaint_of_each_server(tmp_path, monkeypatch):
    def reject(*_):
        raise DecodeError("injected")

    monkeypatch.setitem(replication.PACKET_HANDLERS, NewLeader, reject)
    (failure,) = run_plan(Plan(0), tmp_path).failures
    summary, *complaints = failure.splitlines()
    assert "not all running servers serve" in summary
    assert [re.search(r"server (\d):", line)[1] for line in complaints] == ["1", "2", "3"]
    assert sum(line.endswith("NEWLEADER: injected") for line in complaints) >= 2
    assert "the server is not serving clients" not in (tmp_path / "simulation.log").read_text()


def test_shrinking_keeps_only_what_the_failure_needs():
    def fails(plan):
        return any(fault.kind == "power loss" for fault in plan.faults)

    seed = next(seed for seed in range(100) if fails(draw_plan(seed)))
    plan = shrink_plan(seed, fails)
    assert (plan.setup, [fault.kind for fault in plan.faults]) == (Plan(seed).setup, ["power loss"])


def test_a_failure_keeps_its_recording_and_prints_a_command_that_repeats_it(tmp_path):
    output = tmp_path / "it's kept"
    first = simulate("--mutant", "log-not-synced", "--seed", 7, "--jobs", 1, "--output", output)
    assert first.returncode == 1
    assert Plan.from_json((output / "7/plan.json").read_text()) == Plan(7)
    kept = read_files(output / "7")
    *command, arguments = shlex.split(first.stdout.rpartition("repeat:")[2])
    assert command == ["make", "test-simulation"]
    second = simulate(*shlex.split(arguments.removeprefix("ARGS=")), "--output", tmp_path / "again")
    assert second.returncode == 1
    assert read_files(tmp_path / "again/7") == kept


@pytest.mark.parametrize("release", ["3.5.3", "3.8.0"])
def test_bugs_of_a_release_are_found(release):
    assert any(try_seed(seed, release).failures for seed in range(200))


@pytest.mark.parametrize(
    "plan",
    [
        "",
        "[]",
        '{"seed": 1, "setup": {}, "faults": [{"kind": "flood"}]}',
        '{"seed": 1, "setup": {"voters": "3"}, "faults": []}',
    ],
)
def test_a_bad_plan_is_a_usage_error(plan, tmp_path):
    (tmp_path / "plan.json").write_text(plan)
    result = simulate("--plan", tmp_path / "plan.json", "--output", tmp_path)
    assert (result.returncode, "Traceback" in result.stderr) == (2, False)


def test_an_unknown_release_is_a_usage_error(tmp_path):
    result = simulate("--release", "nope", "--runs", 1, "--no-shrink", "--output", tmp_path)
    assert (result.returncode, result.stdout, "Traceback" in result.stderr) == (2, "", False)
