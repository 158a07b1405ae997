"""Logs that are lost, damaged or purged. The plan joins no files, but keeps a folder that the operator has built."""

import shutil

import pytest

from tests.traces.replica_files import Leader
from tests.traces.restart.choosing import ask, build_folder, get_data, keep
from tests.traces.restart.ensembles import Server, encode_log, write_ensemble
from tests.traces.restart.test_fates import OMITTED, add_copy, write_parts
from tests.traces.restart.test_hidden_losses import both
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes

pytestmark = pytest.mark.slow


def write_shared_gap(folder, has_digests, *, has_gap=True):
    """Every disk may lack the end of epoch 1. Return the leader and the zxids of that epoch."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/c")
    leader.start_epoch(first[-1])
    write_parts(folder, leader, *[(0, first[:1] if has_gap else first, create_nodes(leader, "/d", "/e"))] * 3)
    return leader, first


@both
def test_a_gap_that_all_disks_share_is_named_and_a_backup_fills_it(has_digests, tmp_path):
    leader, first = write_shared_gap(tmp_path, has_digests)
    assert ask(tmp_path) == ("lost quorum", ["1 2 3 (suspected gap)"])
    assert check(tmp_path, keep="1").verdict == "incomplete"
    leader.write_snapshot(tmp_path / "s1/backup", 0)
    leader.write_log(tmp_path / "s1/backup", first)
    assert ask(tmp_path) == ("lost quorum", ["1 2 3 (suspected gap)", "1:backup"])
    name = build_folder(tmp_path, "s1/backup/version-2/*", "s2/version-2/log.200000001")
    kept = keep(tmp_path, name)
    assert (kept.verdict != "holds", kept.tree) == (True, get_data(leader.tree))


def test_the_snapshot_of_one_disk_can_be_kept_with_the_logs_of_another(tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d", "/e")
    write_parts(tmp_path, leader, *[(written[1], written[:3])] * 2, (0, written[2:]))
    (tmp_path / "s3/version-2/snapshot.0").unlink()
    assert ask(tmp_path) == ("no whole disk", ["1 2"])
    kept = keep(tmp_path, build_folder(tmp_path, "s1/version-2/snapshot.*", "s3/version-2/log.*"))
    assert (kept.verdict, kept.tree, kept.replaced) == ("violated", get_data(leader.tree), [1, 2, 3])


def test_a_built_folder_is_a_choice_only_without_a_gap(tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    write_parts(tmp_path, leader, (0, written[:1]), *((0, [zxid], written[3:]) for zxid in written[1:3]))
    name = build_folder(tmp_path, "s1/version-2/*", "s2/version-2/log.*")
    assert ask(tmp_path) == ("lost quorum", ["1"])
    leader.write_log(tmp_path / "found", written[2:3])
    shutil.move(next(tmp_path.glob("found/*/log.*")), tmp_path / "s1/version-2.built")
    assert keep(tmp_path, name).tree == get_data(leader.tree)


def test_logs_that_were_moved_away_can_be_put_back(tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c")
    for home in write_parts(tmp_path, leader, *[(0, written[:1])] * 3).iterdir():
        leader.write_log(home / "moved-a", written[1:2])
        leader.write_log(home / "moved-b", written[2:])
    assert ask(tmp_path) == ("later copy", ["1 2 3"])
    name = build_folder(tmp_path, "s1/version-2/*", "s1/moved-?/version-2/*")
    assert keep(tmp_path, name)[:2] == ("violated", get_data(leader.tree))


@pytest.mark.parametrize("has_snapshots", [True, False])
def test_logs_that_continue_a_disk_with_a_discarded_tail_are_not_joined_to_it(has_snapshots, tmp_path):
    first = create_nodes(leader := Leader(), "/a", "/discarded")
    leader.start_epoch(first[0])
    second = create_nodes(leader, "/b", "/c")
    if has_snapshots:
        write_parts(tmp_path, leader, *[(0, first[:1], second[:1])] * 2, (0, first, second))
    else:
        write_parts(tmp_path, leader, (0, second), (0, second), (0, first))
        for snapshot in tmp_path.glob("s[12]/version-2/snapshot.0"):
            snapshot.unlink()
    assert ask(tmp_path) == (
        (OMITTED, ["1 2", "3 (suspected gap)"]) if has_snapshots else ("no whole disk", ["3"])
    )


@both
def test_a_disk_that_skips_the_end_of_an_epoch_is_suspected(has_digests, tmp_path):
    """No version shows the gap, but the logs of a quorum do."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a")
    leader.start_epoch(lost := leader.commit(leader.set_data("/a", b"acknowledged")))
    second = create_nodes(leader, "/b", "/c")
    write_parts(tmp_path, leader, (0, first, [lost], second[:1]), (0, first, [lost]), (0, first, second))
    assert ask(tmp_path) == (OMITTED, ["1", "2", "3 (suspected gap)"])
    name = build_folder(tmp_path, "s2/version-2/*.*", "s3/version-2/log.200000001")
    assert keep(tmp_path, name).tree == get_data(leader.tree)


def test_a_fuzzy_snapshot_does_not_bridge_a_lost_log(tmp_path):
    written = create_nodes(leader := Leader(), *(f"/n{number}" for number in range(8)))
    write_parts(tmp_path, leader, (0, written[:2]), (0, written[:2]), (0, written[:2], written[4:]))
    leader.write_snapshot(tmp_path / "s3", written[1], leader.trees[written[3]], end=written[3])
    assert ask(tmp_path) == ("hole", ["1 2"])


@pytest.mark.parametrize(
    ("damage", "kept", "kind"),
    [("second log", 6, "hole"), ("last log", 10, "later file"), ("deleted", 8, "hole")],
)
def test_the_records_of_a_damaged_disk_are_not_given_up_unasked(damage, kept, kind, tmp_path):
    """Only server 3 has more than the first log. The third record of a log is corrupt, or the third log is gone."""
    written = create_nodes(leader := Leader(), *(f"/n{number:02}" for number in range(16)))
    logs = [written[:4], written[4:8], written[12:] if damage == "deleted" else written[8:]]
    write_parts(tmp_path, leader, (0, logs[0]), (0, logs[0]), (0, *logs))
    for log in (tmp_path / "s3/version-2").glob("log.*") if damage != "deleted" else ():
        log.write_bytes(log.read_bytes().replace(b"/n%02d" % kept, b"/bad"))
    assert ask(tmp_path) == (kind, ["1 2"] if damage == "deleted" else ["1 2", "3 (damaged end)"])


def test_the_records_after_a_wrong_checksum_in_a_copy_need_a_choice(tmp_path):
    damaged = Server(ALL, 1, files={"log.100000001": (log := bytearray(encode_log(ALL)))})
    log[log.index(SOME[1].to_bytes(8)) + 9] ^= 1
    folder = add_copy(write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3), 3, damaged)
    assert ask(folder) == ("later file", ["1 2 3", "3:version-2.bak (damaged end)"])


CHANGES = {"create": ("create", "/p/old"), "data": ("set_data", "/p", b"old")}


def write_unlinked(folder, change, *, is_kept):
    """Server 3 has stopped after a write. The others have purged their logs of that epoch."""
    first = create_nodes(leader := Leader(), "/p", "/q")
    first.append(leader.commit(getattr(leader, change[0])(*change[1:])))
    leader.start_epoch(first[-1] if is_kept else first[-2])
    if is_kept and change[0] == "create":
        leader.commit(leader.delete(change[1]))
    later = create_nodes(leader, "/p/new", "/r", "/s")
    write_parts(folder, leader, *[(later[1], later[1:])] * 2, (0, first))
    return later[-1]


@pytest.mark.parametrize("is_kept", [True, False])
@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_a_disk_that_no_log_links_to_the_others_needs_a_choice(change, is_kept, tmp_path):
    write_unlinked(tmp_path, change, is_kept=is_kept)
    assert ask(tmp_path) == ("hole", ["1 2", "3"])


@pytest.mark.parametrize(("place", "choices"), [("version-2", ["1 2"]), ("version-2.bak", ["1 2 3"])])
def test_unlinked_logs_without_a_snapshot_need_a_choice(place, choices, tmp_path):
    first = create_nodes(leader := Leader(), "/a", "/b", "/c")
    leader.write_log(tmp_path / "old", first[1:])
    leader.start_epoch(first[0])
    later = create_nodes(leader, "/d", "/e", "/f")
    folder = write_parts(tmp_path / "r", leader, *[(later[-1], later[-1:])] * 3)
    shutil.rmtree(folder / "s3" / place, ignore_errors=True)
    shutil.move(tmp_path / "old/version-2", folder / "s3" / place)
    assert ask(folder) == ("hole", choices)
