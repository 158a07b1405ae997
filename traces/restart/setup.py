"""Finds the configurations and files with which the servers would start in another way than the search assumes."""

from __future__ import annotations

import re
from itertools import combinations, pairwise
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.config.dynamic_files import NEXT_SUFFIX
from zabcheck.formats.zxids import pack_zxid
from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.traces.ingest.config_files import is_same_address, read_config_files
from zabcheck.traces.ingest.discovery import SAMPLE_CONFIG
from zabcheck.traces.ingest.file_types import PACKED_PATTERN
from zabcheck.traces.membership.config_events import decode_configuration
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.results.recovery import StartFailure
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.model.configuration import Configuration
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.ingest.settings import Settings

IGNORES_SUFFIXES = "up to 3.5.10"  # ``Util.getZxidFromName``
ARCHIVE_PATTERN = re.compile(r"\.(?:tar|t[gbx]z2?|zip|7z)(?:\.|$)", re.IGNORECASE)
RENAMED_PATTERN = re.compile(r"(?:log|snapshot)[._-][0-9a-f]+00[0-9a-f]{6}|^(?:log|snapshot)\.[0-9a-f]+[-_~]")


class StartSetting(NamedTuple):
    """A setting in zoo.cfg that changes the start of a server on some disks."""

    key: str
    default: str  # the value that the search assumes
    affects: Callable[[Disk], bool]


START_SETTINGS = (
    # A server without data does not vote.
    StartSetting("db.autocreate", "true", lambda disk: not disk.snapshot_name),
    # A server exits if a version-2 is missing. A recording does not show empty folders.
    StartSetting("datadir.autocreate", "true", lambda disk: not disk.runs),
    # A server starts from its logs alone.
    StartSetting(
        "snapshot.trust.empty", "false", lambda disk: disk.recovery.failure is StartFailure.NO_SNAPSHOT
    ),
)


def check_setup(recording: OpenRecording, disks: Sequence[Disk]) -> Iterator[Doubt]:
    """Yield the faults of the input that prevent a search, in which the operator starts the servers of ``disks``."""
    yield from (Doubt(DoubtKind.UNREADABLE, detail=error) for error in recording.read_errors)
    if version := _find_pending_version(recording, disks):
        yield Doubt(DoubtKind.PENDING_RECONFIG, detail=f"{version:#x}")
    elif conflict := recording.membership_conflict or _find_other_server_list(recording, disks):
        yield Doubt(DoubtKind.SERVER_LISTS, detail=conflict)
    if recording.ensemble and recording.ensemble.has_oracle:
        yield Doubt(DoubtKind.ORACLE)
    for key, default, affects in START_SETTINGS:
        values = {
            disk.server: each[key]
            for disk in disks
            for each in recording.files.settings.list_for(disk.server)
            if (each.get(key, default).lower() == "true") != (default == "true")
            and disk.kind is not DiskKind.MISSING
            and affects(disk)
        }
        if values:
            yield Doubt(DoubtKind.UNMODELED_SETTING, tuple(values), f"{key}={values[min(values)]}")
    for disk in disks:
        if disk.is_sound and (name := _find_duplicate_log(disk)):
            yield Doubt(DoubtKind.DUPLICATE_LOG, (disk.server,), name)
    for disk in (each for each in disks if each.is_as_found and each.server in recording.layouts):
        layout = recording.layouts[disk.server]
        if place := layout.unread or _find_ignored_file(recording, disk):
            yield Doubt(DoubtKind.UNREAD_FOLDER, (disk.server,), place)
        elif layout.misplaced:
            yield Doubt(DoubtKind.MISPLACED_FILES, (disk.server,), layout.misplaced)


def list_unread_data(recording: OpenRecording) -> Iterator[Doubt]:
    """Yield a doubt for each file that seems to be a renamed data file, an archive, or data in an unknown packing."""
    files = recording.files
    data = (file for folders in files.disks.values() for own in folders.values() for file in own)
    if packed := next((file.name for file in data if PACKED_PATTERN.search(file.basename)), None):
        yield Doubt(DoubtKind.UNREAD_DATA, detail=packed)
    for name in files.unrecognized:
        base = PurePosixPath(name).name
        if name in files.renamed_data or RENAMED_PATTERN.search(base) or ARCHIVE_PATTERN.search(base):
            yield Doubt(DoubtKind.UNREAD_DATA, detail=name)


def _find_duplicate_log(disk: Disk) -> str | None:
    """Return the shorter of two logs with one zxid in their names. The directory's order decides which is replayed."""
    ends = {run.source: run.last for run in disk.runs}
    logs = sorted(
        (zxid, ends.get(log, 0), -len(log.name), log.name) for zxid, log in sort_by_zxid(disk.files, "log")
    )
    return next((one[-1] for one, other in pairwise(logs) if one[0] == other[0]), None)


def _find_ignored_file(recording: OpenRecording, disk: Disk) -> str | None:
    """Return a log or a snapshot whose name has a suffix, if the release ignores such files."""
    release = recording.members.release
    if release == FIXED or not is_in_ranges(release, IGNORES_SUFFIXES):
        return None
    return next((file.name for file in disk.files if file.basename.count(".") > 1), None)


def _find_pending_version(recording: OpenRecording, starting: Sequence[Disk]) -> int | None:
    """Return the version of other members that were proposed after the dynamic configuration, in the last epoch."""
    ensemble, history = recording.ensemble, recording.members.config_history
    if ensemble is None or not ensemble.version:
        return None
    logged = (decode_configuration(event) for disk in starting for event in disk.reconfigurations)
    active = to_model_configuration(ensemble)
    last = max((active, *(history.configurations if history else ()), *logged), key=lambda each: each.version)
    epoch = max((disk.current_epoch for disk in starting), default=0)
    is_changed = (last.quorums, last.observers) != (active.quorums, active.observers)
    is_committed = history is not None and last.version in history.committed_versions
    return (
        pack_zxid(last.version) if is_changed and not is_committed and last.version.epoch >= epoch else None
    )


def _find_other_server_list(recording: OpenRecording, starting: Sequence[Disk]) -> str | None:
    """Describe a configuration file or a logged reconfiguration with other members than the search assumes."""
    ensemble, files = recording.ensemble, recording.files
    if ensemble is None:
        return None
    assumed = to_model_configuration(ensemble)

    def differs(other: Configuration) -> bool:
        return (other.quorums, other.observers) != (assumed.quorums, assumed.observers)

    if not recording.is_config_given:
        for name in files.standalone_configs:
            if not name.endswith(SAMPLE_CONFIG):
                return f"{name} configures a standalone server"
        others = [each for each in list_loaded_configs(recording) if differs(to_model_configuration(each))]
        owners = [files.settings.owners.get(config.files[-1]) for config in others]
        stale = frozenset(sid for sid in owners if sid is not None)
        for config, owner in zip(others, owners, strict=True):
            # A server adopts the newer dynamic configuration from the first vote that carries it.
            is_older = 0 < config.version < ensemble.version and owner is not None
            if not (is_older or owner in recording.removed_servers) or config.quorums.contains_quorum(stale):
                return f"{config.files[-1]} and {ensemble.files[-1]} list different servers"
    for disk in starting:
        last = max(disk.reconfigurations, key=lambda event: event.version, default=None)
        if last and last.version > ensemble.version and differs(decode_configuration(last)):
            return f"the log of server {disk.server} has a later reconfiguration, {last.version:#x}"
    strangers = sorted(files.disks.keys() - {*recording.members.sids, *recording.removed_servers})
    if strangers and not recording.is_config_given:
        return f"{ensemble.files[-1]} does not list server {join_with_and(strangers)}"
    return None


def list_loaded_configs(recording: OpenRecording) -> list[EnsembleConfig]:
    """Return the server lists in the recording, except for those that a newer one has replaced."""
    configs = {
        PurePosixPath(each.files[-1]): each for each in read_config_files(recording.files.configurations, [])
    }
    return [
        config for path, config in configs.items() if _may_be_loaded(path, configs, recording.files.settings)
    ]


def check_addresses(recording: OpenRecording) -> Iterator[Doubt]:
    """Yield a doubt if two lists give a server different addresses. The search assumes that all can connect."""
    for one, other in combinations(() if recording.is_config_given else list_loaded_configs(recording), 2):
        for sid in sorted(one.endpoints.keys() & other.endpoints.keys()):
            if not is_same_address(one.endpoints[sid], other.endpoints[sid]):
                detail = f"{one.files[-1]} and {other.files[-1]} give server {sid} different addresses"
                yield Doubt(DoubtKind.SERVER_LISTS, detail=detail)
                return


def _may_be_loaded(
    path: PurePosixPath, configs: Mapping[PurePosixPath, EnsembleConfig], settings: Settings
) -> bool:
    """Return whether a list is a zoo.cfg, pending, named by a zoo.cfg beside it, or the newest in its folder."""
    named = {
        PurePosixPath(each.get("dynamicConfigFile", "")).name
        for other, each in settings.by_path.items()
        if PurePosixPath(other).parent == path.parent
    }
    newest = max(config.version for other, config in configs.items() if other.parent == path.parent)
    return (
        str(path) in settings.by_path
        or path.name in named
        or path.name.endswith(NEXT_SUFFIX)
        or configs[path].version == newest
    )
