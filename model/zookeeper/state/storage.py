"""The snapshot and the txn log as separate files (``--storage fine``), and the tree restored from them.

Snapshots do not change the log. After a SNAP sync the log therefore has a gap, possibly preceded by proposals that
no other server has. The newest snapshot is the one with the highest zxid in its name, and truncating the log alone
does not affect it.

A new leader saves a snapshot before it has followers. The guarantees are judged by what a server would load at startup.
Startup replays only the log records after the snapshot, so a discarded transaction in an earlier record counts as gone
unless the snapshot has it.
"""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker import optional
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.state.log import EMPTY_LOG, Log, Stored, find_highest_zxid

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn, Zxid


@dataclass(frozen=True)
class Files:
    """A data directory: the txn log's records (``FileTxnLog``) and the newest snapshot (``FileSnap``)."""

    records: Log = EMPTY_LOG
    snapshot: Log = EMPTY_LOG
    snapshot_zxid: Zxid = ZERO_ZXID
    older: tuple[tuple[Log, Zxid], ...] | None = optional()  # oldest first; see `Scope.overwrites_snapshots`

    def append(self, txn: Txn) -> Files:
        """Return a copy with ``txn`` appended to the log."""
        return replace(self, records=self.records.append(txn))

    def truncate(self, zxid: Zxid, *, snapshots: bool) -> Files:
        """Return a copy without log records above ``zxid`` and, if ``snapshots``, without a later snapshot.

        A snapshot can only be deleted as a whole, so transactions that are not in the log are lost with it.
        """
        records = self.records.truncate(zxid)
        if snapshots and self.snapshot_zxid > zxid:
            return Files(records, older=self.older and ())
        return replace(self, records=records)

    def take_snapshot(self, tree: Stored) -> Files:
        """Return a copy with a snapshot of ``tree``, unless the existing snapshot has a higher zxid."""
        return self if tree.zxid < self.snapshot_zxid else self.replace_snapshot(tree)

    def replace_snapshot(self, tree: Stored) -> Files:
        """Return a copy whose newest snapshot is that of ``tree``."""
        saved = (*(self.older or ()), (self.snapshot, self.snapshot_zxid))
        older = None if self.older is None else tuple(each for each in saved if each[1] < tree.zxid)
        return replace(self, snapshot=tree.log, snapshot_zxid=tree.zxid, older=older)

    def drop_snapshot(self) -> Files:
        """Return a copy without the newest snapshot, as a server sees it if that file is damaged."""
        *older, (snapshot, zxid) = self.older or [(EMPTY_LOG, ZERO_ZXID)]
        return replace(self, snapshot=snapshot, snapshot_zxid=zxid, older=tuple(older))

    def restore(self) -> Stored:
        """Load the snapshot and replay all later records, committed or not (``FileTxnSnapLog.restore``).

        A snapshot can contain transactions above its name. One that is also replayed takes effect only once.
        """
        newer = self.records.after(self.snapshot_zxid)
        saved = self.snapshot.after(self.snapshot_zxid)
        log = self.snapshot.extend(tuple(txn for txn in newer if txn not in saved))
        return Stored(log, find_highest_zxid(newer, self.snapshot_zxid), log.length - len(newer), self)

    def __str__(self) -> str:
        return f"log {self.records}, snapshot {self.snapshot} at {self.snapshot_zxid}"
