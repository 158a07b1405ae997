"""The records of the log that a learner lacks: three of them decide, the rest is read while it is sent.

``ZKDatabase.getProposalsFromTxnLog`` and ``TxnLogProposalIterator`` are the same in ZooKeeper.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.disk.entries import decode_entry
from zabcheck.implementation.errors import ServerError
from zabcheck.model.transaction import Txn

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.implementation.disk.log_files import TransactionLog


@dataclass(frozen=True)
class LogRange:
    """The value of a transaction that stands for many: all records of the log behind ``after``, up to ``until``."""

    log: TransactionLog
    after: int
    until: int

    def __iter__(self) -> Iterator[tuple[int, bytes]]:
        """Zxid and bytes of each record, once; a `ServerError` if the files were removed or cut meanwhile."""
        last = 0
        for at, payload in self.log.iter_records(self.after):
            if at == self.after:
                last = at
            elif last and at > last:  # ZooKeeper may have logged it twice
                last = at
                yield at, payload
            if last == self.until:
                return
        raise ServerError(f"the log in {self.log.log_dir} has lost what a learner is sent from it")


def find_sync_records(log: TransactionLog, peer: int, until: int) -> tuple[Txn, ...]:
    """The records that decide how a learner is synchronized whose last zxid is ``peer``.

    They are the last one up to ``peer``, the first one behind it, and a `Stretch` of all others up to ``until``. The
    search begins in the last file that begins before ``peer``, where the record before it is too.
    """
    found: list[bytes] = [b"", b""]
    last = 0
    for at, payload in log.iter_records(peer - 1):
        if at > until:
            break
        if at <= peer:
            found[0] = payload
        else:
            found[1] = found[1] or payload
            last = at
        if at == until:
            break
    txns = [decode_entry(payload) for payload in found if payload]
    if last and last != (first := pack_zxid(txns[-1].zxid)):
        txns.append(Txn(unpack_zxid(last), LogRange(log, first, last)))
    return tuple(txns)
