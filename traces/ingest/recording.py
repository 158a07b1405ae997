"""Opens a recording and provides its files as event streams.

A server may have several logs of the same period, at different log levels. Each is validated separately: a *view*
consists of one log per server plus all other evidence.

Tracks are ordered to minimize the state that rules must keep: client histories first, then logs merged by
timestamp, then captures, then disk records merged by zxid. Verdicts do not depend on this order.
"""

from __future__ import annotations

import heapq
import re
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from msgspec import structs

from zabcheck.checker import UsageError
from zabcheck.checker.exploration.watchdog import poll_deadline, run_within_limits
from zabcheck.formats.config import zoo_cfg
from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import read_whole
from zabcheck.input_limits import ITF_FILE_SIZE
from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.catalog.releases import DEFAULT_RELEASE
from zabcheck.model.zookeeper.catalog.unmodeled_settings import (
    READ_ONLY_MODE,
    UNMODELED_SETTINGS,
    UnmodeledSetting,
    find_unmodeled_settings,
)
from zabcheck.model.zookeeper.catalog.versions import match_release, version_key
from zabcheck.traces.event import (
    Configured,
    Lock,
    Recording,
)
from zabcheck.traces.ingest.archive_marker import check_and_drop_markers
from zabcheck.traces.ingest.bundled import SYNTHETIC_NOTE, read_bundled, refers_to_bundled
from zabcheck.traces.ingest.config_files import (
    are_lists_of_one_ensemble,
    build_config_events,
    find_membership_conflict,
    read_config_files,
    select_latest_ensembles,
)
from zabcheck.traces.ingest.cut_exports import count_events, read_header
from zabcheck.traces.ingest.cut_lines import check_last_lines
from zabcheck.traces.ingest.deduplication import SourceSelection, select_sources
from zabcheck.traces.ingest.discovered_files import DiscoveredFiles
from zabcheck.traces.ingest.discovery import SAMPLE_CONFIG, discover_files
from zabcheck.traces.ingest.disk_guesses import find_layouts
from zabcheck.traces.ingest.earlier_archives import Archive, add_copies, split_archives
from zabcheck.traces.ingest.file_types import read_prefix
from zabcheck.traces.ingest.inputs import UNFINISHED_PATTERN, expand_inputs
from zabcheck.traces.ingest.inventory import build_inventory
from zabcheck.traces.ingest.log_events import read_rotated_log
from zabcheck.traces.ingest.member_inference import EXPORTER_NAME, infer_members
from zabcheck.traces.ingest.owners import get_basename
from zabcheck.traces.ingest.server_lists import find_list_in_force
from zabcheck.traces.membership.config_events import (
    build_config_history,
    encode_membership,
)
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers import client_history, itf
from zabcheck.traces.readers.disks import data_dir
from zabcheck.traces.readers.disks.record_runs import merge_disks
from zabcheck.traces.readers.four_letter_words import list_served_zxids
from zabcheck.traces.readers.jepsen_format import make_jepsen_error
from zabcheck.traces.readers.logs.rotation import chain_successive_logs, list_missing_before
from zabcheck.traces.readers.logs.scanner import is_slowed_by_missing_hyperscan
from zabcheck.traces.results.server_reports import ServerMode
from zabcheck.traces.track import Track, format_log_track, parse_log_track

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.checker.dsl.report_data import Remark
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base, TreeFault
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.disk_layout import DiskLayout
    from zabcheck.traces.ingest.redaction import Redactor
    from zabcheck.traces.ingest.settings import Folders
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.results.incident import ConflictKind
    from zabcheck.traces.results.server_reports import ServerReport

RELEASE_PATTERN = re.compile(rb"zookeeper\.version=(\d+\.\d+\.\d+)")
# Only this many leading bytes of a log are searched for the release.
RELEASE_SEARCH_BYTES = 1 << 20
DOUBTFUL_EXPORT = "the exported recording had a problem that its events do not show; validate its own files"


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
    # From the headers of all event files.
    stored_tree_faults: frozenset[TreeFault] = frozenset()
    has_unfinished_copy: bool = False  # see `name_unfinished`
    earlier_archive: Archive | None = None
    warnings: tuple[str, ...] = ()  # the notes that every front end shows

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

    def export_events(
        self, tree_faults: Iterable[TreeFault] = (), *, has_doubtful_files: bool = False
    ) -> Iterator[Base]:
        """Yield the recording in its stored form: the header, then every event of every view once."""
        if self.model_name is not None:
            yield from self.read_events()  # only the stored header names the model
            return
        read_end = build_inventory(self).read_last_line_time
        ends = {
            sid: end for sid in sorted({*self.files.logs, *self.stored_log_ends}) if (end := read_end(sid))
        }
        release = None if self.members.is_release_assumed else self.members.release
        faults = tuple(sorted(self.stored_tree_faults.union(tree_faults)))
        header = structs.replace(
            self.build_header(),
            release=release,
            logs=self.log_counts,
            log_ends=ends,
            tree_faults=faults,
            has_doubtful_files=has_doubtful_files,
            event_count=count_events(self._read_exported_events(has_runs=True)),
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
        return [*list_served_zxids(self.files.earlier_reports), *list_served_zxids(self.files.server_reports)]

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


def open_recording(
    paths: Iterable[str],
    release: str | None = None,
    configuration: str | None = None,
    locks: Iterable[str] = (),
    redaction: Redactor | None = None,
    *,
    allow_bundled: bool = False,
    allow_jepsen: bool = False,
) -> OpenRecording:
    """Discover the files at ``paths`` and determine the ensemble's membership and release.

    ``release`` and ``configuration`` (the path of a zoo.cfg) override the detected values. With ``redaction``, all
    events and messages have identifying data replaced. With ``allow_bundled``, a single path that does not exist may
    name a bundled example. With ``allow_jepsen``, a Jepsen history may be the only evidence.

    Raises:
        UsageError: the paths contain no evidence or an archive of an unknown format, or the voters cannot be
            determined.
    """
    names = list(dict.fromkeys(paths))
    read_errors: list[str] = []
    notes: list[str] = []
    found = _find_files(names, read_errors, notes, allow_bundled=allow_bundled)
    files = found.files
    has_evidence = not files.is_empty or (allow_jepsen and files.jepsen_histories)
    if not has_evidence:
        raise _make_empty_input_error(names, files, read_errors)
    files.logs.update({sid: chain_successive_logs(groups) for sid, groups in files.logs.items()})
    if files.is_synthetic:
        notes.append(SYNTHETIC_NOTE)
    configured = _read_configuration(files, configuration, read_errors, notes)
    root = f"{names[0].rstrip('/')}/" if names else ""
    missing_logs = _list_missing_logs(files)
    notes += _describe_files(files, root)
    notes += dict.fromkeys(map(_describe_missing_logs, missing_logs))
    notes += check_last_lines(files.event_files, chain(*list_rotations(files)))

    headers = list(filter(None, map(read_header, files.event_files)))
    header = next(iter(headers), None)
    if any(each.has_doubtful_files for each in headers):
        read_errors.append(DOUBTFUL_EXPORT)
    is_release_given = bool(release)
    release, remark = _resolve_release(files, header, release)
    if remark:
        notes.append(str(remark))
    try:
        members = infer_members(files, header, configured.ensemble, release, notes)
    except UsageError as error:
        # The files that could not be listed may name the members, so their error is the cause.
        raise (UsageError(read_errors[0]) if found.may_lack_files else error) from None
    members = _add_config_history(members, configured.events)

    selection = select_sources(files)
    notes += selection.notes
    read_errors += selection.read_errors
    layouts = _find_disks(found, read_errors)
    notes += _describe_layouts(layouts, root)
    recording = OpenRecording(
        files,
        selection,
        replace(members, is_release_given=is_release_given),
        configured.ensemble,
        header.model if header else None,
        configured.conflict,
        tuple(notes),
        tuple(read_errors),
        tuple(locks),
        stored_log_counts=header.logs if header else {},
        config_events=configured.events,
        conflict_kind=configured.conflict_kind,
        stored_log_ends=header.log_ends if header else {},
        may_lack_files=found.may_lack_files,
        layouts=layouts,
        has_unfinished_copy=found.has_unfinished_copy,
        earlier_archive=found.earlier_archive,
        is_config_given=configuration is not None,
        warnings=() if isinstance(remark, str) else (remark.text,),
        is_one_ensemble=configured.is_one_ensemble,
        removed_servers=configured.removed_servers,
        stored_tree_faults=frozenset(fault for each in headers for fault in each.tree_faults),
    )
    if redaction is None:
        return recording
    from zabcheck.traces.ingest.redaction import redact_recording  # noqa: PLC0415 - import cycle

    redaction.register_paths(chain.from_iterable(missing_logs))
    return redact_recording(recording, redaction)


class _FoundFiles(NamedTuple):
    """The classified input. See `OpenRecording` for the fields."""

    files: DiscoveredFiles
    earlier_archive: Archive | None
    may_lack_files: bool
    has_unfinished_copy: bool
    # For each archive of ``collect`` that may have left out a disk, the servers whose disks it did read.
    read_disks: list[set[int]]


def _find_files(
    names: list[str], read_errors: list[str], notes: list[str], *, allow_bundled: bool
) -> _FoundFiles:
    """List and classify the input files, and set those of an earlier archive apart."""
    folders: list[str] = []
    is_bundled = allow_bundled and refers_to_bundled(names)
    listed = list(read_bundled(names[0]) if is_bundled else expand_inputs(names, read_errors, folders))
    may_lack_files = bool(read_errors)  # so far, only the listing can have failed
    sources = [each for each in listed if not UNFINISHED_PATTERN.search(each.name)]
    has_unfinished_copy = len(sources) < len(listed)
    if has_unfinished_copy:
        notes.append("ignored the folders *.new-z*, which a recovery plan may have left incomplete")
    latest, archive = split_archives(names, sources)
    read_disks: list[set[int]] = []
    files = discover_files(list(check_and_drop_markers(latest, notes, read_disks)), read_errors, folders)
    return _FoundFiles(files, archive, may_lack_files, has_unfinished_copy, read_disks)


class _Configuration(NamedTuple):
    """What the configuration files say about the members. See `OpenRecording` for the fields."""

    ensemble: EnsembleConfig | None
    events: tuple[Configured, ...]
    conflict_kind: ConflictKind | None
    conflict: str | None
    is_one_ensemble: bool
    removed_servers: Mapping[int, float]


def _read_configuration(
    files: DiscoveredFiles, given_path: str | None, read_errors: list[str], notes: list[str]
) -> _Configuration:
    """Read the user's zoo.cfg, or else those of the recording, and select the server list in force."""
    if given_path is None:
        configs = read_config_files(files.configurations, read_errors)
    else:
        configs = [zoo_cfg.read_ensemble(Path(given_path))]
    events = build_config_events(configs)
    ensembles = select_latest_ensembles(configs)
    ensemble = max(ensembles, key=lambda config: len(config.voters), default=None)
    is_one_ensemble = are_lists_of_one_ensemble(configs) and not files.duplicate_ids
    removed: Mapping[int, float] = {}
    # An operator edits the static lists one at a time. The logs may show which list the latest leader uses.
    has_edited_lists = is_one_ensemble and len(ensembles) > 1
    if has_edited_lists and (in_force := find_list_in_force(configs, files)):
        ensemble, removed = in_force.config, in_force.removed
        notes.append(in_force.note)
        if not in_force.has_conflict:
            ensembles = [ensemble]
    conflict_kind, conflict = find_membership_conflict(ensembles, files)
    return _Configuration(ensemble, events, conflict_kind, conflict, is_one_ensemble, removed)


def _add_config_history(members: RecordedEnsemble, events: Sequence[Configured]) -> RecordedEnsemble:
    committed = (event.version for event in events if event.committed)
    history = build_config_history(events, committed, members)
    return members.with_config_history(history) if history else members


def _find_disks(found: _FoundFiles, read_errors: list[str]) -> dict[int, DiskLayout]:
    """Return the layout of each server whose data directory was read."""
    files = found.files
    # A myid without data files shows an empty disk, unless ``collect`` may have left the files out.
    with_empty_disk = (files.myids.keys() - files.disks.keys()).intersection(*found.read_disks)
    layouts = find_layouts(files, sorted({*files.disks, *with_empty_disk}), read_errors)
    if archive := found.earlier_archive:
        layouts = add_copies(files, layouts, archive)
        read_errors += archive.read_errors
    return layouts


def list_rotations(files: DiscoveredFiles) -> list[list[ServerLog]]:
    """Return the files of each log of each server."""
    return [logs for groups in files.logs.values() for logs in groups.values()]


def _list_missing_logs(files: DiscoveredFiles) -> list[Sequence[str]]:
    """Return the names in each run of rotated files that is missing."""
    return [
        missing
        for logs in list_rotations(files)
        for index in range(len(logs))
        if (missing := list_missing_before(logs, index))
    ]


def _describe_files(files: DiscoveredFiles, root: str) -> Iterator[str]:
    """Yield the notes on files that are not used, or are slow to read. Paths are shown without ``root``."""
    for path in files.standalone_configs:
        yield f"{path.removeprefix(root)} has no server lines, so it configures a standalone server"
    if ignored := [path for path in files.unrecognized if path not in files.standalone_configs]:
        yield f"ignored as unrecognized: {', '.join(path.removeprefix(root) for path in ignored)}"
    for error in files.skipped.values():
        yield f"skipped {error}"
    if any(is_slowed_by_missing_hyperscan(log.size) for log in chain(*list_rotations(files))):
        yield (
            "the package hyperscan cannot be imported, so every log line was parsed, which is slower; "
            "reinstall it with `pip install --force-reinstall hyperscan`"
        )


def _describe_layouts(layouts: Mapping[int, DiskLayout], root: str) -> Iterator[str]:
    for sid, layout in layouts.items():
        if layout.unread:
            yield f"server {sid} may not read {layout.unread.removeprefix(root)}"
        if layout.assumed:
            yield f"server {sid} is assumed to read {layout.assumed.removeprefix(root)}"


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
    if history := next(iter(files.jepsen_histories), None):
        return make_jepsen_error(history)
    inputs = join_with_and(f"'{name}'" for name in names)
    others = [other for other in files.unrecognized if other not in names]
    found = f" (unrecognized: {', '.join(others[:3])}{', …' * (len(others) > 3)})" if others else ""
    return UsageError(
        f"no ZooKeeper logs, data directories or packet captures found in {inputs}{found}",
        hint="pass complete server logs; a short excerpt may contain no message that zabcheck recognizes",
    )


def _resolve_release(
    files: DiscoveredFiles, header: Recording | None, release: str | None
) -> tuple[str | None, str | Remark]:
    """Return the given release, else that of the logs or the header, and a remark on any assumption."""
    name = release or _detect_release(files) or (header.release if header else None)
    try:
        return (None, "") if name is None else match_release(name)
    except UsageError:
        if release is not None:
            raise
        return None, f"release {name} is unknown; assuming {DEFAULT_RELEASE}"


def _detect_release(files: DiscoveredFiles) -> str | None:
    """Guess the result of `adopt_release` without reading the logs. A wrong guess costs a second pass."""
    reports = files.probes
    versions = {each.release for each in (reports.reports if reports else ()) if each.release}
    for source in chain.from_iterable(
        s for rotation_groups in files.logs.values() for s in rotation_groups.values()
    ):
        with suppress(UnreadableError):  # reported with the events
            if match := RELEASE_PATTERN.search(read_prefix(source, RELEASE_SEARCH_BYTES)):
                versions.add(match[1].decode())
    return max(versions, key=version_key, default=None)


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
