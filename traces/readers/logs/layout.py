"""Layouts of log lines, inferred: where time, level, thread and class stand around ZooKeeper's own words.

Every distribution has its own layout, and tools that collect logs put something in front or wrap lines into JSON. The
words are always the same, so a line that has a text of `log_table` shows the layout. It is inferred once and then used
as one compiled pattern, until a line with such a text does not fit.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import lru_cache
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from zabcheck.traces.readers.logs.patterns import (
    KNOWN_MESSAGE_PATTERN,
    KNOWN_THREAD_PATTERN,
    LOGGER_CLASSES,
    match_message,
)

if TYPE_CHECKING:
    from collections.abc import Callable


class LineFields(NamedTuple):
    """The parts of a line, as they stand there; what a layout lacks is ``None``."""

    minute: bytes | None
    """date and time up to the minute"""
    second: bytes | None
    fraction: bytes | None
    level: bytes | None
    thread: bytes | None
    class_name: bytes | None
    """with its package, in full or shortened"""
    myid: bytes | None
    """content of ``[myid:N]``"""
    origin: bytes | None
    """the name that a collector put in front: of a container, a pod, a host"""
    text: bytes | None
    """``None`` if it is all that follows"""


class LogLayout(Protocol):
    """A way to take lines apart."""

    @property
    def groups(self) -> tuple[int, ...]:
        """For each of `Parts` its group."""

    @property
    def match(self) -> Callable[[bytes], Any]:
        """Gives what a line has, as `re.Match` or alike, or nothing if the line has another layout."""

    def strip_prefix(self, raw: bytes) -> tuple[bytes | None, bytes]:
        """The origin and the words of a line without a head, such as one of a stack trace."""


MAX_THREAD_NAME_BYTES = 400
"""Bytes of a thread's name, and of what stands in front of a line. Without a limit, a long line costs its square."""

MESSAGE_SEARCH_BYTES = 1000
"""Bytes of a line in which a known text begins."""
MAX_CANDIDATES = 8
"""Texts of one line, and brackets in front of one, that are tried."""

MAX_PREFIX_WORDS = 3
"""Words in front of a text that has neither time nor level nor class beside it; more of them make a sentence."""

_DATE = (
    rb"(?:\d{4}[-/.]\d\d[-/.]\d\d|\d\d[-/.]\d\d[-/.](?:\d{4}|\d\d)"
    rb"|\d{1,2}[ /-][A-Z][a-z]{2}[ /-]\d{4}|[A-Z][a-z]{2} [ \d]?\d(?:,? \d{4})?)"
)
DATE_AND_MINUTE = rb"(?:%b(?:T| @ |[ ,:]{1,2}))?\d\d:\d\d" % _DATE
"""Date and time up to the minute; some layouts have no date."""
_SECONDS = rb":(\d\d)(?:[.,](\d{1,9}))?(?: ?(?:Z|UTC|[+-]\d\d:?\d\d)(?![\w:]))?"
TIMESTAMP_PATTERN = re.compile(rb"(?<!\d)(%b)%b" % (DATE_AND_MINUTE, _SECONDS))
_LEVEL = re.compile(rb"(?<![\w.$])(?:TRACE|DEBUG|INFO|WARN(?:ING)?|ERROR|FATAL)(?![\w.$])")
_MYID = re.compile(rb"\[myid:([^\]]{0,99})\]")
_CLASS_NAMES = b"|".join(sorted(LOGGER_CLASSES, reverse=True))
CLASS_NAME_PATTERN = re.compile(
    rb"(?<![\w.$/-])(?:[\w$]+\.)*(?:%b)(?:\$[\w$]+)*(?=[@:)\]\s,|]|$)" % _CLASS_NAMES
)
_SEPARATOR_TOKEN = re.compile(rb"([ \t]+)|(\[[^\[\]]*\]|\([^()]*\))|([\w?.]+)|.", re.DOTALL)
_PREFIX_TOKEN = re.compile(rb"([ \t]+)|(\[[^\[\]]*\]|\([^()]*\))|([^\s()\[\]|\"{]+)|.", re.DOTALL)
_PREFIX_NOISE = re.compile(
    rb"%b%b|\b(?:stdout|stderr) [FP]\b|\[\d+\]|<\d+>\d*|(?<![\w./-])\d+(?![\w./-])"
    % (DATE_AND_MINUTE, _SECONDS)
)

_FIELD_PATTERNS = {
    "level": rb"([A-Z]{1,9})",
    "class_name": rb"([\w.$]{1,200})",
    "thread": rb"(.{0,%d}?)" % MAX_THREAD_NAME_BYTES,
    "myid": rb"\[myid:([^\]]{0,99})\]",
    "text": rb"(.*)",
}
"""Patterns of `Parts`; time has three groups, and is as it is in the line."""


@dataclass(frozen=True)
class RegexLayout:
    """A layout that is a regular expression."""

    pattern: re.Pattern[bytes]
    groups: tuple[int, ...]
    """the last group never takes part, and stands for what the layout lacks"""
    prefix: re.Pattern[bytes] | None = None
    """the text that a collector puts in front of every line"""

    @property
    def match(self) -> Callable[[bytes], Any]:
        """The groups of the regular expression."""
        return self.pattern.match

    def strip_prefix(self, raw: bytes) -> tuple[bytes | None, bytes]:
        """The line without what a collector put in front."""
        found = self.prefix.match(raw) if self.prefix else None
        return (found[0], raw[found.end() :]) if found else (None, raw)


DEFAULT_LAYOUT = RegexLayout(
    re.compile(
        rb"(\d{4}-\d\d-\d\d[ T]\d\d:\d\d):(\d\d)[,.](\d{3})"
        rb"(?: \[myid:([^\]]{0,99})\])? - ([A-Z]{1,9}) +"
        rb"\[((?:[^@\n]*@)*?[^@\n]*):([\w.$]{1,200})@(?:\d{1,9}|\?)\](?:\[[^\]]{0,99}\])? - ()??"
    ),
    (1, 2, 3, 5, 6, 7, 4, 8, 8),
)
"""The layout of ZooKeeper itself, with log4j and with logback. The name of a thread may hold ``:``, ``]`` and ``@``,
and so may the text: the first ``:Class@12] -`` ends the head."""


MESSAGE_ONLY_LAYOUT = RegexLayout(re.compile(rb"(.*)()??"), (2, 2, 2, 2, 2, 2, 2, 2, 1))


class _FieldSpan(NamedTuple):
    start: int
    end: int
    field: str


def infer_layout(raw: bytes) -> RegexLayout | None:
    """The layout of a line that has a known text; nothing if it has none."""
    line = raw.rstrip()
    for text in islice(KNOWN_MESSAGE_PATTERN.finditer(line, 0, MESSAGE_SEARCH_BYTES), MAX_CANDIDATES):
        if found := _infer_around_message(line, text.start()):
            return found
    return None


def _infer_around_message(line: bytes, at: int) -> RegexLayout | None:
    """The layout of a line whose text begins ``at`` this place, if that text is one that its class prints.

    Where no class is named, others print "shutdown called" too: then the text has to have a number or name in it.
    """
    head = _find_header_fields(line[:at])
    quoted = line.endswith(b'"') and line.count(b'"', 0, at) % 2
    end, tail = len(line) - quoted, list[_FieldSpan]()
    if not any(span.field == "class_name" for span in head):
        end, tail = _find_trailing_fields(line[:end], at)
    class_name = next((line[s.start : s.end] for s in head + tail if s.field == "class_name"), b"")
    outer = class_name[class_name.rfind(b".") + 1 :].partition(b"$")[0].decode()
    known = match_message(outer, line[at:end].decode(errors="replace"))
    if known is None or not (outer or known[1].keys() - known[0].constants.keys()):
        return None
    if not head and not outer and len(line[:at].split()) > MAX_PREFIX_WORDS:
        return None
    begin = len(line[: head[0].start].rstrip(b"[(<")) if head else at
    if re.search(rb"\w", line[:begin]):
        head.insert(0, _FieldSpan(0, begin, "origin"))
    elif head[:1] and head[0].field == "time":
        behind = head[1].start if head[1:] else at
        if re.search(rb"[a-zA-Z]", line[head[0].end : behind]):
            head.insert(1, _FieldSpan(head[0].end, behind, "origin"))
    return _compile_layout(line, [*head, _FieldSpan(at, end, "text"), *tail])


def _find_header_fields(head: bytes) -> list[_FieldSpan]:
    """The parts in front of a text."""
    found = []
    if times := list(TIMESTAMP_PATTERN.finditer(head)):
        dated = [time for time in times if len(time[1]) > len("00:00")]
        found.append(_FieldSpan(*(dated or times)[-1].span(), "time"))
    for part, pattern in (("level", _LEVEL), ("myid", _MYID), ("class_name", CLASS_NAME_PATTERN)):
        if matches := list(pattern.finditer(head, found[0].end if part == "myid" and found else 0)):
            found.append(_FieldSpan(*matches[-1].span(), part))
    found.sort()
    if thread := _find_thread_field(head, found):
        found.append(thread)
    return sorted(found)


def _find_thread_field(head: bytes, found: list[_FieldSpan]) -> _FieldSpan | None:
    """The name of the thread: in brackets, behind the first of the other parts unless it is a name that is known."""
    options = []
    for start, end in _find_gaps(found, len(head)):
        for bracket in islice(re.finditer(rb"[\[(]\s*", head[start:end]), MAX_CANDIDATES):
            inside = start + bracket.end()
            closed = _find_closing_bracket(head, start + bracket.start(), end)
            name = head[inside:closed].rstrip(b" \t:|,")
            if re.search(rb"[^\W\d]", name):
                options.append(_FieldSpan(inside, inside + len(name), "thread"))
    known = [option for option in options if KNOWN_THREAD_PATTERN.match(head, option.start)]
    behind = [option for option in options if found and option.start > found[0].start]
    return next(iter(known or behind), None)


def _find_gaps(found: list[_FieldSpan], end: int) -> list[tuple[int, int]]:
    """The places between these parts, in front of the first and behind the last."""
    return list(zip([0, *(span.end for span in found)], [*(span.start for span in found), end], strict=True))


def _find_closing_bracket(head: bytes, at: int, end: int) -> int:
    """The place of the bracket that closes the one ``at`` this place, or the end."""
    opening, depth = head[at], 0
    closing = {ord("["): ord("]"), ord("("): ord(")")}[opening]
    for place in range(at, end):
        depth += (head[place] == opening) - (head[place] == closing)
        if not depth:
            return place
    return end


def _find_trailing_fields(line: bytes, at: int) -> tuple[int, list[_FieldSpan]]:
    """The end of the text, and the class behind it, perhaps with the thread."""
    for found in reversed(list(CLASS_NAME_PATTERN.finditer(line, at))):
        opened = re.search(rb"[ \t]+[(\[<-]*[ \t]*$", line[at : found.start()])
        rest = re.fullmatch(rb"[)\]>]*(?:[ \t]+[\[(](.*)[\])])?[ \t]*", line[found.end() :])
        if opened and rest:
            tail = [_FieldSpan(*found.span(), "class_name")]
            if rest[1]:
                tail.append(_FieldSpan(found.end() + rest.start(1), found.end() + rest.end(1), "thread"))
            return at + opened.start(), tail
    return len(line), []


def _compile_layout(line: bytes, spans: list[_FieldSpan]) -> RegexLayout:
    """The layout with these parts; what is between them may have other words and numbers in other lines."""
    made, groups, count, front = [], {}, 0, None
    for span, (start, end) in zip([*spans, None], _find_gaps(spans, len(line)), strict=True):
        made.append(_generalize_to_regex(line[start:end], _SEPARATOR_TOKEN))
        if span is None:
            break
        groups[span.field] = count + 1
        if span.field == "time":
            minute = line[span.start : line.index(b":", line.index(b":", span.start) + 1)]
            digits = re.sub(rb"\d", rb"\\d", re.escape(minute))
            made.append(
                rb"(%b)%b" % (DATE_AND_MINUTE if re.search(rb"[A-Z][a-z]", minute) else digits, _SECONDS)
            )
            count += 3
        elif span.field == "origin":
            made.append(rb"(%b)" % _generalize_to_regex(line[span.start : span.end], _PREFIX_TOKEN))
            front = re.compile(b"".join(made))
            count += 1
        else:
            made.append(_FIELD_PATTERNS[span.field])
            count += 1
    lacking = count + 1
    time = groups.get("time")
    order = [time, time + 1, time + 2] if time else [lacking] * 3
    order += [groups.get(part, lacking) for part in LineFields._fields[3:]]
    return RegexLayout(re.compile(b"".join(made) + rb"[ \t]*\r?$()??"), tuple(order), front)


def _generalize_to_regex(gap: bytes, pieces: re.Pattern[bytes]) -> bytes:
    """A pattern of what is between two parts, or in front of them."""
    made = []
    for piece in pieces.finditer(gap):
        space, group, word = piece.groups()
        if group:
            closing = re.escape(group[-1:])
            made.append(rb"%b[^%b]*+%b" % (re.escape(group[:1]), closing, closing))
        elif word:
            made.append(rb"[\w?.]++" if pieces is _SEPARATOR_TOKEN else rb"[^\s()\[\]|\"{]++")
        elif space:  # a name in brackets may be filled up with blanks
            made.append(rb"[ \t]*+" if gap[: piece.start()][-1:] in b"[(" else rb"[ \t]++")
        else:
            made.append(re.escape(piece[0]))
    return b"".join(made)


def compile_prefix_pattern(words: bytes) -> re.Pattern[bytes] | None:
    """A pattern of what a collector puts in front, from that of one line; nothing if it is empty."""
    return re.compile(_generalize_to_regex(words, _PREFIX_TOKEN)) if words else None


@lru_cache(maxsize=1024)
def extract_origin(front: bytes) -> str:
    """The container, pod or host that is named in front of a line: without times, and the number of a process."""
    return " ".join(re.findall(r"[\w./-]*\w", _PREFIX_NOISE.sub(b" ", front).decode(errors="replace")))
