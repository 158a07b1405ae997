"""Finding out what lies in a folder: whose log, whose disk, which captures and histories. By looking, not by asking.

A log names its server. Other things of a server are those in the folder that has its ``myid`` or its log, or else
whose name has its number (``s1``, ``zk-2``, ``s3-version-2.tar.gz``). What is not recognised is listed.
"""

from __future__ import annotations

import re
from codecs import BOM_UTF8
from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.formats.disk import epoch_files
from zabcheck.formats.disk.epoch_files import ACCEPTED, CURRENT, IDENTITY, UPDATING
from zabcheck.formats.disk.transaction_log import BEGINNING, MAGIC
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import PIECE
from zabcheck.formats.zxids import zxid_in
from zabcheck.traces.ingest.duplicate_ids import sentence, twins
from zabcheck.traces.readers.logs.files import UTF_16, ServerLog, logs_in
from zabcheck.traces.readers.logs.layout import UPSTREAM
from zabcheck.traces.readers.logs.lines import COLOURS, LONGEST, Layouts
from zabcheck.traces.readers.logs.patterns import TEXTS

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.formats.streams.source import Source

PEEKED = 1 << 16
"""Bytes at the beginning of a file that it is recognised by."""
NAMED = re.compile(r"^(?:s|srv|server|zk|zookeeper|node|peer|host)[-_.]?(\d+)(?:\D.*)?$")
CONFIGURATION = re.compile(r"\.(?:cfg|conf|properties|dynamic)(?:\.[0-9a-f]+|\.next)?$")
SERVER_LINE = re.compile(rb"^\s*server\.\d+\s*=", re.MULTILINE)
PROSE = re.compile(r"^readme|\.(?:md|rst|adoc|html?)$", re.IGNORECASE)
"""Names of files that may quote a log; they are read only if there is nothing else."""
LOGGING = re.compile(r"(?:log4j2?|logback)\.(?:properties|xml)$")
"""Names of files that say how a server logs: they are no evidence, and nobody misses them."""
PLACE = "put it into a folder with the server's myid, or named s1, s2, …"
EPOCH_FILES = frozenset({ACCEPTED, CURRENT, UPDATING})
CONSOLE = b"zabcheck: "
"""The beginning of the lines that a server of ours prints: its recording says all of it, and more."""
ALONE = b"ZooKeeperServerMain"
"""The class that runs a server without an ensemble. It has no number, and is taken for 0."""
CAPTURES = (
    b"\xd4\xc3\xb2\xa1",
    b"\xa1\xb2\xc3\xd4",
    b"\x4d\x3c\xb2\xa1",
    b"\xa1\xb2\x3c\x4d",
    b"\x0a\x0d\x0d\x0a",
)


@dataclass
class Found:
    """Files of a folder, by kind and by server."""

    logs: dict[int, dict[str, list[ServerLog]]] = field(default_factory=lambda: defaultdict(dict))
    """by server, then by the name that rotated files share"""
    disks: dict[int, dict[str, list[Source]]] = field(default_factory=lambda: defaultdict(dict))
    """by server, then by folder"""
    captures: list[Source] = field(default_factory=list)
    histories: list[Source] = field(default_factory=list)
    recordings: list[Source] = field(default_factory=list)
    """in our own schema"""
    itf: list[Source] = field(default_factory=list)
    configurations: list[Source] = field(default_factory=list)
    others: list[str] = field(default_factory=list)
    twins: dict[int, list[str]] = field(default_factory=dict)
    """by id, the places of servers that all have it"""
    homes: dict[int, str] = field(default_factory=dict)
    """the folder of each server that its ``myid``, configuration or log is in"""

    @property
    def is_empty(self) -> bool:
        """True if there is nothing to hold against the model."""
        return not (self.logs or self.disks or self.captures or self.histories or self.recordings or self.itf)


def find(sources: Iterable[Source], unread: list[str] | None = None) -> Found:
    """Sort files into what they are.

    One that cannot be read, or that nothing is known of, does not hinder the others: the reason is added to ``unread``.
    One that was given twice, as with its folder and alone, is read once.
    """
    found, ids = Found(), dict[str, int]()
    unread = [] if unread is None else unread
    disks: list[Source] = []
    logs: list[ServerLog] = []
    once = {source.name: source for source in sources}.values()
    for source in sorted(once, key=lambda source: bool(PROSE.search(source.base))):
        if PROSE.search(source.base) and (logs or disks or not found.is_empty):
            found.others.append(source.name)
            continue
        try:
            if source.base == IDENTITY:
                ids[_folder(source.name)] = epoch_files.read(source)
            else:
                _sort(found, source, disks, logs)
        except UnreadableError as error:
            unread.append(str(error))
    identified: dict[int, set[str]] = defaultdict(set)
    for folder, sid in sorted(ids.items()):
        home = folder.removesuffix("/data").removesuffix("/version-2")
        identified[sid].add(home)
        found.homes.setdefault(sid, home)
    _place_logs(found, logs, ids, identified, unread)
    for source in disks:
        owner = _owner(source.name, ids)
        if owner is None:
            unread.append(f"{source.name}: whose disk is this? {PLACE}")
        elif owner not in found.twins or _owned(source.name, found.homes[owner]):
            found.disks[owner].setdefault(_folder(source.name), []).append(source)
    return found


def _place_logs(
    found: Found,
    logs: list[ServerLog],
    ids: dict[str, int],
    identified: dict[int, set[str]],
    unread: list[str],
) -> None:
    """Give each log to its server. Of servers with one id, each has logs of its own."""
    placed: dict[int, list[ServerLog]] = defaultdict(list)
    for log in logs:
        sid = log.sid if log.sid is not None else _owner(log.name, ids)
        if sid is None and ALONE in peek(log, PEEKED):
            sid = 0
        if sid is None:
            unread.append(f"{log.name}: whose log is this? {PLACE}")
            continue
        placed[sid].append(log)
        if log.origin is None:
            found.homes.setdefault(sid, _folder(log.name))
    _spread(ids, [(_folder(log.name), sid) for sid, parts in placed.items() for log in parts])
    found.twins = twins(identified, placed)
    unread += [sentence(sid, places) for sid, places in found.twins.items()]
    for sid, parts in placed.items():
        for log in parts:
            family = _family(log.name) + (f" of {log.place}" if sid in found.twins else "")
            found.logs[sid].setdefault(family, []).append(log)


def _spread(ids: dict[str, int], logs: list[tuple[str, int]]) -> None:
    """Folders with logs and ids of one server are all of that server, such as ``zk-0`` with ``zk-0/logs``."""
    inside: dict[str, set[int]] = defaultdict(set)
    for place, sid in [*ids.items(), *logs]:
        folder = place
        while folder:
            inside[folder].add(sid)
            folder = _folder(folder)
    for folder, sids in inside.items():
        if len(sids) == 1:
            ids.setdefault(folder, *sids)


def _owned(name: str, home: str) -> bool:
    """True if a file lies in this folder."""
    return name.startswith(f"{home}/")


def _sort(found: Found, source: Source, disks: list[Source], logs: list[ServerLog]) -> None:
    base = source.base
    if base in EPOCH_FILES or zxid_in(base, "snapshot") is not None or _is_transaction_log(source):
        disks.append(source)
        return
    head = peek(source, PEEKED)
    if head.startswith(CAPTURES):
        found.captures.append(source)
    elif CONFIGURATION.search(base) and SERVER_LINE.search(head):
        found.configurations.append(source)
    elif (CONFIGURATION.search(base) and b"dynamicConfigFile" in head) or base.endswith(".cfg.bak"):
        return  # the members are in zoo.cfg.dynamic.*
    elif head.startswith(CONSOLE) or LOGGING.match(base) or (not head and base.endswith(".out")):
        return
    elif re.match(rb"\s*\[\s*\{", head) and b"\n" not in head.strip() and TEXTS.search(head):
        why = "a JSON array on one line; write a line for each object, such as with jq -c '.[]'"
        raise UnreadableError(source.name, None, why)
    elif not _is_json(found, source, head):
        if _has_log_lines(source, head):
            logs += logs_in(source)
        else:
            found.others.append(source.name)


def _is_transaction_log(source: Source) -> bool:
    """True for ``log.<zxid>``, unless it is a log of words that was rotated."""
    if zxid_in(source.base, "log") is None:
        return False
    if _base(_folder(source.name)) == "version-2":
        return True
    head = peek(source, len(BEGINNING))
    return head.startswith(MAGIC) or not head or b"\0" in head


def _is_json(found: Found, source: Source, head: bytes) -> bool:
    """True for a recording, a history or a trace of TLA+."""
    first = head.split(b"\n", 1)[0]
    if head.removeprefix(BOM_UTF8).lstrip()[:1] != b"{":
        return False
    if b'"track"' in first and b'"kind"' in first:
        found.recordings.append(source)
    elif b'"client"' in first and b'"op"' in first:
        found.histories.append(source)
    elif b'"#meta"' in head or b'"states"' in head:
        found.itf.append(source)
    else:
        return False
    return True


def _has_log_lines(source: Source, head: bytes) -> bool:
    """True if a server of ZooKeeper wrote some of it, however far behind."""
    if any(UPSTREAM.match(line) for line in head.splitlines()):
        return True
    if b"\0" in head and not head.startswith(UTF_16):
        return False
    layouts, rest = Layouts(), b""
    with ServerLog.of(source).open() as stream:
        while piece := stream.read(PIECE):
            rest += piece
            end = 0
            while end >= 0 and (text := TEXTS.search(rest, end)):
                begin = rest.rfind(b"\n", 0, text.start()) + 1
                end = rest.find(b"\n", text.end())
                line = rest[begin : end if end > 0 else None][:LONGEST]
                if layouts.other(COLOURS.sub(b"", line)):
                    return True
            rest = rest[max(rest.rfind(b"\n") + 1, len(rest) - LONGEST) :]
    return False


def peek(source: Source, size: int) -> bytes:
    """The first bytes of a file."""
    with source.open() as stream:
        return stream.read(size)


def _owner(name: str, ids: dict[str, int]) -> int | None:
    """The server in whose folder a file lies: the innermost with a ``myid`` or a log that says so, or with a number."""
    folder = name
    while folder := _folder(folder):
        for inside in (folder, f"{folder}/data", f"{folder}/version-2"):
            if inside in ids:
                return ids[inside]
        if match := NAMED.match(_base(folder)):
            return int(match[1])
    return None


def _family(name: str) -> str:
    """The part of a name that rotated files share: ``zookeeper.log`` of ``zookeeper.log.3.gz``."""
    bare = re.sub(r"[-._]*\d+", "", _base(name).removesuffix(".gz"))
    return f"{_folder(name)}/{bare.rstrip('-._')}"


def _folder(name: str) -> str:
    return name.rpartition("/")[0]


def _base(name: str) -> str:
    return name.rpartition("/")[2]
