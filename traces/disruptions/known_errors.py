"""The errors that zabcheck recognizes, with the cause that each shows and its next step.

No step here moves stored data, because an error message cannot show that another server has a complete copy.
Advice that changes a server needs a case in ``tests/real/test_remedies.py``.
"""

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.history.load_failures import DAMAGED_DATA_PATTERN, PATTERN_BY_START_FAILURE
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.disruption import CauseKind
from zabcheck.traces.results.incident import ErrorCause
from zabcheck.traces.symptoms import DISK_ERROR, SYMPTOMS

if TYPE_CHECKING:
    from zabcheck.traces.event import SymptomName
    from zabcheck.traces.results.incident import ReportedError


class Remedy(NamedTuple):
    """The advice for server errors that match a regular expression, or have a given cause or symptom."""

    # Searched in "ABOUT SERVER_MESSAGE ADDRESS", from the fields of a `ReportedError`.
    pattern: str | None
    advice: AdviceKind
    # The `about`, and the `cause` or `symptom`, of errors that match regardless of the pattern.
    cause: tuple[str, ErrorCause | SymptomName] | None = None
    kind: CauseKind = CauseKind.OTHER

    def matches(self, error: ReportedError) -> bool:
        text = f"{error.about} {error.server_message} {error.address}"
        return (error.about, error.cause or error.symptom) == self.cause or bool(
            self.pattern and re.search(self.pattern, text)
        )


# At most 8 digits: a length of 100 MB or more, like a negative one, is more likely a corrupt file.
RECORD_LENGTH_PATTERN = "Unreasonable length = ([0-9]{1,8})(?![0-9])"
# The message of FileNotFoundException is a path, and the reason in the language of the host.
FILE_ERROR_PATTERN = r"^\w+ \S*[/\\][^\s:]+ \(|AccessDenied|NoSuchFile"
HANDSHAKE_KINDS = (CauseKind.TLS_FAILURE, CauseKind.SASL_FAILURE)


def _define_remedy(name: SymptomName, pattern: str | None = None) -> Remedy:
    """Return the remedy in a symptom's row. It also applies to any other error that matches the pattern."""
    symptom = SYMPTOMS[name]
    return Remedy(pattern, AdviceKind[symptom.advice or ""], ("warn", name), CauseKind[symptom.cause])


# The first match applies.
REMEDIES = (
    # These do not depend on the text, which may contain a user's path.
    *(_define_remedy(name) for name, symptom in SYMPTOMS.items() if symptom.advice and symptom.is_uniform),
    Remedy("less than accepted epoch|Epoch of leader is lower", AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH,
        kind=CauseKind.EPOCH_AHEAD),
    Remedy(None, AdviceKind.FIND_STOP_REASON, ("stop", ErrorCause.SILENT_EXIT)),
    Remedy("^id", AdviceKind.ASSIGN_UNIQUE_IDS, kind=CauseKind.DUPLICATE_ID),
    Remedy(r"^listen.*Unresolved address.*(?<! None)$", AdviceKind.FIX_NAME_RESOLUTION, kind=CauseKind.UNRESOLVED_HOST),
    Remedy("^(?:listen|warn).*Unresolved address", AdviceKind.FIX_LISTEN_ADDRESS, kind=CauseKind.UNRESOLVED_HOST),
    Remedy("^listen.*(?:already|Port) in use"
        "|^(?:listen|start|join|stop).*(?:assign requested address|Address not available)",
        AdviceKind.FIX_LISTEN_ADDRESS, ("listen", ErrorCause.UNSPECIFIED), CauseKind.BIND_ERROR),
    Remedy("not in the peer list", AdviceKind.ADD_TO_PEER_LIST, kind=CauseKind.CONFIGURATION_ERROR),
    Remedy("Invalid server id", AdviceKind.COMPARE_SERVER_LISTS, kind=CauseKind.CONFIGURATION_ERROR),
    _define_remedy("disk full", "[Nn]o space le|Disk quota exceeded"),
    Remedy(DISK_ERROR, AdviceKind.CHECK_DISK),
    Remedy("Too many open files|File too large|unable to create (?:new )?native thread", AdviceKind.CHECK_LIMITS),
    _define_remedy("out of memory", "OutOfMemory|heap space|buffer memory|GC overhead limit"),
    Remedy(DAMAGED_DATA_PATTERN, AdviceKind.BACK_UP_BEFORE_REPAIR, kind=CauseKind.DAMAGED_DATA),
    Remedy(f"^(?:start|join|leave|learner) {RECORD_LENGTH_PATTERN}", AdviceKind.RAISE_MAX_BUFFER,
        kind=CauseKind.CONFIGURATION_ERROR),
    Remedy("Check if dataLogDir and dataDir configuration", AdviceKind.FIX_DATA_DIRECTORY_SETTINGS,
        kind=CauseKind.CONFIGURATION_ERROR),
    Remedy(r"^start .*(?:JAAS configuration|(?i:jaas)[^ /]* \(No such file|Unable to locate a login configuration)",
        AdviceKind.FIX_JAAS_FILE, kind=CauseKind.CONFIGURATION_ERROR),
    Remedy("^start .*(?:LoginException|KrbException)", AdviceKind.CHECK_SERVER_LOGIN, kind=CauseKind.SASL_FAILURE),
    Remedy("trustAnchors parameter must be non-empty", AdviceKind.FIX_TRUST_STORE, kind=CauseKind.TLS_FAILURE),
    # These come from the client port. The errors of connections between servers are not mere warnings.
    Remedy("^warn .*(?:Unsuccessful handshake|SSL/TLS record|fatal alert|Failed to trust|Empty client certificate)",
        AdviceKind.CHECK_CLIENT_TLS, kind=CauseKind.CLIENT_REJECTED),
    Remedy("^warn (?:Client .*SASL|Client authentication scheme|Closing client connection)", AdviceKind.CHECK_SASL,
        kind=CauseKind.CLIENT_REJECTED),
    _define_remedy("tls failure", "Failed to create (?:Trust|Key)Manager|SSL(?:Handshake)?Exception|SSL message"
        "|SSL/TLS record|fatal alert|certification path|PKIX|[Kk]eystore|terminated the handshake|SSL peer shut down"
        "|TLS handshake failed|Blocked insecure connection|subject alternative|^(?:reach|join) Not(?:After|Before)"),
    _define_remedy("sasl failure", "Authentication failed against|DIGEST-MD5|GSS initiate failed"),
    Remedy("(?:Address|Port) (?:already )?in use|start(?:ing)? AdminServer|Failed to bind to",
        AdviceKind.FREE_PORTS, kind=CauseKind.BIND_ERROR),
    Remedy("^stop As I'm leaving the listener thread|failed to initialize any of the following sockets",
        AdviceKind.FIX_LISTEN_ADDRESS, kind=CauseKind.BIND_ERROR),
    _define_remedy("configuration error", "^start (?:Error processing |.*file is missing|[^ ]+ is not set|serverid "
        "|Unrecognised |Address unresolved|.*does not have the form|Missing election port"
        "|For input string|.* must (?:not )?be |.* invalid configuration|Invalid (?:config|arguments),)"),
    _define_remedy("disk unwritable", "Read-only file system|Permission denied|Input/output error"
        f"|(?:create|write to) (?:data|snap) directory|Unable to access datadir|{FILE_ERROR_PATTERN}"),
    Remedy(None, AdviceKind.FIX_NAME_RESOLUTION, ("join", ErrorCause.UNKNOWN_HOST), CauseKind.UNRESOLVED_HOST),
    Remedy("^(?:reach|join) (?:Unresolved|.*service not known|.*failure in name resolution"
        "|Name does not resolve)", AdviceKind.FIX_NAME_RESOLUTION, ("reach", ErrorCause.UNKNOWN_HOST),
        CauseKind.UNRESOLVED_HOST),
    Remedy(r"^reach.* 0\.0\.0\.0:", AdviceKind.REPLACE_WILDCARD_ADDRESS, kind=CauseKind.CONFIGURATION_ERROR),
    Remedy("^reach .*Connection refused", AdviceKind.START_PEER, kind=CauseKind.SERVER_STOPPED),
    Remedy("^reach (?:[Cc]onnect(?:ion)?|Operation) timed out", AdviceKind.CHECK_NETWORK, kind=CauseKind.BLOCKED_PORT),
    Remedy("^reach .*(?:No route to host|(?:Network|Host) is unreachable)", AdviceKind.CHECK_NETWORK,
        kind=CauseKind.PARTITION),
    # The peer accepted the connection, and did not complete the handshake.
    Remedy("^reach Read timed out", AdviceKind.CHECK_PAUSES, kind=CauseKind.UNRESPONSIVE_SERVER),
    # A reference server that leads has the same reason for absent followers as for slow ones.
    Remedy("^join.*initLimit(?! exceeded or quorum lost)", AdviceKind.RAISE_INIT_LIMIT,
        ("join", ErrorCause.SYNC_TIMEOUT), CauseKind.INIT_LIMIT),
    Remedy("NoClassDefFound|ClassNotFound|NoSuchMethod|load main class|class file version|major.minor version"
        "|NoSuchField", AdviceKind.CHECK_CLASS_PATH),
    Remedy("reserve enough space|Unrecognized (?:VM )?option|heap size|insufficient memory|pthread_create|JAR manifest"
        "|JAVA_HOME|Too small (?:maximum|initial) heap", AdviceKind.CHECK_JVM),
    Remedy("^warn Invalid snapshot|^start Unable to load database", AdviceKind.CHECK_SNAPSHOTS),
    Remedy("unrecognized protocol version|Unreasonable buffer length|packet with invalid packet|is not FOLLOWERINFO"
        "|(?:ArraySize|Underflow)Exception at (?:QuorumCnxManager|FastLeaderElection)",
        AdviceKind.CHECK_ELECTION_PORT_CLIENTS),
    Remedy("Follower is ahead of the leader|Not able to truncate|Missing signature", AdviceKind.BACK_UP_BEFORE_REPAIR),
    Remedy("lower 32 bits have rolled over", AdviceKind.CHECK_WRITE_RATE),
    Remedy("^warn .*(?:Kerberos authentication rules|No rules applied to)", AdviceKind.CHECK_SERVER_LOGIN),
    Remedy("^warn (?:No authentication provider|Authentication failed for scheme|Missing AuthenticationProvider)",
        AdviceKind.CHECK_CLIENT_AUTH, kind=CauseKind.CLIENT_REJECTED),
    _define_remedy("slow fsync", "Too busy to snap"),
    Remedy("^warn (?:Error|Failed|Unable) (?:writing|to write|closing file)", AdviceKind.CHECK_FILE_ACCESS),
    *(_define_remedy(name) for name, symptom in SYMPTOMS.items() if symptom.advice and not symptom.is_uniform),
    Remedy(r"(?:Exception|Error) at \w|NullPointer|but next pending txn|Got cxid |ACL not available|to fetch acls",
        AdviceKind.SEARCH_KNOWN_BUGS),
)  # fmt: skip


def find_remedy(error: ReportedError) -> Remedy | None:
    return next((remedy for remedy in REMEDIES if remedy.matches(error)), None)


def build_advice(kind: AdviceKind, errors: Sequence[ReportedError]) -> Advice:
    """Return advice for the lowest server that logged one of the errors, with the peers and addresses in its errors."""
    server = min(error.server for error in errors)
    own = [error for error in errors if error.server == server]
    length = re.search(RECORD_LENGTH_PATTERN, own[-1].server_message)
    text = f"{own[-1].about} {own[-1].server_message}"
    failures = (failure for failure, pattern in PATTERN_BY_START_FAILURE.items() if re.search(pattern, text))
    return Advice(
        kind,
        server,
        peers=tuple(sorted({error.to for error in own if error.to is not None})),
        addresses=tuple(sorted({error.address for error in own if error.address})),
        length=int(length[1]) if length else None,
        at=own[0].at if kind is AdviceKind.INSPECT_ERROR else "",
        failure=next(failures, None) if kind is AdviceKind.BACK_UP_BEFORE_REPAIR else None,
    )
