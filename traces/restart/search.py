"""Builds the scope of the model ``restart`` from a recording, and groups its outcomes by start order."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import TYPE_CHECKING, Any

from zabcheck.checker import UsageError
from zabcheck.checker.exploration.problem import Options
from zabcheck.checker.run import check
from zabcheck.formats.zxids import get_epoch
from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.presets.restart import RestartScope, StoppedServer, model
from zabcheck.traces.event import Hex
from zabcheck.traces.restart.disks import WhatIf, apply_what_if, read_disks, require_members
from zabcheck.traces.restart.doubts import (
    check_recording,
    check_trees,
    compare_logs,
    compare_trees,
    list_limitations,
)
from zabcheck.traces.restart.ranges import Ranges
from zabcheck.traces.results.replicas import SkipReason
from zabcheck.traces.results.restart import (
    DiskKind,
    Doubt,
    DoubtKind,
    RestartResult,
    ServerDisk,
    StartOrder,
    ZxidRange,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from zabcheck.checker.result import CheckResult
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.presets.restart import Outcome
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.restart.disks import Disk
    from zabcheck.traces.results.replicas import ReplicaComparison

__all__ = ["RestartProblem", "WhatIf", "prepare_restart", "search_start_orders"]


@dataclass(frozen=True)
class RestartProblem:
    """The input of a search. If ``bounds`` has no stopped servers, ``result`` says why there can be no search."""

    result: RestartResult
    bounds: Mapping[str, Any]  # fields of `RestartScope`
    ranges: Mapping[Txn, ZxidRange] = field(default_factory=dict)

    @property
    def can_search(self) -> bool:
        return "stopped" in self.bounds

    def summarize(self, scope: RestartScope, search: CheckResult) -> RestartResult:
        """Return the result with the start orders that a search has found."""
        by_first: dict[frozenset[int], list[Outcome]] = defaultdict(list)
        for outcome in search.outcomes:
            by_first[outcome.first].append(outcome)
        everyone = frozenset(server.sid for server in scope.stopped)
        orders = sorted((self._build_order(runs, everyone) for runs in by_first.values()), key=self._rank)
        unfinished = []
        if not search.is_exhaustive:
            unfinished.append(
                Doubt(DoubtKind.UNFINISHED, detail=search.reason or "a limit stopped the search")
            )
        for first in () if unfinished else _list_first_quorums(scope):
            if not any(outcome.running == everyone for outcome in by_first[first]):
                detail = f"the servers never settle if {join_with_and(sorted(first))} start first"
                unfinished.append(Doubt(DoubtKind.UNFINISHED, tuple(sorted(first)), detail))
        return replace(
            self.result,
            orders=tuple(orders),
            known_bugs=tuple(bug.name for bug in search.known_bugs),
            limitations=(*unfinished[:1], *self.result.limitations),
        )

    def _build_order(self, runs: Sequence[Outcome], everyone: frozenset[int]) -> StartOrder:
        endings = {(run.dropped, run.diverged, run.stranded) for run in runs if run.running == everyone}
        dropped = {txn for run in runs for txn in run.dropped}
        return StartOrder(
            tuple(sorted(runs[0].first)),
            tuple(sorted({run.leader for run in runs})),
            tuple(_join_ranges(self.ranges, dropped)),
            tuple(sorted({sid for run in runs for sid in run.diverged})),
            tuple(sorted({sid for run in runs for sid in run.stranded})),
            is_certain=len(endings) == 1,
        )

    def _rank(self, order: StartOrder) -> tuple[object, ...]:
        """Return the sort key of an order. Among equally good ones, the servers that lack least start first."""
        lost, dropped = (sum(each.count for each in ranges) for ranges in (order.lost, order.dropped))
        lacking = [disk.lacks for disk in self.result.disks if disk.server in order.first]
        harm = lost, len(order.diverged), len(order.stranded), dropped
        return *harm, min(lacking), sum(lacking), order.first


def search_start_orders(
    recording: OpenRecording, what_if: WhatIf | None = None, trees: ReplicaComparison | None = None
) -> RestartResult:
    """Search all start orders within the default bounds and the enclosing limits. See `prepare_restart`."""
    problem = prepare_restart(recording, what_if or WhatIf(), trees=trees)
    if not problem.can_search:
        return problem.result
    scope = RestartScope(**problem.bounds)
    return problem.summarize(scope, check(model, scope, Options(all_violations=True, cache=False)))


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
    # A wiped server's transactions are at stake too, but they cannot conflict with the others'.
    copies = list({*found.values(), *disks.values()})
    ranges = Ranges(copies)
    files = {disk: ranges.build_files(disk) for disk in copies}
    histories = {disk: frozenset(files[disk].restore().log) for disk in copies}
    range_by_txn = {}
    for span in ranges.spans:
        if holders := [disk for disk in copies if span.txn in histories[disk]]:
            servers = tuple(sorted({disk.server for disk in holders}))
            is_at_stake = _may_be_committed(holders, found, members)
            range_by_txn[span.txn] = ZxidRange(
                Hex(span.first), Hex(span.last), span.length, servers, is_at_stake
            )
    summaries = tuple(
        _summarize_disk(
            disk, sids, (each for txn, each in range_by_txn.items() if txn not in histories[disk])
        )
        for disk in disks.values()
    )
    result = RestartResult(summaries, notes=recording.notes, is_release_assumed=members.is_release_assumed)
    bounds = {"release": members.release}
    doubts = list(check_recording(recording, starting))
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
    result = replace(
        result,
        limitations=tuple(list_limitations(recording, found, disks, what_if.down)),
        uncompared=tuple(each.server for each in trees.skipped if each.reason is not SkipReason.EMPTY),
    )
    stopped = [StoppedServer(d.server, d.accepted_epoch, d.current_epoch, files[d]) for d in disks.values()]
    observers = tuple(sid for sid in disks if sid not in members.voters)
    scope = {
        "servers": len(members.voters),
        "observers": len(observers),
        "observer_numbers": observers,
        "quorum_system": members.quorums,
        "window": _choose_window(starting),
        "stopped": tuple(server for server in stopped if server.sid in sids),
        "down": tuple(server for server in stopped if server.sid not in sids),
        "known": tuple(range_by_txn),
        "maybe_committed": frozenset(txn for txn, each in range_by_txn.items() if each.may_be_committed),
        "first": frozenset(first),
    }
    return RestartProblem(result, bounds | scope, range_by_txn)


def _may_be_committed(holders: Sequence[Disk], found: Mapping[int, Disk], members: RecordedEnsemble) -> bool:
    """Return whether a client may have been told that the transactions on these disks were written.

    An intact disk without them shows that its server did not acknowledge them, unless its epoch is older than a
    holder's: it may then be a backup. All other disks show nothing.
    """
    sids = {disk.server for disk in holders}
    epoch = max(disk.current_epoch for disk in holders)
    others = [found[sid] for sid in members.voters if sid not in sids]
    intact = [disk for disk in others if disk.kind is DiskKind.INTACT]
    # A later epoch was established without them if it has a transaction, or if a quorum has joined it.
    if any(get_epoch(disk.last_zxid) > epoch for disk in intact) or members.is_quorum(
        frozenset(disk.server for disk in intact if disk.current_epoch > epoch)
    ):
        return False
    witnesses = {disk.server for disk in intact if disk.current_epoch >= epoch}
    # An observer receives only committed transactions.
    return not sids.issubset(members.voters) or members.is_quorum(frozenset(members.voters) - witnesses)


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


def _list_first_quorums(scope: RestartScope) -> Iterator[frozenset[int]]:
    """Yield the smallest sets of servers that can start first."""
    voters = [server.sid for server in scope.stopped if server.sid in scope.voters or scope.first]
    for size in range(1, len(voters) + 1):
        for sids in map(frozenset, combinations(voters, size)):
            if scope.can_be_first(sids) and not any(scope.can_be_first(sids - {sid}) for sid in sids):
                yield sids


def _join_ranges(ranges: Mapping[Txn, ZxidRange], selected: set[Txn]) -> Iterator[ZxidRange]:
    """Yield the selected ranges, and join neighbors that have the same holders."""
    pending: ZxidRange | None = None
    for txn, each in ranges.items():
        if pending and (txn not in selected or each.holders != pending.holders):
            yield pending
            pending = None
        if txn in selected:
            pending = (
                replace(each, first=pending.first, count=pending.count + each.count) if pending else each
            )
    if pending:
        yield pending
