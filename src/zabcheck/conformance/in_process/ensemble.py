"""An ensemble in one process in which nothing happens without an order: for runs that must go one way.

It is the state of the model itself, taken by the very transitions that the checker explores. But what its servers
have on disk is in files, what is applied is in a database, what is sent goes through the bytes of the wire, and a
server that crashes is an object that is gone: another one reads what it left behind.
"""

from __future__ import annotations

from dataclasses import fields, replace
from typing import TYPE_CHECKING, Any

from zabcheck.conformance.in_process.client import InProcessClient
from zabcheck.conformance.in_process.election import ExpandedElection
from zabcheck.conformance.in_process.server import InProcessServer
from zabcheck.conformance.in_process.writes import decode_snapshot, make_entry
from zabcheck.formats.config.ensemble import PeerAddress
from zabcheck.formats.wire.election_messages import ElectionDecoder
from zabcheck.formats.wire.quorum_packets import QuorumDecoder, append_signature
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.peer_configuration import PeerConfiguration
from zabcheck.implementation.wire import notifications, quorum_messages
from zabcheck.implementation.wire.quorum_messages import LearnerInfo
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.ensemble import EnsembleOutbox, State, boot, make_cold_disks
from zabcheck.model.zookeeper.protocol import learner, threads
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.events import Event, TxnProposed
from zabcheck.model.zookeeper.state.log import make_log
from zabcheck.model.zookeeper.state.messages import Link, Mailbox, Notification, Role
from zabcheck.traces import event as kinds
from zabcheck.traces.membership.members import build_recorded_ensemble

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from pathlib import Path

    from zabcheck.implementation.replication import TxnEntry
    from zabcheck.model.zookeeper.ensemble import Disk
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.log import Log
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.model.zookeeper.state.server import Server

FIRST_PORT = 2000
"""The first of the ports that servers tell each other of; nobody listens there."""


class InProcessEnsemble(State):
    """The state of the model, with real servers in it."""

    def __init__(self, scope: Scope, folder: Path, disks: Mapping[int, Disk] | None = None) -> None:
        disks = disks or make_cold_disks(scope)
        blank = boot(scope, disks)
        super().__init__(**{f.name: getattr(blank, f.name) for f in fields(State)})
        observers = frozenset(scope.sids) - frozenset(scope.voters)
        ensemble = replace(
            build_recorded_ensemble(frozenset(scope.voters), observers, scope.quorum_system, scope.release),
            changed=scope.changed,
        )
        endpoints = {
            sid: PeerAddress("127.0.0.1", FIRST_PORT + 2 * place, FIRST_PORT + 2 * place + 1)
            for place, sid in enumerate(scope.sids)
        }
        self._configurations = {
            sid: PeerConfiguration(
                sid, get_data_dir(folder, sid), get_data_dir(folder, sid), ensemble, endpoints
            )
            for sid in scope.sids
        }
        self.processes: dict[int, InProcessServer] = {}
        self.client = InProcessClient(folder)
        for sid in scope.sids:
            self._install_traced_channels(sid)
            self._create_process(sid)
            self.processes[sid].write_initial_disk(_encode_log(disks[sid].log), disks[sid].epoch)
            self.let(self.servers[sid], lambda me, _: threads.start(me))
            if sid in scope.missing:
                self.servers[sid].role = Role.DOWN
        self.ghosts.initial_history = _encode_log(self.ghosts.initial_history)
        for txns in (self.ghosts.committed, self.ghosts.proposed):
            txns.value = frozenset(_encode_log(txns.value))
        if scope.election == "fine":
            for sid in scope.sids:
                self.act(sid, lambda _me, _out: None)
        self.finish_step()

    def _install_traced_channels(self, receiver: int) -> None:
        """Let what arrives at a server be recorded."""
        for sender in self.links[receiver]:
            self.links[receiver][sender] = TracedLink(self, receiver, sender)
            self.mail[receiver][sender] = TracedMailbox(self, receiver, sender)

    def _create_process(self, sid: int) -> None:
        """Make the object that is a process, which has not started yet."""
        configuration = self._configurations[sid]
        configuration.snap_dir.mkdir(parents=True, exist_ok=True)
        (configuration.snap_dir.parent / "myid").write_text(f"{sid}\n", encoding="ascii")
        process = InProcessServer(configuration, self.scope)
        self.processes[sid], self.servers[sid] = process, process.me

    def requested(self, number: int) -> TxnEntry:
        """The transaction that the client's write of this number asks for."""
        return make_entry(number)

    def let(self, me: Server, action: Callable[[Server, EnsembleOutbox], None]) -> None:
        """Let a server do one thing, and record it."""
        process, step, due = self.processes[me.sid], me.steps[:1], me.to_apply.head
        was_down = me.role is Role.DOWN
        if action is threads.write_next and (txn := me.to_log.head) and me.is_leading:
            process.tracer.emit(kinds.Counted, zxid=kinds.Hex(pack_zxid(txn.zxid)), sender=me.sid)
        action(me, SerializingOutbox(self, me.sid))
        if was_down and me.role is not Role.DOWN:
            process.on_started()
        if action is learner.continue_sync and step == (Sync.ACK_NEWLEADER,):
            process.tracer.emit(kinds.NewleaderAcked, epoch=kinds.Hex(me.accepted_epoch))
        if action is threads.apply_next and due:
            process.tracer.on_txn_applied(me, due)
            self.client.on_applied(me.sid, due)
        process.tracer.trace_state_changes(me)

    def elect(self, leader: int, *supporters: int) -> bool:
        """Hold an election among servers that look for a leader; true if this one wins it."""
        held = ExpandedElection((self.processes[sid] for sid in supporters), self.round_trip_vote)
        held.run()
        return held.try_finalize(leader, *supporters)

    def join(self, learner: int, leader: int) -> None:
        """Let a server ask those that have a leader whom it can reach.

        While an epoch is being established their answers may differ, and a server would ask again later; where the
        run has it join all the same, its recording says that something is missing.
        """
        asked = [
            process
            for sid, process in self.processes.items()
            if sid == learner or (leader in (sid, process.me.leader) and not self.are_apart(learner, sid))
        ]
        held = ExpandedElection(asked, self.round_trip_vote)
        held.run()
        if not held.try_finalize(leader, learner):
            process = self.processes[learner]
            process.elected = self.processes[leader].elected
            process.tracer.emit(kinds.Missing, what="the votes by which it learned of its leader")

    def round_trip_vote(self, sender: int, notification: Notification) -> Notification:
        """A vote as it comes out of the bytes in which it is sent."""
        data = notifications.encode_notification(notification, self._configurations[sender].config_text)
        (vote,) = ElectionDecoder(from_initiator=False).feed(data)
        back = notifications.decode_notification(vote)  # type: ignore[arg-type]
        assert back is not None  # noqa: S101 - no server of ours lacks a database
        return back

    def finish_step(self) -> None:
        """Put on disk what the step that is over promised, and replace the servers that died in it."""
        for sid, process in tuple(self.processes.items()):
            process.persist()
            if not process.me.is_leading:
                self.client.drop_pending(sid)
            if not process.is_running and sid not in self.scope.missing and process.has_started:
                process.close()
                self._create_process(sid)

    def find_disk_mismatch(self) -> str:
        """The first difference of a disk from what its server takes it for; empty if there is none."""
        return next(filter(None, (process.find_disk_mismatch() for process in self.processes.values())), "")

    def close(self) -> None:
        """Let go of all files."""
        for process in self.processes.values():
            process.close()

    def get_config_string(self, sid: int) -> str:
        """The ensemble as a server tells it."""
        return self._configurations[sid].config_text


def _encode_log(txns: Iterable[Txn]) -> Log:
    """Replace the model's write numbers with real transactions."""
    return make_log(*(Txn(txn.zxid, make_entry(txn.value)) for txn in txns))


def get_data_dir(folder: Path, sid: int) -> Path:
    """The folder of a server's files."""
    return folder / f"s{sid}" / "data" / "version-2"


class SerializingOutbox(EnsembleOutbox):
    """The outbox of a server: what it sends goes through the bytes of ZooKeeper's protocols."""

    def __init__(self, ensemble: InProcessEnsemble, sid: int) -> None:
        super().__init__(ensemble, sid)
        self._ensemble = ensemble
        self._process = ensemble.processes[sid]

    def send(self, to: int, packet: Packet) -> None:
        """Put a packet on the connection with a leader or learner."""
        me = self._process.me
        if not self._ensemble.links[to][me.sid].is_open:
            return
        self._process.tracer.on_packet_sent(me, to, packet)
        data = quorum_messages.encode_message(
            packet,
            sid=me.sid,
            observer=not me.is_participant,
            config=self._ensemble.get_config_string(me.sid),
        )
        if isinstance(packet, messages.Snap):
            data += b"".join(append_signature(self._process.database.serialize()))
        (raw,) = QuorumDecoder(keep_payloads=True).feed(data)
        back = (quorum_messages.decode_from_leader if me.is_leading else quorum_messages.decode_from_learner)(
            raw
        )
        super().send(to, _to_model_packet(back))

    def open(self, leader: int) -> None:
        """Connect to a leader."""
        self._process.tracer.emit(kinds.Connected, leader=leader)
        super().open(leader)

    def notify(self, to: int, notification: Notification) -> None:
        """Send a vote."""
        super().notify(to, self._ensemble.round_trip_vote(self._process.me.sid, notification))

    def observe(self, event: Event) -> None:
        """Record what happened."""
        self._process.tracer.on_model_event(self._process.me, event)
        if isinstance(event, TxnProposed):
            self._ensemble.client.on_proposed(event.sid, event.txn)
        super().observe(event)


def _to_model_packet(what: Any) -> Packet:
    """The packet of the model that came out of the bytes."""
    match what:
        case LearnerInfo():
            return what.info
        case messages.Snap(tree):
            return messages.Snap(decode_snapshot(tree))
    assert isinstance(what, quorum_messages.ModelPacket)  # noqa: S101 - nothing else was sent
    return what


class TracedLink(Link):
    """One direction of a connection, at the end of which is a recorded server."""

    def __init__(self, ensemble: InProcessEnsemble, receiver: int, sender: int) -> None:
        super().__init__(ensemble.links[receiver][sender].value)
        self._ensemble, self._receiver, self._sender = ensemble, receiver, sender

    def receive(self) -> Packet | End:
        """The next packet."""
        packet = super().receive()
        process = self._ensemble.processes[self._receiver]
        if isinstance(packet, messages.FollowerInfo):
            observer = self._sender not in self._ensemble.scope.voters
            process.tracer.emit(kinds.LearnerCame, learner=self._sender, observer=observer)
        elif not isinstance(packet, messages.End):
            process.tracer.on_packet_received(process.me, self._sender, packet)
        return packet


class TracedMailbox(Mailbox):
    """The votes of one server for another that is recorded."""

    def __init__(self, ensemble: InProcessEnsemble, receiver: int, sender: int) -> None:
        super().__init__()
        self._ensemble, self._receiver, self._sender = ensemble, receiver, sender

    def take(self) -> Notification:
        """The vote that is there."""
        notification = super().take()
        process = self._ensemble.processes[self._receiver]
        process.tracer.on_notification(process.me, self._sender, notification)
        return notification
