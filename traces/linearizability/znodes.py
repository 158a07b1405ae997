"""Converts a complete client history to operations on registers, whose values are the data of znodes.

A create is a compare-and-set from ``nil``, a delete writes ``nil``, and the end of a session may delete its ephemeral
znodes at any time. ZooKeeper's own compare-and-set uses versions. It becomes one on data where the history shows the
data of the replaced version.

A ``get``, and NoNode from ``get`` or ``exists``, are reads. An unsuccessful write has failed if its ``error`` is absent
or a rejection, such as BadVersion. After any other error, its outcome is unknown. The check cannot tell an ephemeral
znode from a later one with the same path and data.
"""

import json
import math
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.event import Operation, SessionState
from zabcheck.traces.readers.client_history import is_no_node_error
from zabcheck.traces.results.linearization import NIL, RegisterHistory, RegisterOperation

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

WRITES = ("create", "set", "delete")
READS = ("get", "exists")
# These neither change the data of a znode nor return it.
OTHER_OPERATIONS = ("children", "sync", "connect", "close")
# A server's rejections, as kazoo and the Java, C and Go clients name them. After another error, such as a lost
# connection, a write may still take effect.
REJECTION_PATTERN = re.compile(
    r"no.?node|exist|version|not.?empty|children|auth|acl|bad.?arguments|quota|read.?only", re.IGNORECASE
)
SEQUENCE_NUMBER_PATTERN = re.compile(r"[0-9]{10}$")


def convert_client_history(events: Iterable[Base], initial: str | None) -> RegisterHistory:
    """Return the operations on registers. Each znode starts with the data ``initial``, or does not exist.

    Raises:
        UnreadableError: an operation is not supported, or lacks a field that the check needs.
    """
    requests = list(_assign_sessions(events))
    effective = [(event, session) for event, session in requests if _has_effect_or_result(event)]
    sequential_paths: dict[str, list[str]] = {}
    for path in dict.fromkeys(event.path or "" for event, _ in effective):
        if number := SEQUENCE_NUMBER_PATTERN.search(path):
            sequential_paths.setdefault(path[: number.start()], []).append(path)

    def list_paths(event: Operation) -> list[str]:
        """Return the znodes that a request may affect. The reply to a create would have had the sequence number."""
        path = event.path or ""
        return [path, *sequential_paths.get(path, ())] if event.op == "create" and not event.ok else [path]

    deletions = (event for event, _ in effective if event.op == "delete" or event.ephemeral)
    deleted = {path for event in deletions for path in list_paths(event)}
    # The versions of a znode that may be deleted can repeat.
    data_by_version = _map_versions_to_data(event for event, _ in effective if event.path not in deleted)
    set_values: dict[str | None, set[str]] = defaultdict(set)
    for event, _ in effective:
        if event.op == "set":
            set_values[event.path].add(_quote(event.value or ""))
    operations = []
    for event, session in effective:
        operation = _convert_operation(event, session, data_by_version)
        for path in list_paths(event):
            operations.append(operation._replace(key=path))
            if event.op == "create" and event.ephemeral:
                operations += (
                    operation._replace(key=path, expected=value, written=NIL, returned=math.inf)
                    for value in sorted({_quote(event.value or ""), *set_values[path]})
                )
    start = NIL if initial is None else _quote(initial)
    failed_writes = tuple(
        _convert_operation(event, session, data_by_version)
        for event, session in requests
        if event.op in ("create", "set")
        and not _has_effect_or_result(event)
        and None not in (event.path, event.start, event.value)  # a failed request may omit these
    )
    return RegisterHistory(tuple(operations), start, len(requests) - len(effective), failed_writes)


def _assign_sessions(events: Iterable[Base]) -> Iterator[tuple[Operation, str]]:
    """Yield each request with a name for its session, which need not have a recorded id."""
    sessions: dict[str, object] = {}  # by client
    for number, event in enumerate(events):
        if isinstance(event, SessionState) and event.state == "LOST":
            sessions[event.client] = number
        elif isinstance(event, Operation):
            if event.session or event.op in ("connect", "close"):
                sessions[event.client] = f"id {event.session}" if event.session else number
            yield event, f"{event.client}/{sessions.get(event.client)}"


def _has_effect_or_result(event: Operation) -> bool:
    """Return whether a request returned data or NoNode, or may have changed data."""
    if event.op in OTHER_OPERATIONS:
        return False
    if event.op in READS:
        return is_no_node_error(event.error or "") or (bool(event.ok) and event.op == "get")
    if event.ok is False and (not event.error or REJECTION_PATTERN.search(event.error)):
        return False
    if event.op not in WRITES:
        reason = f"the operation '{event.op}' is not supported with --complete-history"
        raise UnreadableError(
            event.at, None, reason, hint="only create, set, delete and reads can be checked"
        )
    return True


def _map_versions_to_data(events: Iterable[Operation]) -> dict[tuple[str | None, int], str]:
    """Return the data of each version of a znode."""
    versions = ((event, 0 if event.op == "create" else event.version) for event in events)
    return {
        (event.path, version): _quote(event.value)
        for event, version in versions
        if event.ok and version is not None and event.value is not None
    }


def _convert_operation(
    event: Operation, session: str, data_by_version: dict[tuple[str | None, int], str]
) -> RegisterOperation:
    is_absent = event.op == "delete" or (event.op in READS and is_no_node_error(event.error or ""))
    is_answered = event.ok or event.op in READS
    required = {"path": True, "start": True, "end": is_answered, "value": not is_absent}
    if missing := [
        name for name, is_required in required.items() if is_required and getattr(event, name) is None
    ]:
        hint = '--complete-history needs paths, times and values; record null data as ""'
        raise UnreadableError(event.at, None, f"the {event.op} has no '{missing[0]}'", hint=hint)
    invoked, returned = event.start or 0, (event.end or 0) if is_answered else math.inf
    if returned < invoked:
        raise UnreadableError(event.at, None, "'end' is before 'start'", hint="record all times on one clock")
    value = NIL if is_absent else _quote(event.value or "")
    expected: str | None = value if event.op in READS else NIL if event.op == "create" else None
    if event.op == "set" and event.version:
        expected = data_by_version.get((event.path, event.version - 1))
    written = None if event.op in READS else value
    client = f"client {event.client}"
    return RegisterOperation(
        client, session, event.path or "", expected, written, invoked, returned, event.at
    )


def _quote(data: str) -> str:
    return json.dumps(data, ensure_ascii=False)
