"""Reads Jepsen histories of registers: EDN, JSON, ``history.txt``, and the operation lines of ``jepsen.log``.

An entry invokes or completes an operation of a process. ``ok`` means that the operation took effect, ``fail`` that it
did not, and ``info`` or no completion that its outcome is unknown. The order of the entries is the order in time.
"""

import json
import math
import re
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.errors import UsageError
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.json_lines import strip_text_padding
from zabcheck.formats.streams.source import read_whole
from zabcheck.input_limits import JEPSEN_HISTORY_SIZE
from zabcheck.traces.readers.edn import EdnError, Name, read_values
from zabcheck.traces.readers.jepsen_format import (
    BARE_LINE_PATTERN,
    LOG_LINE_PATTERN,
    JepsenFormat,
    decode_text,
    detect_jepsen_format,
)
from zabcheck.traces.results.linearization import NIL, RegisterHistory, RegisterOperation

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

TYPES = ("invoke", "ok", "fail", "info")
FUNCTIONS = ("read", "write", "cas")
JSON_SEPARATOR_PATTERN = re.compile(r"[\s,]*")
ENTRY_HINT = "an entry has the form {:process 0, :type :invoke, :f :write, :value 1}"
CUT_HINT = "if the writer was killed in the middle of the last entry, delete that entry"
CAS_HINT = ":cas needs [expected new] or, with independent keys, [key [expected new]]"
ORDER_HINT = "give the whole history, in its original order"


class _Entry(NamedTuple):
    """The invocation or completion of a client's operation."""

    process: str
    type: str
    function: str
    key: str
    value: Any
    at: str

    def make_error(self, reason: str, hint: str = ENTRY_HINT) -> UnreadableError:
        return UnreadableError(self.at, None, reason, hint=hint)


def read_jepsen_history(source: Source, initial: str | None = None) -> RegisterHistory:
    """Read a history whose registers start with the EDN value ``initial``, or with ``nil``.

    Raises:
        UsageError: the file is malformed, or its operations are not those of registers.
    """
    try:
        entries = [
            entry for at, fields in _read_maps(source) if (entry := _convert_entry(fields, at)) is not None
        ]
        paired = list(_pair_entries(_split_keys(entries)))
    except RecursionError:
        raise UnreadableError(source.name, None, "a value is nested too deeply") from None
    operations = tuple(operation for operation, has_failed in paired if not has_failed)
    failed_writes = tuple(operation for operation, has_failed in paired if has_failed)
    ignored = sum(entry.type == "invoke" for entry in entries) - len(operations)
    return RegisterHistory(operations, parse_initial(initial), ignored, failed_writes)


def parse_initial(text: str | None) -> str:
    """Return the value of ``--initial`` in the form of a history's values. Raise `UsageError` if it is not EDN."""
    if text is None:
        return NIL
    try:
        ((_, value),) = read_values(text)
        return _format_value(value)
    except ValueError, RecursionError:
        raise UsageError(
            f"invalid value '{text}' for --initial", hint="""give one EDN value, such as 0, nil or '"text"'"""
        ) from None


def _read_maps(source: Source) -> list[tuple[str, dict[str, Any]]]:
    """Return the location and the fields of each entry, ordered by ``index`` if all entries have one."""
    text = decode_text(read_whole(source, JEPSEN_HISTORY_SIZE))
    line_starts = [match.start() for match in re.finditer("^", text, re.MULTILINE)]

    def locate(offset: int) -> str:
        return f"{source.name}:{bisect_right(line_starts, offset)}"

    values: Iterable[tuple[int, Any]]
    match detect_jepsen_format(text):
        case JepsenFormat.EDN:
            values = read_values(text, unwraps=True)
        case JepsenFormat.JSON:
            values = _read_json_values(text)
        case _:
            values = _read_lines(text)
    maps = []
    try:
        for offset, value in values:
            if not isinstance(value, Mapping):
                raise UnreadableError(locate(offset), None, "the entry is not a map", hint=ENTRY_HINT)
            maps.append((locate(offset), {_get_name(key): item for key, item in value.items()}))
    except EdnError as error:
        raise UnreadableError(locate(error.offset), None, f"invalid EDN: {error}", hint=CUT_HINT) from None
    except json.JSONDecodeError as error:
        raise UnreadableError(locate(error.pos), None, f"invalid JSON: {error.msg}", hint=CUT_HINT) from None
    if not maps:
        raise UnreadableError(
            source.name, None, "the log has no operations", hint="give the test's history.edn"
        )
    if all(type(fields.get("index")) is int and fields["index"] >= 0 for _, fields in maps):
        maps.sort(key=lambda pair: pair[1]["index"])
    return maps


def _read_json_values(text: str) -> Iterator[tuple[int, Any]]:
    """Yield the offset and content of each element of an array, or of each value in JSON Lines."""
    decoder, text = json.JSONDecoder(), strip_text_padding(text).rstrip()
    is_array = text.lstrip().startswith("[")
    offset = text.index("[") + 1 if is_array else 0
    while True:
        separator = JSON_SEPARATOR_PATTERN.match(text, offset)
        start = separator.end() if separator else offset
        if text[start : start + 2] == ("]" if is_array else ""):
            return
        try:
            value, offset = decoder.raw_decode(text, start)
        except json.JSONDecodeError:
            raise
        except ValueError:
            raise json.JSONDecodeError("a number is too long", text, start) from None
        yield start, value


def _read_lines(text: str) -> Iterator[tuple[int, Any]]:
    """Yield the offset and fields of each operation line. A log may repeat some without the logger's name."""
    for line in (LOG_LINE_PATTERN if LOG_LINE_PATTERN.search(text) else BARE_LINE_PATTERN).finditer(text):
        if line["process"].startswith(":nemesis"):
            yield line.start(), {"process": "nemesis"}  # its values need not be EDN
            continue
        try:
            # An error message may follow the value.
            values = [
                value for _, value in islice(read_values(line[0][line.start("process") - line.start() :]), 4)
            ]
        except EdnError as error:
            raise EdnError(str(error), line.start()) from None
        if len(values) < 4:
            raise EdnError("the line lacks the function or the value", line.start())
        yield line.start(), dict(zip(("process", "type", "f", "value"), values, strict=True))


def _get_name(value: Any) -> str:
    """Return the name of a keyword or string, and the text of any other value."""
    return value.removeprefix(":") if isinstance(value, str) else _format_value(value)


def _format_value(value: Any) -> str:
    """Return a value as EDN. Two values have the same text if and only if they are equal in Clojure."""
    if value is None:
        return NIL
    if isinstance(value, Name):
        return str(value)
    if isinstance(value, str | bool):
        return json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace").decode()
    if isinstance(value, Mapping):
        return "{" + ", ".join(sorted(" ".join(map(_format_value, item)) for item in value.items())) + "}"
    if isinstance(value, AbstractSet):
        return "#{" + " ".join(sorted(map(_format_value, value))) + "}"
    return "[" + " ".join(map(_format_value, value)) + "]" if isinstance(value, Sequence) else str(value)


def _convert_entry(fields: dict[str, Any], at: str) -> _Entry | None:
    """Return the entry of a client, or ``None`` for that of a nemesis."""
    process = _get_name(fields.get("process"))
    if process.startswith("nemesis"):
        return None
    key = _format_value(fields["key"]) if fields.get("key") is not None else ""
    entry = _Entry(
        process, _get_name(fields.get("type")), _get_name(fields.get("f")), key, fields.get("value"), at
    )
    if missing := [name for name in ("process", "type", "f") if fields.get(name) is None]:
        raise entry.make_error(f"the entry has no :{missing[0]}")
    if entry.type not in TYPES:
        raise entry.make_error(f"unknown :type :{entry.type}", "use :invoke, :ok, :fail or :info")
    if entry.function not in FUNCTIONS:
        raise entry.make_error(
            f"the operation :{entry.function} is not supported",
            "only registers with :read, :write and :cas can be checked",
        )
    if "value" not in fields and entry.type == ("ok" if entry.function == "read" else "invoke"):
        raise entry.make_error("the entry has no :value")
    return entry


def _is_pair(value: Any) -> bool:
    return isinstance(value, Sequence) and not isinstance(value, str) and len(value) == 2


def _split_keys(entries: list[_Entry]) -> list[_Entry]:
    """Take the keys out of the values if those have the form ``[key value]`` of ``jepsen.independent``."""

    def has_key(entry: _Entry) -> bool:
        return _is_pair(entry.value) and (entry.function != "cas" or _is_pair(entry.value[1]))

    invocations = [entry for entry in entries if entry.type == "invoke"]
    reads_key = any(
        each.function == "read" and has_key(each) and each.value[1] is None for each in invocations
    )
    if any(entry.key for entry in entries) or not (reads_key or all(map(has_key, invocations))):
        return entries
    for entry in entries:
        if not has_key(entry) and entry.type == ("ok" if entry.function == "read" else "invoke"):
            if entry.function == "cas":
                raise entry.make_error("the value of :cas is not a key and a pair", CAS_HINT)
            raise entry.make_error(
                "the value has no key, but others do",
                "with independent keys, each value has the form [key value]",
            )
    return [
        entry._replace(key=_format_value(entry.value[0]), value=entry.value[1]) if has_key(entry) else entry
        for entry in entries
    ]


def _pair_entries(entries: list[_Entry]) -> Iterator[tuple[RegisterOperation, bool]]:
    """Yield each operation, except for reads without a result, and whether it failed."""
    pending: dict[str, tuple[int, _Entry]] = {}
    for time, entry in enumerate(entries):
        invoked, invocation = pending.pop(entry.process, (time, None))
        if entry.type == "invoke":
            if invocation:
                reason = (
                    f"process {entry.process} invokes an operation before that of {invocation.at} completes"
                )
                raise entry.make_error(reason, ORDER_HINT)
            if entry.function == "cas" and not _is_pair(entry.value):
                raise entry.make_error("the value of :cas is not a pair", CAS_HINT)
            pending[entry.process] = time, entry
        elif invocation is None:
            raise entry.make_error(
                f"process {entry.process} completes an operation that it did not invoke", ORDER_HINT
            )
        elif not _completes(entry, invocation):
            raise entry.make_error(
                f"the function, key or value differs from that of the invocation at {invocation.at}",
                "only a read may complete with another value; versioned registers are not supported",
            )
        elif entry.type == "ok":
            value = entry.value if entry.function == "read" else invocation.value
            yield _build_operation(invocation._replace(value=value, at=entry.at), invoked, time), False
        elif entry.type == "info" and entry.function != "read":
            yield _build_operation(invocation, invoked, math.inf), False
        elif entry.function != "read":
            yield _build_operation(invocation._replace(at=entry.at), invoked, time), True
    for invoked, invocation in pending.values():
        if invocation.function != "read":
            yield _build_operation(invocation, invoked, math.inf), False


def _completes(completion: _Entry, invocation: _Entry) -> bool:
    """Return whether two entries describe one operation. Without success, an error may replace the value."""
    if completion.function != invocation.function or completion.type != "ok":
        return completion.function == invocation.function
    is_same_value = _format_value(completion.value) in (NIL, _format_value(invocation.value))
    return completion.key in ("", invocation.key) and (is_same_value or completion.function == "read")


def _build_operation(entry: _Entry, invoked: float, returned: float) -> RegisterOperation:
    expected: str | None
    written: str | None
    if entry.function == "cas":
        expected, written = map(_format_value, entry.value)
    else:
        text = _format_value(entry.value)
        expected, written = (text, None) if entry.function == "read" else (None, text)
    client = f"process {entry.process}"
    return RegisterOperation(client, client, entry.key, expected, written, invoked, returned, entry.at)
