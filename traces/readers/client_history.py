"""Reads client histories, which a test harness writes as one JSON object per line.

A line is an operation with its start, end and result, a connection state change (``"op": "state"``), or a claim
(``"say"``, ``"unsay"``). Unknown keys are counted rather than rejected, so a harness may write extra data.
Comment lines are skipped. The objects may also be saved as one JSON array.
"""

from __future__ import annotations

import io
import json
import re
from codecs import BOM_UTF8
from collections import Counter
from itertools import chain, count
from typing import TYPE_CHECKING, Any

import msgspec

from zabcheck.format_versions import CLIENT_HISTORY, FORMAT_KEY, TOOL_KEY
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.json_lines import CUT_LINE_HINT, is_cut_off, strip_padding
from zabcheck.input_limits import HISTORY_ARRAY_SIZE, JSON_LINE_LENGTH
from zabcheck.model.properties import PROPERTIES
from zabcheck.traces.event import Claim, Hex, Operation, SessionState
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

MAX_LINE_BYTES = JSON_LINE_LENGTH.maximum
# An array is decoded in memory, whereas lines are streamed.
MAX_ARRAY_BYTES = HISTORY_ARRAY_SIZE.maximum
ARRAY_HINT = "write one JSON object per line"
COMMENT_PREFIXES = (b"#", b"//")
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
ARRAY_START_PATTERN = re.compile(rb"\[\s*\{")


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


class _ArrayEntry:
    """The JSON text of an array element. Unlike `msgspec.Raw`, it runs Python code, where limits can take effect."""

    __slots__ = ("text",)

    def __init__(self, _kind: type[Any], value: object) -> None:
        self.text = msgspec.json.encode(value)


_KNOWN_KEYS = frozenset((*_HistoryEntry.__struct_encode_fields__, *CLIENT_HISTORY.fields))
_DECODER = msgspec.json.Decoder(dict[str, Any])


def format_line(fields: dict[str, Any]) -> str:
    """Format one history entry. Histories have no header, so every line carries the versions."""
    return json.dumps(fields | CLIENT_HISTORY.fields) + "\n"


def is_client_history(head: bytes) -> bool:
    """Return whether the first bytes of a file are those of a client history."""
    lines = [line for _, line in _skip_comments(head.splitlines())]
    text = b"".join(lines).lstrip()
    if ARRAY_START_PATTERN.match(text):
        return b'"client"' in text and b'"op"' in text and b'"track"' not in text
    first = lines[0] if text.startswith(b"{") else b""
    return b'"client"' in first and b'"op"' in first and not (b'"track"' in first and b'"kind"' in first)


def is_no_node_error(error: str) -> bool:
    """Return whether an `Operation.error` is NoNode, as kazoo or the Java, C or Go client names it."""
    name = error.lower().replace("_", "").replace(" ", "")
    return "nonode" in name or "nodedoesnotexist" in name


def _skip_comments(lines: Iterable[bytes]) -> Iterator[tuple[int, bytes]]:
    """Yield the lines that are neither blank nor comments, with their numbers."""
    for number, line in enumerate(lines, 1):
        text = strip_padding(line).removeprefix(BOM_UTF8).lstrip()
        if text and not text.startswith(COMMENT_PREFIXES):
            yield number, text


def _read_bounded_lines(stream: io.IOBase, name: str) -> Iterator[bytes]:
    """Yield the lines of a file, and refuse a long one before it is in memory. A line may hold a whole array."""
    for number in count(1):
        line = stream.readline(MAX_LINE_BYTES + 1)
        if not line:
            return
        if len(line) > MAX_LINE_BYTES:
            if not line.removeprefix(BOM_UTF8).lstrip().startswith(b"["):
                raise UnreadableError(name, f"line {number}", JSON_LINE_LENGTH.describe_excess("the line"))
            if not line.endswith(b"\n"):
                line += stream.readline(MAX_ARRAY_BYTES)
        yield line


def _split_entries(lines: Iterable[bytes], name: str) -> Iterator[tuple[str, int, bytes]]:
    """Yield the unit (``line`` or ``entry``), the number and the JSON text of each entry."""
    numbered = _skip_comments(_read_bounded_lines(lines, name) if isinstance(lines, io.IOBase) else lines)
    if (first := next(numbered, None)) is None:
        return
    if not first[1].startswith(b"["):
        yield from (("line", number, line) for number, line in chain([first], numbered))
        return
    text = bytearray()
    for _, line in chain([first], numbered):
        text += line
        if len(text) > MAX_ARRAY_BYTES:
            raise UnreadableError(
                name, None, HISTORY_ARRAY_SIZE.describe_excess("the array"), hint=ARRAY_HINT
            )
    try:
        entries = msgspec.json.decode(text, type=list[_ArrayEntry], dec_hook=_ArrayEntry)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise UnreadableError(name, None, f"invalid JSON array: {error}", hint=ARRAY_HINT) from error
    yield from (("entry", number, entry.text) for number, entry in enumerate(entries, 1))


def read_client_history(
    lines: Iterable[bytes], name: str, unknown: Counter[str] | None = None
) -> Iterator[Operation | SessionState | Claim]:
    """Yield the events of the history file ``name``, one track per client. Counts unknown keys in ``unknown``."""
    tracks: dict[str, Track] = {}
    unknown_counts = Counter[str]() if unknown is None else unknown
    for unit, number, line in _split_entries(lines, name):
        position = f"{unit} {number}"
        if len(line) > MAX_LINE_BYTES:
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
