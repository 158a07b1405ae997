"""Provides the files of an open recording as event streams.

A server may have several logs of the same period, at different log levels. Each is validated separately: a *view*
consists of one log per server plus all other evidence.

Tracks are ordered to minimize the state that rules must keep: client histories first, then logs merged by
timestamp, then captures, then disk records merged by zxid. Verdicts do not depend on this order.
"""

import heapq
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import TYPE_CHECKING, Any

from msgspec import structs

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.formats.streams.source import read_whole
from zabcheck.input_limits import ITF_FILE_SIZE
from zabcheck.model.zookeeper.catalog.unmodeled_settings import (
    READ_ONLY_MODE,
    UNMODELED_SETTINGS,
    UnmodeledSetting,
    find_unmodeled_settings,
)
from zabcheck.traces.event import (
    Configured,
    Lock,
    Recording,
)
from zabcheck.traces.ingest.cut_exports import count_events
from zabcheck.traces.ingest.discovery import SAMPLE_CONFIG
from zabcheck.traces.ingest.inventory import build_inventory
from zabcheck.traces.ingest.log_events import read_rotated_log
from zabcheck.traces.ingest.member_inference import EXPORTER_NAME
from zabcheck.traces.ingest.owners import get_basename
from zabcheck.traces.ingest.stored_probes import encode_probe
from zabcheck.traces.membership.config_events import (
    encode_membership,
)
from zabcheck.traces.readers import client_history, itf
from zabcheck.traces.readers.disks import data_dir
from zabcheck.traces.readers.disks.record_runs import merge_disks
from zabcheck.traces.readers.four_letter_words import list_served_zxids
from zabcheck.traces.results.server_reports import ServerMode
from zabcheck.traces.track import Track, format_log_track, parse_log_track

if TYPE_CHECKING:
    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.deduplication import SourceSelection
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles
    from zabcheck.traces.ingest.disk_layout import DiskLayout
    from zabcheck.traces.ingest.earlier_archives import Archive
    from zabcheck.traces.ingest.settings import Folders
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import ConflictKind
    from zabcheck.traces.results.server_reports import ServerReport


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
    # The time of each server's last log line, according to an event file.
    stored_log_ends: Mapping[int, float] = field(default_factory=dict)
    # Whether an archive or a folder could not be listed to its end.
    may_lack_files: bool = False
    # Of each server whose data directory was read, even if it has only a ``myid``.
    layouts: Mapping[int, DiskLayout] = field(default_factory=dict)
    # Whether the user's zoo.cfg replaces those in the recording.
    is_config_given: bool = False
    # See `ServerInventory`.
    is_one_ensemble: bool = False
    removed_servers: Mapping[int, float] = field(default_factory=dict)
    # The snapshots that have been read. They are large, and have few events.
    snapshot_scans: dict[Source, data_dir.SnapshotScan] = field(
        default_factory=dict, repr=False, compare=False
    )
    stored_headers: tuple[Recording, ...] = ()  # of all event files
    unfinished_files: tuple[Source, ...] = ()  # see `name_unfinished`
    earlier_archive: Archive | None = None
    warnings: tuple[str, ...] = ()  # the notes that every front end shows
    kept_choice: str | None = None  # of the recovery plan, as named by the user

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

    @property
    def is_standalone(self) -> bool:
        """Whether the recording is of one server whose zoo.cfg lists none."""
        has_config = any(get_basename(name) != SAMPLE_CONFIG for name in self.files.standalone_configs)
        return has_config and self.ensemble is None and len(self.members.sids) == 1

    def list_members(self) -> list[int]:
        """Return the servers of the configuration in force. `members` counts removed servers as observers."""
        if self.ensemble is None:
            return sorted(self.members.sids)
        return sorted({*self.members.voters, *(each.sid for each in self.ensemble.observers)})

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

    def export_events(self, **findings: Any) -> Iterator[Base]:
        """Yield the stored form: the header with the fields ``findings``, then every event of every view once."""
        if self.model_name is not None:
            yield from self.read_events()  # only the stored header names the model
            return
        inventory = build_inventory(self)
        read_end = inventory.read_last_line_time
        ends = {
            sid: end for sid in sorted({*self.files.logs, *self.stored_log_ends}) if (end := read_end(sid))
        }
        release = None if self.members.is_release_assumed else self.members.release
        reports = self.files.probes.reports if self.files.probes else ()
        header = structs.replace(
            self.build_header(),
            release=release,
            may_use_oracle=self.members.may_use_oracle,
            upgrades_sessions=self.members.upgrades_sessions,
            logs=self.log_counts,
            log_ends=ends,
            info_logs=tuple(filter(inventory.has_info_log, sorted(self.members.sids))),
            last_probes=tuple(map(encode_probe, reports)),
            served_probes=tuple(
                encode_probe(report, self.redact_file_path(name)) for name, report in self.list_served_zxids()
            ),
            event_count=count_events(self._read_exported_events(has_runs=True)),
            **findings,
        )
        yield header
        yield from self._read_exported_events(has_runs=False)

    def _read_exported_events(self, *, has_runs: bool) -> Iterator[Base]:
        yield from (event for event in self.read_events(has_runs=has_runs) if event.track != "recording")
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

    def read_events(self, view: int = 0, *, has_runs: bool = False) -> Iterator[Base]:
        """Return all events of one view, in validation order. With ``has_runs``, a `RunGroup` may replace records."""
        return chain(
            self.read_declared_events(),
            self.read_client_histories(),
            self.read_stored_events(view),
            merge_by_wall_clock(self.read_server_logs(view)),
            self.read_captures(),
            self._merge_disks(self.read_disks(has_runs=has_runs)),
        )

    def _merge_disks(self, tracks: list[Iterator[Base]]) -> Iterator[Base]:
        folders = (sources for disk in self.files.disks.values() for sources in disk.values())
        data_dir.scan_snapshots(chain.from_iterable(folders), self.snapshot_scans)
        yield from merge_disks(tracks)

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
            streams.append(read_rotated_log(sources, Track(format_log_track(sid, index + 1), sid)))
        return streams

    def read_captures(self) -> Iterator[Base]:
        """Yield the events of all packet captures, using the configured addresses to identify servers."""
        if not self.files.captures:
            return
        from zabcheck.traces.readers.pcap import parser as wire  # noqa: PLC0415 - imports dpkt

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

    def list_unmodeled_settings(self, histories: Mapping[int, ServerHistory]) -> list[UnmodeledSetting]:
        """Return the unmodeled settings that are enabled, according to any zoo.cfg, log or probe."""
        found = {*chain.from_iterable(map(find_unmodeled_settings, self.files.settings.by_path.values()))}
        found.update(find_unmodeled_settings(self.ensemble.settings) if self.ensemble else ())
        reports = self.files.probes
        is_logged = any(history.has_read_only_mode for history in histories.values())
        if is_logged or (reports and reports.list_servers(ServerMode.READ_ONLY)):
            found.add(READ_ONLY_MODE)
        return [each for each in UNMODELED_SETTINGS if each in found]

    def list_served_zxids(self) -> list[tuple[str, ServerReport]]:
        """Return `four_letter_words.list_served_zxids` for the probes of all archives."""
        files = self.files
        read = map(list_served_zxids, (files.earlier_reports, files.server_reports))
        return [*files.stored_served_zxids, *chain.from_iterable(read)]

    def list_final_disks(self) -> dict[int, Sequence[Source]]:
        """Return the files of each server's disk, if it has any, without those of copies."""
        return {sid: layout.files for sid, layout in self.layouts.items() if layout.files}

    def with_layouts(self, layouts: Mapping[int, DiskLayout]) -> OpenRecording:
        """Return the recording with other layouts for some servers."""
        return replace(self, layouts={**self.layouts, **layouts})

    def scan_snapshot(self, source: Source) -> data_dir.SnapshotScan:
        """Return the scan of a snapshot, which is read only once."""
        if source not in self.snapshot_scans:
            self.snapshot_scans[source] = data_dir.scan_snapshot(source)
        return self.snapshot_scans[source]

    def find_folders(self, sid: int) -> Folders | None:
        """Return the paths of a server's folders on its host, if the recording shows them."""
        servers = (*self.ensemble.voters, *self.ensemble.observers) if self.ensemble else ()
        hosts = {each.addresses[0].host for each in servers}
        return self.files.settings.find_folders(sid, shares_hosts=len(hosts) < len(servers))

    def redact_znode_path(self, path: str) -> str:
        """Return a path that was read directly from the files, as results show it."""
        return path

    def redact_file_path(self, path: str) -> str:
        return path

    def redact_host(self, host: str) -> str:
        return host

    def redact_message(self, text: str) -> str:
        return text

    def read_disks(self, *, has_runs: bool = False) -> list[Iterator[Base]]:
        """Return one event stream for each server's disk and for each copy of a disk; see `read_data_dir`."""
        detail, scans = bool(self.files.histories or self.lock_paths), self.snapshot_scans
        return [
            data_dir.read_data_dir(
                sources, Track(track, sid), name, detail=detail, has_runs=has_runs, scans=scans
            )
            for sid, track, name, sources in self.list_images()
        ]

    def list_images(self) -> Iterator[tuple[int, str, str, list[Source]]]:
        """Yield the server, the track, the folder of a copy or else ``""``, and the files of each disk and copy."""
        for sid, layout in self.layouts.items():
            for number, (name, files) in enumerate({"": layout.files, **layout.join_copies()}.items()):
                # A repair sets wrong epoch files aside, so they are no evidence of a server's fault.
                is_set_aside = name in layout.set_aside
                if sources := [each for each in files if not (is_set_aside and each.basename in EPOCH_FILES)]:
                    yield sid, f"s{sid}/copy{number}/disk" if name else f"s{sid}/disk", name, sources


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
