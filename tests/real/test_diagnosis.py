"""The diagnosis campaign: its ground truth, its visibility rules, its targets, and a sample on real servers."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from tests.real.diagnosis.__main__ import main
from tests.real.diagnosis.score import ViewResult, compute_figures
from tests.real.diagnosis.truth import (
    Observation,
    ServerObservation,
    derive_status,
    find_faults,
    load_observation,
)
from tests.real.diagnosis.views import VIEWS, write_view
from tests.real.diagnosis.visibility import shows_fault, shows_final_state
from tests.real.ensemble import is_installed

if TYPE_CHECKING:
    from pathlib import Path

TREE = {"/a": ["x"]}
VIEW_BY_NAME = {view.name: view for view in VIEWS}


def make_server(sid: int, mode: str | None, **changes) -> ServerObservation:
    srvr = f"Mode: {mode}\n" if mode else ""
    server = ServerObservation(f"zk{sid}", sid, False, True, srvr, TREE if mode else None, [0], None)
    return replace(server, **changes)


def make_observation(*servers: ServerObservation) -> Observation:
    return Observation(0, [], [make_server(1, "follower"), *servers], {"/a": "x"})


LEADER = make_server(2, "leader")


@pytest.mark.parametrize(
    ("servers", "status"),
    [
        ([LEADER, make_server(3, "follower")], "healthy"),
        ([LEADER, make_server(3, None, is_started=False)], "healthy"),
        ([LEADER, make_server(3, None)], "outage"),
        ([make_server(2, None, is_started=False)], "outage"),
        ([LEADER, make_server(3, "standalone", tree={})], "violation"),
        ([LEADER, make_server(3, "leader")], "violation"),
        ([LEADER, make_server(3, "observer", tree={})], "diverged"),
        ([make_server(2, "leader", tree={"/a": ["old"]}), make_server(3, None)], "data loss"),
        ([LEADER, make_server(1, "follower", name="zk3")], "inconclusive"),
    ],
)
def test_derives_status_from_roles_and_trees(servers: list[ServerObservation], status: str) -> None:
    assert derive_status(find_faults(make_observation(*servers))) == status


@pytest.mark.parametrize(
    ("view", "is_fault_shown", "is_final_state_shown"),
    [
        ("logs-only", True, True),
        ("warn", True, False),
        ("warn-srvr", True, True),
        ("disks-only", False, False),
    ],
)
def test_visibility_of_fatal_exit(
    tmp_path: Path, view: str, *, is_fault_shown: bool, is_final_state_shown: bool
) -> None:
    observation = make_observation(LEADER, make_server(3, None))
    for server in observation.servers:
        records = ["INFO  [main] - LOOKING"]
        records.append("INFO  [main] - serving" if server.mode else "ERROR [main] - Exiting JVM with code 1")
        (tmp_path / server.name / "data").mkdir(parents=True)
        (tmp_path / server.name / "zookeeper.log").write_text(
            "".join(f"2025-01-01 00:00:00,000 [myid:{server.sid}] - {record}\n" for record in records)
        )
    evidence = write_view(tmp_path, observation, VIEW_BY_NAME[view], tmp_path / "view")
    faults = find_faults(observation)
    assert shows_fault(faults[0], evidence) == is_fault_shown
    assert shows_final_state(observation, faults, evidence) == is_final_state_shown


@pytest.mark.parametrize(
    ("view", "truth", "reported", "count", "missed_targets"),
    [
        ("logs-only", "healthy", "outage", 1, [0]),
        ("logs-only", "outage", "healthy", 1, [1]),
        ("complete", "healthy", "inconclusive", 1, []),
        ("complete", "healthy", "inconclusive", 2, [2]),
        ("logs-only", "diverged", "outage", 4, []),
        ("logs-only", "diverged", "outage", 5, [3]),
        ("logs-only", "healthy", "crashed", 1, [4]),
    ],
)
def test_wrong_views_among_twenty_miss_targets(
    view: str, truth: str, reported: str, count: int, missed_targets: list[int]
) -> None:
    right = ViewResult(0, VIEW_BY_NAME[view], truth, truth != "healthy", True, truth)
    figures = compute_figures([replace(right, reported=reported)] * count + [right] * (20 - count))
    assert [index for index, figure in enumerate(figures) if not figure.is_met] == missed_targets


def test_scoring_no_recordings_fails(tmp_path: Path) -> None:
    assert main(["score", str(tmp_path)]) == 1


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
def test_sample_meets_targets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if not is_installed():
        assert "ZABCHECK_ZOOKEEPER" not in os.environ, "ZooKeeper is required, and not installed"
        pytest.skip("ZooKeeper is not installed: apt-get install --no-install-recommends zookeeper")
    monkeypatch.delenv("ZOOKEEPER_JARS", raising=False)
    main(["record", str(tmp_path), "--ensembles", "2"])
    truths = [derive_status(find_faults(load_observation(tmp_path / seed))) for seed in "01"]
    assert truths == ["healthy", "diverged"]
    assert main(["score", str(tmp_path)]) == 0
