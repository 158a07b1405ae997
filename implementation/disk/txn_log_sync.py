"""Selects the on-disk log records with which a leader synchronizes a lagging learner.

The model chooses between DIFF and TRUNC from at most three records. The rest are streamed from disk while they are
sent, as with ``ZKDatabase.getProposalsFromTxnLog`` and ``TxnLogProposalIterator``.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.disk.entries import decode_entry
from zabcheck.implementation.errors import ServerError
from zabcheck.model.transaction import Txn

if TYPE_CHECKING:
    from zabcheck.implementation.disk.log_files import TransactionLog


@dataclass(frozen=True)
class LogRange:
    """A lazy range of log records with ``after < zxid <= until``.

    It is used as the value of one placeholder transaction, which the outbox expands into the records.
    """

    log: TransactionLog
    after: int
    until: int

    def __iter__(self) -> Iterator[tuple[int, bytes]]:
        """Yield (zxid, payload) for each record; raise `ServerError` if the log was purged or truncated meanwhile."""
        last_zxid = 0
        for record_zxid, payload in self.log.iter_records(self.after):
            if record_zxid == self.after:
                last_zxid = record_zxid
            elif last_zxid and record_zxid > last_zxid:  # ZooKeeper can log a transaction twice
                last_zxid = record_zxid
                yield record_zxid, payload
            if last_zxid == self.until:
                return
        raise ServerError(
            f"the log in {self.log.log_dir} lost transactions while they were being sent to a learner"
        )


def find_sync_records(log: TransactionLog, peer_zxid: int, until_zxid: int) -> tuple[Txn, ...]:
    """Return up to three transactions that summarize the log for a learner whose last zxid is ``peer_zxid``.

    They are the last record at or before ``peer_zxid``, the first record after it, and a `LogRange` placeholder for
    the remaining records up to ``until_zxid``. The scan starts in the last file that begins before ``peer_zxid``.
    """
    boundary_records: list[bytes] = [b"", b""]
    last_zxid = 0
    for record_zxid, payload in log.iter_records(peer_zxid - 1):
        if record_zxid > until_zxid:
            break
        if record_zxid <= peer_zxid:
            boundary_records[0] = payload
        else:
            boundary_records[1] = boundary_records[1] or payload
            last_zxid = record_zxid
        if record_zxid == until_zxid:
            break
    txns = [decode_entry(payload) for payload in boundary_records if payload]
    if last_zxid and last_zxid != (first_zxid := pack_zxid(txns[-1].zxid)):
        txns.append(Txn(unpack_zxid(last_zxid), LogRange(log, first_zxid, last_zxid)))
    return tuple(txns)
