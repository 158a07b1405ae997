"""A server's error in a text without a known message is an excerpt. The texts are synthetic."""

import pytest

from zabcheck import UsageError, validate

PACKAGE = "org.apache.zookeeper.server"
# The exception, a frame, and the expected activity and next step.
TRACES = {
    "start": (
        "java.io.IOException: CRC check failed",
        "quorum.QuorumPeer.loadDataBase",
        "start",
        "BACK_UP_BEFORE_REPAIR",
    ),
    "follower": ("java.io.EOFException: null", "quorum.Follower.followLeader", "leave", "READ_LEADER_LOG"),
    "observer": ("java.io.EOFException", "quorum.Observer.observeLeader", "leave", "READ_LEADER_LOG"),
    "leader": ("java.io.EOFException", "quorum.LearnerHandler.run", "learner", "READ_PEER_LOGS"),
    "listener": (
        "java.net.BindException: Address already in use",
        "quorum.QuorumCnxManager$Listener.run",
        "listen",
        "FIX_LISTEN_ADDRESS",
    ),
    "no quorum": (
        "java.lang.InterruptedException: Timeout while waiting for epoch from quorum",
        "quorum.Leader.lead",
        "join",
        "CHECK_QUORUM_PORT",
    ),
    "election port": (
        "java.net.ConnectException: Connection refused",
        "quorum.QuorumCnxManager.connectOne",
        "reach",
        "START_PEER",
    ),
    "election connection": (
        "java.io.EOFException",
        "quorum.QuorumCnxManager$RecvWorker.run",
        "channel",
        "READ_PEER_LOGS",
    ),
    "elsewhere": (
        "java.io.IOException: No space left on device",
        "PurgeTxnLog.purge",
        "write",
        "FREE_DISK_SPACE",
    ),
}


def format_trace(exception, frame):
    return f"{exception}\n\tat java.io.Stream.read(Stream.java:1)\n\tat {frame}(Source.java:2)\n"


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["", "> ", "zk-1  | ", "Mar 01 04:00:00 host java[12]: "])
@pytest.mark.parametrize("name", TRACES)
def test_frames_show_what_failed(name, prefix, tmp_path):
    exception, frame, activity, advice = TRACES[name]
    lines = ["It fails with:", "", *format_trace(exception, f"{PACKAGE}.{frame}").splitlines()]
    (tmp_path / "paste.txt").write_text("".join(f"{prefix}{line}\r\n" for line in lines))
    (disruption,) = validate(tmp_path / "paste.txt").disruptions
    assert (disruption.errors[0].about, disruption.advice.kind.name) == (activity, advice)
    assert disruption.errors[0].at.endswith("paste.txt:3")


def test_error_that_only_a_server_throws_needs_no_frame(tmp_path):
    (tmp_path / "paste.txt").write_text("It says java.lang.RuntimeException: My id 4 not in the peer list")
    assert validate(tmp_path / "paste.txt").advice.kind.name == "ADD_TO_PEER_LIST"


def test_innermost_cause_is_quoted(tmp_path):
    outer = format_trace("java.lang.RuntimeException: failed", f"{PACKAGE}.ZooKeeperServerMain.runFromConfig")
    inner = format_trace("Caused by: java.net.BindException: Address already in use", "java.net.Net.bind")
    (tmp_path / "paste.txt").write_text(f"{outer}\t... 4 more\n{inner}", encoding="utf-8-sig")
    outcome = validate(tmp_path / "paste.txt")
    assert (outcome.status, outcome.disruptions[0].errors[0].reason) == ("outage", "Address already in use")


@pytest.mark.parametrize(
    "line",
    [
        "2026-03-01 04:00:00,000 ERROR {logger}: {message}",
        "[2026-03-01 04:00:00,000] ERROR {message} ({logger})",
        "2026-03-01 04:00:00,000 ERROR {message} ({logger}) [main]",
        "2026-03-01T04:00:00,000+0000 [main] ERROR {logger} - {message}",
        "zk-1 | 2026-03-01 04:00:00 ERROR DataTree [main] - {message}",
        "2026-03-01 04:00:00 DataTree [ERROR] {message}",
    ],
)
def test_unknown_error_is_quoted_in_any_layout(line, tmp_path):
    text = line.format(logger=f"{PACKAGE}.DataTree", message="Missing node for stat /a")
    (tmp_path / "paste.txt").write_text(f"We see an ERROR in DataTree:\n{text}\nWhat does it mean?\n")
    (error,) = validate(tmp_path / "paste.txt").disruptions[0].errors
    assert (error.reason, error.first) == ("Missing node for stat /a", "2026-03-01 04:00:00")


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("Error: Could not find or load main class org.example.Main", "CHECK_CLASS_PATH"),
        ("Unrecognized VM option 'UseConcMarkSweepGC'", "CHECK_JVM"),
        ("Could not reserve enough space for object heap", "CHECK_JVM"),
        ("Exception thrown by the agent : java.rmi.server.ExportException: Port already in use: 9", "FREE_PORTS"),
    ],
)  # fmt: skip
def test_jvm_that_fails_to_start_a_server(line, advice, tmp_path):
    (tmp_path / "paste.txt").write_text(f"Using config: /conf/zoo.cfg\n{line}\n")
    (disruption,) = validate(tmp_path / "paste.txt").disruptions
    assert (disruption.errors[0].reason in line, disruption.advice.kind.name) == (True, advice)


@pytest.mark.parametrize(
    "text",
    [
        format_trace(
            "java.net.ConnectException: Connection refused", "org.apache.zookeeper.ClientCnxn$SendThread.run"
        ),
        format_trace(
            '"main" #1 prio=5 waiting on condition', f"{PACKAGE}.quorum.QuorumPeerMain.runFromConfig"
        ),
        "Unrecognized VM option 'UseConcMarkSweepGC'\n",
        f"The class {PACKAGE}.DataTree has the znodes.\n",
        "2026-03-01 04:00:00,000 WARN org.apache.zookeeper.ClientCnxn: Session 0x0 for server null\n",
    ],
    ids=["client", "thread dump", "another program", "prose", "client's log"],
)
def test_other_traces_are_no_log(text, tmp_path):
    (tmp_path / "paste.txt").write_text(text)
    with pytest.raises(UsageError, match="no ZooKeeper logs"):
        validate(tmp_path / "paste.txt")
