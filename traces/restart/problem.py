"""Builds the scope of the model ``restart`` from a recording."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import permutations
from typing import TYPE_CHECKING, Any

from zabcheck.checker import UsageError
from zabcheck.formats.jute import DEFAULT_LENGTH_LIMIT
from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.presets.restart import RecordedFiles, RestartScope, StoppedServer
from zabcheck.model.zookeeper.state.storage import Files
from zabcheck.traces.event import Hex
from zabcheck.traces.restart.commits import may_be_committed
from zabcheck.traces.restart.disks import WhatIf, apply_what_if, read_disks, require_members
from zabcheck.traces.restart.doubts import (
    check_trees,
    compare_logs,
    compare_trees,
    list_limitations,
)
from zabcheck.traces.restart.ranges import Ranges
from zabcheck.traces.restart.setup import check_addresses, check_setup, list_loaded_configs
from zabcheck.traces.results.replicas import SkipReason
from zabcheck.traces.results.restart import (
    DiskKind,
    Doubt,
    DoubtKind,
    RestartResult,
    ServerDisk,
    ZxidRange,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from zabcheck.model.transaction import Txn
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.restart.disks import Disk
    from zabcheck.traces.results.replicas import ReplicaComparison


@dataclass(frozen=True)
class RestartProblem:
    """The input of a search. If ``bounds`` has no stopped servers, ``result`` says why there can be no search."""

    result: RestartResult
    bounds: Mapping[str, Any]  # fields of `RestartScope`
    ranges: Mapping[Txn, ZxidRange] = field(default_factory=dict)

    @property
    def can_search(self) -> bool:
        return "stopped" in self.bounds


def prepare_restart(
    recording: OpenRecording,
    what_if: WhatIf,
    first: Sequence[int] = (),
    trees: ReplicaComparison | None = None,
) -> RestartProblem:
    """Read the disks, and build the problem.

    With ``first``, only the order in which these servers start first is searched. ``trees`` saves the time for a
    comparison, if the trees of all starting servers are known to agree.
    """
    members, found = recording.members, read_disks(recording)
    disks = apply_what_if(found, what_if, recording)
    require_members({"first": first}, disks)
    unable = (DiskKind.MISSING, DiskKind.DAMAGED)
    starting = [disk for sid, disk in disks.items() if sid not in what_if.down and disk.kind not in unable]
    sids = frozenset(disk.server for disk in starting)
    # The transactions on a disk that is wiped or restored are at stake too.
    copies = list(dict.fromkeys((*found.values(), *disks.values())))
    ranges = Ranges(copies)
    files = {
        disk: ranges.build_files(disk, Files if members.release == FIXED else RecordedFiles)
        for disk in copies
    }
    histories = {disk: files[disk].restore().log.txns for disk in copies}
    range_by_txn = {}
    # With another zoo.cfg, the recorded lists still decide what was committed.
    former = {
        members.quorums,
        *(each.quorums for each in list_loaded_configs(recording) if recording.is_config_given),
    }
    for span in ranges.spans:
        if holders := [disk for disk in copies if span.txn in histories[disk]]:
            oldest = histories[holders[0]][0]
            is_unrelated = all(oldest not in histories[disk] for disk in copies if disk not in holders)
            is_at_stake = any(
                may_be_committed(span, holders, found, each, is_unrelated=is_unrelated) for each in former
            )
            range_by_txn[span.txn] = ZxidRange(
                *(
                    Hex(span.first),
                    Hex(span.last),
                    span.length,
                    tuple(sorted({disk.server for disk in holders})),
                ),
                *(is_at_stake, span.is_exact),
            )
    summaries = tuple(
        _summarize_disk(
            disk, sids, (each for txn, each in range_by_txn.items() if txn not in histories[disk])
        )
        for disk in disks.values()
    )
    result = RestartResult(
        summaries,
        notes=recording.notes,
        is_one_order=bool(first),
        is_release_assumed=members.is_release_assumed,
    )
    bounds = {"release": members.release}
    doubts = list(check_setup(recording, starting))
    if missing := [s for s in members.voters if disks[s].kind is DiskKind.MISSING and s not in what_if.down]:
        doubts.append(Doubt(DoubtKind.MISSING_DIRECTORY, tuple(missing)))
    elif not range_by_txn:
        doubts.append(Doubt(DoubtKind.NO_DATA))
    elif not members.is_quorum(sids):
        doubts.append(Doubt(DoubtKind.NO_QUORUM, tuple(sorted(disks.keys() - sids))))
    if doubts:
        return RestartProblem(replace(result, limitations=tuple(doubts)), bounds)
    if first and not (sids.issuperset(first) and members.is_quorum(frozenset(first))):
        raise UsageError(
            f"--first {','.join(map(str, first))} is not a quorum of servers that can start",
            hint=f"these can start: {join_with_and(sorted(sids))}",
        )
    # The disk of a server that stays down counts too, because that server may return.
    if conflict := next(compare_logs(list(disks.values())), None):
        return RestartProblem(replace(result, limitations=(conflict,)), bounds)
    trees = trees or compare_trees(starting)
    if conflict := next(check_trees(trees), None):
        return RestartProblem(replace(result, limitations=(conflict,)), bounds)
    uncompared = {each.server for each in trees.skipped if each.reason is not SkipReason.EMPTY}
    for disk, other in permutations(starting, 2):
        if disk.covered_zxid or disk.runs:
            uncompared.update([disk.server] if ranges.is_assumed(other, disk.last_zxid) else ())
    longest = max(disk.measure_longest_record() for disk in starting)
    result = replace(
        result,
        longest_record=longest if longest > DEFAULT_LENGTH_LIMIT else 0,
        limitations=(
            *check_addresses(recording),
            *list_limitations(recording, found, disks, what_if.down, former),
        ),
        uncompared=tuple(sorted(uncompared)),
    )
    stopped = [StoppedServer(d.server, d.accepted_epoch, d.current_epoch, files[d]) for d in disks.values()]
    observers = tuple(sid for sid in disks if sid not in members.voters)
    scope = {
        "servers": len(members.voters),
        "observers": len(observers),
        "observer_numbers": observers,
        "quorum_system": members.quorums,
        "window": _choose_window(starting) if members.switches.sends_log else RestartScope.window,
        "stopped": tuple(server for server in stopped if server.sid in sids),
        "down": tuple(server for server in stopped if server.sid not in sids),
        "known": tuple(range_by_txn),
        "maybe_committed": frozenset(txn for txn, each in range_by_txn.items() if each.may_be_committed),
        "first": frozenset(first),
    }
    return RestartProblem(result, bounds | scope, range_by_txn)


def _choose_window(disks: Iterable[Disk]) -> int:
    """Return the size of the model's committedLog. With 1, a leader chooses between its log and SNAP."""
    replayed = (
        sum(
            run.last - max(run.first - 1, disk.snapshot_zxid)
            for run in disk.runs
            if run.last > disk.snapshot_zxid
        )
        for disk in disks
    )
    return RestartScope.window if max(replayed) < RestartScope.window else 1


def _summarize_disk(disk: Disk, starting: frozenset[int], lacking: Iterable[ZxidRange]) -> ServerDisk:
    last = max([disk.covered_zxid, *(run.last for run in disk.runs)])
    return ServerDisk(
        *(disk.server, disk.kind, disk.server not in starting, disk.accepted_epoch, disk.current_epoch),
        *(Hex(last) if last else None, sum(each.count for each in lacking), disk.reason, disk.repair),
    )
