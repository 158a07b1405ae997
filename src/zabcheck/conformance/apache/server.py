"""A server of Apache ZooKeeper whose threads stand wherever a step of the model ends and the next one begins."""

from __future__ import annotations

import time
from functools import cached_property
from typing import TYPE_CHECKING, Any

from zabcheck.conformance.apache.jdwp import Debugger, Place, Stop
from zabcheck.formats.wire.quorum_packets import TYPES
from zabcheck.formats.zxids import zxid
from zabcheck.model.transaction import NONE, Zxid
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from collections.abc import Callable

PATIENCE = 20.0
"""Seconds after which a thread that has not come to a place is taken for one that will not."""

MANY = 1000
"""Records in a batch of the log thread, unless something else is configured (``zookeeper.maxBatchSize``)."""
FIRST = {"FOLLOWERINFO", "OBSERVERINFO"}
FROM_LEARNERS = FIRST | {"ACKEPOCH", "ACK"}
HOUSEKEEPING = {"PING", "REVALIDATE", "SYNC", ""}
"""Packets of no concern to the model; one without a type ends the thread that sends (``proposalOfDeath``)."""


class Refused(Exception):  # noqa: N818 - an outcome of a step, not a mistake
    """A server does not take a step of the model: no thread of it is at the place where that would begin."""


class DebuggedServer:
    """One process. ``leads`` says whether the election that it takes part in next will make it the leader."""

    def __init__(
        self,
        sid: int,
        port: int,
        is_running: Callable[[], bool],
        more: Callable[[DebuggedServer], dict[str, Place]] | None,
    ) -> None:
        self.sid, self.leads = sid, False
        self.vm = vm = Debugger("127.0.0.1", port, is_running)
        self.learners: dict[int, int] = {}
        """the learner of each ``LearnerHandler``, by the handler's object"""
        self.orphans: set[int] = set()
        """the log threads that have outlived their server (ZOOKEEPER-4712)"""
        self.adopts = NONE
        """the version of a later configuration that a vote may bring"""
        self.main = 0
        """the thread ``QuorumPeer``"""
        self.places = {
            "election": Place("quorum.FastLeaderElection", "lookForLeader", "QuorumPeer"),
            "connect": Place("quorum.Learner", "connectToLeader", "QuorumPeer"),
            "received": Place("util.MessageTracker", "trackReceived", "LearnerHandler", self._is_received),
            "newleader": Place("quorum.Leader", "getQuorumVerifierBytes", "LearnerHandler", self._is_handler),
            "written": Place("util.MessageTracker", "trackSent", "LearnerHandler", self._is_written),
            "send": Place("quorum.LearnerHandler", "packetSize", "^Sender-", self._is_sent),
            "leave": Place("quorum.Learner", "shutdown", "QuorumPeer"),
            "restore": Place("ZKDatabase", "deserializeSnapshot", "QuorumPeer"),
            "save": Place("persistence.FileTxnSnapLog", "save", "QuorumPeer", lambda _: not self.leads),
            "epoch": Place("quorum.QuorumPeer", "setCurrentEpoch", "QuorumPeer", lambda _: not self.leads),
            "acknowledge": Place("quorum.Learner", "writePacket", "QuorumPeer", self._is_acknowledgement),
            "serve": Place("quorum.QuorumPeer", "updateElectionVote", "QuorumPeer", lambda _: not self.leads),
            "log": Place("ZKDatabase", "append", "SyncThread|QuorumPeer", self._is_record),
            "apply": Place(
                "FinalRequestProcessor", "processRequest", "", lambda stop: self._is_write(stop, "request")
            ),
            **(more(self) if more else {}),
        }
        for place in self.places.values():
            vm.hold(place)
        vm.begin()

    # -- the threads that stand, and those that are not held --

    def _is_received(self, stop: Stop) -> bool:
        """A packet that a leader has read, and that has done nothing yet."""
        stop.seen["kind"] = TYPES[stop.argument("packetType")]
        return stop.seen["kind"] in FROM_LEARNERS and self._is_handler(stop)

    def _is_handler(self, stop: Stop) -> bool:
        stop.seen["handler"] = stop.caller
        return True

    def _is_sent(self, stop: Stop) -> bool:
        """A packet that is about to be sent; all before it leave first, since they would wait for it in a buffer."""
        self._is_handler(stop)
        vm, handler = stop.vm, stop.seen["handler"]
        vm.call(stop.thread, vm.look(handler, "bufferedOutput"), "flush")
        stop.seen["kind"] = TYPES.get(vm.look(stop.argument("p"), "type"), "").removesuffix("ANDACTIVATE")
        return stop.seen["kind"] not in HOUSEKEEPING

    def _is_written(self, stop: Stop) -> bool:
        """A packet that the handler writes itself, and that has not left its buffer."""
        stop.seen["kind"] = TYPES[stop.argument("packetType")]
        return stop.seen["kind"] == "LEADERINFO" and self._is_handler(stop)

    def _is_acknowledgement(self, stop: Stop) -> bool:
        return TYPES[stop.vm.look(stop.argument("pp"), "type")] == "ACK"

    def _is_record(self, stop: Stop) -> bool:
        """A record for the log: from the queue of the log thread, or one that a learner was synchronized with."""
        stop.seen["kind"] = "synced" if "QuorumPeer" in stop.name else "queued"
        return self._is_write(stop, "si")

    def _is_write(self, stop: Stop, name: str) -> bool:
        """A request with a header changes the tree; all others are of no concern to the model."""
        return bool(stop.vm.look(stop.argument(name), "hdr"))

    @cached_property
    def peer(self) -> int:
        """The object ``QuorumPeer``."""
        return self.vm.instance("quorum.QuorumPeer")

    @property
    def role(self) -> Role:
        """The role that it takes itself to have (``QuorumPeer.state``)."""
        return Role(self.vm.string(self.vm.look(self.peer, "state.name")).lower())

    @property
    def round(self) -> int:
        """The election that it takes part in (``FastLeaderElection.logicalclock``)."""
        return int(self.vm.look(self.peer, "electionAlg.logicalclock.value"))

    @property
    def version(self) -> Zxid:
        """The version of the configuration that it goes by."""
        return zxid(self.vm.look(self.peer, "quorumVerifier.version"))

    @property
    def vote(self) -> int:
        """The server that it wants to lead (``FastLeaderElection.proposedLeader``)."""
        return int(self.vm.look(self.peer, "electionAlg.proposedLeader"))

    @property
    def elected(self) -> int:
        """The server that its last election named (``QuorumPeer.currentVote``)."""
        return int(self.vm.look(self.peer, "currentVote.id"))

    def forget_votes(self) -> None:
        """Drop the votes that came before it began to look for a leader (``recvqueue``), and its own old ones."""
        stop = self.wait_for("election")
        for votes in ("manager.lastMessageSent", "recvqueue"):
            self.vm.call(stop.thread, self.vm.look(self.peer, f"electionAlg.{votes}"), "clear")

    def write_orphan(self, *, is_last: bool) -> None:
        """Let a log thread that has outlived its server write a record, in one batch with the next if there is one."""
        stop = self.wait_for("orphan")
        server = self.vm.look(stop.caller, "zks")
        self.vm.change(server, "maxBatchSize", 1 if is_last else MANY)
        self.vm.let_go(stop)
        if not is_last:
            stop = self.wait_for("orphan")
            self.vm.call(stop.thread, stop.this, "commit")
            self.vm.change(server, "maxBatchSize", 1)

    def queued(self, learner: int) -> int:
        """The number of packets that a learner will be sent, with the one that the thread for that stands with."""
        handler = next((handler for handler, sid in self.learners.items() if sid == learner), 0)
        waiting: int = self.vm.look(handler, "queuedPackets.count.value")
        return waiting + bool(self.standing("send", learner))

    def welcome(self, learner: int) -> bool:
        """Note which handler is that of a learner who has just connected; false if there is no new one yet.

        The threads of an earlier one, if they still stand somewhere, fail: their connection is gone.
        """
        with self.vm.changed:
            standing = [stop for place in self.places.values() for stop in place.standing]
        come = {
            stop.seen["handler"] for stop in standing if stop.seen.get("kind") in FIRST
        } - self.learners.keys()
        if not come:
            return False
        for stop in standing:
            if self.learners.get(stop.seen.get("handler", 0)) == learner:
                self.vm.fail(stop)
        self.learners = {handler: 0 if sid == learner else sid for handler, sid in self.learners.items()}
        self.learners[come.pop()] = learner
        return True

    # -- steps --

    def standing(self, place: str, learner: int | None = None, kind: str | None = None) -> Stop | None:
        """The first thread that stands at a place, for this learner, with a packet of this kind.

        ``orphan`` is the place of a log thread that has outlived its server, where it stands as before.
        """
        is_orphan, place = place == "orphan", place.replace("orphan", "log")
        with self.vm.changed:
            return next(
                (
                    stop
                    for stop in self.places[place].standing
                    if (stop.thread in self.orphans) == is_orphan
                    and learner in (None, self.learners.get(stop.seen.get("handler", 0)))
                    and kind in (None, stop.seen.get("kind"))
                ),
                None,
            )

    def wait_for(self, place: str, learner: int | None = None, kind: str | None = None) -> Stop:
        """The same, once it has come."""
        stop: Stop = self.until(
            lambda: self.standing(place, learner, kind), lambda: self._missing(place, learner, kind)
        )
        return stop

    def has_begun(self) -> None:
        """Wait until the process looks for a leader for the first time, which takes it seconds of work."""
        self.until(
            lambda: self.standing("election"), lambda: self._missing("election", None, None), PATIENCE * 6
        )

    def until(self, done: Callable[[], Any], missing: Callable[[], str], patience: float = PATIENCE) -> Any:
        """The answer of ``done``, once it is true."""
        end = time.monotonic() + patience
        while not (found := done()):
            if self.vm.has_ended:
                raise Refused(f"server {self.sid} has ended")
            if self.vm.failure:
                raise Refused(f"the debugger of server {self.sid}: {self.vm.failure}")
            if time.monotonic() > end:
                raise Refused(missing())
            time.sleep(0.005)
        return found

    def go_on(self, place: str, learner: int | None = None, kind: str | None = None) -> None:
        """Let the first thread go on that stands there, or comes."""
        stop = self.wait_for(place, learner, kind)
        if place == "election":
            self.main = stop.thread
        self.vm.let_go(stop)

    def fail(self, place: str, learner: int | None = None, kind: str | None = None) -> None:
        """Let the first thread fail that stands there, or comes."""
        self.vm.fail(self.wait_for(place, learner, kind))

    @property
    def stands(self) -> str:
        """The threads that are held, and where, in words."""
        with self.vm.changed:
            stand = [
                f"{stop.name} at {stop.place.method}"
                + (f" ({kind})" if (kind := stop.seen.get("kind")) else "")
                for each in self.places.values()
                for stop in each.standing
            ]
        return f"it stands: {', '.join(stand) or 'nowhere'}"

    def _missing(self, place: str, learner: int | None, kind: str | None) -> str:
        wanted = self.places[place.replace("orphan", "log")]
        what = f"{wanted.owner}.{wanted.method}" + (f" with {kind}" if kind else "")
        whose = f" for server {learner}" if learner is not None else ""
        return f"server {self.sid} does not come to {what}{whose}; {self.stands}"
