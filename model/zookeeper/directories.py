"""Generates small data directories for a committed history, without running the protocol.

One invariant of Zab makes them plausible: a directory loads a prefix of the committed history, followed at most by
proposals of one epoch that were never committed. Nothing shows that a run produces a given set of directories.
The committed transactions are of epochs 1 to 3, and epoch 4 was established with them.

No directory has an older, fuzzy or damaged snapshot, or an ``acceptedEpoch`` above its ``currentEpoch``.

The functions only slice tuples, so that a fault in the storage code cannot remove the directories that would expose it.
"""

from collections.abc import Iterable, Iterator
from functools import cache
from itertools import combinations_with_replacement
from typing import TYPE_CHECKING

from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid, next_zxid
from zabcheck.model.zookeeper.state.log import make_log
from zabcheck.model.zookeeper.state.storage import Files

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Txns

# The latest established epoch. It has committed none of its own proposals.
LATEST_EPOCH = 4
# The next election decides whether it is committed or discarded.
UNDECIDED_PROPOSAL = Txn(Zxid(LATEST_EPOCH, 1), -1)


@cache
def list_histories(length: int) -> tuple[Txns, ...]:
    """Return every history of up to ``length`` transactions in the earlier epochs."""
    epochs = range(1, LATEST_EPOCH)
    return tuple(
        _extend((), chosen)
        for size in range(length + 1)
        for chosen in combinations_with_replacement(epochs, size)
    )


@cache
def list_complete_directories(history: Txns) -> tuple[Files, ...]:
    """Return directories that load all of ``history``, with a snapshot at any position.

    If a SNAP wrote the snapshot, the log has a gap before it, and perhaps a discarded proposal before the gap.
    """
    return _build_directories(
        (older + history[saved:], history[:saved], name)
        for saved in range(len(history) + 1)
        for name in _list_snapshot_names(history, saved)
        for logged in range(saved + 1)
        for older in _list_logs(history, logged, max_discarded=1 if logged < saved else 0)
    )


@cache
def list_leading_directories(history: Txns) -> tuple[Files, ...]:
    """Return the complete directories with a proposal of the latest epoch, in the log and perhaps in the snapshot."""
    proposal = UNDECIDED_PROPOSAL
    return _build_directories(
        ((*files.records, proposal), saved, name)
        for files in list_complete_directories(history)
        for saved, name in ((files.snapshot.txns, files.snapshot_zxid), ((*history, proposal), proposal.zxid))
    )


@cache
def list_lagging_directories(history: Txns) -> tuple[Files, ...]:
    """Return directories that load any prefix of ``history``, and up to two discarded proposals.

    The snapshot has nothing, the prefix, or everything. The log is complete, or begins after the snapshot.
    """
    contents = []
    for size in range(len(history) + 1):
        prefix = history[:size]
        for log in _list_logs(history, size, max_discarded=2):
            snapshots = [(saved, _get_last_zxid(saved)) for saved in ((), prefix, log)]
            if log == prefix:
                snapshots += [(prefix, name) for name in _list_snapshot_names(history, size)]
            contents += [
                (records, saved, name) for saved, name in snapshots for records in (log, log[len(saved) :])
            ]
    return _build_directories(contents)


@cache
def collect_proposals(history: Txns) -> frozenset[Txn]:
    """Return the transactions of the earlier epochs in all directories of ``history``."""
    return frozenset(txn for files in list_lagging_directories(history) for txn in files.records)


def _build_directories(contents: Iterable[tuple[Txns, Txns, Zxid]]) -> tuple[Files, ...]:
    """Build a directory from each distinct log, snapshot and snapshot name."""
    return tuple(
        Files(make_log(*log), make_log(*saved), name) for log, saved, name in dict.fromkeys(contents)
    )


def _list_snapshot_names(history: Txns, size: int) -> Iterator[Zxid]:
    """Yield the zxids that a snapshot of a prefix can have: its last one, or the start of the next epoch."""
    last, next_epoch = _get_last_zxid(history[:size]), _get_next_epoch(history, size)
    yield last
    if next_epoch > last.epoch:
        yield Zxid(next_epoch, 0)


def _list_logs(history: Txns, size: int, max_discarded: int) -> Iterator[Txns]:
    """Yield a prefix, alone and with proposals of the epoch before the one that continues it."""
    prefix, epoch = history[:size], _get_next_epoch(history, size) - 1
    yield prefix
    if epoch >= max(_get_last_zxid(prefix).epoch, 1):
        yield from (_extend(prefix, [epoch] * count) for count in range(1, max_discarded + 1))


def _extend(txns: Txns, epochs: Iterable[int]) -> Txns:
    """Append a transaction for each of ``epochs``. As in the initial log, negative values tell them from writes."""
    for epoch in epochs:
        zxid = next_zxid(_get_last_zxid(txns), epoch)
        txns += (Txn(zxid, -zxid.counter),)
    return txns


def _get_last_zxid(txns: Txns) -> Zxid:
    return txns[-1].zxid if txns else ZERO_ZXID


def _get_next_epoch(history: Txns, size: int) -> int:
    return history[size].zxid.epoch if size < len(history) else LATEST_EPOCH
