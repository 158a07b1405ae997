"""The compared tree is the one that ZooKeeper loads, and its faults reach the plan and the event file."""

import shutil
from pathlib import Path

import pytest

from tests.traces.replica_files import Leader, write_file
from tests.traces.restart.ensembles import Server, write_ensemble
from tests.traces.restart.test_search import check, summarize_copy, summarize_question
from tests.traces.rules.test_replicas import compare, create_nodes, write_complete_disks
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.plan import Loss
from zabcheck.traces.results.replicas import SkippedReplica, SkipReason
from zabcheck.traces.results.restart import DiskKind

BUGS = Path(__file__).parents[2] / "data/bugs"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "status", "counts", "incomplete"),
    [
        ("background-snapshot", "diverged", [67, 67, 68], ()),
        ("clickhouse-stopped", "diverged", [2740, 2734, 2740], (2,)),
        ("clickhouse-repaired", "healthy", [2740, 2740, 2740], ()),
        ("observer-master", "diverged", [6, 6, 6], ()),
        ("read-only", "healthy", [6, 6, 6], ()),
    ],
)
def test_compared_trees_have_the_size_that_zookeeper_loads(name, status, counts, incomplete, recorded):
    outcome = validate(recorded / name, "3.9.5")
    assert (outcome.status, [each.znode_count for each in outcome.replicas.replicas]) == (status, counts)
    assert outcome.replicas.incomplete_servers == incomplete


@pytest.mark.slow
def test_the_plan_copies_a_complete_server(recorded):
    plan = check(recorded / "restored", release="3.9.5").plan
    assert (summarize_copy(plan.alternative)[0], plan.alternative.loss) == (3, Loss())


@pytest.mark.slow
def test_an_incomplete_server_is_replaced_once_a_complete_one_is_named(recorded):
    result = check(folder := recorded / "clickhouse-stopped", release="3.9.5")
    assert summarize_question(result) == ("other tree", ["1", "2", "3"])
    complete, incomplete = result.plan.inventory
    assert (incomplete.names, incomplete.missing.count, incomplete.extra.count) == (("2",), 6, 0)
    kept = check(folder, release="3.9.5", keep="1")
    source, replaced, count = summarize_copy(kept.plan.procedure)
    assert (kept.verdict, source, 2 in replaced, count) == ("incomplete", 1, True, complete.znode_count)


@pytest.mark.slow
def test_the_later_commits_of_an_incomplete_quorum_join_a_sound_snapshot(tmp_path):
    leader = Leader()
    zxids = create_nodes(leader, "/a", "/a/lost")
    write_ensemble(tmp_path, [Server(files={"currentEpoch": b"1"})] * 3)
    write_complete_disks(leader, tmp_path, zxids)
    del leader.tree["/a/lost"]
    later = create_nodes(leader, "/b", "/c", "/d")
    for home in (tmp_path / "s2", tmp_path / "s3"):
        leader.write_snapshot(home, later[0])
        leader.write_log(home, later)
    assert validate(tmp_path).replicas.incomplete_servers == (2, 3)
    assert summarize_question(check(tmp_path)) == ("failed digest", ["1", "2", "3"])
    assert summarize_question(check(tmp_path, wipe=1)) == ("failed digest", ["2", "3"])
    # No disk has both /a/lost and the later znodes, so the operator builds a folder.
    built = shutil.copytree(tmp_path / "s1/version-2", tmp_path / "s1/version-2.built")
    shutil.copy(tmp_path / f"s2/version-2/log.{later[0]:x}", built)
    kept = check(tmp_path, keep="1:version-2.built")
    assert (kept.verdict, kept.plan.procedure.steps[-1].znode_count) == ("incomplete", 10)
    shutil.rmtree(built)
    for log in tmp_path.glob(f"s[23]/version-2/log.{zxids[0]:x}"):
        log.unlink()
    assert summarize_question(check(tmp_path, wipe=1)) == ("failed digest", ["2", "3"])


@pytest.mark.slow
def test_a_server_with_a_discarded_write_is_replaced_only_by_choice(recorded):
    folder = recorded / "background-snapshot"
    assert summarize_question(check(folder, release="3.9.5")) == ("other tree", ["1", "2", "3"])
    kept = check(folder, release="3.9.5", keep="1")
    assert [(each.kind, each.servers) for each in kept.restart.limitations] == [("other than kept", (3,))]
    assert summarize_copy(kept.plan.procedure) == (1, (3,), 68)


@pytest.mark.parametrize("has_digests", [True, False])
@pytest.mark.parametrize("later", [(), ("/later",)], ids=["idle", "written"])
@pytest.mark.parametrize("write", [("create", "/a/b"), ("delete", "/a"), ("set_data", "/a", b"new")], ids=str)
def test_finds_a_discarded_write_in_a_fuzzy_snapshot(write, later, has_digests, tmp_path):
    leader = Leader(has_digests=has_digests)
    (first,) = create_nodes(leader, "/a")
    discarded = leader.commit(getattr(leader, write[0])(*write[1:]))
    leader.start_epoch(first)
    write_complete_disks(leader, tmp_path, [first, *create_nodes(leader, *later)])
    leader.write_snapshot(tmp_path / "s3", first, leader.trees[discarded], end=discarded)
    for home in tmp_path.iterdir():
        write_file(home, "currentEpoch", b"2")
    result = compare(tmp_path)
    assert (result.odd_servers, result.incomplete_servers) == ((3,), ())


def test_a_snapshot_that_is_ahead_of_the_copied_logs_neither_differs_nor_agrees(tmp_path):
    leader = Leader()
    first, uncopied = create_nodes(leader, "/a", "/b")
    write_complete_disks(leader, tmp_path, [first])
    leader.write_snapshot(tmp_path / "s3", first, leader.trees[uncopied], end=uncopied)
    result = compare(tmp_path)
    assert (result.is_diverged, result.agreeing_servers) == (False, (1, 2))


def test_a_substituted_snapshot_still_shows_a_second_history(tmp_path):
    leader, other = Leader(), Leader()
    write_complete_disks(leader, tmp_path, create_nodes(leader, "/a"), (1, 2))
    first, uncopied = create_nodes(other, "/other", "/b")
    write_complete_disks(other, tmp_path, [first], (3,))
    other.write_snapshot(tmp_path / "s3", first, other.trees[uncopied], end=uncopied)
    assert compare(tmp_path).odd_servers == (3,)


def test_a_server_that_missed_a_delete_does_not_make_the_others_incomplete(tmp_path):
    leader = Leader()
    zxids = [
        *create_nodes(leader, "/a", "/a/b"),
        leader.commit(leader.delete("/a/b")),
        *create_nodes(leader, "/a/c"),
    ]
    write_complete_disks(leader, tmp_path, zxids)
    leader.write_snapshot(tmp_path / "s3", zxids[-1], leader.trees[zxids[1]] | leader.tree)
    result = compare(tmp_path)
    assert (result.odd_servers, result.incomplete_servers) == ((3,), (3,))


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--redact",)], ids=["plain", "redacted"])
@pytest.mark.parametrize(
    "name",
    [
        "diverged",
        "background-snapshot",
        "no-digest",
        pytest.param("unlinked-child.tar.gz", marks=pytest.mark.long),
        pytest.param("unloadable-acl.tar.gz", marks=pytest.mark.long),
    ],
)
def test_an_event_file_has_the_status_of_its_recording(name, options, recorded, tmp_path):
    source = (BUGS if "." in name else recorded) / name
    expected = validate(source).status
    assert (expected == "healthy") == (name == "no-digest")
    for target in (tmp_path / "once.jsonl", tmp_path / "twice.jsonl"):
        assert main(["trace", str(source), "-o", str(target), *options]) == 0
        source = target
    assert validate(source).status == expected
    assert (main(["validate", str(source)]) == 0) == (expected == "healthy")


@pytest.mark.slow
def test_the_digests_of_an_incomplete_leader_accuse_no_follower(recorded):
    outcome = validate(recorded / "clickhouse-leading")
    assert (outcome.status, {each.servers for each in outcome.problems}) == ("diverged", {(2,)})
    assert (outcome.advice.kind, outcome.advice.server) == (AdviceKind.RESYNC_AFTER_FAILOVER, 2)


@pytest.mark.parametrize(("is_logged", "incomplete"), [(True, (3,)), (False, ())])
def test_the_logs_show_that_a_missing_znode_should_exist(is_logged, incomplete, tmp_path):
    leader = Leader()
    zxids = create_nodes(leader, "/lost", "/a", "/b")
    for sid in (1, 2, 3):
        tree = {path: node for path, node in leader.tree.items() if (sid, path) != (3, "/lost")}
        leader.write_snapshot(tmp_path / f"s{sid}", zxids[-1], tree)
        leader.write_log(tmp_path / f"s{sid}", zxids[not is_logged :])
    result = compare(tmp_path)
    assert (result.odd_servers, result.incomplete_servers) == ((3,), incomplete)


def write_damaged_leader(folder, change, damaged, *, is_logged=True):
    """Write disks on which the ``damaged`` servers lack some changes, and have computed the later digests."""
    leader = Leader()
    earlier = create_nodes(leader, "/a", "/a/old")
    earlier += [leader.commit(getattr(leader, name)(*arguments)) for name, *arguments in change]
    right, leader.tree = leader.tree, dict(leader.trees[earlier[1]])
    wrong = dict(leader.tree)
    later = create_nodes(leader, "/later")
    write_ensemble(folder, [Server(files={"currentEpoch": b"1"})] * 3)
    for sid in (1, 2, 3):
        leader.trees[earlier[-1]] = wrong if sid in damaged else right
        leader.write_snapshot(home := folder / f"s{sid}", earlier[-1])
        leader.write_log(home, later)
    if is_logged:
        write_complete_disks(leader, folder, earlier)


CHANGES = {
    "creates": [("create", f"/a/{number}") for number in range(1001)],
    "delete": [("delete", "/a/old")],
    "data": [("set_data", "/a/old", b"new")],
    "acl": [("set_acl", "/a/old", 1)],
}


@pytest.mark.slow
@pytest.mark.long_cases("creates-(3,)", "creates-(2, 3)")
@pytest.mark.parametrize("damaged", [(3,), (2, 3)], ids=str)
@pytest.mark.parametrize("change", CHANGES)
def test_the_logs_outrank_the_digests_of_a_damaged_leader(change, damaged, tmp_path):
    write_damaged_leader(tmp_path, CHANGES[change], damaged)
    outcome = validate(tmp_path)
    plan = outcome.plan
    assert (outcome.status, outcome.replicas.incomplete_servers) == ("diverged", damaged)
    assert (plan.procedure, plan.unverified.kind) == (None, "failed digest")
    assert plan.inventory[-1].names == tuple(map(str, damaged))
    kept = check(tmp_path, transactions=0, keep="1")
    source, replaced, _ = summarize_copy(kept.plan.procedure)
    assert (kept.verdict, source, {*replaced} >= {*damaged}) == ("incomplete", 1, True)


@pytest.mark.slow
@pytest.mark.parametrize("change", CHANGES)
def test_without_those_logs_both_trees_are_choices(change, tmp_path):
    write_damaged_leader(tmp_path, CHANGES[change], (3,), is_logged=False)
    assert summarize_question(check(tmp_path, transactions=0))[1] == ["1", "2", "3"]


@pytest.mark.slow
@pytest.mark.parametrize("change", ["creates", "delete", "data"])
def test_later_digests_do_not_hide_damage_that_all_servers_share(change, tmp_path):
    write_damaged_leader(tmp_path, CHANGES[change], (1, 2, 3))
    assert validate(tmp_path).status == "diverged"


@pytest.mark.slow
def test_records_that_a_server_never_had_are_not_in_its_tree():
    replicas = validate(BUGS / "overwritten-snapshot.tar.gz").replicas
    assert ({each.znode_count for each in replicas.replicas}, replicas.incomplete_servers) == ({4}, ())


@pytest.mark.slow
def test_the_inventory_shows_that_a_minority_has_the_last_copy_of_lost_writes():
    result = check(BUGS.with_name("operators") / "full-disk-then-crash.tar.gz", release="3.9.5")
    assert summarize_question(result) == ("other tree", ["1", "2", "3"])
    majority, minority = result.plan.inventory
    assert (majority.names, minority.names) == (("1", "3"), ("2",))
    assert (minority.extra.count, minority.missing.count) == (69, 0)


@pytest.mark.slow
@pytest.mark.parametrize(("epoch", "status"), [(b"1", "diverged"), (b"2", "inconclusive")])
def test_equal_trees_with_the_digests_of_a_replaced_leader(epoch, status, tmp_path):
    leader = Leader()
    zxids = create_nodes(leader, "/a", "/lost")
    del leader.tree["/lost"]
    later = create_nodes(leader, "/b")
    for home in write_ensemble(
        tmp_path, [Server(files={"acceptedEpoch": epoch, "currentEpoch": epoch})] * 3
    ).iterdir():
        leader.write_snapshot(home, zxids[-1])
        leader.write_log(home, zxids + later)
    result = check(tmp_path)
    assert (validate(tmp_path).status, result.verdict) == (status, "incomplete")
    assert summarize_question(result) == ("failed digest", ["1", "2", "3"])
    assert [(row.names, row.defect) for row in result.plan.inventory] == [(("1", "2", "3"), "failed digest")]


@pytest.mark.slow
def test_a_reused_zxid_is_neither_an_equal_tree_nor_a_missing_log():
    """The running server 1 had /t, and the others did not. No file was removed."""
    replicas = validate(BUGS / "reused-epoch.tar.gz").replicas
    assert (replicas.agreeing_servers, replicas.skipped) == (
        (2, 3),
        (SkippedReplica(1, SkipReason.REUSED_ZXID),),
    )
    result = check(BUGS / "reused-epoch.tar.gz", release="3.9.6")
    assert (result.verdict, {disk.kind for disk in result.restart.disks}) == ("incomplete", {DiskKind.INTACT})
