"""The logs and data of Apache ZooKeeper after a leader failure conform, and fail validation once corrupted."""

from __future__ import annotations

import json
import subprocess
import sys
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.client import KazooClient

from tests.real.ensemble import Ensemble
from tests.real.jars import DEBIAN, require_build

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = [pytest.mark.servers, pytest.mark.filterwarnings("ignore")]


def validate(folder: Path) -> tuple[int, dict[str, Any]]:
    command = [sys.executable, "-m", "zabcheck", "validate", str(folder), "--json", "-"]
    process = subprocess.run(command, capture_output=True, text=True, check=False)
    assert process.stdout, process.stderr
    return process.returncode, json.loads(process.stdout)


@pytest.fixture(scope="module")
def recording(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    require_build(DEBIAN)
    folder = tmp_path_factory.mktemp("ensemble")
    # The sessions of these servers are small, negative, and similar to a TTL marker. The setting makes each server
    # find a session's ephemeral znodes by their owner.
    ensemble = Ensemble(
        folder, sids=(0, 200, 255), extra_settings=["closeSessionTxn.enabled=false", "snapCount=40"]
    )
    try:
        for sid in ensemble.clients:
            ensemble.start(sid)
        leader = ensemble.leader()
        owners = [KazooClient(f"127.0.0.1:{port}", timeout=30) for port in ensemble.clients.values()]
        for owner in owners:
            owner.start(timeout=60)
            owner.create("/owned-", ephemeral=True, sequence=True)
        client = KazooClient(",".join(f"127.0.0.1:{port}" for port in ensemble.clients.values()), timeout=30)
        client.start(timeout=60)
        for number in range(50):
            client.create(f"/before-{number}", b"x")
        for owner in owners:
            owner.create("/owned-", ephemeral=True, sequence=True)
            owner.stop()
            owner.close()
        ensemble.wait_until_idle()  # a follower could otherwise lose unlogged writes (ZOOKEEPER-4409)
        ensemble.kill(leader)
        ensemble.leader()
        for number in range(50):
            client.retry(client.ensure_path, f"/after-{number}")
        ensemble.start(leader)
        ensemble.leader()
        client.retry(client.ensure_path, "/end")
        client.stop()
        client.close()
        ensemble.wait_until_idle()
        yield folder
    finally:
        ensemble.stop()


def test_recording_of_leader_failure_conforms(recording: Path) -> None:
    status, result = validate(recording)
    assert status == 0, result["findings"]
    assert result["status"] == "healthy"
    assert result["release"] == "3.8.0"
    decided = {name for name, verdict in result["properties"].items() if verdict == "holds"}
    assert decided >= {
        "VoteOrder",
        "DecisionSupport",
        "Leadership2",
        "ActivationSupport",
        "SyncDecision",
        "SyncAgreement",
        "SameZxid",
        "LogContiguity",
        "EpochFiles",
    }
    assert {"learner_process_diff", "finalize_election"} <= set(result["coverage"]["transitions"]["seen"])


def test_rolled_back_epoch_file_is_a_violation(recording: Path) -> None:
    file = next(recording.glob("s*/data/version-2/currentEpoch"))
    original = file.read_text()
    file.write_text("0")
    try:
        status, result = validate(recording)
    finally:
        file.write_text(original)
    assert status == 1
    assert result["properties"]["EpochFiles"] == "violated"
