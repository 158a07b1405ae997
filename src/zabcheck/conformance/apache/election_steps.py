"""Single votes, with ``--election fine``: which of them arrives, and when a candidate has waited long enough.

A candidate says its vote again and again, and once more over each new connection; the model has the newest one alone.
So all votes wait at the door of whom they are for, and a step lets in the one that the model has there. Those before it
are turned away, as if a newer one had taken their place in time (``QuorumCnxManager.queueSendMap``).
"""



from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.conformance.apache.jdwp import Place, Stop
from zabcheck.formats.config import config_string
from zabcheck.formats.wire.election_messages import ElectionDecoder, VoteMessage
from zabcheck.formats.zxids import zxid
from zabcheck.implementation.wire.notifications import decoded
from zabcheck.model.transaction import NONE
from zabcheck.model.zookeeper.protocol.election import NOBODY, candidate
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

if TYPE_CHECKING:
    from zabcheck.conformance.apache.ensemble import Company
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.server import Server


def places(server: DebuggedServer) -> dict[str, Place]:
    """The places where votes wait, and candidates that a quorum agrees with."""

    def is_decision(stop: Stop) -> bool:
        """A quorum has the vote of a candidate, who now waits for a better one (``finalizeWait``)."""
        votes = stop.vm.look(stop.argument("ackSet"), "map.size")
        return server.role is Role.LOOKING and bool(votes > stop.vm.look(stop.this, "half"))

    return {
        "vote": Place("quorum.QuorumCnxManager", "addToRecvQueue", "^RecvWorker", _is_vote),
        "decision": Place("quorum.flexible.QuorumMaj", "containsQuorum", "^QuorumPeer", is_decision),
    }


def later_configurations(server: DebuggedServer) -> dict[str, Place]:
    """The place at which a vote is lost that would bring a later configuration, until the model has that step."""

    def is_held(stop: Stop) -> bool:
        _is_vote(stop)
        is_later = stop.seen["version"] > server.version
        # One that is held before its first election votes for nobody, which ends an election with weights.
        said = stop.seen["vote"]
        is_void = said and (said.round, said.role) == (0, Role.LOOKING) and not server.standing("election")
        if (stop.seen["version"] != server.adopts if is_later else is_void) and server.role is Role.LOOKING:
            stop.vm.cancel(stop)
        return False

    return {"vote": Place("quorum.QuorumCnxManager", "addToRecvQueue", "^RecvWorker", is_held)}


def _is_vote(stop: Stop) -> bool:
    message = stop.argument("msg")
    body = stop.vm.content(stop.vm.look(message, "buffer.hb"))
    (said,) = ElectionDecoder(connected=False).feed(len(body).to_bytes(4, "big") + body)
    stop.seen["sender"] = stop.vm.look(message, "sid")
    stop.seen["vote"] = decoded(said) if isinstance(said, VoteMessage) else None
    stop.seen["version"] = (
        config_string.decoded(said.config).version if isinstance(said, VoteMessage) else NONE
    )
    return True


class Ballots:
    """The steps of an election."""

    _company: Company
    _servers: dict[int, DebuggedServer]
    _before: State

    def process_notification(self, receiver: int, sender: int) -> None:
        server = self._servers[receiver]
        expected = self._before.mail[receiver][sender].content
        if self._before.servers[receiver].proposal:
            server.leads = expected.vote.leader == receiver
        server.vm.let_go(self._awaited(server, sender, expected))

    def _awaited(self, server: DebuggedServer, sender: int, expected: Notification) -> Stop:
        """A vote at the door of whom it is for; older ones before it are turned away."""
        others: list[Notification] = []

        def arrived() -> Stop | None:
            counting = self._servers[sender].standing("decision") if sender in self._servers else None
            if counting and not self._before.servers[sender].finalizing:
                counting.vm.let_go(counting)  # a quorum that follows one who does not lead decides nothing
            for stop in _waiting(server, sender):
                if stop.seen["vote"] == expected:
                    return stop
                others[:] = [stop.seen["vote"]]
                server.vm.skip(stop)
            return None

        stop: Stop = server.until(
            arrived,
            lambda: (
                f"server {sender} does not tell server {server.sid}: {expected}"
                + (f"; it said last: {others[0]}" if others else "")
            ),
        )
        return stop

    def _leave_votes(self, sender: int) -> None:
        """Let the votes of a server that is about to crash arrive where they are under way to."""
        for receiver, server in self._servers.items():
            if receiver != sender and not self._before.are_apart(receiver, sender):
                box = self._before.mail[receiver][sender]
                if not box.is_empty:
                    self._awaited(server, sender, box.content)

    def election_connection_reset(self, receiver: int, sender: int) -> None:
        """It breaks with a vote that one of them has just got, and connects again, as for the next vote."""

        def breaks() -> bool:
            for to, other in ((receiver, sender), (sender, receiver)):
                vm = self._servers[to].vm
                for stop in _waiting(self._servers[to], other):
                    if vm.look(stop.caller, "running"):
                        vm.call(stop.thread, vm.look(stop.caller, "sw"), "finish", "()Z")
                        vm.call(stop.thread, stop.this, "connectAll")
                        vm.skip(stop)
                        return True
            return False

        self._servers[receiver].until(
            breaks, lambda: f"servers {receiver} and {sender} do not tell each other a vote"
        )

    def finalize_election(self, server: int) -> None:
        self._servers[server].leads = candidate(self._before.servers[server]).leader == server

    def resend_notifications(self, server: int) -> None:
        """It does so by itself, again and again, until a quorum has its vote: so it is waited for now."""
        me = self._before.servers[server]
        deaf = {sid: other.deaf for sid, other in self._before.servers.items()}
        assert me.proposal is not None  # noqa: S101 - a candidate has a vote
        for receiver, other in self._servers.items():
            if receiver != server and not (deaf[receiver] or self._before.are_apart(receiver, server)):
                self._awaited(other, server, Notification(me.proposal, me.round, Role.LOOKING))

    def _follow(self, me: Server) -> None:
        """Let a candidate go on until its vote and its role are those of the model."""
        server = self._servers[me.sid]
        if server.standing("election"):
            self._vote(server)

        def agrees() -> bool:
            is_same = server.role is me.role and (
                me.proposal is None or _ballot(server) == (me.round, me.proposal)
            )
            stop = server.standing("decision")
            if stop and not (is_same and me.finalizing):
                server.vm.let_go(stop)
                return False
            return is_same and bool(stop) == me.finalizing

        server.until(agrees, lambda: _difference(server, me))
        if me.is_learning:
            server.wait_for("connect")

    def _vote(self, server: DebuggedServer) -> None:
        """Let a server begin an election, and wait for its first vote."""
        before = server.round
        server.go_on("election")
        server.until(lambda: server.round > before, lambda: f"server {server.sid} does not vote")


def _waiting(server: DebuggedServer, sender: int) -> list[Stop]:
    """The votes of a server that wait at the door of another."""
    with server.vm.changed:
        return [stop for stop in server.places["vote"].standing if stop.seen["sender"] == sender]


def _ballot(server: DebuggedServer) -> tuple[int, Vote]:
    """The round and the vote of a candidate (``FastLeaderElection.getVote``)."""
    leader, last, epoch = (
        server.vm.look(server.peer, f"electionAlg.{name}")
        for name in ("proposedLeader", "proposedZxid", "proposedEpoch")
    )
    return server.round, NOBODY if leader < 0 else Vote(leader, zxid(last), epoch)


def _difference(server: DebuggedServer, me: Server) -> str:
    round_, vote = _ballot(server)
    has = f"is {server.role.value} and votes {vote} in round {round_}"
    said = f"{me.role.value}" + (f" and votes {me.proposal} in round {me.round}" if me.proposal else "")
    waits = ", with a quorum" * bool(server.standing("decision")), ", with a quorum" * me.finalizing
    return f"server {server.sid} {has}{waits[0]}, in the model it is {said}{waits[1]}"
