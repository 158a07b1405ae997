"""The votes that show that an omitted proposal was not committed, and those that only seem to."""

import pytest

from tests.traces.scripted_logs import ONE, TWO, serve
from zabcheck import validate
from zabcheck.reports.text.guarantees import describe_change

pytestmark = pytest.mark.slow

KEPT = (*range(ONE + 1, ONE + 6), TWO + 1)


def fail_over(ensemble, tmp_path, *, returns=True):
    """The leader, which alone is known to have a sixth proposal, is replaced by server 1. Return that change."""
    *others, old = ensemble.logs
    ensemble.write(ONE + 6, old)
    ensemble.elect(1, 2, *others[1:])
    ensemble.write(TWO + 1, *others)
    if returns:
        ensemble.start(old)
    disks = dict.fromkeys(others, KEPT) | {old: range(ONE + 1, ONE + 7)}
    (change,) = ensemble.validate(tmp_path, disks).leader_changes
    assert change.omits_proposal
    return change


def holds(change):
    return change.verdicts["P1s"].verdict == "holds"


def rejoin(ensemble, sid, sync, *steps):
    """Synchronize a server to the fifth transaction, with the leader of epoch 1."""
    log = ensemble.logs[sid]
    log.say("QuorumPeer", "FOLLOWING")
    log.say("Learner", f"{sync} {ONE + 5:#x}")
    for step in steps:
        if step == "broadcast":
            log.say("QuorumPeer", "Peer state changed: following - broadcast")
        else:
            log.say("Learner", f"Learner received {step} message")
    ensemble.state[sid] = 1, ONE + 5


@pytest.mark.parametrize("returns", [True, False])
@pytest.mark.parametrize(
    ("size", "witnesses", "is_shown"),
    [(3, (1, 2), True), (3, (1,), False), (5, (1, 2, 3), True), (5, (1, 2), False)],
)
def test_every_quorum_needs_a_server_that_voted_without_a_restart(
    size, witnesses, is_shown, returns, tmp_path
):
    ensemble = serve(size)
    ensemble.look(*witnesses)
    ensemble.start(*(sid for sid in range(1, size) if sid not in witnesses))
    change = fail_over(ensemble, tmp_path, returns=returns)
    assert holds(change) == is_shown
    assert is_shown or describe_change(change, "P1s").startswith("no log shows whether a proposal")


def test_a_vote_for_another_server_is_no_bound(tmp_path):
    """Server 2 first supports the old leader, whose vote has the proposal."""
    ensemble = serve()
    ensemble.look(1, 2)
    ensemble.logs[2].vote(3, 3, 2, zxid=ONE + 6, epoch=1)
    assert holds(fail_over(ensemble, tmp_path))


def test_the_leaders_vote_is_no_bound_if_a_follower_had_more(tmp_path):
    """The other followers have restarted, and may have had the proposal too."""
    ensemble = serve(5)
    ensemble.look(5)
    ensemble.write(ONE + 6, 4)
    ensemble.look(4)
    ensemble.start(1, 2, 3)
    ensemble.elect(1, 2, 2, 3)
    ensemble.write(TWO + 1, 1, 2, 3)
    disks = dict.fromkeys((1, 2, 3), KEPT) | {4: range(ONE + 1, ONE + 7), 5: KEPT[:-1]}
    (change,) = ensemble.validate(tmp_path, disks).leader_changes
    assert not holds(change)


def test_a_vote_before_a_trunc_still_counts(tmp_path):
    """Server 2 logs the proposal in a synchronization that fails, and the next one removes it."""
    ensemble = serve()
    ensemble.look(1, 2)
    rejoin(ensemble, 2, "Getting a diff from the leader", "NEWLEADER")
    ensemble.state[2] = 1, ONE + 6
    ensemble.look(2)
    rejoin(ensemble, 2, "Truncating log to get in sync with the leader", "NEWLEADER")
    ensemble.look(2)
    assert not holds(fail_over(ensemble, tmp_path))


@pytest.mark.parametrize("is_restarted", [False, True])
def test_a_server_that_restarts_within_a_synchronization_may_have_acknowledged_more(is_restarted, tmp_path):
    ensemble = serve()
    ensemble.look(1, 2)
    rejoin(ensemble, 2, "Getting a diff from the leader", "NEWLEADER")
    (ensemble.start if is_restarted else ensemble.look)(2)
    assert holds(fail_over(ensemble, tmp_path)) != is_restarted


@pytest.mark.parametrize("is_complete", [False, True])
@pytest.mark.parametrize("disk", [{}, {"zxid": ONE + 3}, {"is_wiped": True}], ids=["kept", "older", "wiped"])
def test_only_a_complete_synchronization_restores_what_a_restart_may_have_lost(disk, is_complete, tmp_path):
    ensemble = serve()
    ensemble.start(2, **disk)
    rejoin(
        ensemble, 2, "Getting a snapshot from leader", "NEWLEADER", "UPTODATE", *["broadcast"] * is_complete
    )
    ensemble.look(1, 2)
    # Beside an omitted proposal, a wiped disk of the same epoch is a sign of a loss by itself.
    assert holds(fail_over(ensemble, tmp_path)) == (is_complete and "is_wiped" not in disk)


def test_a_log_that_begins_after_the_synchronization_is_no_witness(tmp_path):
    ensemble = serve()
    ensemble.logs[2].lines.clear()
    ensemble.logs[2].say("Follower", "Exception when following the leader", "java.io.EOFException")
    ensemble.look(1, 2)
    assert not holds(fail_over(ensemble, tmp_path))


@pytest.mark.parametrize(
    ("settings", "size", "witnesses", "is_shown"),
    [
        ("oraclePath=/oracle", 2, (1,), False),
        ("group.1=1:2:3:4:5\nweight.3=0\nweight.4=0", 5, (1, 2), True),
        ("group.1=1:2:3:4:5\nweight.3=0\nweight.4=0", 5, (1, 3, 4), False),
    ],
    ids=["oracle", "weights", "zero weights"],
)
def test_the_witnesses_must_meet_the_configured_quorums(settings, size, witnesses, is_shown, tmp_path):
    ensemble = serve(size)
    ensemble.settings = f"{settings}\n"
    ensemble.look(*witnesses)
    ensemble.start(*(sid for sid in range(1, size) if sid not in witnesses))
    assert holds(fail_over(ensemble, tmp_path)) == is_shown


@pytest.mark.parametrize(("last", "missing"), [(5, ()), (2, (1,))])
def test_a_disk_of_the_new_epoch_must_have_its_initial_history(last, missing, tmp_path):
    """After its log ends, server 1 may have been wiped, and have reached the same epoch again."""
    ensemble = serve()
    ensemble.look(1, 2, 3)
    ensemble.elect(1, 2, 2, 3)
    ensemble.validate(tmp_path, {1: range(ONE + 1, ONE + last + 1), 2: KEPT[:-1], 3: KEPT[:-1]})
    for name in ("currentEpoch", "acceptedEpoch"):
        (tmp_path / "r/s1/version-2" / name).write_text("2")
    (change,) = validate(tmp_path / "r").leader_changes
    assert (holds(change), change.verdicts["P1s"].missing.transaction_logs) == (not missing, missing)


@pytest.mark.parametrize(("restarted", "is_shown"), [((1,), True), ((1, 2), False)])
def test_the_quorums_may_have_changed_if_every_witness_restarted(restarted, is_shown, tmp_path):
    """With other weights, the old leader may have been a quorum by itself."""
    ensemble = serve()
    ensemble.look(1, 2)
    ensemble.start(*restarted)
    assert holds(fail_over(ensemble, tmp_path)) == is_shown


@pytest.mark.parametrize("has_rejoined", [False, True])
def test_a_run_that_only_the_leaders_log_shows_voids_the_earlier_vote(has_rejoined, tmp_path):
    ensemble = serve()
    ensemble.look(1, 2)
    if has_rejoined:
        ensemble.logs[3].send_diff(1, ONE + 5)
    ensemble.start(1)
    assert holds(fail_over(ensemble, tmp_path)) != has_rejoined


def test_the_writes_of_a_standalone_server_are_lost_with_its_disk(tmp_path):
    ensemble = serve()
    ensemble.look(1, 2, 3)
    log = ensemble.logs[3]
    log.say("QuorumPeerConfig", "Reading configuration from: zoo.cfg")
    log.say("ZooKeeperServerMain", "Starting server")
    log.say("ZKDatabase", f"Snapshot loaded in 5 ms, highest zxid is {ONE + 5:#x}, digest is 1")
    log.say("FileTxnLog", f"Creating new log file: log.{ONE + 6:x}")
    ensemble.start(3, is_wiped=True)
    ensemble.elect(1, 2, 2, 3)
    ensemble.write(TWO + 1, 1, 2, 3)
    outcome = ensemble.validate(tmp_path, dict.fromkeys((1, 2, 3), KEPT))
    assert (outcome.status, outcome.incident.loss.standalone) == ("data loss", 3)
    assert not holds(outcome.leader_changes[0])


@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_disk_without_the_new_epochs_writes_may_have_been_replaced_under_its_server(is_replaced, tmp_path):
    ensemble = serve()
    ensemble.look(1, 2, 3)
    ensemble.elect(1, 2, 2, 3)
    ensemble.write(TWO + 1, 1, 2, 3)
    ensemble.validate(tmp_path, {1: KEPT[:-1] if is_replaced else KEPT, 2: KEPT, 3: KEPT})
    for disk in tmp_path.glob("r/s?/version-2"):
        for name in ("acceptedEpoch", "currentEpoch"):
            (disk / name).write_text("2")
    assert holds(validate(tmp_path / "r").leader_changes[0]) != is_replaced
