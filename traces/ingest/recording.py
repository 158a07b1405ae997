"""A recording as a whole: what was found, put in order, as streams of events.

A server may have several logs of one time, at different levels. Each of them says what happened, so each is held
against the model: a *view* is one log of every server, and everything else. The order of tracks is chosen so that
little has to be remembered: what clients were told first, then logs by their clocks, then records by their zxids.
Verdicts do not depend on it.
"""

from __future__ import annotations

import heapq
import re
from dataclasses import dataclass, field, replace
from itertools import chain, islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from msgspec import structs

from zabcheck.checker import UsageError
from zabcheck.formats.config import zoo_cfg
from zabcheck.formats.config.config_string import configuration_of
from zabcheck.formats.config.dynamic_files import NEXT
from zabcheck.formats.config.java_properties import LARGEST_FILE
from zabcheck.formats.errors import UnreadableError
from zabcheck.model.zookeeper.catalog.releases import DEFAULT
from zabcheck.model.zookeeper.catalog.versions import known, numbers
from zabcheck.traces import jsonl
from zabcheck.traces.event import Configured, Lock, Notified, Record, Recording, Unreached
from zabcheck.traces.ingest.deduplication import Accounts, settle
from zabcheck.traces.ingest.discovery import Found, find, peek
from zabcheck.traces.ingest.duplicate_ids import sentence
from zabcheck.traces.ingest.inputs import given
from zabcheck.traces.membership.config_events import configured, members_of, quorums_of, succession_of
from zabcheck.traces.membership.members import members
from zabcheck.traces.readers import client_history, data_dir, itf
from zabcheck.traces.readers.logs import parser
from zabcheck.traces.readers.logs.patterns import CLASSES
from zabcheck.traces.readers.logs.rotation import order_rotated
from zabcheck.traces.readers.pcap import parser as wire
from zabcheck.traces.track import Track, log_of, log_track

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from zabcheck.formats.config.ensemble import Ensemble
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.redaction import Names
    from zabcheck.traces.membership.members import Members
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import Line

VERSION = re.compile(rb"zookeeper\.version=(\d+\.\d+\.\d+)")
HEAD = 1 << 20
"""Bytes of a log in which its release is looked for."""


@dataclass(frozen=True)
class Whole:
    """A recording, ready to be read."""

    found: Found
    accounts: Accounts
    members: Members
    ensemble: Ensemble | None
    steps_of: str | None
    """the model whose own steps were recorded, if that is what it is"""
    changed: str | None
    """the reason why it is known that the ensemble changed while it was recorded"""
    notes: tuple[str, ...]
    unread: tuple[str, ...] = ()
    """files that could not be read or understood, each with the reason"""
    locks: tuple[str, ...] = ()
    """nodes below which clients stand in line for a lock"""
    told: Mapping[int, int] = field(default_factory=dict)
    """by server, the number of its logs in a recording in events, where there are several"""
    configured: tuple[Configured, ...] = ()
    """the configurations in its files that have a version"""

    @property
    def several(self) -> dict[int, int]:
        """By server, the number of its logs, where there are several: each view has one of them."""
        found = {sid: len(families) for sid, families in self.found.logs.items() if len(families) > 1}
        return {**self.told, **found}

    @property
    def views(self) -> int:
        """The number of logs of the server that has most of them."""
        return max(self.several.values(), default=1)

    def is_in(self, view: int, track: str) -> bool:
        """True if a view has this track: of several logs of a server it has one, the last if there are too few."""
        log = log_of(track)
        several = None if log is None else self.several.get(log[0])
        return log is None or several is None or log[1] == min(view + 1, several)

    def header(self) -> Recording:
        """The first event of this recording, when it is kept: who is in the ensemble."""
        who = members_of(self.members.configuration)
        return Recording(
            track="recording", seq=0, release=self.members.release, made_by="zabcheck trace", **who
        )

    def kept(self) -> Iterator[Base]:
        """This recording as it is kept: who is in the ensemble, and the events of all views, each once."""
        yield structs.replace(self.header(), logs=self.several)
        yield from self.events()
        yield from chain.from_iterable(self.further_logs())

    def further_logs(self) -> list[Iterator[Base]]:
        """The logs of servers that have several, without those of the first view."""
        return [self._further(view) for view in range(1, self.views)]

    def _further(self, view: int) -> Iterator[Base]:
        for event in chain(self.written(view) if self.told else (), by_clock(self.logs(view))):
            if log_of(event.track) is not None and not self.is_in(view - 1, event.track):
                yield event

    def events(self, view: int = 0) -> Iterator[Base]:
        """Every event of one view."""
        return chain(
            self.given(),
            self.clients(),
            self.written(view),
            by_clock(self.logs(view)),
            self.wire(),
            _side_by_side(self.disks(), lambda event: event.zxid if isinstance(event, Record) else 0),
        )

    def given(self) -> Iterator[Base]:
        """Events of what the user knows, and of the configurations."""
        track = Track("given")
        return chain((track.event(Lock, "", path=path) for path in self.locks), self.configured)

    def written(self, view: int | None = 0) -> Iterator[Base]:
        """Events of what was recorded as events; of all views if none is named."""
        events = self.accounts.events(self.found.recordings)
        if view is not None and self.told:
            events = (event for event in events if self.is_in(view, event.track))
        yield from events
        for source in self.found.itf:
            with source.open() as stream:
                yield from itf.read(stream.read(), source.name)

    def clients(self) -> Iterator[Base]:
        """Events of the histories of clients."""
        for source in self.found.histories:
            with source.open() as stream:
                yield from client_history.read(stream, source.name)

    def logs(self, view: int) -> list[Iterator[Base]]:
        """The log of each server."""
        made: list[Iterator[Base]] = []
        for sid, families in sorted(self.found.logs.items()):
            place = min(view, len(families) - 1)
            made.append(_log(families[sorted(families)[place]], Track(log_track(sid, place + 1), sid)))
        return made

    def wire(self) -> Iterator[Base]:
        """Events of the captures."""
        addresses: dict[tuple[str, int] | str, int] = {}
        ports: dict[int, wire.Protocol] = {}
        if self.ensemble is not None:
            for server in (*self.ensemble.voters, *self.ensemble.observers):
                for address in server.addresses:
                    for port in (address.quorum_port, address.election_port):
                        addresses[address.host, port] = server.sid
                    ports |= {address.quorum_port: "quorum", address.election_port: "election"}
        for number, source in enumerate(self.found.captures):
            with source.open() as stream:
                prefix = f"wire{number or ''}"
                yield from wire.read(stream, source.name, addresses, ports, prefix)

    def disks(self) -> list[Iterator[Base]]:
        """The disk of each server, and copies of it."""
        made: list[Iterator[Base]] = []
        for sid, folders in sorted(self.found.disks.items()):
            for number, (name, sources) in enumerate(_images(self.found, sid, folders)):
                track = Track(f"s{sid}/disk" if not name else f"s{sid}/copy{number}/disk", sid)
                made.append(
                    data_dir.read(sources, track, name, detail=bool(self.found.histories or self.locks))
                )
        return made


def open_recording(
    paths: Iterable[str],
    release: str | None = None,
    configuration: str | None = None,
    locks: Iterable[str] = (),
    redaction: Names | None = None,
) -> Whole:
    """Look at what lies at ``paths``; raises `UsageError` when there is nothing to hold against the model.

    With a ``redaction``, all that is read has names in place of what identifies people and machines.
    """
    names = list(dict.fromkeys(paths))
    unread: list[str] = []
    found = find(given(names, unread), unread)
    if found.is_empty:
        if unread:
            raise UsageError(unread[0])
        others = [other for other in found.others if other not in names]
        seen = f"; found {', '.join(others[:3])}" if others else ""
        raise UsageError(
            f"{' '.join(names)}: nothing that can be validated, such as logs, data directories or packet captures of "
            f"ZooKeeper{seen}"
        )
    read = (
        _configurations(found.configurations, unread)
        if configuration is None
        else [zoo_cfg.read(Path(configuration))]
    )
    numbered, ensembles = _numbered(read), _ensembles(read)
    ensemble = max(ensembles, key=lambda one: len(one.voters), default=None)
    changed = None
    if len(ensembles) > 1:
        *lists, last = (f"{one.files[-1]} ({', '.join(str(s.sid) for s in one.voters)})" for one in ensembles)
        changed = f"{', '.join(lists)} and {last} name different ensembles"
    elif found.twins:
        changed = next(sentence(sid, places) for sid, places in found.twins.items())
    notes = []
    if found.others:
        inside = [other.removeprefix(f"{names[0].rstrip('/')}/") for other in found.others]
        notes.append(f"not recognised, and not used: {', '.join(inside)}")
    header = next((h for s in found.recordings if (h := _header(s)) is not None), None)
    known = _members(found, header, ensemble, release, notes)
    if succession := succession_of(numbered, (each.version for each in numbered if each.committed), known):
        known = known.through(succession)
    steps_of = header.model if header else None
    accounts = settle(found)
    notes += accounts.notes
    whole = Whole(
        found,
        accounts,
        known,
        ensemble,
        steps_of,
        changed,
        tuple(notes),
        tuple(unread),
        tuple(locks),
        told=header.logs if header else {},
        configured=numbered,
    )
    if redaction is None:
        return whole
    from zabcheck.traces.ingest.redaction import redacted  # noqa: PLC0415 - it is a recording too

    return redacted(whole, redaction)


def _numbered(read: Sequence[Ensemble]) -> tuple[Configured, ...]:
    """An event for each version among the configurations of these files."""
    track = Track("configurations")
    once = {(one.version, not one.files[-1].endswith(NEXT)): one for one in read if one.version}
    return tuple(
        track.event(Configured, "", **configured(configuration_of(one), committed=is_committed))
        for (_, is_committed), one in sorted(once.items())
    )


def _ensembles(read: Sequence[Ensemble]) -> list[Ensemble]:
    """The ensemble with the latest version; or else each of the lists, of which several contradict each other."""
    read = [one for one in read if not one.files[-1].endswith(NEXT)]
    latest = max((one.version for one in read), default=0)
    read = [one for one in read if one.version == latest]
    return [
        one for place, one in enumerate(read) if all(one.quorums != other.quorums for other in read[:place])
    ]


def _configurations(sources: Sequence[Source], unread: list[str]) -> list[Ensemble]:
    """The ensembles of the configurations. Those in an archive are unpacked: one may name another that is beside it."""
    found = []
    with TemporaryDirectory() as folder:
        places = {source.name: Path(source.name) for source in sources}
        for source in sources:
            if not places[source.name].is_file():
                path = places[source.name] = Path(folder) / source.name.lstrip("/").replace("..", "__")
                path.parent.mkdir(parents=True, exist_ok=True)
                with source.open() as stream:
                    path.write_bytes(stream.read(LARGEST_FILE))
        for name, path in places.items():
            try:
                found.append(replace(zoo_cfg.read(path), files=(name,)))
            except UsageError as error:
                unread.append(str(error).replace(str(path), name))
    return found


def _members(
    found: Found, header: Recording | None, ensemble: Ensemble | None, release: str | None, notes: list[str]
) -> Members:
    named = release or _release(found) or (header.release if header else None)
    if named is not None:
        try:
            named, remark = known(named)
        except UsageError:
            if release is not None:
                raise
            named, remark = None, f"release {named} is not known; treated as {DEFAULT}"
        notes += [remark] if remark else []
    if ensemble is not None:
        voters = frozenset(s.sid for s in ensemble.voters)
        observers = frozenset(s.sid for s in ensemble.observers)
        return members(voters, observers, ensemble.quorums, named)
    if header is not None and header.model is not None:
        return members(frozenset(range(1, int(header.bounds.get("servers", 1)) + 1)), release=named)
    if header is not None and header.voters:
        return members(frozenset(header.voters), frozenset(header.observers), quorums_of(header), named)
    voters = frozenset(found.logs) | frozenset(found.disks) | _peers(found)
    voters = voters or _served(found)
    if (
        not voters and found.histories and not found.captures
    ):  # clients alone, whose promises depend on no server
        return members(frozenset(), release=named)
    if not voters:
        raise UsageError("the voters are not known: there is no zoo.cfg; give one with --config FILE")
    notes.append(f"no zoo.cfg: servers {', '.join(map(str, sorted(voters)))} are taken for the voters")
    return members(voters, frozenset(), None, named)


def _header(source: Source) -> Recording | None:
    with source.open() as stream:
        first = next(jsonl.read(stream, source.name), None)
    return first if isinstance(first, Recording) else None


def _peers(found: Found) -> frozenset[int]:
    """The servers that the logs name at their beginning: they sent a notification, or could not be reached."""
    sids: set[int] = set()
    for families in found.logs.values():
        for sources in families.values():
            for event in islice(_log(sources, Track("", None)), 2000):
                if isinstance(event, Notified):
                    sids.add(event.sender)
                elif isinstance(event, Unreached) and event.to is not None:
                    sids.add(event.to)
    return frozenset(sids)


def _served(found: Found) -> frozenset[int]:
    """The servers that clients were connected to, when nothing else is known of an ensemble."""
    sids: set[int] = set()
    for source in found.histories if not found.captures else ():
        with source.open() as stream:
            sids.update(e.server for e in client_history.read(stream, source.name) if e.server is not None)
    return frozenset(sids)


def _release(found: Found) -> str | None:
    """The release that the logs name; of several the newest."""
    versions = set()
    for source in chain.from_iterable(s for families in found.logs.values() for s in families.values()):
        if match := VERSION.search(peek(source, HEAD)):
            versions.add(match[1].decode())
    return max(versions, key=numbers, default=None)


def _log(sources: list[ServerLog], track: Track) -> Iterator[Base]:
    """One log of a server, its rotated files in order."""
    order = {name: place for place, name in enumerate(order_rotated({s.name for s in sources}))}
    lines = chain.from_iterable(_lines(s) for s in sorted(sources, key=lambda s: order[s.name]))
    return parser.read(lines, track)


def _lines(source: ServerLog) -> Iterator[Line | UnreadableError]:
    """The lines of a file, and what is wrong with it where it cannot be read further."""
    try:
        yield from source.lines(CLASSES)
    except UnreadableError as error:
        yield error


def _images(found: Found, sid: int, folders: dict[str, list[Source]]) -> Iterator[tuple[str, list[Source]]]:
    """The disk of a server, and copies of it that were taken earlier, each with its name.

    The disk is what lies in the server's own folder; data and log may be two folders there. Copies lie elsewhere.
    """
    home = found.homes.get(sid)
    own = {f: s for f, s in folders.items() if home is not None and f"{f}/".startswith(f"{home}/")}
    if not own and len(folders) == 1:
        own = dict(folders)
    if not own:
        depth = min(f.count("/") for f in folders)
        own = {f: s for f, s in folders.items() if f.count("/") == depth}
    names = sorted(own)
    with_logs = [f for f in names if any("/log." in s.name for s in own[f])]
    if len(with_logs) > 1:
        raise UsageError(
            f"server {sid} has several transaction logs: {', '.join(with_logs)}; give the folder of one recording"
        )
    yield "", list(chain.from_iterable(own.values()))
    for folder, sources in sorted(folders.items()):
        if folder not in own:
            yield folder, sources


def by_clock(tracks: list[Iterator[Base]]) -> Iterator[Base]:
    """Tracks side by side, by what their clocks say: a hint, so that causes tend to come before effects."""
    return _side_by_side(tracks, lambda event: event.wall or 0)


def _side_by_side(tracks: list[Iterator[Base]], number: Callable[[Base], float]) -> Iterator[Base]:
    """Tracks merged by the largest number that each has reached; within a track the order stays."""

    def reached(track: Iterator[Base]) -> Iterator[tuple[float, Base]]:
        highest = 0.0
        for event in track:
            highest = max(highest, number(event))
            yield highest, event

    return (event for _, event in heapq.merge(*map(reached, tracks), key=lambda pair: pair[0]))
