"""Meanings of the log lines of a server: one row for each kind of line, as data.

Read from the sources of releases 3.5 to 3.9 and of what will be 3.10, class by class; the texts are checked against
real logs. Where releases differ there is one row for each text, which may then share its meaning.

A row whose `Row.meaning` is a class of `event` says all by itself: what its pattern captures are the fields. Where it
is a word, the meaning depends on what was before, and `server_log` knows what to do.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.traces import event as e
from zabcheck.traces.event import Hex

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    Convert = Callable[[str], Any]

MAX_TEXT_CHARS = 400
"""Characters of a server's text that are kept in an event."""

MIN_DISTINCTIVE_PREFIX = 8
"""Characters at which the beginning of a text is long enough to be looked for anywhere in a line."""


class MessagePattern(NamedTuple):
    """A kind of line."""

    classes: tuple[str, ...]
    """that print it, without nested classes"""
    prefix: str
    """beginning of the text"""
    kind: type[e.Base] | str
    pattern: re.Pattern[str]
    """of what follows the start"""
    converters: Mapping[str, Convert]
    """for each group of the pattern, what makes a field of it"""
    constants: Mapping[str, Any]
    """fields that are the same for all lines of this kind"""

    def extract_fields(self, text: str) -> dict[str, Any] | None:
        """The fields that this text has, or nothing if it is of another kind, or if a number is too large to be one."""
        found = self.pattern.match(text, len(self.prefix))
        if found is None:
            return None
        try:
            return {
                **self.constants,
                **{
                    name: convert(found[name])
                    for name, convert in self.converters.items()
                    if found[name] is not None
                },
            }
        except ValueError:
            return None


def parse_long(written: str) -> int:
    """A signed 64-bit number."""
    value = int(written)
    if not -(1 << 63) <= value < 1 << 63:
        raise ValueError(written)
    return value


def parse_hex(written: str) -> Hex:
    """A zxid, a round or an epoch in hexadecimal; at most 16 digits are captured."""
    return Hex(int(written, 16))


def parse_long_as_hex(written: str) -> Hex:
    """A zxid or an epoch that is printed as Java prints a ``long``."""
    return Hex(parse_long(written) % (1 << 64))


def parse_zxid_epoch(written: str) -> Hex:
    """The epoch of a zxid."""
    return Hex(int(written, 16) >> 32)


def parse_sids(written: str) -> tuple[int, ...]:
    """A set of servers, such as ``1, 3``; while a change is pending, the union of two: ``[1, 3],[1, 4]``."""
    return tuple(sorted({parse_long(sid) for sid in re.findall(r"\d+", written)}))


def parse_address(written: str) -> str:
    """A socket address without the host name that Java puts before it."""
    host, _, rest = written.rpartition("/")
    return host + rest.removeprefix("<unresolved>") if rest.startswith("<") else rest


def strip_directory(written: str) -> str:
    """The name of a file without its folders."""
    return written.rpartition("/")[2]


def truncate_text(written: str) -> str:
    """A text of the server, not all of it if it is long."""
    return written[:MAX_TEXT_CHARS]


def capture_hex(group: str) -> str:
    """Pattern of a hexadecimal number with ``0x``."""
    return rf"0x(?P<{group}>[0-9a-f]{{1,16}})(?![0-9a-f])"


def capture_decimal(group: str) -> str:
    """Pattern of a decimal number."""
    return rf"(?P<{group}>-?\d{{1,20}})(?!\d)"


def define_message(
    classes: str,
    start: str,
    meaning: type[e.Base] | str,
    pattern: str = "",
    constants: Mapping[str, Any] | None = None,
    /,
    **fields: Convert,
) -> MessagePattern:
    """A row of the table; ``classes`` are separated by spaces."""
    return MessagePattern(
        tuple(classes.split()), start, meaning, re.compile(pattern), fields, constants or {}
    )


STATES = "LOOKING|FOLLOWING|LEADING|OBSERVING"
# A request that changes nothing has no zxid, which is printed as -2.
REQUEST = (
    r"sessionid:0x[0-9a-f]{1,16} type:\S{1,40} cxid:0x[0-9a-f]{1,16} zxid:(?!0xf{15})"
    + capture_hex("zxid")
    + " txntype:"
)

READING_CONFIG_MESSAGE = "Reading configuration from: "
STARTING_PEER_MESSAGE = "Starting quorum peer"
DEBUGGER_ROUND_MESSAGE = "zabcheck's debugger sets the round of the next election to "

STARTUP_PATTERNS = (
    define_message("QuorumPeerConfig", READING_CONFIG_MESSAGE, "configured"),
    define_message("QuorumPeerMain", STARTING_PEER_MESSAGE, "started", rf"(?:, myid={capture_decimal('sid')})?$", sid=parse_long),
    define_message(
        "Environment", "Server environment:zookeeper.version=", "release",
        r"(?P<release>[\d.]{1,40}(?:-(?:SNAPSHOT|alpha|beta))?)", release=str,
    ),
    *(
        define_message("QuorumPeerMain ZooKeeperServerMain", f"{what}, exiting abnormally", "refused")
        for what in ("Invalid arguments", "Invalid config", "Unable to access datadir", "Unable to start AdminServer",
                     "Unexpected exception")
    ),
    define_message("QuorumPeer", "Unable to load database on disk", "refused"),
    define_message("ZKDatabase", "Snapshot loaded in ", e.Loaded,
        rf"\d+ ms, highest zxid is {capture_hex('zxid')}, digest is {capture_decimal('digest')}$", zxid=parse_hex, digest=parse_long),
    define_message("QuorumPeer", "currentEpoch not found! Creating with a reasonable default of ", e.EpochSet, capture_decimal("epoch"),
        epoch=parse_long_as_hex),
    define_message("QuorumPeer", "", e.EpochSet, rf"\S{{1,4000}} found\. Setting current epoch to {capture_decimal('epoch')}\.$",
        epoch=parse_long_as_hex),
)  # fmt: skip

ELECTION_PATTERNS = (
    define_message("FastLeaderElection", DEBUGGER_ROUND_MESSAGE, e.Steered),
    define_message("FastLeaderElection", "New election. My id = ", e.ElectionBegan, rf" ?-?\d+, proposed zxid={capture_hex('zxid')}$",
        zxid=parse_hex),
    define_message("FastLeaderElection", "Notification: my state:", e.Notified,
        rf"(?P<my_state>{STATES}); n\.sid:{capture_decimal('sender')}, n\.state:(?P<state>{STATES}), n\.leader:{capture_decimal('leader')}, "
        rf"n\.round:{capture_hex('round')}, n\.peerEpoch:{capture_hex('epoch')}, n\.zxid:{capture_hex('zxid')}(?:,|$)"
        rf"(?: message format version:0x\d, n\.config version:(?!0x0){capture_hex('version')})?",
        my_state=str.lower, sender=parse_long, state=str.lower, leader=parse_long, round=parse_hex, epoch=parse_hex, zxid=parse_hex,
        version=parse_hex),
    define_message("FastLeaderElection", "restarting leader election", e.ElectionRestarted),
    define_message("QuorumPeer", "Restarting Leader Election", e.ElectionRestarted),
    # until 3.5; "peerEPoch" with or without a comma after it
    define_message("FastLeaderElection", "Notification: ", e.Notified,
        rf"(?:[0-9a-fx]{{1,18}} \(message format version\), )?{capture_decimal('leader')} \(n\.leader\), {capture_hex('zxid')} \(n\.zxid\), "
        rf"{capture_hex('round')} \(n\.round\), (?P<state>{STATES}) \(n\.state\), {capture_decimal('sender')} \(n\.sid\), "
        rf"{capture_hex('epoch')} \(n\.peerEPoch\),? (?P<my_state>{STATES}) \(my state\)".replace("EPoch", "E[pP]och"),
        my_state=str.lower, sender=parse_long, state=str.lower, leader=parse_long, round=parse_hex, epoch=parse_hex, zxid=parse_hex),
    define_message("FastLeaderElection", "Notification time out: ", e.VoteTimeout, rf"{capture_decimal('milliseconds')}(?: ms)?$",
        milliseconds=parse_long),
    define_message("FastLeaderElection", "Sending Notification: ", e.NotificationSent,
        rf"{capture_decimal('leader')} \(n\.leader\), {capture_hex('zxid')} \(n\.zxid\), {capture_hex('round')} \(n\.round\), {capture_decimal('to')} \(recipient\), "
        rf"-?\d+ \(myid\), {capture_hex('epoch')} \(n\.peerEpoch\)",
        leader=parse_long, zxid=parse_hex, round=parse_hex, to=parse_long, epoch=parse_hex),
    # later releases of 3.8, and 3.9
    define_message("FastLeaderElection", "Sending Notification: ", e.NotificationSent,
        rf"{capture_decimal('leader')} \(n\.leader\), {capture_hex('zxid')} \(n\.zxid\), {capture_hex('epoch')} \(n\.peerEpoch\), {capture_hex('round')} "
        rf"\(n\.round\), {capture_decimal('to')} \(recipient\)",
        leader=parse_long, zxid=parse_hex, round=parse_hex, to=parse_long, epoch=parse_hex),
    define_message("FastLeaderElection", "About to leave FLE instance: leader=", "elected", capture_decimal("leader"), leader=parse_long),
    *(
        define_message("QuorumCnxManager", f"Cannot open {kind} to ", "unreached",
            rf"{capture_decimal('to')} at election address (?P<address>\S{{1,300}})", to=parse_long, address=parse_address)
        for kind in ("channel", "secure channel")
    ),
    define_message("QuorumCnxManager", "Exception while listening", "deaf", r"(?: to address (?P<address>\S{1,300}))?$",
        address=parse_address),
    define_message("QuorumCnxManager", "We got a connection request from a server with our own ID", e.Alarm, "",
        {"what": "same id"}),
    define_message("QuorumPeer", "Failed to resolve address: ", "unreached", r"(?P<address>\S{1,300})", address=str),
)  # fmt: skip

ROLE_PATTERNS = (
    define_message("QuorumPeer", "LOOKING", "looking", "$"),
    define_message("QuorumPeer", "", "role", r"(?P<role>FOLLOWING|LEADING|OBSERVING)$", role=str.lower),
    define_message("Leader Follower", "", "role", r"(?P<role>FOLLOWING|LEADING) - LEADER ELECTION TOOK - ", role=str.lower),
    define_message("QuorumPeer", "Peer state changed: ", "phase",
        r"(?P<role>looking|following|leading|observing)(?: - (?P<phase>election|discovery|synchronization|broadcast))?"
        r"(?: - (?P<mode>diff|snap|trunc))?$",
        role=str, phase=str, mode=str),
    define_message("Leader", "Quit leading due to voter changed mind", "cause"),
    define_message("Leader", "Shutdown called", "leave", r"(?:\. For the reason (?P<reason>.*))?", {"role": "leading"},
        reason=truncate_text),
    define_message("Follower", "Exception when following the leader", "leave", "", {"role": "following"}),
    define_message("Observer", "Exception when observing the leader", "leave", "", {"role": "observing"}),
    define_message("Follower", "Disconnected from leader", "leave", "", {"role": "following", "reason": "disconnected"}),
    define_message("Observer", "Disconnected from leader", "leave", "", {"role": "observing", "reason": "disconnected"}),
    define_message("Follower", "shutdown ", "leave", "(?:called|Follower)", {"role": "following"}),
    define_message("Observer", "shutdown ", "leave", "(?:called|Observer)", {"role": "observing"}),
    define_message("QuorumPeer", "Unexpected exception", "leave_by_exception", "$"),
    define_message("QuorumPeer", "PeerState set to LOOKING", "leave"),
)  # fmt: skip

LEADER_PATTERNS = (
    define_message("LearnerHandler", "Follower sid: ", "learner",
        rf"{capture_decimal('learner')}(?: : info : (?P<info>.*)| not in the current config)", learner=parse_long, info=str),
    define_message("LearnerHandler", "Synchronizing with ", "inputs",
        rf"(?:Learner|Follower) sid: {capture_decimal('learner')} maxCommittedLog={capture_hex('max_committed')} "
        rf"minCommittedLog={capture_hex('min_committed')} lastProcessedZxid={capture_hex('last_processed')} peerLastZxid={capture_hex('peer_last')}",
        learner=parse_long, max_committed=parse_hex, min_committed=parse_hex, last_processed=parse_hex, peer_last=parse_hex),
    define_message("LearnerHandler", "Using committedLog for peer sid: ", "source", capture_decimal("learner"), {"source": "memory"},
        learner=parse_long),
    define_message("LearnerHandler", "Use txnlog and committedLog for peer sid: ", "source", capture_decimal("learner"), {"source": "disk"},
        learner=parse_long),
    define_message("LearnerHandler", "Sending DIFF zxid=", "diff", rf"{capture_hex('zxid')} {{1,2}}for peer sid: {capture_decimal('learner')}$",
        zxid=parse_hex, learner=parse_long),
    define_message("LearnerHandler", "Sending TRUNC zxid=", "trunc", rf"{capture_hex('zxid')} {{1,2}}for peer sid: {capture_decimal('learner')}$",
        zxid=parse_hex, learner=parse_long),
    # at DEBUG
    define_message("LearnerHandler", "Sending TRUNC to follower zxidToSend=", e.SyncSent,
        rf"{capture_hex('zxid')} for peer sid: ?{capture_decimal('learner')}$", {"mode": "trunc"}, zxid=parse_hex, learner=parse_long),
    define_message("LearnerHandler", "Cannot send TRUNC to peer sid: ", "crosses_epoch", capture_decimal("learner"), learner=parse_long),
    define_message("LearnerHandler", "Sending snapshot last zxid of peer is ", "snap",
        rf"0x[0-9a-f]+,? zxid of leader is 0x[0-9a-f]+,? sen[dt] zxid of db as {capture_hex('zxid')}", zxid=parse_hex),
    define_message("LearnerHandler", "******* GOODBYE ", "learner_lost", r"(?P<address>.*?) \*{8}$", address=parse_address),
    define_message("Leader", "Have quorum of supporters, sids: [", e.Activated,
        r"(?P<supporters>[][\d, ]{0,9999})\][^;]{0,9999}; starting up and setting last processed zxid: " + capture_hex("epoch"),
        supporters=parse_sids, epoch=parse_zxid_epoch),
    define_message("Leader", "NEWLEADER ACK from sid: ", e.Alarm, ".* is from a different epoch ",
        {"what": "foreign acknowledgement"}),
    define_message("Leader", "Going to commit null", e.Alarm, "", {"what": "null proposal"}),
    # at DEBUG and TRACE
    define_message("Leader", "Proposing:: ", e.Proposed, REQUEST, zxid=parse_hex),
    define_message("Leader", "Ack zxid: ", "acknowledged", capture_hex("zxid") + "$", zxid=parse_hex),
)  # fmt: skip

LEARNER_PATTERNS = (
    define_message("Observer", "Observing new leader sid=", "elected", capture_decimal("leader"), leader=parse_long),
    define_message("Learner", "Successfully connected to leader, using address: ", "connected", r"(?P<address>\S{1,300})$",
        address=parse_address),
    define_message("Learner", "Unexpected exception, ", "unreached",
        r"(?:connectToLeader exceeded|retries exceeded|tries=)[^/]{0,200}connecting to (?P<address>\S{1,300})$",
        address=parse_address),
    define_message("Learner", "Getting a diff from the leader ", e.SyncReceived, capture_hex("zxid"), {"mode": "diff"}, zxid=parse_hex),
    define_message("Learner", "Getting a snapshot from leader ", e.SyncReceived, capture_hex("zxid"), {"mode": "snap"}, zxid=parse_hex),
    define_message("Learner", "Truncating log to get in sync with the leader ", e.SyncReceived, capture_hex("zxid"), {"mode": "trunc"},
        zxid=parse_hex),
    define_message("Learner", "Learner received NEWLEADER message", e.NewleaderReceived),
    # from 3.8.5 and 3.9.2
    define_message("Learner", "Set the current epoch to ", e.EpochSet, capture_decimal("epoch") + "$", epoch=parse_long_as_hex),
    define_message("Learner", "Sent NEWLEADER ack to leader with zxid ", e.NewleaderAcked, r"(?P<epoch>[0-9a-f]{1,16})$",
        epoch=parse_zxid_epoch),
    define_message("Learner", "Learner received UPTODATE message", e.UptodateReceived),
    # The learner expects 1 after 0, which it takes for the last one when it joins.
    define_message("Learner Follower", "Got zxid ", e.FirstProposal, rf"{capture_hex('zxid')} expected 0x1$", zxid=parse_hex),
    # from 3.9.4
    define_message("Learner", "DIFF sync got first proposal ", e.FirstProposal, capture_hex("zxid") + "$", zxid=parse_hex),
    define_message("Learner", "Committing ", e.Alarm, r"\S+ but got no proposal", {"what": "null proposal"}),
    define_message("FollowerZooKeeperServer", "Committing ", e.Alarm, r"\S+ without seeing txn", {"what": "null proposal"}),
)  # fmt: skip

STORAGE_PATTERNS = (
    define_message("FileTxnSnapLog", "Snapshotting: ", e.SnapshotTaken, rf"{capture_hex('zxid')} to (?P<file>.{{1,4000}})$",
        zxid=parse_hex, file=strip_directory),
    define_message("FileTxnLog", "Creating new log file: log.", e.LogFileOpened, "(?P<zxid>[0-9a-f]{1,16})$", zxid=parse_hex),
    define_message("FileTxnLog", "Current zxid ", e.LoggedAgain, rf"{capture_decimal('zxid')} is <= {capture_decimal('last')} for ",
        zxid=parse_long_as_hex, last=parse_long_as_hex),
    define_message("ZooKeeperCriticalThread", "Severe unrecoverable error, from thread : SyncThread:", e.Alarm, "",
        {"what": "log thread died"}),
    define_message("", "java.lang.OutOfMemoryError", e.Alarm, "", {"what": "out of memory"}),
    *(
        define_message(printer, text, e.Alarm, "", {"what": "invalid snapshot"})
        for printer, text in (
            ("SnapStream", "Invalid snapshot "),
            ("FileSnap", "invalid snapshot "),
            ("FileSnap", "problem reading snap file "),
        )
    ),
    define_message("FileTxnSnapLog", "Highest txn zxid ", e.Alarm, r"\S+ is not covering the snapshot digest zxid ",
        {"what": "replay failed"}),
    define_message("DataTree", "First digest mismatch on txn: ", e.Alarm, "", {"what": "digest mismatch"}),
    define_message("RateLogger", "Message:Digests are not matching. Value is Zxid.", e.Alarm, "",
        {"what": "digest mismatch"}),
    # at DEBUG
    define_message("CommitProcessor", "Committing request:: ", e.Committed, REQUEST, zxid=parse_hex),
    define_message("FinalRequestProcessor", "Processing request:: ", "applying", REQUEST, zxid=parse_hex),
    define_message("DataTree", "Digests are matching for Zxid: ", "applied",
        rf"(?P<zxid>[0-9a-f]{{1,16}}), Digest in log and actual tree: {capture_decimal('digest')}$", zxid=parse_hex, digest=parse_long),
)  # fmt: skip

MESSAGE_PATTERNS = (
    STARTUP_PATTERNS
    + ELECTION_PATTERNS
    + ROLE_PATTERNS
    + LEADER_PATTERNS
    + LEARNER_PATTERNS
    + STORAGE_PATTERNS
)

PATTERNS_BY_CLASS = {
    "": MESSAGE_PATTERNS,
    **{
        outer: tuple(r for r in MESSAGE_PATTERNS if outer in r.classes)
        for outer in {c for r in MESSAGE_PATTERNS for c in r.classes}
    },
}
"""The rows that a line of a class may be of; where a layout names no class, all of them."""

PREFIXES_BY_CLASS = {outer: tuple(r.prefix for r in rows) for outer, rows in PATTERNS_BY_CLASS.items()}
"""Beginnings of the known lines of each class; most lines of a log have none of them."""

LOGGER_CLASSES = frozenset(outer.encode() for outer in PATTERNS_BY_CLASS if outer)
"""The classes whose lines are worth reading, for `log_lines`."""

KNOWN_MESSAGE_PATTERN = re.compile(
    b"|".join(
        re.escape(r.prefix.encode()) for r in MESSAGE_PATTERNS if len(r.prefix) >= MIN_DISTINCTIVE_PREFIX
    )
)
"""Beginnings of texts that are long enough to be looked for anywhere in a line."""

OWN_ID_PATTERN = re.compile(
    r"(?:Starting quorum peer, myid=|New election\. My id = {1,2}|About to leave FLE instance: .{1,60}, my id=|My id )"
    r"(\d{1,18})(?!\d)"
)
"""Texts in which a server names itself."""

KNOWN_THREAD_PATTERN = re.compile(
    rb"main\b|QuorumPeer|Worker(?:Receiver|Sender)\b|LearnerHandler-|Listener(?:Thread|Handler)|SyncThread:|ProcessThread\("
    rb"|CommitProc|LeaderConnector|Snapshot Thread|SessionTracker|NIO|PurgeTask"
)
"""Names of threads of a server."""


def logs_sync_details(release: str) -> bool:
    """False for 3.4, which prints neither NEWLEADER and UPTODATE nor the inputs of a synchronization.

    So there it says nothing that such a line is absent.
    """
    return not release.startswith("3.4.")


def match_message(outer: str, text: str) -> tuple[MessagePattern, dict[str, Any]] | None:
    """The row for a text that this class printed, and the fields in the text."""
    if text.startswith(PREFIXES_BY_CLASS.get(outer, ())):
        for kind in PATTERNS_BY_CLASS[outer]:
            if text.startswith(kind.prefix) and (fields := kind.extract_fields(text)) is not None:
                return kind, fields
    return None
