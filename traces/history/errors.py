"""Identifies and counts the errors in a server's log."""

import re
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.event import (
    Alarm,
    Disconnected,
    Exited,
    Left,
    Refused,
    RoleTaken,
    SyncReceived,
    Unreached,
    Warned,
)
from zabcheck.traces.history.server import State
from zabcheck.traces.history.warnings import VARIABLE_PART_PATTERN
from zabcheck.traces.readers.logs.symptoms import SIGNIFICANT_CHARS
from zabcheck.traces.results.incident import (
    SOCKET_ERROR_MESSAGE,
    TIMEOUT_MESSAGE,
    ErrorCause,
    ReportedError,
    format_log_time,
)
from zabcheck.traces.symptoms import SYMPTOMS

if TYPE_CHECKING:
    from zabcheck.traces.event import Base, SymptomName
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.results.incident import Activity

# The errors that keep a server from serving. A serving server may log the others too.
BLOCKING_ACTIVITIES = ("start", "stop", "join", "reach", "listen", "id", "write")
MAX_DISTINCT_ERRORS = 100  # per server
INVALID_SNAPSHOT = "Invalid snapshot"
# The reasons for which a role that was established ends.
LOST_SERVICE_PATTERN = re.compile(
    "EOF|Read timed out|Connection reset|Broken pipe|Socket closed|sufficient followers"
    f"|closed by the peer|within the read timeout|or quorum lost|{SOCKET_ERROR_MESSAGE}"
)
# Their message is only the name of a class, a member or a file.
NAMING_EXCEPTIONS = (
    *("ClassNotFoundException", "NoClassDefFoundError", "NoSuchMethodError", "NoSuchFieldError"),
    *("AccessDeniedException", "NoSuchFileException"),
)
REASON_BY_CAUSE = {
    ErrorCause.UNKNOWN_HOST: "unknown host",
    ErrorCause.SYNC_TIMEOUT: "synchronization did not finish within initLimit",
    ErrorCause.DUPLICATE_ID: "another server has the same id",
    ErrorCause.UNSPECIFIED: "no reason was logged",
    ErrorCause.SILENT_EXIT: "no error was logged",
}


class ErrorKey(NamedTuple):
    """The identity of a recurring error."""

    activity: Activity
    reason: str | ErrorCause  # the server's message, if that is informative
    peer: int | None = None
    address: str | None = None
    symptom: SymptomName | None = None
    is_quorum_port: bool = False
    as_leader: bool = False

    @property
    def message(self) -> str:
        return self.reason if isinstance(self.reason, str) else ""

    @property
    def refusing_peer(self) -> int | None:
        """The peer, if it refused the connection. Its host is then up, but its process is not listening."""
        is_election_port = self.activity == "reach" and not self.is_quorum_port
        return self.peer if is_election_port and "refused" in self.message else None

    @classmethod
    def from_failed_connection(cls, event: Unreached) -> ErrorKey:
        activity: Activity = "listen" if event.to == event.server else "reach"
        return cls(
            activity, parse_error_message(event.reason), event.to, event.address, None, event.is_quorum_port
        )


class ErrorOccurrences(NamedTuple):
    """The first and last log event of a recurring error, and the number of occurrences."""

    first: Base
    last: Base
    times: int = 1


def identify_error(history: ServerHistory, event: Base) -> ErrorKey | None:
    """Return the error that an event reports, if any, given the server's history before it."""
    key = None
    match event:
        case Unreached():
            key = ErrorKey.from_failed_connection(event)
            if event.is_quorum_port and event.to is None:
                key = key._replace(peer=history.current.leader)
        case Left():
            key = _identify_role_end(history, event)
        case Disconnected():
            activity: Activity = "learner" if event.is_quorum_port else "channel"
            key = ErrorKey(activity, parse_error_message(event.reason), event.peer)
        case Refused():
            key = ErrorKey("start", parse_error_message(event.reason))
        case Exited() if not history.is_stopped:  # only the first fatal error of a process is a cause
            key = ErrorKey("stop", parse_error_message(event.reason))
        case Alarm(what="log thread died"):
            key = ErrorKey("stop", parse_error_message(event.text))
        case Alarm(what="same id"):
            key = ErrorKey("id", ErrorCause.DUPLICATE_ID)
        case Alarm(what="out of memory"):
            key = ErrorKey("warn", parse_error_message(event.text), symptom="out of memory")
        case Alarm(what="invalid snapshot"):
            key = ErrorKey("warn", INVALID_SNAPSHOT)
        case Warned():
            text = VARIABLE_PART_PATTERN.sub("", event.text or "")[:SIGNIFICANT_CHARS]
            key = ErrorKey("warn", "" if SYMPTOMS[event.symptom].is_uniform else text, symptom=event.symptom)
    return key


def _identify_role_end(history: ServerHistory, event: Left) -> ErrorKey:
    """Return a failure to join, unless the server served or, at the start of a log, may have."""
    reason, as_leader = event.reason or "", event.role == "leading"
    may_have_served = history.current.state is State.UNKNOWN and LOST_SERVICE_PATTERN.search(reason)
    if history.is_serving or may_have_served:
        leader = None if as_leader else history.current.leader
        return ErrorKey("leave", parse_error_message(reason), leader, as_leader=as_leader)
    is_timeout = re.search(TIMEOUT_MESSAGE, reason) and history.find(SyncReceived, unless=(RoleTaken, Left))
    cause = ErrorCause.SYNC_TIMEOUT if is_timeout else parse_error_message(reason)
    host = strip_exception_class(reason).partition(":")[0] if cause is ErrorCause.UNKNOWN_HOST else None
    return ErrorKey("join", cause, address=host, as_leader=as_leader)


def count_error(
    errors: Mapping[ErrorKey, ErrorOccurrences], key: ErrorKey, event: Base
) -> Mapping[ErrorKey, ErrorOccurrences]:
    """Return the errors with one more occurrence. New ones beyond `MAX_DISTINCT_ERRORS` are dropped."""
    if earlier := errors.get(key):
        return {**errors, key: ErrorOccurrences(earlier.first, event, earlier.times + 1)}
    return {**errors, key: ErrorOccurrences(event, event)} if len(errors) < MAX_DISTINCT_ERRORS else errors


def report_errors(
    history: ServerHistory, errors: Mapping[ErrorKey, ErrorOccurrences]
) -> Iterator[ReportedError]:
    """Yield a server's errors in their public form."""
    for key, (first, last, times) in errors.items():
        if isinstance(key.reason, ErrorCause):
            reason, cause = REASON_BY_CAUSE[key.reason], key.reason
        else:
            text = first.text if isinstance(first, Warned) and key.symptom else None
            reason, cause = strip_exception_class(text) if text else key.reason, None
        start, end = history.to_reference_time(first.wall), history.to_reference_time(last.wall)
        yield ReportedError(
            history.server, key.activity, reason, times, format_log_time(start), format_log_time(end), first.at,
            key.peer, key.address, cause, key.symptom, key.is_quorum_port, key.as_leader, start or 0.0, end or 0.0,
        )  # fmt: skip


def parse_error_message(message: str | None) -> str | ErrorCause:
    """Return a server's message without its exception class, or a cause if the remainder would be uninformative."""
    if not message:
        return ErrorCause.UNSPECIFIED
    class_name = message.partition(": ")[0]
    if " " not in class_name and class_name.endswith("UnknownHostException"):
        return ErrorCause.UNKNOWN_HOST  # the message is only the host name
    return strip_exception_class(message)


def strip_exception_class(reason: str) -> str:
    """Shorten a Java exception to its message, with its simple class name if the message alone says too little."""
    class_name, _, message = reason.partition(": ")
    if " " in class_name or not class_name.endswith(("Exception", "Error")):
        return reason
    simple_name = class_name.rpartition(".")[2]
    if simple_name in NAMING_EXCEPTIONS and message:
        return f"{simple_name}: {message}"
    return message or simple_name
