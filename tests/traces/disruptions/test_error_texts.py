"""Errors in other languages, with significant white space, or with the sign of a bug. The lines are synthetic."""

import io
import json
import re

import pytest
from rich.text import Text

from tests.traces import outages
from tests.traces.disruptions.test_excerpts import FOLLOWING, LISTENING, NODE_EXISTS, REFUSAL, format_records
from zabcheck import validate
from zabcheck.model.zookeeper.catalog.bugs import BUGS, UNMODELED, find_bug
from zabcheck.reports.text.advice import ADVICE_TEMPLATES
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.reports.text.sanitize import quote_spaces
from zabcheck.reports.tty.console import create_console, print_labelled
from zabcheck.traces.disruptions.bug_signs import PATTERN_BY_BUG
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.status import Status

LOG_THREAD = ("ZooKeeperCriticalThread", "Severe unrecoverable error, from thread : SyncThread:1")
START = ("QuorumPeerMain", "Unexpected exception, exiting abnormally")
CONFIG = ("QuorumPeerMain", "Invalid config, exiting abnormally")
CONFIG_ERROR = "org.apache.zookeeper.server.quorum.QuorumPeerConfig$ConfigException"
OWN_FRAME = "org.apache.zookeeper.server.Example.run"


def format_trace(exception, *methods):
    return exception + "".join(f"\n\tat {method}(Example.java:1)" for method in (*methods, OWN_FRAME))


def diagnose(tmp_path, text, **options):
    (tmp_path / "excerpt.log").write_bytes(text.encode())
    return validate(tmp_path / "excerpt.log", **options)


WRITE = ("sun.nio.ch.FileDispatcherImpl.write0",)
# The log line, the class, the frames and the advice.
OS_ERRORS = {
    "write": (LOG_THREAD, "io.IOException", ["java.base/java.io.FileOutputStream.writeBytes"], "CHECK_DISK"),
    "fsync": (
        LOG_THREAD,
        "io.IOException",
        ["java.base/sun.nio.ch.UnixFileDispatcherImpl.force0"],
        "CHECK_DISK",
    ),
    "channel": (LOG_THREAD, "io.IOException", [*WRITE, "sun.nio.ch.FileDispatcherImpl.write"], "CHECK_DISK"),
    "create": (START, "io.FileNotFoundException", ["java.io.FileOutputStream.open0"], "CHECK_DISK"),
    "rename": (START, "nio.file.FileSystemException", [], "CHECK_DISK"),
    "snapshot": (FOLLOWING, "io.IOException", ["java.io.FileOutputStream.writeBytes"], "CHECK_DISK"),
    "connect": (REFUSAL[:2], "net.ConnectException", [], "START_PEER"),
    "route": (REFUSAL[:2], "net.NoRouteToHostException", [], "CHECK_NETWORK"),
    "network": (REFUSAL[:2], "net.SocketException", ["java.base/sun.nio.ch.Net.connect0"], "CHECK_NETWORK"),
    "client port": (START, "net.BindException", [], "FREE_PORTS"),
    "election port": (LISTENING, "net.BindException", [], "FIX_LISTEN_ADDRESS"),
    "send": (FOLLOWING, "net.SocketException", ["sun.nio.ch.NioSocketImpl.implWrite"], "READ_LEADER_LOG"),
    "client": (
        ("NIOServerCnxn", "Close of session 0x1"),
        "io.IOException",
        [*WRITE, "sun.nio.ch.SocketDispatcher.write"],
        "CHECK_CLIENT",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", OS_ERRORS)
def test_os_error_gets_the_same_advice_in_any_language(name, tmp_path):
    line, class_name, frames, advice = OS_ERRORS[name]
    outer = format_trace("java.lang.RuntimeException: outer", *(OWN_FRAME + c for c in "abcdefg"))
    for message in ("Ошибка системы", "Vorgang fehlgeschlagen", "????"):
        trace = format_trace(f"java.{class_name}: {message}", *frames)
        for text in (trace, f"{outer}\nCaused by: {trace}"):
            outcome = diagnose(tmp_path, format_records([(*line, text)]))
            assert outcome.advice.kind.name == advice
            assert message in "".join(describe_outcome(outcome))
    assert diagnose(tmp_path, format_records([(*line, trace)]), redact=True).advice.kind.name == advice


@pytest.mark.parametrize(
    ("message", "frames", "advice"),
    [
        ("No space left on device", ["java.io.FileOutputStream.writeBytes"], AdviceKind.FREE_DISK_SPACE),
        ("File too large", ["java.io.FileOutputStream.writeBytes"], AdviceKind.CHECK_LIMITS),
        ("thrown by ZooKeeper itself", [], AdviceKind.INSPECT_ERROR),
    ],
)
def test_other_errors_get_no_explanation(message, frames, advice, tmp_path):
    trace = format_trace(f"java.io.IOException: {message}", *frames)
    outcome = diagnose(tmp_path, format_records([(*LOG_THREAD, trace)]))
    assert outcome.advice.kind is advice
    assert {error.reason for error in outcome.disruptions[0].errors} == {message}


def test_no_advice_rules_out_a_repair():
    assert [
        text for text in ADVICE_TEMPLATES.values() if re.search("needs no|no repair is|harms", text)
    ] == []


@pytest.mark.parametrize(
    "end", ["/10.0.0.9:1\nas it has seen zxid 0x300000001", "/10.0.0.9:1 as it has\nseen"]
)
def test_wrapped_refusal_outranks_a_routine_message(end, tmp_path):
    refusal = ("ZooKeeperServer", f"Refusing session request for client {end}", "")
    outcome = diagnose(tmp_path, format_records([NODE_EXISTS, refusal]))
    assert (outcome.status, outcome.advice.kind) == (Status.INCONCLUSIVE, AdviceKind.CHECK_CLIENT_ZXID)


def as_docker_json(text):
    return "".join(json.dumps({"log": f"{line}\n", "stream": "stdout"}) + "\n" for line in text.splitlines())


@pytest.mark.parametrize(
    "save",
    [
        pytest.param(lambda text: text, id="plain"),
        pytest.param(lambda text: text.replace("\n", "\r\n"), id="CRLF"),
        pytest.param(lambda text: re.sub(r"(?m)^(?=.)", "zk-1  | ", text), id="prefix"),
        pytest.param(lambda text: text.partition("\n")[2], id="no header"),
        pytest.param(as_docker_json, id="JSON"),
    ],
)
def test_trailing_space_of_an_error_is_quoted(save, tmp_path):
    trace = format_trace(f"{CONFIG_ERROR}: Unrecognised peertype: observer ")
    outcome = diagnose(tmp_path, save(format_records([(*CONFIG, trace)])))
    assert ': "Unrecognised peertype: observer "' in "".join(describe_outcome(outcome))


@pytest.mark.parametrize("address", ["zk2 /<unresolved>:3888", "zk2 :3888"])
def test_space_after_a_host_is_quoted(address, tmp_path):
    line = f"Cannot open channel to 2 at election address {address}"
    text = format_records([("QuorumCnxManager", line, "java.net.UnknownHostException: zk2 ")])
    assert 'can resolve "zk2 "' in "".join(describe_outcome(diagnose(tmp_path, text)))


def test_padded_lines_read_like_clean_ones(tmp_path):
    clean = format_records([(*CONFIG, format_trace(f"{CONFIG_ERROR}: Unrecognised peertype: x"))])
    padded = diagnose(tmp_path, clean.replace("\n", "   \n"))
    assert describe_outcome(padded) == describe_outcome(diagnose(tmp_path, clean))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("/a b", "/a b"),
        ("/a ", '"/a "'),
        (" zk1", '" zk1"'),
        ("serverid 1  is not a number", '"serverid 1  is not a number"'),
        ("zk1\N{NO-BREAK SPACE}:2888", r'"zk1\u00a0:2888"'),
    ],
)
def test_quotes_only_hidden_spaces(text, expected):
    assert quote_spaces(text) == expected


@pytest.mark.parametrize(("text", "kept"), [("a b ", 'b "'), (" a b", '" a'), ("a  b", "a  b")])
def test_line_break_hides_no_quoted_space(text, kept):
    for length in range(20, 32):
        print_labelled(
            create_console(stream := io.StringIO(), 40),
            "Cause",
            Text(f"{'x' * length} {quote_spaces(text)} (y)"),
        )
        assert kept in stream.getvalue()


NULL = "java.lang.NullPointerException"
QUORUM = "org.apache.zookeeper.server.quorum"
# The log line, its exception, a release with the bugs, the bugs, and a release without them.
SIGNS = [
    (FOLLOWING, format_trace(NULL, f"{QUORUM}.Learner.syncWithLeader"), "3.8.4", ("ZOOKEEPER-4394",), "3.9.3"),
    (LOG_THREAD, format_trace(NULL, f"{QUORUM}.SendAckRequestProcessor.flush"), "3.7.2", ("ZOOKEEPER-4409",), "3.9.3"),
    (
        ("ZooKeeperThread", "Exception occurred from thread WorkerReceiver[myid=1]"),
        format_trace("java.nio.BufferUnderflowException", f"{QUORUM}.FastLeaderElection$Messenger$WorkerReceiver.run"),
        "3.5.7", ("ZOOKEEPER-3769",), "3.6.4",
    ),
    (START, format_trace("java.io.EOFException"), "3.8.4", ("ZOOKEEPER-2332",), "3.9.3"),
    (START, "java.io.IOException: The current epoch, 1, is older than the last zxid, 8589934593",
        "3.8.4", ("ZOOKEEPER-2354",), "3.4.14"),
    (START, "java.lang.RuntimeException: Failed to fetch acls for 7",
        "3.9.2", ("ZOOKEEPER-4846", "replay-fails-on-acl"), "3.7.2"),
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "trace", "affected", "bugs", "fixed"), SIGNS, ids=[each[3][0] for each in SIGNS]
)
def test_sign_names_its_bug_only_in_an_affected_release(line, trace, affected, bugs, fixed, tmp_path):
    text = format_records([(*line, trace)])
    outcome = diagnose(tmp_path, text, release=affected)
    assert [sign.bugs for sign in outcome.bug_signs] == [bugs]
    assert all(bug in "".join(describe_outcome(outcome)) for bug in bugs)
    assert diagnose(tmp_path, text, release=fixed).bug_signs == ()


@pytest.mark.parametrize(
    ("sid", "version", "release", "expected"),
    [
        (4, "100000003", "3.9.4", ["observer-abandons-sync"]),
        (4, "100000003", "3.9.3", []),
        (4, "100000001", "3.9.4", []),
        (1, "100000003", "3.9.4", []),
    ],
)
def test_gap_is_a_sign_only_if_an_observer_skips_a_reconfig(sid, version, release, expected, tmp_path):
    members = "".join(f"server.{n}=zk{n}:2888:3888{':observer' if n == 4 else ''}\n" for n in range(1, 5))
    (tmp_path / "zoo.cfg.dynamic.100000000").write_text(members + "server.5=zk5:2888:3888\n")
    (tmp_path / f"zoo.cfg.dynamic.{version}").write_text(members)
    (tmp_path / "zoo.cfg").write_text(f"reconfigEnabled=true\ndynamicConfigFile=zoo.cfg.dynamic.{version}\n")
    (tmp_path / "myid").write_text(str(sid))
    gap = "DIFF sync got proposal 0x100000004, last queued 0x100000002, expected 0x100000003"
    trace = format_trace(f"java.lang.Exception: {gap}", f"{QUORUM}.Learner.enforceContinuousProposal")
    text = format_records([("Observer", "Exception when observing the leader", trace)])
    (tmp_path / "zookeeper.log").write_text(re.sub(r"myid([:=])\d", rf"myid\g<1>{sid}", text))
    outcome = validate(tmp_path, release=release)
    assert [bug for sign in outcome.bug_signs for bug in sign.bugs] == expected


def test_wrong_myid_is_no_sign_of_a_bug(tmp_path):
    text = format_records([(*START, "java.lang.RuntimeException: My id 4 not in the peer list")])
    assert diagnose(tmp_path, text).bug_signs == ()


@pytest.mark.parametrize(
    ("case", "expected"), [("promised-epoch", ["epoch-strands-server"]), ("emptied", [])]
)
def test_later_epoch_is_a_sign_only_without_a_lost_disk(case, expected, tmp_path):
    outcome = validate(outages.save(outages.CASES[case](), tmp_path / "logs"))
    assert [bug for sign in outcome.bug_signs for bug in sign.bugs] == expected


# The text in the signs of these bugs is no error that a report quotes, or a rule names the bug from other evidence.
WITHOUT_PATTERN = """ZOOKEEPER-1419 ZOOKEEPER-4685 unapplied-diff ZOOKEEPER-5094 trunc-of-committed ZOOKEEPER-3642
ZOOKEEPER-4882 ZOOKEEPER-1549 snapshot-during-shutdown trunc-after-snap overwritten-snapshot reconfig-stalls-election
restore-undone torn-multi trunc-overwrites-snapshot interrupted-trunc-leaves-gap failed-write-reuses-epoch
promoted-observer-truncates"""


def test_every_logged_sign_in_the_catalog_is_considered():
    bugs = (*BUGS, *UNMODELED)
    logged = {bug.name for bug in bugs if re.search('"|[Ee]xception', bug.sign)}
    assert logged - PATTERN_BY_BUG.keys() == set(WITHOUT_PATTERN.split())
    assert all(map(find_bug, PATTERN_BY_BUG))
