"""The table of symptoms: the operational problems that servers log.

The event schema, the log reader, the diagnosis and the reports all take their symptoms from `SYMPTOMS`. A new symptom
needs a row there, and an example of each of its messages in ``tests/traces/symptom_examples.py``.
"""

from dataclasses import KW_ONLY, dataclass
from enum import Enum, auto
from typing import NamedTuple


class Impact(Enum):
    """The effect of a symptom on the service, which decides whether it can explain an outage."""

    FAILED_WRITE = auto()
    """The server could not write its data. This is as `FATAL`, and its latest transactions may not be on disk."""
    FATAL = auto()
    """The server cannot continue. This explains why it stopped serving, without further evidence."""
    STALL = auto()
    """The server made no progress for a while. This explains why its peers timed out."""
    PEER = auto()
    """A connection to a server that the line does not name may have failed. This may explain any server's absence."""
    SERVER = auto()
    """Any other problem of the server. This may explain its absence, if it was logged during that absence."""
    CLIENT = auto()
    """Only some clients are affected. The summary lists this, but never as the cause of an outage."""
    CONSEQUENCE = auto()
    """As `CLIENT`, but the line results from the absence of the server that logged it."""
    ROUTINE = auto()
    """As `CLIENT`, but a healthy ensemble logs this all the time, so the summary omits it without ``--verbose``."""


class Message(NamedTuple):
    """A log message that shows a symptom, at any log level."""

    classes: str
    """The top-level Java classes that log it, without their packages, and separated by spaces.

    If a `RateLogger` logs it, name both ``RateLogger`` and the class that owns that logger, since a layout may show
    either. The prefixes of `RateLogger`, such as ``[3 times] Message:``, are then accepted and counted.
    """
    prefix: str
    """The literal start of the message, up to its first variable part."""
    pattern: str = ""
    """A regular expression that must match directly after the prefix, if other messages have the same prefix."""


@dataclass(frozen=True)
class Symptom:
    """How one symptom is recognized, described and classified."""

    noun: str
    """One occurrence, as in ``3 slow fsyncs on server 1``. It is singular, and its last word has a regular plural."""
    impact: Impact
    _: KW_ONLY
    explanation: str | None
    """A clause that is true of every occurrence. If it is ``None``, reports quote the first occurrence instead."""
    advice: str | None
    """The name of the `AdviceKind` to recommend. If it is ``None``, the advice is to read the line.

    Unless the symptom `is_uniform`, a pattern in `known_errors.REMEDIES` that matches the line takes precedence.
    """
    cause: str = "OTHER"
    """The name of the `CauseKind` that is reported with that advice."""
    messages: tuple[Message, ...] = ()
    """A message from which a number is read into the event belongs in `patterns.SYMPTOM_PATTERNS` instead."""
    exceptions: tuple[str, ...] = ()
    """Substrings that show the symptom in any warning or error, or in the exceptions that are logged with it."""
    is_uniform: bool = False
    """Whether all occurrences are one problem. Otherwise, a diagnosis quotes each wording separately."""
    is_frequent: bool = False
    """Whether a busy server may log it for each request or connection, so that the reader merges its lines."""

    def __post_init__(self) -> None:
        if not self.noun or "" in (self.explanation, *self.exceptions):
            raise ValueError(f"a symptom has an empty text: {self}")
        if not (
            isinstance(self.exceptions, tuple) and all(isinstance(each, Message) for each in self.messages)
        ):
            raise TypeError(
                f"the messages and exceptions of {self.noun!r} must be tuples; is a comma missing?"
            )


# The log reader appends this to an unknown error of a file operation.
DISK_ERROR = "probably a disk error"

# Most severe first, which is the order in reports. The keys are stored in event files and results: never rename one.
SYMPTOMS = {
    "disk full": Symptom("disk-full error", Impact.FAILED_WRITE,
        explanation=None, advice="FREE_DISK_SPACE", cause="DISK_FULL",
        exceptions=("No space left on device", "Disk quota exceeded", "not enough space on the disk")),
    "disk unwritable": Symptom("unwritable-disk error", Impact.FAILED_WRITE,
        explanation=None, advice="CHECK_FILE_ACCESS",
        exceptions=("Read-only file system", "(Permission denied)", "AccessDeniedException", "Input/output error",
            "Unable to create data directory", "Unable to create snap directory",
            "Cannot write to data directory", "Cannot write to snap directory", DISK_ERROR)),
    "out of memory": Symptom("out-of-memory error", Impact.FATAL,
        explanation=None, advice="ADD_MEMORY", cause="OUT_OF_MEMORY",
        exceptions=("OutOfMemoryError", "OutOfDirectMemoryError")),
    "zxid out of order": Symptom("out-of-order transaction", Impact.SERVER, explanation=None, advice=None),
    "jvm pause": Symptom("JVM pause", Impact.STALL,
        explanation="garbage collection or the host stopped the process",
        advice="CHECK_PAUSES", cause="UNRESPONSIVE_SERVER", is_uniform=True),
    "slow fsync": Symptom("slow fsync", Impact.STALL,
        explanation="writes waited for the disk of the transaction log",
        advice="CHECK_DISK_LATENCY", cause="UNRESPONSIVE_SERVER", is_uniform=True),
    "configuration error": Symptom("configuration error", Impact.SERVER,
        explanation=None, advice="FIX_CONFIGURATION", cause="CONFIGURATION_ERROR",
        messages=(
            Message("QuorumPeerConfig", "Invalid configuration, only one server specified"),
            Message("QuorumCnxManager", "Invalid server id: "),
            Message("PrepRequestProcessor", "Reconfig operation requested but reconfig feature is")),
        exceptions=("ConfigException", "DirContentCheckException", "not in the peer list", "myid file is missing",
            "automatic data directory creation is disabled")),
    "tls failure": Symptom("TLS failure", Impact.PEER,
        explanation=None, advice="CHECK_TLS", cause="TLS_FAILURE",
        messages=(
            Message("NettyServerCnxnFactory", "Unsuccessful handshake with session "),
            Message("ZKTrustManager", "Failed to verify host"),
            Message("X509AuthenticationProvider", "Failed to trust certificate"),
            Message("X509Util", "Error creating SSL context and options")),
        exceptions=("javax.net.ssl.", "SSLException", "SSLHandshakeException", "NotSslRecordException", "X509Exception",
            "java.security.cert.", "sun.security.validator.", "sun.security.provider.certpath.", "trustAnchors",
            "Failed to create TrustManager", "Failed to create KeyManager", "UnrecoverableKeyException")),
    "sasl failure": Symptom("SASL failure", Impact.PEER,
        explanation=None, advice="CHECK_SASL", cause="SASL_FAILURE",
        messages=(
            Message("SaslQuorumAuthServer", "Failed to authenticate using SASL"),
            Message("ZooKeeperServer", "Client failed to SASL authenticate"),
            Message("ZooKeeperServer", "Closing client connection due to server requires client SASL"),
            Message("AuthenticationHelper", "Client authentication scheme(s) "),
            Message("ZooKeeperServer", "Client ", r"\S{1,300} failed to SASL authenticate")),
        exceptions=("SaslException", "LoginException", "GSSException", "KrbException", "JAAS configuration",
            "SASL-authentication failed")),
    "request too large": Symptom("oversized request", Impact.SERVER,
        explanation="the length exceeds jute.maxbuffer, or the sender is not a ZooKeeper client",
        advice="CHECK_REQUEST_SIZE", cause="CLIENT_REJECTED",
        exceptions=("Len error", "Unreasonable length")),
    "learner timeout": Symptom("follower timeout", Impact.PEER,
        explanation="a follower did not acknowledge a proposal within syncLimit", advice=None,
        messages=(Message("LearnerHandler", "Closing connection to peer due to transaction timeout"),)),
    "client zxid ahead": Symptom("client rejection", Impact.CLIENT,
        explanation="the client has seen a newer zxid than the server has",
        advice="CHECK_CLIENT_ZXID", cause="CLIENT_REJECTED", is_uniform=True),
    "connection limit": Symptom("refused connection", Impact.CLIENT,
        explanation="maxClientCnxns or maxCnxns was reached",
        advice="CHECK_CONNECTION_COUNT", cause="CLIENT_REJECTED", is_uniform=True, is_frequent=True,
        messages=(
            Message("NIOServerCnxn NIOServerCnxnFactory NettyServerCnxnFactory ServerCnxnFactory",
                "Too many connections "),
            Message("RateLogger NIOServerCnxnFactory", "Error accepting new connection: ", "Too many connections"))),
    # Up to 3.6, DataTree logs it, and all limits are soft. Later releases log it only with enforceQuota.
    "quota exceeded": Symptom("quota warning", Impact.CLIENT,
        explanation="a write would leave a subtree above its quota; only a hard limit rejects it",
        advice="CHECK_QUOTA", is_uniform=True, is_frequent=True,
        messages=(Message("DataTree RateLogger ZooKeeperServer", "Quota exceeded: "),)),
    "session expired": Symptom("expired session", Impact.CLIENT,
        explanation="no heartbeat arrived within the session timeout",
        advice="CHECK_CLIENT", is_uniform=True, is_frequent=True,
        messages=(Message("ZooKeeperServer", "Expiring session 0x"),)),
    "not serving": Symptom("unserved client connection", Impact.CONSEQUENCE,
        explanation="a client connected while the server had no leader",
        advice="CHECK_QUORUM", is_uniform=True, is_frequent=True,
        exceptions=("ZooKeeperServer not running", "ZK down")),
    "client disconnected": Symptom("client disconnection", Impact.ROUTINE,
        explanation="a client closed its connection without closing its session",
        advice="CHECK_CLIENT", is_uniform=True, is_frequent=True,
        exceptions=("Unable to read additional data from client", "CancelledKeyException")),
    "client warning": Symptom("client warning", Impact.ROUTINE,
        explanation=None, advice="CHECK_APPLICATION", is_frequent=True,
        messages=(
            Message("PrepRequestProcessor", "Got user-level KeeperException when processing "),
            Message("ZooKeeperServer", "Connection request from old client "),
            Message("ZooKeeperServer", "No authentication provider for scheme: "),
            Message("ZooKeeperServer", "Authentication failed for scheme: "))),
    # Any other ERROR line or exception. ZooKeeper logs the listed ones as warnings, and goes on failing.
    "error": Symptom("other error", Impact.SERVER,
        explanation=None, advice=None,
        exceptions=("Too many open files", "NoClassDefFoundError", "NoSuchMethodError", "Too busy to snap",
            "Follower is ahead of the leader")),
}  # fmt: skip


def select_symptoms(*impacts: Impact) -> tuple[str, ...]:
    """Return the names of the symptoms that have one of these impacts."""
    return tuple(name for name, symptom in SYMPTOMS.items() if symptom.impact in impacts)


CLIENT_SYMPTOMS = select_symptoms(Impact.CLIENT, Impact.CONSEQUENCE, Impact.ROUTINE)
CONSEQUENCE_SYMPTOMS = select_symptoms(Impact.CONSEQUENCE)
ROUTINE_SYMPTOMS = select_symptoms(Impact.ROUTINE)
