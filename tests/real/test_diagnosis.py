"""The diagnosis campaign: its ground truth, its visibility rules, its targets, and a sample on real servers."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from tests.real.diagnosis.__main__ import main
from tests.real.diagnosis.causes import ReportedCause, is_explained, is_named
from tests.real.diagnosis.cluster import NO_EMPTY_LOGS_VARIABLE
from tests.real.diagnosis.network import find_obstacle
from tests.real.diagnosis.plan import FAULTS, NO_FAULT, Plan, choose_fault
from tests.real.diagnosis.record import record
from tests.real.diagnosis.score import ViewResult, compute_status_figures, compute_view_figures
from tests.real.diagnosis.truth import (
    Injection,
    Observation,
    ServerObservation,
    derive_status,
    find_faults,
    load_observation,
)
from tests.real.diagnosis.views import EVERYTHING, LOGS_ONLY, VIEWS, write_view
from tests.real.diagnosis.visibility import must_show, shows_fault, shows_final_state
from tests.real.jars import DEBIAN, require_build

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
        ([LEADER, make_server(3, None, is_frozen=True)], "healthy"),
        ([LEADER, make_server(3, None, is_started=False, has_unusable_disk=True)], "not healthy"),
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


@pytest.mark.parametrize("state", [{"is_started": False}, {"is_frozen": True}])
@pytest.mark.parametrize("view", ["complete", "complete-srvr", "logs-only", "warn-srvr"])
def test_only_probes_show_a_dead_ensemble(tmp_path: Path, view: str, state: dict) -> None:
    probe = "# srvr 127.0.0.1:2181 at 2025-01-01 00:00:09 +0000\n# failed: Connection refused\n"
    observation = Observation(0, [], [make_server(1, None, probe=probe, **state)], {})
    (tmp_path / "zk1" / "data").mkdir(parents=True)
    (tmp_path / "zk1" / "zookeeper.log").write_text(
        "2025-01-01 00:00:00,000 [myid:1] - INFO  [main] - LOOKING\n"
    )
    evidence = write_view(tmp_path, observation, VIEW_BY_NAME[view], tmp_path / "view")
    faults = find_faults(observation)
    assert derive_status(faults) == "outage"
    assert (must_show(VIEW_BY_NAME[view], faults) or shows_fault(faults[0], evidence)) == view.endswith(
        "srvr"
    )


@pytest.mark.parametrize("first_seed", [0, 7, 63001])
def test_forty_seeds_inject_each_fault_once(first_seed: int) -> None:
    plans = [Plan(seed, choose_fault(seed)) for seed in range(first_seed, first_seed + 40)]
    assert Counter(plan.fault for plan in plans) == {NO_FAULT: 10, **dict.fromkeys(FAULTS, 1)}
    assert any(plan.uses_tls and plan.fault == NO_FAULT for plan in plans)


def test_says_which_faults_it_leaves_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tests.real.diagnosis.record.find_obstacle", lambda: "Operation not permitted")
    [line] = record(tmp_path, [Plan(1, "partition_leader")], {}, jobs=1)
    assert line.startswith("seed 1 (partition_leader): left out")
    assert line.endswith("Operation not permitted")


BLOCKED_LINK = Injection("block_quorum_port", "drop", "blocked port", [2, 3])


@pytest.mark.parametrize(
    ("injection", "truth", "status", "causes", "expected"),
    [
        (BLOCKED_LINK, "outage", "outage", [("blocked port", (2, 3))], True),
        (BLOCKED_LINK, "healthy", "healthy", [("blocked port", (2,)), ("blocked port", (3,))], True),
        (BLOCKED_LINK, "outage", "outage", [("blocked port", (1, 2)), ("server stopped", (3,))], False),
        (BLOCKED_LINK, "outage", "outage", [("partition", (2, 3))], False),
        (
            replace(BLOCKED_LINK, fault="block_election_port"),
            "outage",
            "outage",
            [("partition", (2, 3))],
            True,
        ),
        (BLOCKED_LINK, "data loss", "data loss", [], True),
        (BLOCKED_LINK, "data loss", "outage", [("blocked port", (2, 3))], False),
    ],
)
def test_naming_needs_the_kind_and_the_servers(
    injection: Injection, truth: str, status: str, causes: list, *, expected: bool
) -> None:
    observation = replace(make_observation(), injection=injection)
    assert is_named(observation, truth, status, [ReportedCause(*cause) for cause in causes]) == expected


@pytest.mark.parametrize("is_recovered", [False, True])
def test_one_of_all_frozen_servers_suffices_only_after_recovery(*, is_recovered: bool) -> None:
    injection = Injection("freeze_all", "", "unresponsive server", [1, 2, 3])
    observation = replace(make_observation(), injection=injection, is_recovered=is_recovered)
    assert is_named(observation, "healthy", "healthy", [ReportedCause(injection.cause, (3,))]) == is_recovered


@pytest.mark.parametrize(
    ("kind", "servers", "expected"),
    [
        ("server stopped", (1,), True),
        ("server stopped", (2,), False),
        ("blocked port", (3,), True),
        ("other", (3,), True),
        ("other", (1,), False),
        ("partition", (2, 3), False),
        ("disk full", (), False),
    ],
)
def test_a_cause_is_wrong_unless_a_step_explains_it(kind: str, servers: tuple, *, expected: bool) -> None:
    observation = replace(make_observation(), injection=BLOCKED_LINK, explanations={"server stopped": [1]})
    assert is_explained(ReportedCause(kind, servers), observation) == expected


@pytest.mark.parametrize(
    ("recording", "changes", "count", "missed"),
    [
        ("1", {"truth": "outage"}, 1, ["broken, reported as healthy"]),
        ("1", {"reported": "outage"}, 1, ["healthy, reported as broken"]),
        ("1", {"reported": "inconclusive"}, 2, []),
        ("1", {"reported": "inconclusive"}, 3, ["healthy, reported as healthy"]),
        ("1", {"is_named": False}, 2, []),
        ("1", {"is_named": False}, 3, ["named during the fault"]),
        ("1-after", {"is_named": False}, 3, ["named after recovery"]),
    ],
)
def test_only_the_view_with_all_evidence_has_targets(
    recording: str, changes: dict, count: int, missed: list[str]
) -> None:
    for view, expected in ((EVERYTHING, missed), (LOGS_ONLY, [])):
        right = ViewResult(recording, view, "healthy", False, True, "healthy", is_named=True)
        figures = compute_view_figures(view, [replace(right, **changes)] * count + [right] * (20 - count))
        assert [figure.label.split(": ")[1] for figure in figures if not figure.is_met] == expected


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
    right = ViewResult("0", VIEW_BY_NAME[view], truth, truth != "healthy", True, truth)
    figures = compute_status_figures([replace(right, reported=reported)] * count + [right] * (20 - count))
    assert [index for index, figure in enumerate(figures) if not figure.is_met] == missed_targets


def test_scoring_no_recordings_fails(tmp_path: Path) -> None:
    assert main(["score", str(tmp_path)]) == 1


@pytest.fixture
def installed_release(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Let campaigns draw only Debian's build and leave no empty log, so that a seed means the same in every run."""
    require_build(DEBIAN)
    monkeypatch.setattr("tests.real.jars.CACHE", tmp_path / "no-releases")
    monkeypatch.delenv("ZOOKEEPER_JARS", raising=False)
    monkeypatch.setenv(NO_EMPTY_LOGS_VARIABLE, "1")


def load_truths(folder: Path) -> dict[str, str]:
    return {path.name: derive_status(find_faults(load_observation(path))) for path in folder.iterdir()}


@pytest.mark.long_cases("large")
@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
@pytest.mark.parametrize(
    ("options", "truths"),
    [
        ("--first-seed 2 --ensembles 1 --fault trust_empty_snapshot", {"2": "diverged"}),
        ("--ensembles 2 --fault none trust_empty_snapshot", {"0": "healthy", "1": "diverged"}),
    ],
    ids=["small", "large"],
)
def test_sample_meets_targets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options, truths) -> None:
    monkeypatch.setattr("tests.real.diagnosis.record.find_obstacle", lambda: "this sample runs on loopback")
    main(["record", str(tmp_path), *options.split()])
    assert load_truths(tmp_path) == truths
    assert main(["score", str(tmp_path)]) == 0


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
def test_names_a_partition_during_and_after_it(tmp_path: Path) -> None:
    if obstacle := find_obstacle():
        pytest.skip(f"a partition needs root and namespaces: {obstacle}")
    main(["record", str(tmp_path), "--ensembles", "1", "--fault", "partition_leader"])
    assert load_truths(tmp_path) == {"0": "outage", "0-after": "healthy"}
    assert main(["score", str(tmp_path), "--view", EVERYTHING.name]) == 0
