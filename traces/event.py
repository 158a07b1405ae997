"""The event schema: one class for each kind of observation in a recording.

Each event belongs to a *track*: the ordered event stream of one source, such as a server's log, its disk, one
direction of a connection, or a client's history. Events in a track are numbered consecutively, so a lost event is
detectable. Tracks are not ordered relative to each other: events on different tracks are related by their contents
(a vote, a packet, a zxid), never by timestamps. The exception is the tracks of one capture, ``wire/...``, which are
interleaved in frame order.

Zxids, rounds and session ids are integers here and hexadecimal strings in JSON (``0x100000003``), as in ZooKeeper's
logs. The upper 32 bits of a zxid are the epoch. ``None`` means that a field was not observed.

Tags and field names are part of the file format. Class docstrings are copied to ``docs/event.schema.json``, and their
first paragraphs to ``docs/reference/events.md``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, Self

import msgspec

from zabcheck.format_versions import EVENT_LOG
from zabcheck.traces.symptoms import SYMPTOMS

SCHEMA = EVENT_LOG.version
"""The schema version. Incremented when a field or kind is removed or changes its meaning."""


class Hex(int):
    """An integer that is printed and serialized in hexadecimal."""

    def __str__(self) -> str:
        return hex(self)

    __repr__ = __str__

    def __deepcopy__(self, memo: object) -> Self:
        return self


RoleName = Literal["looking", "following", "leading", "observing"]
PhaseName = Literal["election", "discovery", "synchronization", "broadcast"]
ModeName = Literal["diff", "trunc", "snap"]
# The operational problems that servers log, most severe first. A type checker cannot compute a `Literal`.
if TYPE_CHECKING:
    SymptomName = str
else:
    SymptomName = Literal[tuple(SYMPTOMS)]


class Base(
    msgspec.Struct,
    tag_field="kind",
    tag="base",
    omit_defaults=True,
    forbid_unknown_fields=True,
    kw_only=True,
):
    """The fields common to all events."""

    track: str
    """The name of the event's track.

    By convention ``s1/log``, ``s1/disk``, ``wire/3`` or ``client/a``. A server's second log is ``s1/2/log``, so
    that ``(track, seq)`` is unique in a recording.
    """
    seq: int
    """The position in the track: 0, 1, 2, ... without gaps."""
    server: int | None = None
    """The id (sid) of the server that the event concerns."""
    wall: float | None = None
    """Seconds since 1970 on the writer's clock, in the writer's time zone. Does not define an order."""
    at: str = ""
    """The source location: a file and a line, frame or byte offset."""

    def __deepcopy__(self, memo: object) -> Self:
        return self  # no rule changes an event, so the copies of a rule share it


TreeFaultName = Literal["differs", "digest mismatch", "damaged", "cannot start", "faulty start", "replaced"]
TreeFault = tuple[int, TreeFaultName]


class Probe(msgspec.Struct, omit_defaults=True, forbid_unknown_fields=True, kw_only=True):
    """A server's response to ``srvr`` or a similar command, or the failure to get one."""

    server: int
    mode: Literal[
        "leader", "follower", "observer", "standalone", "read-only", "not serving", "down", "unknown"
    ]
    zxid: Hex | None = None
    node_count: int | None = None
    builtin_node_count: int = 5
    """The node count of an empty tree, which depends on the release."""
    time: float | None = None
    """The start of the probe, counted like ``wall``."""
    utc_offset: int = 0
    """The seconds by which ``time`` is ahead of UTC."""
    error: (
        Literal[
            "connection refused",
            "timed out",
            "container not running",
            "not running",
            "command not in the whitelist",
            "TLS failure",
            "host not reached",
            "no response",
            "probe failed",
        ]
        | None
    ) = None
    is_collected: bool = False
    """Whether the probe was taken just before the logs were copied."""
    release: str | None = None
    at: str = ""
    """The file that had the response."""


class Recording(Base, tag="recording"):
    """The header: the schema, and the release and membership, or the model with its version, bounds and variants."""

    schema: int = SCHEMA
    release: str | None = None
    voters: tuple[int, ...] = ()
    observers: tuple[int, ...] = ()
    groups: dict[int, tuple[int, ...]] = {}
    """The members of each group of a hierarchical quorum."""
    weights: dict[int, int] = {}
    may_use_oracle: bool | None = None
    """Whether an oracle may let one of two voters lead alone. If an export does not say, it may."""
    upgrades_sessions: bool | None = None
    """Whether the servers can upgrade a local session, which a client may then use before its creation commits."""
    made_by: str | None = None
    model: str | None = None
    """The model's name, if the recording consists of a model's own steps."""
    bounds: dict[str, int | str] = {}
    """The scope options of that model."""
    logs: dict[int, int] = {}
    """The number of logs of each server that has several. They overlap, so each is validated separately."""
    variants: tuple[str, ...] = ()
    """The variants that were applied to the scope."""
    builtin: bool | None = None
    """Whether the model is the built-in one of that name. Release 0.1.0 does not say."""
    file_options: tuple[str, ...] = ()
    """The scope options that were read from a file, and so are missing from ``bounds``."""
    initial: dict[str, str] = {}
    """The fields of the initial state as formatted values, by field path."""
    model_version: int | None = None
    """The version of the model that exported the steps. Releases up to 0.2.0 do not say."""
    violates: str | None = None
    """The safety property that the exported steps violate, if they are a counterexample."""
    log_ends: dict[int, float] = {}
    """The time of the last line in each server's log. That line may have no event, but shows that the server ran."""
    info_logs: tuple[int, ...] = ()
    """The servers whose logs have a line at INFO level or below. That line may have no event either."""
    tree_faults: tuple[TreeFault, ...] = ()
    """The findings about data trees, which no event shows: each is a server id and the kind of fault."""
    refuted_mismatches: tuple[int, ...] = ()
    """The servers whose data trees do not confirm the digest mismatches that they logged."""
    last_probes: tuple[Probe, ...] = ()
    """The last probe of each server."""
    served_probes: tuple[Probe, ...] = ()
    """Every probe, also of an earlier archive, that shows a zxid of a server with a quorum."""
    surviving_archive: tuple[str, Hex] | None = None
    """The name and the last commit of an earlier archive whose commits have survived."""
    has_doubtful_files: bool = False
    """Whether the files of the exported recording had a reason against a pass that its events do not show."""
    event_count: int | None = None
    """The number of events after the header of an export, including those that a gap in ``seq`` shows to be lost."""


class Unrecognised(Base, tag="unrecognised"):
    """Input that no reader could interpret."""

    what: str


class Missing(Base, tag="missing"):
    """A gap in the source, such as a log that starts mid-run or a file that was deleted by rotation."""

    what: str


class Damaged(Missing, tag="damaged"):
    """A damaged transaction log or epoch file.

    ``last`` is the last zxid before the damage.
    """

    last: Hex | None = None
    fault: Literal["corrupt", "empty", "blank", "ignored"] = "corrupt"
    """A ``blank`` log has a partial header or only zeros. An ``ignored`` one ends early without an error."""
    zxid: Hex | None = None
    """The last of the intact records that ZooKeeper ignores."""


# Server lifecycle, from text logs


class Started(Base, tag="started"):
    """A server process started. Any previous process has stopped or crashed."""

    release: str | None = None


class Refused(Base, tag="refused"):
    """A server refused to start because of its stored data or its configuration."""

    reason: str


class Exited(Base, tag="exited"):
    """A server process is ending on a fatal error. Its other threads may still log a few lines."""

    code: int | None = None
    reason: str | None = None


class Standalone(Base, tag="standalone"):
    """The server process runs in standalone mode, outside any ensemble."""


class SessionEstablished(Base, tag="session_established"):
    """A server accepted a client's session, so the server was serving. Reported at most once per second."""


class Warned(Base, tag="warned"):
    """A server logged an operational problem."""

    symptom: SymptomName
    text: str | None = None
    """The innermost cause of the logged exception, or else the message."""
    milliseconds: int | None = None
    """The duration of a pause or an fsync, which ended when the line was logged."""
    count: int = 1
    """The number of occurrences that a rate-limited line reports, or the number of merged lines."""
    zxid: Hex | None = None
    """The zxid that a refused client has seen, or that of a transaction that is out of order."""
    last: Hex | None = None
    """The server's last zxid before ``zxid``."""
    occurrences: tuple[tuple[float, int], ...] = ()
    """The time and line number of each merged line. ``text`` is then that of a similar, earlier line."""

    def select_occurrence(self, index: int) -> Warned:
        """Return the event of one of the merged lines, or this event if it has none."""
        if not self.occurrences:
            return self
        wall, number = self.occurrences[index]
        at = f"{self.at.rpartition(':')[0]}:{number}"
        return msgspec.structs.replace(self, wall=wall, at=at, count=1, occurrences=())


class Loaded(Base, tag="loaded"):
    """The database was loaded from disk, at startup or after TRUNC. ``zxid`` is its last zxid."""

    zxid: Hex
    digest: int | None = None
    skipped: int = 0
    """The least number of transactions that the replay lacked, judging by the epoch of ``zxid`` alone."""
    snapshot: Hex | None = None
    """The zxid in the name of the snapshot that was loaded."""
    count: int | None = None
    """The number of transactions that were replayed on it."""


class Looking(Base, tag="looking"):
    """A server entered the LOOKING state, at startup or after leaving its role."""


class ElectionBegan(Base, tag="election_began"):
    """An election round began (``lookForLeader``). ``zxid`` is the zxid in the server's vote for itself."""

    zxid: Hex


class GroupsRead(Base, tag="groups_read"):
    """A server read a configuration with groups and weights. Its log does not show their values."""


class Steered(Base, tag="steered"):
    """A debugger set the next election round (``replay --on apache``), so its votes do not follow from earlier ones."""


class Notified(Base, tag="notified"):
    """A server received an election notification. Notifications from itself are the record of its own votes."""

    sender: int
    state: RoleName
    """The sender's state."""
    leader: int
    zxid: Hex
    epoch: Hex
    """``peerEpoch``."""
    round: Hex
    my_state: RoleName | None = None
    """The receiver's state."""
    version: Hex | None = None
    """The version of the sender's configuration, if it has one."""


class NotificationSent(Base, tag="notification_sent"):
    """A server sent an election notification or queued it for sending."""

    to: int
    leader: int
    zxid: Hex
    epoch: Hex
    round: Hex
    state: RoleName | None = None


class VoteTimeout(Base, tag="vote_timeout"):
    """No notification arrived within the timeout, so the server resent its vote."""

    milliseconds: int


class RoleTaken(Base, tag="role_taken"):
    """An election ended and the server took this role."""

    role: RoleName
    leader: int | None = None


class PhaseEntered(Base, tag="phase_entered"):
    """A server entered a phase of the protocol (``QuorumPeer.ZabState``)."""

    phase: PhaseName
    role: RoleName | None = None
    mode: ModeName | None = None


class Connected(Base, tag="connected"):
    """A learner connected to its leader."""

    address: str | None = None
    leader: int | None = None


class LearnerCame(Base, tag="learner_came"):
    """A leader received FOLLOWERINFO or OBSERVERINFO."""

    learner: int
    observer: bool = False
    address: str | None = None


class SyncInputs(Base, tag="sync_inputs"):
    """The zxids from which a leader chooses DIFF, TRUNC or SNAP for a learner."""

    learner: int
    max_committed: Hex
    min_committed: Hex
    last_processed: Hex
    peer_last: Hex


class SyncSent(Base, tag="sync_sent"):
    """A leader began to synchronize a learner by DIFF, TRUNC or SNAP."""

    learner: int
    mode: ModeName
    zxid: Hex | None = None
    """The end of the DIFF, the truncation point, or the snapshot's zxid."""
    source: Literal["nothing", "memory", "disk"] | None = None
    """The source of a DIFF's proposals: none (an empty DIFF), the committed log in memory, or the log on disk."""
    crosses_epoch: bool = False
    """Whether SNAP was chosen because a TRUNC would have crossed an epoch boundary."""


class SyncReceived(Base, tag="sync_received"):
    """A learner received DIFF, TRUNC or SNAP."""

    mode: ModeName
    zxid: Hex


class NewleaderReceived(Base, tag="newleader_received"):
    """A learner received NEWLEADER."""

    epoch: Hex | None = None


class EpochSet(Base, tag="epoch_set"):
    """A server wrote its ``currentEpoch`` file."""

    epoch: Hex


class NewleaderAcked(Base, tag="newleader_acked"):
    """A learner acknowledged NEWLEADER."""

    epoch: Hex | None = None


class Activated(Base, tag="activated"):
    """A quorum acknowledged NEWLEADER, which establishes the leader's epoch."""

    epoch: Hex
    supporters: tuple[int, ...] = ()
    """The servers that acknowledged, including the leader."""


class UptodateReceived(Base, tag="uptodate_received"):
    """A learner received UPTODATE and now serves clients."""


class FirstProposal(Base, tag="first_proposal"):
    """A learner received its first proposal after joining a leader."""

    zxid: Hex


class Unreached(Base, tag="unreached"):
    """A server failed to connect to an election peer or to its leader.

    If ``to`` is the server itself, it failed to listen on its election port.
    """

    to: int | None = None
    address: str | None = None
    reason: str | None = None
    is_quorum_port: bool = False
    """Whether the connection was a learner's to its leader, rather than an election connection."""


class Disconnected(Base, tag="disconnected"):
    """An accepted or established connection between servers failed. A learner reports its own as ``left``."""

    peer: int | None = None
    reason: str | None = None
    is_quorum_port: bool = False
    """Whether the connection was a leader's to a learner, rather than an election connection."""


class CallbackRequested(Base, tag="callback_requested"):
    """A server opened and closed an election connection to a peer with a higher id, which must now connect back."""

    peer: int


class Left(Base, tag="left"):
    """A server stopped leading, following or observing."""

    role: RoleName | None = None
    reason: str | None = None


class LearnerLost(Base, tag="learner_lost"):
    """A leader's connection to a learner closed."""

    learner: int | None = None
    address: str | None = None


class SnapshotTaken(Base, tag="snapshot_taken"):
    """A server began to write a snapshot at this zxid."""

    zxid: Hex
    file: str | None = None


class LogFileOpened(Base, tag="log_file_opened"):
    """A server created a transaction log file whose first record has this zxid."""

    zxid: Hex


class LoggedAgain(Base, tag="logged_again"):
    """A server logged a transaction whose zxid is not greater than the last logged zxid."""

    zxid: Hex
    last: Hex


class Alarm(Base, tag="alarm"):
    """A server reported a serious error, or the use of a feature that the model lacks."""

    what: Literal[
        "log thread died",
        "digest mismatch",
        "foreign acknowledgement",
        "replay failed",
        "null proposal",
        "failed check",
        "same id",
        "out of memory",
        "invalid snapshot",
        "database restored",
        "read-only mode",
    ]
    text: str | None = None
    zxid: Hex | None = None
    """For a digest mismatch: the transaction after which the digests differed. For a snapshot: that in its name.

    For a failed replay: the end of the snapshot, which the log does not reach.
    """
    is_resolved: bool = False
    """For a digest mismatch: true if the line was logged because the digests matched again."""
    is_in_recovery: bool = False
    """For a digest mismatch: true if the line shows that the server was loading its data at startup."""


class Configured(Base, tag="configured"):
    """A versioned configuration, read from a file, a transaction or a packet, or reported by a server."""

    version: Hex
    """The zxid of the reconfiguration that created it."""
    voters: tuple[int, ...]
    observers: tuple[int, ...] = ()
    groups: dict[int, tuple[int, ...]] = {}
    weights: dict[int, int] = {}
    committed: bool = False
    """True if some server activated the configuration; false if it may only have been proposed."""


class ElectionRestarted(Base, tag="election_restarted"):
    """A server changed its membership and reset its election round (``restartLeaderElection``)."""


# Individual transactions, from DEBUG or TRACE logs or from a server that records its own events


class Proposed(Base, tag="proposed"):
    """A leader proposed a transaction."""

    zxid: Hex
    body: Hex | None = None
    """The record's checksum; see `Record`."""


class Logged(Base, tag="logged"):
    """A server persisted a transaction to its log."""

    zxid: Hex
    body: Hex | None = None


class Counted(Base, tag="counted"):
    """A leader received an acknowledgement. For the leader's own acknowledgement, ``sender`` is its own sid."""

    zxid: Hex
    sender: int | None = None


class Committed(Base, tag="committed"):
    """A leader committed a transaction, or a learner was informed of the commit."""

    zxid: Hex


class Applied(Base, tag="applied"):
    """A server applied a transaction to its data tree."""

    zxid: Hex
    digest: int | None = None
    """The digest of the data tree after the transaction."""


# Contents of a data directory


class Image(Base, tag="image"):
    """The start of a disk image: the final disk or a named copy. The rest of the track lists its contents."""

    name: str = ""
    """The name of the copy; empty for the final disk."""


class Snapshot(Base, tag="snapshot"):
    """A snapshot file. Snapshots are fuzzy: writing began at ``zxid``, and later transactions may be included."""

    zxid: Hex
    valid: bool = True
    digest: int | None = None
    """The digest of the data tree at ``digest_zxid``."""
    digest_zxid: Hex | None = None
    fault: Literal["unfinished", "corrupt", "fatal"] | None = None
    """If it is not valid: ZooKeeper skips it unread, fails to load it and tries an older one, or exits."""


class LogFile(Base, tag="log_file"):
    """A transaction log file. Its records follow on the track."""

    zxid: Hex
    """The zxid in the file name."""


class Record(Base, tag="record"):
    """A record in a transaction log."""

    zxid: Hex
    body: Hex
    """The record's Adler-32 checksum and length as one number."""
    type: int | None = None
    session: Hex | None = None
    cxid: int | None = None
    digest: int | None = None
    """The digest of the data tree after the transaction, as computed by the leader."""
    path: str | None = None
    value: Hex | None = None
    """The checksum of the data written, computed like `body`. Set only for comparison with a client history."""
    made: tuple[str, ...] = ()
    """The znodes created, including those in a multi. Set only for a client history or a `Lock` queue."""
    gone: tuple[str, ...] = ()
    """The znodes deleted. Set under the same conditions as `made`."""
    bare_body: Hex | None = None
    """If the record ends with a digest, the `body` of a copy without it."""


class Torn(Base, tag="torn"):
    """A torn write: the last record of a log file is incomplete. Servers ignore such a record."""


class Epochs(Base, tag="epochs"):
    """The contents of the ``acceptedEpoch`` and ``currentEpoch`` files."""

    accepted: int | None = None
    current: int | None = None
    updating: bool = False
    """Whether ``updatingEpoch`` exists, in which case the next start adopts the accepted epoch as current."""
    pending: int | None = None
    """The content of ``currentEpoch.tmp``."""


# Packets between servers


class Handshake(Base, tag="handshake"):
    """The first message on an election connection, which identifies the connecting server."""

    sender: int
    address: str | None = None


class Sent(Base, tag="sent"):
    """A captured packet on a quorum connection, sent by ``server`` to ``to``.

    The track is one direction of one connection, so its packets arrived in track order.
    """

    connection: str
    """The connection's name, which is the same for both directions."""
    type: str
    """The name from ``Leader.java`` (FOLLOWERINFO, LEADERINFO, ACKEPOCH, DIFF, ...), or the number if unknown."""
    to: int | None = None
    zxid: Hex | None = None
    epoch: int | None = None
    """For ACKEPOCH: the sender's current epoch, or -1."""
    body: Hex | None = None
    """The checksum of a proposal; see `Record`."""
    bare_body: Hex | None = None


class Ballot(Base, tag="ballot"):
    """A captured notification on an election connection."""

    state: RoleName
    leader: int
    zxid: Hex
    epoch: Hex
    round: Hex
    to: int | None = None


class Closed(Base, tag="closed"):
    """One direction of a captured connection was closed."""

    connection: str


# Clients


class Operation(Base, tag="operation"):
    """A client request and its response. ``server`` is the server that the client was connected to."""

    client: str
    op: str
    start: float | None = None
    end: float | None = None
    ok: bool | None = None
    """``None`` if the client does not know whether the operation took effect."""
    path: str | None = None
    value: str | None = None
    """The data written or read."""
    version: int | None = None
    zxid: Hex | None = None
    """For a write: its zxid."""
    seen: Hex | None = None
    """The zxid in the reply header, which is the last zxid that the server had applied."""
    mzxid: Hex | None = None
    """For a read: the zxid of the write that it observed."""
    czxid: Hex | None = None
    error: str | None = None
    session: Hex | None = None
    ephemeral: bool = False
    """For a create: whether the znode ends with its session."""
    gone: tuple[str, ...] = ()
    """For a multi: the znodes that it deletes."""


class Claim(Base, tag="claim"):
    """A client asserts or withdraws a claim, such as holding a lock."""

    client: str
    belief: str
    of: str
    """The znode path that the claim concerns. Claims on the same path are mutually exclusive."""
    holds: bool
    """False if the client withdraws the claim."""
    seen: Hex
    """The last zxid that the client has seen."""
    session: Hex
    promise: str = "MutualExclusion"
    """The name of the property that conflicting claims violate."""
    token: int = 0
    """A fencing token, which must increase from one claimant to the next."""
    shared: bool = False
    """Whether other clients may hold the claim at the same time."""


class Lock(Base, tag="lock"):
    """A user's declaration that the children of this znode form a lock queue."""

    path: str


class SessionState(Base, tag="session_state"):
    """A client's connection state changed."""

    client: str
    state: str
    session: Hex | None = None


# Steps of a model


class Step(Base, tag="step"):
    """A model step, recorded by a simulation or by an implementation that runs the model's functions.

    The step is on the track of its actor. A skipped sequence number is an unobserved step. So is a step without a
    transition, which marks an unobserved step at the end of a track.
    """

    transition: str | None = None
    arguments: dict[str, str] = {}
    """The observed arguments as formatted values, by parameter name."""
    choices: tuple[int, ...] | None = None
    """The branch taken at each nondeterministic choice."""
    seen: dict[str, str] = {}
    """The observed fields of the resulting state as formatted values, by field path."""
    position: int | None = None
    """The step's position in the whole run, from 0, if the order across tracks is known."""


Event = (
    Recording | Unrecognised | Missing
    | Started | Refused | Loaded | Looking | ElectionBegan | Notified | NotificationSent | VoteTimeout | RoleTaken
    | PhaseEntered | Connected | LearnerCame | SyncInputs | SyncSent | SyncReceived | NewleaderReceived | EpochSet
    | NewleaderAcked | Activated | UptodateReceived | FirstProposal | Unreached | Disconnected | CallbackRequested
    | Left | LearnerLost | SnapshotTaken
    | LogFileOpened | LoggedAgain | Alarm | Steered | GroupsRead | Configured | ElectionRestarted
    | Exited | Standalone | SessionEstablished | Warned
    | Proposed | Logged | Counted | Committed | Applied
    | Image | Snapshot | LogFile | Record | Torn | Damaged | Epochs
    | Handshake | Sent | Ballot | Closed | Operation | Claim | Lock | SessionState | Step
)  # fmt: skip


def get_kind_name(event_class: type[Base]) -> str:
    """Return the event's key in the ``kinds`` of a report: its tag in CamelCase, such as ``RoleTaken``."""
    return str(event_class.__struct_config__.tag).title().replace("_", "")
