"""The oracle of recovery plans: its scoring, and one set on real servers."""

from __future__ import annotations

import pytest

from tests.real.plans.__main__ import main
from tests.real.plans.disks import Disk
from tests.real.plans.score import Result, can_keep_all, compute_figures, select_named
from tests.real.plans.trial import Trial, select_worst_quorum
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture


@pytest.mark.slow
@pytest.mark.parametrize(("after", "named"), [(None, {"/a"}), ("0x2", {"/a", "/c"})])
def test_a_plan_names_a_write_by_its_path_or_by_a_bound(after, named) -> None:
    assert select_named({"/a": 1, "/b": 2, "/c": 3}, {"paths": ["/a"], "after": after}) == named


def build_disk(snapshot, last, *, lacks=None, epoch=1):
    """Return a disk with the records after its snapshot, where each zxid creates a marker."""
    markers = {f"/{zxid}" for zxid in range(1, snapshot + 1)} - {lacks}
    records = {zxid: {f"/{zxid}"} for zxid in range(snapshot + 1, last + 1)}
    return Disk({snapshot: markers}, records, {"currentEpoch": epoch})


@pytest.mark.parametrize(
    ("third", "quorum"),
    [
        (build_disk(2, 3), [3, 2]),
        (build_disk(2, 5), [2, 1]),
        (build_disk(2, 6, epoch=0), [3, 2]),
        (build_disk(2, 5, lacks="/1"), [2, 3]),
    ],
)
def test_the_worst_quorum_has_the_lowest_votes_or_a_damaged_leader(third, quorum) -> None:
    assert select_worst_quorum({1: build_disk(2, 5), 2: build_disk(2, 4), 3: third}, 2) == quorum


@pytest.mark.parametrize(("snapshot", "last", "suffices"), [(2, 6, True), (3, 4, True), (2, 2, False)])
def test_a_sound_snapshot_suffices_with_a_log_that_continues_it(snapshot, last, suffices) -> None:
    damaged = build_disk(3, 6, lacks="/1")
    assert can_keep_all([build_disk(snapshot, last), damaged], [damaged]) == suffices


@pytest.mark.parametrize(
    ("observed", "scored", "missed"),
    [
        ({}, {"named": {"/a"}, "has_sufficient_copy": False}, []),
        ({}, {"named": {"/a"}}, ["avoidable loss, named or not"]),
        ({}, {"reuses_epoch": True}, ["the new epoch is not above all supplied ones"]),
        ({"node_counts": [5, 7]}, {}, []),
        ({"node_counts": [4, 5]}, {}, ["the node count is outside the plan's bounds"]),
        ({"node_counts": [7, 8]}, {}, ["the node count is outside the plan's bounds"]),
        ({"is_diverged": True}, {}, ["diverged afterwards"]),
    ],
)
def test_each_fault_misses_its_target(observed, scored, missed) -> None:
    trial = Trial([], is_plan_shared=True, started=[1], is_serving=True, count_bounds=[5, 7], **observed)
    result = Result(
        trial,
        has_sufficient_copy=True,
        named=set(),
        unnamed=set(),
        outsiders=set(),
        reuses_epoch=False,
        kinds=[],
    )
    assert [each.label for each in compute_figures([result._replace(**scored)]) if not each.is_met] == missed


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
def test_a_plan_restores_servers_from_a_folder_that_was_set_aside(tmp_path, capsys) -> None:
    assert main(["record", str(tmp_path), "--first-seed", "179", "--sets", "1"]) == 0
    assert main(["score", str(tmp_path)]) == 0, capsys.readouterr().out
    assert "  179  restore" in capsys.readouterr().out
