"""A deterministic ensemble in one process, driven by the model's own transition functions.

The ensemble is a model state whose servers use real components: disks are files, applied transactions go to a database,
and messages pass through the wire encoding. A crashed server is replaced by a new object that recovers from its files.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, replace
from itertools import count
from typing import TYPE_CHECKING, Any

from zabcheck.conformance.in_process.client import InProcessClient
from zabcheck.conformance.in_process.election import ExpandedElection, round_trip_vote
from zabcheck.conformance.in_process.server import InProcessServer
from zabcheck.conformance.in_process.writes import decode_snapshot, make_entry
from zabcheck.formats.config.ensemble import PeerAddress
from zabcheck.formats.wire.quorum_packets import QuorumDecoder, append_signature
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.peer_configuration import PeerConfiguration
from zabcheck.implementation.quorum.timeouts import MIN_NOTIFICATION_INTERVAL
from zabcheck.implementation.wire import quorum_messages
from zabcheck.implementation.wire.quorum_messages import LearnerInfo
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.ensemble import EnsembleOutbox, State, boot, make_cold_disks
from zabcheck.model.zookeeper.protocol import learner, threads
from zabcheck.model.zookeeper.protocol.election import resend_vote
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.events import Event, TxnProposed
from zabcheck.model.zookeeper.state.log import make_log
from zabcheck.model.zookeeper.state.messages import Link, Mailbox, Notification, Role
from zabcheck.model.zookeeper.state.writes import WriteFailedError
from zabcheck.traces import event as events
from zabcheck.traces.membership.members import build_recorded_ensemble

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.implementation.replication import TxnEntry
    from zabcheck.model.zookeeper.ensemble import Disk
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.log import Log
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.model.zookeeper.state.server import Server

# Base of the ports in the advertised configuration. Nothing listens on them.
FIRST_PORT = 2000
# The logical clock advances with every recorded event, so the timestamps give the order of the run.
TICKS_PER_SECOND = 100_000


class InProcessEnsemble(State):
    """A ``zookeeper`` model state whose servers have real data directories and record trace events."""

    def __init__(self, scope: Scope, folder: Path, disks: Mapping[int, Disk] | None = None) -> None:
        disks = disks or make_cold_disks(scope)
        initial = boot(scope, disks)
        super().__init__(**{field.name: getattr(initial, field.name) for field in fields(State)})
        observers = frozenset(scope.sids) - frozenset(scope.voters)
        ensemble = replace(
            build_recorded_ensemble(frozenset(scope.voters), observers, scope.quorum_system, scope.release),
            changed=scope.changed,
        )
        endpoints = {
            sid: PeerAddress("127.0.0.1", FIRST_PORT + 2 * index, FIRST_PORT + 2 * index + 1)
            for index, sid in enumerate(scope.sids)
        }
        self._configurations = {
            sid: PeerConfiguration(
                sid, get_data_dir(folder, sid), get_data_dir(folder, sid), ensemble, endpoints
            )
            for sid in scope.sids
        }
        self.processes: dict[int, InProcessServer] = {}
        self._ticks = count()
        self.client = InProcessClient(folder, self._read_clock)
        for sid in scope.sids:
            self._install_traced_channels(sid)
            self._create_process(sid)
            self.processes[sid].write_initial_disk(_encode_log(disks[sid].log), disks[sid].epoch)
            self.let(self.servers[sid], lambda me, _: threads.start(me))
            if sid in scope.missing:
                self.servers[sid].role = Role.DOWN
        self.ghosts.initial_history = _encode_log(self.ghosts.initial_history)
        self.ghosts.set_committed(_encode_log(sorted(self.ghosts.committed.value)))
        self.ghosts.proposed.value = frozenset(_encode_log(self.ghosts.proposed.value))
        if scope.election == "fine":
            for sid in scope.sids:
                if sid not in scope.missing:
                    self.act(sid, lambda _me, _out: None)
        self.finish_step()

    def _read_clock(self) -> float:
        return next(self._ticks) / TICKS_PER_SECOND

    def _install_traced_channels(self, receiver: int) -> None:
        """Replace a server's incoming links and mailboxes with ones that trace received messages."""
        for sender in self.links[receiver]:
            self.links[receiver][sender] = TracedLink(self, receiver, sender)
            self.mail[receiver][sender] = TracedMailbox(self, receiver, sender)

    def _create_process(self, sid: int) -> None:
        """Create a stopped server from its data directory, replacing any earlier process of ``sid``."""
        configuration = self._configurations[sid]
        configuration.snap_dir.mkdir(parents=True, exist_ok=True)
        (configuration.snap_dir.parent / "myid").write_text(f"{sid}\n", encoding="ascii")
        process = InProcessServer(configuration, self.scope, self._read_clock)
        self.processes[sid], self.servers[sid] = process, process.me

    def requested(self, number: int) -> TxnEntry:
        """Return the real transaction for write ``number``; the model calls this hook for each client request."""
        return make_entry(number)

    def let(self, me: Server, action: Callable[[Server, EnsembleOutbox], None]) -> None:
        """Run one protocol handler on a server with a serializing outbox, and trace its effects."""
        process, step, next_to_apply = self.processes[me.sid], me.steps[:1], me.to_apply.head
        was_down = me.role is Role.DOWN
        savepoint = process.tracer.savepoint()
        if action is threads.write_next and (txn := me.to_log.head) and me.is_leading:
            process.tracer.emit(events.Counted, zxid=events.Hex(pack_zxid(txn.zxid)), sender=me.sid)
        try:
            action(me, SerializingOutbox(self, me.sid))
        except WriteFailedError:
            if action is threads.write_next:
                process.tracer.roll_back(savepoint)  # a leader counts its own ACK only after the write
            raise
        if was_down and me.role is not Role.DOWN:
            process.on_started()
        if action is resend_vote:
            process.tracer.on_vote_resent(me, MIN_NOTIFICATION_INTERVAL)
        if action is learner.continue_sync and step == (Sync.ACK_NEWLEADER,):
            process.tracer.emit(events.NewleaderAcked, epoch=events.Hex(me.accepted_epoch))
        if action is threads.apply_next and next_to_apply:
            process.tracer.on_txn_applied(me, next_to_apply)
            self.client.on_applied(me.sid, next_to_apply)
        process.tracer.trace_state_changes(me)

    def elect(self, leader: int, *supporters: int) -> bool:
        """Run an election among ``supporters`` and return whether all of them choose ``leader``."""
        election = ExpandedElection(self.processes[sid] for sid in supporters)
        election.run()
        return election.try_finalize(leader, *supporters)

    def join(self, learner: int, leader: int) -> None:
        """Run the election in which ``learner`` asks the reachable members of an existing quorum for their leader.

        While an epoch is being established, their votes may differ and a real server would retry. If the model joins
        anyway, the learner's recording marks the votes as missing.
        """
        participants = [
            process
            for sid, process in self.processes.items()
            if sid == learner or (leader in (sid, process.me.leader) and not self.are_apart(learner, sid))
        ]
        election = ExpandedElection(participants)
        election.run()
        if not election.try_finalize(leader, learner):
            process = self.processes[learner]
            process.elected = self.processes[leader].elected
            process.tracer.emit(events.Missing, what="the votes that identified the leader were not recorded")

    def finish_step(self) -> None:
        """Persist every server's pending writes, and replace the servers that crashed in this step."""
        for sid, process in tuple(self.processes.items()):
            process.persist()
            if not process.me.is_leading:
                self.client.drop_pending(sid)
            if not process.is_running and sid not in self.scope.missing and process.has_started:
                process.close()
                self._create_process(sid)

    def find_disk_mismatch(self) -> str:
        """Describe the first mismatch between any server's files and its in-memory state; empty if there is none."""
        return next(filter(None, (process.find_disk_mismatch() for process in self.processes.values())), "")

    def close(self) -> None:
        """Close the files of all servers."""
        for process in self.processes.values():
            process.close()


def _encode_log(txns: Iterable[Txn]) -> Log:
    """Replace the model's write numbers with real transactions."""
    return make_log(*(Txn(txn.zxid, make_entry(txn.value)) for txn in txns))


def get_data_dir(folder: Path, sid: int) -> Path:
    """Return the ``version-2`` directory that holds a server's logs, snapshots and epoch files."""
    return folder / f"s{sid}" / "data" / "version-2"


class SerializingOutbox(EnsembleOutbox):
    """An outbox that traces each message and passes it through ZooKeeper's wire encoding before delivery."""

    def __init__(self, ensemble: InProcessEnsemble, sid: int) -> None:
        super().__init__(ensemble, sid)
        self._ensemble = ensemble
        self._process = ensemble.processes[sid]

    def send(self, to: int, packet: Packet) -> None:
        """Trace, encode and decode a quorum packet, then put it on the link. Drops it if the link is closed."""
        me = self._process.me
        if not self._ensemble.links[to][me.sid].is_open:
            return
        self._process.tracer.on_packet_sent(me, to, packet)
        data = quorum_messages.encode_message(packet, sid=me.sid, observer=not me.is_participant)
        if isinstance(packet, messages.Snap):
            data += b"".join(append_signature(self._process.database.serialize()))
        (raw,) = QuorumDecoder(keep_payloads=True).feed(data)
        decoded = (
            quorum_messages.decode_from_leader if me.is_leading else quorum_messages.decode_from_learner
        )(raw)
        super().send(to, _to_model_packet(decoded))

    def open(self, leader: int) -> None:
        """Trace and open the connection to ``leader``."""
        self._process.tracer.emit(events.Connected, leader=leader)
        super().open(leader)

    def notify(self, to: int, notification: Notification) -> None:
        """Send a vote after encoding and decoding it."""
        super().notify(to, round_trip_vote(notification))

    def observe(self, event: Event) -> None:
        """Trace a protocol event, and notify the client if its write was proposed."""
        self._process.tracer.on_model_event(self._process.me, event)
        if isinstance(event, TxnProposed):
            self._ensemble.client.on_proposed(event.sid, event.txn)
        super().observe(event)


def _to_model_packet(message: Any) -> Packet:
    """Convert a decoded quorum message to the model's packet type."""
    match message:
        case LearnerInfo():
            return message.info
        case messages.Snap(tree):
            return messages.Snap(decode_snapshot(tree))
    assert isinstance(message, quorum_messages.ModelPacket)  # noqa: S101 - nothing else was sent
    return message


class TracedLink(Link):
    """One direction of a quorum connection that records received packets in the receiver's trace."""

    def __init__(self, ensemble: InProcessEnsemble, receiver: int, sender: int) -> None:
        super().__init__(ensemble.links[receiver][sender].value)
        self._ensemble, self._receiver, self._sender = ensemble, receiver, sender

    def receive(self) -> Packet | End:
        """Dequeue the next packet and trace it."""
        packet = super().receive()
        process = self._ensemble.processes[self._receiver]
        if isinstance(packet, messages.FollowerInfo):
            observer = self._sender not in self._ensemble.scope.voters
            process.tracer.emit(events.LearnerCame, learner=self._sender, observer=observer)
        elif not isinstance(packet, messages.End):
            process.tracer.on_packet_received(process.me, self._sender, packet)
        return packet


class TracedMailbox(Mailbox):
    """An election mailbox that records received votes in the receiver's trace."""

    def __init__(self, ensemble: InProcessEnsemble, receiver: int, sender: int) -> None:
        super().__init__()
        self._ensemble, self._receiver, self._sender = ensemble, receiver, sender

    def take(self) -> Notification:
        """Remove the pending vote and trace it."""
        notification = super().take()
        process = self._ensemble.processes[self._receiver]
        process.tracer.on_notification(process.me, self._sender, notification)
        return notification
