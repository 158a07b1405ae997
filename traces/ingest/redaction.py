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

from zabcheck.formats.transactions import body_of
from zabcheck.traces.event import Hex
from zabcheck.traces.ingest.inputs import STANDARD_INPUT
from zabcheck.traces.ingest.recording import Whole

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.discovery import Found

OWN = re.compile(
    r"(log|snapshot)\.[0-9a-f]+(\.(gz|snappy))?|acceptedEpoch|currentEpoch|updatingEpoch|myid|zoo\.cfg|version-2"
)
"""Names of files that say nothing of who has them."""
ENDING = re.compile(
    r"(\.(log|out|txt|md|jsonl?|pcapng|pcap|cfg|conf|dynamic|properties|xml|tar|tgz|zip|gz|\d{1,3}))+$"
)
PLACE = re.compile(r"(:\d+|,? (frame|at byte|byte|line) \d+)$")
"""The place in a file, behind its name."""
NUMBERED = re.compile(r"(.*?)-*(\d{10})")
"""A sequential node: a name, and the number that the server put behind it."""
SYSTEM = ("", "zookeeper", "quota", "config")
"""Nodes that every ensemble has."""
HEX = "[0-9a-fA-F]{1,4}"
IP = (
    r"(?:\d{1,3}\.){3}\d{1,3}|\[[0-9a-fA-F:.]*:[\w:.%]*\]"
    rf"|(?:(?:{HEX}:){{7}}{HEX}|(?<![\w:.])(?:{HEX}:){{1,6}}(?::{HEX}){{1,6}}(?!\w))(?:%\w+)?"
)
"""An address; of the sixth version as Java writes it, or short, with brackets or without."""
DOMAIN = (
    r"(?<![\w.-])(?:\*\.)?(?:[\w-]+\.)+"
    r"(?i:com|net|org|edu|gov|mil|int|biz|info|app|dev|cloud|local|localdomain|internal|intranet|private|svc|lan|corp"
    r"|home|arpa|consul|example|test|(?!gz|xz|md|py|sh|so|id)[a-z]{2})(?!\.?[\w-])"
)
"""A qualified host name. The last label tells it from a Java class, a system property or a file name."""
UNQUALIFIED = (
    r"(?:(?<=name matching )|(?<=Certificate for <)|(?<=Certificate subject for <)|(?<=verify hostname: ))[\w.*-]*\w"
    r"|(?<![\w.-])[\w.-]+(?=/<unresolved>)"
)
"""A host name of any form, where the errors of the JDK and of ``ZKHostnameVerifier`` put one."""
TEXT = re.compile(
    r"(?P<hostnames>(?<=subject alternative names: \[)[^\]]+|(?<=of the certificate subject: ).+)"
    rf"|(?P<host>(?:[\w.-]+/|(?<![\w.])/)?(?:{IP})(?![\w.]*\.\d)|(?<=UnknownHostException: )[^\s:]+"
    r"|(?<![\w./-])(?![\w.-]*\.java:)[A-Za-z][\w.-]*(?=:\d{4,5}(?!\d)))"
    r"|(?P<account>[\w.+-]+(?:/[\w.-]+)?@[\w.-]+)"
    rf"|(?P<hostname>{UNQUALIFIED}|{DOMAIN})"
    r"|(?P<subject>\b(?:CN|OU|O|L|ST|DC|EMAILADDRESS)=(?:\\.|[^,\"'\])])+)"
    r"|(?P<session>0x(?!8000000000000000|f{16})[0-9a-f]{14,16}(?![0-9a-f]))"
    r"|(?P<path>(?<![\w<.])/[^\s,;:'\"()\[\]<>]+)"
)
"""Parts of a sentence of a log that identify somebody."""


class Names:
    """The names that were given, by what they stand for."""

    def __init__(self) -> None:
        self._given: defaultdict[str, dict[object, str]] = defaultdict(dict)
        self._counts = Counter[str]()
        self._places: list[str] = []
        """files and folders as they are written in sentences of ours, the longest first"""

    def of(self, kind: str, original: object) -> str:
        """``host-1`` for the first host, and so on."""
        given = self._given[kind]
        if original not in given:
            self._counts[kind] += 1
            given[original] = f"{kind}-{self._counts[kind]}"
        return given[original]

    def learn(self, places: Iterable[str]) -> None:
        """Take note of files and folders, which sentences of ours name."""
        self._places = sorted({*self._places, *places}, key=len, reverse=True)

    def host(self, host: str) -> str:
        """A name or an address of a machine; Java writes both, with ``/`` between."""
        name, _, address = host.lower().rpartition("/")
        if address in ("localhost", "0.0.0.0"):  # noqa: S104 - no socket
            return address
        if name:
            known = self._given["host"]
            shown = known.get(name) or self.of("host", address)
            known.setdefault(name, shown)
            known.setdefault(address, shown)
        return self.of("host", address)

    def address(self, address: str) -> str:
        """A host with its port, if there is one."""
        host, colon, port = address.rpartition(":")
        return f"{self.host(host)}:{port}" if colon and port.isdigit() else self.host(address)

    def file(self, name: str) -> str:
        """A file or folder: what is ZooKeeper's own in its name stays, and so does the ending."""
        if name in ("-", STANDARD_INPUT):
            return name
        folder, slash, base = name.rstrip("/").rpartition("/")
        ending = ENDING.search(base)
        if not (ending or OWN.fullmatch(base)):
            return self.of("folder", name.rstrip("/"))
        shown = base if OWN.fullmatch(base) else self.of("file", name) + (ending[0] if ending else "")
        return f"{self.of('folder', folder)}/{shown}" if slash else shown

    def place(self, at: str) -> str:
        """A place in a file, such as ``/data/zk.log:626``."""
        found = PLACE.search(at)
        return self.file(at[: found.start()]) + found[0] if found else self.file(at)

    def node(self, path: str) -> str:
        """A node of ZooKeeper's tree, part by part."""
        return "/".join(map(self._part, path.split("/")))

    def _part(self, part: str) -> str:
        if part in SYSTEM:
            return part
        numbered = NUMBERED.fullmatch(part)
        return f"{self.of('path', numbered[1])}-{numbered[2]}" if numbered else self.of("path", part)

    def value(self, value: str) -> str:
        """The data of a node."""
        return self.of("value", body_of(value.encode()))

    def checksum(self, checksum: Hex) -> Hex:
        """The checksum of a value, as `body_of` makes it of the value's name."""
        return Hex(body_of(self.of("value", int(checksum)).encode())) if checksum & 0xFFFFFFFF else checksum

    def session(self, session: Hex) -> Hex:
        """A session, by its number among those of the recording."""
        return Hex(self.of("session", int(session)).rpartition("-")[2])

    def track(self, track: str) -> str:
        """The name of a track: clients and the ends of connections are in it."""
        kind, _, rest = track.partition("/")
        if kind == "client":
            return f"client/{self.of('client', rest)}"
        before, _, ends = track.rpartition("/")
        between = re.fullmatch(r"(.+:\d+)-(.+:\d+)", ends)
        return f"{before}/{self.address(between[1])}-{self.address(between[2])}" if between else track

    def sentence(self, text: str) -> str:
        """A sentence of a log or of ours, with names for all that identifies in it."""
        if text.isidentifier():
            return text
        for place in self._places:
            if place in text:
                text = re.sub(rf"(?<![\w./-]){re.escape(place)}(?![\w-])", self.file(place), text)
        text = TEXT.sub(self._named, text)
        for host, name in self._given["host"].items():
            if str(host) in text:
                text = re.sub(rf"(?<![\w.-]){re.escape(str(host))}(?![\w-])", name, text)
        return text

    def _named(self, found: re.Match[str]) -> str:
        kind, text = str(found.lastgroup), found[0]
        if kind == "session":
            return str(self.session(Hex(text, 16)))
        if kind == "path":
            return self.node(text)
        if kind == "hostnames":
            return ", ".join(map(self.host, text.split(", ")))
        return self.host(text) if kind in ("host", "hostname") else self.of(kind, text)

    def events(self, events: Iterable[Base]) -> Iterator[Base]:
        """Events with names in place of what identifies."""
        for event in events:
            changes = {
                name: self._field(name, value)
                for name in event.__struct_fields__
                if (value := getattr(event, name)) and (isinstance(value, (str, tuple)) or name in NUMBERS)
            }
            yield structs.replace(event, **changes)

    def _field(self, name: str, value: Any) -> Any:
        """A field of an event; one that is not known here is a sentence."""
        change: Callable[[Names, Any], Any] = FIELDS.get(name, Names.sentence)
        if name == "value" and isinstance(value, Hex):
            return self.checksum(value)
        if isinstance(value, tuple):
            return tuple(change(self, each) if isinstance(each, str) else each for each in value)
        return change(self, value)


FIELDS: dict[str, Callable[[Names, Any], Any]] = {
    "track": Names.track,
    "connection": Names.track,
    "at": Names.place,
    "address": Names.address,
    "file": Names.file,
    "path": Names.node,
    "of": Names.node,
    "made": Names.node,
    "gone": Names.node,
    "value": Names.value,
    "session": Names.session,
    "client": lambda names, client: names.of("client", client),
    "belief": lambda names, belief: names.of("belief", belief),
    "name": lambda names, name: names.of("copy", name),
}
"""The names for the fields of events that are no sentences."""
NUMBERS = ("session", "value")
"""Fields of numbers that identify."""


@dataclass(frozen=True)
class Redacted(Whole):
    """A recording that can be shown to others."""

    names: Names = field(default_factory=Names, kw_only=True)

    def given(self) -> Iterator[Base]:
        """As in any recording."""
        return self.names.events(super().given())

    def written(self, view: int | None = 0) -> Iterator[Base]:
        """As in any recording."""
        return self.names.events(super().written(view))

    def clients(self) -> Iterator[Base]:
        """As in any recording."""
        return self.names.events(super().clients())

    def logs(self, view: int) -> list[Iterator[Base]]:
        """As in any recording."""
        return [self.names.events(log) for log in super().logs(view)]

    def wire(self) -> Iterator[Base]:
        """As in any recording."""
        return self.names.events(super().wire())

    def disks(self) -> list[Iterator[Base]]:
        """As in any recording."""
        return [self.names.events(disk) for disk in super().disks()]


def _places(found: Found) -> Iterator[str]:
    """All files, and the folders that sentences name."""
    sources: list[Source] = [
        *found.captures,
        *found.histories,
        *found.recordings,
        *found.itf,
        *found.configurations,
    ]
    for logs in found.logs.values():
        sources += chain.from_iterable(logs.values())
    for disks in found.disks.values():
        sources += chain.from_iterable(disks.values())
    for source in sources:
        yield source.name
        yield source.name.rpartition("/")[0] or source.name
    yield from found.others
    yield from (
        other.split("/", above)[-1] for other in found.others for above in range(1, other.count("/") + 1)
    )
    yield from (place for places in found.twins.values() for place in places)


def redacted(whole: Whole, names: Names) -> Redacted:
    """The recording with names for all that identifies."""
    servers = (*whole.ensemble.voters, *whole.ensemble.observers) if whole.ensemble else ()
    for server in servers:
        for address in server.addresses:
            names.host(address.host)
    names.learn(_places(whole.found))
    fields: dict[str, Any] = {f: getattr(whole, f) for f in whole.__dataclass_fields__} | {
        "changed": whole.changed and names.sentence(whole.changed),
        "notes": tuple(map(names.sentence, whole.notes)),
        "unread": tuple(map(names.sentence, whole.unread)),
    }
    return Redacted(
        **fields,
        names=names,
    )


def redacted_message(message: str, words: Iterable[str]) -> str:
    """A mistake that ends a command, with names for the files that its ``words`` and the message have."""
    names = Names()
    names.learn(word for word in words if "/" in word or Path(word).exists())
    return names.sentence(message)
