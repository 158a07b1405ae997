"""Converts the disks of a stopped ensemble to the files and the scope of the model ``restart``."""

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.presets.restart import RecordedFiles, RestartScope, StoppedServer
from zabcheck.model.zookeeper.state.storage import Files
from zabcheck.traces.event import Hex
from zabcheck.traces.restart.commits import may_be_committed
from zabcheck.traces.restart.ranges import Ranges, Span
from zabcheck.traces.results.restart import (
    DiskKind,
    ServerDisk,
    ZxidRange,
)

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import StoppedEnsemble


class Abstraction:
    """The disks as files of the model, and the range that each of its transactions stands for."""

    def __init__(self, ensemble: StoppedEnsemble, disks: Mapping[int, Disk], others: Sequence[Disk]) -> None:
        recording, found = ensemble.recording, ensemble.found
        self._members, self._found, self._disks = recording.members, found, disks
        self._ensemble = ensemble
        # The transactions on a disk that is wiped or restored are at stake too.
        copies = list(dict.fromkeys((*found.values(), *ensemble.disks.values(), *disks.values(), *others)))
        self._ranges = Ranges(copies)
        kind = Files if self._members.release == FIXED else RecordedFiles
        self._files = {disk: self._ranges.build_files(disk, kind) for disk in copies}
        self.histories = {disk: files.restore().log.txns for disk, files in self._files.items()}
        originals = [disk for disk in copies if disk.kind is not DiskKind.COPIED]
        self.range_by_txn = {
            span.txn: self._describe_range(span, holders)
            for span in self._ranges.spans
            if (holders := [disk for disk in originals if span.txn in self.histories[disk]])
        }

    def _describe_range(self, span: Span, holders: Sequence[Disk]) -> ZxidRange:
        oldest = self.histories[holders[0]][0]
        is_unrelated = all(
            oldest not in txns
            for disk, txns in self.histories.items()
            if disk not in holders and disk.kind is not DiskKind.COPIED
        )
        return ZxidRange(
            Hex(span.first),
            Hex(span.last),
            span.length,
            holders=tuple(sorted({disk.server for disk in holders})),
            may_be_committed=any(
                may_be_committed(
                    span,
                    holders,
                    self._found,
                    quorums,
                    is_unrelated=is_unrelated,
                    upgrades_sessions=self._members.upgrades_sessions,
                )
                or self._ensemble.has_other_proof(span.first, holders, quorums)
                for quorums in self._ensemble.former_quorums
            ),
            is_count_exact=span.is_exact,
        )

    def summarize(self, disk: Disk, *, stays_down: bool) -> ServerDisk:
        last = disk.covered_or_logged_zxid
        return ServerDisk(
            disk.server,
            disk.kind,
            stays_down,
            disk.accepted_epoch,
            disk.current_epoch,
            last_zxid=Hex(last) if last else None,
            lacks=sum(
                each.count for txn, each in self.range_by_txn.items() if txn not in self.histories[disk]
            ),
            reason=disk.reason,
            repair=disk.repair,
            faults=disk.recovery.faults,
            faulty_releases=disk.recovery.faulty_releases,
            failure=disk.recovery.failure,
            lacks_logs=disk.lacks_logs or self._found[disk.server].lacks_logs,
        )

    def build_bounds(self, starting: Sequence[Disk]) -> dict[str, Any]:
        """Return the fields of the `RestartScope` in which the servers of ``starting`` start."""
        members, disks = self._members, self._disks.values()
        servers = {
            disk: StoppedServer(disk.server, disk.accepted_epoch, disk.current_epoch, self._files[disk])
            for disk in disks
        }
        observers = tuple(disk.server for disk in disks if disk.server not in members.voters)
        return {
            "release": members.release,
            "servers": len(members.voters),
            "observers": len(observers),
            "observer_numbers": observers,
            "quorum_system": members.quorums,
            "window": _choose_window(starting) if members.switches.sends_log else RestartScope.window,
            "stopped": tuple(servers[disk] for disk in starting),
            "down": tuple(servers[disk] for disk in disks if disk not in starting),
            "known": tuple(self.range_by_txn),
            "maybe_committed": frozenset(
                txn for txn, each in self.range_by_txn.items() if each.may_be_committed
            ),
        }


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
