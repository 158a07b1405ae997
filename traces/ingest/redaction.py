"""Names in place of what identifies people and machines, so that a recording can be shown to others.

Events get them as they are read, before anything is judged or written: what is never known cannot be told. The same
thing has the same name everywhere, and what rules compare stays comparable: a node is below the same one as before,
keeps the number that a server put behind it, and a checksum is that of the value's new name.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

from msgspec import structs

from zabcheck.formats.transactions import fingerprint_bytes
from zabcheck.traces.event import Hex
from zabcheck.traces.ingest.inputs import STANDARD_INPUT
from zabcheck.traces.ingest.recording import OpenRecording

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.discovery import DiscoveredFiles

STANDARD_FILE_PATTERN = re.compile(
    r"(log|snapshot)\.[0-9a-f]+(\.(gz|snappy))?|acceptedEpoch|currentEpoch|updatingEpoch|myid|zoo\.cfg|version-2"
)
"""Names of files that say nothing of who has them."""
FILE_SUFFIX_PATTERN = re.compile(
    r"(\.(log|out|txt|md|jsonl?|pcapng|pcap|cfg|conf|dynamic|properties|xml|tar|tgz|zip|gz|\d{1,3}))+$"
)
POSITION_SUFFIX_PATTERN = re.compile(r"(:\d+|,? (frame|at byte|byte|line) \d+)$")
"""The place in a file, behind its name."""
SEQUENTIAL_NODE_PATTERN = re.compile(r"(.*?)-*(\d{10})")
"""A sequential node: a name, and the number that the server put behind it."""
SYSTEM_NODES = ("", "zookeeper", "quota", "config")
"""Nodes that every ensemble has."""
IPV6_GROUP = "[0-9a-fA-F]{1,4}"
IP_ADDRESS = (
    r"(?:\d{1,3}\.){3}\d{1,3}|\[[0-9a-fA-F:.]*:[\w:.%]*\]"
    rf"|(?:(?:{IPV6_GROUP}:){{7}}{IPV6_GROUP}|(?<![\w:.])(?:{IPV6_GROUP}:){{1,6}}(?::{IPV6_GROUP}){{1,6}}(?!\w))(?:%\w+)?"
)
"""An address; of the sixth version as Java writes it, or short, with brackets or without."""
QUALIFIED_HOSTNAME = (
    r"(?<![\w.-])(?:\*\.)?(?:[\w-]+\.)+"
    r"(?i:com|net|org|edu|gov|mil|int|biz|info|app|dev|cloud|local|localdomain|internal|intranet|private|svc|lan|corp"
    r"|home|arpa|consul|example|test|(?!gz|xz|md|py|sh|so|id)[a-z]{2})(?!\.?[\w-])"
)
"""A qualified host name. The last label tells it from a Java class, a system property or a file name."""
HOSTNAME_IN_ERROR = (
    r"(?:(?<=name matching )|(?<=Certificate for <)|(?<=Certificate subject for <)|(?<=verify hostname: ))[\w.*-]*\w"
    r"|(?<![\w.-])[\w.-]+(?=/<unresolved>)"
)
"""A host name of any form, where the errors of the JDK and of ``ZKHostnameVerifier`` put one."""
SENSITIVE_TEXT_PATTERN = re.compile(
    r"(?P<hostnames>(?<=subject alternative names: \[)[^\]]+|(?<=of the certificate subject: ).+)"
    rf"|(?P<host>(?:[\w.-]+/|(?<![\w.])/)?(?:{IP_ADDRESS})(?![\w.]*\.\d)|(?<=UnknownHostException: )[^\s:]+"
    r"|(?<![\w./-])(?![\w.-]*\.java:)[A-Za-z][\w.-]*(?=:\d{4,5}(?!\d)))"
    r"|(?P<account>[\w.+-]+(?:/[\w.-]+)?@[\w.-]+)"
    rf"|(?P<hostname>{HOSTNAME_IN_ERROR}|{QUALIFIED_HOSTNAME})"
    r"|(?P<subject>\b(?:CN|OU|O|L|ST|DC|EMAILADDRESS)=(?:\\.|[^,\"'\])])+)"
    r"|(?P<session>0x(?!8000000000000000|f{16})[0-9a-f]{14,16}(?![0-9a-f]))"
    r"|(?P<path>(?<![\w<.])/[^\s,;:'\"()\[\]<>]+)"
)
"""Parts of a sentence of a log that identify somebody."""


class Redactor:
    """The names that were given, by what they stand for."""

    def __init__(self) -> None:
        self._pseudonyms: defaultdict[str, dict[object, str]] = defaultdict(dict)
        self._counts = Counter[str]()
        self._known_paths: list[str] = []
        """files and folders as they are written in sentences of ours, the longest first"""

    def assign_pseudonym(self, kind: str, original: object) -> str:
        """``host-1`` for the first host, and so on."""
        given = self._pseudonyms[kind]
        if original not in given:
            self._counts[kind] += 1
            given[original] = f"{kind}-{self._counts[kind]}"
        return given[original]

    def register_paths(self, places: Iterable[str]) -> None:
        """Take note of files and folders, which sentences of ours name."""
        self._known_paths = sorted({*self._known_paths, *places}, key=len, reverse=True)

    def redact_host(self, host: str) -> str:
        """A name or an address of a machine; Java writes both, with ``/`` between."""
        name, _, address = host.lower().rpartition("/")
        if address in ("localhost", "0.0.0.0"):  # noqa: S104 - no socket
            return address
        if name:
            known = self._pseudonyms["host"]
            shown = known.get(name) or self.assign_pseudonym("host", address)
            known.setdefault(name, shown)
            known.setdefault(address, shown)
        return self.assign_pseudonym("host", address)

    def redact_address(self, address: str) -> str:
        """A host with its port, if there is one."""
        host, colon, port = address.rpartition(":")
        return f"{self.redact_host(host)}:{port}" if colon and port.isdigit() else self.redact_host(address)

    def redact_file_path(self, name: str) -> str:
        """A file or folder: what is ZooKeeper's own in its name stays, and so does the ending."""
        if name in ("-", STANDARD_INPUT):
            return name
        folder, slash, base = name.rstrip("/").rpartition("/")
        ending = FILE_SUFFIX_PATTERN.search(base)
        if not (ending or STANDARD_FILE_PATTERN.fullmatch(base)):
            return self.assign_pseudonym("folder", name.rstrip("/"))
        shown = (
            base
            if STANDARD_FILE_PATTERN.fullmatch(base)
            else self.assign_pseudonym("file", name) + (ending[0] if ending else "")
        )
        return f"{self.assign_pseudonym('folder', folder)}/{shown}" if slash else shown

    def redact_location(self, at: str) -> str:
        """A place in a file, such as ``/data/zk.log:626``."""
        found = POSITION_SUFFIX_PATTERN.search(at)
        return self.redact_file_path(at[: found.start()]) + found[0] if found else self.redact_file_path(at)

    def redact_znode_path(self, path: str) -> str:
        """A node of ZooKeeper's tree, part by part."""
        return "/".join(map(self._redact_znode_name, path.split("/")))

    def _redact_znode_name(self, part: str) -> str:
        if part in SYSTEM_NODES:
            return part
        numbered = SEQUENTIAL_NODE_PATTERN.fullmatch(part)
        return (
            f"{self.assign_pseudonym('path', numbered[1])}-{numbered[2]}"
            if numbered
            else self.assign_pseudonym("path", part)
        )

    def redact_value(self, value: str) -> str:
        """The data of a node."""
        return self.assign_pseudonym("value", fingerprint_bytes(value.encode()))

    def redact_checksum(self, checksum: Hex) -> Hex:
        """The checksum of a value, as `body_of` makes it of the value's name."""
        return (
            Hex(fingerprint_bytes(self.assign_pseudonym("value", int(checksum)).encode()))
            if checksum & 0xFFFFFFFF
            else checksum
        )

    def redact_session(self, session: Hex) -> Hex:
        """A session, by its number among those of the recording."""
        return Hex(self.assign_pseudonym("session", int(session)).rpartition("-")[2])

    def redact_track(self, track: str) -> str:
        """The name of a track: clients and the ends of connections are in it."""
        kind, _, rest = track.partition("/")
        if kind == "client":
            return f"client/{self.assign_pseudonym('client', rest)}"
        before, _, ends = track.rpartition("/")
        between = re.fullmatch(r"(.+:\d+)-(.+:\d+)", ends)
        return (
            f"{before}/{self.redact_address(between[1])}-{self.redact_address(between[2])}"
            if between
            else track
        )

    def redact_text(self, text: str) -> str:
        """A sentence of a log or of ours, with names for all that identifies in it."""
        if text.isidentifier():
            return text
        for place in self._known_paths:
            if place in text:
                text = re.sub(rf"(?<![\w./-]){re.escape(place)}(?![\w-])", self.redact_file_path(place), text)
        text = SENSITIVE_TEXT_PATTERN.sub(self._redact_match, text)
        for host, name in self._pseudonyms["host"].items():
            if str(host) in text:
                text = re.sub(rf"(?<![\w.-]){re.escape(str(host))}(?![\w-])", name, text)
        return text

    def _redact_match(self, found: re.Match[str]) -> str:
        kind, text = str(found.lastgroup), found[0]
        if kind == "session":
            return str(self.redact_session(Hex(text, 16)))
        if kind == "path":
            return self.redact_znode_path(text)
        if kind == "hostnames":
            return ", ".join(map(self.redact_host, text.split(", ")))
        return self.redact_host(text) if kind in ("host", "hostname") else self.assign_pseudonym(kind, text)

    def redact_events(self, events: Iterable[Base]) -> Iterator[Base]:
        """Events with names in place of what identifies."""
        for event in events:
            changes = {
                name: self._redact_field(name, value)
                for name in event.__struct_fields__
                if (value := getattr(event, name))
                and (isinstance(value, (str, tuple)) or name in SENSITIVE_NUMERIC_FIELDS)
            }
            yield structs.replace(event, **changes)

    def _redact_field(self, name: str, value: Any) -> Any:
        """A field of an event; one that is not known here is a sentence."""
        change: Callable[[Redactor, Any], Any] = FIELD_REDACTORS.get(name, Redactor.redact_text)
        if name == "value" and isinstance(value, Hex):
            return self.redact_checksum(value)
        if isinstance(value, tuple):
            return tuple(change(self, each) if isinstance(each, str) else each for each in value)
        return change(self, value)


FIELD_REDACTORS: dict[str, Callable[[Redactor, Any], Any]] = {
    "track": Redactor.redact_track,
    "connection": Redactor.redact_track,
    "at": Redactor.redact_location,
    "address": Redactor.redact_address,
    "file": Redactor.redact_file_path,
    "path": Redactor.redact_znode_path,
    "of": Redactor.redact_znode_path,
    "made": Redactor.redact_znode_path,
    "gone": Redactor.redact_znode_path,
    "value": Redactor.redact_value,
    "session": Redactor.redact_session,
    "client": lambda names, client: names.assign_pseudonym("client", client),
    "belief": lambda names, belief: names.assign_pseudonym("belief", belief),
    "name": lambda names, name: names.assign_pseudonym("copy", name),
}
"""The names for the fields of events that are no sentences."""
SENSITIVE_NUMERIC_FIELDS = ("session", "value")
"""Fields of numbers that identify."""


@dataclass(frozen=True)
class RedactedRecording(OpenRecording):
    """A recording that can be shown to others."""

    redactor: Redactor = field(default_factory=Redactor, kw_only=True)

    def read_declared_events(self) -> Iterator[Base]:
        """As in any recording."""
        return self.redactor.redact_events(super().read_declared_events())

    def read_stored_events(self, view: int | None = 0) -> Iterator[Base]:
        """As in any recording."""
        return self.redactor.redact_events(super().read_stored_events(view))

    def read_client_histories(self) -> Iterator[Base]:
        """As in any recording."""
        return self.redactor.redact_events(super().read_client_histories())

    def read_server_logs(self, view: int) -> list[Iterator[Base]]:
        """As in any recording."""
        return [self.redactor.redact_events(log) for log in super().read_server_logs(view)]

    def read_captures(self) -> Iterator[Base]:
        """As in any recording."""
        return self.redactor.redact_events(super().read_captures())

    def read_disks(self) -> list[Iterator[Base]]:
        """As in any recording."""
        return [self.redactor.redact_events(disk) for disk in super().read_disks()]


def _list_paths(found: DiscoveredFiles) -> Iterator[str]:
    """All files, and the folders that sentences name."""
    sources: list[Source] = [
        *found.captures,
        *found.histories,
        *found.event_files,
        *found.itf_traces,
        *found.configurations,
    ]
    for logs in found.logs.values():
        sources += chain.from_iterable(logs.values())
    for disks in found.disks.values():
        sources += chain.from_iterable(disks.values())
    for source in sources:
        yield source.name
        yield source.name.rpartition("/")[0] or source.name
    yield from found.unrecognized
    yield from (
        other.split("/", above)[-1]
        for other in found.unrecognized
        for above in range(1, other.count("/") + 1)
    )
    yield from (place for places in found.duplicate_ids.values() for place in places)


def redact_recording(whole: OpenRecording, names: Redactor) -> RedactedRecording:
    """The recording with names for all that identifies."""
    servers = (*whole.ensemble.voters, *whole.ensemble.observers) if whole.ensemble else ()
    for server in servers:
        for address in server.addresses:
            names.redact_host(address.host)
    names.register_paths(_list_paths(whole.files))
    fields: dict[str, Any] = {f: getattr(whole, f) for f in whole.__dataclass_fields__} | {
        "changed": whole.membership_conflict and names.redact_text(whole.membership_conflict),
        "notes": tuple(map(names.redact_text, whole.notes)),
        "unread": tuple(map(names.redact_text, whole.read_errors)),
    }
    return RedactedRecording(
        **fields,
        redactor=names,
    )


def redact_error_message(message: str, words: Iterable[str]) -> str:
    """A mistake that ends a command, with names for the files that its ``words`` and the message have."""
    names = Redactor()
    names.register_paths(word for word in words if "/" in word or Path(word).exists())
    return names.redact_text(message)
