"""The oracle of recovery plans: its scoring, and samples on real servers."""

from __future__ import annotations

import shutil

import pytest

from tests.real.diagnosis.cluster import Server, parse_srvr
from tests.real.diagnosis.session import read_trees
from tests.real.jars import require_build
from tests.real.plans.__main__ import main
from tests.real.plans.disks import Disk, list_folders
from tests.real.plans.record import Seed
from tests.real.plans.score import Result, compute_figures
from tests.real.plans.trees import FolderTree, load_trees
from tests.real.plans.trial import (
    Trial,
    ask,
    change_files,
    copy_server_list,
    find_false_counts,
    has_steps,
    select_worst_quorum,
)
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture
from tests.real.test_remedies import Deployment
from zabcheck.implementation.local.apache import build_classpath


@pytest.mark.slow
def test_half_of_the_sets_with_one_fault_use_autopurge() -> None:
    assert sum(Seed(seed, has_one_fault=True).has_autopurge for seed in range(7, 37)) == 15


def build_disk(snapshot, last, *, lacks=None, epoch=1):
    """Return a disk with the records after its snapshot, where each zxid creates a marker."""
    markers = {f"/{zxid}" for zxid in range(1, snapshot + 1)} - {lacks}
    records = {zxid: {f"/{zxid}"} for zxid in range(snapshot + 1, last + 1)}
    return Disk({snapshot: markers}, records, {"currentEpoch": epoch})


@pytest.mark.parametrize(
    ("third", "quorum"),
    [
        (build_disk(2, 3), [3, 2]),
        (build_disk(2, 5), [2, 1]),
        (build_disk(2, 6, epoch=0), [3, 2]),
        (build_disk(2, 5, lacks="/1"), [2, 3]),
    ],
)
def test_the_worst_quorum_has_the_lowest_votes_or_a_damaged_leader(third, quorum) -> None:
    assert select_worst_quorum({1: build_disk(2, 5), 2: build_disk(2, 4), 3: third}, 2) == quorum


KEPT = {"needs_choice": True, "choices": ["1", "2"], "kept": "1", "steps": ["start"]}


@pytest.mark.parametrize(
    ("observed", "scored", "missed"),
    [
        ({}, {"lost": {"/a"}}, ["loses a write without a choice"]),
        (KEPT, {"lost": {"/a"}}, []),
        (KEPT, {"lost": {"/a"}, "complete": ["2"]}, []),
        (KEPT, {"lost": {"/a"}, "complete": ["3"]}, ["avoidable loss"]),
        (KEPT, {"revived": {"/a"}}, []),
        ({}, {"revived": {"/a"}}, ["revives a write without a choice"]),
        (KEPT | {"passes_open_choice": True}, {}, ["passes or has steps while a choice is open"]),
        (KEPT | {"false_counts": ["2"]}, {}, ["a folder's number of znodes is false"]),
        (KEPT | {"steps": []}, {}, ["a choice has no steps"]),
        (KEPT | {"wrong_paths": ["/a"]}, {}, ["a tree is not that of the kept folder"]),
        (KEPT | {"deleted": ["log.1"]}, {}, ["deletes a snapshot or a record"]),
        ({}, {"has_one_fault": True}, []),
        (KEPT, {"has_one_fault": True}, ["with one faulty disk, a plan without a choice restores service"]),
        (
            {},
            {"has_one_fault": True, "missing": {"/a"}},
            ["with one faulty disk, loses an acknowledged write"],
        ),
        ({}, {"reuses_epoch": True}, ["the new epoch is not above all supplied ones"]),
        ({"node_counts": [5, 7]}, {}, []),
        ({"node_counts": [4, 5]}, {}, ["the node count is outside the plan's bounds"]),
        ({"node_counts": [7, 8]}, {}, ["the node count is outside the plan's bounds"]),
        ({"is_diverged": True}, {}, ["diverged afterwards"]),
    ],
)
def test_each_fault_misses_its_target(observed, scored, missed) -> None:
    trial = Trial([], is_plan_shared=True, started=[1], is_serving=True, count_bounds=[5, 7], **observed)
    assert [each.label for each in compute_figures([Result(trial, **scored)]) if not each.is_met] == missed


@pytest.mark.parametrize(
    ("plan", "expected"),
    [
        ({"steps": [], "alternative": None, "choices": [{"name": "1"}]}, False),
        ({"steps": [{}]}, True),
        ({"steps": [], "alternative": {"steps": [{}]}}, True),
        ({"steps": [], "choices": [{"steps": [{}]}]}, True),
    ],
)
def test_finds_steps_anywhere_in_a_plan(plan, expected) -> None:
    assert has_steps(plan) == expected


@pytest.mark.parametrize(
    ("names", "in_row", "in_choice", "false"),
    [
        (["1"], 7, 7, []),
        (["1"], 8, 7, ["1"]),
        (["1"], 7, 8, ["1"]),
        (["1"], None, 7, ["1"]),
        (["1", "2"], 7, 7, ["2"]),
        (["1", "unloadable"], 7, 7, ["unloadable"]),
    ],
)
def test_finds_each_false_number_of_znodes(names, in_row, in_choice, false) -> None:
    plan = {
        "inventory": [{"names": names, "znode_count": in_row}],
        "choices": [{"name": "1", "znode_count": in_choice}],
    }
    assert find_false_counts(plan, {"1": FolderTree(7, {}, set()), "2": FolderTree(6, {}, set())}) == false


def build_znode(data="", children=0):
    return [data, 1, 1, 0, 0, 0, children, 0, 0, len(data), children, 1, "31:anyone"]


@pytest.mark.parametrize(
    ("changes", "differences"),
    [
        ({}, set()),
        ({"/a/ephemeral": None, "/a": build_znode()}, set()),
        ({"/a/ephemeral": build_znode()[:-1]}, set()),
        ({"/b": build_znode()[:-1]}, {"/b"}),
        ({"/a/ephemeral": build_znode("other")}, {"/a/ephemeral"}),
        ({"/a": build_znode("other", children=1)}, {"/a"}),
        ({"/b": build_znode(children=1)}, {"/b"}),
        ({"/b": None}, {"/b"}),
        ({"/c": build_znode()}, {"/c"}),
    ],
)
def test_only_an_expiry_may_change_the_kept_tree(changes, differences) -> None:
    znodes = {"/a": build_znode(children=1), "/a/ephemeral": build_znode(), "/b": build_znode()}
    live = {path: znode for path, znode in (znodes | changes).items() if znode}
    assert FolderTree(8, znodes, {"/a/ephemeral"}).find_differences(live) == differences


@pytest.mark.parametrize("stale", ["server.1=old:1:2", "dynamicConfigFile=zoo.cfg.dynamic.1"])
def test_a_server_gets_the_list_of_another_and_keeps_its_settings(stale, tmp_path) -> None:
    right, home, servers = tmp_path / "right", tmp_path / "home", "server.1=a:1:2\nserver.2=b:1:2\n"
    for folder in (right, home):
        folder.mkdir()
    (home / "zoo.cfg").write_text(f"{stale}\ndataDir=own\n")
    (right / "zoo.cfg").write_text(f"dataDir=other\n{servers}")
    copy_server_list(right, home)
    assert (home / "zoo.cfg").read_text() == f"dataDir=own\n{servers}"
    (right / "zoo.cfg").write_text(f"dynamicConfigFile={right}/zoo.cfg.dynamic.2\n")
    (right / "zoo.cfg.dynamic.2").write_text(servers)
    copy_server_list(right, home)
    assert (home / "zoo.cfg").read_text() == f"dataDir=own\ndynamicConfigFile={home}/zoo.cfg.dynamic.2\n"
    assert (home / "zoo.cfg.dynamic.2").read_text() == servers


def serve_after_lost_volume(ensemble):
    """Let a lagging and a wiped server serve, and return the paths that each server lacks."""
    lagging = ensemble.start_and_fill()
    holder = ensemble.leader()
    (wiped,) = ensemble.clients.keys() - {lagging, holder}
    common = dict(ensemble.acknowledged)
    ensemble.kill(lagging)
    ensemble.write(3)
    tail = ensemble.acknowledged.keys() - common.keys()
    for sid in (holder, wiped):
        ensemble.kill(sid)
    for folder in list(ensemble.get_home(wiped).glob("*/version-2")):
        shutil.rmtree(folder)
    for sid in (lagging, wiped):
        ensemble.start(sid)
    ensemble.write(2)
    ensemble.wait_until_idle()
    for sid in (lagging, wiped):
        ensemble.kill(sid)
    return {lagging: tail, wiped: tail, holder: ensemble.acknowledged.keys() - common.keys() - tail}


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
def test_each_choice_after_a_lost_volume_gives_every_server_that_folders_tree(tmp_path) -> None:
    ensemble = Deployment(tmp_path / "live", build_classpath(require_build()))
    homes = {sid: ensemble.get_home(sid) for sid in ensemble.clients}
    servers = [Server(sid, homes[sid], port, 0, 0, None) for sid, port in ensemble.clients.items()]
    try:
        lacking = serve_after_lost_volume(ensemble)
        written, recording = ensemble.acknowledged, tmp_path / "recording"
        for home in homes.values():
            shutil.copytree(home, recording / home.name)
        check = (tmp_path / "screen.txt", "check", "restart", "--from", recording)
        exit_code, report = ask(*check)
        assert exit_code != 0
        assert report["plan"]["needs_choice"]
        assert not has_steps(report["plan"])
        trees = load_trees(list_folders(homes), ensemble.jars)
        assert find_false_counts(report["plan"], trees) == []
        choices = {frozenset(lacking[choice["source"]]): choice for choice in report["plan"]["choices"]}
        assert len(choices) == 2
        for given_up, choice in choices.items():
            plan = ask(*check, "--keep", choice["name"]).report["plan"]
            for home in homes.values():
                shutil.rmtree(home)
                shutil.copytree(recording / home.name, home)
            for step in plan["steps"]:
                change_files(step, homes)
                if step["kind"] == "start":
                    for sid in step["servers"]:
                        ensemble.start(sid)
                    ensemble.leader()
            for server in servers:
                assert int(parse_srvr(server.probe().response)["Node count"]) == choice["znode_count"]
            assert read_trees(servers) == [trees[choice["name"]].znodes] * len(servers)
            ensemble.acknowledged = {path: written[path] for path in written.keys() - given_up}
            ensemble.assert_trees_complete()
            ensemble.stop()
    finally:
        ensemble.stop()


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
def test_a_plan_restores_servers_from_a_folder_that_was_set_aside(tmp_path, capsys) -> None:
    assert main(["record", str(tmp_path), "--first-seed", "179", "--sets", "1"]) == 0
    assert main(["score", str(tmp_path), "--keep", "1:version-2.bak"]) == 0, capsys.readouterr().out
    assert "  179  restore" in capsys.readouterr().out
