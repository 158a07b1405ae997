"""Recovery plans of drawn ensembles against an independent oracle, and that oracle against spoiled plans."""

import shutil
from copy import deepcopy
from random import Random

import pytest

from tests.traces.restart.drawn.ensemble import Ensemble, Txn
from tests.traces.restart.drawn.generator import start
from tests.traces.restart.drawn.loader import load_disks
from tests.traces.restart.drawn.loss_lines import LossLines
from tests.traces.restart.drawn.oracle import Oracle
from tests.traces.restart.drawn.trial import Trial
from tests.traces.restart.drawn.writer import BACKUP, Writer

TAIL = Txn(1, 0x100000002)
NO_WRITES = {"count": 0, "is_count_exact": True, "first_time": None, "last_time": None}
NO_WRITES |= {"paths": [], "other_paths": []}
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
# CI omits these.
LONG = (0, 1, 3, 4, 5, 6, 8, 9, 10, 11, 13, 28, 33, 37, 67, 139, 141, 149, 164, 184, 221, 411, 10272, 30113)
LONG += (50040, 50048, 50090, 50117, 50119, 51132, 60028, 60034, 60083, 61021, 61132)


@pytest.mark.slow
@pytest.mark.long_cases(*map(str, LONG))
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
    assert list_kinds(oracle.check_choice(oracle.disks, list_steps([[1, 2, 3]], 6))) == {"left to a TRUNC"}
    for name in ("s1", "s2"):
        shutil.copytree(tmp_path / "s3/data", tmp_path / name / "data", dirs_exist_ok=True)
    assert judge(oracle, [[1, 2, 3]], 7) == {"revival without a choice", "reused epoch"}


def test_oracle_ignores_a_tail_that_a_snap_has_superseded(truth, tmp_path):
    leader = truth.disks[start(truth, [1, 2])[0]]
    leader.append(truth.propose(leader))
    truth.send_snapshot(3, leader)
    oracle = write(truth, tmp_path)
    assert TAIL in oracle.logged - oracle.supplied


def test_oracle_demands_a_choice_for_each_history_and_no_other(truth, tmp_path):
    kept = [truth.histories[truth.disks[sid].last] for sid in (1, 3)]
    assert list_kinds(write(truth, tmp_path / "lagging").check_choices(kept)) == {"needless choice"}
    start(truth, [1, 2])
    oracle = write(truth, tmp_path / "omitted")
    assert not list_kinds(oracle.check_choices(kept))
    for each in kept:
        assert list_kinds(oracle.check_choices([each])) == {"missing choice"}


def test_oracle_rejects_a_pass_if_a_plain_start_loses_chosen_writes(truth, tmp_path):
    oracle = write(truth, tmp_path)
    assert not list_kinds(oracle.check_pass(truth.histories[TAIL]))
    truth.acknowledged.add(TAIL)
    assert list_kinds(oracle.check_pass(truth.histories[TAIL]))


@pytest.mark.parametrize(
    ("keys", "value", "kinds"),
    [
        (["served_last"], True, set()),
        (["znode_count"], 7, {"false znode_count"}),
        (["ignored_copies"], [], {"unnamed copy"}),
        (["loss", "ranges"], [], {"unnamed loss"}),
        (["loss", "given_up"], NO_WRITES, {"false given_up count"}),
        (["loss", "given_up"], NO_WRITES | {"is_count_exact": False}, set()),
        (["loss", "given_up", "count"], 2, {"false given_up count"}),
        (["loss", "given_up", "first_time"], 0, {"false given_up times"}),
        (["loss", "given_up", "paths"], ["/victim"], {"false given_up path"}),
        (["loss", "given_up", "other_paths"], ["/victim"], {"false given_up path"}),
        (["loss", "brought_back", "count"], 1, {"false brought_back count"}),
    ],
)
def test_oracle_rejects_a_false_line_of_a_choice(truth, tmp_path, keys, value, kinds):
    truth.copies[3][BACKUP], truth.disks[3] = truth.disks[3], deepcopy(truth.disks[2])
    start(truth, [1, 2, 3])
    oracle, time = write(truth, tmp_path), truth.times[TAIL]
    writes = NO_WRITES | {"count": 1, "first_time": time, "last_time": time, "paths": [truth.paths[TAIL]]}
    loss = {
        "ranges": [{"first": hex(TAIL.zxid), "last": hex(TAIL.zxid)}],
        "after": None,
        "is_other_history": False,
    }
    part = choice = {
        "steps": list_steps([[1, 2, 3]], 6),
        "ignored_copies": [f"s3/data/{BACKUP}"],
        "loss": loss | {"given_up": writes, "brought_back": dict(NO_WRITES)},
    }
    for key in keys[:-1]:
        part = part[key]
    part[keys[-1]] = value
    assert list_kinds(LossLines(oracle, choice, oracle.disks[1]).check()) == kinds


def test_oracle_rejects_a_choice_that_hides_a_revival(truth, tmp_path):
    start(truth, [1, 2])
    oracle = write(truth, tmp_path)
    loss = {
        "ranges": [],
        "after": None,
        "is_other_history": False,
        "given_up": NO_WRITES,
        "brought_back": NO_WRITES,
    }
    faults = LossLines(oracle, {"served_last": True, "loss": loss}, oracle.disks[3]).check()
    assert list_kinds(faults) == {"false brought_back count", "false served_last"}
