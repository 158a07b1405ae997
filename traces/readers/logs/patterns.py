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

TEXT_LIMIT = 400
"""Characters of a server's text that are kept in an event."""

TELLING = 8
"""Characters at which the beginning of a text is long enough to be looked for anywhere in a line."""


class Row(NamedTuple):
    """A kind of line."""

    classes: tuple[str, ...]
    """that print it, without nested classes"""
    start: str
    """beginning of the text"""
    meaning: type[e.Base] | str
    pattern: re.Pattern[str]
    """of what follows the start"""
    fields: Mapping[str, Convert]
    """for each group of the pattern, what makes a field of it"""
    constants: Mapping[str, Any]
    """fields that are the same for all lines of this kind"""

    def read(self, text: str) -> dict[str, Any] | None:
        """The fields that this text has, or nothing if it is of another kind, or if a number is too large to be one."""
        found = self.pattern.match(text, len(self.start))
        if found is None:
            return None
        try:
            return {
                **self.constants,
                **{
                    name: convert(found[name])
                    for name, convert in self.fields.items()
                    if found[name] is not None
                },
            }
        except ValueError:
            return None


def number(written: str) -> int:
    """A signed 64-bit number."""
    value = int(written)
    if not -(1 << 63) <= value < 1 << 63:
        raise ValueError(written)
    return value


def zxid(written: str) -> Hex:
    """A zxid, a round or an epoch in hexadecimal; at most 16 digits are captured."""
    return Hex(int(written, 16))


def decimal_hex(written: str) -> Hex:
    """A zxid or an epoch that is printed as Java prints a ``long``."""
    return Hex(number(written) % (1 << 64))


def epoch_of(written: str) -> Hex:
    """The epoch of a zxid."""
    return Hex(int(written, 16) >> 32)


def sids(written: str) -> tuple[int, ...]:
    """A set of servers, such as ``1, 3``; while a change is pending, the union of two: ``[1, 3],[1, 4]``."""
    return tuple(sorted({number(sid) for sid in re.findall(r"\d+", written)}))


def address(written: str) -> str:
    """A socket address without the host name that Java puts before it."""
    host, _, rest = written.rpartition("/")
    return host + rest.removeprefix("<unresolved>") if rest.startswith("<") else rest


def last_part(written: str) -> str:
    """The name of a file without its folders."""
    return written.rpartition("/")[2]


def limited(written: str) -> str:
    """A text of the server, not all of it if it is long."""
    return written[:TEXT_LIMIT]


def h(group: str) -> str:
    """Pattern of a hexadecimal number with ``0x``."""
    return rf"0x(?P<{group}>[0-9a-f]{{1,16}})(?![0-9a-f])"


def d(group: str) -> str:
    """Pattern of a decimal number."""
    return rf"(?P<{group}>-?\d{{1,20}})(?!\d)"


def row(
    classes: str,
    start: str,
    meaning: type[e.Base] | str,
    pattern: str = "",
    constants: Mapping[str, Any] | None = None,
    /,
    **fields: Convert,
) -> Row:
    """A row of the table; ``classes`` are separated by spaces."""
    return Row(tuple(classes.split()), start, meaning, re.compile(pattern), fields, constants or {})


STATES = "LOOKING|FOLLOWING|LEADING|OBSERVING"
# A request that changes nothing has no zxid, which is printed as -2.
REQUEST = (
    r"sessionid:0x[0-9a-f]{1,16} type:\S{1,40} cxid:0x[0-9a-f]{1,16} zxid:(?!0xf{15})"
    + h("zxid")
    + " txntype:"
)

FIRST = "Reading configuration from: "
STARTING = "Starting quorum peer"
STEERED = "zabcheck's debugger sets the round of the next election to "

START = (
    row("QuorumPeerConfig", FIRST, "configured"),
    row("QuorumPeerMain", STARTING, "started", rf"(?:, myid={d('sid')})?$", sid=number),
    row(
        "Environment", "Server environment:zookeeper.version=", "release",
        r"(?P<release>[\d.]{1,40}(?:-(?:SNAPSHOT|alpha|beta))?)", release=str,
    ),
    *(
        row("QuorumPeerMain ZooKeeperServerMain", f"{what}, exiting abnormally", "refused")
        for what in ("Invalid arguments", "Invalid config", "Unable to access datadir", "Unable to start AdminServer",
                     "Unexpected exception")
    ),
    row("QuorumPeer", "Unable to load database on disk", "refused"),
    row("ZKDatabase", "Snapshot loaded in ", e.Loaded,
        rf"\d+ ms, highest zxid is {h('zxid')}, digest is {d('digest')}$", zxid=zxid, digest=number),
    row("QuorumPeer", "currentEpoch not found! Creating with a reasonable default of ", e.EpochSet, d("epoch"),
        epoch=decimal_hex),
    row("QuorumPeer", "", e.EpochSet, rf"\S{{1,4000}} found\. Setting current epoch to {d('epoch')}\.$",
        epoch=decimal_hex),
)  # fmt: skip

ELECTION = (
    row("FastLeaderElection", STEERED, e.Steered),
    row("FastLeaderElection", "New election. My id = ", e.ElectionBegan, rf" ?-?\d+, proposed zxid={h('zxid')}$",
        zxid=zxid),
    row("FastLeaderElection", "Notification: my state:", e.Notified,
        rf"(?P<my_state>{STATES}); n\.sid:{d('sender')}, n\.state:(?P<state>{STATES}), n\.leader:{d('leader')}, "
        rf"n\.round:{h('round')}, n\.peerEpoch:{h('epoch')}, n\.zxid:{h('zxid')}(?:,|$)"
        rf"(?: message format version:0x\d, n\.config version:(?!0x0){h('version')})?",
        my_state=str.lower, sender=number, state=str.lower, leader=number, round=zxid, epoch=zxid, zxid=zxid,
        version=zxid),
    row("FastLeaderElection", "restarting leader election", e.ElectionRestarted),
    row("QuorumPeer", "Restarting Leader Election", e.ElectionRestarted),
    # until 3.5; "peerEPoch" with or without a comma after it
    row("FastLeaderElection", "Notification: ", e.Notified,
        rf"(?:[0-9a-fx]{{1,18}} \(message format version\), )?{d('leader')} \(n\.leader\), {h('zxid')} \(n\.zxid\), "
        rf"{h('round')} \(n\.round\), (?P<state>{STATES}) \(n\.state\), {d('sender')} \(n\.sid\), "
        rf"{h('epoch')} \(n\.peerEPoch\),? (?P<my_state>{STATES}) \(my state\)".replace("EPoch", "E[pP]och"),
        my_state=str.lower, sender=number, state=str.lower, leader=number, round=zxid, epoch=zxid, zxid=zxid),
    row("FastLeaderElection", "Notification time out: ", e.VoteTimeout, rf"{d('milliseconds')}(?: ms)?$",
        milliseconds=number),
    row("FastLeaderElection", "Sending Notification: ", e.NotificationSent,
        rf"{d('leader')} \(n\.leader\), {h('zxid')} \(n\.zxid\), {h('round')} \(n\.round\), {d('to')} \(recipient\), "
        rf"-?\d+ \(myid\), {h('epoch')} \(n\.peerEpoch\)",
        leader=number, zxid=zxid, round=zxid, to=number, epoch=zxid),
    # later releases of 3.8, and 3.9
    row("FastLeaderElection", "Sending Notification: ", e.NotificationSent,
        rf"{d('leader')} \(n\.leader\), {h('zxid')} \(n\.zxid\), {h('epoch')} \(n\.peerEpoch\), {h('round')} "
        rf"\(n\.round\), {d('to')} \(recipient\)",
        leader=number, zxid=zxid, round=zxid, to=number, epoch=zxid),
    row("FastLeaderElection", "About to leave FLE instance: leader=", "elected", d("leader"), leader=number),
    *(
        row("QuorumCnxManager", f"Cannot open {kind} to ", "unreached",
            rf"{d('to')} at election address (?P<address>\S{{1,300}})", to=number, address=address)
        for kind in ("channel", "secure channel")
    ),
    row("QuorumCnxManager", "Exception while listening", "deaf", r"(?: to address (?P<address>\S{1,300}))?$",
        address=address),
    row("QuorumCnxManager", "We got a connection request from a server with our own ID", e.Alarm, "",
        {"what": "same id"}),
    row("QuorumPeer", "Failed to resolve address: ", "unreached", r"(?P<address>\S{1,300})", address=str),
)  # fmt: skip

ROLE = (
    row("QuorumPeer", "LOOKING", "looking", "$"),
    row("QuorumPeer", "", "role", r"(?P<role>FOLLOWING|LEADING|OBSERVING)$", role=str.lower),
    row("Leader Follower", "", "role", r"(?P<role>FOLLOWING|LEADING) - LEADER ELECTION TOOK - ", role=str.lower),
    row("QuorumPeer", "Peer state changed: ", "phase",
        r"(?P<role>looking|following|leading|observing)(?: - (?P<phase>election|discovery|synchronization|broadcast))?"
        r"(?: - (?P<mode>diff|snap|trunc))?$",
        role=str, phase=str, mode=str),
    row("Leader", "Quit leading due to voter changed mind", "cause"),
    row("Leader", "Shutdown called", "leave", r"(?:\. For the reason (?P<reason>.*))?", {"role": "leading"},
        reason=limited),
    row("Follower", "Exception when following the leader", "leave", "", {"role": "following"}),
    row("Observer", "Exception when observing the leader", "leave", "", {"role": "observing"}),
    row("Follower", "Disconnected from leader", "leave", "", {"role": "following", "reason": "disconnected"}),
    row("Observer", "Disconnected from leader", "leave", "", {"role": "observing", "reason": "disconnected"}),
    row("Follower", "shutdown ", "leave", "(?:called|Follower)", {"role": "following"}),
    row("Observer", "shutdown ", "leave", "(?:called|Observer)", {"role": "observing"}),
    row("QuorumPeer", "Unexpected exception", "leave_by_exception", "$"),
    row("QuorumPeer", "PeerState set to LOOKING", "leave"),
)  # fmt: skip

AT_LEADER = (
    row("LearnerHandler", "Follower sid: ", "learner",
        rf"{d('learner')}(?: : info : (?P<info>.*)| not in the current config)", learner=number, info=str),
    row("LearnerHandler", "Synchronizing with ", "inputs",
        rf"(?:Learner|Follower) sid: {d('learner')} maxCommittedLog={h('max_committed')} "
        rf"minCommittedLog={h('min_committed')} lastProcessedZxid={h('last_processed')} peerLastZxid={h('peer_last')}",
        learner=number, max_committed=zxid, min_committed=zxid, last_processed=zxid, peer_last=zxid),
    row("LearnerHandler", "Using committedLog for peer sid: ", "source", d("learner"), {"source": "memory"},
        learner=number),
    row("LearnerHandler", "Use txnlog and committedLog for peer sid: ", "source", d("learner"), {"source": "disk"},
        learner=number),
    row("LearnerHandler", "Sending DIFF zxid=", "diff", rf"{h('zxid')} {{1,2}}for peer sid: {d('learner')}$",
        zxid=zxid, learner=number),
    row("LearnerHandler", "Sending TRUNC zxid=", "trunc", rf"{h('zxid')} {{1,2}}for peer sid: {d('learner')}$",
        zxid=zxid, learner=number),
    # at DEBUG
    row("LearnerHandler", "Sending TRUNC to follower zxidToSend=", e.SyncSent,
        rf"{h('zxid')} for peer sid: ?{d('learner')}$", {"mode": "trunc"}, zxid=zxid, learner=number),
    row("LearnerHandler", "Cannot send TRUNC to peer sid: ", "crosses_epoch", d("learner"), learner=number),
    row("LearnerHandler", "Sending snapshot last zxid of peer is ", "snap",
        rf"0x[0-9a-f]+,? zxid of leader is 0x[0-9a-f]+,? sen[dt] zxid of db as {h('zxid')}", zxid=zxid),
    row("LearnerHandler", "******* GOODBYE ", "learner_lost", r"(?P<address>.*?) \*{8}$", address=address),
    row("Leader", "Have quorum of supporters, sids: [", e.Activated,
        r"(?P<supporters>[][\d, ]{0,9999})\][^;]{0,9999}; starting up and setting last processed zxid: " + h("epoch"),
        supporters=sids, epoch=epoch_of),
    row("Leader", "NEWLEADER ACK from sid: ", e.Alarm, ".* is from a different epoch ",
        {"what": "foreign acknowledgement"}),
    row("Leader", "Going to commit null", e.Alarm, "", {"what": "null proposal"}),
    # at DEBUG and TRACE
    row("Leader", "Proposing:: ", e.Proposed, REQUEST, zxid=zxid),
    row("Leader", "Ack zxid: ", "acknowledged", h("zxid") + "$", zxid=zxid),
)  # fmt: skip

AT_LEARNER = (
    row("Observer", "Observing new leader sid=", "elected", d("leader"), leader=number),
    row("Learner", "Successfully connected to leader, using address: ", "connected", r"(?P<address>\S{1,300})$",
        address=address),
    row("Learner", "Unexpected exception, ", "unreached",
        r"(?:connectToLeader exceeded|retries exceeded|tries=)[^/]{0,200}connecting to (?P<address>\S{1,300})$",
        address=address),
    row("Learner", "Getting a diff from the leader ", e.SyncReceived, h("zxid"), {"mode": "diff"}, zxid=zxid),
    row("Learner", "Getting a snapshot from leader ", e.SyncReceived, h("zxid"), {"mode": "snap"}, zxid=zxid),
    row("Learner", "Truncating log to get in sync with the leader ", e.SyncReceived, h("zxid"), {"mode": "trunc"},
        zxid=zxid),
    row("Learner", "Learner received NEWLEADER message", e.NewleaderReceived),
    # from 3.8.5 and 3.9.2
    row("Learner", "Set the current epoch to ", e.EpochSet, d("epoch") + "$", epoch=decimal_hex),
    row("Learner", "Sent NEWLEADER ack to leader with zxid ", e.NewleaderAcked, r"(?P<epoch>[0-9a-f]{1,16})$",
        epoch=epoch_of),
    row("Learner", "Learner received UPTODATE message", e.UptodateReceived),
    # The learner expects 1 after 0, which it takes for the last one when it joins.
    row("Learner Follower", "Got zxid ", e.FirstProposal, rf"{h('zxid')} expected 0x1$", zxid=zxid),
    # from 3.9.4
    row("Learner", "DIFF sync got first proposal ", e.FirstProposal, h("zxid") + "$", zxid=zxid),
    row("Learner", "Committing ", e.Alarm, r"\S+ but got no proposal", {"what": "null proposal"}),
    row("FollowerZooKeeperServer", "Committing ", e.Alarm, r"\S+ without seeing txn", {"what": "null proposal"}),
)  # fmt: skip

STORAGE = (
    row("FileTxnSnapLog", "Snapshotting: ", e.SnapshotTaken, rf"{h('zxid')} to (?P<file>.{{1,4000}})$",
        zxid=zxid, file=last_part),
    row("FileTxnLog", "Creating new log file: log.", e.LogFileOpened, "(?P<zxid>[0-9a-f]{1,16})$", zxid=zxid),
    row("FileTxnLog", "Current zxid ", e.LoggedAgain, rf"{d('zxid')} is <= {d('last')} for ",
        zxid=decimal_hex, last=decimal_hex),
    row("ZooKeeperCriticalThread", "Severe unrecoverable error, from thread : SyncThread:", e.Alarm, "",
        {"what": "log thread died"}),
    row("", "java.lang.OutOfMemoryError", e.Alarm, "", {"what": "out of memory"}),
    *(
        row(printer, text, e.Alarm, "", {"what": "invalid snapshot"})
        for printer, text in (
            ("SnapStream", "Invalid snapshot "),
            ("FileSnap", "invalid snapshot "),
            ("FileSnap", "problem reading snap file "),
        )
    ),
    row("FileTxnSnapLog", "Highest txn zxid ", e.Alarm, r"\S+ is not covering the snapshot digest zxid ",
        {"what": "replay failed"}),
    row("DataTree", "First digest mismatch on txn: ", e.Alarm, "", {"what": "digest mismatch"}),
    row("RateLogger", "Message:Digests are not matching. Value is Zxid.", e.Alarm, "",
        {"what": "digest mismatch"}),
    # at DEBUG
    row("CommitProcessor", "Committing request:: ", e.Committed, REQUEST, zxid=zxid),
    row("FinalRequestProcessor", "Processing request:: ", "applying", REQUEST, zxid=zxid),
    row("DataTree", "Digests are matching for Zxid: ", "applied",
        rf"(?P<zxid>[0-9a-f]{{1,16}}), Digest in log and actual tree: {d('digest')}$", zxid=zxid, digest=number),
)  # fmt: skip

TABLE = START + ELECTION + ROLE + AT_LEADER + AT_LEARNER + STORAGE

BY_CLASS = {
    "": TABLE,
    **{
        outer: tuple(r for r in TABLE if outer in r.classes)
        for outer in {c for r in TABLE for c in r.classes}
    },
}
"""The rows that a line of a class may be of; where a layout names no class, all of them."""

STARTS = {outer: tuple(r.start for r in rows) for outer, rows in BY_CLASS.items()}
"""Beginnings of the known lines of each class; most lines of a log have none of them."""

CLASSES = frozenset(outer.encode() for outer in BY_CLASS if outer)
"""The classes whose lines are worth reading, for `log_lines`."""

TEXTS = re.compile(b"|".join(re.escape(r.start.encode()) for r in TABLE if len(r.start) >= TELLING))
"""Beginnings of texts that are long enough to be looked for anywhere in a line."""

OWN_ID = re.compile(
    r"(?:Starting quorum peer, myid=|New election\. My id = {1,2}|About to leave FLE instance: .{1,60}, my id=|My id )"
    r"(\d{1,18})(?!\d)"
)
"""Texts in which a server names itself."""

THREAD = re.compile(
    rb"main\b|QuorumPeer|Worker(?:Receiver|Sender)\b|LearnerHandler-|Listener(?:Thread|Handler)|SyncThread:|ProcessThread\("
    rb"|CommitProc|LeaderConnector|Snapshot Thread|SessionTracker|NIO|PurgeTask"
)
"""Names of threads of a server."""


def tells_all(release: str) -> bool:
    """False for 3.4, which prints neither NEWLEADER and UPTODATE nor the inputs of a synchronization.

    So there it says nothing that such a line is absent.
    """
    return not release.startswith("3.4.")


def recognise(outer: str, text: str) -> tuple[Row, dict[str, Any]] | None:
    """The row for a text that this class printed, and the fields in the text."""
    if text.startswith(STARTS.get(outer, ())):
        for kind in BY_CLASS[outer]:
            if text.startswith(kind.start) and (fields := kind.read(text)) is not None:
                return kind, fields
    return None
