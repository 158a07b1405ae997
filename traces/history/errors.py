"""Counts the errors that keep a server from serving."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.incident import ErrorCause

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.event import Base, Unreached
    from zabcheck.traces.results.incident import Activity

MAX_DISTINCT_ERRORS = 100  # per server


class ErrorKey(NamedTuple):
    """The identity of a recurring error."""

    activity: Activity
    reason: str | ErrorCause  # the server's message, if that is informative
    peer: int | None = None
    address: str | None = None

    @property
    def message(self) -> str:
        return self.reason if isinstance(self.reason, str) else ""

    @property
    def refusing_peer(self) -> int | None:
        """The peer, if it refused the connection. Its host is then up, but its process is not listening."""
        return self.peer if self.activity == "reach" and "refused" in self.message else None

    @classmethod
    def from_failed_connection(cls, event: Unreached) -> ErrorKey:
        activity: Activity = "listen" if event.to == event.server else "reach"
        return cls(activity, parse_error_message(event.reason), event.to, event.address)


class ErrorOccurrences(NamedTuple):
    """The first and last log event of a recurring error, and the number of occurrences."""

    first: Base
    last: Base
    times: int = 1


def count_error(
    errors: Mapping[ErrorKey, ErrorOccurrences], key: ErrorKey, event: Base
) -> Mapping[ErrorKey, ErrorOccurrences]:
    """Return the errors with one more occurrence. New ones beyond `MAX_DISTINCT_ERRORS` are dropped."""
    if earlier := errors.get(key):
        return {**errors, key: ErrorOccurrences(earlier.first, event, earlier.times + 1)}
    return {**errors, key: ErrorOccurrences(event, event)} if len(errors) < MAX_DISTINCT_ERRORS else errors


def parse_error_message(message: str | None) -> str | ErrorCause:
    """Return a server's message without its exception class, or a cause if the remainder would be uninformative."""
    if not message:
        return ErrorCause.UNSPECIFIED
    class_name = message.partition(": ")[0]
    if " " not in class_name and class_name.endswith("UnknownHostException"):
        return ErrorCause.UNKNOWN_HOST  # the message is only the host name
    return strip_exception_class(message)


def strip_exception_class(reason: str) -> str:
    """Shorten a Java exception to its message or, if it has none, to its simple class name."""
    class_name, colon, message = reason.partition(": ")
    if " " in class_name or not class_name.endswith(("Exception", "Error")):
        return reason
    return message if colon and message else class_name.rpartition(".")[2]
