"""Rebuilds the servers' data trees at a common zxid and compares them.

The common zxid is that of the best vote. A server that lags, or was copied earlier, is advanced with
the others' logs, and its uncommitted tail is skipped, as in synchronization with DIFF and TRUNC. Going back instead is
impossible: a snapshot cannot be undone, and a fuzzy one may reflect transactions that the copy of its server's log
does not have yet. Applying uncommitted transactions is harmless, since all trees get the same ones.
Servers that have different records with one zxid have no common zxid, and their trees are compared as they are. A
replay applies each zxid once, so a server that would load two such records from its own log is not compared.

A tree starts from the snapshot that ZooKeeper loads. If that is ahead of all logs, as in a copy of a running server, an
older one takes its place, and the others' records fill a gap in the log. Such a tree never counts as agreeing.

This check reads the files itself rather than events, which do not carry znodes.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import chain
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.formats.disk import epoch_files
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.equal_records import group_by_history, replays_reused_zxid
from zabcheck.traces.disks.own_tree import TreeInput, build_trees
from zabcheck.traces.disks.repeated_records import may_replay_differently
from zabcheck.traces.disks.replay_plan import (
    History,
    find_links,
    find_segments,
    list_confirmed_ends,
    may_follow_lost_log,
    plan_replay,
    select_epoch_links,
)
from zabcheck.traces.disks.replica_rebuild import (
    LoadedSnapshot,
    load_snapshot,
    start_rebuild,
    starts_at_empty_tree,
)
from zabcheck.traces.disks.shared_replay import replay_all
from zabcheck.traces.disks.tree_diff import diff_trees
from zabcheck.traces.disks.wrong_replicas import (
    find_incomplete_servers,
    list_refuted_links,
    may_have_unlogged_deletes,
)
from zabcheck.traces.event import Hex
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.disks.log_index import clip_runs, index_logs, read_segments
from zabcheck.traces.readers.disks.replica_tree import AclTable, ReplicaTree, decode_known_txn
from zabcheck.traces.readers.supervision import report_progress
from zabcheck.traces.results.replicas import Replica, ReplicaComparison, SkippedReplica, SkipReason
from zabcheck.traces.threads import choose_thread_count, map_in_threads

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.replay_plan import Link, ReplayPlan
    from zabcheck.traces.disks.replica_rebuild import RebuiltTree
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.readers.disks.log_index import LogRun
    from zabcheck.traces.readers.disks.node_blocks import KnownBlocks
    from zabcheck.traces.results.replicas import DigestMismatch


def check_replicas(recording: OpenRecording) -> ReplicaComparison | None:
    """Return `compare_replicas` for the final disks of a recording, redacted if the recording is."""
    if not (disks := recording.list_final_disks()):
        return None
    comparison, redact = compare_replicas(disks), recording.redact_znode_path
    return replace(
        comparison,
        release=recording.members.release,
        differences=tuple(replace(item, path=redact(item.path)) for item in comparison.differences),
    )


def compare_replicas(disks: Mapping[int, Sequence[Source]]) -> ReplicaComparison:
    """Compare the data directories of the servers, given as their files by server id.

    At a limit, the comparison is unfinished.
    """
    try:
        return _compare_histories(disks)
    except StopSearch as stop:
        return ReplicaComparison(unfinished=stop.reason)


def _compare_histories(disks: Mapping[int, Sequence[Source]]) -> ReplicaComparison:
    """Compare the trees. If the servers have different histories, advance each only with the logs of its own."""
    acl_table = AclTable()
    comparator = _Comparator(disks, acl_table)
    result = comparator.compare()
    # A second history shows as a divergence, so a sound ensemble does not pay for the search.
    if not result.is_diverged or len(histories := group_by_history(comparator.runs_by_server)) < 2:
        result = result.withhold_agreement(comparator.substituted, SkipReason.INCOMPLETE_LOG)
        return result.withhold_agreement(comparator.unordered, SkipReason.OUT_OF_ORDER)
    parts: list[ReplicaComparison] = []
    trees: dict[int, Mapping[str, bytes]] = {}
    for servers in histories:
        comparator = _Comparator({server: disks[server] for server in servers}, acl_table)
        parts.append(comparator.compare())
        trees |= {each.server: comparator.trees[each.server] for each in parts[-1].replicas}
    diff = diff_trees(
        dict(sorted(trees.items())), _make_reporter(report_progress, "comparing the trees", "znodes")
    )
    by_server = attrgetter("server")
    return ReplicaComparison(
        max((part.zxid for part in parts if part.zxid is not None), default=None),
        tuple(sorted((each for part in parts for each in part.replicas), key=by_server)),
        tuple(sorted((each for part in parts for each in part.skipped), key=by_server)),
        diff.difference_count,
        diff.differences,
        diff.odd_servers,
        tuple(sorted((each for part in parts for each in part.digest_mismatches), key=by_server)),
        has_two_histories=True,
    )


@dataclass
class _Disk:
    """A server's files, and the indexes of its logs."""

    snapshots: list[tuple[int, Source]]
    logs: list[Source]
    current_epoch: int  # 0 if it is unknown
    runs: list[LogRun] = field(default_factory=list)
    links: list[Link] = field(default_factory=list)
    may_have_unlogged_deletes: bool = False

    def has_left_epoch(self, zxid: int) -> bool:
        """Return whether the server has joined an epoch after that of ``zxid``."""
        return max([self.current_epoch, *(get_epoch(run.last) for run in self.runs)]) > get_epoch(zxid)


class _Vote(NamedTuple):
    """The end of a server's history, ordered as in an election."""

    epoch: int
    zxid: int


class _Comparator:
    """The state of one comparison."""

    def __init__(self, disks: Mapping[int, Sequence[Source]], acl_table: AclTable) -> None:
        self._thread_count = choose_thread_count(chain(*disks.values()))
        self._disks = {
            server: _Disk(
                sort_by_zxid(files, "snapshot"),
                [log for _, log in sort_by_zxid(files, "log")],
                _read_current_epoch(files),
            )
            for server, files in sorted(disks.items())
        }
        self._acl_table = acl_table
        # The servers that are neither rebuilt nor skipped yet.
        self._pending: dict[int, LoadedSnapshot] = {}
        self._votes: dict[int, _Vote] = {}
        self._epoch_links: dict[int, Link] = {}
        self._skipped: dict[int, SkipReason] = {}
        self.substituted: set[int] = set()
        self.unordered: set[int] = set()
        self._mismatches: list[DigestMismatch] = []
        self.trees: dict[int, Mapping[str, bytes]] = {}  # the rebuilt ones, by server

    @property
    def runs_by_server(self) -> dict[int, list[LogRun]]:
        return {server: disk.runs for server, disk in self._disks.items()}

    def compare(self) -> ReplicaComparison:
        self._load()
        groups = []
        while self._pending:
            targets = sorted({self._votes[server] for server in self._pending}, reverse=True)
            target, plans = max(((vote, self._plan(vote)) for vote in targets), key=lambda item: len(item[1]))
            if not plans:
                self._skipped |= dict.fromkeys(self._pending, SkipReason.INCOMPLETE_LOG)
                break
            if trees := self._rebuild(plans):
                groups.append(self._compare_group(target.zxid, trees))
        # Groups are in order of size, and `max` returns the first of equals.
        result = max(groups, key=lambda group: group.difference_count > 0, default=ReplicaComparison())
        for group in groups:
            if group is not result:
                self._skipped |= {replica.server: SkipReason.NO_COMMON_ZXID for replica in group.replicas}
        return replace(
            result,
            skipped=tuple(SkippedReplica(*entry) for entry in sorted(self._skipped.items())),
            digest_mismatches=tuple(sorted(self._mismatches, key=lambda mismatch: mismatch.server)),
        )

    def _load(self) -> None:
        """Index the logs and load each server's snapshot."""
        servers = list(self._disks)
        from_empty = {
            server
            for server, disk in self._disks.items()
            if disk.logs and starts_at_empty_tree(disk.logs[0], self._acl_table)
        }
        if from_empty or any(disk.snapshots for disk in self._disks.values()):
            map_in_threads(self._index_logs, servers, report_progress, self._thread_count)
        known: KnownBlocks = {}
        for server in servers:
            self._load_newest_snapshot(server, known)
        has_epochs = all(disk.current_epoch for disk in self._disks.values() if disk.logs)
        for server, disk in self._disks.items():
            snapshot = self._pending.pop(server, None)
            if snapshot is None and server in from_empty:
                snapshot = LoadedSnapshot(ReplicaTree(self._acl_table))
                # The lost snapshots may have explained gaps in the log.
                disk.links = [link._replace(is_certain=False) for link in find_links(disk.runs, [0], {})]
            else:
                aliases = {snapshot.file_zxid: snapshot.start} if snapshot else {}
                disk.links = list(find_links(disk.runs, [zxid for zxid, _ in disk.snapshots], aliases))
            if snapshot:
                self._drop_refuted_links(server, snapshot)
                disk.may_have_unlogged_deletes = may_have_unlogged_deletes(
                    snapshot.file_zxid, disk.runs, has_digest=snapshot.digest_zxid is not None
                )
            if snapshot is None:
                self._skipped.setdefault(
                    server, SkipReason.NO_SNAPSHOT if disk.snapshots or disk.logs else SkipReason.EMPTY
                )
            elif replays_reused_zxid(disk.runs, snapshot.start):
                self._skipped[server] = SkipReason.REUSED_ZXID
            elif last_zxid := max([snapshot.start, *(run.last for run in disk.runs)]):
                epoch = max(get_epoch(last_zxid), disk.current_epoch * has_epochs)
                self._pending[server], self._votes[server] = snapshot, _Vote(epoch, last_zxid)
                self._skipped.pop(server, None)
                if may_replay_differently(disk.runs, snapshot.start):
                    self.unordered.add(server)
            else:
                self._skipped.setdefault(server, SkipReason.EMPTY)
        runs = [run for disk in self._disks.values() for run in disk.runs]
        explained = (link for disk in self._disks.values() if disk.snapshots for link in disk.links)
        self._epoch_links = select_epoch_links(self._list_links(), runs) | select_epoch_links(explained, runs)

    def _drop_refuted_links(self, server: int, snapshot: LoadedSnapshot) -> None:
        """Drop the refuted links that would make a replay skip records. The others are not worth reading the tree."""
        disk, runs = self._disks[server], self._list_runs(server)
        uncertain = (link for link in disk.links if not link.is_certain and link.after <= snapshot.start)
        skipping = (link for link in uncertain if clip_runs(runs, link.before + 1, link.after - 1))
        refuted = list_refuted_links(skipping, snapshot.start, lambda: snapshot.tree.packed)
        disk.links = [link for link in disk.links if link not in refuted]

    def _index_logs(self, server: int, on_progress: Callable[[str], None]) -> None:
        disk = self._disks[server]
        disk.runs = index_logs(disk.logs, _make_reporter(on_progress, f"indexing server {server}", "records"))

    def _load_newest_snapshot(self, server: int, known: KnownBlocks) -> None:
        """Add to `_pending` the newest valid snapshot that is not ahead of all logs in the server's present epoch."""
        disk = self._disks[server]
        report = _make_reporter(report_progress, f"loading the snapshot of server {server}", "znodes")
        for zxid, source in reversed(disk.snapshots):
            try:
                snapshot = load_snapshot(zxid, source, ReplicaTree(self._acl_table), known, report)
            except UnreadableError:
                continue
            if (
                snapshot.start == snapshot.end
                or disk.has_left_epoch(snapshot.end)
                or find_segments(snapshot.end, snapshot.end, self._list_runs(server))
            ):
                self._pending[server] = snapshot
                return
            self._skipped[server] = SkipReason.INCOMPLETE_LOG
            self.substituted.add(server)
            del snapshot  # frees the tree before the next one is loaded

    def _list_links(self) -> list[Link]:
        return [link for disk in self._disks.values() for link in disk.links]

    def _list_runs(self, server: int) -> list[LogRun]:
        """Return the runs of all servers, starting with those of ``server``."""
        others = (run for other, disk in self._disks.items() if other != server for run in disk.runs)
        return [*self._disks[server].runs, *others]

    def _plan(self, target: _Vote) -> dict[int, ReplayPlan]:
        """Return the plans of the pending servers that can be advanced to ``target``."""
        plans, epoch_ends = {}, History(target.zxid, self._epoch_links).last_by_epoch
        for server, snapshot in self._pending.items():
            # Deletions leave no zxid in a fuzzy snapshot, so a replay must reach the end of the server's log, unless a
            # later epoch omits that end.
            if self._votes[server] <= target:
                disk, end = self._disks[server], snapshot.end
                if disk.has_left_epoch(end):
                    # A snapshot that was being written when its epoch ended keeps proposals that TRUNC then removed.
                    end = max(snapshot.start, min(end, epoch_ends.get(get_epoch(end), 0)))
                plan = plan_replay(
                    (snapshot.start, end), target.zxid, disk.links, self._epoch_links, self._list_runs(server)
                )
                # A tree that is built only from the others' logs says nothing about the server.
                if plan and (snapshot.start or plan.reads_any(disk.logs)):
                    plans[server] = plan
        return plans

    def _rebuild(self, plans: Mapping[int, ReplayPlan]) -> list[RebuiltTree]:
        """Replay the plans, and return the trees of the servers for which no transaction was missing."""
        self.substituted.update(sid for sid, plan in plans.items() if plan.fills_gap(self._disks[sid].logs))
        started: dict[int, RebuiltTree] = {}
        for server in plans:
            snapshot = self._pending.pop(server)
            with suppress(UnreadableError):
                started[server] = start_rebuild(server, snapshot, self._read_digest(server, snapshot.start))
        failed = replay_all((tree, plans[server].segments) for server, tree in started.items())
        trees = {server: tree for server, tree in started.items() if server not in failed}
        self._skipped |= dict.fromkeys(plans.keys() - trees.keys(), SkipReason.INCOMPLETE_LOG)
        verified = {zxid for tree in trees.values() for zxid in tree.verified_epoch_starts}
        for server, tree in trees.items():
            # A mismatch right after a filled gap shows that the server never had the others' records.
            is_overfilled = plans[server].fills_gap(self._disks[server].logs) and any(
                tree.mismatch and tree.mismatch.zxid == link.after for link in self._disks[server].links
            )
            may_lack_log = not plans[server].deviates and self._may_lack_log_file(tree, verified)
            if may_lack_log and not any(
                self._differs_by_lost_znodes(tree, other) for other in trees.values()
            ):
                self._skipped[server] = SkipReason.INCOMPLETE_LOG
            elif is_overfilled:
                self._skipped[server] = SkipReason.OTHER_HISTORY
        return [tree for server, tree in trees.items() if server not in self._skipped]

    def _read_digest(self, server: int, zxid: int) -> int | None:
        """Return the digest of a transaction, if some log has it."""
        segments = find_segments(zxid, zxid, self._list_runs(server))
        return decode_known_txn(next(read_segments(segments))[1]).digest if segments else None

    def _may_lack_log_file(self, tree: RebuiltTree, verified_epoch_starts: set[int]) -> bool:
        """Return whether a missing log file at the end of an epoch would explain the tree's digest mismatch."""
        if tree.mismatch is None or get_counter(tree.mismatch.zxid) != 1:
            return False
        link = self._epoch_links.get(get_epoch(tree.mismatch.zxid))
        if link is None or link.is_certain:
            return False
        own_links = self._disks[tree.server].links
        replayed = max(other.before for other in (link, *own_links) if other.after == link.after)
        return link.after not in verified_epoch_starts or any(
            other.after == link.after and other.before > replayed and get_counter(other.before)
            for other in self._list_links()
        )

    def _differs_by_lost_znodes(self, tree: RebuiltTree, other: RebuiltTree) -> bool:
        """Return whether the znodes that one of two trees lacks explain a mismatch, instead of a missing log file."""
        if (mismatch := tree.mismatch) is None or other.mismatch:
            return False
        excess = mismatch.actual - mismatch.expected
        # A missing file of creates leaves a smaller tree too, but hardly on both disks.
        if excess < 0 and self._epoch_links[get_epoch(mismatch.zxid)] not in self._disks[other.server].links:
            return False
        smaller, larger = sorted((tree.tree.packed, other.tree.packed), key=len)
        return excess == tree.tree.digest - other.tree.digest and all(
            larger.get(path) == node for path, node in smaller.items()
        )

    def _compare_group(self, zxid: int, trees: Sequence[RebuiltTree]) -> ReplicaComparison:
        packed = {tree.server: tree.tree.packed for tree in trees}
        self.trees |= packed
        diff = diff_trees(packed, _make_reporter(report_progress, "comparing the trees", "znodes"))
        history = History(zxid, self._epoch_links)
        # A negative id is that of a server's copy, which is no second witness.
        links = {server: disk.links for server, disk in self._disks.items() if server >= 0}
        verified = {
            start for tree in trees for start in tree.verified_epoch_starts if tree.snapshot_start < start
        }
        ends = {zxid, *list_confirmed_ends(links, verified), *(tree.snapshot_start for tree in trees)}
        incomplete = find_incomplete_servers(packed, diff, history, self._list_runs(trees[0].server), ends)
        is_own = self.substituted.isdisjoint(packed.keys() - incomplete)
        accused_links = [link for server in incomplete for link in self._disks[server].links]
        if any(
            tree.mismatch
            and may_follow_lost_log(tree.mismatch.zxid, self._disks[tree.server].links, accused_links)
            for tree in trees
            if tree.server not in incomplete
        ):
            incomplete = ()  # that log may have deleted the znodes that the accused trees lack
        # A write that the history omits may be the last copy of a lost commit, so the operator decides on its tree.
        right = next(tree for server, tree in packed.items() if server not in incomplete)
        may_have_deleted = any(
            self._disks[server].may_have_unlogged_deletes
            and any(path not in packed[server] for path in right)
            for server in incomplete
        )
        if may_have_deleted or not (is_own and all(self._stays_within(history, tree) for tree in trees)):
            incomplete = ()
        if not diff.difference_count:
            self._mismatches += filter(None, map(self._confirm_inherited_mismatch, trees))
        is_replayed = any(not tree.snapshot_start for tree in trees)
        # A transaction's digest describes its leader's tree, so it accuses nobody if that may be an incomplete one.
        self._mismatches += [
            replace(
                tree.mismatch,
                may_be_leaders=not diff.difference_count
                and self._may_exceed_leader(tree, history, is_replayed=is_replayed),
            )
            for tree in trees
            if tree.mismatch
            and (tree.snapshot_mismatch or not incomplete or tree.server in incomplete)
            and (tree.snapshot_mismatch or tree.server in diff.odd_servers or not tree.follows_root_write)
        ]
        return ReplicaComparison(
            Hex(zxid),
            tuple(self._summarize_tree(tree, history) for tree in trees),
            difference_count=diff.difference_count,
            differences=diff.differences,
            odd_servers=diff.odd_servers,
            incomplete_servers=incomplete,
            has_later_epoch=all(self._disks[server].has_left_epoch(zxid) for server in packed),
        )

    def _stays_within(self, history: History, tree: RebuiltTree) -> bool:
        """Return whether the history has the end of the snapshot, and of each epoch that the server's log continues."""
        ends = (link.before for link in self._disks[tree.server].links if link.before >= tree.snapshot_start)
        return all(zxid in history for zxid in (tree.snapshot_end, *ends))

    def _confirm_inherited_mismatch(self, tree: RebuiltTree) -> DigestMismatch | None:
        """Return a mismatch that later digests hide, if an older snapshot and the logs do give the leader's tree."""
        if (mismatch := tree.inherited_mismatch) is None or tree.mismatch:
            return None
        return replace(mismatch, server=tree.server) if self._fits_older_snapshot(tree, mismatch) else None

    def _may_exceed_leader(self, tree: RebuiltTree, history: History, *, is_replayed: bool) -> bool:
        """Return whether nothing shows that the tree is at fault. A digest is a sum, to which each znode adds.

        If the tree ``is_replayed`` from the empty one on some server, no older snapshot can be better.
        """
        mismatch = tree.mismatch
        if mismatch is None or mismatch.is_in_snapshot or mismatch.actual < mismatch.expected:
            return False
        return self._stays_within(history, tree) and (
            is_replayed or not self._fits_older_snapshot(tree, mismatch)
        )

    def _fits_older_snapshot(self, tree: RebuiltTree, mismatch: DigestMismatch) -> bool:
        for zxid, source in self._disks[tree.server].snapshots:
            plan = plan_replay(
                (zxid, zxid), mismatch.zxid, (), self._epoch_links, self._list_runs(tree.server)
            )
            with suppress(UnreadableError):
                if (
                    plan
                    and zxid < tree.snapshot_start
                    and build_trees(TreeInput(source, plan.segments))[0].tree.digest == mismatch.expected
                ):
                    return True
        return False

    def _summarize_tree(self, rebuilt: RebuiltTree, history: History) -> Replica:
        last_zxid, inherited = self._votes[rebuilt.server].zxid, rebuilt.inherited_mismatch
        return Replica(
            rebuilt.server,
            Hex(last_zxid),
            rebuilt.tree.znode_count,
            rebuilt.verified_digests,
            has_discarded_tail=last_zxid not in history,
            # A digest is a sum of CRC-32 values.
            had_more_than_leader=inherited is not None and inherited.actual - inherited.expected >= 1 << 32,
            had_mismatch=rebuilt.has_failed_txn,
            discarded_zxid=None if rebuilt.snapshot_end in history else Hex(rebuilt.snapshot_end),
            verified_snapshot=Hex(rebuilt.snapshot_start)
            if rebuilt.has_matched_txn and not rebuilt.mismatch
            else None,
        )


def _read_current_epoch(files: Sequence[Source]) -> int:
    with suppress(UnreadableError):  # the rules report damage
        return next(
            (epoch_files.read_long(file) for file in files if file.basename == epoch_files.CURRENT_EPOCH), 0
        )
    return 0


def _make_reporter(on_progress: Callable[[str], None], step: str, unit: str) -> Callable[[int], None]:
    return lambda count: on_progress(f"{step}, {count:,} {unit}")
