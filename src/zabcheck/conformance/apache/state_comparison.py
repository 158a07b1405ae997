"""Compares the memory and disk of an Apache ZooKeeper server with its state in the model.

It compares roles, epochs, transaction logs, newest snapshots, configurations, ``lastProcessedZxid``, the transactions
in ``committedLog``, and a leader's queued packets and outstanding proposals with their ACKs. With ``--election fine``,
it also compares the votes.

Packets are not compared field by field, so a wrong field shows only if it changes the compared state.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.conformance.apache.jdwp import JvmExitedError
from zabcheck.conformance.apache.packets import list_expected_packets, read_queued_packets
from zabcheck.conformance.divergence import Divergence, DivergenceKind
from zabcheck.conformance.in_process.writes import get_znode_path
from zabcheck.formats.config import dynamic_files
from zabcheck.formats.transactions import CreateTxn, decode_body
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.snapshot_files import load_newest_snapshot
from zabcheck.implementation.disk.storage import read_epoch_files
from zabcheck.model.configuration import Reconfig, get_proposed_configuration
from zabcheck.model.quorums import Hierarchical
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zookeeper.state.log import Log, make_log
from zabcheck.model.zookeeper.state.messages import End, Role
from zabcheck.model.zookeeper.state.storage import Files

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.implementation.replication import TxnEntry
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.model.zookeeper.state.proposals import Outstanding
    from zabcheck.model.zookeeper.state.server import Server

WRITE_BY_PATH = {get_znode_path(write): write for write in range(-99, 100) if write}
# The name of each compared item in a divergence message.
LABELS = {
    DivergenceKind.ACCEPTED_EPOCH: "acceptedEpoch",
    DivergenceKind.CURRENT_EPOCH: "currentEpoch",
    DivergenceKind.STORED_TRANSACTIONS: "the history on disk",
    DivergenceKind.LOG_RECORDS: "the transaction log",
    DivergenceKind.SNAPSHOT_ZXID: "the zxid of the newest snapshot",
    DivergenceKind.SNAPSHOT: "the newest snapshot",
    DivergenceKind.CONFIGURATION: "the configuration",
    DivergenceKind.LAST_SEEN_CONFIGURATION: "the last-seen configuration on disk",
    DivergenceKind.ROLE: "the role",
    DivergenceKind.LAST_PROCESSED_ZXID: "lastProcessedZxid",
    DivergenceKind.COMMITTED_LOG: "committedLog",
    DivergenceKind.OUTSTANDING_PROPOSALS: "outstandingProposals",
    DivergenceKind.ALLOWED_TO_COMMIT: "allowedToCommit",
    DivergenceKind.QUEUED_PACKETS: "the number of packets queued for server {learner}",
    DivergenceKind.WRONG_PACKETS: "the queue of packets for server {learner}",
}


class _Comparison(NamedTuple):
    """One item of a server's state, as the model has it and as observed on the real server."""

    kind: DivergenceKind
    expected: object
    actual: object
    learner: int | None = None


def compare_server(state: State, sid: int, folder: Path, server: DebuggedServer | None) -> list[Divergence]:
    """Return the mismatches between server ``sid`` and the model. ``server`` is None if the process is down."""
    files = read_files(folder)
    comparisons = (
        *_observe_disk(state.servers[sid], files, folder),
        *_observe_memory(state, sid, files, server),
    )
    return [
        Divergence(
            kind,
            f"on server {sid}, {LABELS[kind].format(learner=learner)} is {format_value(actual)}, "
            f"but the model has {format_value(expected)}",
        )
        for kind, expected, actual, learner in comparisons
        if actual != expected
    ]


def _observe_disk(me: Server, files: Files, folder: Path) -> Iterator[_Comparison]:
    """Pair the epochs, log, snapshot and configurations in a data directory with those of the model server ``me``."""
    accepted, current = read_epoch_files(folder)
    yield _Comparison(DivergenceKind.ACCEPTED_EPOCH, me.accepted_epoch, accepted)
    yield _Comparison(DivergenceKind.CURRENT_EPOCH, me.current_epoch, current)
    yield _Comparison(
        DivergenceKind.STORED_TRANSACTIONS, _normalize_log(me.disk.log), _normalize_log(files.restore().log)
    )
    if model_files := me.disk.value.files:
        records = make_log(*map(_normalize_record, model_files.records))
        yield _Comparison(DivergenceKind.LOG_RECORDS, records, files.records)
        yield _Comparison(DivergenceKind.SNAPSHOT_ZXID, model_files.snapshot_zxid, files.snapshot_zxid)
        yield _Comparison(DivergenceKind.SNAPSHOT, _normalize_log(model_files.snapshot), files.snapshot)
    if me.membership:
        committed, last_seen = (
            _normalize_configuration(configuration)
            for configuration in dynamic_files.read_configurations(folder.parents[1] / "zoo.cfg")
        )
        yield _Comparison(DivergenceKind.CONFIGURATION, _normalize_configuration(me.configuration), committed)
        saved = me.configuration if me.membership.is_unsaved else me.membership.last_seen
        if committed.version != ZERO_ZXID:
            yield _Comparison(
                DivergenceKind.LAST_SEEN_CONFIGURATION, _normalize_configuration(saved), last_seen
            )


def _observe_memory(
    state: State, sid: int, files: Files, server: DebuggedServer | None
) -> Iterator[_Comparison]:
    """Pair the role, last zxid, committedLog and leader state in a server's JVM with those in the model.

    A real learner notices a closed leader connection at once, while the model takes a separate step for that. Its
    memory is not compared in between.
    """
    me = state.servers[sid]
    if server is None:
        yield _Comparison(DivergenceKind.ROLE, me.role, Role.DOWN)
        return
    has_lost_leader = me.connected and me.leader is not None and state.links[sid][me.leader].next_is(End)
    if me.role is Role.DOWN:
        with suppress(JvmExitedError):  # the process has exited by itself, as in the model
            yield _Comparison(DivergenceKind.ROLE, me.role, server.role)
        return
    if has_lost_leader:
        return
    yield _Comparison(DivergenceKind.ROLE, me.role, server.role)
    if server.vm.read_field(server.peer, "zkDb.initialized"):
        last = server.vm.read_field(server.peer, "zkDb.dataTree.lastProcessedZxid")
        yield _Comparison(DivergenceKind.LAST_PROCESSED_ZXID, me.tree.zxid, unpack_zxid(last))
        cached = ", ".join(str(txn.zxid) for txn in me.committed_log.value)
        yield _Comparison(DivergenceKind.COMMITTED_LOG, cached, read_committed_log(server))
    elif me.role is Role.LOOKING:  # the server reloads its database before it votes
        yield _Comparison(DivergenceKind.LAST_PROCESSED_ZXID, me.tree.zxid, files.restore().zxid)
    if not me.is_leading:
        return
    outstanding = format_outstanding(me.outstanding.value)
    yield _Comparison(DivergenceKind.OUTSTANDING_PROPOSALS, outstanding, read_outstanding(server))
    may_commit = server.vm.read_field(server.peer, "leader.allowedToCommit")
    yield _Comparison(DivergenceKind.ALLOWED_TO_COMMIT, me.may_commit, may_commit)
    for learner, links in state.links.items():
        if learner != sid and links[sid].is_open:
            yield observe_packets(links[sid].value, server, learner)


def observe_packets(link: tuple[Packet | End, ...], server: DebuggedServer, learner: int) -> _Comparison:
    """Pair the packets that a leader has queued for ``learner`` with those on the model's ``link``."""
    expected, actual = list_expected_packets(link), read_queued_packets(server, learner)
    if actual == expected[: len(actual)]:
        return _Comparison(DivergenceKind.QUEUED_PACKETS, len(expected), len(actual), learner)
    return _Comparison(DivergenceKind.WRONG_PACKETS, ", ".join(expected), ", ".join(actual), learner)


def format_value(value: object) -> str:
    """Format a compared value for a divergence message."""
    return value.name if isinstance(value, Role) else str(value) or "none"


def format_outstanding(proposals: tuple[Outstanding, ...]) -> str:
    """Format the model's outstanding proposals as ``zxid (acknowledging sids)``."""
    return ", ".join(
        f"{proposal.txn.zxid} ({', '.join(map(str, sorted(proposal.acks)))})" for proposal in proposals
    )


def read_outstanding(server: DebuggedServer) -> str:
    """Read ``Leader.outstandingProposals`` from the JVM, formatted like `format_outstanding`."""
    vm, acks_by_zxid = server.vm, dict[Zxid, list[int]]()
    for _, proposal in vm.read_map(vm.read_field(server.peer, "leader.outstandingProposals")):
        pairs = vm.read_array(vm.read_field(proposal, "qvAcksetPairs.elementData"))
        acks = {
            vm.read_field(sid, "value")
            for pair in pairs
            for sid, _ in vm.read_map(vm.read_field(pair, "ackset.map"))
        }
        acks_by_zxid[unpack_zxid(vm.read_field(proposal, "packet.zxid"))] = sorted(acks)
    return ", ".join(
        f"{proposed} ({', '.join(map(str, acks))})" for proposed, acks in sorted(acks_by_zxid.items())
    )


def read_committed_log(server: DebuggedServer) -> str:
    """Read the zxids under which ``ZKDatabase.committedLog`` has its transactions from the JVM, oldest first.

    Before 3.9.4, an observer uses 0, or -1 for those that it buffered while it synchronized. The model has 0 for both.
    """
    vm = server.vm
    proposals = vm.read_deque(vm.read_field(server.peer, "zkDb.committedLog"))
    return ", ".join(str(unpack_zxid(max(0, vm.read_field(each, "request.zxid")))) for each in proposals)


def read_files(folder: Path) -> Files:
    """Read the transaction log and the newest snapshot of a data directory as model values."""
    database = Database()
    newest = load_newest_snapshot(folder, database) or 0
    records = make_log(*(Txn(txn.zxid, _decode_value(txn.value)) for txn in TransactionLog(folder).read()))
    created = sorted(
        (node.stat.czxid, WRITE_BY_PATH[path])
        for path, node in database.tree.nodes.items()
        if path in WRITE_BY_PATH
    )
    return Files(
        records, make_log(*(Txn(unpack_zxid(czxid), write) for czxid, write in created)), unpack_zxid(newest)
    )


def _normalize_log(log: Log) -> Log:
    """Reduce a log to its effect on a snapshot: drop reconfigs and duplicate records (ZOOKEEPER-4712)."""
    return make_log(*(txn for txn in dict.fromkeys(log) if not get_proposed_configuration(txn)))


def _normalize_configuration(configuration: Configuration) -> Configuration:
    """Drop the addresses, which the model lacks, and the weights that equal the default."""
    quorums = configuration.quorums
    if isinstance(quorums, Hierarchical):
        quorums = replace(quorums, weights=frozenset(pair for pair in quorums.weights if pair[1] != 1))
    return replace(configuration, quorums=quorums, lines=())


def _normalize_record(txn: Txn) -> Txn:
    new = get_proposed_configuration(txn)
    return Txn(txn.zxid, Reconfig(_normalize_configuration(new))) if new else txn


def _decode_value(entry: TxnEntry) -> Reconfig | int | None:
    """Return a log entry's model value: a `Reconfig`, the number of the write whose znode it creates, or None."""
    if new := entry.configuration:
        return Reconfig(_normalize_configuration(new))
    body = decode_body(entry.type, entry.body)
    return WRITE_BY_PATH.get(body.path) if isinstance(body, CreateTxn) else None
