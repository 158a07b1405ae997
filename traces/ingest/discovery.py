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
from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH, CURRENT_EPOCH, MYID, UPDATING_EPOCH
from zabcheck.formats.disk.transaction_log import HEADER_BYTES, MAGIC
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE
from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.traces.ingest.duplicate_ids import describe_duplicate_id, find_duplicate_ids
from zabcheck.traces.readers.logs.files import UTF_16_BOMS, ServerLog, split_server_logs
from zabcheck.traces.readers.logs.layout import DEFAULT_LAYOUT
from zabcheck.traces.readers.logs.lines import ANSI_ESCAPE_PATTERN, MAX_LINE_BYTES, LayoutCache
from zabcheck.traces.readers.logs.patterns import KNOWN_MESSAGE_PATTERN

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.formats.streams.source import Source

SNIFF_BYTES = 1 << 16
"""Bytes at the beginning of a file that it is recognised by."""
SERVER_FOLDER_PATTERN = re.compile(r"^(?:s|srv|server|zk|zookeeper|node|peer|host)[-_.]?(\d+)(?:\D.*)?$")
CONFIG_FILE_PATTERN = re.compile(r"\.(?:cfg|conf|properties|dynamic)(?:\.[0-9a-f]+|\.next)?$")
SERVER_LINE_PATTERN = re.compile(rb"^\s*server\.\d+\s*=", re.MULTILINE)
DOCUMENT_FILE_PATTERN = re.compile(r"^readme|\.(?:md|rst|adoc|html?)$", re.IGNORECASE)
"""Names of files that may quote a log; they are read only if there is nothing else."""
LOGGING_CONFIG_PATTERN = re.compile(r"(?:log4j2?|logback)\.(?:properties|xml)$")
"""Names of files that say how a server logs: they are no evidence, and nobody misses them."""
UNKNOWN_OWNER_HINT = "put it into a folder with the server's myid, or named s1, s2, …"
EPOCH_FILES = frozenset({ACCEPTED_EPOCH, CURRENT_EPOCH, UPDATING_EPOCH})
CONSOLE_PREFIX = b"zabcheck: "
"""The beginning of the lines that a server of ours prints: its recording says all of it, and more."""
STANDALONE_MAIN_CLASS = b"ZooKeeperServerMain"
"""The class that runs a server without an ensemble. It has no number, and is taken for 0."""
CAPTURE_MAGIC_NUMBERS = (
    b"\xd4\xc3\xb2\xa1",
    b"\xa1\xb2\xc3\xd4",
    b"\x4d\x3c\xb2\xa1",
    b"\xa1\xb2\x3c\x4d",
    b"\x0a\x0d\x0d\x0a",
)


@dataclass
class DiscoveredFiles:
    """Files of a folder, by kind and by server."""

    logs: dict[int, dict[str, list[ServerLog]]] = field(default_factory=lambda: defaultdict(dict))
    """by server, then by the name that rotated files share"""
    disks: dict[int, dict[str, list[Source]]] = field(default_factory=lambda: defaultdict(dict))
    """by server, then by folder"""
    captures: list[Source] = field(default_factory=list)
    histories: list[Source] = field(default_factory=list)
    event_files: list[Source] = field(default_factory=list)
    """in our own schema"""
    itf_traces: list[Source] = field(default_factory=list)
    configurations: list[Source] = field(default_factory=list)
    unrecognized: list[str] = field(default_factory=list)
    duplicate_ids: dict[int, list[str]] = field(default_factory=dict)
    """by id, the places of servers that all have it"""
    server_folders: dict[int, str] = field(default_factory=dict)
    """the folder of each server that its ``myid``, configuration or log is in"""

    @property
    def is_empty(self) -> bool:
        """True if there is nothing to hold against the model."""
        return not (
            self.logs or self.disks or self.captures or self.histories or self.event_files or self.itf_traces
        )


def discover_files(sources: Iterable[Source], unread: list[str] | None = None) -> DiscoveredFiles:
    """Sort files into what they are.

    One that cannot be read, or that nothing is known of, does not hinder the others: the reason is added to ``unread``.
    One that was given twice, as with its folder and alone, is read once.
    """
    found, ids = DiscoveredFiles(), dict[str, int]()
    unread = [] if unread is None else unread
    disks: list[Source] = []
    logs: list[ServerLog] = []
    once = {source.name: source for source in sources}.values()
    for source in sorted(once, key=lambda source: bool(DOCUMENT_FILE_PATTERN.search(source.basename))):
        if DOCUMENT_FILE_PATTERN.search(source.basename) and (logs or disks or not found.is_empty):
            found.unrecognized.append(source.name)
            continue
        try:
            if source.basename == MYID:
                ids[_get_dirname(source.name)] = epoch_files.read_long(source)
            else:
                _classify_file(found, source, disks, logs)
        except UnreadableError as error:
            unread.append(str(error))
    identified: dict[int, set[str]] = defaultdict(set)
    for folder, sid in sorted(ids.items()):
        home = folder.removesuffix("/data").removesuffix("/version-2")
        identified[sid].add(home)
        found.server_folders.setdefault(sid, home)
    _assign_logs(found, logs, ids, identified, unread)
    for source in disks:
        owner = _find_owner(source.name, ids)
        if owner is None:
            unread.append(f"{source.name}: whose disk is this? {UNKNOWN_OWNER_HINT}")
        elif owner not in found.duplicate_ids or _is_inside(source.name, found.server_folders[owner]):
            found.disks[owner].setdefault(_get_dirname(source.name), []).append(source)
    return found


def _assign_logs(
    found: DiscoveredFiles,
    logs: list[ServerLog],
    ids: dict[str, int],
    identified: dict[int, set[str]],
    unread: list[str],
) -> None:
    """Give each log to its server. Of servers with one id, each has logs of its own."""
    placed: dict[int, list[ServerLog]] = defaultdict(list)
    for log in logs:
        sid = log.sid if log.sid is not None else _find_owner(log.name, ids)
        if sid is None and STANDALONE_MAIN_CLASS in read_prefix(log, SNIFF_BYTES):
            sid = 0
        if sid is None:
            unread.append(f"{log.name}: whose log is this? {UNKNOWN_OWNER_HINT}")
            continue
        placed[sid].append(log)
        if log.origin is None:
            found.server_folders.setdefault(sid, _get_dirname(log.name))
    _propagate_folder_owners(
        ids, [(_get_dirname(log.name), sid) for sid, parts in placed.items() for log in parts]
    )
    found.duplicate_ids = find_duplicate_ids(identified, placed)
    unread += [describe_duplicate_id(sid, places) for sid, places in found.duplicate_ids.items()]
    for sid, parts in placed.items():
        for log in parts:
            family = _get_rotation_group(log.name) + (
                f" of {log.location}" if sid in found.duplicate_ids else ""
            )
            found.logs[sid].setdefault(family, []).append(log)


def _propagate_folder_owners(ids: dict[str, int], logs: list[tuple[str, int]]) -> None:
    """Folders with logs and ids of one server are all of that server, such as ``zk-0`` with ``zk-0/logs``."""
    inside: dict[str, set[int]] = defaultdict(set)
    for place, sid in [*ids.items(), *logs]:
        folder = place
        while folder:
            inside[folder].add(sid)
            folder = _get_dirname(folder)
    for folder, sids in inside.items():
        if len(sids) == 1:
            ids.setdefault(folder, *sids)


def _is_inside(name: str, home: str) -> bool:
    """True if a file lies in this folder."""
    return name.startswith(f"{home}/")


def _classify_file(
    found: DiscoveredFiles, source: Source, disks: list[Source], logs: list[ServerLog]
) -> None:
    base = source.basename
    if (
        base in EPOCH_FILES
        or parse_zxid_from_name(base, "snapshot") is not None
        or _is_transaction_log(source)
    ):
        disks.append(source)
        return
    head = read_prefix(source, SNIFF_BYTES)
    if head.startswith(CAPTURE_MAGIC_NUMBERS):
        found.captures.append(source)
    elif CONFIG_FILE_PATTERN.search(base) and SERVER_LINE_PATTERN.search(head):
        found.configurations.append(source)
    elif (CONFIG_FILE_PATTERN.search(base) and b"dynamicConfigFile" in head) or base.endswith(".cfg.bak"):
        return  # the members are in zoo.cfg.dynamic.*
    elif (
        head.startswith(CONSOLE_PREFIX)
        or LOGGING_CONFIG_PATTERN.match(base)
        or (not head and base.endswith(".out"))
    ):
        return
    elif re.match(rb"\s*\[\s*\{", head) and b"\n" not in head.strip() and KNOWN_MESSAGE_PATTERN.search(head):
        why = "a JSON array on one line; write a line for each object, such as with jq -c '.[]'"
        raise UnreadableError(source.name, None, why)
    elif not _classify_json_file(found, source, head):
        if _has_log_lines(source, head):
            logs += split_server_logs(source)
        else:
            found.unrecognized.append(source.name)


def _is_transaction_log(source: Source) -> bool:
    """True for ``log.<zxid>``, unless it is a log of words that was rotated."""
    if parse_zxid_from_name(source.basename, "log") is None:
        return False
    if _get_basename(_get_dirname(source.name)) == "version-2":
        return True
    head = read_prefix(source, len(HEADER_BYTES))
    return head.startswith(MAGIC) or not head or b"\0" in head


def _classify_json_file(found: DiscoveredFiles, source: Source, head: bytes) -> bool:
    """True for a recording, a history or a trace of TLA+."""
    first = head.split(b"\n", 1)[0]
    if head.removeprefix(BOM_UTF8).lstrip()[:1] != b"{":
        return False
    if b'"track"' in first and b'"kind"' in first:
        found.event_files.append(source)
    elif b'"client"' in first and b'"op"' in first:
        found.histories.append(source)
    elif b'"#meta"' in head or b'"states"' in head:
        found.itf_traces.append(source)
    else:
        return False
    return True


def _has_log_lines(source: Source, head: bytes) -> bool:
    """True if a server of ZooKeeper wrote some of it, however far behind."""
    if any(DEFAULT_LAYOUT.match(line) for line in head.splitlines()):
        return True
    if b"\0" in head and not head.startswith(UTF_16_BOMS):
        return False
    layouts, rest = LayoutCache(), b""
    with ServerLog.from_source(source).open() as stream:
        while piece := stream.read(CHUNK_SIZE):
            rest += piece
            end = 0
            while end >= 0 and (text := KNOWN_MESSAGE_PATTERN.search(rest, end)):
                begin = rest.rfind(b"\n", 0, text.start()) + 1
                end = rest.find(b"\n", text.end())
                line = rest[begin : end if end > 0 else None][:MAX_LINE_BYTES]
                if layouts.match_other_layout(ANSI_ESCAPE_PATTERN.sub(b"", line)):
                    return True
            rest = rest[max(rest.rfind(b"\n") + 1, len(rest) - MAX_LINE_BYTES) :]
    return False


def read_prefix(source: Source, size: int) -> bytes:
    """The first bytes of a file."""
    with source.open() as stream:
        return stream.read(size)


def _find_owner(name: str, ids: dict[str, int]) -> int | None:
    """The server in whose folder a file lies: the innermost with a ``myid`` or a log that says so, or with a number."""
    folder = name
    while folder := _get_dirname(folder):
        for inside in (folder, f"{folder}/data", f"{folder}/version-2"):
            if inside in ids:
                return ids[inside]
        if match := SERVER_FOLDER_PATTERN.match(_get_basename(folder)):
            return int(match[1])
    return None


def _get_rotation_group(name: str) -> str:
    """The part of a name that rotated files share: ``zookeeper.log`` of ``zookeeper.log.3.gz``."""
    bare = re.sub(r"[-._]*\d+", "", _get_basename(name).removesuffix(".gz"))
    return f"{_get_dirname(name)}/{bare.rstrip('-._')}"


def _get_dirname(name: str) -> str:
    return name.rpartition("/")[0]


def _get_basename(name: str) -> str:
    return name.rpartition("/")[2]
