"""The facts that the operator gets about each folder, in the result and on the screen."""

import shutil

import pytest

from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, encode_log, write_ensemble
from tests.traces.restart.test_fates import write_parts
from tests.traces.restart.test_hidden_losses import set_epochs
from tests.traces.restart.test_search import ALL, check
from tests.traces.rules.test_replicas import create_nodes
from zabcheck.reports.text.plan import list_plan_fields
from zabcheck.traces.results.folders import InventoryRow, Paths

pytestmark = pytest.mark.slow

NOON = 1_767_268_800_000  # 2026-01-01 12:00:00 UTC
CORRUPT_LOG = encode_log(ALL).replace(ALL[4].to_bytes(8), bytes(8))


def write_tail(folder, *, is_purged=False):
    """Write an idle epoch 2, and on server 3 a tail that creates, changes and deletes znodes a minute later."""
    leader = Leader()
    leader.time = NOON
    common = create_nodes(leader, "/a", "/b")
    leader.time += 60_000
    tail = [
        *create_nodes(leader, "/new", "/undone"),
        leader.commit(leader.delete("/undone")),
        leader.commit(leader.set_data("/a", b"x")),
        leader.commit(leader.delete("/b")),
    ]
    write_parts(
        folder, leader, (0, common), (0, common), (tail[2], tail[3:]) if is_purged else (0, common + tail)
    )
    set_epochs(folder, 2, 2, 1)
    return folder


@pytest.mark.parametrize("is_purged", [False, True])
def test_a_row_has_the_facts_of_equal_folders_and_the_paths_that_differ(is_purged, tmp_path):
    older, newer = check(write_tail(tmp_path, is_purged=is_purged)).plan.inventory
    assert newer == InventoryRow(("3",), 1, None, 0x100000007, NOON + 60_000, 7)
    differences = Paths(1, ("/b",)), Paths(1, ("/new",)), Paths(2, ("/a", "/"))
    assert older == InventoryRow(("1", "2"), 2, None, 0x100000002, NOON, 7, "3", *differences)


def test_the_screen_has_the_failed_condition_and_a_line_for_each_row(tmp_path):
    fields = dict(list_plan_fields(check(write_tail(tmp_path)).plan))
    assert fields.pop("Action").startswith("start no server yet: choose the folder")
    assert fields == {
        "Undecided": "server 1 began an epoch without the transaction 0x100000007",
        "Keep 1 or 2": "epoch 2, last zxid 0x100000002 (2026-01-01 12:00:00 UTC), 7 znodes; "
        "against 3: 1 only here (/b), 1 missing (/new), 2 different (/a, /)",
        "Keep 3": "epoch 1, last zxid 0x100000007 (2026-01-01 12:01:00 UTC), 7 znodes",
    }


def test_folders_share_a_row_only_if_their_trees_are_equal_too(tmp_path):
    written = create_nodes(leader := Leader(has_digests=False), "/a", "/b")
    write_parts(tmp_path, leader, *[(written[0], written)] * 3)
    shutil.copytree(tmp_path / "s1/version-2", tmp_path / "s1/version-2.bak")
    other = Leader(has_digests=False)
    other.write_snapshot(tmp_path / "s3", other.commit(other.create("/a", b"other")))
    equal, different = check(tmp_path).plan.inventory
    assert equal.names == ("1", "2", "1:version-2.bak")
    facts = 1, None, equal.last_zxid, equal.time, equal.znode_count
    assert different == InventoryRow(("3",), *facts, "1", changed=Paths(1, ("/a",)))


def test_a_line_abbreviates_the_paths_and_says_why_a_folder_cannot_be_kept(tmp_path):
    leader = Leader()
    leader.time = NOON
    written = create_nodes(leader, *(f"/n{number}" for number in range(8)))
    write_parts(tmp_path, leader, (0, written[:2], written[3:]), *[(0, written[:2])] * 2)
    assert [*list_plan_fields(check(tmp_path).plan)][-2:] == [
        ("Keep 2 or 3", "epoch 1, last zxid 0x100000002 (2026-01-01 12:00:00 UTC), 7 znodes"),
        (
            "Unusable",
            (
                "1: a start would skip transactions; epoch 1, last zxid 0x100000008 (2026-01-01 12:00:00 UTC), "
                "12 znodes; against 2: 5 only here (/n3, /n4, /n5, ...), 1 different (/)"
            ),
        ),
    ]


@pytest.mark.parametrize(
    ("lost", "rows"),
    [
        (Server(), ["Keep 3", "Unusable"]),
        (Server(ALL, 1, files={"log.100000001": CORRUPT_LOG}), ["Keep 1 or 2", "Keep 3"]),
    ],
    ids=["empty", "unreadable"],
)
def test_a_lost_quorum_says_first_to_look_for_a_backup(lost, rows, tmp_path):
    plan = check(write_ensemble(tmp_path, [lost, lost, Server(ALL, 1)])).plan
    fields = dict(list_plan_fields(plan))
    assert (plan.unverified.kind, plan.unverified.servers) == ("lost quorum", (1, 2))
    assert [*fields] == ["Undecided", "Action", "Otherwise", *rows]
    assert fields["Action"].startswith("first look for a backup")
    assert plan.inventory[0].names == ("1", "2")
    assert plan.inventory[0].defect == ("damaged end" if lost.history else "empty")
