"""A stalled reconfiguration is an outage with its cause, and its advice restarts no server that must keep running."""

import re
import tarfile
from pathlib import Path

import pytest

from tests.traces.diagnosis.test_advice import run_validate
from tests.traces.restart.test_search import check, list_doubts

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_blind_spots")]

BUGS = Path(__file__).parents[2] / "data/bugs"
DISKS, CONFIGS = "s*/data/version-2/*", "s*/zoo.cfg*"
LOGS = "s*/zookeeper.log"
BUG_BY_KIND = {
    "election": "reconfig-stalls-election",
    "joiner ahead": "reconfig-joiner-ahead",
    "promotion": "reconfig-stalls-promotion",
}


def unpack(name, folder, *changes):
    """Unpack a recording. Each change is a pattern of files to delete, or a function of the directory."""
    with tarfile.open(BUGS / f"{name}.tar.gz") as archive:
        for member in archive:
            path = folder / member.name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(archive.extractfile(member).read())
    root = folder / "recording"
    for change in changes:
        if callable(change):
            change(root)
            continue
        files = [path for path in root.glob(change) if path.is_file()]
        assert files, change
        for path in files:
            path.unlink()
            if not any(path.parent.iterdir()):  # an empty version-2 is a wiped disk
                path.parent.rmdir()
    return root


def edit_logs(pattern, replacement, servers="*"):
    def edit(root):
        logs = {path: path.read_text() for path in root.glob(f"s{servers}/zookeeper.log")}
        assert any(re.search(pattern, text) for text in logs.values()), pattern
        for path, text in logs.items():
            path.write_text(re.sub(pattern, replacement, text))

    return edit


def write(text, *names):
    def change(root):
        for name in names:
            (root / name).write_text(text)

    return change


def stop(*servers):
    refusal = "nc: connect to localhost port 2181 (tcp) failed: Connection refused\n"
    return write(refusal, *(f"s{sid}/srvr.txt" for sid in servers))


def probe_without_zxids(root):
    """Probe the stalled promotion with mntr."""
    stop(1)(root)
    for sid, mode in ((2, "follower"), (3, "leader"), (4, "observer")):
        write(f"zk_version\t3.8.0-abc\nzk_server_state\t{mode}\nzk_znode_count\t5\n", f"s{sid}/mntr.txt")(
            root
        )


def make_first_server_a_joiner(root):
    for path in root.glob("s*/zoo.cfg.dynamic.1*"):
        path.write_text(re.sub(r"server.1=.*\n", "", path.read_text()))


def fail_to_resolve(port):
    pattern = rf"(election address \S+:{port}\n)java.net.ConnectException: Connection refused"
    return edit_logs(pattern, r"\1java.net.UnknownHostException: zk.example")


JOINER_AHEAD = edit_logs(r"(n.leader:-\d+, .*n.zxid:)0x100000002", r"\g<1>0x100000003")
NEXT_ROUND = edit_logs(
    r"\Z",
    "2026-12-31T10:28:10,000 INFO [WorkerReceiver[myid=3]] Notification: my state:LOOKING; n.sid:2, n.state:LOOKING, "
    "n.leader:2, n.round:0x3, n.peerEpoch:0x1, n.zxid:0x100000002\n",
)
NO_FAILURE = edit_logs(
    r"(?s)\n[^\n]*(Connection broken for id 1|Unexpected exception in LearnerHandler).*", "\n"
)
UNRESOLVED = edit_logs("ConnectException: Connection refused", "UnknownHostException: zk.example")
ROTATED = edit_logs(r"(?s)\A.*?(?=2026-12-31 10:29:02)", "", 3)
# Releases before 3.7 lack this line.
UNNAMED_LEARNER = edit_logs(r".*closing socket to learner.*\n", "", 3)
UNLOGGED_LEARNERS = edit_logs(r".*Follower sid: 4.*\n", "")
WARNINGS_ONLY = edit_logs(r"(?m)^\S+( \S+)? INFO .*\n", "")
NOT_SERVING = write(
    "This ZooKeeper instance is not currently serving requests\n", "s1/srvr.txt", "s2/srvr.txt", "s4/srvr.txt"
)
JOINER_EXITS = edit_logs(
    r"\Z",
    "2026-12-31T10:28:15,000 INFO [main] Reading configuration from: zoo.cfg\n"
    "2026-12-31T10:28:15,100 INFO [main] Starting quorum peer, myid=4\n"
    "2026-12-31T10:28:15,500 ERROR [main] Unexpected exception, exiting abnormally\n"
    "java.lang.RuntimeException: My id 4 not in the peer list\n"
    "2026-12-31T10:28:15,600 ERROR [main] Exiting JVM with code 1\n",
    4,
)
# ZOOKEEPER-4409, as 3.8.0 logs it when its leader dies.
LOG_THREAD_DIES = edit_logs(
    r"(\S+) INFO \[SyncThread:2\] SyncRequestProcessor exited!",
    r"\1 ERROR [SyncThread:2] Severe unrecoverable error, from thread : SyncThread:2\n"
    "java.lang.NullPointerException\n"
    "\tat org.apache.zookeeper.server.quorum.SendAckRequestProcessor.flush(SendAckRequestProcessor.java:67)",
    2,
)
LATER_EPOCH = write(
    "2", *(f"s{sid}/data/version-2/{name}Epoch" for sid in "234" for name in ("current", "accepted"))
)
E, J, S, P, M = "stalled-election", "joiner-ahead", "sole-voter", "stalled-promotion", "missed-promotion-ack"

# The recording, its changes, the kind of stall, the action, and the servers that the action starts.
CASES = {
    "election": ("stalled-election", (), "election", "start_peer", 1),
    "election, logs": ("stalled-election", (DISKS, CONFIGS), "election", "start_peer", 1),
    "election, one voter": ("stalled-election", ("s[134]/**/*",), "election", "start_peer", 1),
    "ahead": ("joiner-ahead", (), "joiner ahead", "start_peer", 3),
    "ahead, logs": ("joiner-ahead", (DISKS, CONFIGS), "joiner ahead", "start_peer", 3),
    "ahead, no joiner": ("joiner-ahead", ("s[34]/**/*",), "joiner ahead", "start_peer", 3),
    "ahead, new round": (
        "stalled-election",
        ("s[124]/**/*", JOINER_AHEAD, NEXT_ROUND),
        "joiner ahead",
        "start_peer",
        1,
    ),
    "sole": ("sole-voter", (), "election", "restart_sole_voter", 1),
    "sole, joiner outlives its log thread": (S, (LOG_THREAD_DIES,), "election", "restart_sole_voter", 1),
    "sole, logs": ("sole-voter", (DISKS, CONFIGS), "election", "avoid_restarts", None),
    "sole, no joiner's disk": ("sole-voter", ("s2/data/version-2/*",), "election", "avoid_restarts", None),
    "sole, no joiner's log": ("sole-voter", ("s2/zookeeper.log",), "election", "avoid_restarts", None),
    "sole, no voter's disk": ("sole-voter", ("s1/data/version-2/*",), "election", "avoid_restarts", None),
    "sole, ahead": ("sole-voter", (JOINER_AHEAD,), "joiner ahead", "avoid_restarts", None),
    "sole, joiner stopped": ("sole-voter", (stop(2),), None, "avoid_restarts", None),
    "promotion": ("stalled-promotion", (), "promotion", "start_peer", 1),
    "promotion, no disks": ("stalled-promotion", (DISKS,), "promotion", "start_peer", 1),
    "promotion, no configs": ("stalled-promotion", (CONFIGS,), "promotion", "start_peer", 1),
    "promotion, leader": ("stalled-promotion", ("s[124]/**/*",), "promotion", "start_peer", 1),
    "promotion, rotated": (P, (ROTATED,), "promotion", "start_peer", 1),
    "promotion, mntr": (P, (LOGS, probe_without_zxids), "promotion", "start_peer", 1),
    "promotion, only its record": (P, ("s[14]/**/*", CONFIGS), "promotion", "start_peer", 1),
    "promotion, its record and mntr": (
        P,
        ("s[14]/data/version-2/*", CONFIGS, LOGS, probe_without_zxids),
        "promotion",
        "start_peer",
        1,
    ),
    "promotion, lost joiner": (P, (DISKS, make_first_server_a_joiner), "promotion", "avoid_restarts", None),
    "ahead, no configs": (J, (CONFIGS,), "joiner ahead", "start_peer", 3),
    "ahead, unresolved": (
        J,
        (fail_to_resolve(32208), WARNINGS_ONLY, stop(3), NOT_SERVING),
        None,
        "start_peer",
        3,
    ),
    "ahead, unresolved, only the joiner": (
        J,
        (fail_to_resolve(32208), "s[123]/**/*"),
        None,
        "start_peer",
        (1, 2, 3),
    ),
    "ahead, unresolved, the leader seems to serve": (J, (UNRESOLVED, "s1/**/*"), None, "start_peer", 3),
    "election, unresolved": (E, (fail_to_resolve(32002), stop(4)), None, "start_peer", 1),
    "election, only its record": (E, ("s[14]/**/*", CONFIGS, stop(1, 4)), None, "start_peer", 1),
    "election, joiner exited": (E, (JOINER_EXITS,), None, "start_peer", 1),
    "election, only the exited joiner": (E, (JOINER_EXITS, "s[123]/**/*"), None, "start_peer", (1, 2, 3)),
    "sole, only its record": (S, ("s2/**/*", CONFIGS, stop(2)), None, "avoid_restarts", None),
}


@pytest.mark.parametrize(("name", "changes", "kind", "action", "started"), CASES.values(), ids=CASES)
def test_stall_is_an_outage_with_safe_advice(name, changes, kind, action, started, tmp_path, capsys):
    code, text, report = run_validate(unpack(name, tmp_path, *changes), capsys)
    stall, advice = report["incident"]["stall"], report["action"]
    assert (code, stall and stall["kind"], advice["kind"]) == (4, kind, action)
    assert not kind or f"Likely bug: {BUG_BY_KIND[kind]} (" in text
    targets = advice["peers"] if action == "start_peer" else [advice["server"]]
    assert (targets, advice["requires"]) == ([*started] if isinstance(started, tuple) else [started], None)
    assert not advice["start_order"]


@pytest.mark.parametrize(
    ("name", "status"), [("reference-joiner-ahead", "outage"), ("missed-newleader-ack", "healthy")]
)
def test_a_stall_is_an_outage_only_while_it_lasts(name, status, capsys):
    assert run_validate(BUGS / f"{name}.tar.gz", capsys)[2]["status"] == status


def test_unnamed_learner_leaves_a_promotion_undecided(tmp_path, capsys):
    code, text, _ = run_validate(unpack(P, tmp_path, ROTATED, UNNAMED_LEARNER), capsys)
    assert code == 3
    assert "the leader lost a learner that its log does not name" in " ".join(text.split())


@pytest.mark.parametrize(
    ("name", "changes"),
    [
        pytest.param(M, (), id="missed ACK"),
        pytest.param(M, (CONFIGS,), id="missed ACK, no configs"),
        pytest.param(M, ("s[124]/**/*",), id="missed ACK, only the leader"),
        pytest.param(P, (LOGS, DISKS, probe_without_zxids), id="no epoch"),
        pytest.param(P, (NO_FAILURE,), id="paused voter"),
        pytest.param(P, (ROTATED, "s4/zookeeper.log"), id="no log of its role"),
        pytest.param(M, (stop(4), UNLOGGED_LEARNERS), id="stopped observer"),
    ],
)
def test_promotion_is_undecided_while_the_server_observes(name, changes, tmp_path, capsys):
    code, _, report = run_validate(unpack(name, tmp_path, *changes), capsys)
    assert (code, report["incident"]["stall"]) == (3, None)
    assert report["incident"]["unaccounted"] == [{"server": 4, "reason": "still observing"}]


@pytest.mark.parametrize(
    ("changes", "doubt"),
    [
        pytest.param((), "pending reconfiguration", id="file"),
        pytest.param(("s*/*.next",), "pending reconfiguration", id="record"),
        pytest.param((LATER_EPOCH,), "differing server lists", id="earlier epoch"),
    ],
)
def test_restart_check_names_a_pending_reconfiguration(changes, doubt, tmp_path):
    assert list_doubts(check(unpack(P, tmp_path, *changes)))[0] == (doubt, ())


@pytest.mark.parametrize(
    ("name", "changes"),
    [
        pytest.param("completed-election", (), id="election"),
        pytest.param("completed-promotion", (), id="promotion"),
        pytest.param("completed-promotion", (CONFIGS,), id="promotion without configs"),
        pytest.param("completed-promotion", ("s4/**/*",), id="promotion in the leader's log"),
        pytest.param("completed-promotion", ("s4/*.log", UNLOGGED_LEARNERS), id="promotion on its disk"),
        pytest.param("completed-promotion", (DISKS, UNLOGGED_LEARNERS), id="promotion in its log"),
        pytest.param(P, (LOGS, LATER_EPOCH, probe_without_zxids), id="promotion of an earlier epoch"),
    ],
)
def test_reconfiguration_that_can_complete_is_no_stall(name, changes, tmp_path, capsys):
    code, text, report = run_validate(unpack(name, tmp_path, *changes), capsys)
    assert (code, report["incident"]["stall"]) == (0, None)
    assert "reconfig-" not in text.replace(str(tmp_path), "")
