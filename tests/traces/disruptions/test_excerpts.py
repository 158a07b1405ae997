"""A few lines of a log get their decisive error and a next step. The lines are synthetic."""

import re

import pytest

from zabcheck import validate
from zabcheck.reports.text.answer import describe_outcome

FOLLOWING = ("Follower", "Exception when following the leader")
CALLBACK = ("QuorumCnxManager", "Have smaller server identifier, so dropping the connection: (3, 1)", "")
TIMEOUT = ("FastLeaderElection", "Notification time out: 60000", "")
REFUSAL = (
    "QuorumCnxManager",
    "Cannot open channel to 2 at election address zk2/10.0.0.2:3888",
    "java.net.ConnectException: Connection refused",
)
LISTENING = ("QuorumCnxManager", "Exception while listening to address /10.0.0.1:3888")
INVALID_CONFIG = (
    "org.apache.zookeeper.server.quorum.QuorumPeerConfig$ConfigException: Error processing zoo.cfg\n"
    "Caused by: java.lang.IllegalArgumentException: never seen"
)
NO_KDC = "javax.security.auth.login.LoginException: Cannot locate KDC"
GAP = "Committed proposal cached out of order: 0x100000009 is not the next proposal of 0x100000004"
DISCONNECTION = (
    "NIOServerCnxn",
    "Unexpected exception",
    "EndOfStreamException: Unable to read additional data from client, it probably closed the socket",
)
EXPIRY = ("ZooKeeperServer", "Expiring session 0x1000001, timeout of 4000ms exceeded", "")
UNBOUND = "java.io.IOException: Leader failed to initialize any of the following sockets: [a:2888]"
LEARNER_ERROR = ("LearnerHandler", "Unexpected exception in LearnerHandler: ")
NODE_EXISTS = (
    "PrepRequestProcessor",
    "Got user-level KeeperException when processing sessionid:0x1 Error:KeeperErrorCode = NodeExists for /a",
    "",
)
NOTIFICATION = (
    "Notification: my state:LOOKING; n.sid:{}, n.state:{}, n.leader:2, "
    "n.round:0x3, n.peerEpoch:0x2, n.zxid:0x0"
)
FRAMES = (
    "\n\tat java.base/java.util.HashMap.get(HashMap.java:1)"
    "\n\tat org.apache.zookeeper.server.ZooKeeperServer.processConnectRequest(ZooKeeperServer.java:2)"
)
EXCERPTS = {
    "callback": ([CALLBACK, CALLBACK], "hears nothing from server 3", "CHECK_PEERS"),
    "timeouts": ([TIMEOUT, TIMEOUT], "hears nothing from any peer", "CHECK_PEERS"),
    "refusal before the first timeout": ([REFUSAL, TIMEOUT], "Connection refused", "START_PEER"),
    "leader closes": ([(*FOLLOWING, "java.io.EOFException")], "lost the leader: EOF", "READ_LEADER_LOG"),
    "Logback": ([(*FOLLOWING, "java.io.EOFException: null")], "lost the leader: EOF", "READ_LEADER_LOG"),
    "listener without a stack trace": ([(*LISTENING, "")], "cannot listen", "FIX_LISTEN_ADDRESS"),
    "unresolved without a stack trace": (
        [("QuorumCnxManager", "Exception while listening to address zk1/<unresolved>:3888", "")],
        "cannot resolve",
        "FIX_NAME_RESOLUTION",
    ),
    "unknown cause of a known exception": (
        [("QuorumPeerMain", "Invalid config, exiting abnormally", INVALID_CONFIG)],
        "never seen",
        "FIX_CONFIGURATION",
    ),
    "leader stalls": (
        [(*FOLLOWING, "java.net.SocketTimeoutException: Read timed out")],
        "Read timed out",
        "CHECK_PAUSES",
    ),
    "quorum port": (
        [(*FOLLOWING, "java.net.ConnectException: Connection refused")],
        "refused",
        "CHECK_QUORUM_PORT",
    ),
    "leader cannot bind": (
        [("QuorumPeer", "Unexpected exception", UNBOUND)],
        "a:2888",
        "FIX_LISTEN_ADDRESS",
    ),
    "client TLS": (
        [
            ("NettyServerCnxnFactory", "Unsuccessful handshake with session 0x0", ""),
            (
                "NettyServerCnxnFactory",
                "Exception caught",
                "javax.net.ssl.SSLException: Received fatal alert: unknown_ca",
            ),
        ],
        "unknown_ca",
        "CHECK_CLIENT_TLS",
    ),
    "open files": (
        [("NIOServerCnxn", "Close of session 0x0", "java.io.IOException: Too many open files")],
        "Too many open files",
        "CHECK_LIMITS",
    ),
    "invalid snapshot": (
        [("SnapStream", "Invalid snapshot snapshot.100000007. len = 4096, byte = 0", "")],
        "Invalid snapshot",
        "CHECK_SNAPSHOTS",
    ),
    "connection without a stack trace": ([(*REFUSAL[:2], "")], "cannot connect to server 2", "CHECK_NETWORK"),
    "gap in the transaction log": (
        [("QuorumPeer", "Unable to load database on disk", f"java.lang.IllegalStateException: {GAP}")],
        "out of order",
        "BACK_UP_BEFORE_REPAIR",
    ),
    "runtime fault in a warning": (
        [("NettyServerCnxnFactory", "Exception caught", f"java.lang.NullPointerException: null{FRAMES}")],
        "NullPointerException at ZooKeeperServer.processConnectRequest",
        "SEARCH_KNOWN_BUGS",
    ),
    "runtime fault ends a role": (
        [(*FOLLOWING, f"java.lang.ArrayIndexOutOfBoundsException: 7{FRAMES}")],
        "OutOfBoundsException at ZooKeeperServer.processConnectRequest: 7",
        "SEARCH_KNOWN_BUGS",
    ),
    "runtime fault far down": (
        [
            (
                *FOLLOWING,
                f"java.io.IOException: a{FRAMES * 4}\nCaused by: java.lang.ClassCastException{FRAMES}",
            )
        ],
        "ClassCastException at ZooKeeperServer.processConnectRequest",
        "SEARCH_KNOWN_BUGS",
    ),
    "leader's name": (
        [(*FOLLOWING, "java.net.UnknownHostException: zk-2.zk: Name or service not known")],
        "cannot join the leader at zk-2.zk: unknown host",
        "FIX_NAME_RESOLUTION",
    ),
    "file of a learner handler": (
        [(*LEARNER_ERROR, "java.io.FileNotFoundException: /data/version-2/log.1 (Keine Berechtigung)")],
        "Keine Berechtigung",
        "CHECK_FILE_ACCESS",
    ),
    "unknown error of a learner handler": (
        [(*LEARNER_ERROR, "java.lang.IllegalStateException: never seen")],
        "never seen",
        "INSPECT_ERROR",
    ),
    "follower is ahead": (
        [(*LEARNER_ERROR, "java.io.IOException: Follower is ahead of the leader")],
        "ahead of the leader",
        "BACK_UP_BEFORE_REPAIR",
    ),
    "unknown warning with an exception": (
        [("FileSnap", "Never seen", "java.lang.IllegalStateException: no such state")],
        "no such state",
        "INSPECT_ERROR",
    ),
    "client resets": (
        [("NIOServerCnxn", "Close of session 0x1", "java.io.IOException: Connection reset by peer")],
        "reset by peer",
        "CHECK_CLIENT",
    ),
    "reply to a closed connection": (
        [("NIOServerCnxn", "Unexpected Exception: ", "java.nio.channels.CancelledKeyException")],
        "CancelledKeyException",
        "CHECK_CLIENT",
    ),
    "rejected request": ([NODE_EXISTS], "NodeExists", "CHECK_APPLICATION"),
    "rejected request beside an error": ([NODE_EXISTS, REFUSAL], "Connection refused", "START_PEER"),
    "authentication scheme": (
        [("ZooKeeperServer", "No authentication provider for scheme: sasl has ip digest", "")],
        "scheme: sasl",
        "CHECK_CLIENT_AUTH",
    ),
    "console without a stack trace": (
        [("QuorumPeerMain", "Invalid config, exiting abnormally", "")],
        "Invalid config",
        "FIX_CONFIGURATION",
    ),
    "missing file": (
        [
            (
                "QuorumPeerMain",
                "Unexpected exception, exiting abnormally",
                "java.nio.file.NoSuchFileException: /a",
            )
        ],
        "NoSuchFileException: /a",
        "CHECK_FILE_ACCESS",
    ),
    "uncaught": (
        [
            (
                "QuorumPeerMain",
                "Starting quorum peer",
                'Exception in thread "main" java.lang.NoSuchFieldError: FIELD',
            )
        ],
        "NoSuchFieldError: FIELD",
        "CHECK_CLASS_PATH",
    ),
    "client disconnects": ([DISCONNECTION], "additional data", "CHECK_CLIENT"),
    "session expires": ([EXPIRY], "Expiring session", "CHECK_CLIENT"),
    "clients beside another error": (
        [DISCONNECTION, (*FOLLOWING, "java.io.EOFException"), EXPIRY],
        "lost the leader",
        "READ_LEADER_LOG",
    ),
    "Kerberos": (
        [
            (
                "QuorumPeerMain",
                "Unexpected exception, exiting abnormally",
                f"java.io.IOException: no SASL: {NO_KDC}",
            )
        ],
        "Cannot locate KDC",
        "CHECK_SERVER_LOGIN",
    ),
    "Netty, not running": (
        [("NettyServerCnxn", "Closing connection to /10.0.0.9:40000", "java.io.IOException: ZK down")],
        "ZK down",
        "CHECK_QUORUM",
    ),
    "not running": (
        [("NIOServerCnxn", "Close of session 0x0", "java.io.IOException: ZooKeeperServer not running")],
        "not running",
        "CHECK_QUORUM",
    ),
    "unknown": (
        [("QuorumPeer", "Unexpected exception", "java.lang.IllegalStateException: never seen")],
        "never seen",
        "INSPECT_ERROR",
    ),
}


def format_records(records, *, has_times=True):
    return "".join(
        f"2026-03-01 04:0{minute}:00,000 " * has_times
        + f"[myid:1] - WARN  [main:{logger}@1] - {text}\n{exception}\n"
        for minute, (logger, text, exception) in enumerate(records)
    )


@pytest.mark.slow
@pytest.mark.parametrize("has_times", [True, False])
@pytest.mark.parametrize("name", EXCERPTS)
def test_excerpt_gets_its_error_and_a_next_step(name, has_times, tmp_path):
    records, expected, advice = EXCERPTS[name]
    (tmp_path / "excerpt.log").write_text(format_records(records, has_times=has_times))
    outcome = validate(tmp_path / "excerpt.log")
    assert any(line.startswith("Cause") and expected in line for line in describe_outcome(outcome))
    assert outcome.advice.kind.name == advice


@pytest.mark.parametrize(
    "prefix",
    [
        "> ",
        "> > ",
        "    ",
        "{n:6}\t",
        "{n}:",
        "zk.log:",
        "zk.log:{n}:",
        "logs/zookeeper-server-1.out{c}{n}{c}",
    ],
)
def test_quoted_or_numbered_excerpt_reads_like_a_clean_one(prefix, tmp_path):
    clean = format_records([REFUSAL, REFUSAL, TIMEOUT])
    lines = enumerate(clean.splitlines(keepends=True), 8)
    # grep marks a match with colons, and the lines of context with hyphens.
    marked = "".join(prefix.format(n=n, c=":" if "Cannot" in line else "-") + line for n, line in lines)
    described = []
    for text in (clean, marked):
        (tmp_path / "excerpt.log").write_text(text)
        described.append([*describe_outcome(validate(tmp_path / "excerpt.log"))])
    assert described[0] == described[1]


@pytest.mark.parametrize(
    "damage",
    [
        pytest.param(lambda text: text.replace("\n", "\n\n"), id="double-spaced"),
        pytest.param(lambda text: "> " + text.replace("\n", "\n>\n> "), id="quoted and double-spaced"),
        pytest.param(lambda text: text[1:], id="first character lost"),
        pytest.param(lambda text: re.sub(r".*@1\] - ", "", text), id="no headers"),
        pytest.param(lambda text: text.replace("\njava", "\nzk-1  | java"), id="prefix of its own"),
        pytest.param(lambda text: text.replace("\njava", "\n(wrapped)\njava"), id="text in between"),
        pytest.param(lambda text: " ".join(text.split("\n")) + "\n", id="one line"),
        pytest.param(lambda text: text.replace("\n", "#012").replace("\t", "#011") + "\n", id="rsyslog"),
        pytest.param(lambda text: text.partition("\n\tat")[0], id="no final newline"),
        pytest.param(lambda text: " ".join(text.split("\n")), id="one line without a newline"),
    ],
)
def test_pasted_excerpt_keeps_its_exception(damage, tmp_path):
    record = (
        *FOLLOWING,
        "java.net.SocketTimeoutException: Read timed out\n\tat java.net.Socket.read(Socket.java:1)",
    )
    (tmp_path / "excerpt.log").write_text(damage(format_records([record])))
    (cause,) = validate(tmp_path / "excerpt.log").disruptions[0].causes
    assert [error.reason for error in cause.errors] == ["Read timed out"]


def test_prose_after_a_log_line_is_not_its_exception(tmp_path):
    (tmp_path / "excerpt.log").write_text(
        format_records([(*REFUSAL[:2], "Error: we never saw this before.")])
    )
    (cause,) = validate(tmp_path / "excerpt.log").disruptions[0].causes
    assert [error.reason for error in cause.errors] == ["no reason was logged"]


def test_lines_before_the_first_known_message_are_read(tmp_path):
    (tmp_path / "excerpt.log").write_text(
        "[2026-03-01 04:00:00,000] ERROR Couldn't bind to zk1:2888 (org.apache.zookeeper.server.quorum.Leader)\n"
        "java.net.BindException: Address already in use\n"
        "[2026-03-01 04:00:01,000] INFO Starting server (org.apache.zookeeper.server.ZooKeeperServerMain)\n"
    )
    (symptom,) = validate(tmp_path / "excerpt.log").timeline.symptoms
    assert (symptom.text, symptom.at[-2:]) == ("java.net.BindException: Address already in use", ":1")


def test_output_of_the_jvm_belongs_to_the_only_container(tmp_path):
    text = "zk-1 | " + format_records([TIMEOUT]) + "java.lang.OutOfMemoryError: Java heap space\n"
    (tmp_path / "excerpt.log").write_text(text)
    assert validate(tmp_path / "excerpt.log").advice.kind.name == "ADD_MEMORY"


@pytest.mark.parametrize(
    ("last_line", "servers", "addresses"),
    [("Connection broken for id 2, my id = 1", (12,), []), (REFUSAL[1], (2, 12), ["10.0.0.2:3888"])],
    ids=["id", "port"],
)
def test_unfinished_line_loses_its_last_number_unless_that_is_a_port(last_line, servers, addresses, tmp_path):
    text = format_records([TIMEOUT, ("QuorumCnxManager", last_line, "")]).replace("myid:1", "myid:12")
    (tmp_path / "excerpt.log").write_text(text.rstrip())
    (disruption,) = validate(tmp_path / "excerpt.log").disruptions
    assert (disruption.servers, [error.address for error in disruption.errors]) == (servers, addresses)


def test_timeout_before_the_last_election_is_not_a_current_cause(tmp_path):
    serving = ("QuorumPeer", "Peer state changed: following - broadcast", "")
    records = [
        ("FastLeaderElection", NOTIFICATION.format(1, "LOOKING"), ""),
        serving,
        (*FOLLOWING, "java.net.SocketTimeoutException: Read timed out"),
        ("FastLeaderElection", NOTIFICATION.format(2, "LEADING"), ""),
        ("QuorumPeer", "Peer state changed: following", ""),
        serving,
    ]
    text = re.sub(r"04:0([2-5]):00,000", r"04:02:00,\g<1>00", format_records(records))
    (tmp_path / "excerpt.log").write_text(text)
    disruptions = validate(tmp_path / "excerpt.log").disruptions
    assert {(item.is_ongoing, cause.kind) for item in disruptions for cause in item.causes} == {
        (False, "unresponsive server")
    }


def test_error_directly_before_the_end_of_a_role_is_its_cause(tmp_path):
    records = [
        ("QuorumPeer", "Unexpected exception", UNBOUND),
        ("QuorumPeer", "PeerState set to LOOKING", ""),
    ]
    (tmp_path / "excerpt.log").write_text(format_records(records).replace("04:01:00,000", "04:00:00,001"))
    assert validate(tmp_path / "excerpt.log").advice.kind.name == "FIX_LISTEN_ADDRESS"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("No snapshot found, but there are log entries. Something is broken!", "dataDir is mounted"),
        ("The current epoch, 1, is older than the last zxid, 8589934593", "currentEpoch"),
        ("Not able to find valid snapshots in /data", "truncated snapshot"),
        (GAP, "a log is missing"),
        ("CRC check failed", "last log file"),
    ],
)
def test_damaged_data_gets_a_backup_and_then_a_check_of_its_kind(message, expected, tmp_path):
    record = ("QuorumPeer", "Unable to load database on disk", f"java.io.IOException: {message}")
    (tmp_path / "excerpt.log").write_text(format_records([record]))
    action, check, _ = (
        line
        for line in describe_outcome(validate(tmp_path / "excerpt.log"))
        if line.startswith(("Action", "Then"))
    )
    assert (action.startswith("Action: back up"), expected in check) == (True, True)


def test_election_that_times_out_although_a_peer_answers(tmp_path):
    answer = ("FastLeaderElection", NOTIFICATION.format(2, "LEADING"), "")
    text = format_records([TIMEOUT, answer, TIMEOUT, answer])
    (tmp_path / "excerpt.log").write_text(text.replace("04:01:", "04:00:").replace("04:03:", "04:02:"))
    outcome = validate(tmp_path / "excerpt.log")
    assert any(line.startswith("Cause") and "keeps timing out" in line for line in describe_outcome(outcome))
    assert outcome.advice.kind.name == "CHECK_QUORUM"


def test_leading_state_in_a_notification_is_no_evidence_of_a_quorum(tmp_path):
    notification = (
        "Notification: my state:LEADING; n.sid:{0}, n.state:LOOKING, n.leader:{0}, n.round:0x4, n.peerEpoch:0x1, "
        "n.zxid:0x0, message format version:0x2, n.config version:0x0"
    )
    records = [("FastLeaderElection", notification.format(sid), "") for sid in (2, 3)]
    (tmp_path / "excerpt.log").write_text(format_records(records).replace("WARN ", "INFO "))
    assert validate(tmp_path / "excerpt.log").status == "inconclusive"


def test_error_about_writing_a_file_points_to_its_permissions(tmp_path):
    record = ("QuorumPeer", "Error writing next dynamic config file to disk: ", "")
    (tmp_path / "excerpt.log").write_text(format_records([record]).replace("WARN ", "ERROR"))
    assert validate(tmp_path / "excerpt.log").advice.kind.name == "CHECK_FILE_ACCESS"
