"""A server of Apache ZooKeeper whose threads stand wherever a step of the model ends and the next one begins."""

from __future__ import annotations

import time
from functools import cached_property
from typing import TYPE_CHECKING, Any

from zabcheck.conformance.apache.jdwp import Breakpoint, BreakpointHit, JdwpClient
from zabcheck.formats.wire.quorum_packets import TYPE_NAMES
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.model.transaction import ZERO_ZXID, Zxid
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from collections.abc import Callable

BREAKPOINT_TIMEOUT = 20.0
"""Seconds after which a thread that has not come to a place is taken for one that will not."""

DEFAULT_BATCH_SIZE = 1000
"""Records in a batch of the log thread, unless something else is configured (``zookeeper.maxBatchSize``)."""
HANDSHAKE_PACKETS = {"FOLLOWERINFO", "OBSERVERINFO"}
LEARNER_PACKETS = HANDSHAKE_PACKETS | {"ACKEPOCH", "ACK"}
IGNORED_PACKETS = {"PING", "REVALIDATE", "SYNC", ""}
"""Packets of no concern to the model; one without a type ends the thread that sends (``proposalOfDeath``)."""


class StepFailedError(Exception):  # noqa: N818 - an outcome of a step, not a mistake
    """A server does not take a step of the model: no thread of it is at the place where that would begin."""


class DebuggedServer:
    """One process. ``leads`` says whether the election that it takes part in next will make it the leader."""

    def __init__(
        self,
        sid: int,
        port: int,
        is_running: Callable[[], bool],
        more: Callable[[DebuggedServer], dict[str, Breakpoint]] | None,
    ) -> None:
        self.sid, self.will_lead = sid, False
        self.vm = vm = JdwpClient("127.0.0.1", port, is_running)
        self.learner_by_handler: dict[int, int] = {}
        """the learner of each ``LearnerHandler``, by the handler's object"""
        self.orphaned_threads: set[int] = set()
        """the log threads that have outlived their server (ZOOKEEPER-4712)"""
        self.adoptable_version = ZERO_ZXID
        """the version of a later configuration that a vote may bring"""
        self.main_thread = 0
        """the thread ``QuorumPeer``"""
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
                "FinalRequestProcessor", "processRequest", "", lambda stop: self._is_write(stop, "request")
            ),
            **(more(self) if more else {}),
        }
        for place in self.breakpoints.values():
            vm.add_breakpoint(place)
        vm.start()

    # -- the threads that stand, and those that are not held --

    def _on_packet_received(self, stop: BreakpointHit) -> bool:
        """A packet that a leader has read, and that has done nothing yet."""
        stop.captured["kind"] = TYPE_NAMES[stop.read_argument("packetType")]
        return stop.captured["kind"] in LEARNER_PACKETS and self._capture_handler(stop)

    def _capture_handler(self, stop: BreakpointHit) -> bool:
        stop.captured["handler"] = stop.caller
        return True

    def _on_packet_send(self, stop: BreakpointHit) -> bool:
        """A packet that is about to be sent; all before it leave first, since they would wait for it in a buffer."""
        self._capture_handler(stop)
        vm, handler = stop.vm, stop.captured["handler"]
        vm.invoke(stop.thread, vm.read_field(handler, "bufferedOutput"), "flush")
        stop.captured["kind"] = TYPE_NAMES.get(
            vm.read_field(stop.read_argument("p"), "type"), ""
        ).removesuffix("ANDACTIVATE")
        return stop.captured["kind"] not in IGNORED_PACKETS

    def _on_packet_written(self, stop: BreakpointHit) -> bool:
        """A packet that the handler writes itself, and that has not left its buffer."""
        stop.captured["kind"] = TYPE_NAMES[stop.read_argument("packetType")]
        return stop.captured["kind"] == "LEADERINFO" and self._capture_handler(stop)

    def _is_acknowledgement(self, stop: BreakpointHit) -> bool:
        return TYPE_NAMES[stop.vm.read_field(stop.read_argument("pp"), "type")] == "ACK"

    def _on_log_append(self, stop: BreakpointHit) -> bool:
        """A record for the log: from the queue of the log thread, or one that a learner was synchronized with."""
        stop.captured["kind"] = "synced" if "QuorumPeer" in stop.thread_name else "queued"
        return self._is_write(stop, "si")

    def _is_write(self, stop: BreakpointHit, name: str) -> bool:
        """A request with a header changes the tree; all others are of no concern to the model."""
        return bool(stop.vm.read_field(stop.read_argument(name), "hdr"))

    @cached_property
    def peer(self) -> int:
        """The object ``QuorumPeer``."""
        return self.vm.find_instance("quorum.QuorumPeer")

    @property
    def role(self) -> Role:
        """The role that it takes itself to have (``QuorumPeer.state``)."""
        return Role(self.vm.read_string(self.vm.read_field(self.peer, "state.name")).lower())

    @property
    def round(self) -> int:
        """The election that it takes part in (``FastLeaderElection.logicalclock``)."""
        return int(self.vm.read_field(self.peer, "electionAlg.logicalclock.value"))

    @property
    def config_version(self) -> Zxid:
        """The version of the configuration that it goes by."""
        return unpack_zxid(self.vm.read_field(self.peer, "quorumVerifier.version"))

    @property
    def proposed_leader(self) -> int:
        """The server that it wants to lead (``FastLeaderElection.proposedLeader``)."""
        return int(self.vm.read_field(self.peer, "electionAlg.proposedLeader"))

    @property
    def elected_leader(self) -> int:
        """The server that its last election named (``QuorumPeer.currentVote``)."""
        return int(self.vm.read_field(self.peer, "currentVote.id"))

    def clear_votes(self) -> None:
        """Drop the votes that came before it began to look for a leader (``recvqueue``), and its own old ones."""
        stop = self.await_hit("election")
        for votes in ("manager.lastMessageSent", "recvqueue"):
            self.vm.invoke(stop.thread, self.vm.read_field(self.peer, f"electionAlg.{votes}"), "clear")

    def write_orphaned_record(self, *, is_last: bool) -> None:
        """Let a log thread that has outlived its server write a record, in one batch with the next if there is one."""
        stop = self.await_hit("orphan")
        server = self.vm.read_field(stop.caller, "zks")
        self.vm.write_field(server, "maxBatchSize", 1 if is_last else DEFAULT_BATCH_SIZE)
        self.vm.resume(stop)
        if not is_last:
            stop = self.await_hit("orphan")
            self.vm.invoke(stop.thread, stop.this, "commit")
            self.vm.write_field(server, "maxBatchSize", 1)

    def count_queued_packets(self, learner: int) -> int:
        """The number of packets that a learner will be sent, with the one that the thread for that stands with."""
        handler = next((handler for handler, sid in self.learner_by_handler.items() if sid == learner), 0)
        waiting: int = self.vm.read_field(handler, "queuedPackets.count.value")
        return waiting + bool(self.find_hit("send", learner))

    def register_handler(self, learner: int) -> bool:
        """Note which handler is that of a learner who has just connected; false if there is no new one yet.

        The threads of an earlier one, if they still stand somewhere, fail: their connection is gone.
        """
        with self.vm.changed:
            standing = [stop for place in self.breakpoints.values() for stop in place.hits]
        come = {
            stop.captured["handler"] for stop in standing if stop.captured.get("kind") in HANDSHAKE_PACKETS
        } - self.learner_by_handler.keys()
        if not come:
            return False
        for stop in standing:
            if self.learner_by_handler.get(stop.captured.get("handler", 0)) == learner:
                self.vm.throw_io_exception(stop)
        self.learner_by_handler = {
            handler: 0 if sid == learner else sid for handler, sid in self.learner_by_handler.items()
        }
        self.learner_by_handler[come.pop()] = learner
        return True

    # -- steps --

    def find_hit(
        self, place: str, learner: int | None = None, kind: str | None = None
    ) -> BreakpointHit | None:
        """The first thread that stands at a place, for this learner, with a packet of this kind.

        ``orphan`` is the place of a log thread that has outlived its server, where it stands as before.
        """
        is_orphan, place = place == "orphan", place.replace("orphan", "log")
        with self.vm.changed:
            return next(
                (
                    stop
                    for stop in self.breakpoints[place].hits
                    if (stop.thread in self.orphaned_threads) == is_orphan
                    and learner in (None, self.learner_by_handler.get(stop.captured.get("handler", 0)))
                    and kind in (None, stop.captured.get("kind"))
                ),
                None,
            )

    def await_hit(self, place: str, learner: int | None = None, kind: str | None = None) -> BreakpointHit:
        """The same, once it has come."""
        stop: BreakpointHit = self.wait_until(
            lambda: self.find_hit(place, learner, kind),
            lambda: self._describe_missing_hit(place, learner, kind),
        )
        return stop

    def await_startup(self) -> None:
        """Wait until the process looks for a leader for the first time, which takes it seconds of work."""
        self.wait_until(
            lambda: self.find_hit("election"),
            lambda: self._describe_missing_hit("election", None, None),
            BREAKPOINT_TIMEOUT * 6,
        )

    def wait_until(
        self, done: Callable[[], Any], missing: Callable[[], str], patience: float = BREAKPOINT_TIMEOUT
    ) -> Any:
        """The answer of ``done``, once it is true."""
        end = time.monotonic() + patience
        while not (found := done()):
            if self.vm.has_ended:
                raise StepFailedError(f"server {self.sid} has ended")
            if self.vm.failure:
                raise StepFailedError(f"the debugger of server {self.sid}: {self.vm.failure}")
            if time.monotonic() > end:
                raise StepFailedError(missing())
            time.sleep(0.005)
        return found

    def resume_at(self, place: str, learner: int | None = None, kind: str | None = None) -> None:
        """Let the first thread go on that stands there, or comes."""
        stop = self.await_hit(place, learner, kind)
        if place == "election":
            self.main_thread = stop.thread
        self.vm.resume(stop)

    def fail_at(self, place: str, learner: int | None = None, kind: str | None = None) -> None:
        """Let the first thread fail that stands there, or comes."""
        self.vm.throw_io_exception(self.await_hit(place, learner, kind))

    @property
    def suspended_summary(self) -> str:
        """The threads that are held, and where, in words."""
        with self.vm.changed:
            stand = [
                f"{stop.thread_name} at {stop.breakpoint.method}"
                + (f" ({kind})" if (kind := stop.captured.get("kind")) else "")
                for each in self.breakpoints.values()
                for stop in each.hits
            ]
        return f"it stands: {', '.join(stand) or 'nowhere'}"

    def _describe_missing_hit(self, place: str, learner: int | None, kind: str | None) -> str:
        wanted = self.breakpoints[place.replace("orphan", "log")]
        what = f"{wanted.class_name}.{wanted.method}" + (f" with {kind}" if kind else "")
        whose = f" for server {learner}" if learner is not None else ""
        return f"server {self.sid} does not come to {what}{whose}; {self.suspended_summary}"
