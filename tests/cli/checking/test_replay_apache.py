"""Unmodified servers of Apache ZooKeeper take the steps of the model."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck import validate
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

pytestmark = [
    pytest.mark.servers,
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
    """The run in which a committed write is lost, in every release."""
    path = tmp_path_factory.mktemp("lost") / "lost.json"
    command = [sys.executable, "-m", "zabcheck", "check", *LOST, "--json", str(path)]
    assert subprocess.run(command, check=False, capture_output=True).returncode == 1
    return path


def test_a_write_that_a_client_was_told_of_is_gone(
    zabcheck: Callable[..., Any], lost: Path, tmp_path: Path
) -> None:
    outcome = zabcheck("replay", lost, "--on", "apache", "--json", "-", "--data", tmp_path / "kept")
    assert outcome.status == 1, outcome
    said = json.loads(outcome.out)
    assert said["servers"]["agree"] is True, said["servers"]
    assert said["servers"]["taken"] > said["taken"], "the answer to the client is a step more"
    assert said["servers"]["clients"] == [
        "a client was told that /write-1 is created; in the end no server has it"
    ]
    assert "P1s" in said["recording"]["violated"]
    found = validate(tmp_path / "kept")
    assert found.findings[0].known_bug == "trunc-of-committed"
    verdicts = {each.property.name: each.verdict for each in found.properties}
    assert (verdicts["SyncDecision"], verdicts["PacketOrder"]) == ("holds", "holds"), (
        "logs and packets are read"
    )


def test_random_runs_conform(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("conform", "--walks", 20, "--seed", 0, "--json", "-")
    assert outcome.out, outcome.err
    said = json.loads(outcome.out)
    assert outcome.status == 0, "\n".join(
        [*said["failed"], *said["unsteady"], *(each["said"] for each in said["differences"])]
    )
    assert (said["runs"], said["differences"]) == (20, [])
    assert said["steps"] > 1000
    assert sum(times > 0 for times in said["taken"].values()) > 25, said["taken"]


def test_single_votes_elect_the_leader_of_a_counterexample(
    zabcheck: Callable[..., Any], tmp_path: Path
) -> None:
    path = tmp_path / "elected.json"
    fine = ["--election", "fine", "--storage", "fine"]
    assert zabcheck("check", *ELECTED, *fine, "--json", path, "--quiet").status == 1
    outcome = zabcheck("replay", path, "--on", "apache", "--json", "-")
    assert outcome.status == 1, outcome
    assert json.loads(outcome.out)["servers"]["agree"] is True


def test_random_runs_with_single_votes_conform(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("conform", "--walks", 1, "--seed", 1, "--json", "-")
    assert outcome.status == 0, outcome
    said = json.loads(outcome.out)
    assert said["steps"] == 100
    assert said["taken"]["process_notification"] >= 1
    assert said["taken"]["finalize_election"] >= 1


def test_no_server_outlives_the_command(lost: Path, tmp_path: Path) -> None:
    data = tmp_path / "data"
    command = [sys.executable, "-m", "zabcheck", "replay", str(lost), "--on", "apache", "--data", str(data)]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    while not _servers(data):
        assert process.poll() is None
        time.sleep(0.1)
    os.kill(process.pid, signal.SIGKILL)
    process.wait()
    end = time.monotonic() + 30
    while _servers(data) and time.monotonic() < end:
        time.sleep(0.1)
    assert _servers(data) == []


def _servers(folder: Path) -> list[str]:
    """The command lines of the servers whose files are in ``folder``."""
    found = subprocess.run(["ps", "-ewwo", "args"], check=True, capture_output=True, text=True).stdout
    return [line for line in found.splitlines() if "QuorumPeerMain" in line and str(folder) in line]


def test_jars_that_are_not_there_are_said(zabcheck: Callable[..., Any], lost: Path, tmp_path: Path) -> None:
    outcome = zabcheck("replay", lost, "--jars", tmp_path)
    assert (outcome.status, outcome.out) == (2, "")
    assert outcome.err == f"zabcheck: there is no zookeeper-3.*.jar with a server in {tmp_path}\n"
