"""Replaces identifying data with pseudonyms, so that a recording can be shared.

Events are redacted as they are read, so neither rules nor reports ever see the originals. Equal values get equal
pseudonyms, and the relations that rules compare are preserved: a znode keeps its parent and its sequence number,
and a value's checksum becomes the checksum of its pseudonym.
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
from zabcheck.traces.event import Hex, Warned
from zabcheck.traces.ingest.inputs import STANDARD_INPUT
from zabcheck.traces.ingest.recording import OpenRecording

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.discovery import DiscoveredFiles

# ZooKeeper's own file names, which are not sensitive.
STANDARD_FILE_PATTERN = re.compile(
    r"(log|snapshot)\.[0-9a-f]+(\.(gz|snappy))?|acceptedEpoch|currentEpoch|updatingEpoch|myid|zoo\.cfg|version-2"
)
FILE_SUFFIX_PATTERN = re.compile(
    r"(\.(log|out|txt|md|jsonl?|pcapng|pcap|cfg|conf|dynamic|properties|xml|tar|tgz|zip|gz|\d{1,3}))+$"
)
# The line, frame or byte offset after a file name in a source location.
POSITION_SUFFIX_PATTERN = re.compile(r"(:\d+|,? (frame|at byte|byte|line) \d+)$")
ERROR_SUBJECT_END_PATTERN = re.compile(r": | at byte |, (?:line|frame) ")
# A sequential znode: a name followed by the server's ten-digit counter.
SEQUENTIAL_NODE_PATTERN = re.compile(r"(.*?)-*(\d{10})")
# Path components that exist in every ensemble.
SYSTEM_NODES = ("", "zookeeper", "quota", "config")
IPV6_GROUP = "[0-9a-fA-F]{1,4}"
# IPv4, or IPv6 in Java's full form or compressed, with or without brackets.
IP_ADDRESS = (
    r"(?:\d{1,3}\.){3}\d{1,3}|\[[0-9a-fA-F:.]*:[\w:.%]*\]"
    rf"|(?:(?:{IPV6_GROUP}:){{7}}{IPV6_GROUP}|(?<![\w:.])(?:{IPV6_GROUP}:){{1,6}}(?::{IPV6_GROUP}){{1,6}}(?!\w))(?:%\w+)?"
)
# The top-level domain distinguishes a host name from a Java class, a system property or a file name.
QUALIFIED_HOSTNAME = (
    r"(?<![\w.-])(?:\*\.)?(?:[\w-]+\.)+"
    r"(?i:com|net|org|edu|gov|mil|int|biz|info|app|dev|cloud|local|localdomain|internal|intranet|private|svc|lan|corp"
    r"|home|arpa|consul|example|test|(?!gz|xz|md|py|sh|so|id)[a-z]{2})(?!\.?[\w-])"
)
# A host name of any form, at the positions where errors of the JDK and ``ZKHostnameVerifier`` print one.
HOSTNAME_IN_ERROR = (
    r"(?:(?<=name matching )|(?<=Certificate for <)|(?<=Certificate subject for <)|(?<=verify hostname: ))[\w.*-]*\w"
    r"|(?<![\w.-])[\w.-]+(?=/<unresolved>)"
)
# The name of the matching group selects the kind of pseudonym.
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
JDK_OR_ZOOKEEPER_EXCEPTION = re.compile(
    r"(?:javax?|sun|io\.netty|org\.apache)\.[\w.$]*(?:Exception|Error)(?=:|$)"
)
NUMBER_PATTERN = re.compile(r"0x[0-9a-f]+|\d+")
MAX_MESSAGES = 1000


class Redactor:
    """A consistent mapping from hosts, paths, values and other identifying data to pseudonyms."""

    def __init__(self) -> None:
        self._pseudonyms: defaultdict[str, dict[object, str]] = defaultdict(dict)
        self._counts = Counter[str]()
        # Paths that zabcheck's own messages may mention. Longest first, so that a prefix is not replaced early.
        self._known_paths: list[str] = []

    def assign_pseudonym(self, kind: str, original: object) -> str:
        """Return the pseudonym for ``original``, allocating the next one (``host-1``, ``host-2``, ...) if it is new."""
        pseudonyms = self._pseudonyms[kind]
        if original not in pseudonyms:
            self._counts[kind] += 1
            pseudonyms[original] = f"{kind}-{self._counts[kind]}"
        return pseudonyms[original]

    def register_paths(self, paths: Iterable[str]) -> None:
        """Register files and folders that `redact_text` must replace wherever they occur."""
        self._known_paths = sorted({*self._known_paths, *paths}, key=len, reverse=True)

    def redact_host(self, host: str) -> str:
        """Redact a host name or IP address. Both parts of Java's ``name/address`` form get the same pseudonym."""
        name, _, address = host.lower().rpartition("/")
        if address in ("localhost", "0.0.0.0"):  # noqa: S104 - compared, not bound
            return address
        if name:
            known = self._pseudonyms["host"]
            pseudonym = known.get(name) or self.assign_pseudonym("host", address)
            known.setdefault(name, pseudonym)
            known.setdefault(address, pseudonym)
        return self.assign_pseudonym("host", address)

    def redact_address(self, address: str) -> str:
        """Redact ``host`` or ``host:port``, keeping the port."""
        host, colon, port = address.rpartition(":")
        return f"{self.redact_host(host)}:{port}" if colon and port.isdigit() else self.redact_host(address)

    def redact_file_path(self, name: str) -> str:
        """Redact a file or folder path, keeping ZooKeeper's standard file names and known suffixes."""
        if name in ("-", STANDARD_INPUT):
            return name
        folder, slash, base = name.rstrip("/").rpartition("/")
        suffix = FILE_SUFFIX_PATTERN.search(base)
        if not (suffix or STANDARD_FILE_PATTERN.fullmatch(base)):
            return self.assign_pseudonym("folder", name.rstrip("/"))
        pseudonym = (
            base
            if STANDARD_FILE_PATTERN.fullmatch(base)
            else self.assign_pseudonym("file", name) + (suffix[0] if suffix else "")
        )
        return f"{self.assign_pseudonym('folder', folder)}/{pseudonym}" if slash else pseudonym

    def redact_location(self, at: str) -> str:
        """Redact the path in a source location such as ``/data/zk.log:626``, keeping the position."""
        match = POSITION_SUFFIX_PATTERN.search(at)
        return self.redact_file_path(at[: match.start()]) + match[0] if match else self.redact_file_path(at)

    def redact_znode_path(self, path: str) -> str:
        """Redact each component of a znode path."""
        return "/".join(map(self._redact_znode_name, path.split("/")))

    def _redact_znode_name(self, part: str) -> str:
        """Redact one path component, keeping system znodes and the counter of a sequential znode."""
        if part in SYSTEM_NODES:
            return part
        sequential = SEQUENTIAL_NODE_PATTERN.fullmatch(part)
        return (
            f"{self.assign_pseudonym('path', sequential[1])}-{sequential[2]}"
            if sequential
            else self.assign_pseudonym("path", part)
        )

    def redact_value(self, value: str) -> str:
        """Redact znode data. The pseudonym is keyed by checksum, so that `redact_checksum` agrees with it."""
        return self.assign_pseudonym("value", fingerprint_bytes(value.encode()))

    def redact_checksum(self, checksum: Hex) -> Hex:
        """Map a value's checksum to the checksum of its pseudonym. The checksum of empty data is unchanged."""
        return (
            Hex(fingerprint_bytes(self.assign_pseudonym("value", int(checksum)).encode()))
            if checksum & 0xFFFFFFFF
            else checksum
        )

    def redact_session(self, session: Hex) -> Hex:
        """Replace a session id with its ordinal number in the recording."""
        return Hex(self.assign_pseudonym("session", int(session)).rpartition("-")[2])

    def redact_track(self, track: str) -> str:
        """Redact the client name or the connection endpoints in a track name."""
        kind, _, rest = track.partition("/")
        if kind == "client":
            return f"client/{self.assign_pseudonym('client', rest)}"
        before, _, endpoints = track.rpartition("/")
        match = re.fullmatch(r"(.+:\d+)-(.+:\d+)", endpoints)
        return f"{before}/{self.redact_address(match[1])}-{self.redact_address(match[2])}" if match else track

    def redact_text(self, text: str) -> str:
        """Redact all identifying data in free text, such as a log message or an error message."""
        if text.isidentifier():
            return text
        for path in self._known_paths:
            if path in text:
                text = re.sub(rf"(?<![\w./-]){re.escape(path)}(?![\w-])", self.redact_file_path(path), text)
        text = SENSITIVE_TEXT_PATTERN.sub(self._redact_match, text)
        for host, name in self._pseudonyms["host"].items():
            if str(host) in text:
                text = re.sub(rf"(?<![\w.-]){re.escape(str(host))}(?![\w-])", name, text)
        return text

    def redact_message(self, text: str) -> str:
        """Replace an arbitrary log message, which may quote user names or znode data, except for its exception class.

        The table of pseudonyms is bounded, because a log can have any number of distinct messages.
        """
        exception = JDK_OR_ZOOKEEPER_EXCEPTION.match(text)
        key, known = NUMBER_PATTERN.sub("", text), self._pseudonyms["message"]
        pseudonym = (
            self.assign_pseudonym("message", key) if key in known or len(known) < MAX_MESSAGES else "message"
        )
        return f"{exception[0]}: {pseudonym}" if exception else pseudonym

    def _redact_match(self, match: re.Match[str]) -> str:
        """Return the replacement for a match of `SENSITIVE_TEXT_PATTERN`."""
        kind, text = str(match.lastgroup), match[0]
        if kind == "session":
            return str(self.redact_session(Hex(text, 16)))
        if kind == "path":
            return self.redact_znode_path(text)
        if kind == "hostnames":
            return ", ".join(map(self.redact_host, text.split(", ")))
        return self.redact_host(text) if kind in ("host", "hostname") else self.assign_pseudonym(kind, text)

    def redact_events(self, events: Iterable[Base]) -> Iterator[Base]:
        """Yield redacted copies of the events."""
        for event in events:
            changes = {
                name: self._redact_field(name, value)
                for name in event.__struct_fields__
                if (value := getattr(event, name))
                and not (isinstance(event, Warned) and name in ("symptom", "text"))
                and (isinstance(value, (str, tuple)) or name in SENSITIVE_NUMERIC_FIELDS)
            }
            if isinstance(event, Warned) and event.text:
                changes["text"] = self.redact_message(event.text)
            yield structs.replace(event, **changes)

    def _redact_field(self, name: str, value: Any) -> Any:
        """Redact one event field. A field without an entry in `FIELD_REDACTORS` is treated as free text."""
        redact: Callable[[Redactor, Any], Any] = FIELD_REDACTORS.get(name, Redactor.redact_text)
        if name == "value" and isinstance(value, Hex):
            return self.redact_checksum(value)
        if isinstance(value, tuple):
            return tuple(redact(self, item) if isinstance(item, str) else item for item in value)
        return redact(self, value)


# By event field name. All other string fields are free text.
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
    "client": lambda redactor, client: redactor.assign_pseudonym("client", client),
    "belief": lambda redactor, belief: redactor.assign_pseudonym("belief", belief),
    "name": lambda redactor, name: redactor.assign_pseudonym("copy", name),
}
SENSITIVE_NUMERIC_FIELDS = ("session", "value")


@dataclass(frozen=True)
class RedactedRecording(OpenRecording):
    """A recording whose event streams are redacted as they are read."""

    redactor: Redactor = field(default_factory=Redactor, kw_only=True)

    def read_declared_events(self) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_declared_events())

    def read_stored_events(self, view: int | None = 0) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_stored_events(view))

    def read_client_histories(self) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_client_histories())

    def read_server_logs(self, view: int) -> list[Iterator[Base]]:
        return [self.redactor.redact_events(log) for log in super().read_server_logs(view)]

    def read_captures(self) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_captures())

    def read_disks(self) -> list[Iterator[Base]]:
        return [self.redactor.redact_events(disk) for disk in super().read_disks()]


def _list_paths(files: DiscoveredFiles) -> Iterator[str]:
    """Yield every file and folder path that a message about the recording may mention."""
    sources: list[Source] = [
        *files.captures,
        *files.histories,
        *files.event_files,
        *files.itf_traces,
        *files.configurations,
        *chain.from_iterable(files.server_reports.values()),
    ]
    for logs in files.logs.values():
        sources += chain.from_iterable(logs.values())
    for disks in files.disks.values():
        sources += chain.from_iterable(disks.values())
    for source in sources:
        yield source.name
        yield source.name.rpartition("/")[0] or source.name
    yield from files.unrecognized
    yield from (
        other.split("/", depth)[-1]
        for other in files.unrecognized
        for depth in range(1, other.count("/") + 1)
    )
    yield from (path for paths in files.duplicate_ids.values() for path in paths)


def redact_recording(recording: OpenRecording, redactor: Redactor) -> RedactedRecording:
    """Return a redacted version of the recording, including its notes and error messages."""
    # Register the configured hosts first, so that they are recognized in free text.
    servers = (*recording.ensemble.voters, *recording.ensemble.observers) if recording.ensemble else ()
    for server in servers:
        for address in server.addresses:
            redactor.redact_host(address.host)
    redactor.register_paths(_list_paths(recording.files))
    # A file that could not be read or assigned appears only at the start of its error message.
    subjects = (
        ERROR_SUBJECT_END_PATTERN.split(error)[0]
        for error in recording.read_errors
        if error != recording.membership_conflict
    )
    redactor.register_paths(subject for subject in subjects if "/" in subject)
    fields: dict[str, Any] = {f: getattr(recording, f) for f in recording.__dataclass_fields__} | {
        "membership_conflict": recording.membership_conflict
        and redactor.redact_text(recording.membership_conflict),
        "notes": tuple(map(redactor.redact_text, recording.notes)),
        "read_errors": tuple(map(redactor.redact_text, recording.read_errors)),
    }
    return RedactedRecording(
        **fields,
        redactor=redactor,
    )


def redact_error_message(message: str, arguments: Iterable[str]) -> str:
    """Redact an error message, including any of the command-line ``arguments`` that are paths."""
    redactor = Redactor()
    redactor.register_paths(argument for argument in arguments if "/" in argument or Path(argument).exists())
    return redactor.redact_text(message)
