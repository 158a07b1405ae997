"""Rebuilds one server's data tree from its snapshot and a replay plan, and verifies ZooKeeper's digests on the way."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from zabcheck.formats.disk.snapshot import open_snapshot
from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import decode_txn
from zabcheck.formats.zxids import find_snapshot_start, get_counter, get_epoch
from zabcheck.traces.event import Hex
from zabcheck.traces.readers.disks.log_index import read_segments
from zabcheck.traces.readers.disks.replica_tree import ReplicaTree
from zabcheck.traces.results.replicas import DigestMismatch

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.readers.disks.log_index import LogSegment
    from zabcheck.traces.readers.disks.node_blocks import KnownBlocks
    from zabcheck.traces.readers.disks.replica_tree import AclTable

# In transactions.
PROGRESS_INTERVAL = 4096
# The number of transactions that a leader may have prepared but not applied (globalOutstandingLimit).
MAX_OUTSTANDING = 1000


@dataclass
class LoadedSnapshot:
    """The tree from which replay starts."""

    tree: ReplicaTree
    # The zxid in the file name.
    file_zxid: int = 0
    # The last transaction before the snapshot began, and the last one that it is known to reflect. They differ if
    # the snapshot is fuzzy.
    start: int = 0
    end: int = 0
    digest_zxid: int | None = None
    digest: int | None = None


def load_snapshot(
    zxid: int,
    source: Source,
    tree: ReplicaTree,
    known: KnownBlocks,
    report: Callable[[int], None],
) -> LoadedSnapshot:
    """Load the snapshot named after ``zxid`` with `ReplicaTree.load`; raise `UnreadableError` if it is invalid."""
    reader = open_snapshot(source)
    highest_zxid = tree.load(reader, known, report)
    digest_zxid, digest, last_zxid, _ = reader.trailer
    start = find_snapshot_start(zxid, digest_zxid)
    if last_zxid is not None and get_counter(last_zxid):
        highest_zxid = max(highest_zxid, last_zxid)
    return LoadedSnapshot(tree, zxid, start, max(start, highest_zxid, digest_zxid or 0), digest_zxid, digest)


def starts_at_empty_tree(log: Source, acl_table: AclTable) -> bool:
    """Return whether a log begins with the ensemble's first transaction, so that it needs no snapshot."""
    try:
        record = next(iter(TxnLogReader(log)), None)
        txn = None if record is None else decode_txn(record[2], log.name)
    except UnreadableError:
        return False
    if txn is None or get_counter(txn.zxid) != 1:
        return False
    if txn.digest is None:
        return get_epoch(txn.zxid) <= 1
    tree = ReplicaTree(acl_table)
    tree.apply(txn)
    return tree.digest == txn.digest


@dataclass
class RebuiltTree:
    """A server's tree after replay, with the result of the digest checks."""

    server: int
    tree: ReplicaTree
    snapshot_start: int = 0
    verified_digests: int = 0
    has_matched_txn: bool = False
    has_failed_txn: bool = False
    # Cleared by a later match: the tree was repaired, or the snapshot was fuzzy for longer than it shows.
    txn_mismatch: DigestMismatch | None = None
    # Cleared by a later match only if replay shows that the snapshot was fuzzy beyond the zxid of its digest.
    snapshot_mismatch: DigestMismatch | None = None
    # Whether `txn_mismatch` began while a write to the root may have been outstanding. ``PrepRequestProcessor`` tracks
    # the root as both "" and "/", so a healthy leader then computes wrong digests until its queue drains.
    follows_root_write: bool = False
    # The zxids with counter 1 at which the digest matched, or differed by the same amount as one record earlier.
    # A digest is a sum over the znodes, so a record that is missing between the two would change that amount.
    verified_epoch_starts: set[int] = field(default_factory=set)
    snapshot_end: int = 0
    # The mismatch of a snapshot that matches its own digest, and so predates the replay. It is never cleared.
    inherited_mismatch: DigestMismatch | None = None
    # The tree's digest minus that of the last record.
    excess: int | None = None
    # The digest in the snapshot, and the zxid at which the tree should have it.
    snapshot_digest: int | None = None
    digest_zxid: int | None = None

    @property
    def mismatch(self) -> DigestMismatch | None:
        """The mismatch to report, if any."""
        mismatch = self.snapshot_mismatch or self.txn_mismatch
        return mismatch and replace(mismatch, server=self.server)

    def check_digests(self, zxid: int, txn_digest: int | None) -> None:
        """Compare the tree at ``zxid`` with the transaction's digest, and with the snapshot's if it has that zxid."""
        earlier, self.excess = self.excess, None if txn_digest is None else self.tree.digest - txn_digest
        if get_counter(zxid) == 1 and self.excess is not None and self.excess in (0, earlier):
            self.verified_epoch_starts.add(zxid)
        if self.excess == 0:
            self.verified_digests += 1
            self.has_matched_txn, self.txn_mismatch = True, None
            if self.tree.has_repeated_change:
                self.snapshot_mismatch = None
        elif txn_digest is not None and self.txn_mismatch is None:
            self.txn_mismatch = self._build_mismatch(zxid, txn_digest, is_in_snapshot=False)
            self.has_failed_txn = self.txn_mismatch is not None
            root_zxid = self.tree.root_write_zxid
            self.follows_root_write = root_zxid > 0 and zxid - root_zxid < MAX_OUTSTANDING
        if zxid == self.digest_zxid and self.snapshot_digest is not None:
            self.tree.has_repeated_change = False
            if self.snapshot_digest == self.tree.digest:
                self.verified_digests += 1
                self.inherited_mismatch = self.txn_mismatch
            else:
                self.snapshot_mismatch = self._build_mismatch(zxid, self.snapshot_digest, is_in_snapshot=True)

    def _build_mismatch(self, zxid: int, expected: int, *, is_in_snapshot: bool) -> DigestMismatch | None:
        # ZooKeeper encodes paths in the JVM's default charset, which the recording does not show.
        if self.tree.non_ascii_path_count:
            return None
        return DigestMismatch(self.server, Hex(zxid), is_in_snapshot, expected, self.tree.digest)


def start_rebuild(server: int, snapshot: LoadedSnapshot, start_digest: int | None = None) -> RebuiltTree:
    """Return the tree before any replay. ``start_digest`` is that of the transaction ``snapshot.start``, if known."""
    rebuilt = RebuiltTree(
        server,
        snapshot.tree,
        snapshot.start,
        snapshot_end=snapshot.end,
        snapshot_digest=snapshot.digest,
        digest_zxid=snapshot.digest_zxid,
    )
    if snapshot.start == snapshot.end:
        rebuilt.check_digests(snapshot.start, start_digest)
    return rebuilt


def replay_segments(
    sharers: Sequence[RebuiltTree], segments: Iterable[LogSegment], report: Callable[[int], None]
) -> None:
    """Apply transactions to the tree that all ``sharers`` have; raise `UnreadableError` if one is unreadable.

    ``report`` is called periodically with the number of transactions applied.
    """
    tree = sharers[0].tree
    for count, (zxid, payload) in enumerate(read_segments(segments)):
        if count % PROGRESS_INTERVAL == 0:
            report(count)
        digest = tree.replay(payload)
        for rebuilt in sharers:
            if zxid >= rebuilt.snapshot_end:
                rebuilt.check_digests(zxid, digest)
    tree.pack()
