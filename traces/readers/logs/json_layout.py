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

from zabcheck.traces.readers.logs.layout import CLASS, TEXT_ONLY, TIME, UPSTREAM, Parts, front_like, infer
from zabcheck.traces.readers.logs.patterns import recognise

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.readers.logs.layout import Layout

Path = tuple[str, ...]

ORIGINS = ("pod", "container_name", "container.name", "host", "instance", "node", "service")
"""Parts of the names of fields that tell whose line it is, the best first."""
DEEPEST = 4


class Fields(tuple[Any, ...]):
    """The parts of a line, as a match has them."""

    __slots__ = ()

    def group(self, *_groups: int) -> Fields:
        """All of them."""
        return self


@dataclass(frozen=True)
class JsonLayout:
    """A layout with the paths of its fields."""

    message: Path
    inner: Layout
    """the layout of what is in the message"""
    time: Path | None
    class_name: Path | None
    thread: Path | None
    origin: Path | None
    front: re.Pattern[bytes] | None
    """the text that a collector puts in front of the object, and of lines that are none"""

    groups = tuple(range(len(Parts._fields)))

    def match(self, raw: bytes) -> Fields | None:
        """The parts of a line; a stack trace follows the text, after a line feed."""
        found = _object(raw)
        if found is None or (message := self._text(found)) is None:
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
        if minute is None and self.time and (stamp := _stamp(_at(found, self.time))):
            minute, second, fraction = stamp
        if b"tack" in raw and (trace := _trace(found)):
            rest = trace
        return Fields((
            minute, second, fraction, level,
            thread or _bytes(found, self.thread),
            class_name or _bytes(found, self.class_name),
            myid,
            origin or _bytes(found, self.origin) or raw[: raw.find(b"{")],
            b"%b\n%b" % (text, rest) if rest else text,
        ))  # fmt: skip

    def bare(self, raw: bytes) -> tuple[bytes | None, bytes]:
        """The message of a line that has nothing else, or a line without what a collector put in front."""
        found = _object(raw)
        message = self._text(found) if found is not None else None
        if message is None:
            front = self.front.match(raw) if self.front else None
            return (front[0], raw[front.end() :]) if front else (None, raw)
        return _bytes(found, self.origin) or raw[: raw.find(b"{")] or None, message

    def _text(self, found: Any) -> bytes | None:
        message = _at(found, self.message)
        return message.encode(errors="replace") if isinstance(message, str) else None


def infer_json(raw: bytes) -> JsonLayout | None:
    """The layout of a line that is a JSON object with a known text in it."""
    found = _object(raw)
    if found is None:
        return None
    leaves = list(_leaves(found))
    class_name = next((p for p, v in leaves if isinstance(v, str) and CLASS.fullmatch(v.encode())), None)
    outer = _at(found, class_name).rpartition(".")[2].partition("$")[0] if class_name else ""
    times = (p for p, v in leaves if re.search("time|date|instant", p[-1], re.IGNORECASE) and _stamp(v))
    threads = (p for p, v in leaves if "thread" in ".".join(p).lower() and isinstance(v, str))
    for path, value in leaves:
        if not isinstance(value, str):
            continue
        text = value.partition("\n")[0]
        first = text.encode(errors="replace")
        inner = infer_json(first) or (UPSTREAM if UPSTREAM.match(first) else infer(first))
        if inner is None and outer and recognise(outer, text):
            inner = TEXT_ONLY
        if inner is not None:
            return JsonLayout(
                message=path,
                inner=inner,
                time=next(times, None),
                class_name=class_name,
                thread=next(threads, None),
                origin=_origin(leaves),
                front=front_like(raw[: raw.find(b"{")]),
            )
    return None


def _object(raw: bytes) -> Any:
    """The object in a line, behind what a collector put in front."""
    begin = raw.find(b"{")
    try:
        found = msgspec.json.decode(raw[begin:]) if begin >= 0 else None
    except (msgspec.DecodeError, RecursionError):
        return None
    return found if isinstance(found, dict) else None


def _leaves(found: dict[str, Any], path: Path = ()) -> Iterator[tuple[Path, Any]]:
    for key, value in found.items():
        if isinstance(value, dict):
            if len(path) < DEEPEST:
                yield from _leaves(value, (*path, key))
        else:
            yield (*path, key), value


def _at(found: Any, path: Path) -> Any:
    for key in path:
        if not isinstance(found, dict):
            return None
        found = found.get(key)
    return found


def _bytes(found: Any, path: Path | None) -> bytes | None:
    value = _at(found, path) if path else None
    return value.encode(errors="replace") if isinstance(value, str) else None


def _origin(leaves: list[tuple[Path, Any]]) -> Path | None:
    named = [(".".join(path).lower(), path) for path, value in leaves if isinstance(value, str)]
    return next((path for part in ORIGINS for name, path in named if part in name), None)


def _trace(found: dict[str, Any]) -> bytes | None:
    """The stack trace, which only some lines have."""
    return next(
        (
            value.encode(errors="replace")
            for path, value in _leaves(found)
            if isinstance(value, str) and re.search("stack_?trace", path[-1], re.IGNORECASE)
        ),
        None,
    )


def _stamp(value: Any) -> tuple[bytes, bytes, bytes] | None:
    """Minute, second and fraction, from words or from a number since 1970 in any unit."""
    if isinstance(value, str) and (time := TIME.search(value.encode(errors="replace"))):
        return time[1], time[2], time[3] or b"0"
    try:
        number = float(value)
        while number > 1e11:
            number /= 1000
        written = datetime.fromtimestamp(number, UTC).isoformat(timespec="microseconds").encode()
    except (TypeError, ValueError, OverflowError, OSError):
        return None
    return written[:16], written[17:19], written[20:26]
