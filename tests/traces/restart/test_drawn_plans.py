"""Recovery plans of drawn ensembles against an independent oracle, and that oracle against spoiled plans."""

import shutil
from copy import deepcopy
from random import Random

import pytest

from tests.traces.restart.drawn.choices import KeptFolder, check_question
from tests.traces.restart.drawn.ensemble import Disk, Ensemble, Txn
from tests.traces.restart.drawn.generator import start
from tests.traces.restart.drawn.inventory import check_inventory
from tests.traces.restart.drawn.loader import load_disks
from tests.traces.restart.drawn.one_history import must_get_steps
from tests.traces.restart.drawn.oracle import Oracle, check_files
from tests.traces.restart.drawn.trial import Trial
from tests.traces.restart.drawn.writer import BACKUP, Writer

TAIL = Txn(1, 0x100000002)
NO_PATHS = {"count": 0, "paths": []}
# Seeds that have found faults.
WITH_FEATURES = (50024, 50040, 50048, 50090, 50096, 50117, 50119, 50138, 51106, 51132, 51146)
WITH_FEATURES += (60028, 60034, 60083, 60105, 60115, 60341, 61021, 61032, 61132, 61137, 61314)
WITH_FEATURES += (61418, 61430, 61459, 70156, 70207, 70309, 70315, 80182, 90154, 90191, 102065)
WITH_FEATURES += (100212, 100218, 110270, 110414, 110516, 110573, 110147, 110672, 140055, 160285)
WITHOUT_FEATURES = (149, 184, 218, 221, 411, 10052, 10272, 20220, 20229, 20314, 20348, 30113)
WITH_INCIDENTS = (20, 26, 28, 33, 35, 37, 67, 96, 101, 128, 139, 141, 160, 164, 182, 200048, 200052)
WITH_INCIDENTS += (200069, 200086, 200100, 200108, 200122, 200127, 200128, 200139, 201017, 201060)
WITH_INCIDENTS += (201139, 201165, 201174, 210166, 211049, 211096, 211155, 211160, 202041, 210048)
WITH_INCIDENTS += (211032, 220006, 220033, 220092, 220152, 230004, 241037, 250036, 250100, 250148)
WITH_INCIDENTS += (250070, 250124, 250141, 280038, 280048, 280083, 280146, 280155)
WITH_INCIDENTS += (201122, 210100, 221015, 250026, 290100, 300030, 300065, 300115, 300132, 300150)
WITH_INCIDENTS += (300184, 300210, 300287)
WITH_DAMAGED_SNAPSHOTS = (320032, 320072, 320207, 320255, 330111, 410163, 420087, 440234)
# The quickest seeds. Together, the others take a quarter of an hour.
IN_CI = (2, 7, 12, 128, 182, 20229, 20348, 50024, 51106, 61032, 61137, 70315, 90154, 90191)
IN_CI += (110270, 110516, 110573, 110672, 140055, 160285, 200128, 202041, 300150, 320255, 420087)


@pytest.mark.slow
@pytest.mark.long_except(*map(str, IN_CI))
@pytest.mark.parametrize(
    "seed", [*range(14), *WITH_INCIDENTS, *WITHOUT_FEATURES, *WITH_FEATURES, *WITH_DAMAGED_SNAPSHOTS]
)
def test_plans_keep_what_the_disks_have(seed, tmp_path):
    trial = Trial(
        seed,
        tmp_path,
        has_features=seed not in WITHOUT_FEATURES,
        has_incidents=seed not in WITH_FEATURES + WITHOUT_FEATURES,
        damages_snapshots=seed in WITH_DAMAGED_SNAPSHOTS,
    ).run()
    assert not trial.faults, trial.events


@pytest.fixture
def truth():
    """Three servers have one transaction, and only server 3 has TAIL. Each transaction creates a znode."""
    truth = Ensemble(Random(0), 3)
    start(truth, [1, 2, 3])
    for sids in ([1, 2, 3], [3]):
        txn = truth.propose(truth.disks[3])
        for sid in sids:
            truth.disks[sid].append(txn)
    return truth


def write(truth, hosts):
    for sid in truth.disks:
        Writer(truth).write_server(hosts, sid)
    return Oracle(truth, hosts)


def list_kinds(faults):
    return {fault.partition(":")[0] for fault in faults}


def list_steps(order, count):
    starts = [{"kind": "start", "servers": group} for group in order]
    return [*starts, {"kind": "verify", "znode_count": count, "min_znode_count": count}]


def judge(oracle, order, count):
    disks, steps = load_disks(oracle.truth, oracle.recording), list_steps(order, count)
    return list_kinds([*oracle.check_service(disks, steps), *oracle.check_plan(disks, steps)])


def judge_choice(oracle, name, order):
    disks = load_disks(oracle.truth, oracle.recording)
    return list_kinds(KeptFolder(oracle, name).check_steps(disks, list_steps(order, None)))


@pytest.mark.parametrize(
    ("order", "count", "kinds"),
    [
        ([[2, 3], [1]], 7, set()),
        ([[2, 3], [1]], 6, {"wrong node count"}),
        ([[3], [1, 2]], 7, {"no service"}),
        ([[1, 2], [3]], 6, {"loss without a choice"}),
        ([[1, 2, 3]], 7, {"loss without a choice", "wrong node count"}),
    ],
)
def test_oracle_tries_each_permitted_order(truth, tmp_path, order, count, kinds):
    assert judge(write(truth, tmp_path), order, count) == kinds


def test_oracle_rejects_a_wrong_follower(truth, tmp_path):
    truth.disks[1].take_snapshot(is_wrong=True)
    assert judge(write(truth, tmp_path), [[2, 3], [1]], 7) == {"wrong tree"}


def test_oracle_accepts_no_plan_for_an_omitted_tail(truth, tmp_path):
    start(truth, [1, 2])
    oracle = write(truth, tmp_path)
    assert judge(oracle, [[1, 2, 3]], 6) == {"loss without a choice"}
    assert judge_choice(oracle, "1", [[1, 2, 3]]) == {"left to a TRUNC"}
    for name in ("s1", "s2"):
        shutil.copytree(tmp_path / "s3/data", tmp_path / name / "data", dirs_exist_ok=True)
    assert judge(oracle, [[1, 2, 3]], 7) == {"revival without a choice", "reused epoch"}


def test_oracle_ignores_a_tail_that_a_snap_has_superseded(truth, tmp_path):
    leader = truth.disks[start(truth, [1, 2])[0]]
    leader.append(truth.propose(leader))
    truth.send_snapshot(3, leader)
    oracle = write(truth, tmp_path)
    assert TAIL in oracle.logged - oracle.supplied


def test_oracle_demands_an_acknowledged_write_that_no_server_loads(truth, tmp_path):
    leader = truth.disks[start(truth, [1, 2])[0]]
    leader.append(truth.propose(leader))
    truth.send_snapshot(3, leader)
    oracle = write(truth, tmp_path / "proposed")
    count = oracle.disks[3].znode_count
    assert not judge(oracle, [[1, 2, 3]], count)
    assert not list_kinds(oracle.check_plain_pass())
    truth.acknowledged.add(TAIL)
    oracle = write(truth, tmp_path / "acknowledged")
    assert judge(oracle, [[1, 2, 3]], count) == {"loss without a choice"}
    assert list_kinds(oracle.check_plain_pass()) == {"pass although a plain start drops writes"}


def test_oracle_demands_steps_only_for_an_undamaged_history(truth, tmp_path):
    assert must_get_steps(write(truth, tmp_path / "lagging"))
    truth.disks[1] = Disk()
    assert must_get_steps(write(truth, tmp_path / "lost"))
    truth.disks[2].take_snapshot(is_wrong=True)
    assert not must_get_steps(write(truth, tmp_path / "wrong"))
    truth.disks[2] = Disk()
    assert not must_get_steps(write(truth, tmp_path / "lost quorum"))


def test_oracle_demands_no_steps_for_an_omitted_tail(truth, tmp_path):
    start(truth, [1, 2])
    assert not must_get_steps(write(truth, tmp_path))


@pytest.mark.parametrize(
    ("name", "order", "kinds"),
    [
        ("3", [[2, 3], [1]], set()),
        ("3", [[1, 2, 3]], {"other tree", "left to a TRUNC", "loss of kept transactions"}),
        ("1", [[2, 3], [1]], {"other tree"}),
    ],
)
def test_oracle_demands_the_kept_tree_in_each_permitted_order(truth, tmp_path, name, order, kinds):
    assert judge_choice(write(truth, tmp_path), name, order) == kinds


def test_oracle_demands_the_kept_tree_of_a_follower(truth, tmp_path):
    truth.disks[1].take_snapshot(is_wrong=True)
    assert judge_choice(write(truth, tmp_path), "3", [[2, 3], [1]]) == {"other tree"}


def test_oracle_rejects_a_pass_unless_each_plain_start_gives_the_kept_tree(truth, tmp_path):
    other_tree = {"pass although a plain start gives another tree"}
    oracle = write(truth, tmp_path / "lagging")
    assert [list_kinds(KeptFolder(oracle, name).check_pass()) for name in "13"] == [other_tree, other_tree]
    truth.disks[2].append(TAIL)
    oracle = write(truth, tmp_path / "quorum")
    assert [list_kinds(KeptFolder(oracle, name).check_pass()) for name in "13"] == [other_tree, set()]


def test_oracle_accepts_a_moved_file_but_no_deleted_one(truth, tmp_path):
    write(truth, before := tmp_path / "before")
    after = shutil.copytree(before, tmp_path / "after")
    moved = (after / "s3/data/version-2").rename(after / "s3/data/version-2.old")
    assert not list_kinds(check_files(before, after))
    shutil.copy(after / "s1/data/version-2/log.100000001", moved)
    assert list_kinds(check_files(before, after)) == {"deleted file"}


@pytest.fixture
def restored(truth, tmp_path):
    """The oracle of three equal disks. Only a copy on server 3 has TAIL."""
    truth.copies[3][BACKUP], truth.disks[3] = truth.disks[3], deepcopy(truth.disks[2])
    return write(truth, tmp_path)


@pytest.mark.parametrize(
    ("changes", "kinds"),
    [
        ({}, set()),
        ({"needs_choice": False}, {"open choice"}),
        ({"unverified": None}, {"open choice"}),
        ({"steps": list_steps([[1, 2, 3]], 6)}, {"open choice"}),
        ({"doubts": [{"kind": "no data"}]}, {"missing choice"}),
        ({"choices": [{"name": name, "znode_count": 6} for name in "123"]}, {"missing choice"}),
        ({"choices": [{"name": "1", "znode_count": 7}]}, {"false choice", "missing choice"}),
        ({"choices": [{"name": "3+1", "znode_count": 7}]}, {"false choice", "missing choice"}),
    ],
)
def test_oracle_rejects_a_spoiled_question(restored, changes, kinds):
    counts = {"1": 6, "2": 6, "3": 6, f"3:{BACKUP}": 7}
    plan = {"needs_choice": True, "unverified": {"kind": "no whole disk"}, "steps": [], "alternative": None}
    plan |= {
        "doubts": [],
        "choices": [{"name": name, "znode_count": count} for name, count in counts.items()],
    }
    assert list_kinds(check_question(restored, plan | changes)) == kinds


@pytest.mark.parametrize(
    ("name", "changes", "kinds"),
    [
        ("1", {}, set()),
        ("1", {"steps": []}, {"no steps"}),
        ("1", {"ignored_copies": []}, {"unnamed copy"}),
        (f"3:{BACKUP}", {}, {"false ignored_copies"}),
    ],
)
def test_oracle_rejects_a_spoiled_answer_to_keep(restored, name, changes, kinds):
    plan = {"needs_choice": False, "kept": name, "steps": list_steps([[1, 2, 3]], 6), "doubts": []}
    plan["ignored_copies"] = [f"s3/data/{BACKUP}"]
    assert list_kinds(KeptFolder(restored, name).check_answer(plan | changes)) == kinds


@pytest.fixture
def rows(truth):
    """The true inventory of `restored`."""

    def make_row(names, txn, count):
        row = {"names": names, "current_epoch": 1, "last_zxid": hex(txn.zxid), "time": truth.times[txn]}
        row |= {"znode_count": count, "defect": None, "compared_with": None}
        return row | dict.fromkeys(("extra", "missing", "changed"), NO_PATHS)

    differences = {
        "extra": {"count": 1, "paths": [truth.paths[TAIL]]},
        "changed": {"count": 1, "paths": ["/"]},
    }
    copy = make_row([f"3:{BACKUP}"], TAIL, 7) | differences | {"compared_with": "1"}
    return [make_row(["1", "2", "3"], TAIL.advance(-1), 6), copy]


@pytest.mark.parametrize(
    ("changes", "kinds"),
    [
        ({}, set()),
        ({"names": []}, {"false inventory"}),
        ({"current_epoch": 2}, {"false current_epoch"}),
        ({"last_zxid": "0x100000001"}, {"false last_zxid"}),
        ({"time": 1}, {"false time"}),
        ({"time": None}, {"false time"}),
        ({"znode_count": 6}, {"false znode_count"}),
        ({"extra": NO_PATHS}, {"false extra paths"}),
        ({"missing": {"count": 1, "paths": ["/victim"]}}, {"false missing paths"}),
        ({"changed": {"count": 1, "paths": ["/victim"]}}, {"false changed paths"}),
        ({"compared_with": None, "extra": NO_PATHS, "changed": NO_PATHS}, {"uncompared rows"}),
    ],
)
def test_oracle_rejects_a_false_fact_of_the_inventory(restored, rows, changes, kinds):
    assert list_kinds(check_inventory(restored, [rows[0], rows[1] | changes])) == kinds


def test_oracle_demands_that_only_equal_folders_share_a_row(restored, rows):
    disks, copy = rows
    split = [disks | {"names": ["1", "2"]}, disks | {"names": ["3"]}, copy]
    assert "separate rows" in list_kinds(check_inventory(restored, split))
    joined = [disks | {"names": disks["names"] + copy["names"]}]
    assert "shared row" in list_kinds(check_inventory(restored, joined))
