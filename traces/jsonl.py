"""Reads and writes recordings as JSON Lines, one event per line, in the versioned schema of `event`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache
from inspect import cleandoc
from typing import TYPE_CHECKING, Any

import msgspec

from zabcheck.format_versions import EVENT_LOG, TOOL_KEY, FormatVersionError
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.json_entries import find_first_keys, split_entries
from zabcheck.formats.json_lines import CUT_LINE_HINT, is_cut_off
from zabcheck.former_names import translate_release
from zabcheck.traces.event import SCHEMA, Event, Hex, Recording, Started

if TYPE_CHECKING:
    from typing import BinaryIO

    from zabcheck.traces.event import Base

# A header record of another program has none of these.
ENTRY_KEYS = frozenset({"track", "seq"})
# Zxids, session ids and checksums have 64 bits. A much longer number cannot be printed in decimal.
MAX_HEX_BITS = 128


def _decode_hex(kind: type[Any], value: Any) -> Any:
    """Decode a hexadecimal string to `Hex`. This is msgspec's ``dec_hook``."""
    if kind is Hex and isinstance(value, str) and value.startswith(("0x", "-0x")):
        if (number := Hex(value, 16)).bit_length() > MAX_HEX_BITS:
            raise ValueError(
                f"expected a number of at most {MAX_HEX_BITS} bits, got {number.bit_length()} bits"
            )
        return number
    raise ValueError(f"expected a hexadecimal number such as '0x100000003', got {value!r}")


@cache
def _build_decoder() -> msgspec.json.Decoder[Any]:
    """Build the decoder on first use, because it evaluates the annotations of every event class."""
    return msgspec.json.Decoder(Event, dec_hook=_decode_hex)


_encoder = msgspec.json.Encoder(enc_hook=hex)


def is_event_file(head: bytes) -> bool:
    """Return whether the first bytes of a file are those of an event file."""
    return {"kind", "track"} <= find_first_keys(head, ENTRY_KEYS)


def read(stream: BinaryIO, name: str) -> Iterator[Base]:
    """Yield the events in ``stream``. ``name`` is the file name for error messages.

    The last line needs no line end. If it is cut off, it is skipped, because the file may still be being written.

    Raises:
        UnreadableError: a line is not a valid event.
    """
    for unit, number, text in split_entries(stream, name, ENTRY_KEYS):
        if text.endswith(b"\n") or not is_cut_off(text):
            yield decode_line(text, f"{name}, {unit} {number}")


def decode_line(line: bytes, at: str) -> Base:
    """Decode one event. Raise `UnreadableError`, with the location ``at``, if it is invalid."""
    try:
        return _decode_event(line)
    except FormatVersionError as error:
        raise UnreadableError(at, None, error.message, hint=error.hint) from None
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        hint = CUT_LINE_HINT if is_cut_off(line) else ""
        raise UnreadableError(at, None, f"invalid event (schema {SCHEMA}): {error}", hint=hint) from None


def _decode_event(line: bytes) -> Base:
    """Decode one line, and check the schema version if it is a header."""
    try:
        event: Base = _build_decoder().decode(line)
    except msgspec.ValidationError:
        # Only a header may have extra keys: the tool version, or those of a newer schema.
        fields = msgspec.json.decode(line)
        if not isinstance(fields, dict) or fields.get("kind") != "recording":
            raise
        EVENT_LOG.require_supported(fields.get(EVENT_LOG.key))
        fields.pop(TOOL_KEY, None)
        event = _build_decoder().decode(_encoder.encode(fields))
    if not isinstance(event, (Recording, Started)):
        return event
    if isinstance(event, Recording):
        EVENT_LOG.require_supported(event.schema)
    return msgspec.structs.replace(event, release=event.release and translate_release(event.release))


def _add_versions(event: Base) -> object:
    """Add both versions to a header. The tool version describes the file, so it is not a field of the event."""
    if not isinstance(event, Recording):
        return event
    return msgspec.to_builtins(event, enc_hook=hex) | EVENT_LOG._replace(version=event.schema).fields


def line(event: Base) -> bytes:
    """Encode an event as one newline-terminated line."""
    return _encoder.encode(_add_versions(event)) + b"\n"


def lines(events: Iterable[Base]) -> bytes:
    """Encode events as newline-terminated lines."""
    return _encoder.encode_lines(map(_add_versions, events))


def write(events: Iterable[Base], stream: BinaryIO) -> int:
    """Write one line per event and return the number of events."""
    count = 0
    for event in events:
        stream.write(line(event))
        count += 1
    return count


def schema() -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) of an event."""

    def describe_hex(kind: type[Any]) -> dict[str, Any]:
        if kind is not Hex:
            raise NotImplementedError
        return {"type": "string", "pattern": "^-?0x[0-9a-f]+$"}

    document = msgspec.json.schema(Event, schema_hook=describe_hex)
    document["$defs"]["Recording"]["properties"][TOOL_KEY] = {"type": "string"}
    for kind in document["$defs"].values():  # releases of msgspec differ in the indentation
        if "description" in kind:
            kind["description"] = cleandoc(kind["description"])
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": f"zabcheck event, schema {SCHEMA}",
        **document,
    }
