"""Opens a recording and provides its files as event streams.

A server may have several logs of the same period, at different log levels. Each is validated separately: a *view*
consists of one log per server plus all other evidence.

Tracks are ordered to minimize the state that rules must keep: client histories first, then logs merged by
timestamp, then captures, then disk records merged by zxid. Verdicts do not depend on this order.
"""

from __future__ import annotations

import heapq
import re
from dataclasses import dataclass, field, replace
from itertools import chain, islice, pairwise
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from msgspec import structs

from zabcheck.checker import UsageError
from zabcheck.checker.exploration.watchdog import poll_deadline, run_within_limits
from zabcheck.formats.config import zoo_cfg
from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.config.dynamic_files import NEXT_SUFFIX
from zabcheck.formats.config.java_properties import MAX_FILE_SIZE
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import read_whole
from zabcheck.input_limits import ITF_FILE_SIZE
from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.catalog.releases import DEFAULT_RELEASE
from zabcheck.model.zookeeper.catalog.versions import resolve_release, version_key
from zabcheck.traces import jsonl
from zabcheck.traces.event import (
    Configured,
    LearnerCame,
    Left,
    Lock,
    Notified,
    PhaseEntered,
    Record,
    Recording,
    RoleTaken,
    Unreached,
)
from zabcheck.traces.ingest.bundled import SYNTHETIC_NOTE, read_bundled, refers_to_bundled
from zabcheck.traces.ingest.deduplication import SourceSelection, select_sources
from zabcheck.traces.ingest.discovery import DiscoveredFiles, discover_files, read_prefix
from zabcheck.traces.ingest.duplicate_ids import describe_duplicate_id
from zabcheck.traces.ingest.inputs import expand_inputs
from zabcheck.traces.ingest.removed_servers import drop_configs_of_removed_servers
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
from zabcheck.traces.readers.logs.rotation import chain_successive_logs, list_missing_files
from zabcheck.traces.readers.pcap import parser as wire
from zabcheck.traces.results.incident import ConflictKind
from zabcheck.traces.track import Track, format_log_track, parse_log_track

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.redaction import Redactor
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import LogLine

RELEASE_PATTERN = re.compile(rb"zookeeper\.version=(\d+\.\d+\.\d+)")
# Only this many leading bytes of a log are searched for the release.
RELEASE_SEARCH_BYTES = 1 << 20
# Without a zoo.cfg, the members are inferred from this many leading events of each log.
MEMBER_SEARCH_EVENTS = 2000
EXPORTER_NAME = "zabcheck trace"


@dataclass(frozen=True)
class OpenRecording:
    """A recording whose files are classified and whose membership is known. Events are parsed on each read."""

    files: DiscoveredFiles
    source_selection: SourceSelection
    members: RecordedEnsemble
    ensemble: EnsembleConfig | None
    # Set if the recording consists of a model's own steps.
    model_name: str | None
    # Set if the files disagree on the membership.
    membership_conflict: str | None
    notes: tuple[str, ...]
    # One message for each file that could not be read or assigned to a server.
    read_errors: tuple[str, ...] = ()
    # Znodes whose children form a lock queue, as declared by the user.
    lock_paths: tuple[str, ...] = ()
    # The number of logs of each server that has several in an event file.
    stored_log_counts: Mapping[int, int] = field(default_factory=dict)
    # The versioned configurations found in configuration files.
    config_events: tuple[Configured, ...] = ()
    # The kind of conflict that `membership_conflict` describes.
    conflict_kind: ConflictKind | None = None
    # Set, with no files, if a limit was reached while the files were being classified.
    stop_reason: StopReason | None = None

    @property
    def log_counts(self) -> dict[int, int]:
        """The number of logs of each server that has more than one."""
        from_files = {
            sid: len(rotation_groups)
            for sid, rotation_groups in self.files.logs.items()
            if len(rotation_groups) > 1
        }
        return {**self.stored_log_counts, **from_files}

    @property
    def view_count(self) -> int:
        """The number of views, which is the largest number of logs that any server has."""
        return max(self.log_counts.values(), default=1)

    def is_track_in_view(self, view: int, track: str) -> bool:
        """Return whether a view includes the track. View n has a server's n-th log, or its last if it has fewer."""
        log = parse_log_track(track)
        log_count = None if log is None else self.log_counts.get(log[0])
        return log is None or log_count is None or log[1] == min(view + 1, log_count)

    def build_header(self) -> Recording:
        """Return the header event, which describes the ensemble."""
        membership = encode_membership(self.members.configuration)
        return Recording(
            track="recording", seq=0, release=self.members.release, made_by=EXPORTER_NAME, **membership
        )

    def export_events(self) -> Iterator[Base]:
        """Yield the recording in its stored form: the header, then every event of every view once."""
        yield structs.replace(self.build_header(), logs=self.log_counts)
        yield from self.read_events()
        yield from chain.from_iterable(self.read_extra_logs())

    def read_extra_logs(self) -> list[Iterator[Base]]:
        """Return, for each view after the first, the events of the logs that it adds."""
        return [self._read_logs_added_by_view(view) for view in range(1, self.view_count)]

    def _read_logs_added_by_view(self, view: int) -> Iterator[Base]:
        """Yield the events of the logs that ``view`` has and the preceding view does not."""
        for event in chain(
            self.read_stored_events(view) if self.stored_log_counts else (),
            merge_by_wall_clock(self.read_server_logs(view)),
        ):
            if parse_log_track(event.track) is not None and not self.is_track_in_view(view - 1, event.track):
                yield event

    def read_events(self, view: int = 0) -> Iterator[Base]:
        """Return all events of one view, in validation order."""
        return chain(
            self.read_declared_events(),
            self.read_client_histories(),
            self.read_stored_events(view),
            merge_by_wall_clock(self.read_server_logs(view)),
            self.read_captures(),
            _merge_tracks(self.read_disks(), lambda event: event.zxid if isinstance(event, Record) else 0),
        )

    def read_declared_events(self) -> Iterator[Base]:
        """Return the events for user-declared locks and for configuration files."""
        track = Track("given")
        return chain(
            (track.create_event(Lock, "", path=path) for path in self.lock_paths), self.config_events
        )

    def read_stored_events(self, view: int | None = 0) -> Iterator[Base]:
        """Yield the events of event files and ITF traces, for one view or, if ``view`` is ``None``, for all."""
        events = self.source_selection.read_events(self.files.event_files)
        if view is not None and self.stored_log_counts:
            events = (event for event in events if self.is_track_in_view(view, event.track))
        yield from events
        for source in self.files.itf_traces:
            yield from itf.read_itf_trace(read_whole(source, ITF_FILE_SIZE), source.name)

    def read_client_histories(self) -> Iterator[Base]:
        for source in self.files.histories:
            with source.open() as stream:
                yield from client_history.read_client_history(stream, source.name)

    def read_server_logs(self, view: int) -> list[Iterator[Base]]:
        """Return one event stream per server: its log in the given view."""
        streams: list[Iterator[Base]] = []
        for sid, rotation_groups in sorted(self.files.logs.items()):
            index = min(view, len(rotation_groups) - 1)
            sources = rotation_groups[sorted(rotation_groups)[index]]
            if output := self.files.jvm_outputs.get(sid):
                sources = [*sources, output]
            streams.append(_read_rotated_log(sources, Track(format_log_track(sid, index + 1), sid)))
        return streams

    def read_captures(self) -> Iterator[Base]:
        """Yield the events of all packet captures, using the configured addresses to identify servers."""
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

    def list_final_disks(self) -> dict[int, list[Source]]:
        """Return the files of each server's final disk, without those of earlier copies."""
        return {
            sid: next(_group_disk_images(self.files, sid, folders))[1]
            for sid, folders in sorted(self.files.disks.items())
        }

    def read_disks(self) -> list[Iterator[Base]]:
        """Return one event stream for each server's disk and for each copy of a disk."""
        streams: list[Iterator[Base]] = []
        for sid, folders in sorted(self.files.disks.items()):
            for number, (name, sources) in enumerate(_group_disk_images(self.files, sid, folders)):
                track = Track(f"s{sid}/disk" if not name else f"s{sid}/copy{number}/disk", sid)
                streams.append(
                    data_dir.read_data_dir(
                        sources, track, name, detail=bool(self.files.histories or self.lock_paths)
                    )
                )
        return streams


def open_recording(
    paths: Iterable[str],
    release: str | None = None,
    configuration: str | None = None,
    locks: Iterable[str] = (),
    redaction: Redactor | None = None,
    *,
    allow_bundled: bool = False,
) -> OpenRecording:
    """Discover the files at ``paths`` and determine the ensemble's membership and release.

    ``release`` and ``configuration`` (the path of a zoo.cfg) override the detected values. With ``redaction``, all
    events and messages have identifying data replaced. With ``allow_bundled``, a single path that does not exist may
    name a bundled example.

    Raises:
        UsageError: the paths contain no evidence, or the voters cannot be determined.
    """
    names = list(dict.fromkeys(paths))
    read_errors: list[str] = []
    is_bundled = allow_bundled and refers_to_bundled(names)
    files = discover_files(
        read_bundled(names[0]) if is_bundled else expand_inputs(names, read_errors), read_errors
    )
    if files.is_empty:
        raise _make_empty_input_error(names, files, read_errors)
    files.logs.update({sid: chain_successive_logs(groups) for sid, groups in files.logs.items()})
    configs = (
        _read_config_files(files.configurations, read_errors)
        if configuration is None
        else [zoo_cfg.read_ensemble(Path(configuration))]
    )
    config_events = _build_config_events(configs)
    ensembles = _select_latest_ensembles(drop_configs_of_removed_servers(configs, files))
    ensemble = max(ensembles, key=lambda config: len(config.voters), default=None)
    conflict_kind, conflict = _find_membership_conflict(ensembles, files)
    notes = [SYNTHETIC_NOTE] if files.is_synthetic else []
    if files.unrecognized:
        relative = [other.removeprefix(f"{names[0].rstrip('/')}/") for other in files.unrecognized]
        notes.append(f"ignored as unrecognized: {', '.join(relative)}")
    missing_logs = [
        missing
        for groups in files.logs.values()
        for sources in groups.values()
        for older, newer in pairwise(sources)
        if (missing := list_missing_files(older.name, newer.name))
    ]
    notes += dict.fromkeys(map(_describe_missing_logs, missing_logs))
    header = next((candidate for s in files.event_files if (candidate := _read_header(s)) is not None), None)
    membership = _infer_members(files, header, ensemble, release, notes)
    if history := build_config_history(
        config_events, (event.version for event in config_events if event.committed), membership
    ):
        membership = membership.with_config_history(history)
    model_name = header.model if header else None
    selection = select_sources(files)
    notes += selection.notes
    recording = OpenRecording(
        files,
        selection,
        membership,
        ensemble,
        model_name,
        conflict,
        tuple(notes),
        tuple(read_errors),
        tuple(locks),
        stored_log_counts=header.logs if header else {},
        config_events=config_events,
        conflict_kind=conflict_kind,
    )
    if redaction is None:
        return recording
    from zabcheck.traces.ingest.redaction import redact_recording  # noqa: PLC0415 - import cycle

    redaction.register_paths(chain.from_iterable(missing_logs))
    return redact_recording(recording, redaction)


def open_within_limits(open_files: Callable[[], OpenRecording]) -> OpenRecording:
    """Return ``open_files()`` or, if the enclosing limits are reached first, an empty recording with the reason."""

    def open_unless_stopped() -> OpenRecording:
        poll_deadline()
        return open_files()

    def on_stop(reason: StopReason) -> OpenRecording:
        members = build_recorded_ensemble(frozenset())
        return OpenRecording(
            DiscoveredFiles(), SourceSelection(), members, None, None, None, (), stop_reason=reason
        )

    return run_within_limits(open_unless_stopped, on_stop)


def _describe_missing_logs(names: Sequence[str]) -> str:
    """Return the note for consecutive rotated files that are missing."""
    return f"{names[0]} is missing" if len(names) == 1 else f"{names[-1]} to {names[0]} are missing"


def _make_empty_input_error(names: list[str], files: DiscoveredFiles, read_errors: list[str]) -> UsageError:
    """Return the error for an input without evidence: the first read error, or else a list of the files found."""
    if read_errors:
        return next((e for e in files.errors if str(e) == read_errors[0]), UsageError(read_errors[0]))
    inputs = join_with_and(f"'{name}'" for name in names)
    others = [other for other in files.unrecognized if other not in names]
    found = f" (unrecognized: {', '.join(others[:3])}{', …' * (len(others) > 3)})" if others else ""
    return UsageError(
        f"no ZooKeeper logs, data directories or packet captures found in {inputs}{found}",
        hint="pass complete server logs; a short excerpt may contain no message that zabcheck recognizes",
    )


def _find_membership_conflict(
    ensembles: Sequence[EnsembleConfig], files: DiscoveredFiles
) -> tuple[ConflictKind, str] | tuple[None, None]:
    """Return the kind and description of the first disagreement on the membership, if there is one."""
    if len(ensembles) > 1:
        configs = join_with_and(
            f"{config.files[-1]} ({', '.join(str(s.sid) for s in config.voters)})" for config in ensembles
        )
        return ConflictKind.DIFFERENT_CONFIGS, f"{configs} list different ensembles"
    if files.duplicate_ids:
        sid, locations = next(iter(files.duplicate_ids.items()))
        return ConflictKind.DUPLICATE_ID, describe_duplicate_id(sid, locations)
    return None, None


def _build_config_events(configs: Sequence[EnsembleConfig]) -> tuple[Configured, ...]:
    """Return one `Configured` event per versioned configuration. Those in ``.next`` files are not committed."""
    track = Track("configurations")
    unique = {
        (config.version, not config.files[-1].endswith(NEXT_SUFFIX)): config
        for config in configs
        if config.version
    }
    return tuple(
        track.create_event(
            Configured, "", **encode_configuration(to_model_configuration(config), committed=is_committed)
        )
        for (_, is_committed), config in sorted(unique.items())
    )


def _select_latest_ensembles(configs: Sequence[EnsembleConfig]) -> list[EnsembleConfig]:
    """Return the distinct committed configurations with the highest version. More than one is a conflict."""
    configs = [config for config in configs if not config.files[-1].endswith(NEXT_SUFFIX)]
    latest = max((config.version for config in configs), default=0)
    configs = [config for config in configs if config.version == latest]
    return [
        config
        for index, config in enumerate(configs)
        if all(config.quorums != other.quorums for other in configs[:index])
    ]


def _read_config_files(sources: Sequence[Source], read_errors: list[str]) -> list[EnsembleConfig]:
    """Parse configuration files, appending failures to ``read_errors``.

    Files inside archives are extracted first, because a zoo.cfg may refer to a dynamic file next to it.
    """
    configs = []
    with TemporaryDirectory() as folder:
        paths = {source.name: Path(source.name) for source in sources}
        for source in sources:
            if not paths[source.name].is_file():
                path = paths[source.name] = Path(folder) / source.name.lstrip("/").replace("..", "__")
                path.parent.mkdir(parents=True, exist_ok=True)
                with source.open() as stream:
                    path.write_bytes(stream.read(MAX_FILE_SIZE + 1))  # the parser refuses a longer file
        for name, path in paths.items():
            try:
                configs.append(replace(zoo_cfg.read_ensemble(path), files=(name,)))
            except UsageError as error:
                read_errors.append(str(error).replace(str(path), name))
    return configs


def _infer_members(
    files: DiscoveredFiles,
    header: Recording | None,
    ensemble: EnsembleConfig | None,
    release: str | None,
    notes: list[str],
) -> RecordedEnsemble:
    """Determine the voters, observers and release, and append any assumptions to ``notes``.

    Members come from the configuration, else from the header of an event file, else from the servers that appear in
    the evidence.
    """
    release_name = release or _detect_release(files) or (header.release if header else None)
    if release_name is not None:
        try:
            release_name, remark = resolve_release(release_name)
        except UsageError:
            if release is not None:
                raise
            release_name, remark = None, f"release {release_name} is unknown; assuming {DEFAULT_RELEASE}"
        notes += [remark] if remark else []
    if ensemble is not None:
        voters = frozenset(s.sid for s in ensemble.voters)
        observers = frozenset(s.sid for s in ensemble.observers)
        members = build_recorded_ensemble(voters, observers, ensemble.quorums, release_name)
        return replace(members, may_use_oracle=ensemble.has_oracle)
    if header is not None and header.model is not None:
        return build_recorded_ensemble(
            frozenset(range(1, int(header.bounds.get("servers", 1)) + 1)), release=release_name
        )
    if header is not None and header.voters:
        members = build_recorded_ensemble(
            frozenset(header.voters), frozenset(header.observers), decode_quorums(header), release_name
        )
        return replace(members, may_use_oracle=len(header.voters) == 2 and header.made_by == EXPORTER_NAME)
    peers, observers = _find_logged_members(files)
    sids = frozenset({*files.logs, *files.disks, *files.server_reports, *peers})
    if len(sids) > 1:
        sids -= {files.anonymous_server}
    if sids <= observers:
        observers = frozenset()  # an ensemble needs a voter
    voters = (sids - observers) or _find_client_servers(files)
    if not voters and files.histories and not files.captures:
        # Client histories alone suffice: the client properties do not depend on the membership.
        return build_recorded_ensemble(frozenset(), release=release_name)
    if not voters:
        raise UsageError(
            "cannot determine the voters, because the recording has no zoo.cfg",
            hint="pass one with --config FILE",
        )
    problem = "no zoo.cfg could be used" if files.configurations else "no zoo.cfg was found"
    assumed = f"the voters {', '.join(map(str, sorted(voters)))}"
    if observers:
        assumed += f" and the observer{'s' * (len(observers) > 1)} {', '.join(map(str, sorted(observers)))}"
    if files.anonymous_server is None and len(voters) > 1:
        notes.append(f"{problem}; assuming {assumed}")
    members = build_recorded_ensemble(voters, observers, None, release_name)
    return replace(members, may_use_oracle=len(voters) == 2)


def _read_header(source: Source) -> Recording | None:
    """Return the header of an event file, or ``None`` if it has none."""
    with source.open() as stream:
        first = next(jsonl.read(stream, source.name), None)
    return first if isinstance(first, Recording) else None


def _find_logged_members(files: DiscoveredFiles) -> tuple[frozenset[int], frozenset[int]]:
    """Return the peers that appear early in any log, and the observers.

    A server's latest role in its own log takes precedence over a leader's view of it.
    """
    peers: set[int] = set()
    observing_by_leader: dict[int, bool] = {}
    observing_by_own_log: dict[int, bool] = {}
    for sid, rotation_groups in files.logs.items():
        for sources in rotation_groups.values():
            for event in islice(_read_rotated_log(sources, Track("", None)), MEMBER_SEARCH_EVENTS):
                if isinstance(event, Notified):
                    peers.add(event.sender)
                elif isinstance(event, Unreached) and event.to is not None:
                    peers.add(event.to)
                elif isinstance(event, LearnerCame):
                    observing_by_leader[event.learner] = event.observer
                elif isinstance(event, (RoleTaken, PhaseEntered, Left)) and event.role not in (
                    None,
                    "looking",
                ):
                    observing_by_own_log[sid] = event.role == "observing"
    observing = observing_by_leader | observing_by_own_log
    return frozenset(peers), frozenset(sid for sid in observing if observing[sid])


def _find_client_servers(files: DiscoveredFiles) -> frozenset[int]:
    """Return the ids of the servers that clients connected to. Empty if the recording has a capture."""
    sids: set[int] = set()
    for source in files.histories if not files.captures else ():
        with source.open() as stream:
            sids.update(
                e.server
                for e in client_history.read_client_history(stream, source.name)
                if e.server is not None
            )
    return frozenset(sids)


def _detect_release(files: DiscoveredFiles) -> str | None:
    """Return the newest ZooKeeper release named in the logs, if any."""
    versions = set()
    for source in chain.from_iterable(
        s for rotation_groups in files.logs.values() for s in rotation_groups.values()
    ):
        if match := RELEASE_PATTERN.search(read_prefix(source, RELEASE_SEARCH_BYTES)):
            versions.add(match[1].decode())
    return max(versions, key=version_key, default=None)


def _read_rotated_log(sources: list[ServerLog], track: Track) -> Iterator[Base]:
    """Parse the files of one log, which are sorted oldest first, into events."""
    return parser.parse_server_log(_read_lines_and_gaps(sources), track)


def _read_lines_and_gaps(sources: list[ServerLog]) -> Iterator[LogLine | UnreadableError]:
    """Yield the lines of the files, with an error for each missing range of files and each failure to read."""
    for index, source in enumerate(sources):
        if index and (missing := list_missing_files(sources[index - 1].name, source.name)):
            yield UnreadableError(missing[0], None, "the file is missing")
        try:
            yield from source.read_lines(LOGGER_CLASSES)
        except UnreadableError as error:
            yield error


def _group_disk_images(
    files: DiscoveredFiles, sid: int, folders: dict[str, list[Source]]
) -> Iterator[tuple[str, list[Source]]]:
    """Yield (name, files) for a server's final disk, whose name is empty, and then for each earlier copy.

    The final disk is in the server's own folder, possibly split into data and log directories. Copies are
    elsewhere.
    """
    home = files.server_folders.get(sid)
    final = {f: s for f, s in folders.items() if home is not None and f"{f}/".startswith(f"{home}/")}
    if not final and len(folders) == 1:
        final = dict(folders)
    if not final:
        depth = min(f.count("/") for f in folders)
        final = {f: s for f, s in folders.items() if f.count("/") == depth}
    names = sorted(final)
    with_logs = [f for f in names if any("/log." in s.name for s in final[f])]
    if len(with_logs) > 1:
        raise UsageError(
            f"server {sid} has transaction logs in several directories ({', '.join(with_logs)})",
            hint="pass the directory of one recording",
        )
    yield "", list(chain.from_iterable(final.values()))
    for folder, sources in sorted(folders.items()):
        if folder not in final:
            yield folder, sources


def merge_by_wall_clock(tracks: list[Iterator[Base]]) -> Iterator[Base]:
    """Merge tracks by timestamp. This is only a heuristic to put causes before effects."""
    return _merge_tracks(tracks, lambda event: event.wall or 0)


def _merge_tracks(tracks: list[Iterator[Base]], key: Callable[[Base], float]) -> Iterator[Base]:
    """Merge tracks by the running maximum of ``key``, which preserves the order within each track."""

    def with_running_max(track: Iterator[Base]) -> Iterator[tuple[float, Base]]:
        highest = 0.0
        for event in track:
            highest = max(highest, key(event))
            yield highest, event

    return (event for _, event in heapq.merge(*map(with_running_max, tracks), key=lambda pair: pair[0]))
