"""The oracle of recovery plans: its scoring, and samples on real servers."""

from __future__ import annotations

import shutil

import pytest

from tests.real.diagnosis.cluster import Server, parse_srvr
from tests.real.jars import require_build
from tests.real.plans.__main__ import main
from tests.real.plans.disks import Disk
from tests.real.plans.lines import find_false_lines
from tests.real.plans.score import Result, can_keep_all, compute_figures, select_named
from tests.real.plans.trial import Trial, change_files, copy_server_list, request_report, select_worst_quorum
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture
from tests.real.test_remedies import Deployment
from zabcheck.implementation.local.apache import build_classpath


@pytest.mark.slow
@pytest.mark.parametrize(("after", "named"), [(None, {"/a"}), ("0x2", {"/a", "/c"})])
def test_a_plan_names_a_write_by_its_path_or_by_a_bound(after, named) -> None:
    assert select_named({"/a": 1, "/b": 2, "/c": 3}, {"paths": ["/a"], "after": after}) == named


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


@pytest.mark.parametrize(("snapshot", "last", "suffices"), [(2, 6, True), (3, 4, True), (2, 2, False)])
def test_a_sound_snapshot_suffices_with_a_log_that_continues_it(snapshot, last, suffices) -> None:
    damaged = build_disk(3, 6, lacks="/1")
    assert can_keep_all([build_disk(snapshot, last), damaged], [damaged]) == suffices


@pytest.mark.parametrize(
    ("observed", "scored", "missed"),
    [
        ({"is_fallback": True}, {"named": {"/a"}, "has_sufficient_copy": False}, []),
        ({}, {"named": {"/a"}, "has_sufficient_copy": False}, ["loses a write without a choice"]),
        ({"kept": "1"}, {"named": {"/a"}}, ["avoidable loss, named or not"]),
        ({"kept": "1"}, {"named": {"/a"}, "has_complete_choice": True}, []),
        ({"kept": "1"}, {"false_lines": ["given_up omits /a"]}, ["a line of the choice is false"]),
        ({"kept": "1"}, {"revived": {"/a"}}, []),
        ({}, {"revived": {"/a"}}, ["revives a write without a choice"]),
        ({"passes_open_choice": True}, {}, ["passes while a choice is open"]),
        ({}, {"has_one_fault": True}, []),
        (
            {"kept": "1"},
            {"has_one_fault": True},
            ["with one faulty disk, a plan without a choice restores service"],
        ),
        (
            {},
            {"has_one_fault": True, "missing": {"/a"}},
            ["with one faulty disk, loses an acknowledged write"],
        ),
        ({"node_counts": [6], "choice_count": 6}, {}, ["the node count is outside the plan's bounds"]),
        ({}, {"reuses_epoch": True}, ["the new epoch is not above all supplied ones"]),
        ({"node_counts": [5, 7]}, {}, []),
        ({"node_counts": [4, 5]}, {}, ["the node count is outside the plan's bounds"]),
        ({"node_counts": [7, 8]}, {}, ["the node count is outside the plan's bounds"]),
        ({"is_diverged": True}, {}, ["diverged afterwards"]),
    ],
)
def test_each_fault_misses_its_target(observed, scored, missed) -> None:
    trial = Trial([], is_plan_shared=True, started=[1], is_serving=True, count_bounds=[5, 7], **observed)
    result = Result(
        trial,
        has_sufficient_copy=True,
        named=set(),
        unnamed=set(),
        outsiders=set(),
        reuses_epoch=False,
        kinds=[],
    )
    assert [each.label for each in compute_figures([result._replace(**scored)]) if not each.is_met] == missed


def describe_writes(*paths, **changes):
    return {
        "count": len(paths),
        "is_count_exact": True,
        "first_time": 1,
        "last_time": 2,
        "paths": paths,
        "other_paths": (),
    } | changes


@pytest.mark.parametrize(
    ("lines", "false_lines"),
    [
        ({}, []),
        ({"given_up": describe_writes("/m0-1", "/a", count=0, is_count_exact=False)}, []),
        ({"given_up": describe_writes()}, ["given_up omits ['/m0-1']"]),
        ({"given_up": describe_writes("/m0-1", "/m0-2")}, ["given_up names ['/m0-2'], which the tree has"]),
        ({"given_up": describe_writes("/m0-1", count=0)}, ["given_up counts 0 writes, but names 1 markers"]),
        ({"brought_back": describe_writes()}, ["brought_back omits ['/m0-2']"]),
        (
            {"brought_back": describe_writes("/m0-1", "/m0-2")},
            ["brought_back names ['/m0-1'], which the tree lacks"],
        ),
        (
            {"brought_back": describe_writes("/m0-2", last_time=1)},
            ["brought_back names a marker outside its times"],
        ),
    ],
)
def test_finds_each_false_line_of_a_choice(lines, false_lines) -> None:
    loss = {"given_up": describe_writes("/m0-1"), "brought_back": describe_writes("/m0-2")} | lines
    found = find_false_lines(loss, {"/m0-2"}, {"/m0-1"}, {"/m0-2"}, {"/m0-1": 1, "/m0-2": 2})
    assert list(found) == false_lines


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
    """Let a lagging and a wiped server serve, and return the writes that they lack and those that only they have."""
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
    return tail, ensemble.acknowledged.keys() - common.keys() - tail


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
def test_each_choice_after_a_lost_volume_gives_up_exactly_the_writes_that_it_names(tmp_path) -> None:
    ensemble = Deployment(tmp_path / "live", build_classpath(require_build()))
    homes = {sid: ensemble.get_home(sid) for sid in ensemble.clients}
    try:
        tail, later = serve_after_lost_volume(ensemble)
        written, recording = ensemble.acknowledged, tmp_path / "recording"
        for home in homes.values():
            shutil.copytree(home, recording / home.name)
        check = (tmp_path / "screen.txt", "check", "restart", "--from", recording)
        report = request_report(*check)
        assert report["verdict"] != "holds"
        choices = report["plan"]["choices"]
        assert sorted(choice["served_last"] for choice in choices) == [False, True]
        for choice in choices:
            given_up, brought_back = (tail, set()) if choice["served_last"] else (later, tail)
            plan = request_report(*check, "--keep", choice["name"])["plan"]
            for key, paths in (("given_up", given_up), ("brought_back", brought_back)):
                assert (plan["loss"][key]["count"], {*plan["loss"][key]["paths"]}) == (len(paths), paths)
            for home in homes.values():
                shutil.rmtree(home)
                shutil.copytree(recording / home.name, home)
            for step in plan["steps"]:
                change_files(step, homes)
                if step["kind"] == "start":
                    for sid in step["servers"]:
                        ensemble.start(sid)
                    ensemble.leader()
            for sid, port in ensemble.clients.items():
                response = Server(sid, homes[sid], port, 0, 0, None).probe().response
                assert int(parse_srvr(response)["Node count"]) == choice["znode_count"]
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
    assert main(["score", str(tmp_path)]) == 0, capsys.readouterr().out
    assert "  179  restore" in capsys.readouterr().out
