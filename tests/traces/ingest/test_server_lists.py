"""Static server lists that an operator has edited."""

from __future__ import annotations

import pytest

from tests.traces.outages import ServerLog, save, serving
from zabcheck import validate
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.status import ProblemKind, Status

ALL = (1, 2, 3)
FIRST = 0x100000001


def write(logs, folder, lists):
    """Give each server its own zoo.cfg, with all three servers unless ``lists`` has another list for it."""
    folder = save(logs, folder / "logs")
    (folder / "zoo.cfg").unlink()
    for sid in logs:
        lines = (f"server.{each}=10.0.0.{each}:2888:3888\n" for each in lists.get(sid, ALL))
        (folder / f"s{sid}" / "zoo.cfg").write_text("".join(("standaloneEnabled=false\n", *lines)))
    return folder


def restart(logs, leader, *followers, zxid=0, second=100):
    """Restart these servers with a list of just them, and establish epoch 2."""
    for sid in (leader, *followers):
        logs[sid].second = second
        logs[sid].start(zxid)
        logs[sid].vote(sid, zxid=zxid, epoch=1)
        if followers:
            logs[sid].vote(leader, leader, *followers, zxid=zxid, epoch=1)
    if followers:
        logs[leader].lead(2, *followers)
    else:
        lead_alone(logs[leader], 2)
    for sid in followers:
        logs[sid].follow()
    return logs


def lead_alone(log, epoch):
    log.say("QuorumPeer", "LEADING")
    text = f"starting up and setting last processed zxid: {epoch << 32:#x}"
    log.say("Leader", f"Have quorum of supporters, sids: [[{log.sid}]]; {text}")


def lose_learner(leader, sid, second):
    leader.second = second
    thread = f"LearnerHandler-/10.0.0.{sid}:5"
    leader.say("LearnerHandler", f"******* GOODBYE /10.0.0.{sid}:5 ********", thread=thread)


def has_conflict(outcome):
    return any(problem.kind is ProblemKind.CONFLICTING_SERVER_LISTS for problem in outcome.problems)


def shrink_to_first_server():
    """Server 1 is stopped, which its leader notices, and then starts as the only voter."""
    logs = serving()
    lose_learner(logs[3], 1, 50)
    return restart(logs, 1)


@pytest.mark.usefixtures("without_blind_spots")
def test_removed_servers_are_not_followers(tmp_path):
    outcome = validate(write(restart(serving(), 3), tmp_path, {3: (3,)}))
    incident = outcome.incident
    assert (outcome.status, incident.voters, incident.followers) == (Status.HEALTHY, (3,), ())
    assert any("removed and stopped: 1 and 2" in remark for remark in outcome.remarks)


def test_removed_quorum_may_still_serve(tmp_path):
    outcome = validate(write(shrink_to_first_server(), tmp_path, {1: (1,)}))
    assert outcome.status is Status.INCONCLUSIVE
    assert has_conflict(outcome)


@pytest.mark.parametrize("hours", [0, -5])
def test_refusal_proves_a_stop_only_after_the_end_of_the_log(hours, tmp_path):
    """The other servers refused server 1 before they started. Their clocks may be in another time zone."""
    logs = {sid: ServerLog(sid, 0 if sid == 1 else hours * 3600 + 10) for sid in ALL}
    logs[1].start()
    logs[1].vote(1)
    logs[1].cannot_reach(2, 3, every=10)
    for sid in (2, 3):
        logs[sid].start()
        logs[sid].vote(sid)
        logs[sid].vote(1, 1)
        logs[sid].vote(3, 3, 2)
    logs[3].lead(1, 2)
    logs[2].follow()
    assert has_conflict(validate(write(restart(logs, 1), tmp_path, {1: (1,)})))


@pytest.mark.parametrize(
    ("reason", "is_stopped"),
    [("ConnectException: Connection refused", True), ("SocketTimeoutException: connect timed out", False)],
)
def test_refused_connection_proves_a_stop(reason, is_stopped, tmp_path):
    logs = serving()
    lose_learner(logs[3], 1, 50)
    logs[1].second = 60
    logs[1].start()
    logs[1].vote(1, epoch=1)
    logs[1].cannot_reach(2, 3, why=f"java.net.{reason}")
    outcome = validate(write(restart(logs, 1), tmp_path, {1: (1,)}))
    assert outcome.status is (Status.HEALTHY if is_stopped else Status.INCONCLUSIVE)


def test_leader_that_missed_the_restart_of_a_follower_is_stopped(tmp_path):
    outcome = validate(write(restart(serving(), 1), tmp_path, {1: (1,)}))
    assert (outcome.status, outcome.incident.leader) == (Status.HEALTHY, 1)


def test_answered_probe_overrides_the_logs(tmp_path):
    folder = write(restart(serving(), 1), tmp_path, {1: (1,)})
    (folder / "s3" / "srvr.txt").write_text("Zookeeper version: 3.8.0\nZxid: 0x100000000\nMode: leader\n")
    assert has_conflict(validate(folder))


@pytest.mark.slow
def test_two_groups_that_serve_are_a_split_brain(tmp_path):
    logs = shrink_to_first_server()
    logs[3].second = 200
    logs[3].say("FileTxnLog", "Creating new log file: log.100000001")
    outcome = validate(write(logs, tmp_path, {1: (1,)}))
    assert [leader for leader, _ in outcome.incident.split_brain.groups] == [1, 3]
    assert has_conflict(outcome)


@pytest.mark.slow
def test_quorum_of_an_earlier_list_may_still_serve(tmp_path):
    """All files list five servers, but servers 2 and 3 have not been restarted."""
    logs = {sid: ServerLog(sid) for sid in range(1, 6)}
    for sid in (2, 3):
        logs[sid].start()
        logs[sid].vote(3, 3, 2)
    logs[3].lead(1, 2)
    logs[2].follow()
    outcome = validate(write(restart(logs, 5, 1, 4), tmp_path, dict.fromkeys(logs, tuple(logs))))
    assert outcome.status is Status.INCONCLUSIVE
    assert [each.server for each in outcome.incident.unaccounted] == [2, 3]
    assert outcome.safety == "undecided"


@pytest.mark.slow
def test_removed_server_that_keeps_searching_is_a_conflict(tmp_path):
    logs = restart(serving(), 3, 2)
    logs[1].second = 90
    logs[1].look()
    logs[1].cannot_reach(2, 3, times=30)
    assert has_conflict(validate(write(logs, tmp_path, dict.fromkeys((2, 3), (2, 3)))))


def test_edited_file_does_not_count_until_a_restart(tmp_path):
    outcome = validate(write(serving(), tmp_path, dict.fromkeys((2, 3), (2, 3))))
    assert (outcome.status, outcome.incident.voters) == (Status.HEALTHY, ALL)
    assert any("for the next start: 2 and 3" in remark for remark in outcome.remarks)


@pytest.mark.parametrize("is_following", [False, True])
def test_member_that_has_not_loaded_the_new_list_is_a_conflict_unless_it_follows(is_following, tmp_path):
    logs = restart(serving(), 3, 2)
    logs[2].vote(1, 1)  # only a server that lists server 1 logs its vote
    if not is_following:
        logs[2].look()
    outcome = validate(write(logs, tmp_path, dict.fromkeys((2, 3), (2, 3))))
    assert has_conflict(outcome) != is_following
    assert any("another list, which is unsafe in the next election: 2" in each for each in outcome.remarks)


@pytest.mark.slow
def test_follow_sees_a_removed_server_that_starts_again(tmp_path):
    logs = restart(serving(), 3)
    folder = write(logs, tmp_path, {3: (3,)})
    recording = open_recording([str(folder)])
    logs[1].second = 200
    logs[1].start()
    logs[1].vote(1, epoch=1)
    logs[1].cannot_reach(2, times=30)
    (folder / "s1" / "zookeeper.log").write_text("".join(logs[1].lines))
    live = LiveValidator(recording)
    assert list(live.poll_events())
    assert live.finish().incident.out == (1,)


def test_sole_voter_needs_no_quorum_of_a_list_that_it_has_not_loaded(tmp_path):
    log = ServerLog(1)
    log.start()
    log.vote(1)
    lead_alone(log, 1)
    assert validate(write({1: log}, tmp_path, {})).findings == ()


@pytest.mark.parametrize(
    ("own_line", "is_trusted"),
    [
        ("server.1=10.0.0.1:2888:3888", True),
        ("server.1=0.0.0.0:2888:3888", True),
        ("server.1=10.9.9.9:2888:3888", False),
        ("server.7=10.0.0.7:2888:3888", False),
    ],
)
def test_omitted_commit_is_in_doubt_only_between_unrelated_lists(own_line, is_trusted, tmp_path):
    logs = serving(FIRST)
    lose_learner(logs[3], 1, 50)
    logs[3].say("FileTxnSnapLog", f"Snapshotting: {FIRST + 5:#x} to snapshot.{FIRST + 5:x}")
    restart(logs, 1, zxid=FIRST)
    folder = write(logs, tmp_path, {})
    (folder / "s1" / "zoo.cfg").write_text(f"standaloneEnabled=false\n{own_line}\n")
    outcome = validate(folder)
    (finding,) = (each for each in outcome.findings if each.kind is FindingKind.COMMIT_OMITTED_BY_EPOCH)
    assert has_conflict(outcome)
    assert (finding.doubt_reason != outcome.incident.membership_doubt) == is_trusted


def test_leader_whose_list_is_in_no_file_is_healthy_while_all_follow_it(tmp_path):
    lists = {1: (1, 2, 3, 4), 2: (1, 2, 3, 4), 3: (1, 2, 3, 4, 5)}
    logs = restart(serving(), 3, 2)
    lose_learner(logs[3], 1, 110)
    outcome = validate(write(logs, tmp_path, lists))
    assert not has_conflict(outcome)
    assert any("will restart with the server list 1, 2, 3, 4 and 5" in each for each in outcome.remarks)
