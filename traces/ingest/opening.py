"""Opens a recording: finds its files, and determines the ensemble's members, its release and each server's disk."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker import UsageError
from zabcheck.checker.exploration.watchdog import poll_deadline, run_within_limits
from zabcheck.formats.config import zoo_cfg
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import escape_unprintable
from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.catalog.releases import DEFAULT_RELEASE
from zabcheck.model.zookeeper.catalog.versions import match_release, version_key
from zabcheck.traces.ingest.archive_marker import check_and_drop_markers
from zabcheck.traces.ingest.bundled import SYNTHETIC_NOTE, read_bundled, refers_to_bundled
from zabcheck.traces.ingest.config_files import (
    are_lists_of_one_ensemble,
    build_config_events,
    find_membership_conflict,
    read_config_files,
    select_latest_ensembles,
)
from zabcheck.traces.ingest.cut_exports import read_header
from zabcheck.traces.ingest.cut_lines import check_lines
from zabcheck.traces.ingest.deduplication import SourceSelection, select_sources
from zabcheck.traces.ingest.discovered_files import DiscoveredFiles
from zabcheck.traces.ingest.discovery import discover_files
from zabcheck.traces.ingest.disk_guesses import find_layouts
from zabcheck.traces.ingest.earlier_archives import Archive, add_copies, split_archives
from zabcheck.traces.ingest.file_types import read_prefix
from zabcheck.traces.ingest.inputs import STANDARD_INPUT, UNFINISHED_PATTERN, expand_inputs
from zabcheck.traces.ingest.member_inference import EXPORTER_NAME, infer_members
from zabcheck.traces.ingest.recording import OpenRecording
from zabcheck.traces.ingest.server_lists import find_list_in_force
from zabcheck.traces.ingest.stored_probes import decode_probes
from zabcheck.traces.membership.config_events import build_config_history
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers.jepsen_format import make_jepsen_error
from zabcheck.traces.readers.logs.rotation import chain_successive_logs, list_missing_before
from zabcheck.traces.readers.logs.scanner import is_slowed_by_missing_hyperscan

if TYPE_CHECKING:
    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.checker.dsl.report_data import Remark
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Configured, Recording
    from zabcheck.traces.ingest.disk_layout import DiskLayout
    from zabcheck.traces.ingest.redaction import Redactor
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.results.incident import ConflictKind


RELEASE_PATTERN = re.compile(rb"zookeeper\.version=(\d+\.\d+\.\d+)")
# Only this many leading bytes of a log are searched for the release.
RELEASE_SEARCH_BYTES = 1 << 20
DOUBTFUL_EXPORT = "the exported recording had a problem that its events do not show; validate its own files"
UNCOUNTED_EXPORT = (
    "the export has no `event_count`, so it may lack events and the comparison of the data trees; "
    "validate the recording's own files, or export them again"
)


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
    has_evidence = not found.files.is_empty or (allow_jepsen and found.files.jepsen_histories)
    if not has_evidence:
        raise _make_empty_input_error(names, found.files, read_errors)
    return _open_found(
        found,
        names,
        read_errors,
        notes,
        release=release,
        configuration=configuration,
        locks=locks,
        redaction=redaction,
    )


def open_archive(archive: Archive) -> OpenRecording:
    """Open an earlier archive as a recording of its own."""
    read_errors: list[str] = []
    files = discover_files(list(archive.sources), read_errors)
    found = _FoundFiles(files, None, may_lack_files=False, unfinished_files=(), read_disks=[])
    return _open_found(found, [], read_errors, [])


def _open_found(
    found: _FoundFiles,
    names: list[str],
    read_errors: list[str],
    notes: list[str],
    *,
    release: str | None = None,
    configuration: str | None = None,
    locks: Iterable[str] = (),
    redaction: Redactor | None = None,
) -> OpenRecording:
    files = found.files
    files.logs.update({sid: chain_successive_logs(groups) for sid, groups in files.logs.items()})
    if files.is_synthetic:
        notes.append(SYNTHETIC_NOTE)
    headers = list(filter(None, map(read_header, files.event_files)))
    files.stored_reports += (report for each in headers for _, report in decode_probes(each.last_probes))
    files.stored_served_zxids += chain.from_iterable(decode_probes(each.served_probes) for each in headers)
    configured = _read_configuration(files, configuration, read_errors, notes)
    root = f"{names[0].rstrip('/')}/" if names else ""
    missing_logs = _list_missing_logs(files)
    notes += _describe_files(files, root)
    notes += dict.fromkeys(map(_describe_missing_logs, missing_logs))
    notes += check_lines(files.event_files, chain(*list_rotations(files)), read_errors)

    header = next(iter(headers), None)
    if any(each.has_doubtful_files for each in headers):
        read_errors.append(DOUBTFUL_EXPORT)
    if any(each.made_by == EXPORTER_NAME and each.event_count is None for each in headers):
        read_errors.append(UNCOUNTED_EXPORT)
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
    read_errors += _list_ignored_arguments(names, found, selection)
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
        unfinished_files=found.unfinished_files,
        earlier_archive=found.earlier_archive,
        is_config_given=configuration is not None,
        warnings=() if isinstance(remark, str) else (remark.text,),
        is_one_ensemble=configured.is_one_ensemble,
        removed_servers=configured.removed_servers,
        stored_headers=tuple(headers),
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
    unfinished_files: tuple[Source, ...]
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
    unfinished = tuple(each for each in listed if UNFINISHED_PATTERN.search(each.name))
    if unfinished:
        notes.append("ignored the folders *.new-z*, which a recovery plan may have left incomplete")
    latest, archive = split_archives(names, sources)
    read_disks: list[set[int]] = []
    files = discover_files(list(check_and_drop_markers(latest, notes, read_disks)), read_errors, folders)
    return _FoundFiles(files, archive, may_lack_files, unfinished, read_disks)


def _list_ignored_arguments(names: list[str], found: _FoundFiles, selection: SourceSelection) -> list[str]:
    """Return an error for each file that the user named, and that is not read."""
    files = found.files
    reported = {*files.standalone_configs, *files.unread_data, *files.unread_histories}
    reasons = {
        **dict.fromkeys({*files.unrecognized} - reported, "its format is unknown"),
        **dict.fromkeys(files.skipped, "it is damaged"),
        **dict.fromkeys(selection.superseded, "an event file has the same track"),
        **dict.fromkeys((each.name for each in found.unfinished_files), "it may be an incomplete copy"),
    }
    named = (STANDARD_INPUT if name == "-" else escape_unprintable(str(Path(name))) for name in names)
    return [
        f"{name}: the file is not read, because {reasons[name]}; leave it out of the command"
        for name in named
        if name in reasons
    ]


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
    if files.silent_logs:
        return UsageError(
            f"{files.silent_logs[0]}: the server has logged nothing at the level INFO",
            hint="turn on INFO logging; until then, `zabcheck collect` saves the data directories and probes",
        )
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
