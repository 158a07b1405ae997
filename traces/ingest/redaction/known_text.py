"""The phrases and names of ZooKeeper, the JDK and Python's libraries that are kept in redacted output.

See `phrases.Slot` for the placeholders. Use ``{n}`` only for a number that the program computes.
"""

import errno
import os
import re

from zabcheck import input_limits
from zabcheck.formats.config.server_line import SERVER_SYNTAX
from zabcheck.input_limits import InputLimit
from zabcheck.traces.ingest.redaction.phrases import parse_phrase
from zabcheck.traces.readers.logs.os_errors import EXPLANATION_BY_PATTERN
from zabcheck.traces.results.incident import LOST_CONNECTION_PATTERN

RATE_LOGGER_PREFIXES = ("", "Message:", "Message: ", "[{n} times] ", "[{n} times] Message: ")
ELECTION_MESSAGES = (
    "disconnected",
    "Quit leading due to voter changed mind",
    "Not sufficient followers synced, only synced with sids: {sids}",
    "Waiting for a quorum of followers, only synced with sids: {sids}",
    "Only {n} followers, need {n}",
    "Timeout while waiting for epoch from quorum",
    "Timeout while waiting for epoch to be acked by quorum",
    "Timeout while waiting for NEWLEADER to be acked by quorum",
    "Leaders epoch, {hex} is less than accepted epoch, {hex}",
    "Epoch of leader is lower",
    "Error: Epoch of leader is lower",
    "Follower is ahead of the leader",
    "leader summary: {n} (current epoch), {n} (last zxid)",
    "has a later activated configuration",
    "zxid lower 32 bits have rolled over, forcing re-election, and therefore new epoch start",
    "Forcing shutdown",
    "quorum Peer shutdown",
    "shutdown called",
    "shutdown Follower",
    "shutdown Observer",
    "shutdown Leader! reason: {}",
    "changes proposed in reconfig",
    "learned about role change",
    "First packet should have been NEWLEADER",
    "Missing signature",
    "NEWLEADER ACK from sid: {n} is from a different epoch - current {n} received {n}",
    "Going to commit null",
    "Committing {n}, but got no proposal",
    "Committing {hex} without seeing txn",
    "Committing zxid {n} but next pending txn {n}",
    "Not able to truncate the log {n}",
    "Got unexpected packet from leader",
    "We got a connection request from a server with our own ID",
    "This should be either a configuration error, or a bug",
    "Closing connection to peer due to transaction timeout",
    "connectToLeader exceeded on retries",
    "initLimit exceeded on retries",
    "Failed connect to {host}",
    "Leader failed to initialize any of the following sockets",
    "Got unrecognized protocol version {n}",
    "Unexpected exception",
    "Unexpected exception causing shutdown",
    "Unexpected exception causing shutdown while sock still open",
    "Exception while listening",
    "Severe unrecoverable error",
    "from thread : SyncThread:{n}",
    "exiting abnormally",
    "Exiting JVM with code {n}",
    'Cannot read field "hdr" because "pif" is null',
    'Cannot invoke "org.apache.zookeeper.txn.TxnHeader.getZxid()" because "pif.hdr" is null',
)
STORAGE_MESSAGES = (
    "Unable to load database on disk",
    "Unable to run quorum server",
    "Unable to access datadir",
    "No snapshot found, but there are log entries",
    "Something is broken",
    "This should only be allowed during upgrading",
    "The current epoch, {hex}, is older than the last zxid, {n}",
    "The accepted epoch, {hex} is less than the current epoch, {hex}",
    "Found {opaque} in {path}",
    "CRC check failed",
    "CRC corruption",
    "CRC corruption in snapshot {}",
    "Unreasonable length = {n}",
    "Unreasonable buffer length: {n}",
    "Not able to find valid snapshots in {path}",
    "Invalid snapshot {opaque}. len = {n}, byte = {n}",
    "Invalid snapshot {opaque}. too short, len = {n} bytes",
    "Invalid snapshot {}",
    "invalid snapshot {path}",
    "Read incorrect number of bytes from {path}",
    "problem reading snap file {path}",
    "Transaction log: {path} has invalid magic number {n} != {n}",
    "mismatching magic headers {n} !=  {n}",
    "Last transaction was partial",
    "Failed to process transaction type: {n} error: {}",
    "No log files found to truncate",
    "Unable to create data directory {path}",
    "Unable to create snap directory {path}",
    "Cannot write to data directory {path}",
    "Cannot write to snap directory {path}",
    "Missing data directory {path}, automatic data directory creation is disabled",
    "Missing snap directory {path}, automatic data directory creation is disabled",
    "Please create this directory manually",
    "Log directory has snapshot files",
    "Snapshot directory has log files",
    "Check if dataLogDir and dataDir configuration is correct",
    "Could not rename temporary file {path} to {path}",
    "Error occurred while purging",
    "Highest txn zxid {n} is not covering the snapshot digest zxid {n}",
    "which might lead to inconsistent state",
    "First digest mismatch on txn: {opaque}",
    *(
        f"{prefix}Digests are not matching. Value is Zxid{suffix}"
        for prefix in RATE_LOGGER_PREFIXES
        for suffix in ("", ". Value:{n}", ". Last value:{n}")
    ),
    "fsync-ing the write ahead log in {opaque} took {n}ms which will adversely effect operation latency.",
    "File size is {n} bytes",
    "See the ZooKeeper troubleshooting guide",
)
CONFIGURATION_MESSAGES = (
    "Invalid config",
    "Invalid arguments",
    "Invalid configuration, only one server specified",
    "Invalid server id: {n}",
    "Unable to start AdminServer",
    "Problem starting AdminServer on address {}",
    "Error processing {path}",
    "myid file is missing",
    "{path} file is missing",
    "My id {n} not in the peer list",
    "serverid {opaque} is not a number",
    *(f"{key} is not set" for key in ("dataDir", "tickTime", "initLimit", "syncLimit", "clientPort")),
    "clientPortAddress is set but clientPort is not set",
    "secureClientPortAddress is set but secureClientPort is not set",
    "minSessionTimeout must not be larger than maxSessionTimeout",
    "Unrecognised peertype: {opaque}",
    "Unrecognised parameter: {opaque}",
    "Address unresolved: {host}",
    "Missing election port for server: {n}",
    "Client and election port must be different",
    "Observers w/o participants is an invalid configuration",
    "Observers w/o quorum is an invalid configuration",
    "Invalid electionAlg value. Only 3 is supported",
    "{opaque} does not have the form {}",
    "{opaque} must be in a separate dynamic config file",
    "For input string: {opaque}",
    "Cannot boot MetricsProvider {opaque}",
)
CLIENT_MESSAGES = (
    "No authentication provider for scheme: {opaque}",
    "Authentication failed for scheme: {opaque}",
    "Len error",
    "Len error {n}",
    "A message from {host} with advertised length of {n} is either a malformed message or too large to process",
    "length is greater than jute.maxbuffer={n}",
    "Expiring session {session}, timeout of {n}ms exceeded",
    "Refusing session request for client {host} as it has seen zxid {n} our last zxid is {n} {}",
    "Refusing session({session}) request for client {host} as it has seen zxid {n} our last zxid is {n} {}",
    "client must try another server",
    "Got zxid {n} expected {n}",
    "Committed proposal cached out of order: {n} is not the next proposal of {n}",
    "Too many connections from {host} - max is {n}",
    "Too many connections max allowed is {n}",
    "Too many connections {n} - max is {n}",
    *(f"{prefix}Error accepting new connection" for prefix in RATE_LOGGER_PREFIXES),
    "Unable to read additional data from client",
    "ZooKeeperServer not running",
    "KeeperErrorCode = {} for {opaque}",
)
SECURITY_MESSAGES = (
    "Failed to create TrustManager",
    "Failed to create KeyManager",
    "Failed to verify host address: {host}",
    "Failed to verify hostname: {host}",
    "Failed to verify both host address and host name",
    "Failed to trust certificate {opaque}",
    "Error creating SSL context and options",
    "Unsuccessful handshake with session {session}",
    "Certificate for <{host}> doesn't match any of the subject alternative names: [{}]",
    "Certificate for <{host}> doesn't match common name of the certificate subject: {host}",
    "No subject alternative DNS name matching {host} found",
    "No subject alternative names matching IP address {host} found",
    "No subject alternative names present",
    "No name matching {host} found",
    "PKIX path building failed",
    "PKIX path validation failed",
    "unable to find valid certification path to requested target",
    "Path does not chain with any of the trust anchors",
    "the trustAnchors parameter must be non-empty",
    "validity check failed",
    "NotAfter: {opaque}",
    "NotBefore: {opaque}",
    "Received fatal alert",
    *("bad_certificate", "certificate_unknown", "certificate_expired", "certificate_required", "unknown_ca"),
    *("handshake_failure", "protocol_version", "internal_error", "unexpected_message", "decrypt_error"),
    "Remote host terminated the handshake",
    "the TLS handshake failed",
    "Blocked insecure connection attempt",
    "SSL peer shut down incorrectly",
    "Unsupported or unrecognized SSL message",
    "Unrecognized SSL message, plaintext connection",
    "not an SSL/TLS record: {opaque}",
    "Empty client certificate chain",
    "no cipher suites in common",
    "No appropriate protocol",
    "Keystore was tampered with, or password was incorrect",
    "keystore password was incorrect",
    "Invalid keystore format",
    "Cannot recover key",
    "Failed to authenticate using SASL",
    "Client failed to SASL authenticate",
    "Client {host} failed to SASL authenticate",
    "Closing client connection due to server requires client SASL {}",
    "Authentication failed against server addr: {host}",
    "SASL-authentication failed {}",
    "DIGEST-MD5: digest response format violation",
    "Mismatched response",
    "GSS initiate failed",
    "Clock skew too great",
    "Unable to locate a login configuration",
    "No JAAS configuration section named {opaque}",
    "Could not configure server because SASL configuration did not allow the {}",
)
JVM_MESSAGES = (
    *("Connection refused", "Connection reset", "Connection reset by peer", "Connection timed out"),
    *("connect timed out", "Connect timed out", "Read timed out", "Accept timed out", "Operation timed out"),
    *(
        "Socket closed",
        "Socket is closed",
        "Socket is not connected",
        "Broken pipe",
        "Write failed",
        "Read failed",
    ),
    *(
        "No route to host",
        "Host unreachable",
        "Host is unreachable",
        "Network is unreachable",
        "connect failed",
    ),
    *("Address already in use", "Address in use", "Address not available", "Cannot assign requested address"),
    *("Bind failed", "Failed to bind to {host}", "Unresolved address", "Unresolved address {host}"),
    *("Name or service not known", "Temporary failure in name resolution", "Name does not resolve"),
    *("nodename nor servname provided, or not known", "No address associated with hostname", "unknown host"),
    *("No space left on device", "Disk quota exceeded", "There is not enough space on the disk"),
    *("Read-only file system", "Permission denied", "Access is denied", "Operation not permitted"),
    *("Input/output error", "No such file or directory", "Too many open files", "File too large"),
    *("Is a directory", "Not a directory", "Stale file handle", "Stream closed", "sleep interrupted"),
    *("Java heap space", "GC overhead limit exceeded", "Direct buffer memory", "Metaspace"),
    *("unable to create new native thread", "unable to create native thread"),
    "Cannot reserve {n} bytes of direct buffer memory",
    "Requested array size exceeds VM limit",
    "Detected pause in JVM or host machine (eg GC): pause of approximately {n}ms",
    "Detected pause in JVM or host machine (eg GC): pause of approximately {n} ms",
    "total pause: info level: {n}, warn level: {n}",
)
SERVER_PHRASES = tuple(
    map(
        parse_phrase,
        (
            *ELECTION_MESSAGES,
            *STORAGE_MESSAGES,
            *CONFIGURATION_MESSAGES,
            *CLIENT_MESSAGES,
            *SECURITY_MESSAGES,
            *JVM_MESSAGES,
        ),
    )
)

# The messages that zabcheck quotes from its libraries, and its own that `own_text` does not extract.
LIBRARY_MESSAGES = (
    *(os.strerror(code) for code in errno.errorcode),
    *("JSON is malformed", "invalid character", "trailing characters", "Input data was truncated", "(byte {n})"),
    *("Expected `{}`, got `{}`", "Object missing required field `{field}`", "Object contains unknown field `{opaque}`"),
    *("Invalid value {quoted}", "Invalid enum value {quoted}", " - at `$.{field}`", "invalid literal for int() {}"),
    *("File is not a zip file", "Bad CRC-32 for file {quoted}", "Bad magic number for {}", "Not a gzipped file"),
    *("not a gzip file", "invalid header", "truncated header", "unexpected end of data", "empty file"),
    *("bad checksum", "Error {n} while decompressing data", "incorrect header check", "incorrect data check"),
    "Compressed file ended before the end-of-stream marker was reached",
    *("expected one argument", "the following arguments are required: PATH", "ignored explicit argument {quoted}"),
    *("unrecognized: {}", "connection {host}-{host}: {}", "internal error: {}"),
    "is not a zabcheck report",
    *(f"see `zabcheck {command} --help`" for command in ("validate", "trace", "explore")),
    *(limit.describe_excess("{}") for limit in vars(input_limits).values() if isinstance(limit, InputLimit)),
    *("got {quoted}", "expected a {n}-bit integer"),
    *("; assuming {}", f"use {SERVER_SYNTAX}"),
    *("{} is treated as {}", "{} is newer than the catalog and is treated as {}"),
)  # fmt: skip
LIBRARY_PHRASES = tuple(map(parse_phrase, LIBRARY_MESSAGES))
# JSON types, ZooKeeper versions, and the keys of zoo.cfg that define the ensemble.
OWN_NAME_PATTERN = re.compile(
    r"(?:(?:int|str|float|bool|null|array|object)(?: \| |\Z))+|(?:server|group|weight)\.[0-9]{1,3}"
    r"|3\.[0-9]{1,2}\.[0-9]{1,2}|dynamicConfigFile|tickTime|initLimit|syncLimit|clientPort|peerType|electionAlg|standaloneEnabled"
)

# Rules and advice search messages for these patterns. If only the original of a message matches, the text on the right
# is appended, so that redaction does not change the result. It is a template for `re.Match.expand`.
KEYWORDS = {
    re.compile(pattern): text
    for pattern, text in (
        (r"Leaders epoch, [0-9a-f]{1,16} is less than accepted epoch", r"\g<0>"),
        (r"less than accepted epoch|Epoch of leader is lower", r"\g<0>"),
        (r"Not sufficient followers|Only [0-9]+ followers|epoch from quorum|acked by quorum",
         "Not sufficient followers"),
        (r"No snapshot found(?:, but there are log entries)?|CRC check failed|is older than the last zxid", r"\g<0>"),
        (r"timed out", r"\g<0>"),
        (r"rolled over", r"\g<0>"),
        ("|".join(map(re.escape, EXPLANATION_BY_PATTERN.values())), r"\g<0>"),
        (r"(?:Exception|Error) at \w", "Exception at a method"),
        (r"not in the peer list", r"\g<0>"),
        (r"[Nn]o space left|Disk quota exceeded", r"\g<0>"),
        (r"OutOfMemory|heap space|buffer memory", r"\g<0>"),
        (r"JAAS configuration|(?i:jaas)[^ /]* \(No such file", "JAAS configuration"),
        (r"trustAnchors parameter must be non-empty", r"\g<0>"),
        (r"SSL(?:Handshake)?Exception|SSL message|fatal alert|certification path|PKIX|[Kk]eystore", "SSLException"),
    )
}  # fmt: skip
# These words are also common in paths and host names, so each is considered only for the event that a rule searches.
LEFT_KEYWORDS = {LOST_CONNECTION_PATTERN: "possibly a lost connection"}
UNREACHED_KEYWORDS = {re.compile("refused"): "refused"}

OPERATIONS = frozenset(
    "create set delete get exists children multi sync connect close end reconfig get_acls set_acls".split()  # noqa: SIM905
)
# Those of kazoo, Curator and the Java client.
SESSION_STATES = frozenset(
    """CONNECTED SUSPENDED LOST RECONNECTED READ_ONLY CONNECTING CONNECTED_RO CLOSED EXPIRED_SESSION AUTH_FAILED
    SyncConnected Disconnected Expired AuthFailed ConnectedReadOnly Closed""".split()  # noqa: SIM905
)
_KEEPER_ERRORS = """APIError AuthFailed BadArguments BadVersion ConnectionClosed ConnectionDropped ConnectionLoss
    DataInconsistency InvalidACL KazooTimeout Marshalling NewConfigNoQuorum NoAuth NoChildrenForEphemerals NoNode
    NodeExists NotEmpty NotReadOnly OperationTimeout QuotaExceeded ReconfigDisabled ReconfigInProgress RolledBack
    RuntimeInconsistency SessionExpired SessionMoved Timeout Unimplemented"""
CLIENT_ERRORS = frozenset(
    name + suffix for name in _KEEPER_ERRORS.split() for suffix in ("", "Error", "Exception")
)
EVENT_WRITERS = frozenset({"zabcheck", "zabcheck server", "zabcheck simulate", "zabcheck trace"})
