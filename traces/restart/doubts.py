"""Finds the reasons why a recording does not allow a search of start orders, or does not allow a pass."""

from __future__ import annotations

from itertools import combinations, product
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.ingest.config_files import read_config_files
from zabcheck.traces.membership.config_events import decode_configuration
from zabcheck.traces.restart.disks import FINGERPRINT_SIZE
from zabcheck.traces.results.replicas import ReplicaComparison
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind
from zabcheck.traces.rules.disks.replicas import compare_replicas

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.model.configuration import Configuration
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.restart.disks import Disk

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


def compare_logs(disks: Sequence[Disk]) -> Iterator[Doubt]:
    """Yield a doubt for each pair of logs in which a zxid has different records, as after an epoch was used twice."""
    for one, other in combinations(disks, 2):
        for run, other_run in product(one.fingerprints, other.fingerprints):
            if (zxid := _find_difference(*sorted((run, other_run), key=lambda each: each[0]))) is not None:
                yield Doubt(DoubtKind.DIFFERENT_DATA, (one.server, other.server), f"transaction {zxid:#x}")
                break


def _find_difference(earlier: tuple[int, bytearray], later: tuple[int, bytearray]) -> int | None:
    """Return the first zxid whose fingerprints differ in two runs of records."""
    first, bodies = later
    overlap = memoryview(earlier[1])[(first - earlier[0]) * FINGERPRINT_SIZE :]
    if bodies.startswith(overlap[: len(bodies)]):
        return None
    offset = next(i for i, (a, b) in enumerate(zip(overlap, bodies, strict=False)) if a != b)
    return first + offset // FINGERPRINT_SIZE


def compare_trees(disks: Sequence[Disk]) -> ReplicaComparison:
    """Compare the trees of disks whose logs agree. Those without a transaction in their snapshot need one replay."""
    with_snapshot = [disk for disk in disks if disk.covered_zxid]
    from_log = sorted((disk for disk in disks if not disk.covered_zxid), key=lambda disk: disk.last_zxid)
    if not with_snapshot:
        return ReplicaComparison()
    return compare_replicas({disk.server: disk.files for disk in (*with_snapshot, *from_log[-1:])})


def check_trees(trees: ReplicaComparison) -> Iterator[Doubt]:
    """Yield a doubt unless the comparison has finished without a difference."""
    if trees.is_diverged:
        servers = {each.server for each in trees.replicas} | {each.server for each in trees.digest_mismatches}
        yield Doubt(DoubtKind.DIFFERENT_DATA, tuple(sorted(servers)), f"the tree at {trees.zxid}")
    elif trees.unfinished:
        yield Doubt(DoubtKind.UNFINISHED, detail=trees.unfinished)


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
    unseen = tuple(sid for sid in voters if disks[sid].kind in PARTLY_SEEN and sid not in damaged)
    if unseen and recording.members.is_quorum(
        frozenset(s for s in voters if found[s].kind is not DiskKind.INTACT)
    ):
        yield Doubt(DoubtKind.UNSEEN_COMMITS, unseen)
