"""Writes that a plan or a start could drop, although no comparison of logs at a common zxid shows them."""

import shutil

import pytest

from tests.traces.disks.test_only_copies import without
from tests.traces.replica_files import Leader, encode_snapshot, write_file
from tests.traces.restart.choosing import ask, build_folder, get_data, keep
from tests.traces.restart.ensembles import Server, write_ensemble
from tests.traces.restart.test_fates import OMITTED, write_parts
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes

pytestmark = pytest.mark.slow

both = pytest.mark.parametrize("has_digests", [True, False])


def name_mismatch(has_digests):
    return "failed digest" if has_digests else "other tree"


def set_epochs(folder, *epochs):
    for sid, epoch in enumerate(epochs, 1):
        for name in ("acceptedEpoch", "currentEpoch"):
            write_file(folder / f"s{sid}", name, b"%d" % epoch)


def write_dropped_znode(folder, has_digests):
    """The last snapshot of every server lacks /lost, which no record deletes. Return the right tree."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/lost", "/a")
    second = create_nodes(leader, "/b", "/c")
    write_parts(folder, leader, (first[-1], second))
    expected = get_data(leader.tree) | {"/d": b"data"}
    leader.tree = leader.trees[second[-1]] = without(leader.tree, "/lost")
    later = create_nodes(leader, "/d")
    for sid in (1, 2, 3):
        leader.write_snapshot(folder / f"s{sid}", second[-1])
        leader.write_log(folder / f"s{sid}", later)
    return expected


@both
def test_a_znode_that_all_trees_have_lost_can_return_from_an_older_snapshot(has_digests, tmp_path):
    expected = write_dropped_znode(tmp_path, has_digests)
    assert ask(tmp_path) == (name_mismatch(has_digests), ["1 2 3"])
    name = build_folder(tmp_path, "s1/version-2/snapshot.100000002", "s1/version-2/log.*")
    assert keep(tmp_path, name)[:2] == ("incomplete", expected)


@pytest.mark.parametrize(
    ("fate", "kind"), [("lost", "missing write"), ("deleted", None), ("superseded", OMITTED)]
)
def test_a_create_before_the_oldest_snapshot_must_be_in_the_tree(fate, kind, tmp_path):
    create_nodes(leader := Leader(), "/purged")
    first = create_nodes(leader, "/a", "/lost")
    leader.start_epoch(first[0 if fate == "superseded" else 1])
    second = [leader.commit(leader.delete("/lost"))] if fate == "deleted" else []
    if fate == "lost":
        second = [leader.commit(leader.set_data("/a", b"new"))]
        leader.tree = without(leader.tree, "/lost")
    second += create_nodes(leader, "/b", "/c")
    others = first[:1] if fate == "superseded" else first
    write_parts(tmp_path, leader, *[(second[-2], each, second) for each in (first, others, others)])
    if kind:
        assert ask(tmp_path) == (kind, ["1 2 3"])
    else:
        assert check(tmp_path).verdict == "holds"


def write_lost_znode(folder, has_digests, *, is_purged):
    """All servers have lost /lost and a write to /a, and have gone on. Return an older disk."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/lost")
    stale = {"/a": leader.tree["/a"]}
    first += [leader.commit(leader.set_data("/a", b"new")), *create_nodes(leader, "/b")]
    old = folder.with_name("old")
    leader.write_snapshot(old, first[-2])
    leader.write_log(old, first[-1:])
    leader.tree = leader.trees[first[-1]] = without(leader.tree, "/lost") | stale
    later = [] if is_purged else create_nodes(leader, "/c")
    leader.start_epoch((first + later)[-1])
    second = [*create_nodes(leader, "/d", "/gone"), leader.commit(leader.delete("/gone"))]
    write_parts(folder, leader, *[(second[-1], first[-1:] + later, second)] * 3)
    return old / "version-2"


@pytest.mark.parametrize(
    ("place", "is_purged", "has_digests"),
    [
        ("version-2", False, True),
        ("version-2", True, False),
        ("version-2.bak", False, False),
        ("version-2.bak", True, True),
    ],
)
def test_a_znode_that_only_an_older_disk_or_copy_has_needs_a_choice(place, is_purged, has_digests, tmp_path):
    old = write_lost_znode(folder := tmp_path / "r", has_digests, is_purged=is_purged)
    shutil.rmtree(target := folder / "s2" / place, ignore_errors=True)
    old.rename(target)
    choices = ["1 3", "2"] if place == "version-2" else ["1 2 3", "2:version-2.bak"]
    assert ask(folder) == (name_mismatch(has_digests), choices)
    kept = keep(folder, choices[1])
    assert (kept.verdict, kept.tree["/a"], "/lost" in kept.tree) == ("incomplete", b"new", True)


def test_an_older_snapshot_of_a_damaged_tree_is_compared_with_the_other_logs(tmp_path):
    """Servers 1 and 3 skipped the create of /lost, which server 2 has logged. That one has lost its snapshots."""
    first = create_nodes(leader := Leader(), "/a", "/lost", "/b")
    leader.tree = leader.trees[first[-1]] = without(leader.tree, "/lost")
    later = create_nodes(leader, "/c", "/d")
    skipping = (later[-1], [first[0], first[-1], *later])
    write_parts(tmp_path, leader, skipping, (0, first), skipping)
    (tmp_path / "s2/version-2/snapshot.0").unlink()
    leader.write_snapshot(tmp_path / "s1", first[-1])
    assert ask(tmp_path) == ("missing write", ["1 3"])


@both
def test_a_shared_record_does_not_vouch_for_a_later_snap(has_digests, tmp_path):
    """Server 2 lagged like server 1, and then got a SNAP from a leader whose tree had lost a znode."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/lost", "/b")
    leader.tree = without(leader.tree, "/lost")
    missed, last = create_nodes(leader, "/c", "/d"), create_nodes(leader, "/e")
    write_parts(tmp_path, leader, (0, first), (missed[-1], first, last), (missed[-1], last))
    assert ask(tmp_path) == ("hole", ["1", "2 3"])


def test_a_write_without_a_record_fails_the_digests(tmp_path):
    first = create_nodes(leader := Leader(), "/a")
    leader.create("/restored")  # changes the tree without a record, as the admin command does
    later = leader.commit(leader.set_data("/restored", b"x"))
    assert ask(write_parts(tmp_path, leader, *[(0, [*first, later])] * 3)) == ("failed digest", ["1 2 3"])


@pytest.mark.parametrize(
    ("parent", "has_digests", "has_snapshot", "expected"),
    [
        ("/q", False, False, ("no whole disk", ["1 2"])),
        ("/q", True, True, ("unseen commits", ["1 2", "3 (suspected gap)"])),
        ("", True, True, ("failed digest", ["1 2", "3"])),
        ("", False, True, (OMITTED, ["1 2", "3"])),
    ],
    ids=["no snapshot", "digest, other parent", "digest", "only a cversion"],
)
def test_a_disk_that_lost_the_snapshot_of_a_snap_revives_no_write_unasked(
    parent, has_digests, has_snapshot, expected, tmp_path
):
    """That snapshot had superseded the record of /discarded. Under /q, no version shows that."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/q", "/a", "/discarded")
    leader.start_epoch(first[1])
    second = create_nodes(leader, f"{parent}/b", f"{parent}/c")
    write_parts(tmp_path, leader, (0, first[:1]), (0, first[:1]), (0, first, second))
    if not has_snapshot:
        (tmp_path / "s3/version-2/snapshot.0").unlink()
    assert ask(tmp_path) == expected


@both
def test_one_disk_does_not_prove_that_the_records_before_its_lost_snap_were_kept(has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/discarded")
    leader.start_epoch(first[0])
    second = create_nodes(leader, "/b", "/c", "/d")
    write_parts(tmp_path, leader, *[(second[1], second)] * 2, (0, first, second))
    assert ask(tmp_path) == (name_mismatch(has_digests), ["1 2", "3 (suspected gap)" if has_digests else "3"])


def test_a_disk_with_superseded_records_is_not_joined_to_a_restored_quorum(tmp_path):
    """Server 3 has lost the snapshot of a SNAP that discarded /b. The others were restored to epoch 1."""
    first = create_nodes(leader := Leader(has_digests=False), "/a", "/b", "/c")
    leader.start_epoch(first[0])
    second = create_nodes(leader, "/d", "/e")
    write_parts(tmp_path, leader, (0, first), (0, first), (0, first[:2], second))
    assert ask(tmp_path) == (OMITTED, ["1 2", "3"])


@pytest.mark.parametrize(("has_discarded", "has_digests"), [(True, True), (False, False)])
def test_a_disk_that_skips_an_epoch_is_not_copied_over_purged_ones(has_discarded, has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/discarded")
    leader.start_epoch(first[0])
    leader.start_epoch(leader.commit(leader.set_data("/a", b"acknowledged")))
    third = [leader.commit((-1, bytes(4))) for _ in range(2)]
    write_parts(tmp_path, leader, *[(third[0], third)] * 2, (0, first[: 1 + has_discarded], third))
    assert ask(tmp_path) == (name_mismatch(has_digests), ["1 2", "3 (suspected gap)"])
    assert keep(tmp_path, "1")[:2] == ("incomplete", get_data(leader.tree))


@pytest.mark.parametrize("is_idle", [True, False])
def test_no_diff_comes_from_a_log_that_skips_an_epoch(is_idle, tmp_path):
    """Servers 2 and 3 got epoch 2 by SNAP. Each could send server 1 only the records that its log has."""
    first = create_nodes(leader := Leader(has_digests=False), "/a")
    leader.start_epoch(first[-1])
    leader.start_epoch(skipped := leader.commit(leader.set_data("/a", b"acknowledged")))
    third = [] if is_idle else create_nodes(leader, "/b", "/c")
    write_parts(tmp_path, leader, (0, first), *[(0, first, third)] * 2)
    for sid in (2, 3):
        leader.write_snapshot(tmp_path / f"s{sid}", 3 << 32, leader.trees[skipped])
    set_epochs(tmp_path, 1, 3, 3)
    assert ask(tmp_path) == ("later file" if is_idle else "other tree", ["1", "2 3"])
    kept = keep(tmp_path, "2")
    assert (kept.verdict, kept.tree["/a"], 1 in kept.replaced) == ("violated", b"acknowledged", True)


@pytest.mark.parametrize("write", ["create", "set"])
def test_logs_that_began_from_an_older_tree_are_not_appended_to_a_disk(write, tmp_path):
    """The servers ran without their log volume for a while, and the logs of that time were kept."""
    (created,) = create_nodes(leader := Leader(has_digests=False), "/a")
    later = create_nodes(leader, "/b") if write == "create" else [leader.commit(leader.delete("/a"))]
    write_parts(tmp_path, leader, *[(created, later)] * 3)
    leader.start_epoch(created)
    interim = leader.commit(leader.create("/b") if write == "create" else leader.set_data("/a", b"new"))
    leader.write_log(tmp_path / "s1/interim", [interim])
    assert ask(tmp_path) == ("later copy", ["1 2 3"])


def test_a_snapshot_with_an_acl_that_no_log_has_is_not_replaced_unasked(tmp_path):
    """Server 3 has lost its last log. Without a digest, nothing shows that its snapshot is fuzzy."""
    written = create_nodes(leader := Leader(has_digests=False), "/a", "/b")
    written += [leader.commit(leader.set_acl(path, 1)) for path in ("/b", "/a")]
    write_parts(tmp_path, leader, (0, written[:3]), (0, written[:3]), (0, written[:2]))
    leader.write_snapshot(tmp_path / "s3", written[1], leader.tree)
    assert ask(tmp_path) == ("other tree", ["1 2", "3"])


@both
@pytest.mark.parametrize(("fuzzy", "lag", "choices"), [((3,), 1, ["1 2", "3"]), ((1, 2, 3), 0, ["1 2 3"])])
def test_a_delete_that_only_a_fuzzy_snapshot_has_is_not_undone_unasked(
    fuzzy, lag, choices, has_digests, tmp_path
):
    """The servers have lost their last logs. A snapshot had the parent before the delete changed its pzxid."""
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/a/deleted", "/b", "/c")
    tree, end = without(leader.tree, "/a/deleted"), leader.commit(leader.delete("/a/deleted"))
    own = written[: len(written) - lag]
    write_parts(tmp_path, leader, *((0, own if sid in fuzzy else written) for sid in (1, 2, 3)))
    for sid in fuzzy:
        leader.write_snapshot(tmp_path / f"s{sid}", own[-1], tree, end)
    assert ask(tmp_path) == ("later file" if has_digests else "other tree", choices)


@pytest.mark.parametrize(("size", "has_digests", "choices"), [(1, False, ["1"]), (3, True, ["1", "2 3"])])
def test_a_snapshot_that_is_ahead_of_all_logs_may_have_half_of_a_write(size, has_digests, choices, tmp_path):
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/c", "/d")
    for home in write_ensemble(
        tmp_path, [Server()] * size, None if size > 1 else "dataDir=/data\n"
    ).iterdir():
        leader.write_snapshot(home, 0)
        leader.write_log(home, written[:2])
    leader.write_snapshot(tmp_path / "s1", written[1], leader.tree, end=written[-1])
    assert ask(tmp_path) == ("later file", choices)
    assert keep(tmp_path, "1").tree == get_data(leader.tree)


def test_snapshots_past_all_logs_need_a_choice(tmp_path):
    assert ask(write_ensemble(tmp_path, [Server(ALL, 1, ALL[-1], SOME)] * 3)) == ("later file", ["1 2 3"])


def write_dated_snapshot(folder, has_digests, *, is_ahead):
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/c", "/d")
    write_parts(folder, leader, *[(written[0], written[:2])] * 3)
    snapshot = leader.write_snapshot(folder / "s3", written[-1 if is_ahead else 1])
    snapshot.rename(snapshot.with_suffix(".20270104"))
    return folder


@both
def test_a_snapshot_whose_name_hides_its_later_writes_is_no_pass(has_digests, tmp_path):
    assert check(write_dated_snapshot(tmp_path / "level", has_digests, is_ahead=False)).verdict == "holds"
    ahead = write_dated_snapshot(tmp_path / "ahead", has_digests, is_ahead=True)
    assert ask(ahead) == ("later file" if has_digests else "other tree", ["1 2 3"])


@pytest.mark.parametrize("is_logged_elsewhere", [True, False])
def test_a_damaged_snapshot_that_is_ahead_of_all_logs_is_no_pass(is_logged_elsewhere, tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    others = (0, written if is_logged_elsewhere else written[:2])
    write_parts(tmp_path, leader, others, others, (0, written[:2]))
    snapshot = leader.write_snapshot(tmp_path / "s3", written[-1])
    snapshot.write_bytes(snapshot.read_bytes()[:-20])
    if is_logged_elsewhere:
        assert check(tmp_path).verdict == "holds"
    else:
        assert ask(tmp_path) == ("later file", ["1 2", "3 (damaged end)"])


def write_idle_snapshot(home, leader):
    """Write what an idle leader of epoch 2 sends by SNAP. Neither its name nor a digest shows the last transaction."""
    write_file(home, f"snapshot.{2 << 32:x}", encode_snapshot(leader.tree, None))
    for name in ("acceptedEpoch", "currentEpoch"):
        write_file(home, name, b"2")


@pytest.mark.parametrize("change", ["create", "delete"])
def test_a_copy_from_the_start_of_an_epoch_has_the_writes_that_its_znodes_show(change, tmp_path):
    first = create_nodes(leader := Leader(), "/a", "/b")
    leader.commit(leader.create("/c") if change == "create" else leader.delete("/b"))
    write_parts(tmp_path, leader, *[(0, first)] * 3)
    write_idle_snapshot(tmp_path / "s1/backup", leader)
    assert ask(tmp_path) == ("later copy", ["1 2 3", "1:backup"])
    assert keep(tmp_path, "1:backup")[:2] == ("violated", get_data(leader.tree))


def test_a_disk_from_the_start_of_an_epoch_can_be_kept_without_a_log(tmp_path):
    first = create_nodes(leader := Leader(), "/a", "/b", "/c")
    write_parts(tmp_path, leader, (0,), (0, first[:2]), (0, first[:2]))
    write_idle_snapshot(tmp_path / "s1", leader)
    assert ask(tmp_path) == ("unseen commits", ["1", "2 3"])
    assert keep(tmp_path, "1")[:2] == ("violated", get_data(leader.tree))


def test_the_znodes_of_a_snapshot_do_not_shorten_an_epoch_whose_end_is_logged(tmp_path):
    logged = [*create_nodes(leader := Leader(), "/a"), leader.commit(leader.close_session(7))]
    write_parts(tmp_path, leader, *[(0, logged)] * 3)
    write_idle_snapshot(tmp_path / "s1", leader)
    set_epochs(tmp_path, 2, 2, 2)
    assert check(tmp_path).verdict == "holds"
