"""``zabcheck replay --on apache`` and ``zabcheck conform`` on Apache ZooKeeper servers."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.processes import list_apache_servers
from tests.conformance.apache import runs
from tests.real.jars import list_tested_builds, require_build
from zabcheck import validate
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.conformance.apache.replay import replay_on_apache
from zabcheck.conformance.divergence import DivergenceKind
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR, detect_release
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.protocol import learner
from zabcheck.reports.result_reader import read_result

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

pytestmark = [
    pytest.mark.servers,
    pytest.mark.usefixtures("class_archive"),
    pytest.mark.skipif(
        not any(DEBIAN_JAR_DIR.glob("zookeeper-3*.jar")), reason="Apache ZooKeeper is not installed"
    ),
]
ELECTED = [
    "zookeeper",
    "--release",
    "3.8.0",
    "--property",
    "AckConsistent",
    "--crashes",
    "0",
    "--rounds",
    "1",
]
LOST = ["zookeeper", "--property", "P1s", "--crashes", "2", "--storage", "fine", "--quiet"]


@pytest.fixture(scope="module")
def lost(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The stored counterexample in which a committed write is lost, which applies to every release."""
    path = tmp_path_factory.mktemp("lost") / "lost.json"
    command = [sys.executable, "-m", "zabcheck", "check", *LOST, "--json", str(path)]
    assert subprocess.run(command, check=False, capture_output=True).returncode == 1
    return path


def test_acknowledged_write_is_lost(zabcheck: Callable[..., Any], lost: Path, tmp_path: Path, golden) -> None:
    outcome = zabcheck("replay", lost, "--on", "apache", "--json", "-", "--data", tmp_path / "kept")
    assert outcome.status == 1, outcome
    result = json.loads(outcome.out)
    assert result["servers"]["agree"] is True, result["servers"]
    assert result["servers"]["taken"] > result["taken"], "the reply to the client is an extra step"
    golden("\n".join(result["servers"]["clients"]))
    assert "P1s" in result["recording"]["violated"]
    validated = validate(tmp_path / "kept")
    assert validated.findings[0].known_bug == "trunc-of-committed"
    verdicts = {entry.property.name: entry.verdict for entry in validated.properties}
    assert (verdicts["SyncDecision"], verdicts["PacketOrder"]) == ("holds", "holds"), (
        "logs and packets are read"
    )


def test_a_stock_leader_sends_trunc_where_the_fixed_model_sends_diff(lost: Path, tmp_path: Path) -> None:
    trace = read_result(lost).counterexample.to_trace()
    run = replay_trace(model, Scope(release="fixed", crashes=2, storage="fine"), trace)
    result = replay_on_apache(run.evaluator, run.path, run.states, tmp_path, DEBIAN_JAR_DIR)
    assert result.divergence.kind is DivergenceKind.WRONG_PACKETS
    assert run.path[result.steps].instance.name == "leader_process_ackepoch"


@pytest.mark.long_except("3.8.6-UnannouncedCommitSurvives")
@pytest.mark.parametrize("goal", ["UnannouncedCommitSurvives", "LeaderOnlyProposalTruncated"])
@pytest.mark.parametrize("build", list_tested_builds())
def test_witness_of_failover_replays(
    build: str, goal: str, zabcheck: Callable[..., Any], tmp_path: Path
) -> None:
    path = tmp_path / "witness.json"
    release = detect_release(jars := require_build(build))
    options = ("--release", release, "--property", goal, "--witness", goal)
    assert zabcheck("check", "failover", *options, "--json", path).status == 0
    outcome = zabcheck("replay", path, "--jars", jars, "--json", "-")
    assert outcome.status == 0, outcome
    result = json.loads(outcome.out)
    servers = result["servers"]
    assert (result["verdict"], servers["agree"]) == ("reached", True)
    assert servers["expansion"]["options"] == {"grain": "fine", "storage": "fine"}
    assert servers["taken"] == servers["expansion"]["steps"] > result["steps"]
    assert result["recording"]["verdict"] == "conforms"


def replay_run(run, build, folder):
    return replay_on_apache(run.evaluator, run.path, run.states, folder, require_build(build))


@pytest.mark.long_except("join_after_write-3.8.6")
@pytest.mark.parametrize(
    ("build_run", "release"),
    [
        (runs.join_after_write, "3.8.6"),
        (runs.lose_snap, "3.9.6"),
        (runs.ack_of_removed_voter, "3.9.6"),
        (runs.weigh_single_voter, "3.9.6"),
        (runs.former_observer_leads, "3.8.6"),
        (runs.former_observer_leads, "3.9.6"),
    ],
)
def test_scripted_runs_conform(build_run, release: str, tmp_path: Path) -> None:
    run = build_run(release)
    result = replay_run(run, release, tmp_path)
    assert result.difference == ""
    assert (result.steps, result.steps + result.idle_steps) == (len(run.path), len(run.run_until_idle().path))


def test_the_committed_log_tells_two_releases_apart_after_the_last_step(tmp_path: Path) -> None:
    result = replay_run(runs.join_after_write("3.9.3"), "3.9.6", tmp_path)
    assert result.divergence.kind is DivergenceKind.COMMITTED_LOG
    assert result.difference.startswith("after the last step")


def test_a_server_with_work_that_the_model_lacks_diverges(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setitem(learner.SYNC_STEP_HANDLERS, Sync.ACK_UPTODATE, lambda *_: None)
    election = runs.join_after_write("3.9.6").truncate(1)  # a write would expose the missing ACK sooner
    result = replay_run(election, "3.9.6", tmp_path)
    assert result.divergence.kind is DivergenceKind.NOT_IDLE


@pytest.mark.long_except("stale_sync_mode-3.9.6-kinds1")
@pytest.mark.parametrize(
    ("build_run", "release", "kinds"),
    [
        # The observer closes its connection. If the comparison precedes that, the next step of the observer stalls.
        (
            runs.observer_misses_reconfig,
            "3.9.6",
            {DivergenceKind.QUEUED_PACKETS, DivergenceKind.SYNC_STALLED},
        ),
        (runs.stale_sync_mode, "3.9.6", {DivergenceKind.LAST_PROCESSED_ZXID}),
        (runs.replace_log_file, "3.9.6", {DivergenceKind.LOG_RECORDS}),
        (runs.close_before_deferred_acks, "3.8.6", {DivergenceKind.BREAKPOINT_NOT_REACHED}),
    ],
)
def test_servers_diverge_in_each_known_deviation(build_run, release: str, kinds, tmp_path: Path) -> None:
    result = replay_run(build_run(release), release, tmp_path)
    assert result.divergence.kind in kinds
    assert "known deviation" in result.difference


def test_divergence_names_the_step_of_the_coarse_trace(zabcheck, tmp_path: Path, golden) -> None:
    path = tmp_path / "mutant.json"
    options = "--release 3.8.0 --election coarse --discovery coarse --variant no-trunc --property ProposalConsistent"
    assert zabcheck("check", "failover", *options.split(), "--json", path).status == 1
    outcome = zabcheck("replay", path, "--on", "apache", "--json", "-")
    assert outcome.status == 3, outcome
    golden(json.loads(outcome.out)["servers"]["difference"])


@pytest.mark.long_except("write failures")
@pytest.mark.parametrize(
    ("seed", "rare_transitions"),
    [
        (60, {"fail_during", "leader_process_reconfig", "adopt_configuration"}),
        (471, {"process_notification", "finalize_election", "election_connection_reset"}),
        (128, {"learner_process_snap", "crash_during"}),
        (300, {"observer_process_inform", "learner_process_trunc", "orphaned_log_thread_write"}),
    ],
    ids=["write failures", "elections", "snapshots", "observers and truncation"],
)
def test_random_runs_conform(zabcheck, seed: int, rare_transitions: set[str]) -> None:
    """A new transition or option changes the run of each seed, so it can require other seeds."""
    outcome = zabcheck("conform", "--walks", 1, "--seed", seed, "--json", "-")
    assert outcome.out, outcome.err
    result = json.loads(outcome.out)
    assert outcome.status == 0, "\n".join(
        [*result["failed"], *result["unsteady"], *(entry["said"] for entry in result["differences"])]
    )
    assert (result["runs"], result["differences"]) == (1, [])
    assert 80 < result["steps"] <= 100
    taken = {name for name, times in result["taken"].items() if times}
    assert len(taken) > 25, taken
    assert rare_transitions <= taken


def test_replays_fine_grained_election(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    path = tmp_path / "elected.json"
    fine = ["--election", "fine", "--storage", "fine"]
    assert zabcheck("check", *ELECTED, *fine, "--json", path, "--quiet").status == 1
    outcome = zabcheck("replay", path, "--on", "apache", "--json", "-")
    assert outcome.status == 1, outcome
    assert json.loads(outcome.out)["servers"]["agree"] is True


def test_no_server_outlives_the_command(lost: Path, tmp_path: Path) -> None:
    data = tmp_path / "data"
    command = [sys.executable, "-m", "zabcheck", "replay", str(lost), "--on", "apache", "--data", str(data)]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    while not list_apache_servers(data):
        assert process.poll() is None
        time.sleep(0.1)
    os.kill(process.pid, signal.SIGKILL)
    process.wait()
    deadline = time.monotonic() + 30
    while list_apache_servers(data) and time.monotonic() < deadline:
        time.sleep(0.1)
    assert list_apache_servers(data) == []


def test_rejects_directory_without_jars(zabcheck, lost: Path, tmp_path: Path, golden_error) -> None:
    golden_error(zabcheck("replay", lost, "--jars", tmp_path))
