"""A server's transaction log.

Transitions read the log through the projections of `History` (length, last zxid, one entry). The checker memoizes
a transition on the values that it read, so narrow reads give more cache hits. The private functions are those
projections and updates; the methods of `History` document them.
"""

from dataclasses import dataclass
from itertools import takewhile
from typing import TYPE_CHECKING, cast

from zabcheck.checker import Cell, require
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid, next_zxid

if TYPE_CHECKING:
    from zabcheck.checker import Id


@dataclass(frozen=True)
class LogEntry:
    """A logged transaction, and the servers known to have acknowledged it (``ackSid``)."""

    txn: Txn
    acks: frozenset[Id]

    def __str__(self) -> str:
        return f"{self.txn} ({', '.join(sorted(map(str, self.acks)))})" if self.acks else str(self.txn)


Log = tuple[LogEntry, ...]


def _length(log: Log) -> int:
    return len(log)


def last_zxid(log: Log) -> Zxid:
    """Return the zxid of the last entry, or `ZERO_ZXID` for an empty log."""
    return log[-1].txn.zxid if log else ZERO_ZXID


def txns(log: Log) -> tuple[Txn, ...]:
    """Return the log's transactions without their acknowledgements."""
    return tuple(entry.txn for entry in log)


def _first_txns(log: Log, count: int) -> tuple[Txn, ...]:
    return txns(log[: max(count, 0)])


def _txns_before(log: Log, epoch: int) -> tuple[Txn, ...]:
    return tuple(entry.txn for entry in log if entry.txn.zxid.epoch < epoch)


def _txn_at(log: Log, index: int) -> Txn | None:
    """Return the transaction at the 1-based ``index``, or ``None``."""
    return log[index - 1].txn if 1 <= index <= len(log) else None


def _index_of(log: Log, zxid: Zxid) -> int:
    """Return the 1-based index of ``zxid``: 0 for `ZERO_ZXID`, -1 if ambiguous, one past the end if absent."""
    if zxid == ZERO_ZXID:
        return 0
    matches = [index for index, entry in enumerate(log, start=1) if entry.txn.zxid == zxid]
    return -1 if len(matches) > 1 else matches[0] if matches else len(log) + 1


def _last_acked(log: Log, server: Id) -> int:
    """Return the last index that ``server`` acknowledged, or -1."""
    return max((index for index, entry in enumerate(log, start=1) if server in entry.acks), default=-1)


def _acks_at(log: Log, index: int) -> frozenset[Id]:
    """Return the servers that acknowledged the entry at the 1-based ``index``."""
    return log[index - 1].acks if 1 <= index <= len(log) else frozenset()


def _came_late(log: Log, index: int, epoch: int) -> bool:
    """Return whether an entry of ``epoch`` up to ``index`` has acks, which means that it came with NEWLEADER."""
    return any(entry.acks for entry in log[:index] if entry.txn.zxid.epoch == epoch)


def _ack_count_with(log: Log, index: int, server: Id) -> int:
    """Count the acknowledgements of entry ``index``, including one from ``server``."""
    return len(log[index - 1].acks | {server})


def _append(log: Log, entry: LogEntry) -> Log:
    return (*log, entry)


def _acknowledge(log: Log, index: int, server: Id) -> Log:
    """Return the log with ``server`` added to the acknowledgements of entry ``index``."""
    entry = log[index - 1]
    return (*log[: index - 1], LogEntry(entry.txn, entry.acks | {server}), *log[index:])


def _acknowledge_up_to(log: Log, zxid: Zxid, server: Id) -> Log:
    """Return the log with ``server`` added to the acknowledgements of the entries up to ``zxid``."""
    covered = list(takewhile(lambda entry: entry.txn.zxid <= zxid, log))
    return (*(LogEntry(entry.txn, entry.acks | {server}) for entry in covered), *log[len(covered) :])


def make_log_acked_by(transactions: tuple[Txn, ...], server: Id) -> Log:
    """Build a log of ``transactions`` in which only ``server`` has acknowledged each (``InitAcksid``)."""
    return tuple(LogEntry(txn, frozenset({server})) for txn in transactions)


def _is_contiguous(log: Log) -> bool:
    """Return whether the counters of each epoch run 1, 2, 3, ... without a gap."""
    previous = ZERO_ZXID
    for entry in log:
        zxid = entry.txn.zxid
        if zxid != next_zxid(previous, zxid.epoch):
            return False
        previous = zxid
    return True


class History(Cell[Log]):
    """A server's log (``history``), oldest entry first. Indices start at 1, as in the specification."""

    @property
    def length(self) -> int:
        return self.view(_length)

    @property
    def last_zxid(self) -> Zxid:
        """The zxid of the last entry, or `ZERO_ZXID` for an empty log."""
        return self.view(last_zxid)

    @property
    def txns(self) -> tuple[Txn, ...]:
        """The transactions, without their acknowledgements."""
        return self.view(txns)

    @property
    def is_contiguous(self) -> bool:
        """Whether the counters of each epoch run 1, 2, 3, ... without a gap."""
        return self.view(_is_contiguous)

    def first_txns(self, count: int) -> tuple[Txn, ...]:
        """Return up to ``count`` transactions from the start of the log."""
        return self.view(_first_txns, count)

    def txns_before(self, epoch: int) -> tuple[Txn, ...]:
        """Return the transactions of epochs before ``epoch``."""
        return self.view(_txns_before, epoch)

    def txn_at(self, index: int) -> Txn | None:
        """Return the transaction at ``index``, or ``None`` if the index is out of range."""
        return self.view(_txn_at, index)

    def index_of(self, zxid: Zxid) -> int:
        """Return the index of ``zxid``: 0 for `ZERO_ZXID`, -1 if ambiguous, one past the end if absent."""
        return self.view(_index_of, zxid)

    def last_acked(self, server: Id) -> int:
        """Return the last index that ``server`` acknowledged, or -1."""
        return self.view(_last_acked, server)

    def acks_at(self, index: int) -> frozenset[Id]:
        """Return the servers that acknowledged the entry at ``index``."""
        return self.view(_acks_at, index)

    def came_late(self, index: int, epoch: int) -> bool:
        """Return whether this follower received a transaction of ``epoch``, up to ``index``, in NEWLEADER."""
        return self.view(_came_late, index, epoch)

    def ack_count_with(self, index: int, server: Id) -> int:
        """Return the number of acknowledgements of the entry at ``index``, including one from ``server``."""
        return self.view(_ack_count_with, index, server)

    def txn_with(self, zxid: Zxid) -> Txn:
        """Return the transaction ``zxid``. Disables the transition unless the log has it exactly once."""
        txn = self.txn_at(self.index_of(zxid))
        require(txn is not None)
        return cast("Txn", txn)

    def append(self, entry: LogEntry) -> None:
        self.apply(_append, entry)

    def acknowledge(self, index: int, server: Id) -> None:
        """Record that ``server`` acknowledged the entry at ``index``."""
        self.apply(_acknowledge, index, server)

    def acknowledge_up_to(self, zxid: Zxid, server: Id) -> None:
        """Record that ``server`` acknowledged all entries before the first one above ``zxid``."""
        self.apply(_acknowledge_up_to, zxid, server)
