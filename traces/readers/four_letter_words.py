"""Reads saved output of the four-letter commands ``srvr``, ``stat`` and ``mntr``, whatever the file's name."""

from __future__ import annotations

import re
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.event import Hex
from zabcheck.traces.results.server_reports import ServerMode, ServerReport, ServerReports

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from zabcheck.formats.streams.source import Source

# In bytes. ``stat`` prints about 70 bytes per client before the mode.
MAX_OUTPUT_SIZE = 2**24
# The number of lines, such as a shell prompt or telnet's banner, that may precede a response.
MAX_PREAMBLE_LINES = 5

_NOT_SERVING = "This ZooKeeper instance is not currently serving requests"
_RESPONSE_START = re.compile(rf"^(?=Zookeeper version: |zk_version\s|{_NOT_SERVING})", re.MULTILINE)
_MODE = re.compile(
    r"^(?:Mode:|zk_server_state)[ \t]+(leader|follower|observer|standalone|read-only)\s*$", re.MULTILINE
)
_ZXID = re.compile(r"^Zxid: (0x[0-9a-f]{1,16})[ \r]*\n", re.MULTILINE)
_NODE_COUNT = re.compile(r"^(?:Node count:|zk_znode_count)[ \t]+([0-9]{1,10})[ \r]*$", re.MULTILINE)
# Releases before 3.5 have no /zookeeper/config, and the reference server counts the root only once.
_FOUR_BUILTIN_NODES = re.compile(r"(?:Zookeeper version:|zk_version)\s+(?:3\.[0-4]\.|\S+-zabcheck-)")


def is_server_report(head: bytes) -> bool:
    """Return whether a file that starts with ``head`` is the output of ``srvr``, ``stat`` or ``mntr``."""
    text = _decode(head)
    start = _RESPONSE_START.search(text) or _MODE.search(text)
    if start is None or text.count("\n", 0, start.start()) > MAX_PREAMBLE_LINES:
        return False
    return bool(_MODE.search(text)) or _NOT_SERVING in text or "\nClients:" in text


def parse_server_report(server: int, content: bytes) -> ServerReport | None:
    """Parse the responses in a file and return the server's last state, or ``None`` if none has a mode."""
    return _select_report(_parse_response(server, text) for text in _RESPONSE_START.split(_decode(content)))


def read_server_reports(sources: Mapping[int, Iterable[Source]]) -> ServerReports | None:
    """Read each server's files, and return ``None`` if no file has a report."""
    reports = []
    for server, files in sorted(sources.items()):
        # The order in which the files were saved is unknown, so ``srvr``, which sorts last, takes precedence.
        ordered = sorted(files, key=lambda source: ("srvr" in source.basename, source.name))
        if report := _select_report(_read_report(server, source) for source in ordered):
            reports.append(report)
    return ServerReports(tuple(reports)) if reports else None


def _read_report(server: int, source: Source) -> ServerReport | None:
    try:
        with source.open() as stream:
            return parse_server_report(server, stream.read(MAX_OUTPUT_SIZE))
    except UnreadableError:
        return None


def _select_report(reports: Iterable[ServerReport | None]) -> ServerReport | None:
    """Return the last report, unless the one before has the same mode and also a zxid, which the last lacks."""
    selected = None
    for report in filter(None, reports):
        if selected is None or report.mode != selected.mode or report.zxid is not None:
            selected = report
    return selected


def _parse_response(server: int, text: str) -> ServerReport | None:
    if text.startswith(_NOT_SERVING):
        return ServerReport(server, ServerMode.NOT_SERVING)
    if (mode := _MODE.search(text)) is None:
        return None
    zxid, count = _ZXID.search(text), _NODE_COUNT.search(text)
    return ServerReport(
        server,
        ServerMode(mode[1]),
        Hex(int(zxid[1], 16)) if zxid else None,
        int(count[1]) if count else None,
        builtin_node_count=4 if _FOUR_BUILTIN_NODES.match(text) else 5,
    )


def _decode(content: bytes) -> str:
    """Decode as UTF-8, or as UTF-16 if the file has its byte order mark, as PowerShell's redirection writes."""
    is_utf_16 = content.startswith((BOM_UTF16_LE, BOM_UTF16_BE))
    return content.decode("utf-16" if is_utf_16 else "utf-8-sig", "replace")
