"""One Apache ZooKeeper JVM, with breakpoints at the boundaries between model steps."""

import time
from collections.abc import Callable
from functools import cached_property
from typing import TYPE_CHECKING

from zabcheck.conformance.apache.jdwp import Breakpoint, BreakpointHit, JdwpClient
from zabcheck.conformance.divergence import Divergence, DivergenceKind
from zabcheck.formats.wire.quorum_packets import TYPE_NAMES
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.model.transaction import ZERO_ZXID, Zxid
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    import socket

# Seconds after which a thread is assumed never to reach a breakpoint.
BREAKPOINT_TIMEOUT = 20.0

# ZooKeeper's default for ``zookeeper.maxBatchSize``.
DEFAULT_BATCH_SIZE = 1000
HANDSHAKE_PACKETS = {"FOLLOWERINFO", "OBSERVERINFO"}
LEARNER_PACKETS = HANDSHAKE_PACKETS | {"ACKEPOCH", "ACK"}
# Packets that the model omits. The untyped one is ``proposalOfDeath``, which stops the sender thread.
IGNORED_PACKETS = {"PING", "REVALIDATE", "SYNC", ""}


def start_wall_timer(seconds: float) -> Callable[[], bool]:
    """Return a function that tells whether ``seconds`` have passed."""
    deadline = time.monotonic() + seconds
    return lambda: time.monotonic() > deadline


class StepFailedError(Exception):
    """A real server did not execute a model step, usually because no thread reached the expected breakpoint."""

    def __init__(self, divergence: Divergence) -> None:
        super().__init__(divergence.message)
        self.divergence = divergence


class DebuggedServer:
    """An Apache ZooKeeper server whose threads are suspended and resumed at named breakpoints.

    The harness sets ``will_lead`` before each election. It disables the learner's breakpoints in methods that a leader
    also calls.
    """

    def __init__(
        self,
        sid: int,
        listener: socket.socket,
        is_running: Callable[[], bool],
        extra_breakpoints: Callable[[DebuggedServer], dict[str, Breakpoint]] | None,
        start_timer: Callable[[float], Callable[[], bool]] = start_wall_timer,
    ) -> None:
        self.sid, self.will_lead, self.stops_in_snapshot = sid, False, False
        self._start_timer = start_timer
        self.vm = vm = JdwpClient(listener, is_running)
        # Learner sid by ``LearnerHandler`` object id; 0 for a handler that has been replaced.
        self.learner_by_handler: dict[int, int] = {}
        # Log threads (``SyncThread``) that have outlived their server object (ZOOKEEPER-4712).
        self.orphaned_threads: set[int] = set()
        # The one newer configuration version that an incoming vote is allowed to carry.
        self.adoptable_version = ZERO_ZXID
        # The id of the ``QuorumPeer`` thread.
        self.main_thread = 0
        # The object id of ``QuorumPeer.syncMode`` before the server last connected to a leader.
        self._earlier_sync_mode = 0
        self.breakpoints = {
            "election": Breakpoint("quorum.FastLeaderElection", "lookForLeader", "QuorumPeer"),
            "connect": Breakpoint("quorum.Learner", "connectToLeader", "QuorumPeer"),
            "received": Breakpoint(
                "util.MessageTracker", "trackReceived", "LearnerHandler", self._on_packet_received
            ),
            "newleader": Breakpoint(
                "quorum.Leader", "getQuorumVerifierBytes", "LearnerHandler", self._capture_handler
            ),
            "written": Breakpoint(
                "util.MessageTracker", "trackSent", "LearnerHandler", self._on_packet_written
            ),
            "send": Breakpoint("quorum.LearnerHandler", "packetSize", "^Sender-", self._on_packet_send),
            "leave": Breakpoint("quorum.Learner", "shutdown", "QuorumPeer"),
            "restore": Breakpoint("ZKDatabase", "deserializeSnapshot", "QuorumPeer"),
            "save": Breakpoint(
                "persistence.FileTxnSnapLog", "save", "QuorumPeer", lambda _: not self.will_lead
            ),
            "snapshot": Breakpoint("DataTree", "serialize", "QuorumPeer", lambda _: self.stops_in_snapshot),
            "epoch": Breakpoint(
                "quorum.QuorumPeer", "setCurrentEpoch", "QuorumPeer", lambda _: not self.will_lead
            ),
            "acknowledge": Breakpoint(
                "quorum.Learner", "writePacket", "QuorumPeer", self._is_acknowledgement
            ),
            "serve": Breakpoint(
                "quorum.QuorumPeer", "updateElectionVote", "QuorumPeer", lambda _: not self.will_lead
            ),
            "log": Breakpoint("ZKDatabase", "append", "SyncThread|QuorumPeer", self._on_log_append),
            "apply": Breakpoint(
                "FinalRequestProcessor", "processRequest", "", lambda hit: self._is_write(hit, "request")
            ),
            **(extra_breakpoints(self) if extra_breakpoints else {}),
        }
        for point in self.breakpoints.values():
            vm.add_breakpoint(point)
        vm.start()

    # -- breakpoint conditions: each returns whether the thread stays suspended --

    def _on_packet_received(self, hit: BreakpointHit) -> bool:
        """Suspend a ``LearnerHandler`` that has read a modelled packet and not yet processed it."""
        hit.captured["kind"] = TYPE_NAMES[hit.read_argument("packetType")]
        return hit.captured["kind"] in LEARNER_PACKETS and self._capture_handler(hit)

    def _capture_handler(self, hit: BreakpointHit) -> bool:
        """Record the calling ``LearnerHandler`` in the hit. Always returns True."""
        hit.captured["handler"] = hit.caller
        return True

    def _on_packet_send(self, hit: BreakpointHit) -> bool:
        """Suspend a sender thread before a modelled packet, after flushing the earlier packets from its buffer."""
        self._capture_handler(hit)
        vm, handler = hit.vm, hit.captured["handler"]
        vm.invoke(hit.thread, vm.read_field(handler, "bufferedOutput"), "flush")
        hit.captured["kind"] = TYPE_NAMES.get(vm.read_field(hit.read_argument("p"), "type"), "").removesuffix(
            "ANDACTIVATE"
        )
        return hit.captured["kind"] not in IGNORED_PACKETS

    def _on_packet_written(self, hit: BreakpointHit) -> bool:
        """Suspend a ``LearnerHandler`` that has written LEADERINFO and not yet flushed it."""
        hit.captured["kind"] = TYPE_NAMES[hit.read_argument("packetType")]
        return hit.captured["kind"] == "LEADERINFO" and self._capture_handler(hit)

    def _is_acknowledgement(self, hit: BreakpointHit) -> bool:
        """Return whether the packet that a learner is about to write is an ACK. A null packet only flushes."""
        packet = hit.read_argument("pp")
        return bool(packet) and TYPE_NAMES[hit.vm.read_field(packet, "type")] == "ACK"

    def _on_log_append(self, hit: BreakpointHit) -> bool:
        """Suspend a thread before it logs a write, tagged ``synced`` (during synchronization) or ``queued``."""
        hit.captured["kind"] = "synced" if "QuorumPeer" in hit.thread_name else "queued"
        return self._is_write(hit, "si")

    def _is_write(self, hit: BreakpointHit, name: str) -> bool:
        """Return whether the request in the argument ``name`` has a transaction header, and so changes the tree."""
        return bool(hit.vm.read_field(hit.read_argument(name), "hdr"))

    @property
    def debugger_failure(self) -> Divergence | None:
        """The first exception in a thread of this server's debugger."""
        message = f"debugger error on server {self.sid}: {self.vm.failure}"
        return Divergence(DivergenceKind.DEBUGGER_ERROR, message) if self.vm.failure else None

    @cached_property
    def peer(self) -> int:
        """The object id of the ``QuorumPeer``."""
        return self.vm.find_instance("quorum.QuorumPeer")

    @property
    def role(self) -> Role:
        """The server's current role (``QuorumPeer.state``)."""
        return Role(self.vm.read_string(self.vm.read_field(self.peer, "state.name")).lower())

    @property
    def round(self) -> int:
        """The server's election round (``FastLeaderElection.logicalclock``)."""
        return int(self.vm.read_field(self.peer, "electionAlg.logicalclock.value"))

    @property
    def config_version(self) -> Zxid:
        """The version of the server's active configuration."""
        return unpack_zxid(self.vm.read_field(self.peer, "quorumVerifier.version"))

    @property
    def proposed_leader(self) -> int:
        """The sid that the server currently votes for (``FastLeaderElection.proposedLeader``)."""
        return int(self.vm.read_field(self.peer, "electionAlg.proposedLeader"))

    @property
    def elected_leader(self) -> int:
        """The sid that won the server's last election (``QuorumPeer.currentVote``)."""
        return int(self.vm.read_field(self.peer, "currentVote.id"))

    def clear_votes(self) -> None:
        """Before an election, discard the votes already received (``recvqueue``) and those kept for resending."""
        hit = self.await_hit("election")
        for votes in ("manager.lastMessageSent", "recvqueue"):
            self.vm.invoke(hit.thread, self.vm.read_field(self.peer, f"electionAlg.{votes}"), "clear")

    def connect_to_leader(self) -> None:
        """Resume a learner at ``connectToLeader``."""
        self._earlier_sync_mode = self.vm.read_field(self.peer, "syncMode.value")
        self.resume_at("connect")

    def lose_snap(self, hit: BreakpointHit) -> None:
        """Resume a learner at ``deserializeSnapshot`` as if no part of the SNAP had arrived.

        It has already read the header and set ``syncMode``, which would make it reload its tree. In the model, that
        outcome is the delivery of the SNAP, followed by the end of the connection.
        """
        self.vm.write_field(self.vm.read_field(self.peer, "syncMode"), "value", self._earlier_sync_mode)
        self.vm.skip_method(hit)

    def write_orphaned_record(self, *, is_last: bool) -> None:
        """Make an orphaned log thread write one record.

        The thread exits after its first batch, so unless ``is_last`` the batch is kept open and committed explicitly.
        """
        hit = self.await_hit("orphan")
        server = self.vm.read_field(hit.caller, "zks")
        self.vm.write_field(server, "maxBatchSize", 1 if is_last else DEFAULT_BATCH_SIZE)
        self.vm.resume(hit)
        if not is_last:
            hit = self.await_hit("orphan")
            self.vm.invoke(hit.thread, hit.this, "commit")
            self.vm.write_field(server, "maxBatchSize", 1)

    def register_handler(self, learner: int) -> bool:
        """Associate a new ``LearnerHandler`` with ``learner``. Returns False if no new handler has appeared yet.

        Suspended threads of the learner's previous handler get an ``IOException``, since their connection is closed.
        """
        with self.vm.changed:
            hits = [hit for point in self.breakpoints.values() for hit in point.hits]
        new_handlers = {
            hit.captured["handler"] for hit in hits if hit.captured.get("kind") in HANDSHAKE_PACKETS
        } - self.learner_by_handler.keys()
        if not new_handlers:
            return False
        for hit in hits:
            if self.learner_by_handler.get(hit.captured.get("handler", 0)) == learner:
                self.vm.throw_io_exception(hit)
        self.learner_by_handler = {
            handler: 0 if sid == learner else sid for handler, sid in self.learner_by_handler.items()
        }
        self.learner_by_handler[new_handlers.pop()] = learner
        return True

    # -- waiting for and resuming threads --

    def find_hit(
        self, name: str, learner: int | None = None, kind: str | None = None
    ) -> BreakpointHit | None:
        """Return the oldest hit of the breakpoint ``name``, optionally filtered by learner and packet kind, or None.

        The name ``orphan`` selects the orphaned threads at the ``log`` breakpoint, which ``log`` itself excludes.
        """
        is_orphan, name = name == "orphan", name.replace("orphan", "log")
        with self.vm.changed:
            return next(
                (
                    hit
                    for hit in self.breakpoints[name].hits
                    if (hit.thread in self.orphaned_threads) == is_orphan
                    and learner in (None, self.learner_by_handler.get(hit.captured.get("handler", 0)))
                    and kind in (None, hit.captured.get("kind"))
                ),
                None,
            )

    def await_hit(self, name: str, learner: int | None = None, kind: str | None = None) -> BreakpointHit:
        """Wait until `find_hit` finds a matching hit and return it. Raises `StepFailedError` on timeout."""
        return self.wait_until(
            lambda: self.find_hit(name, learner, kind),
            lambda: self._describe_missing_hit(name, learner, kind),
        )

    def await_startup(self) -> None:
        """Wait until the JVM has started and reached its first election, which takes seconds of CPU time."""
        self.wait_until(
            lambda: self.find_hit("election"),
            lambda: self._describe_missing_hit("election", None, None),
            BREAKPOINT_TIMEOUT * 6,
        )

    def wait_until[T](
        self,
        condition: Callable[[], T | None],
        on_timeout: Callable[[], Divergence],
        timeout: float = BREAKPOINT_TIMEOUT,
    ) -> T:
        """Poll ``condition`` and return its first truthy result.

        Raises:
            StepFailedError: The timeout expired, the JVM exited, or the debugger failed.
        """
        has_expired = self._start_timer(timeout)
        while not (result := condition()):
            if failure := self.debugger_failure:
                raise StepFailedError(failure)
            if self.vm.has_ended:
                raise StepFailedError(Divergence(DivergenceKind.SERVER_EXITED, f"server {self.sid} exited"))
            if has_expired():
                raise StepFailedError(on_timeout())
            time.sleep(0.005)
        return result

    def resume_at(self, name: str, learner: int | None = None, kind: str | None = None) -> None:
        """Wait for a matching hit of the breakpoint ``name`` and resume its thread."""
        hit = self.await_hit(name, learner, kind)
        if name == "election":
            self.main_thread = hit.thread
        self.vm.resume(hit)

    def release(self) -> None:
        """Let the server run freely. The debugger stays attached, so that it can still simulate a timeout."""
        if hit := self.find_hit("election"):
            self.main_thread = hit.thread
        self.vm.release()

    @property
    def suspended_summary(self) -> str:
        """A description of every suspended thread and its breakpoint, for error messages."""
        with self.vm.changed:
            descriptions = [
                f"{hit.thread_name} at {hit.breakpoint.method}"
                + (f" ({kind})" if (kind := hit.captured.get("kind")) else "")
                for point in self.breakpoints.values()
                for hit in point.hits
            ]
        return f"suspended threads: {', '.join(descriptions) or 'none'}"

    def _describe_missing_hit(self, name: str, learner: int | None, kind: str | None) -> Divergence:
        """Return the divergence for a breakpoint that no thread reached, listing where the threads are instead."""
        point = self.breakpoints[name.replace("orphan", "log")]
        location = f"{point.class_name}.{point.method}" + (f" with {kind}" if kind else "")
        for_learner = f" for server {learner}" if learner is not None else ""
        return Divergence(
            DivergenceKind.BREAKPOINT_NOT_REACHED,
            f"server {self.sid} did not reach {location}{for_learner} ({self.suspended_summary})",
            location,
        )
