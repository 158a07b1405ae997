"""Recovery plans of drawn ensembles against an independent oracle, and that oracle against spoiled plans."""

import shutil
from copy import deepcopy
from random import Random

import pytest

from tests.traces.restart.drawn.generator import Ensemble
from tests.traces.restart.drawn.loader import load_disks
from tests.traces.restart.drawn.oracle import Oracle
from tests.traces.restart.drawn.trial import Trial

TAIL = 0x100000002
NAMED = [{"first": hex(TAIL), "last": hex(TAIL)}]
# Seeds that have found faults.
WITH_FEATURES = (50024, 50040, 50048, 50090, 50096, 50117, 50119, 50138, 51106, 51132, 51146)
WITH_FEATURES += (60028, 60034, 60083, 60105, 60115, 60341, 61021, 61032, 61132, 61137, 61314)
WITH_FEATURES += (61418, 61430, 61459, 70156, 70207, 70309, 70315, 80182, 90154, 90191, 102065)
WITH_FEATURES += (100212, 100218, 110270, 110414, 110516, 110573, 110147, 110672, 140055, 160285)
WITHOUT_FEATURES = (149, 184, 218, 221, 411, 10052, 10272, 20220, 20229, 20314, 20348, 30113)


@pytest.mark.slow
@pytest.mark.long_cases(
    "0",
    "1",
    "3",
    "4",
    "5",
    "10",
    "11",
    "149",
    "184",
    "221",
    "411",
    "10272",
    "30113",
    "50040",
    "50048",
    "50090",
    "50117",
    "50119",
    "51132",
    "60028",
    "60034",
    "60083",
    "61021",
    "61132",
)
@pytest.mark.parametrize("seed", [*range(14), *WITHOUT_FEATURES, *WITH_FEATURES])
def test_plans_keep_what_the_disks_have(seed, tmp_path):
    trial = Trial(seed, tmp_path, has_features=seed not in WITHOUT_FEATURES).run()
    assert not trial.faults, trial.events


def join(truth, epoch, sids):
    truth.bases[epoch] = truth.disks[sids[0]].last
    truth.established.add(epoch)
    for sid in sids:
        truth.disks[sid].current = truth.disks[sid].accepted = epoch
        truth.disks[sid].logs.append([])


@pytest.fixture
def truth():
    """Three servers have one transaction, and only server 1 has TAIL. Each transaction creates a znode."""
    truth = Ensemble(Random(0), 3)
    join(truth, 1, [1, 2, 3])
    for sids in ([1, 2, 3], [1]):
        zxid = truth.propose(truth.disks[1])
        for sid in sids:
            truth.disks[sid].append(zxid)
    return truth


def write(truth, hosts):
    for sid in truth.disks:
        truth.write_server(hosts, sid)
    return Oracle(truth, hosts)


def list_kinds(faults):
    return {fault.partition(":")[0] for fault in faults}


def judge(oracle, hosts, order, count, *, is_choice=False, **loss):
    steps = [{"kind": "start", "servers": group} for group in order]
    steps.append({"kind": "verify", "znode_count": count, "min_znode_count": count})
    procedure = {"steps": steps, "loss": {"ranges": [], "after": None} | loss}
    return list_kinds(oracle.check_procedure(load_disks(hosts), procedure, is_choice=is_choice))


@pytest.mark.parametrize(
    ("order", "count", "ranges", "kinds"),
    [
        ([[1, 2], [3]], 7, [], set()),
        ([[1, 2], [3]], 6, [], {"wrong node count"}),
        ([[1], [2, 3]], 7, [], {"no service"}),
        ([[2, 3], [1]], 6, [], {"avoidable loss", "unnamed loss"}),
        ([[1, 2, 3]], 7, NAMED, {"avoidable loss", "wrong node count"}),
    ],
)
def test_oracle_tries_each_permitted_order(truth, tmp_path, order, count, ranges, kinds):
    assert judge(write(truth, tmp_path), tmp_path, order, count, ranges=ranges) == kinds


def test_oracle_rejects_a_source_with_a_discarded_tail(truth, tmp_path):
    join(truth, 2, [2, 3])
    oracle = write(truth, tmp_path)
    assert not judge(oracle, tmp_path, [[1, 2, 3]], 6)
    assert list_kinds(oracle.check_choices([{TAIL - 1}, {TAIL - 1, TAIL}])) == {"needless choice"}
    for name in ("s2", "s3"):
        shutil.copytree(tmp_path / "s1/data", tmp_path / name / "data", dirs_exist_ok=True)
    assert judge(oracle, tmp_path, [[1, 2, 3]], 7) == {"discarded write returns", "reused epoch"}
    assert judge(oracle, tmp_path, [[1, 2, 3]], 7, is_choice=True) == {"unnamed return", "reused epoch"}


def test_oracle_demands_a_choice_if_the_later_epoch_may_not_be_established(truth, tmp_path):
    join(truth, 2, [2])
    oracle = write(truth, tmp_path)
    assert judge(oracle, tmp_path, [[2, 3], [1]], 6, ranges=NAMED) == {"avoidable loss"}
    assert not judge(oracle, tmp_path, [[2, 3], [1]], 6, is_choice=True, ranges=NAMED)


def test_oracle_rejects_a_wrong_follower(truth, tmp_path):
    truth.disks[3].take_snapshot(is_wrong=True)
    assert judge(write(truth, tmp_path), tmp_path, [[1, 2], [3]], 7) == {"wrong tree"}


def test_oracle_demands_that_the_first_choice_keeps_a_later_copy(truth, tmp_path):
    truth.copies[1], truth.disks[1] = truth.disks[1], deepcopy(truth.disks[2])
    oracle, choices = write(truth, tmp_path), [{TAIL - 1, TAIL}, {TAIL - 1}]
    assert not list_kinds(oracle.check_choices(choices))
    assert list_kinds(oracle.check_choices(choices[::-1])) == {"first choice omits the copy"}
    assert list_kinds(oracle.check_choices(choices[1:])) == {"avoidable loss in every choice"}
