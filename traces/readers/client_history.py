"""Histories of clients: one JSON object per line, as a recording harness writes it.

A line is an operation with its beginning, end and result, or, with ``"op": "state"``, a change of a client's
connection. What a line has besides is counted, not refused, so that a harness may write more than is used here.
"""

from __future__ import annotations

import json
from codecs import BOM_UTF8
from collections import Counter
from typing import TYPE_CHECKING, Any

import msgspec

from zabcheck.format_versions import CLIENT_HISTORY, FORMAT_KEY, TOOL_KEY
from zabcheck.formats.errors import UnreadableError
from zabcheck.model.properties import PROPERTIES
from zabcheck.traces.event import Claim, Hex, Operation, SessionState
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

MAX_LINE_BYTES = 1 << 24
"""No line is longer."""


class _OperationArguments(msgspec.Struct):
    """The arguments of an operation."""

    path: str | None = None
    value: str | None = None


class _HistoryEntry(msgspec.Struct):
    """The fields of a line that are used."""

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


def read_client_history(
    lines: Iterable[bytes], name: str, unknown: Counter[str] | None = None
) -> Iterator[Operation | SessionState | Claim]:
    """The events in ``lines`` of the file ``name``; fields that are not used are counted in ``unknown``."""
    tracks: dict[str, Track] = {}
    counted = Counter[str]() if unknown is None else unknown
    for number, line in enumerate(lines, 1):
        if not line.strip():
            continue
        where = f"line {number}"
        if len(line) > MAX_LINE_BYTES:
            raise UnreadableError(name, where, f"a line has more than {MAX_LINE_BYTES} bytes")
        try:
            fields = _DECODER.decode(line.removeprefix(BOM_UTF8))
            if TOOL_KEY in fields:  # another harness may use the format key for its own purposes
                CLIENT_HISTORY.require_supported(fields.get(FORMAT_KEY))
            counted.update(fields.keys() - _KNOWN_KEYS)
            found = msgspec.convert(fields, _HistoryEntry)
            track = tracks.setdefault(found.client, Track(f"client/{found.client}"))
            yield _build_event(track, found, f"{name}:{number}")
        except (msgspec.MsgspecError, ValueError, RecursionError) as error:
            raise UnreadableError(name, where, str(error)) from error


def _build_event(track: Track, line: _HistoryEntry, at: str) -> Operation | SessionState | Claim:
    if line.op == "state":
        if line.state is None:
            raise ValueError("a change of state without a state")
        return track.create_event(
            SessionState,
            at,
            server=line.server,
            wall=line.end,
            client=line.client,
            state=line.state,
            session=_parse_hex(line.session),
        )
    if line.op in {"say", "unsay"}:
        return _build_claim(track, line, at)
    asked = line.args or _OperationArguments()
    fields = msgspec.structs.asdict(line)
    for name in ("state", "args", "belief", "of", "promise", "token", "shared"):
        del fields[name]
    fields |= {name: _parse_hex(fields[name]) for name in ("zxid", "seen", "mzxid", "czxid", "session")}
    fields["path"] = asked.path if line.path is None else line.path
    fields["value"] = asked.value if line.value is None else line.value
    return track.create_event(Operation, at, wall=line.end, **fields)


def _build_claim(track: Track, line: _HistoryEntry, at: str) -> Claim:
    seen, session = _parse_hex(line.seen), _parse_hex(line.session)
    if line.belief is None or line.of is None or seen is None or session is None:
        raise ValueError("a belief needs the fields belief, of, session and hdr_zxid")
    if line.promise not in PROPERTIES:
        raise ValueError(f"{line.promise} is no property")
    return track.create_event(
        Claim,
        at,
        server=line.server,
        wall=line.end,
        client=line.client,
        belief=line.belief,
        of=line.of,
        holds=line.op == "say",
        seen=seen,
        session=session,
        promise=line.promise,
        token=line.token,
        shared=line.shared,
    )


def _parse_hex(value: str | int | None) -> Hex | None:
    """A zxid or session, written as a number, or in hexadecimal or decimal text."""
    if value is None:
        return None
    number = value if isinstance(value, int) else int(value, 0)
    if not -(2**63) <= number < 2**64:
        raise ValueError(f"{value} has more than 64 bits")
    return Hex(number % 2**64)
