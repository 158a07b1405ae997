"""Log lines that are JSON objects: ECS, Logstash, cloud exports, and what containers' runtimes write.

Some have a field for each part, others put a whole line of another layout into one. The fields are found by what is in
them: the one with ZooKeeper's own words is the text, the one with the name of a class is the class.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import msgspec

from zabcheck.traces.readers.logs.layout import (
    CLASS_NAME_PATTERN,
    DEFAULT_LAYOUT,
    MESSAGE_ONLY_LAYOUT,
    TIMESTAMP_PATTERN,
    LineFields,
    compile_prefix_pattern,
    infer_layout,
)
from zabcheck.traces.readers.logs.patterns import match_message

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.readers.logs.layout import LogLayout

FieldPath = tuple[str, ...]

ORIGIN_KEY_HINTS = ("pod", "container_name", "container.name", "host", "instance", "node", "service")
"""Parts of the names of fields that tell whose line it is, the best first."""
MAX_DEPTH = 4


class JsonMatch(tuple[Any, ...]):
    """The parts of a line, as a match has them."""

    __slots__ = ()

    def group(self, *_groups: int) -> JsonMatch:
        """All of them."""
        return self


@dataclass(frozen=True)
class JsonLayout:
    """A layout with the paths of its fields."""

    message: FieldPath
    inner: LogLayout
    """the layout of what is in the message"""
    time: FieldPath | None
    class_name: FieldPath | None
    thread: FieldPath | None
    origin: FieldPath | None
    prefix: re.Pattern[bytes] | None
    """the text that a collector puts in front of the object, and of lines that are none"""

    groups = tuple(range(len(LineFields._fields)))

    def match(self, raw: bytes) -> JsonMatch | None:
        """The parts of a line; a stack trace follows the text, after a line feed."""
        found = _parse_json_object(raw)
        if found is None or (message := self._get_message(found)) is None:
            return None
        first, _, rest = message.partition(b"\n")
        inner = self.inner.match(first)
        if inner is None:
            return None
        minute, second, fraction, level, thread, class_name, myid, origin, text = inner.group(
            *self.inner.groups
        )
        if text is None:
            text = first[inner.end() :]
        if minute is None and self.time and (stamp := _parse_timestamp(_get_field(found, self.time))):
            minute, second, fraction = stamp
        if b"tack" in raw and (trace := _find_stack_trace(found)):
            rest = trace
        return JsonMatch((
            minute, second, fraction, level,
            thread or _get_string_field(found, self.thread),
            class_name or _get_string_field(found, self.class_name),
            myid,
            origin or _get_string_field(found, self.origin) or raw[: raw.find(b"{")],
            b"%b\n%b" % (text, rest) if rest else text,
        ))  # fmt: skip

    def strip_prefix(self, raw: bytes) -> tuple[bytes | None, bytes]:
        """The message of a line that has nothing else, or a line without what a collector put in front."""
        found = _parse_json_object(raw)
        message = self._get_message(found) if found is not None else None
        if message is None:
            front = self.prefix.match(raw) if self.prefix else None
            return (front[0], raw[front.end() :]) if front else (None, raw)
        return _get_string_field(found, self.origin) or raw[: raw.find(b"{")] or None, message

    def _get_message(self, found: Any) -> bytes | None:
        message = _get_field(found, self.message)
        return message.encode(errors="replace") if isinstance(message, str) else None


def infer_json_layout(raw: bytes) -> JsonLayout | None:
    """The layout of a line that is a JSON object with a known text in it."""
    found = _parse_json_object(raw)
    if found is None:
        return None
    leaves = list(_iter_leaves(found))
    class_name = next(
        (p for p, v in leaves if isinstance(v, str) and CLASS_NAME_PATTERN.fullmatch(v.encode())), None
    )
    outer = _get_field(found, class_name).rpartition(".")[2].partition("$")[0] if class_name else ""
    times = (
        p for p, v in leaves if re.search("time|date|instant", p[-1], re.IGNORECASE) and _parse_timestamp(v)
    )
    threads = (p for p, v in leaves if "thread" in ".".join(p).lower() and isinstance(v, str))
    for path, value in leaves:
        if not isinstance(value, str):
            continue
        text = value.partition("\n")[0]
        first = text.encode(errors="replace")
        inner = infer_json_layout(first) or (
            DEFAULT_LAYOUT if DEFAULT_LAYOUT.match(first) else infer_layout(first)
        )
        if inner is None and outer and match_message(outer, text):
            inner = MESSAGE_ONLY_LAYOUT
        if inner is not None:
            return JsonLayout(
                message=path,
                inner=inner,
                time=next(times, None),
                class_name=class_name,
                thread=next(threads, None),
                origin=_find_origin_field(leaves),
                prefix=compile_prefix_pattern(raw[: raw.find(b"{")]),
            )
    return None


def _parse_json_object(raw: bytes) -> Any:
    """The object in a line, behind what a collector put in front."""
    begin = raw.find(b"{")
    try:
        found = msgspec.json.decode(raw[begin:]) if begin >= 0 else None
    except (msgspec.DecodeError, RecursionError):
        return None
    return found if isinstance(found, dict) else None


def _iter_leaves(found: dict[str, Any], path: FieldPath = ()) -> Iterator[tuple[FieldPath, Any]]:
    for key, value in found.items():
        if isinstance(value, dict):
            if len(path) < MAX_DEPTH:
                yield from _iter_leaves(value, (*path, key))
        else:
            yield (*path, key), value


def _get_field(found: Any, path: FieldPath) -> Any:
    for key in path:
        if not isinstance(found, dict):
            return None
        found = found.get(key)
    return found


def _get_string_field(found: Any, path: FieldPath | None) -> bytes | None:
    value = _get_field(found, path) if path else None
    return value.encode(errors="replace") if isinstance(value, str) else None


def _find_origin_field(leaves: list[tuple[FieldPath, Any]]) -> FieldPath | None:
    named = [(".".join(path).lower(), path) for path, value in leaves if isinstance(value, str)]
    return next((path for part in ORIGIN_KEY_HINTS for name, path in named if part in name), None)


def _find_stack_trace(found: dict[str, Any]) -> bytes | None:
    """The stack trace, which only some lines have."""
    return next(
        (
            value.encode(errors="replace")
            for path, value in _iter_leaves(found)
            if isinstance(value, str) and re.search("stack_?trace", path[-1], re.IGNORECASE)
        ),
        None,
    )


def _parse_timestamp(value: Any) -> tuple[bytes, bytes, bytes] | None:
    """Minute, second and fraction, from words or from a number since 1970 in any unit."""
    if isinstance(value, str) and (time := TIMESTAMP_PATTERN.search(value.encode(errors="replace"))):
        return time[1], time[2], time[3] or b"0"
    try:
        number = float(value)
        while number > 1e11:
            number /= 1000
        written = datetime.fromtimestamp(number, UTC).isoformat(timespec="microseconds").encode()
    except (TypeError, ValueError, OverflowError, OSError):
        return None
    return written[:16], written[17:19], written[20:26]
