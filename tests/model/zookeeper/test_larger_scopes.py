"""Scopes that are too costly for the standard suite, and the counterexamples to `fixed` that the manual lists."""

import pytest

from tests.checker.agreement import needs_core
from zabcheck.checker import Options, check
from zabcheck.model import shipped

pytestmark = [needs_core, pytest.mark.slow]

SNAPSHOTS = {"election": "coarse", "discovery": "coarse", "storage": "fine", "liveness": "off"}
THREE_CRASHES = SNAPSHOTS | {"grain": "fine", "crashes": 3}


@pytest.mark.parametrize(
    "bounds",
    [
        THREE_CRASHES | {"crashes": 1},
        THREE_CRASHES,
        SNAPSHOTS | {"start": "divergent", "history": 2, "window": 1, "transactions": 2, "epochs": 3},
    ],
    ids=["one crash", "three crashes", "a lag and unequal logs"],
)
def test_fixed_is_safe_with_snapshot_files(bounds):
    assert check(shipped("failover"), bounds).verdict == "holds"


def test_revision_2_applies_a_discarded_proposal_after_a_snap_below_its_snapshot():
    bounds = THREE_CRASHES | {"grain": "coarse", "revision": 2}
    result = check(shipped("failover"), bounds, Options(properties=("MemDisk",)))
    assert result.verdict == "violated"


TWO_ROLES = {
    "election": "coarse",
    "discovery": "coarse",
    "servers": 2,
    "reconfigurations": 2,
    "change": "role",
}


@pytest.mark.parametrize(
    ("bounds", "name"),
    [
        (TWO_ROLES | {"epochs": 5}, "CommittedLogDurability"),
        (TWO_ROLES | {"epochs": 5}, "Progress"),
        ({"servers": 1, "reconfigurations": 1, "change": "add", "transactions": 0}, "Recovery"),
    ],
    ids=["promotion, durability", "promotion, progress", "addition"],
)
def test_fixed_has_no_remedy_for_growing_from_one_voter(bounds, name):
    assert check(shipped("failover"), bounds, Options(properties=(name,))).verdict == "violated"
