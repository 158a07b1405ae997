"""Single votes, with ``--election fine``: which of them arrives, and when a candidate has waited long enough.

A candidate says its vote again and again, and once more over each new connection; the model has the newest one alone.
So all votes wait at the door of whom they are for, and a step lets in the one that the model has there. Those before it
are turned away, as if a newer one had taken their place in time (``QuorumCnxManager.queueSendMap``).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.conformance.apache.jdwp import Breakpoint, BreakpointHit
from zabcheck.formats.config import config_string
from zabcheck.formats.wire.election_messages import ElectionDecoder, VoteMessage
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.implementation.wire.notifications import decode_notification
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.protocol.election import NULL_VOTE, get_proposed_vote
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

if TYPE_CHECKING:
    from zabcheck.conformance.apache.ensemble import DebuggedEnsemble
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.server import Server


def make_election_breakpoints(server: DebuggedServer) -> dict[str, Breakpoint]:
    """The places where votes wait, and candidates that a quorum agrees with."""

    def is_decision(stop: BreakpointHit) -> bool:
        """A quorum has the vote of a candidate, who now waits for a better one (``finalizeWait``)."""
        votes = stop.vm.read_field(stop.read_argument("ackSet"), "map.size")
        return server.role is Role.LOOKING and bool(votes > stop.vm.read_field(stop.this, "half"))

    return {
        "vote": Breakpoint("quorum.QuorumCnxManager", "addToRecvQueue", "^RecvWorker", _decode_vote),
        "decision": Breakpoint("quorum.flexible.QuorumMaj", "containsQuorum", "^QuorumPeer", is_decision),
    }


def make_reconfig_breakpoints(server: DebuggedServer) -> dict[str, Breakpoint]:
    """The place at which a vote is lost that would bring a later configuration, until the model has that step."""

    def is_held(stop: BreakpointHit) -> bool:
        _decode_vote(stop)
        is_later = stop.captured["version"] > server.config_version
        # One that is held before its first election votes for nobody, which ends an election with weights.
        said = stop.captured["vote"]
        is_void = said and (said.round, said.role) == (0, Role.LOOKING) and not server.find_hit("election")
        if (
            stop.captured["version"] != server.adoptable_version if is_later else is_void
        ) and server.role is Role.LOOKING:
            stop.vm.force_early_return(stop)
        return False

    return {"vote": Breakpoint("quorum.QuorumCnxManager", "addToRecvQueue", "^RecvWorker", is_held)}


def _decode_vote(stop: BreakpointHit) -> bool:
    message = stop.read_argument("msg")
    body = stop.vm.read_bytes(stop.vm.read_field(message, "buffer.hb"))
    (said,) = ElectionDecoder(from_initiator=False).feed(len(body).to_bytes(4, "big") + body)
    stop.captured["sender"] = stop.vm.read_field(message, "sid")
    stop.captured["vote"] = decode_notification(said) if isinstance(said, VoteMessage) else None
    stop.captured["version"] = (
        config_string.decode_configuration(said.config).version
        if isinstance(said, VoteMessage)
        else ZERO_ZXID
    )
    return True


class ElectionSteps:
    """The steps of an election."""

    _ensemble: DebuggedEnsemble
    _servers: dict[int, DebuggedServer]
    _before: State

    def process_notification(self, receiver: int, sender: int) -> None:
        server = self._servers[receiver]
        expected = self._before.mail[receiver][sender].content
        if self._before.servers[receiver].proposal:
            server.will_lead = expected.vote.leader == receiver
        server.vm.resume(self._await_vote(server, sender, expected))

    def _await_vote(self, server: DebuggedServer, sender: int, expected: Notification) -> BreakpointHit:
        """A vote at the door of whom it is for; older ones before it are turned away."""
        others: list[Notification] = []

        def arrived() -> BreakpointHit | None:
            counting = self._servers[sender].find_hit("decision") if sender in self._servers else None
            if counting and not self._before.servers[sender].finalizing:
                counting.vm.resume(counting)  # a quorum that follows one who does not lead decides nothing
            for stop in _list_held_votes(server, sender):
                if stop.captured["vote"] == expected:
                    return stop
                others[:] = [stop.captured["vote"]]
                server.vm.skip_method(stop)
            return None

        stop: BreakpointHit = server.wait_until(
            arrived,
            lambda: (
                f"server {sender} does not tell server {server.sid}: {expected}"
                + (f"; it said last: {others[0]}" if others else "")
            ),
        )
        return stop

    def _await_votes_in_flight(self, sender: int) -> None:
        """Let the votes of a server that is about to crash arrive where they are under way to."""
        for receiver, server in self._servers.items():
            if receiver != sender and not self._before.are_apart(receiver, sender):
                box = self._before.mail[receiver][sender]
                if not box.is_empty:
                    self._await_vote(server, sender, box.content)

    def election_connection_reset(self, receiver: int, sender: int) -> None:
        """It breaks with a vote that one of them has just got, and connects again, as for the next vote."""

        def breaks() -> bool:
            for to, other in ((receiver, sender), (sender, receiver)):
                vm = self._servers[to].vm
                for stop in _list_held_votes(self._servers[to], other):
                    if vm.read_field(stop.caller, "running"):
                        vm.invoke(stop.thread, vm.read_field(stop.caller, "sw"), "finish", "()Z")
                        vm.invoke(stop.thread, stop.this, "connectAll")
                        vm.skip_method(stop)
                        return True
            return False

        self._servers[receiver].wait_until(
            breaks, lambda: f"servers {receiver} and {sender} do not tell each other a vote"
        )

    def finalize_election(self, server: int) -> None:
        self._servers[server].will_lead = get_proposed_vote(self._before.servers[server]).leader == server

    def resend_notifications(self, server: int) -> None:
        """It does so by itself, again and again, until a quorum has its vote: so it is waited for now."""
        me = self._before.servers[server]
        deaf = {sid: other.deaf for sid, other in self._before.servers.items()}
        assert me.proposal is not None  # noqa: S101 - a candidate has a vote
        for receiver, other in self._servers.items():
            if receiver != server and not (deaf[receiver] or self._before.are_apart(receiver, server)):
                self._await_vote(other, server, Notification(me.proposal, me.round, Role.LOOKING))

    def _advance_election(self, me: Server) -> None:
        """Let a candidate go on until its vote and its role are those of the model."""
        server = self._servers[me.sid]
        if server.find_hit("election"):
            self._start_election(server)

        def agrees() -> bool:
            is_same = server.role is me.role and (
                me.proposal is None or _read_proposal(server) == (me.round, me.proposal)
            )
            stop = server.find_hit("decision")
            if stop and not (is_same and me.finalizing):
                server.vm.resume(stop)
                return False
            return is_same and bool(stop) == me.finalizing

        server.wait_until(agrees, lambda: _describe_vote_mismatch(server, me))
        if me.is_learner:
            server.await_hit("connect")

    def _start_election(self, server: DebuggedServer) -> None:
        """Let a server begin an election, and wait for its first vote."""
        before = server.round
        server.resume_at("election")
        server.wait_until(lambda: server.round > before, lambda: f"server {server.sid} does not vote")


def _list_held_votes(server: DebuggedServer, sender: int) -> list[BreakpointHit]:
    """The votes of a server that wait at the door of another."""
    with server.vm.changed:
        return [stop for stop in server.breakpoints["vote"].hits if stop.captured["sender"] == sender]


def _read_proposal(server: DebuggedServer) -> tuple[int, Vote]:
    """The round and the vote of a candidate (``FastLeaderElection.getVote``)."""
    leader, last, epoch = (
        server.vm.read_field(server.peer, f"electionAlg.{name}")
        for name in ("proposedLeader", "proposedZxid", "proposedEpoch")
    )
    return server.round, NULL_VOTE if leader < 0 else Vote(leader, unpack_zxid(last), epoch)


def _describe_vote_mismatch(server: DebuggedServer, me: Server) -> str:
    round_, vote = _read_proposal(server)
    has = f"is {server.role.value} and votes {vote} in round {round_}"
    said = f"{me.role.value}" + (f" and votes {me.proposal} in round {me.round}" if me.proposal else "")
    waits = ", with a quorum" * bool(server.find_hit("decision")), ", with a quorum" * me.finalizing
    return f"server {server.sid} {has}{waits[0]}, in the model it is {said}{waits[1]}"
