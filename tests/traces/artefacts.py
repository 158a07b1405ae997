"""Parses and edits the files of a recording for mutation tests, independently of the readers under test."""

from __future__ import annotations

import json
import re
import struct
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any
from zlib import adler32

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path
    from random import Random

COUNTER = 0xFFFFFFFF
MULTI, SET_DATA, CREATES, ERROR = 14, 5, (1, 15), -1


# The ensemble


def servers(folder: Path) -> list[int]:
    return sorted(int(path.parent.name[1:]) for path in folder.glob("s*/myid"))


def configured(folder: Path) -> dict[int, tuple[str, bool]]:
    """Return each server's host and whether it votes, from zoo.cfg."""
    text = next(folder.glob("s*/zoo.cfg")).read_text()
    matches = re.findall(r"^server\.(\d+)=([\d.]+):\d+:\d+(:observer)?", text, re.MULTILINE)
    return {int(sid): (host, not observer) for sid, host, observer in matches}


def voters(folder: Path) -> list[int]:
    return sorted(sid for sid, (_, votes) in configured(folder).items() if votes)


def is_quorum(folder: Path, sids: set[int]) -> bool:
    return 2 * len(sids & set(voters(folder))) > len(voters(folder))


def pick(random: Random, options: list[Any]) -> Any:
    """Return a random option, or ``None`` if there are none."""
    return random.choice(options) if options else None


# Text logs


def log_path(folder: Path, sid: int) -> Path:
    return folder / f"s{sid}" / "zookeeper.log"


def lines(folder: Path, sid: int) -> list[str]:
    return log_path(folder, sid).read_text(encoding="utf-8", errors="surrogateescape").splitlines()


def write_lines(folder: Path, sid: int, text: list[str], end: str = "\n") -> None:
    data = "".join(line + end for line in text).encode("utf-8", "surrogateescape")
    log_path(folder, sid).write_bytes(data)


@dataclass(frozen=True)
class Place:
    """A log line that matches a pattern."""

    sid: int
    number: int
    match: re.Match[str]

    def __getitem__(self, group: str) -> str:
        return self.match[group]

    def hex(self, group: str) -> int:
        return int(self.match[group], 16)


def places(folder: Path, pattern: str) -> list[Place]:
    """Return the lines of all server logs that match a regular expression."""
    return [
        Place(sid, number, match)
        for sid in servers(folder)
        for number, line in enumerate(lines(folder, sid))
        if (match := re.search(pattern, line))
    ]


def edit_line(folder: Path, place: Place, change: Callable[[str], str]) -> None:
    """Rewrite one line of a server's log."""
    text = lines(folder, place.sid)
    text[place.number] = change(text[place.number])
    write_lines(folder, place.sid, text)


def set_group(folder: Path, place: Place, group: str, value: str) -> None:
    """Replace the text that a named group matched."""
    start, end = place.match.span(group)
    edit_line(folder, place, lambda line: line[:start] + value + line[end:])


NOTE = (
    r"Notification: my state:\w+; n\.sid:(?P<sender>\d+), n\.state:(?P<state>\w+), n\.leader:(?P<leader>-?\d+), "
    r"n\.round:0x(?P<round>[0-9a-f]+), n\.peerEpoch:0x(?P<epoch>[0-9a-f]+), n\.zxid:0x(?P<zxid>[0-9a-f]+),"
)
BEGUN = r"New election\. My id = (?P<sid>\d+), proposed zxid=0x(?P<zxid>[0-9a-f]+)"
LOADED = r"highest zxid is 0x(?P<zxid>[0-9a-f]+), digest"
ACTIVATED = (
    r"sids: \[\[(?P<sids>[\d, ]+)\]\]; "
    r"starting up and setting last processed zxid: 0x(?P<zxid>[0-9a-f]+)"
)
INPUTS = (
    r"(?P<thread>LearnerHandler-\S+?):LearnerHandler.*Synchronizing with Learner sid: (?P<learner>\d+) "
    r"maxCommittedLog=0x(?P<most>[0-9a-f]+) minCommittedLog=0x(?P<least>[0-9a-f]+) "
    r"lastProcessedZxid=0x(?P<last>[0-9a-f]+) peerLastZxid=0x(?P<peer>[0-9a-f]+)"
)
DIFF = r"Sending DIFF zxid=0x(?P<zxid>[0-9a-f]+) {1,2}for peer sid: (?P<learner>\d+)"
TAKEN = r"Peer state changed: (?P<role>leading|following)$"
CAME = r"Follower sid: (?P<learner>\d+) : info"
STARTED = r"Starting quorum peer, myid"


@dataclass
class Election:
    """The log lines of one election on one server, from its start until the server takes a role."""

    sid: int
    began: Place
    # Notifications from the server itself, and from the others.
    own: list[Place] = field(default_factory=list)
    heard: list[Place] = field(default_factory=list)
    taken: Place | None = None
    after_start: bool = False
    # Whether this is the first election after a process start.
    first_of_life: bool = False


def elections(folder: Path) -> list[Election]:
    """Return the elections of all voters, in log order."""
    result: list[Election] = []
    pattern = (
        f"(?:{NOTE})|(?:{BEGUN})|(?P<taken>Peer state changed: (?:leading|following)$)|(?P<start>{STARTED})"
    )
    current: Election | None = None
    sid = started = None
    for place in places(folder, _unnamed(pattern)):
        if place.sid != sid:
            current, sid, started = None, place.sid, False
        text = lines_cached(folder, place.sid)[place.number]
        if re.search(STARTED, text):
            started, current = True, None
        elif match := re.search(BEGUN, text):
            current = Election(place.sid, Place(place.sid, place.number, match), first_of_life=bool(started))
            started = False
            if place.sid in voters(folder):
                result.append(current)
        elif match := re.search(TAKEN, text):
            if current is not None:
                current.taken, current = Place(place.sid, place.number, match), None
        elif current is not None and (match := re.search(NOTE, text)):
            notification = Place(place.sid, place.number, match)
            (current.own if int(notification["sender"]) == place.sid else current.heard).append(notification)
    return result


def _unnamed(pattern: str) -> str:
    """Make all named groups non-capturing, so that patterns can be combined."""
    return re.sub(r"\(\?P<\w+>", "(?:", pattern)


_cache: dict[tuple[str, int, int], list[str]] = {}


def lines_cached(folder: Path, sid: int) -> list[str]:
    """Return the lines of a log, cached until the file changes."""
    stat = log_path(folder, sid).stat()
    key = (str(log_path(folder, sid)), stat.st_mtime_ns, stat.st_size)
    if key not in _cache:
        _cache.clear()
        _cache[key] = lines(folder, sid)
    return _cache[key]


# Disks


@dataclass
class TransactionLog:
    """A transaction log file: its header, its record payloads, and the bytes after the last record."""

    path: Path
    header: bytes
    records: list[bytes]
    tail: bytes

    def write(self) -> None:
        data = self.header
        for payload in self.records:
            data += struct.pack(">Qi", adler32(payload), len(payload)) + payload + b"B"
        self.path.write_bytes(data + self.tail)


def transaction_log(path: Path) -> TransactionLog:
    """Parse a transaction log file."""
    data = path.read_bytes()
    offset, records = 16, []
    while offset + 12 <= len(data):
        _, length = struct.unpack_from(">Qi", data, offset)
        if length <= 0 or offset + 13 + length > len(data):
            break
        records.append(data[offset + 12 : offset + 12 + length])
        offset += 13 + length
    return TransactionLog(path, data[:16], records, data[offset:])


def zxid_of(payload: bytes) -> int:
    return int(struct.unpack_from(">q", payload, 12)[0])


def type_of(payload: bytes) -> int:
    return int(struct.unpack_from(">i", payload, 28)[0])


def with_zxid(payload: bytes, zxid: int) -> bytes:
    return payload[:12] + struct.pack(">q", zxid) + payload[20:]


def path_in(payload: bytes) -> str | None:
    """Return the znode path of a create or setData transaction, otherwise ``None``."""
    if type_of(payload) not in (SET_DATA, *CREATES):
        return None
    (length,) = struct.unpack_from(">i", payload, 32)
    return payload[36 : 36 + length].decode()


def value_span(payload: bytes) -> tuple[int, int] | None:
    """Return the byte range of the data in a create or setData transaction, or ``None`` if there is no data."""
    if type_of(payload) not in (SET_DATA, *CREATES):
        return None
    (length,) = struct.unpack_from(">i", payload, 32)
    (size,) = struct.unpack_from(">i", payload, 36 + length)
    return (40 + length, 40 + length + size) if size > 0 else None


def version2(folder: Path, sid: int) -> Path:
    return folder / f"s{sid}" / "version-2"


def logs(folder: Path, sid: int) -> list[TransactionLog]:
    """Return a server's transaction log files in zxid order."""
    paths = sorted(version2(folder, sid).glob("log.*"), key=lambda p: int(p.name[4:], 16))
    return [transaction_log(path) for path in paths]


def base(folder: Path, sid: int) -> int:
    """Return the zxid of a server's newest snapshot."""
    names = [p.name[9:] for p in version2(folder, sid).glob("snapshot.*")]
    return max((int(name, 16) for name in names), default=0)


@dataclass(frozen=True)
class Spot:
    """A transaction log record and its position: server, file index and record index."""

    sid: int
    file: int
    index: int
    payload: bytes

    @property
    def zxid(self) -> int:
        return zxid_of(self.payload)


def spots(folder: Path, sid: int) -> list[Spot]:
    """Return all records of a server in log order."""
    return [
        Spot(sid, number, index, payload)
        for number, log in enumerate(logs(folder, sid))
        for index, payload in enumerate(log.records)
    ]


def living(folder: Path, sid: int) -> list[Spot]:
    """Return the records that a server replays at startup: those after the newest snapshot, without duplicates."""
    last, records = base(folder, sid), []
    for spot in spots(folder, sid):
        if spot.zxid > last:
            last = spot.zxid
            records.append(spot)
    return records


def all_zxids(folder: Path) -> set[int]:
    """Return the zxids of all records, including those in earlier copies of disks."""
    return {zxid_of(p) for path in folder.rglob("version-2/log.*") for p in transaction_log(path).records}


def edit_log(folder: Path, spot: Spot, change: Callable[[list[bytes], int], object]) -> None:
    """Call ``change(records, index)`` on the file that contains a record, and write the file back."""
    log = logs(folder, spot.sid)[spot.file]
    change(log.records, spot.index)
    log.write()


def set_record(folder: Path, spot: Spot, payload: bytes) -> None:
    def replaced(records: list[bytes], index: int) -> None:
        records[index] = payload

    edit_log(folder, spot, replaced)


def remove_from(folder: Path, sid: int, zxid: int) -> None:
    """Truncate a server's log, removing ``zxid`` and all later records."""
    for log in logs(folder, sid):
        log.records = [p for p in log.records if zxid_of(p) < zxid]
        log.write()


def epoch(folder: Path, sid: int, name: str) -> int:
    """Read the epoch file called ``name``."""
    return int((version2(folder, sid) / name).read_text())


def set_epoch(folder: Path, sid: int, name: str, value: int) -> None:
    (version2(folder, sid) / name).write_text(str(value))


# Client histories


def operations(folder: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (folder / "client-ops.jsonl").read_text().splitlines()]


def write_operations(folder: Path, entries: list[dict[str, Any]]) -> None:
    (folder / "client-ops.jsonl").write_text("".join(json.dumps(entry) + "\n" for entry in entries))


def zxid(operation: dict[str, Any], name: str = "zxid") -> int | None:
    """Return a hexadecimal field of a client operation as an integer."""
    value = operation.get(name)
    return None if value is None else int(value, 16)


def path_of(operation: dict[str, Any]) -> str | None:
    return operation.get("path") or (operation.get("args") or {}).get("path")


def acknowledged(operation: dict[str, Any]) -> bool:
    """Return whether a client operation is a write that succeeded."""
    return operation.get("ok") is True and operation.get("zxid") is not None


# Event files


def events(folder: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (folder / "events.jsonl").read_text().splitlines()]


def write_events(folder: Path, entries: list[dict[str, Any]], *, renumber: bool = True) -> None:
    """Write an event file. Each track is renumbered unless ``renumber`` is false, which preserves gaps."""
    numbers: dict[str, int] = {}
    for event in entries:
        if renumber:
            event["seq"] = numbers.get(event["track"], 0)
            numbers[event["track"]] = event["seq"] + 1
    (folder / "events.jsonl").write_text("".join(json.dumps(entry) + "\n" for entry in entries))
