"""Folders of two histories, which a restore or a reset has left with the same or with adjacent zxids."""

import shutil

import pytest

from tests.traces.replica_files import Leader
from tests.traces.restart.choosing import ask, get_data, keep
from tests.traces.restart.test_fates import OMITTED, write_parts
from tests.traces.restart.test_hidden_losses import set_epochs
from tests.traces.restart.test_search import check
from tests.traces.rules.test_replicas import create_nodes

pytestmark = pytest.mark.slow

LATER_TIME = 1_780_000_000_000


def test_two_histories_whose_logs_are_adjacent_are_not_joined(tmp_path):
    one, other = leaders = Leader(), Leader()
    for leader, path in zip(leaders, ("/a", "/b"), strict=True):
        first = [*create_nodes(leader, "/a", "/b"), leader.commit(leader.set_data(path, b"own"))]
    write_parts(tmp_path, one, *[(first[-1], create_nodes(one, "/c"))] * 2)
    other.write_snapshot(tmp_path / "s3", 0)
    other.write_log(tmp_path / "s3", first)
    assert ask(tmp_path) == ("failed digest", ["1 2", "3"])


def test_a_later_epoch_of_another_life_does_not_continue_the_disks(tmp_path):
    old, new = Leader(), Leader()
    first = create_nodes(old, "/a")
    write_parts(tmp_path, old, (0, first), (0,), (0, first))
    new.zxid = 3 << 32
    new.write_log(tmp_path / "s2", create_nodes(new, "/b"))
    set_epochs(tmp_path, 2, 3, 2)
    assert ask(tmp_path) == ("no whole disk", ["1 3", "2"])


def test_a_copy_that_continues_a_second_history_is_a_choice_of_its_own(tmp_path):
    """Servers 1 and 2 used epoch 1 again, and were restored from a backup of it. Server 3 went on with the first."""
    first = create_nodes(one := Leader(), "/a")
    one.start_epoch(first[-1])
    write_parts(tmp_path, one, (0,), (0,), (0, first, create_nodes(one, "/b")))
    second = create_nodes(two := Leader(), "/x", "/y", "/z")
    two.write_log(tmp_path / "s1", second)
    two.write_log(tmp_path / "s2", second[:2])
    (tmp_path / "s1/version-2").rename(tmp_path / "s1/version-2.bak")
    shutil.copytree(tmp_path / "s2/version-2", tmp_path / "s1/version-2")
    assert ask(tmp_path) == ("different data", ["1 2", "3", "1:version-2.bak"])
    assert keep(tmp_path, "1:version-2.bak")[:2] == ("incomplete", get_data(two.tree))


def test_an_epoch_file_does_not_hide_that_an_epoch_was_used_twice(tmp_path):
    """Only server 3 has a snapshot of the tail that the first use of epoch 2 omitted."""
    first = create_nodes(leader := Leader(), "/a", "/b", "/b/c")
    leader.start_epoch(first[0])
    write_parts(tmp_path, leader, (first[0], create_nodes(leader, "/d")), (0, first), (first[-1], first))
    set_epochs(tmp_path, 2, 2, 2)
    assert ask(tmp_path) == (OMITTED, ["1", "2 3"])


def test_the_logs_of_a_history_that_emptied_servers_have_replaced_need_a_choice(tmp_path):
    """Servers 1 and 2 started empty and used epoch 1 again. Server 3 then got a SNAP."""
    replaced, new = create_nodes(old := Leader(), "/old", "/older"), Leader()
    new.time = LATER_TIME
    written = create_nodes(new, "/a", "/b", "/c", "/d")
    write_parts(tmp_path, new, (0, written), (0, written), (written[2], written[3:]))
    new.write_log(tmp_path / "s3", written[:1])
    assert check(tmp_path).verdict == "holds"  # the SNAP has only skipped records
    old.write_log(tmp_path / "s3", replaced)
    assert ask(tmp_path) == ("different data", ["1 2 3"])


def test_a_disk_that_appended_the_writes_of_another_history_is_a_choice_of_its_own(tmp_path):
    """Server 3 joined two emptied servers with its old disk."""
    replaced, new = create_nodes(old := Leader(), "/old", "/older", "/oldest", "/last"), Leader()
    new.time = LATER_TIME
    written = create_nodes(new, "/a", "/b", "/shared")
    write_parts(tmp_path, new, (0, written), (0, written), (0, written[2:]))
    old.write_log(tmp_path / "s3", replaced[:2])
    old.write_snapshot(tmp_path / "s3", replaced[-1])
    assert ask(tmp_path) == ("later file", ["1 2", "3"])


@pytest.mark.parametrize("is_reused", [True, False])
def test_a_copy_without_logs_shows_a_delete_whose_zxid_was_used_again(is_reused, tmp_path):
    earlier, leader = Leader(has_digests=False), Leader(has_digests=False)
    create_nodes(earlier, "/a", "/b")
    deleted = earlier.commit(earlier.delete("/a"))
    logged = create_nodes(leader, "/a", "/b")
    logged.append(leader.commit(leader.create("/c") if is_reused else leader.delete("/a")))
    write_parts(tmp_path, leader, *[(0, logged + create_nodes(leader, "/d"))] * 3)
    earlier.write_snapshot(tmp_path / "s1/backup", deleted)
    if is_reused:
        assert ask(tmp_path) == ("other tree", ["1 2 3", "1:backup"])
    else:
        assert check(tmp_path).verdict == "holds"


def test_a_disk_without_logs_shows_writes_that_a_later_epoch_omits(tmp_path):
    first = create_nodes(earlier := Leader(), "/a", "/b")
    earlier.commit(earlier.set_data("/b", b"new"))
    deleted = earlier.commit(earlier.delete("/a"))
    create_nodes(leader := Leader(), "/a", "/b")
    leader.start_epoch(first[-1])
    write_parts(tmp_path, leader, (0,), *[(0, first, create_nodes(leader, "/c"))] * 2)
    earlier.write_snapshot(tmp_path / "s1", deleted)
    assert ask(tmp_path) == ("no whole disk", ["1", "2 3"])


@pytest.mark.parametrize("change", ["create", "set"])
def test_later_zxids_of_an_epoch_do_not_show_that_purged_logs_had_a_write(change, tmp_path):
    """Server 3 has stopped after a write to /q/a. The others reused its zxid, and overwrote or deleted the znode."""
    old, new = Leader(), Leader()
    for leader, data in ((old, b"lost"), (new, b"other")):
        first = create_nodes(leader, "/q", *(["/q/a"] if change == "set" else []))
        first.append(leader.commit((leader.set_data if change == "set" else leader.create)("/q/a", data)))
    new.commit(new.set_data("/q/a", b"new") if change == "set" else new.delete("/q/a"))
    later = create_nodes(new, "/q/b", "/q/c")
    write_parts(tmp_path, new, (later[0], later), (later[0], later), (0,))
    old.write_log(tmp_path / "s3", first)
    assert ask(tmp_path) == ("hole", ["1 2", "3"])


def test_a_higher_zxid_with_an_earlier_time_does_not_replace_the_quorum_unasked(tmp_path):
    first = create_nodes(leader := Leader(), "/a")
    sets = [leader.commit(leader.set_data("/a", b"old")) for _ in range(5)]
    write_parts(tmp_path, leader, (0,), (0,), (sets[-1], sets[-2:]))
    leader.zxid, leader.tree, leader.time = first[-1], dict(leader.trees[first[-1]]), sets[-1] + 1000
    reused = leader.commit(leader.set_data("/a", b"new"))
    for home in ("s1", "s2"):
        leader.write_log(tmp_path / home, [*first, reused])
    assert ask(tmp_path) == ("hole", ["1 2", "3"])
    assert keep(tmp_path, "1")[:2] == ("violated", get_data(leader.tree))


def test_a_folder_of_an_earlier_life_is_a_choice_although_no_log_overlaps_it(tmp_path):
    old, new = Leader(), Leader()
    write_parts(tmp_path / "old", old, (0, create_nodes(old, "/old", "/old/a")))
    written = create_nodes(new, "/new", "/new/a", "/new/b", "/new/c")
    set_epochs(folder := write_parts(tmp_path / "r", new, *[(written[2], written[3:])] * 3), 2, 2, 2)
    shutil.move(tmp_path / "old/s1/version-2", folder / "s1/version-2.old")
    assert ask(folder) == ("hole", ["1 2 3", "1:version-2.old"])
