"""Names the bug by which a server kept a write that TRUNC should have removed.

The place of the write tells three bugs apart:

============================  =========================================================================
ZOOKEEPER-1549                a snapshot that is named after the write
``snapshot-during-shutdown``  a snapshot with a lower name, which was being written when the epoch ended
``trunc-after-snap``          the transaction log, which lacks the zxid of the TRUNC
============================  =========================================================================

The server's log shows the place when the server reloads its database after the TRUNC. Its disk shows it until the next
snapshot. None of these bugs explains a TRUNC of a committed write.

The log must be an INFO log of release 3.6 or later. ZOOKEEPER-1549 needs it. ``trunc-after-snap`` needs it, or the
server's disk and another's. ``snapshot-during-shutdown`` needs both disks, and is only suspected from the log; with it,
the status is diverged, but ``UncommittedDiscarded`` stays undecided. No bug is named if a commit of the same epoch was
lost, and only ``trunc-after-snap`` if such a loss is suspected.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.event import Alarm, Loaded, Looking, Missing, Started, SyncReceived, UptodateReceived
from zabcheck.traces.results.finding import Fate
from zabcheck.traces.results.status import Problem, ProblemKind
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.durability import COMMIT_DURABILITY
from zabcheck.traces.rules.logs.epochs import DISCARDED_STAYS_DISCARDED

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.history.data_directory import DataDirectory
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.replicas import ReplicaComparison
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.known_bugs import KnownBugs

IN_LATER_SNAPSHOT = "ZOOKEEPER-1549"
IN_EARLIER_SNAPSHOT = "snapshot-during-shutdown"
IN_LOG = "trunc-after-snap"


class _Reload(NamedTuple):
    """A load after a TRUNC that found the later transaction ``zxid``."""

    zxid: int
    bug: str
    trunc: SyncReceived
    event: Base


class KeptWriteRule(Rule):
    """Collects the loads after a TRUNC, and attributes findings and diverged trees with them and with the disks."""

    def __init__(self, context: ValidationContext, disk_rule: DiskConsistencyRule, bugs: KnownBugs) -> None:
        super().__init__(context)
        self._disk_rule, self._bugs = disk_rule, bugs
        self._reloads: dict[tuple[int | None, int], _Reload] = {}  # the first, by server and zxid
        # By server, the latest one, until a SNAP or an empty disk replaces the tree.
        self._unrepaired: dict[int, _Reload] = {}

    def get_handlers(self) -> EventHandlers:
        return {Alarm: self._on_alarm, Loaded: self._on_loaded, UptodateReceived: self._on_uptodate}

    def _on_alarm(self, event: Alarm) -> None:
        if event.what == "replay failed" and event.zxid is not None:
            self._add_reload(event, event.zxid, IN_EARLIER_SNAPSHOT)

    def _on_loaded(self, event: Loaded) -> None:
        if event.zxid == 0:
            self._unrepaired.pop(event.server or 0, None)
        elif event.snapshot is not None and get_counter(event.zxid):
            self._add_reload(event, event.zxid, IN_LOG if event.snapshot < event.zxid else IN_LATER_SNAPSHOT)

    def _add_reload(self, event: Base, zxid: int, bug: str) -> None:
        history = self.context.histories.get(event.server)
        sync = history.find(SyncReceived, unless=(Started, Looking, Missing))
        if sync and sync.mode == "trunc" and sync.zxid < zxid:
            reload = self._reloads.setdefault((event.server, zxid), _Reload(zxid, bug, sync, event))
            self._unrepaired[history.server] = reload

    def _on_uptodate(self, event: UptodateReceived) -> None:
        history = self.context.histories.get(event.server)
        if (sync := history.find(SyncReceived)) and sync.mode == "snap":
            self._unrepaired.pop(history.server, None)

    def list_problems(self) -> Iterator[Problem]:
        """Yield the suspicions that are no findings: a fuzzy snapshot need not have all writes up to its end."""
        for sid, (zxid, bug, trunc, event) in sorted(self._unrepaired.items()):
            if bug == IN_EARLIER_SNAPSHOT:
                detail = f"after TRUNC {trunc.zxid}, it loaded a snapshot that ends at {zxid}"
                yield Problem(ProblemKind.SNAPSHOT_BEYOND_TRUNC, (sid,), detail, event.at)

    def attribute(self, findings: Sequence[Finding]) -> list[Finding]:
        """Return the findings, with a bug for each one on a kept write whose place is known."""
        return [
            replace(each, known_bug=self._find_bug(each.server, each.zxid, findings))
            if each.property == DISCARDED_STAYS_DISCARDED and each.server is not None and each.zxid
            else each
            for each in findings
        ]

    def attribute_divergence(
        self, replicas: ReplicaComparison, findings: Sequence[Finding]
    ) -> ReplicaComparison:
        """Return the comparison, with a bug if a tree that the majority lacks has a kept write."""
        for replica in replicas.replicas:
            if replicas.difference_count and (sid := replica.server) not in replicas.agreeing_servers:
                reload = self._unrepaired.get(sid)
                zxid = reload.zxid if reload else replica.discarded_zxid
                if zxid and (bug := self._find_bug(sid, zxid, findings)):
                    return replace(replicas, known_bug=self._bugs.choose(bug, sid))
        return replicas

    def _find_bug(self, server: int, zxid: int, findings: Sequence[Finding]) -> str | None:
        reload, disk = self._reloads.get((server, zxid)), self._disk_rule.get_final_histories().get(server)
        if reload and reload.bug == IN_LOG and reload.trunc.zxid == 0:
            return None  # every log lacks that zxid, even without a SNAP, and a promoted observer sends it by mistake
        bug = reload.bug if reload else _find_bug_on_disk(disk.directory, zxid) if disk else None
        # A snapshot may rightly have a committed write, so even a suspected loss leaves its bugs in doubt.
        is_ruled_out = any(
            each.property == COMMIT_DURABILITY
            and get_epoch(each.zxid or 0) == get_epoch(zxid)
            and (each.fate is Fate.LOST or (each.doubt_reason and bug != IN_LOG))
            for each in findings
        )
        return None if is_ruled_out else bug


def _find_bug_on_disk(directory: DataDirectory, zxid: int) -> str | None:
    """Return the bug that puts a discarded write where the disk has it, unless later files may hide its origin."""
    snapshot = directory.newest_valid_snapshot
    if snapshot is None or (name := snapshot.event.zxid) > zxid:
        return None
    runs = [run for log in directory.logs for run in log.runs if run[0] <= zxid]
    if [zxid, zxid] in runs:
        # TRUNC keeps only the first record above its zxid, and the snapshot of the SNAP is all that precedes that.
        follows_snap = name < zxid and all(last < name for first, last in runs if first < zxid)
        return IN_LOG if follows_snap else None
    # The log must show that the TRUNC has worked there.
    end = max((last for _, last in runs), default=zxid)
    if end >= zxid or not (name == zxid or name <= end):
        return None
    return IN_LATER_SNAPSHOT if name == zxid else IN_EARLIER_SNAPSHOT
