"""`validate` is not healthy if the disks show a loss. Disks that are merely not verified leave its status alone."""

import pytest

from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, encode_log, write_ensemble
from tests.traces.restart.test_fates import LATER, add_copy, probe, write_opened_log, write_parts
from tests.traces.restart.test_hidden_losses import both, write_dated_snapshot
from tests.traces.restart.test_missing_logs import CHANGES, write_shared_gap, write_unlinked
from tests.traces.restart.test_search import ALL
from tests.traces.rules.test_replicas import create_nodes
from zabcheck import validate
from zabcheck.traces.results.advice import AdviceKind

pytestmark = pytest.mark.slow


@both
def test_a_gap_that_all_disks_share_is_not_healthy(has_digests, tmp_path):
    for name in ("whole", "gap"):
        leader, _ = write_shared_gap(tmp_path / name, has_digests, has_gap=name == "gap")
        probe(tmp_path / name, leader.zxid, s1="leader", s2="follower", s3="follower")
    outcome = validate(tmp_path / "gap")
    assert (validate(tmp_path / "whole").status, outcome.status) == ("healthy", "inconclusive")
    assert [each.resumes_at for each in outcome.recoveries] == [0x200000001] * 3


@both
def test_equal_logs_are_not_healthy_if_a_snapshot_is_ahead_of_them(has_digests, tmp_path):
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/unlogged")
    write_parts(tmp_path, leader, *[(0, written[:2])] * 3)
    leader.write_snapshot(tmp_path / "s1", written[1], leader.tree, end=written[2])
    assert validate(tmp_path).status == "inconclusive"


def test_disks_that_are_all_older_than_the_server_logs_show_are_not_healthy(tmp_path):
    """The probes must follow the logs, which may otherwise have been copied later than the disks of running servers."""
    for home in write_opened_log(tmp_path, ALL[-1]).iterdir():
        (home / "srvr.txt").write_text("# srvr at 2026-03-02 12:00:00 +0000\n# failed: Connection refused\n")
    outcome = validate(tmp_path)
    assert (outcome.status != "healthy", outcome.plan.unverified.kind) == (True, "later log")


def test_an_unloaded_snapshot_with_writes_that_no_disk_loads_is_not_healthy(tmp_path):
    assert validate(write_dated_snapshot(tmp_path, has_digests=True, is_ahead=True)).status != "healthy"


def test_disks_on_which_a_plain_start_does_harm_are_not_healthy(tmp_path):
    """The logs of servers 2 and 3 have a gap, which a DIFF to server 1 would skip."""
    leader = Leader()
    first, middle, last = (create_nodes(leader, f"/{name}1", f"/{name}2") for name in "abc")
    for name, logs, status in (("whole", [first, middle], "healthy"), ("gap", [first], "inconclusive")):
        outcome = validate(write_parts(tmp_path / name, leader, (0, first), *[(middle[-1], *logs, last)] * 2))
        assert (outcome.status, outcome.restart.is_harmful) == (status, name == "gap")


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_the_trees_show_a_write_that_the_serving_servers_lack(change, tmp_path):
    for name in ("kept", "omitted"):
        last = write_unlinked(tmp_path / name, change, is_kept=name == "kept")
        probe(tmp_path / name, last, s1="leader", s2="follower", s3=None)
    outcome = validate(tmp_path / "omitted")
    assert (validate(tmp_path / "kept").status, outcome.status) == ("healthy", "inconclusive")
    assert (outcome.advice.kind, outcome.advice.peers) == (AdviceKind.COMPARE_BEFORE_START, (3,))


def test_the_tail_of_an_ordinary_failover_is_healthy_but_gets_no_start(tmp_path):
    outcome = validate(write_ensemble(tmp_path, [Server(LATER, 2), Server(LATER, 2), Server(ALL, 1)]))
    assert outcome.status == "healthy"
    assert not (outcome.advice and outcome.advice.changes_server)


@pytest.mark.parametrize(
    ("evidence", "status"),
    [
        (None, "healthy"),
        ("follower", "data loss"),
        ("read-only", "healthy"),
        (2, "data loss"),
        (3, "healthy"),
    ],
)
def test_an_earlier_probe_or_a_copy_shows_that_an_omitted_tail_was_committed(evidence, status, tmp_path):
    """The tail is on server 3, so its own copy adds no acknowledgment."""
    files = {"log.100000001": encode_log(LATER), "log.200000001": None}
    folder = write_ensemble(tmp_path / "r", [Server(LATER, 2, files=files)] * 2 + [Server(ALL, 1)])
    probe(folder, LATER[-1], s1="leader", s2="follower", s3=None)
    if isinstance(evidence, str):
        probe(folder, ALL[-1], "srvr-before.txt", s3=evidence)
    elif evidence:
        add_copy(folder, evidence, Server(ALL, 1))
    outcome = validate(folder)
    assert (outcome.status, outcome.advice.changes_server) == (status, status == "healthy")


def test_a_probe_shows_that_a_snap_has_superseded_a_commit(tmp_path):
    later = [*LATER, LATER[-1] + 1]
    whole = Server(later, 2, files={"log.100000001": encode_log(later), "log.200000001": None})
    write_ensemble(tmp_path, [whole, whole, Server(later, 2, later[-2], ALL + later[-1:])])
    probe(tmp_path, ALL[-1], "srvr-before.txt", s3="leader")
    probe(tmp_path, 0, s1=None, s2=None, s3=None)
    outcome = validate(tmp_path)
    assert (outcome.status, outcome.plan, outcome.is_plan_deferred) == ("data loss", None, True)
    assert outcome.advice.kind is AdviceKind.COPY_DATA_DIRECTORIES


@pytest.mark.parametrize("skips_epoch_end", [True, False])
@pytest.mark.parametrize(
    ("stopped_at", "gapped", "is_reset"), [(1, 2, True), (1, 3, True), (3, 3, False), (1, None, False)]
)
def test_no_server_starts_behind_a_gap_in_the_logs_of_a_serving_one(
    stopped_at, gapped, is_reset, skips_epoch_end, tmp_path
):
    """A SNAP has delivered /c and /d, which a DIFF from those logs would skip."""
    first = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    if skips_epoch_end:
        leader.start_epoch(first[-1])
    later = create_nodes(leader, "/e", "/f")
    serving_disks = [(first[-1], first[:2] if sid == gapped else first, later) for sid in (2, 3)]
    write_parts(tmp_path, leader, (0, first[: stopped_at + 1]), *serving_disks)
    probe(tmp_path, later[-1], s1=None, s2="follower", s3="leader")
    advice = validate(tmp_path).advice
    assert (advice.kind, advice.server) == (
        (AdviceKind.RESYNC_FROM_LEADER, 1) if is_reset else (AdviceKind.START_PEER, None)
    )
