"""The definition of a commit, on real operator errors and on legal runs that resemble them."""

import tarfile
from pathlib import Path

import pytest

from tests.traces.outages import ServerLog
from tests.traces.scripted_logs import ONE, TWO, restore_repeatedly, serve
from zabcheck import validate
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.reports.text.guarantees import list_guarantee_fields
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.status import ProblemKind, Status

OPERATORS = Path(__file__).parents[2] / "data/operators"


def list_holders(outcome):
    return sorted({copy.server for copy in outcome.lost.copies})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "after", "until", "holders", "replaced"),
    [
        ("grown-one-at-a-time", ONE + 0x2F, ONE + 0xAC, [2, 3], []),
        ("grown-lagging-first", ONE + 0x20, ONE + 0x86, [2, 3], []),
        ("forced-quorum", ONE + 0x20, ONE + 0x86, [2, 3], []),
        ("one-log-directory", ONE + 0x20, ONE + 0x86, [2], [3]),
        ("restored-backup", ONE + 0x20, ONE + 0x1AB - 2, [], [1, 2, 3]),
        ("deleted-logs", ONE + 0x34, TWO + 1, [], [1, 2]),
    ],
)
def test_operator_error_is_data_loss(name, after, until, holders, replaced):
    outcome = validate(OPERATORS / f"{name}.tar.gz")
    loss = outcome.incident.loss
    lost = (loss.after + 1, loss.until) if replaced else outcome.lost.ranges[0]
    assert (outcome.status, lost, list_holders(outcome)) == (Status.DATA_LOSS, (after + 1, until), holders)
    assert sorted(disk.server for disk in outcome.incident.replaced) == replaced
    assert not outcome.holds("P1s")
    assert not any(finding.known_bug for finding in outcome.findings)


@pytest.mark.slow
def test_stopped_servers_with_the_only_copies_must_not_start():
    advice = validate(OPERATORS / "grown-lagging-first.tar.gz").advice
    assert (advice.kind, advice.peers) == (AdviceKind.BACK_UP_BEFORE_START, (2, 3))


@pytest.mark.slow
def test_copy_that_spans_an_election_proves_no_loss():
    assert validate(OPERATORS / "election-during-collect.tar.gz").status is Status.INCONCLUSIVE


@pytest.mark.slow
def test_reference_server_must_load_what_it_logged():
    """The server was simulated without one of its syncs, and lost three acknowledged writes."""
    outcome = validate(Path(__file__).with_name("lost-writes-under-snapshots.tar.gz"))
    lost = {each.server for each in outcome.findings if each.kind is FindingKind.LOGGED_TRANSACTION_LOST}
    assert (outcome.status, lost) == (Status.VIOLATION, {1, 3})
    assert not outcome.holds("P1s")


def load(log, zxid):
    log.say("ZKDatabase", f"Snapshot loaded in 5 ms, highest zxid is {zxid:#x}, digest is 1")


def get_comparisons(outcome):
    return next(each.comparisons for each in outcome.properties if each.property.name == "P1s")


def test_tail_of_the_leader_alone_is_not_committed(tmp_path):
    ensemble = serve()
    ensemble.write(ONE + 9, 3)
    ensemble.look(1, 2)
    ensemble.elect(2, 2, 1)
    ensemble.start(3)
    outcome = ensemble.validate(tmp_path)
    assert (outcome.findings, outcome.has_lost, get_comparisons(outcome)) == ((), False, 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tail", "with_disk", "text"),
    [
        (5, (1, 2, 3), "holds at 1 leader change, since "),
        (5, (2,), "undecided (needs the transaction logs of servers 1 and 3)"),
        (9, (1, 2, 3), "holds at 1 leader change, since "),
    ],
)
def test_undecided_guarantee_names_the_missing_evidence(tmp_path, tail, with_disk, text):
    ensemble = serve()
    ensemble.write(ONE + tail, 3)
    ensemble.look(1, 2)
    ensemble.elect(2, 2, 1)
    ensemble.start(3)
    outcome = ensemble.validate(tmp_path, dict.fromkeys(with_disk, range(ONE + 1, ONE + 6)))
    assert text in next(list_guarantee_fields(outcome))[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "holders", "is_lost"), [(3, (2,), True), (5, (2,), False), (5, (2, 3), True)]
)
def test_quorum_is_that_of_the_epoch_and_not_of_the_final_list(size, holders, is_lost, tmp_path):
    """Server 1 becomes the only voter."""
    ensemble = serve(size)
    ensemble.write(ONE + 9, size, *holders)
    ensemble.look(*range(2, size + 1))
    ensemble.start(1)
    ensemble.elect(1, 2)
    assert ensemble.validate(tmp_path, voters=(1,)).has_lost == is_lost


@pytest.mark.slow
@pytest.mark.parametrize("is_serving", [True, False])
def test_snapshot_proves_a_commit_only_while_the_server_serves(is_serving, tmp_path):
    """A read-only server applies its whole log."""
    ensemble = serve()
    ensemble.write(ONE + 9, 3)
    if not is_serving:
        ensemble.look(3)
        ensemble.logs[3].say("ReadOnlyZooKeeperServer", "Read-only server started")
    ensemble.snapshot(3)
    ensemble.start(1, 2)
    ensemble.elect(2, 2, 1)
    assert ensemble.validate(tmp_path).has_lost == is_serving


def interrupt_diff():
    """Only server 3 logs a proposal in epoch 1. Server 2 gets it from a DIFF, and epoch 4 legally omits it."""
    ensemble = serve()
    ensemble.write(ONE + 6, 3)
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 3, 2, completes=False)
    ensemble.start(2)
    ensemble.start(1, epoch=2)
    ensemble.elect(1, 4, 2)
    return ensemble


@pytest.mark.slow
def test_proposal_from_a_logged_diff_is_not_committed(tmp_path):
    outcome = interrupt_diff().validate(tmp_path)
    assert (outcome.has_lost, outcome.probably_lost) == (False, None)


@pytest.mark.slow
def test_zxid_that_a_server_adopts_from_a_trunc_is_no_second_copy(tmp_path):
    """Only server 3 logs a proposal, which epoch 2 rightly omits. Restored, it leads again with that proposal."""
    ensemble = serve()
    ensemble.write(ONE + 6, 3)
    ensemble.look(1, 2, 3)
    ensemble.elect(2, 2, 1)
    ensemble.write(TWO + 1, 2, 1)
    ensemble.look(1, 2)
    ensemble.start(2, is_wiped=True)
    ensemble.elect(3, 3, 2, 1)
    ensemble.snapshot(1)
    changes = ensemble.validate(tmp_path).leader_changes
    assert [each.epoch for each in changes if each.verdicts["P1s"].verdict == "violated"] == [3]


@pytest.mark.slow
def test_quorum_without_logs_may_have_got_a_proposal_from_a_diff(tmp_path):
    ensemble = interrupt_diff()
    ensemble.logs[2].lines.clear()
    ensemble.logs[3].lines.clear()
    outcome = ensemble.validate(tmp_path, {3: range(ONE + 1, ONE + 7)})
    assert (outcome.status, list_holders(outcome)) == (Status.INCONCLUSIVE, [3])
    assert "probably lost" in describe_outcome(outcome)[0]


@pytest.mark.slow
def test_name_of_a_log_file_proves_no_sync(tmp_path):
    """All servers lose power just after they created their files."""
    ensemble = serve()
    ensemble.start(1, 2, 3, zxid=0)
    ensemble.elect(3, 2, 1, 2)
    outcome = ensemble.validate(tmp_path)
    assert (outcome.status, outcome.incident.replaced) == (Status.INCONCLUSIVE, ())
    assert outcome.probably_lost.zxid == ONE + 1


def test_older_disk_of_one_server_is_a_warning(tmp_path):
    ensemble = serve()
    ensemble.look(1, 2, 3)
    ensemble.start(1, zxid=ONE + 2)
    ensemble.elect(3, 2, 1, 2)
    outcome = ensemble.validate(tmp_path)
    assert outcome.status is Status.HEALTHY
    assert [(disk.server, disk.had, disk.has) for disk in outcome.incident.replaced] == [
        (1, ONE + 5, ONE + 2)
    ]


@pytest.mark.slow
def test_supporter_with_part_of_the_initial_history_breaks_its_promise(tmp_path):
    ensemble = serve()
    ensemble.look(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.logs[1].say("QuorumPeerMain", "Starting quorum peer, myid=1")
    load(ensemble.logs[1], ONE + 4)
    ensemble.state[1] = 2, ONE + 4
    ensemble.look(1)
    outcome = ensemble.validate(tmp_path)
    assert (outcome.violates("AckDurability"), outcome.incident.replaced) == (True, ())


@pytest.mark.slow
@pytest.mark.parametrize("times", [1, 2])
def test_restore_that_reuses_an_epoch_number_loses_that_epoch(times, tmp_path):
    outcome = restore_repeatedly(times).validate(tmp_path)
    losses = (outcome.incident.loss, *outcome.incident.further_losses)
    assert [(loss.after, loss.until, loss.is_probable) for loss in losses] == [
        (ONE + 5, TWO + 7, False)
    ] * times


@pytest.mark.slow
def test_wiped_followers_show_a_loss_that_the_cut_log_of_their_leader_lacks(tmp_path):
    ensemble = serve()
    ensemble.start(1, 2, 3, is_wiped=True)
    cut, ensemble.logs[3] = ensemble.logs[3], ServerLog(3)
    ensemble.elect(3, 1, 1, 2)
    ensemble.write(ONE + 9, 3, 1, 2)
    ensemble.logs[3] = cut
    ensemble.look(1, 2)
    ensemble.elect(2, 2, 1)
    outcome = ensemble.validate(tmp_path)
    assert (outcome.status, outcome.incident.loss.is_probable) == (Status.DATA_LOSS, True)


@pytest.mark.slow
@pytest.mark.parametrize("is_added_later", [False, True])
def test_wiped_followers_were_a_quorum_if_the_list_has_grown_since(is_added_later, tmp_path):
    ensemble = serve()
    ensemble.start(1, 2, 3, is_wiped=True)
    ensemble.elect(3, 1, 1, 2)
    del ensemble.logs[3]
    for sid in (4, 5):
        log = ensemble.logs[sid] = ServerLog(sid)
        log.second += ensemble.logs[1].second + 60 if is_added_later else 0
        log.start(0, 0)
        log.say("ZKDatabase", "Snapshot loaded in 5 ms, highest zxid is 0x0, digest is 1")
    assert bool(ensemble.validate(tmp_path, voters=range(1, 6)).incident.loss) == is_added_later


@pytest.mark.slow
@pytest.mark.parametrize("step", [0, -3600])
def test_wiped_follower_and_a_clock_step_reuse_no_epoch(step, tmp_path):
    ensemble = serve()
    ensemble.snapshot(3)
    for log in ensemble.logs.values():
        log.second += step
    ensemble.start(1, is_wiped=True)
    ensemble.look(2, 3)
    ensemble.elect(3, 2, 1, 2)
    assert ensemble.validate(tmp_path).status is Status.HEALTHY


@pytest.mark.slow
@pytest.mark.parametrize(
    ("is_simultaneous", "status"), [(False, Status.DATA_LOSS), (True, Status.INCONCLUSIVE)]
)
def test_wiped_follower_probably_had_the_tail_if_it_outlasted_the_other(is_simultaneous, status, tmp_path):
    ensemble = serve()
    for sids in [(1, 2)] if is_simultaneous else [(1,), (2,)]:
        ensemble.disconnect(3, *sids)
    ensemble.write(ONE + 9, 3)
    ensemble.look(3)
    ensemble.start(1)
    ensemble.start(2, is_wiped=True)
    ensemble.elect(1, 2, 2)
    ensemble.start(3)
    ensemble.logs[3].follow()
    assert ensemble.validate(tmp_path).status is status


def test_absent_quorum_of_an_earlier_list_may_have_more(tmp_path):
    ensemble = serve()
    ensemble.start(1)
    ensemble.elect(1, 2)
    problems = ensemble.validate(tmp_path, voters=(1,)).problems
    assert [each.servers for each in problems if each.kind is ProblemKind.WEAK_QUORUM] == [(2, 3)]


@pytest.mark.slow
def test_restart_of_all_servers_is_no_independent_evidence(tmp_path):
    """The same logs and disks would follow from a restore of all servers."""
    ensemble = serve()
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 2, 3, 1, 2)
    outcome = ensemble.validate(
        tmp_path, dict.fromkeys((1, 2, 3), (*range(ONE + 1, ONE + 6), TWO + 1, TWO + 2))
    )
    assert (outcome.has_lost, get_comparisons(outcome)) == (False, 0)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "removed", "status", "holders"),
    [
        ("grown-lagging-first", "s2/zookeeper.log", Status.DATA_LOSS, [2, 3]),
        ("grown-lagging-first", "s3/", Status.DATA_LOSS, [2]),
        ("grown-lagging-first", "s1/zookeeper.log", Status.DATA_LOSS, [2, 3]),
        ("grown-one-at-a-time", "s2/zookeeper.log", Status.INCONCLUSIVE, [2, 3]),
        ("deleted-logs", "s3/", Status.DATA_LOSS, []),
    ],
)
def test_missing_evidence_does_not_make_a_loss_healthy(name, removed, status, holders, tmp_path):
    with tarfile.open(OPERATORS / f"{name}.tar.gz") as archive:
        members = [each for each in archive if each.isfile() and removed not in each.name]
        archive.extractall(tmp_path, members)
    outcome = validate(tmp_path)
    assert (outcome.status, list_holders(outcome)) == (status, holders)


@pytest.mark.slow
@pytest.mark.parametrize(("role", "is_lost"), [("OBSERVING", True), ("FOLLOWING", False)])
def test_observer_has_only_commits(role, is_lost, tmp_path):
    ensemble = serve()
    log = ensemble.logs[4] = ServerLog(4, second=10)
    log.start()
    log.say("QuorumPeer", role)
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    log.say("QuorumPeerMain", "Starting quorum peer, myid=4")
    load(log, ONE + 9)
    assert ensemble.validate(tmp_path, voters=(1, 2, 3)).has_lost == is_lost


@pytest.mark.parametrize("leader", [1, 2])
def test_standalone_server_commits_by_itself(leader, tmp_path):
    ensemble = serve()
    log = ensemble.logs[1]
    ensemble.step()
    log.say("QuorumPeerConfig", "Reading configuration from: zoo.cfg")
    log.say("ZooKeeperServerMain", "Starting server")
    load(log, ONE + 5)
    ensemble.step()
    log.say("QuorumPeerMain", "Starting quorum peer, myid=1")
    load(log, ONE + 9)
    ensemble.state[1] = 1, ONE + 9
    ensemble.look(1, 2, 3)
    ensemble.elect(leader, 2, *({1, 2, 3} - {leader}))
    loss = ensemble.validate(tmp_path).incident.loss
    assert (loss and (loss.after, loss.until, loss.standalone)) == (
        None if leader == 1 else (ONE + 5, ONE + 9, 1)
    )


@pytest.mark.slow
@pytest.mark.usefixtures("without_blind_spots")
def test_clock_that_is_set_back_does_not_reorder_the_epochs(tmp_path):
    """After the step, each leader's epoch has the time of its last line before it."""
    ensemble = serve()
    ensemble.look(1, 2)
    ensemble.elect(2, 2, 1)
    ensemble.write(TWO + 3, 2, 1)
    for log in ensemble.logs.values():
        log.second -= 3600
    ensemble.start(3, is_wiped=True)
    ensemble.start(1, 2)
    ensemble.elect(2, 3, 1, 3)
    ensemble.start(1, is_wiped=True)
    ensemble.look(2, 3)
    ensemble.elect(3, 4, 1, 2)
    assert ensemble.validate(tmp_path).status is Status.HEALTHY


@pytest.mark.slow
@pytest.mark.parametrize("all_restart", [False, True])
def test_earlier_failover_does_not_vouch_for_a_restart_of_all_servers(all_restart, tmp_path):
    ensemble = serve()
    ensemble.look(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 2, 3, 1, 2)
    (ensemble.start if all_restart else ensemble.look)(1, 2, 3)
    ensemble.elect(3, 3, 1, 2)
    zxids = (*range(ONE + 1, ONE + 6), TWO + 1, TWO + 2)
    assert ensemble.validate(tmp_path, dict.fromkeys((1, 2, 3), zxids)).holds("P1s") != all_restart
