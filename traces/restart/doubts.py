"""Finds the reasons why a recording does not allow a search of start orders, or does not allow a pass."""

from __future__ import annotations

from itertools import combinations
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.transactions import fingerprint_txn
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.ingest.config_files import read_config_files
from zabcheck.traces.membership.config_events import decode_configuration
from zabcheck.traces.readers.disks.log_index import read_segments
from zabcheck.traces.restart.ranges import is_logged
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind
from zabcheck.traces.rules.disks.replay_plan import find_segments

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.model.configuration import Configuration
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.restart.disks import Disk
    from zabcheck.traces.results.replicas import ReplicaComparison

# Such a directory may lack transactions that the server's real disk has.
PARTLY_SEEN = (DiskKind.MISSING, DiskKind.DAMAGED, DiskKind.NO_LOG)


def check_recording(recording: OpenRecording, starting: Sequence[Disk]) -> Iterator[Doubt]:
    """Yield the faults of the input that prevent a search, in which the servers of ``starting`` start."""
    yield from (Doubt(DoubtKind.UNREADABLE, detail=error) for error in recording.read_errors)
    if conflict := recording.membership_conflict or _find_other_server_list(recording, starting):
        yield Doubt(DoubtKind.SERVER_LISTS, detail=conflict)
    if recording.ensemble and recording.ensemble.has_oracle:
        yield Doubt(DoubtKind.ORACLE)


def _find_other_server_list(recording: OpenRecording, starting: Sequence[Disk]) -> str | None:
    """Describe a configuration file or a logged reconfiguration with other members than the search assumes."""
    ensemble, files = recording.ensemble, recording.files
    if ensemble is None:
        return None
    assumed = to_model_configuration(ensemble)

    def differs(other: Configuration) -> bool:
        return (other.quorums, other.observers) != (assumed.quorums, assumed.observers)

    if files.standalone_configs and not recording.is_config_given:
        return f"{files.standalone_configs[0]} configures a standalone server"
    for config in () if recording.is_config_given else _select_newest_files(files.configurations):
        if differs(to_model_configuration(config)):
            return f"{config.files[-1]} and {ensemble.files[-1]} list different servers"
    for disk in starting:
        last = max(disk.reconfigurations, key=lambda event: event.version, default=None)
        if last and last.version > ensemble.version and differs(decode_configuration(last)):
            return f"the log of server {disk.server} has a later reconfiguration, {last.version:#x}"
    if strangers := sorted(files.disks.keys() - {*recording.members.sids, *recording.removed_servers}):
        return f"{ensemble.files[-1]} does not list server {join_with_and(strangers)}"
    return None


def _select_newest_files(sources: Sequence[Source]) -> list[EnsembleConfig]:
    """Return the configurations with the highest version in each folder, even pending ones."""
    configs = [(PurePosixPath(config.files[-1]).parent, config) for config in read_config_files(sources, [])]
    return [
        config
        for folder, config in configs
        if config.version == max(other.version for place, other in configs if place == folder)
    ]


def compare_data(disks: Sequence[Disk], trees: ReplicaComparison) -> Doubt | None:
    """Return a doubt if equal zxids have different data on two disks, as after an epoch was used twice."""
    for one, other in combinations(disks, 2):
        if (zxid := _find_different_record(one, other)) is not None:
            return Doubt(DoubtKind.DIFFERENT_DATA, (one.server, other.server), f"transaction {zxid:#x}")
    if trees.is_diverged:
        servers = {replica.server for replica in trees.replicas} | {
            each.server for each in trees.digest_mismatches
        }
        return Doubt(DoubtKind.DIFFERENT_DATA, tuple(sorted(servers)), f"the tree at {trees.zxid}")
    return Doubt(DoubtKind.UNFINISHED, detail=trees.unfinished) if trees.unfinished else None


def _find_different_record(one: Disk, other: Disk) -> int | None:
    """Return the first zxid of a run at which both logs have a record, and the records differ."""
    for zxid in sorted({run.first for run in (*one.runs, *other.runs)}):
        if (
            is_logged(one, zxid)
            and is_logged(other, zxid)
            and _read_record(one, zxid) != _read_record(other, zxid)
        ):
            return zxid
    return None


def _read_record(disk: Disk, zxid: int) -> int:
    return fingerprint_txn(next(read_segments(find_segments(zxid, zxid, disk.runs) or ()))[1])


def list_limitations(
    recording: OpenRecording, found: Mapping[int, Disk], disks: Mapping[int, Disk], down: Sequence[int]
) -> Iterator[Doubt]:
    """Yield the reasons why a search that finds no harm is no pass."""
    if recording.ensemble is None:
        yield Doubt(DoubtKind.UNKNOWN_VOTERS, recording.members.voters)
    if damaged := tuple(
        sid for sid, disk in disks.items() if disk.kind is DiskKind.DAMAGED and sid not in down
    ):
        yield Doubt(DoubtKind.CANNOT_START, damaged)
    voters = recording.members.voters
    unseen = tuple(sid for sid in voters if disks[sid].kind in PARTLY_SEEN)
    if unseen and recording.members.is_quorum(
        frozenset(s for s in voters if found[s].kind is not DiskKind.INTACT)
    ):
        yield Doubt(DoubtKind.UNSEEN_COMMITS, unseen)
