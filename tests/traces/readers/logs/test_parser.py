"""The log parser combines related lines into single events, in order."""

from __future__ import annotations

import io
import itertools
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.readers.logs.test_patterns import LINES
from zabcheck.traces.event import (
    Event,
    LearnerLost,
    Left,
    Missing,
    RoleTaken,
    SessionEstablished,
    Standalone,
    Started,
    SyncSent,
    Warned,
)
from zabcheck.traces.readers.logs.incarnation import MAX_LEARNER_THREADS
from zabcheck.traces.readers.logs.lines import ParseStats, read_log_lines
from zabcheck.traces.readers.logs.parser import extract_server_id, parse_server_log
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES
from zabcheck.traces.track import Track

PEER = "QuorumPeer[myid=1](plain=127.0.0.11:2181)(secure=disabled)"
HANDLER = "LearnerHandler-/127.0.0.12:42469"
OTHER = "LearnerHandler-/127.0.0.13:36661"
SNAPSHOT = (
    "Sending snapshot last zxid of peer is 0x16, zxid of leader is 0x20, send zxid of db as 0x21, "
    "1 concurrent snapshot sync, snapshot sync was exempt from throttle"
)
COMMON_FIELDS = {"track", "seq", "server", "wall", "at"}


def line(class_name: str, text: str, thread: str = PEER, level: str = "INFO ") -> str:
    return f"2026-11-22 19:27:05,951 - {level} [{thread}:{class_name}@1] - {text}\n"


def log(*lines: tuple[str, ...] | str) -> bytes:
    return "".join(text if isinstance(text, str) else line(*text) for text in lines).encode()


def parse(
    *lines: tuple[str, ...] | str, stats: ParseStats | None = None, after_start: bool = True
) -> list[Event]:
    start = line("QuorumPeerMain", "Starting quorum peer, myid=1", "main") if after_start else ""
    track = Track("s1/log", 1)
    parsed = list(
        parse_server_log(
            read_log_lines(io.BytesIO(log(start, *lines)), "zookeeper.log", stats, LOGGER_CLASSES),
            track,
            stats,
        )
    )
    assert [event.seq for event in parsed] == list(range(len(parsed)))
    assert track.length == len(parsed)
    return parsed[1:] if after_start else parsed


def summarize(parsed: list[Event]) -> list[tuple[str, dict[str, Any]]]:
    """Return each event's tag and its kind-specific fields that are not at their defaults."""
    return [
        (
            str(event.__struct_config__.tag),
            {
                field.name: value
                for field in msgspec.structs.fields(event)
                if field.name not in COMMON_FIELDS and (value := getattr(event, field.name)) != field.default
            },
        )
        for event in parsed
    ]


def kinds(parsed: list[Event]) -> list[str]:
    return [kind for kind, _ in summarize(parsed)]


def test_parses_follower_from_startup_to_broadcast() -> None:
    parsed = parse(
        ("QuorumPeerConfig", "Reading configuration from: zoo.cfg", "main"),
        ("QuorumPeerMain", "Starting quorum peer, myid=1", "main"),
        (
            "Environment",
            "Server environment:zookeeper.version=3.8.0-abc, built on 2024-12-29 17:54 UTC",
            "main",
        ),
        ("FileTxnSnapLog", "Snapshotting: 0x0 to ./data/version-2/snapshot.0", "main"),
        ("ZKDatabase", "Snapshot loaded in 292 ms, highest zxid is 0x0, digest is 1371985504", "main"),
        ("QuorumPeer", "LOOKING"),
        ("FastLeaderElection", "New election. My id = 1, proposed zxid=0x0"),
        ("QuorumPeer", "Peer state changed: following"),
        (
            "FastLeaderElection",
            "About to leave FLE instance: leader=3, zxid=0x0, my id=1, my state=FOLLOWING",
        ),
        ("QuorumPeer", "FOLLOWING"),
        ("Follower", "FOLLOWING - LEADER ELECTION TOOK - 375 MS"),
        ("QuorumPeer", "Peer state changed: following - discovery"),
        (
            "Learner$LeaderConnector",
            "Successfully connected to leader, using address: /127.0.0.13:2888",
            "Connector",
        ),
        ("QuorumPeer", "Peer state changed: following - synchronization"),
        ("QuorumPeer", "Peer state changed: following - synchronization - diff"),
        ("Learner", "Getting a diff from the leader 0x0"),
        ("Learner", "Learner received NEWLEADER message"),
        ("Learner", "Set the current epoch to 1"),
        ("QuorumPeer", "Peer state changed: following - synchronization"),
        ("Learner", "Sent NEWLEADER ack to leader with zxid 100000000"),
        ("Learner", "Learner received UPTODATE message"),
        ("QuorumPeer", "Peer state changed: following - broadcast"),
        ("Follower", "Got zxid 0x100000001 expected 0x1"),
        after_start=False,
    )
    assert summarize(parsed) == [
        ("started", {"release": "3.8.0"}),
        ("snapshot_taken", {"zxid": 0, "file": "snapshot.0"}),
        ("loaded", {"zxid": 0, "digest": 1371985504}),
        ("looking", {}),
        ("election_began", {"zxid": 0}),
        ("role_taken", {"role": "following", "leader": 3}),
        ("phase_entered", {"role": "following", "phase": "discovery"}),
        ("connected", {"address": "127.0.0.13:2888", "leader": 3}),
        ("phase_entered", {"role": "following", "phase": "synchronization"}),
        ("phase_entered", {"role": "following", "phase": "synchronization", "mode": "diff"}),
        ("sync_received", {"mode": "diff", "zxid": 0}),
        ("newleader_received", {}),
        ("epoch_set", {"epoch": 1}),
        ("phase_entered", {"role": "following", "phase": "synchronization"}),
        ("newleader_acked", {"epoch": 1}),
        ("uptodate_received", {}),
        ("phase_entered", {"role": "following", "phase": "broadcast"}),
        ("first_proposal", {"zxid": 0x100000001}),
    ]
    assert (parsed[0].at, parsed[1].at) == ("zookeeper.log:1", "zookeeper.log:4")
    assert {event.server for event in parsed} == {1}


def test_role_event_names_leader_only_if_logged() -> None:
    taken = ("QuorumPeer", "Peer state changed: leading")
    connection = ("LearnerHandler", "Follower sid: 2 : info : 127.0.0.12:2888:3888:participant", HANDLER)
    elected = (
        "FastLeaderElection",
        "About to leave FLE instance: leader=1, zxid=0x0, my id=1, my state=LEADING",
    )
    assert summarize(parse(taken, elected)) == [("role_taken", {"role": "leading", "leader": 1})]
    assert summarize(parse(taken, elected, ("QuorumPeer", "LEADING"))) == summarize(parse(taken, elected))
    assert summarize(parse(taken)) == [("role_taken", {"role": "leading"})]
    assert kinds(parse(taken, connection, elected)) == ["role_taken", "learner_came"]


def test_follower_shutdown_is_one_event() -> None:
    parsed = parse(
        ("QuorumPeer", "FOLLOWING"),
        ("Follower", "Exception when following the leader", PEER, "WARN "),
        "java.io.EOFException\n\tat java.base/java.io.DataInputStream.readInt(DataInputStream.java:386)\n",
        (
            "Follower",
            "Disconnected from leader (with address: /127.0.0.13:2888). Was connected for 1ms. Sync state: true",
        ),
        ("Follower", "shutdown Follower"),
        ("QuorumPeer", "Peer state changed: looking"),
        ("QuorumPeer", "PeerState set to LOOKING", PEER, "WARN "),
        ("QuorumPeer", "LOOKING"),
    )
    assert summarize(parsed) == [
        ("role_taken", {"role": "following"}),
        ("left", {"role": "following", "reason": "java.io.EOFException"}),
        ("phase_entered", {"role": "looking", "phase": "election"}),
        ("looking", {}),
    ]


def test_leader_shutdown_is_one_event() -> None:
    parsed = parse(
        ("QuorumPeer", "LEADING"),
        ("Leader", "Quit leading due to voter changed mind.", "WorkerReceiver[myid=1]"),
        ("QuorumPeer", "Unexpected exception", PEER, "WARN "),
        "java.lang.InterruptedException: Timeout while waiting for epoch from quorum\n",
        ("Leader", "Shutting down"),
        ("Leader", "Shutdown called. For the reason Forcing shutdown"),
        ("QuorumPeer", "PeerState set to LOOKING", PEER, "WARN "),
        ("QuorumPeer", "LEADING"),
        ("Leader", "Shutdown called. For the reason Unexpected internal error"),
        ("QuorumPeer", "LEADING"),
        ("Leader", "Shutdown called"),
        "java.lang.Exception: shutdown Leader! reason: Not sufficient followers synced\n",
    )
    assert summarize(parsed) == [
        ("role_taken", {"role": "leading"}),
        ("left", {"role": "leading", "reason": "Quit leading due to voter changed mind."}),
        ("role_taken", {"role": "leading"}),
        ("left", {"role": "leading", "reason": "Unexpected internal error"}),
        ("role_taken", {"role": "leading"}),
        ("left", {"role": "leading", "reason": "Not sufficient followers synced"}),
    ]


def test_looking_implies_end_of_previous_role() -> None:
    parsed = parse(("QuorumPeer", "OBSERVING"), ("QuorumPeer", "LOOKING"))
    assert summarize(parsed)[1:] == [("left", {"role": "observing"}), ("looking", {})]
    failed_election = parse(("QuorumPeer", "LOOKING"), ("QuorumPeer", "Unexpected exception"))
    assert kinds(failed_election) == ["looking", "warned"]


def test_parses_role_change_without_election() -> None:
    parsed = parse(
        ("QuorumPeer", "FOLLOWING"),
        ("Follower", "shutdown Follower"),
        ("QuorumPeer", "Peer state changed: leading - broadcast"),
        ("QuorumPeer", "LEADING"),
        ("QuorumPeer", "Peer state changed: leading - discovery"),
    )
    assert summarize(parsed)[1:] == [
        ("left", {"role": "following"}),
        ("role_taken", {"role": "leading"}),
        ("phase_entered", {"role": "leading", "phase": "discovery"}),
    ]


def test_ignores_stale_sync_mode() -> None:
    parsed = parse(
        ("QuorumPeer", "Peer state changed: following - diff"),
        ("QuorumPeer", "Peer state changed: following - discovery - diff"),
        ("QuorumPeer", "Peer state changed: following - synchronization - diff"),
        ("QuorumPeer", "Peer state changed: following - synchronization - snap"),
    )
    assert [getattr(event, "mode", None) for event in parsed] == [None, None, None, "snap"]


def test_commit_without_proposal_raises_alarm() -> None:
    parsed = parse(
        ("QuorumPeer", "FOLLOWING"),
        ("Follower", "Exception when following the leader", PEER, "WARN "),
        'java.lang.NullPointerException: Cannot read field "hdr" because "pif" is null\n',
        "\tat org.apache.zookeeper.server.quorum.Learner.syncWithLeader(Learner.java:694)\n",
        ("Follower", "shutdown Follower"),
    )
    text = 'java.lang.NullPointerException: Cannot read field "hdr" because "pif" is null'
    assert summarize(parsed)[1:] == [
        ("left", {"role": "following", "reason": text.replace(":", " at Learner.syncWithLeader:")}),
        ("alarm", {"what": "null proposal", "text": text}),
    ]


def synchronizing(sid: int, peer_last: str, thread: str) -> tuple[str, str, str]:
    text = f"maxCommittedLog=0x20 minCommittedLog=0x10 lastProcessedZxid=0x20 peerLastZxid={peer_last}"
    return "LearnerHandler", f"Synchronizing with Learner sid: {sid} {text}", thread


def test_separates_interleaved_learner_handlers() -> None:
    parsed = parse(
        ("LearnerHandler", "Follower sid: 2 : info : 127.0.0.12:2888:3888:participant", HANDLER),
        ("LearnerHandler", "Follower sid: 3 : info : 127.0.0.13:2888:3888:observer", OTHER),
        synchronizing(2, "0x15", HANDLER),
        synchronizing(3, "0x16", OTHER),
        ("LearnerHandler", "Using committedLog for peer sid: 2", HANDLER),
        ("LearnerHandler", "Using committedLog for peer sid: 3", OTHER),
        ("LearnerHandler", "Cannot send TRUNC to peer sid: 3 peer zxid is from different epoch", OTHER, "WARN "),
        ("LearnerHandler", "Sending DIFF zxid=0x20  for peer sid: 2", HANDLER),
        ("LearnerHandler", "Unhandled scenario for peer sid: 3 fall back to use snapshot", OTHER, "ERROR"),
        ("LearnerHandler", SNAPSHOT, OTHER),
        ("LearnerHandler", "******* GOODBYE /127.0.0.12:42469 ********", HANDLER, "WARN "),
        ("LearnerHandler", "******* GOODBYE /127.0.0.14:1 ********", "LearnerHandler-/127.0.0.14:1", "WARN "),
    )  # fmt: skip
    inputs = {"max_committed": 0x20, "min_committed": 0x10, "last_processed": 0x20}
    assert summarize(parsed) == [
        ("learner_came", {"learner": 2, "address": "127.0.0.12:42469"}),
        ("learner_came", {"learner": 3, "observer": True, "address": "127.0.0.13:36661"}),
        ("sync_inputs", {"learner": 2, "peer_last": 0x15, **inputs}),
        ("sync_inputs", {"learner": 3, "peer_last": 0x16, **inputs}),
        ("sync_sent", {"learner": 2, "mode": "diff", "zxid": 0x20, "source": "memory"}),
        ("sync_sent", {"learner": 3, "mode": "snap", "zxid": 0x21, "crosses_epoch": True}),
        ("learner_lost", {"learner": 2, "address": "127.0.0.12:42469"}),
        ("learner_lost", {"address": "127.0.0.14:1"}),
    ]


def test_infers_diff_source() -> None:
    disk = "Use txnlog and committedLog for peer sid: 2"
    diff = ("LearnerHandler", "Sending DIFF zxid=0x20 for peer sid: 2", HANDLER)
    parsed = parse(
        diff,
        synchronizing(2, "0x20", HANDLER),
        diff,
        synchronizing(2, "0x1", HANDLER),
        ("LearnerHandler", disk, HANDLER),
        diff,
        synchronizing(2, "0x20", HANDLER),
        diff,
    )
    assert [event.source for event in parsed if isinstance(event, SyncSent)] == [
        None,
        "nothing",
        "disk",
        "nothing",
    ]


def test_ignores_trunc_for_learner_at_epoch_start() -> None:
    trunc = ("LearnerHandler", "Sending TRUNC zxid=0x10000000a  for peer sid: 2", HANDLER)
    parsed = parse(
        trunc,
        synchronizing(2, "0x200000000", HANDLER),
        trunc,
        synchronizing(2, "0x10000000b", HANDLER),
        trunc,
    )
    assert summarize(parsed)[2:] == [("sync_sent", {"learner": 2, "mode": "trunc", "zxid": 0x10000000A})]


def test_ignores_snap_for_unknown_learner() -> None:
    assert parse(("LearnerHandler", SNAPSHOT, HANDLER)) == []


def test_detects_each_process_start() -> None:
    config = ("QuorumPeerConfig", "Reading configuration from: zoo.cfg", "main")
    peer = ("QuorumPeerMain", "Starting quorum peer, myid=1", "main")
    release = ("Environment", "Server environment:zookeeper.version=3.9.5-abc, built", "main")
    looking = ("QuorumPeer", "LOOKING")

    def starts(*lines: tuple[str, ...]) -> list[tuple[str, str | None]]:
        return [
            (k, f.get("release")) for k, f in summarize(parse(*lines, after_start=False)) if k != "looking"
        ]

    first, unknown = ("started", "3.9.5"), ("started", None)
    assert starts(config, peer, release, looking, config, peer, release, looking) == [first, first]
    assert starts(config, peer, config, peer, release) == [unknown, first]
    assert starts(release, config, peer, looking, peer) == [first, unknown]
    assert starts(config, looking, release) == [unknown]
    assert starts(config, looking, release, release) == [unknown, first]
    assert starts(release) == [first]


def test_restart_resets_parser_state() -> None:
    parsed = parse(
        ("LearnerHandler", "Follower sid: 2 : info : 127.0.0.12:2888:3888:participant", HANDLER),
        ("QuorumPeer", "FOLLOWING"),
        ("QuorumPeerMain", "Starting quorum peer, myid=1", "main"),
        ("QuorumPeer", "LOOKING"),
        ("LearnerHandler", "******* GOODBYE /127.0.0.12:42469 ********", HANDLER),
    )
    assert kinds(parsed) == ["learner_came", "role_taken", "started", "looking", "learner_lost"]
    assert parsed[-1] == LearnerLost(
        track="s1/log",
        seq=5,
        server=1,
        wall=parsed[-1].wall,
        at="zookeeper.log:6",
        address="127.0.0.12:42469",
    )


def test_log_starting_mid_run_begins_with_missing(golden) -> None:
    parsed = parse(
        ("Follower", "Disconnected from leader (with address: /127.0.0.13:2888). Was connected for 1ms."),
        ("Follower", "shutdown Follower"),
        ("QuorumPeer", "LOOKING"),
        after_start=False,
    )
    golden(parsed[0].what)
    assert summarize(parsed) == [
        ("missing", {"what": parsed[0].what}),
        ("left", {"role": "following", "reason": "disconnected"}),
        ("looking", {}),
    ]
    phase = parse(
        ("QuorumPeer", "Peer state changed: leading - broadcast"),
        ("QuorumPeer", "LOOKING"),
        after_start=False,
    )
    assert kinds(phase) == ["missing", "phase_entered", "left", "looking"]


def test_reports_first_startup_error_only() -> None:
    parsed = parse(
        ("QuorumPeer", "Unable to load database on disk", "main", "ERROR"),
        "java.io.IOException: The current epoch, 2, is older than the last zxid, 12884901888\n",
        ("QuorumPeer", "Unable to load database on disk", "main", "ERROR"),
    )
    reason = "java.io.IOException: The current epoch, 2, is older than the last zxid, 12884901888"
    assert summarize(parsed) == [("refused", {"reason": reason})]


def test_parses_transactions_at_debug_and_trace() -> None:
    def request(zxid: str) -> str:
        return f"sessionid:0x3000012aab60000 type:delete cxid:0x3 zxid:{zxid} txntype:2 reqpath:n/a"

    worker = "CommitProcessor:1"
    parsed = parse(
        ("LearnerHandler", "Follower sid: 2 : info : 127.0.0.12:2888:3888:participant", HANDLER),
        ("Leader", "Ack zxid: 0x100000000", HANDLER, "TRACE"),
        ("Leader", f"Proposing:: {request('0x100000001')}", "ProcessThread(sid:1 cport:-1):", "DEBUG"),
        ("Leader", "Ack zxid: 0x100000001", HANDLER, "TRACE"),
        ("Leader", "Ack zxid: 0x100000001", "SyncThread:1", "TRACE"),
        ("Leader", "Ack zxid: 0x100000001", OTHER, "TRACE"),
        ("CommitProcessor", f"Committing request:: {request('0x100000001')}", HANDLER, "DEBUG"),
        ("FinalRequestProcessor", f"Processing request:: {request('0x100000001')}", worker, "DEBUG"),
        ("FinalRequestProcessor", f"Processing request:: {request('0xfffffffffffffffe')}", worker, "DEBUG"),
        ("CommitProcessor", f"Committing request:: {request('0x100000002')}", HANDLER, "DEBUG"),
        (
            "DataTree",
            "Digests are matching for Zxid: 100000001, Digest in log and actual tree: 155",
            worker,
            "DEBUG",
        ),
        ("FinalRequestProcessor", f"Processing request:: {request('0x100000002')}", worker, "DEBUG"),
        ("FinalRequestProcessor", f"Processing request:: {request('0x100000003')}", worker, "DEBUG"),
    )
    assert summarize(parsed)[1:] == [
        ("proposed", {"zxid": 0x100000001}),
        ("counted", {"zxid": 0x100000001, "sender": 2}),
        ("counted", {"zxid": 0x100000001, "sender": 1}),
        ("counted", {"zxid": 0x100000001}),
        ("committed", {"zxid": 0x100000001}),
        ("committed", {"zxid": 0x100000002}),
        ("applied", {"zxid": 0x100000001, "digest": 155}),
        ("applied", {"zxid": 0x100000002}),
        ("applied", {"zxid": 0x100000003}),
    ]


def test_alarm_keeps_message_text() -> None:
    text = "NEWLEADER ACK from sid: 1 is from a different epoch - current 0x200000000 received 0x100000007"
    assert summarize(parse(("Leader", text))) == [
        ("alarm", {"what": "foreign acknowledgement", "text": text})
    ]


def test_observer_connection_names_leader() -> None:
    parsed = parse(
        ("QuorumPeer", "OBSERVING"),
        ("Observer", "Observing new leader sid=3 addr=/127.0.0.13:2888"),
        (
            "Learner$LeaderConnector",
            "Successfully connected to leader, using address: /127.0.0.13:2888",
            "Connector",
        ),
    )
    assert summarize(parsed)[1:] == [("connected", {"address": "127.0.0.13:2888", "leader": 3})]


def test_counts_recognized_lines() -> None:
    stats = ParseStats()
    parse(("QuorumPeer", "LOOKING"), ("QuorumPeer", "tickTime set to 500"), "no log line\n", stats=stats)
    assert stats == ParseStats(lines=4, with_header=3, without_header=1, recognised=2)


def test_extracts_server_id() -> None:
    def sid(text: str | bytes) -> int | None:
        parsed = read_log_lines(io.BytesIO(text if isinstance(text, bytes) else text.encode()))
        return next(filter(None, map(extract_server_id, parsed)), None)

    starting = line("QuorumPeerMain", "Starting quorum peer, myid=12", "main")
    assert sid(line("ManagedUtil", "Log4j 1.2 jmx support found and enabled.", "main") + starting) == 12
    assert sid(line("QuorumPeer", "LOOKING", "QuorumPeer[myid=3]/0:0:0:0:0:0:0:0:2181")) == 3
    assert sid(starting.replace(" - INFO", " [myid:4] - INFO").replace(", myid=12", "")) == 4
    assert sid(line("Leader", "LEADING", "main")) is None
    assert sid(b"\xff\n") is None


def test_track_adopts_server_id_from_log() -> None:
    track = Track("log")
    raw = log(("FileTxnLog", "Creating new log file: log.1", "SyncThread"), ("QuorumPeer", "LOOKING"))
    assert [event.server for event in parse_server_log(read_log_lines(io.BytesIO(raw)), track)] == [
        None,
        None,
        1,
    ]


def format_known_line(known: tuple[str, str, Any, Any], thread: str) -> bytes:
    return line(known[0], known[1], thread).encode(errors="replace")


@pytest.mark.slow
@given(
    st.lists(
        st.builds(
            format_known_line,
            st.sampled_from(LINES),
            st.sampled_from([PEER, HANDLER, OTHER, "main", "SyncThread:1"]),
        )
        | st.binary(max_size=80).map(lambda raw: raw + b"\n")
    ),
    st.integers(0, 200),
)
def test_arbitrary_lines_yield_well_formed_events(lines: list[bytes], cut: int) -> None:
    stats = ParseStats()
    track = Track("s1/log", 1)
    parsed = list(
        parse_server_log(
            read_log_lines(io.BytesIO(b"".join(lines)[cut:]), "zookeeper.log", stats), track, stats
        )
    )
    assert [event.seq for event in parsed] == list(range(len(parsed)))
    assert bool(parsed) <= bool(stats.recognised)
    for event in parsed:
        encoded = msgspec.json.encode(event, enc_hook=str)
        assert (
            msgspec.json.decode(encoded, type=type(event), dec_hook=lambda kind, text: kind(int(text, 16)))
            == event
        )
    # These events say nothing about the quorum protocol, so they may precede a start or a gap.
    protocol = [event for event in parsed if not isinstance(event, (Warned, SessionEstablished, Standalone))]
    if protocol:
        assert isinstance(protocol[0], Started | Missing)
    roles = [event for event in parsed if isinstance(event, Started | RoleTaken | Left)]
    assert all(not isinstance(b, Left) for a, b in itertools.pairwise(roles) if isinstance(a, Left | Started))


@pytest.mark.slow
def test_bounds_number_of_tracked_threads() -> None:
    came = [
        ("LearnerHandler", "Follower sid: 2 not in the current config 0", f"LearnerHandler-/10.0.0.1:{port}")
        for port in range(MAX_LEARNER_THREADS + 2)
    ]
    lost = [
        ("LearnerHandler", f"******* GOODBYE /10.0.0.1:{port} ********", f"LearnerHandler-/10.0.0.1:{port}")
        for port in (0, MAX_LEARNER_THREADS + 1)
    ]
    assert [event.learner for event in parse(*came, *lost) if isinstance(event, LearnerLost)] == [None, 2]


def test_digest_is_not_attached_to_another_zxid() -> None:
    request = "sessionid:0x1 type:delete cxid:0x3 zxid:0x100000001 txntype:2 reqpath:n/a"
    parsed = parse(
        ("FinalRequestProcessor", f"Processing request:: {request}", "CommitProcessor:1", "DEBUG"),
        (
            "DataTree",
            "Digests are matching for Zxid: 100000002, Digest in log and actual tree: 5",
            "CommitProcessor:1",
        ),
    )
    assert summarize(parsed) == [
        ("applied", {"zxid": 0x100000001}),
        ("applied", {"zxid": 0x100000002, "digest": 5}),
    ]
