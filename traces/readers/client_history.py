"""Reads client histories, which a test harness writes as one JSON object per line.

A line is an operation with its start, end and result, a connection state change (``"op": "state"``), or a claim
(``"say"``, ``"unsay"``). Unknown keys are counted rather than rejected, so a harness may write extra data.
See `json_entries` for the other forms of the file.
"""

import json
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

import msgspec

from zabcheck.format_versions import CLIENT_HISTORY, FORMAT_KEY, TOOL_KEY
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.json_entries import find_first_keys, split_entries
from zabcheck.formats.json_lines import CUT_LINE_HINT, is_cut_off
from zabcheck.input_limits import JSON_LINE_LENGTH
from zabcheck.model.properties import PROPERTIES
from zabcheck.traces.event import Claim, Hex, Operation, SessionState
from zabcheck.traces.track import Track

# A header record has none of these. It may name the client.
ENTRY_KEYS = frozenset({"op", "ok", "args", "zxid", "hdr_zxid"})
OPERATION_NAMES = frozenset(
    (
        "create",
        "set",
        "delete",
        "get",
        "exists",
        "children",
        "multi",
        "sync",
        "connect",
        "close",
        "state",
        "say",
        "unsay",
    )
)


class _OperationArguments(msgspec.Struct):
    """The ``args`` object of a history entry."""

    path: str | None = None
    value: str | None = None
    # Any type is accepted, because a harness may use these keys in its own way.
    ephemeral: Any = None
    ops: Any = None
    version: Any = None


class _HistoryEntry(msgspec.Struct):
    """The keys of a history line that zabcheck uses."""

    client: str
    op: str
    server: int | None = None
    state: str | None = None
    args: _OperationArguments | None = None
    start: float | None = None
    end: float | None = None
    ok: bool | None = None
    path: str | None = None
    value: str | None = None
    version: int | None = None
    zxid: str | int | None = None
    seen: str | int | None = msgspec.field(default=None, name="hdr_zxid")
    mzxid: str | int | None = None
    czxid: str | int | None = None
    error: str | None = None
    session: str | int | None = None
    belief: str | None = None
    of: str | None = None
    promise: str = "MutualExclusion"
    token: int = 0
    shared: bool = False


_KNOWN_KEYS = frozenset((*_HistoryEntry.__struct_encode_fields__, *CLIENT_HISTORY.fields))
_DECODER = msgspec.json.Decoder(dict[str, Any])


def format_line(fields: dict[str, Any]) -> str:
    """Format one history entry. Histories have no header, so every line carries the versions."""
    return json.dumps(fields | CLIENT_HISTORY.fields) + "\n"


def is_client_history(head: bytes) -> bool:
    """Return whether the first bytes of a file are those of a client history."""
    keys = find_first_keys(head, ENTRY_KEYS)
    return {"client", "op"} <= keys and not {"kind", "track"} <= keys


def is_no_node_error(error: str) -> bool:
    """Return whether an `Operation.error` is NoNode, as kazoo or the Java, C or Go client names it."""
    name = error.lower().replace("_", "").replace(" ", "")
    return "nonode" in name or "nodedoesnotexist" in name


def read_client_history(
    lines: Iterable[bytes], name: str, unknown: Counter[str] | None = None
) -> Iterator[Operation | SessionState | Claim]:
    """Yield the events of the history file ``name``, one track per client. Counts unknown keys in ``unknown``."""
    tracks: dict[str, Track] = {}
    unknown_counts = Counter[str]() if unknown is None else unknown
    for unit, number, line in split_entries(lines, name, ENTRY_KEYS):
        position = f"{unit} {number}"
        if len(line) > JSON_LINE_LENGTH.maximum:
            raise UnreadableError(name, position, JSON_LINE_LENGTH.describe_excess(f"the {unit}"))
        try:
            fields = _DECODER.decode(line)
            if TOOL_KEY in fields:  # another harness may use the format key for its own purposes
                CLIENT_HISTORY.require_supported(fields.get(FORMAT_KEY))
            unknown_counts.update(fields.keys() - _KNOWN_KEYS)
            entry = msgspec.convert(fields, _HistoryEntry)
            track = tracks.setdefault(entry.client, Track(f"client/{entry.client}"))
            yield _build_event(track, entry, f"{name}:{number}")
        except (msgspec.MsgspecError, ValueError, RecursionError) as error:
            hint = CUT_LINE_HINT if is_cut_off(line) else ""
            raise UnreadableError(name, position, str(error), hint=hint) from error


def _build_event(track: Track, entry: _HistoryEntry, at: str) -> Operation | SessionState | Claim:
    """Convert a history entry to an event. Raises `ValueError` if a required field is missing."""
    # A harness may write the constants of an enum. The rules would take these for unknown operations.
    if (name := entry.op.strip().lower()) in OPERATION_NAMES:
        entry.op = name
    if entry.op == "state":
        if entry.state is None:
            raise ValueError("op 'state' requires the field 'state'")
        return track.create_event(
            SessionState,
            at,
            server=entry.server,
            wall=entry.end,
            client=entry.client,
            state=entry.state,
            session=_parse_hex(entry.session),
        )
    if entry.op in {"say", "unsay"}:
        return _build_claim(track, entry, at)
    arguments = entry.args or _OperationArguments()
    fields = msgspec.structs.asdict(entry)
    for name in ("state", "args", "belief", "of", "promise", "token", "shared"):
        del fields[name]
    fields |= {name: _parse_hex(fields[name]) for name in ("zxid", "seen", "mzxid", "czxid", "session")}
    fields["path"] = arguments.path if entry.path is None else entry.path
    fields["value"] = arguments.value if entry.value is None else entry.value
    if (
        entry.op == "set"
        and entry.version is None
        and type(arguments.version) is int
        and arguments.version >= 0
    ):
        fields["version"] = arguments.version + 1
    fields["ephemeral"] = arguments.ephemeral is True
    fields["gone"] = tuple(_list_deleted_paths(arguments.ops)) if isinstance(arguments.ops, list) else ()
    return track.create_event(Operation, at, wall=entry.end, **fields)


def _list_deleted_paths(operations: list[Any]) -> Iterator[str]:
    """Yield the paths that the operations of a multi delete."""
    for operation in operations:
        match operation:
            case ["delete", str(path), *_] | {"op": "delete", "path": str(path)}:
                yield path


def _build_claim(track: Track, entry: _HistoryEntry, at: str) -> Claim:
    """Convert a ``say`` or ``unsay`` entry to a `Claim`."""
    seen, session = _parse_hex(entry.seen), _parse_hex(entry.session)
    if entry.belief is None or entry.of is None or seen is None or session is None:
        raise ValueError(f"op '{entry.op}' requires the fields 'belief', 'of', 'session' and 'hdr_zxid'")
    if entry.promise not in PROPERTIES:
        raise ValueError(f"unknown property '{entry.promise}' in the field 'promise'")
    return track.create_event(
        Claim,
        at,
        server=entry.server,
        wall=entry.end,
        client=entry.client,
        belief=entry.belief,
        of=entry.of,
        holds=entry.op == "say",
        seen=seen,
        session=session,
        promise=entry.promise,
        token=entry.token,
        shared=entry.shared,
    )


def _parse_hex(value: str | int | None) -> Hex | None:
    """Parse a zxid or session id, given as a number or as decimal or hexadecimal text, to an unsigned 64-bit value."""
    if value is None:
        return None
    number = value if isinstance(value, int) else int(value, 0)
    if not -(2**63) <= number < 2**64:
        raise ValueError(f"{value} does not fit in 64 bits")
    return Hex(to_unsigned64(number))
