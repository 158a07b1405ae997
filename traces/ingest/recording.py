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
from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.config.dynamic_files import NEXT_SUFFIX
from zabcheck.formats.config.java_properties import MAX_FILE_SIZE
from zabcheck.formats.errors import UnreadableError
from zabcheck.model.zookeeper.catalog.releases import DEFAULT_RELEASE
from zabcheck.model.zookeeper.catalog.versions import resolve_release, version_key
from zabcheck.traces import jsonl
from zabcheck.traces.event import Configured, Lock, Notified, Record, Recording, Unreached
from zabcheck.traces.ingest.deduplication import SourceSelection, select_sources
from zabcheck.traces.ingest.discovery import DiscoveredFiles, discover_files, read_prefix
from zabcheck.traces.ingest.duplicate_ids import describe_duplicate_id
from zabcheck.traces.ingest.inputs import expand_inputs
from zabcheck.traces.membership.config_events import (
    build_config_history,
    decode_quorums,
    encode_configuration,
    encode_membership,
)
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers import client_history, data_dir, itf
from zabcheck.traces.readers.logs import parser
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES
from zabcheck.traces.readers.logs.rotation import sort_rotated_files
from zabcheck.traces.readers.pcap import parser as wire
from zabcheck.traces.track import Track, format_log_track, parse_log_track

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.redaction import Redactor
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import LogLine

RELEASE_PATTERN = re.compile(rb"zookeeper\.version=(\d+\.\d+\.\d+)")
RELEASE_SEARCH_BYTES = 1 << 20
"""Bytes of a log in which its release is looked for."""


@dataclass(frozen=True)
class OpenRecording:
    """A recording, ready to be read."""

    files: DiscoveredFiles
    source_selection: SourceSelection
    members: RecordedEnsemble
    ensemble: EnsembleConfig | None
    model_name: str | None
    """the model whose own steps were recorded, if that is what it is"""
    membership_conflict: str | None
    """the reason why it is known that the ensemble changed while it was recorded"""
    notes: tuple[str, ...]
    read_errors: tuple[str, ...] = ()
    """files that could not be read or understood, each with the reason"""
    lock_paths: tuple[str, ...] = ()
    """nodes below which clients stand in line for a lock"""
    stored_log_counts: Mapping[int, int] = field(default_factory=dict)
    """by server, the number of its logs in a recording in events, where there are several"""
    config_events: tuple[Configured, ...] = ()
    """the configurations in its files that have a version"""

    @property
    def log_counts(self) -> dict[int, int]:
        """By server, the number of its logs, where there are several: each view has one of them."""
        found = {sid: len(families) for sid, families in self.files.logs.items() if len(families) > 1}
        return {**self.stored_log_counts, **found}

    @property
    def view_count(self) -> int:
        """The number of logs of the server that has most of them."""
        return max(self.log_counts.values(), default=1)

    def is_track_in_view(self, view: int, track: str) -> bool:
        """True if a view has this track: of several logs of a server it has one, the last if there are too few."""
        log = parse_log_track(track)
        several = None if log is None else self.log_counts.get(log[0])
        return log is None or several is None or log[1] == min(view + 1, several)

    def build_header(self) -> Recording:
        """The first event of this recording, when it is kept: who is in the ensemble."""
        who = encode_membership(self.members.configuration)
        return Recording(
            track="recording", seq=0, release=self.members.release, made_by="zabcheck trace", **who
        )

    def export_events(self) -> Iterator[Base]:
        """This recording as it is kept: who is in the ensemble, and the events of all views, each once."""
        yield structs.replace(self.build_header(), logs=self.log_counts)
        yield from self.read_events()
        yield from chain.from_iterable(self.read_extra_logs())

    def read_extra_logs(self) -> list[Iterator[Base]]:
        """The logs of servers that have several, without those of the first view."""
        return [self._read_logs_added_by_view(view) for view in range(1, self.view_count)]

    def _read_logs_added_by_view(self, view: int) -> Iterator[Base]:
        for event in chain(
            self.read_stored_events(view) if self.stored_log_counts else (),
            merge_by_wall_clock(self.read_server_logs(view)),
        ):
            if parse_log_track(event.track) is not None and not self.is_track_in_view(view - 1, event.track):
                yield event

    def read_events(self, view: int = 0) -> Iterator[Base]:
        """Every event of one view."""
        return chain(
            self.read_declared_events(),
            self.read_client_histories(),
            self.read_stored_events(view),
            merge_by_wall_clock(self.read_server_logs(view)),
            self.read_captures(),
            _merge_tracks(self.read_disks(), lambda event: event.zxid if isinstance(event, Record) else 0),
        )

    def read_declared_events(self) -> Iterator[Base]:
        """Events of what the user knows, and of the configurations."""
        track = Track("given")
        return chain(
            (track.create_event(Lock, "", path=path) for path in self.lock_paths), self.config_events
        )

    def read_stored_events(self, view: int | None = 0) -> Iterator[Base]:
        """Events of what was recorded as events; of all views if none is named."""
        events = self.source_selection.read_events(self.files.event_files)
        if view is not None and self.stored_log_counts:
            events = (event for event in events if self.is_track_in_view(view, event.track))
        yield from events
        for source in self.files.itf_traces:
            with source.open() as stream:
                yield from itf.read_itf_trace(stream.read(), source.name)

    def read_client_histories(self) -> Iterator[Base]:
        """Events of the histories of clients."""
        for source in self.files.histories:
            with source.open() as stream:
                yield from client_history.read_client_history(stream, source.name)

    def read_server_logs(self, view: int) -> list[Iterator[Base]]:
        """The log of each server."""
        made: list[Iterator[Base]] = []
        for sid, families in sorted(self.files.logs.items()):
            place = min(view, len(families) - 1)
            made.append(
                _read_rotated_log(
                    families[sorted(families)[place]], Track(format_log_track(sid, place + 1), sid)
                )
            )
        return made

    def read_captures(self) -> Iterator[Base]:
        """Events of the captures."""
        addresses: dict[tuple[str, int] | str, int] = {}
        ports: dict[int, wire.PeerProtocol] = {}
        if self.ensemble is not None:
            for server in (*self.ensemble.voters, *self.ensemble.observers):
                for address in server.addresses:
                    for port in (address.quorum_port, address.election_port):
                        addresses[address.host, port] = server.sid
                    ports |= {address.quorum_port: "quorum", address.election_port: "election"}
        for number, source in enumerate(self.files.captures):
            with source.open() as stream:
                prefix = f"wire{number or ''}"
                yield from wire.read_capture(stream, source.name, addresses, ports, prefix)

    def read_disks(self) -> list[Iterator[Base]]:
        """The disk of each server, and copies of it."""
        made: list[Iterator[Base]] = []
        for sid, folders in sorted(self.files.disks.items()):
            for number, (name, sources) in enumerate(_group_disk_images(self.files, sid, folders)):
                track = Track(f"s{sid}/disk" if not name else f"s{sid}/copy{number}/disk", sid)
                made.append(
                    data_dir.read_data_dir(
                        sources, track, name, detail=bool(self.files.histories or self.lock_paths)
                    )
                )
        return made


def open_recording(
    paths: Iterable[str],
    release: str | None = None,
    configuration: str | None = None,
    locks: Iterable[str] = (),
    redaction: Redactor | None = None,
) -> OpenRecording:
    """Look at what lies at ``paths``; raises `UsageError` when there is nothing to hold against the model.

    With a ``redaction``, all that is read has names in place of what identifies people and machines.
    """
    names = list(dict.fromkeys(paths))
    unread: list[str] = []
    found = discover_files(expand_inputs(names, unread), unread)
    if found.is_empty:
        if unread:
            raise UsageError(unread[0])
        others = [other for other in found.unrecognized if other not in names]
        seen = f"; found {', '.join(others[:3])}" if others else ""
        raise UsageError(
            f"{' '.join(names)}: nothing that can be validated, such as logs, data directories or packet captures of "
            f"ZooKeeper{seen}"
        )
    read = (
        _read_config_files(found.configurations, unread)
        if configuration is None
        else [zoo_cfg.read_ensemble(Path(configuration))]
    )
    numbered, ensembles = _build_config_events(read), _select_latest_ensembles(read)
    ensemble = max(ensembles, key=lambda one: len(one.voters), default=None)
    changed = None
    if len(ensembles) > 1:
        *lists, last = (f"{one.files[-1]} ({', '.join(str(s.sid) for s in one.voters)})" for one in ensembles)
        changed = f"{', '.join(lists)} and {last} name different ensembles"
    elif found.duplicate_ids:
        changed = next(describe_duplicate_id(sid, places) for sid, places in found.duplicate_ids.items())
    notes = []
    if found.unrecognized:
        inside = [other.removeprefix(f"{names[0].rstrip('/')}/") for other in found.unrecognized]
        notes.append(f"not recognised, and not used: {', '.join(inside)}")
    header = next((h for s in found.event_files if (h := _read_header(s)) is not None), None)
    known = _infer_members(found, header, ensemble, release, notes)
    if succession := build_config_history(
        numbered, (each.version for each in numbered if each.committed), known
    ):
        known = known.with_config_history(succession)
    steps_of = header.model if header else None
    accounts = select_sources(found)
    notes += accounts.notes
    whole = OpenRecording(
        found,
        accounts,
        known,
        ensemble,
        steps_of,
        changed,
        tuple(notes),
        tuple(unread),
        tuple(locks),
        stored_log_counts=header.logs if header else {},
        config_events=numbered,
    )
    if redaction is None:
        return whole
    from zabcheck.traces.ingest.redaction import redact_recording  # noqa: PLC0415 - it is a recording too

    return redact_recording(whole, redaction)


def _build_config_events(read: Sequence[EnsembleConfig]) -> tuple[Configured, ...]:
    """An event for each version among the configurations of these files."""
    track = Track("configurations")
    once = {(one.version, not one.files[-1].endswith(NEXT_SUFFIX)): one for one in read if one.version}
    return tuple(
        track.create_event(
            Configured, "", **encode_configuration(to_model_configuration(one), committed=is_committed)
        )
        for (_, is_committed), one in sorted(once.items())
    )


def _select_latest_ensembles(read: Sequence[EnsembleConfig]) -> list[EnsembleConfig]:
    """The ensemble with the latest version; or else each of the lists, of which several contradict each other."""
    read = [one for one in read if not one.files[-1].endswith(NEXT_SUFFIX)]
    latest = max((one.version for one in read), default=0)
    read = [one for one in read if one.version == latest]
    return [
        one for place, one in enumerate(read) if all(one.quorums != other.quorums for other in read[:place])
    ]


def _read_config_files(sources: Sequence[Source], unread: list[str]) -> list[EnsembleConfig]:
    """The ensembles of the configurations. Those in an archive are unpacked: one may name another that is beside it."""
    found = []
    with TemporaryDirectory() as folder:
        places = {source.name: Path(source.name) for source in sources}
        for source in sources:
            if not places[source.name].is_file():
                path = places[source.name] = Path(folder) / source.name.lstrip("/").replace("..", "__")
                path.parent.mkdir(parents=True, exist_ok=True)
                with source.open() as stream:
                    path.write_bytes(stream.read(MAX_FILE_SIZE))
        for name, path in places.items():
            try:
                found.append(replace(zoo_cfg.read_ensemble(path), files=(name,)))
            except UsageError as error:
                unread.append(str(error).replace(str(path), name))
    return found


def _infer_members(
    found: DiscoveredFiles,
    header: Recording | None,
    ensemble: EnsembleConfig | None,
    release: str | None,
    notes: list[str],
) -> RecordedEnsemble:
    named = release or _detect_release(found) or (header.release if header else None)
    if named is not None:
        try:
            named, remark = resolve_release(named)
        except UsageError:
            if release is not None:
                raise
            named, remark = None, f"release {named} is not known; treated as {DEFAULT_RELEASE}"
        notes += [remark] if remark else []
    if ensemble is not None:
        voters = frozenset(s.sid for s in ensemble.voters)
        observers = frozenset(s.sid for s in ensemble.observers)
        return build_recorded_ensemble(voters, observers, ensemble.quorums, named)
    if header is not None and header.model is not None:
        return build_recorded_ensemble(
            frozenset(range(1, int(header.bounds.get("servers", 1)) + 1)), release=named
        )
    if header is not None and header.voters:
        return build_recorded_ensemble(
            frozenset(header.voters), frozenset(header.observers), decode_quorums(header), named
        )
    voters = frozenset(found.logs) | frozenset(found.disks) | _find_logged_peers(found)
    voters = voters or _find_client_servers(found)
    if (
        not voters and found.histories and not found.captures
    ):  # clients alone, whose promises depend on no server
        return build_recorded_ensemble(frozenset(), release=named)
    if not voters:
        raise UsageError("the voters are not known: there is no zoo.cfg; give one with --config FILE")
    notes.append(f"no zoo.cfg: servers {', '.join(map(str, sorted(voters)))} are taken for the voters")
    return build_recorded_ensemble(voters, frozenset(), None, named)


def _read_header(source: Source) -> Recording | None:
    with source.open() as stream:
        first = next(jsonl.read(stream, source.name), None)
    return first if isinstance(first, Recording) else None


def _find_logged_peers(found: DiscoveredFiles) -> frozenset[int]:
    """The servers that the logs name at their beginning: they sent a notification, or could not be reached."""
    sids: set[int] = set()
    for families in found.logs.values():
        for sources in families.values():
            for event in islice(_read_rotated_log(sources, Track("", None)), 2000):
                if isinstance(event, Notified):
                    sids.add(event.sender)
                elif isinstance(event, Unreached) and event.to is not None:
                    sids.add(event.to)
    return frozenset(sids)


def _find_client_servers(found: DiscoveredFiles) -> frozenset[int]:
    """The servers that clients were connected to, when nothing else is known of an ensemble."""
    sids: set[int] = set()
    for source in found.histories if not found.captures else ():
        with source.open() as stream:
            sids.update(
                e.server
                for e in client_history.read_client_history(stream, source.name)
                if e.server is not None
            )
    return frozenset(sids)


def _detect_release(found: DiscoveredFiles) -> str | None:
    """The release that the logs name; of several the newest."""
    versions = set()
    for source in chain.from_iterable(s for families in found.logs.values() for s in families.values()):
        if match := RELEASE_PATTERN.search(read_prefix(source, RELEASE_SEARCH_BYTES)):
            versions.add(match[1].decode())
    return max(versions, key=version_key, default=None)


def _read_rotated_log(sources: list[ServerLog], track: Track) -> Iterator[Base]:
    """One log of a server, its rotated files in order."""
    order = {name: place for place, name in enumerate(sort_rotated_files({s.name for s in sources}))}
    lines = chain.from_iterable(_read_lines_or_error(s) for s in sorted(sources, key=lambda s: order[s.name]))
    return parser.parse_server_log(lines, track)


def _read_lines_or_error(source: ServerLog) -> Iterator[LogLine | UnreadableError]:
    """The lines of a file, and what is wrong with it where it cannot be read further."""
    try:
        yield from source.read_lines(LOGGER_CLASSES)
    except UnreadableError as error:
        yield error


def _group_disk_images(
    found: DiscoveredFiles, sid: int, folders: dict[str, list[Source]]
) -> Iterator[tuple[str, list[Source]]]:
    """The disk of a server, and copies of it that were taken earlier, each with its name.

    The disk is what lies in the server's own folder; data and log may be two folders there. Copies lie elsewhere.
    """
    home = found.server_folders.get(sid)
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


def merge_by_wall_clock(tracks: list[Iterator[Base]]) -> Iterator[Base]:
    """Tracks side by side, by what their clocks say: a hint, so that causes tend to come before effects."""
    return _merge_tracks(tracks, lambda event: event.wall or 0)


def _merge_tracks(tracks: list[Iterator[Base]], number: Callable[[Base], float]) -> Iterator[Base]:
    """Tracks merged by the largest number that each has reached; within a track the order stays."""

    def reached(track: Iterator[Base]) -> Iterator[tuple[float, Base]]:
        highest = 0.0
        for event in track:
            highest = max(highest, number(event))
            yield highest, event

    return (event for _, event in heapq.merge(*map(reached, tracks), key=lambda pair: pair[0]))
