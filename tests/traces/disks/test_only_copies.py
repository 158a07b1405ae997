"""No tree is taken for the wrong one while it may have the only copy of a write."""

from dataclasses import replace

import pytest

from tests.traces.replica_files import Leader, write_file
from tests.traces.restart.ensembles import Server, write_ensemble
from tests.traces.restart.test_search import (
    ALL,
    SOME,
    check,
    list_harmful,
    summarize_copy,
    summarize_question,
)
from tests.traces.rules.test_replicas import create_nodes
from zabcheck import validate

pytestmark = pytest.mark.slow


def write_trees(folder, leader, zxid, first, others, logged):
    """Give server 1 a snapshot of the ``first`` tree."""
    write_ensemble(folder, [Server(files={"currentEpoch": b"1"})] * 3)
    for sid, tree in enumerate((first, others, others), 1):
        leader.trees[zxid] = tree
        leader.write_snapshot(folder / f"s{sid}", zxid)
        leader.write_log(folder / f"s{sid}", logged)


def without(tree, path):
    return {each: node for each, node in tree.items() if each != path}


def compare_trees(folder):
    """Return the failed condition, and three sets of znodes: only on server 1, only on the others, and different."""
    kind, names = summarize_question(result := check(folder, transactions=0))
    first, others = result.plan.inventory
    assert (names, first.names, others.names) == (["1", "2", "3"], ("1",), ("2", "3"))
    if first.compared_with:
        return kind, first.extra.paths, first.missing.paths, first.changed.paths
    return kind, others.missing.paths, others.extra.paths, others.changed.paths


def test_a_znode_that_a_client_creates_again_after_the_leader_lost_it(tmp_path):
    leader = Leader()
    zxids = create_nodes(leader, "/a", "/lost")
    whole, damaged = leader.tree, without(leader.tree, "/lost")
    leader.tree = dict(damaged)
    write_trees(tmp_path, leader, zxids[-1], damaged, whole, zxids + create_nodes(leader, "/lost", "/b"))
    assert (validate(tmp_path).status, compare_trees(tmp_path)) == (
        "diverged",
        ("other tree", (), (), ("/lost",)),
    )


def test_a_logged_acl_does_not_vouch_for_the_data(tmp_path):
    leader = Leader(has_digests=False)
    (created,) = create_nodes(leader, "/a")
    changed, last = leader.commit(leader.set_data("/a", b"new")), leader.commit(leader.set_acl("/a", 1))
    stale = leader.tree | {"/a": replace(leader.trees[created]["/a"], permissions=1, aversion=1)}
    write_trees(tmp_path, leader, last, stale, leader.trees[changed], [last])
    assert compare_trees(tmp_path) == ("other tree", (), (), ("/a",))


def test_a_lost_child_does_not_vouch_for_a_deleted_sibling(tmp_path):
    leader = Leader(has_digests=False)
    zxids = [
        *create_nodes(leader, "/old"),
        leader.commit(leader.delete("/old")),
        *create_nodes(leader, "/new"),
    ]
    write_trees(
        tmp_path, leader, zxids[-1], leader.trees[zxids[0]] | leader.tree, without(leader.tree, "/new"), zxids
    )
    assert compare_trees(tmp_path) == ("other tree", ("/new", "/old"), (), ())


def test_the_only_complete_tree_is_on_a_disk_with_other_damage(tmp_path):
    leader = Leader()
    zxids = create_nodes(leader, "/a", "/lost")
    write_trees(tmp_path, leader, zxids[-1], leader.tree, without(leader.tree, "/lost"), zxids)
    write_file(tmp_path / "s1", "snapshot.100000003", b"")
    result, wiped = check(tmp_path), check(tmp_path, wipe=1)
    # The name of the empty snapshot shows a transaction that no disk has.
    assert (summarize_question(result)[0], result.plan.inventory[1].missing.paths) == (
        "later file",
        ("/lost",),
    )
    assert (wiped.verdict, summarize_question(wiped)) == ("incomplete", ("later file", ["2", "3"]))
    assert summarize_copy(check(tmp_path, keep="1").plan.procedure) == (1, (2, 3, 1), 7)


def test_the_only_complete_tree_stays_down(tmp_path):
    leader = Leader()
    zxids = create_nodes(leader, "/a", "/lost")
    write_trees(tmp_path, leader, zxids[-1], leader.tree, without(leader.tree, "/lost"), zxids)
    assert check(tmp_path, down=1).verdict == "incomplete"


def test_no_log_links_the_only_complete_tree_to_the_others(tmp_path):
    leader = Leader()
    earlier = create_nodes(leader, "/a", "/a/lost")
    del leader.tree["/a/lost"]
    later = create_nodes(leader, "/b", "/c", "/d")[1:]
    write_ensemble(tmp_path, [Server(files={"currentEpoch": b"1"})] * 3)
    for sid, zxids in enumerate((earlier, later, later), 1):
        leader.write_snapshot(tmp_path / f"s{sid}", zxids[0])
        leader.write_log(tmp_path / f"s{sid}", zxids)
    assert compare_trees(tmp_path) == ("hole", ("/a/lost",), ("/b", "/c", "/d"), ("/",))


@pytest.mark.parametrize(("named", "kind"), [(0, "later file"), (1, "later copy")])
def test_a_copy_is_ahead_in_its_snapshot(named, kind, tmp_path):
    leader = Leader()
    zxids = create_nodes(leader, "/a", "/b")
    write_trees(tmp_path, leader, zxids[0], *[leader.trees[zxids[0]]] * 2, zxids[:1])
    leader.write_snapshot(tmp_path / "s1/backup", zxids[named], leader.tree, end=zxids[1])
    assert summarize_question(check(tmp_path)) == (kind, ["1", "2", "3", "1:backup"])
    kept = check(tmp_path, keep="1:backup")
    assert (kept.verdict != "holds", kept.plan.procedure.steps[-1].znode_count) == (True, 7)


def test_the_end_of_a_backup_that_is_ahead_of_every_disk_may_be_committed(tmp_path):
    backup = write_ensemble(tmp_path / "later", [Server(ALL, 1)])
    assert list_harmful(
        check(write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3), restore={1: backup})
    ) == [(2, 3)]
