"""Replay of ``--election fine``: controls the delivery of each vote and the expiry of ``finalizeWait``.

A real candidate resends its vote repeatedly, and again on every new connection, whereas the model's mailbox holds only
the latest vote. All votes are therefore suspended at the receiver, and a step delivers the one that the model has.
Earlier votes are dropped, as if the newer one had replaced them in ``QuorumCnxManager.queueSendMap``.
"""

import time
from typing import TYPE_CHECKING

from zabcheck.conformance.apache.jdwp import Breakpoint, BreakpointHit
from zabcheck.conformance.divergence import Divergence, DivergenceKind
from zabcheck.formats.config import config_string
from zabcheck.formats.wire.election_messages import ElectionDecoder, VoteMessage
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.implementation.wire.notifications import decode_notification
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.protocol.election import NULL_VOTE, can_finalize, get_proposed_vote
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

if TYPE_CHECKING:
    from zabcheck.conformance.apache.ensemble import DebuggedEnsemble
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.server import Server

# Seconds to wait for a vote before assuming that its election connection was never established.
RECONNECT_DELAY = 2.0


class _VoteFilter:
    """A breakpoint condition that holds the votes of other servers, and drops repeats of the server's own vote.

    A repeated own vote can start ``finalizeWait``, which must happen only in the step ``resend_notifications``.
    """

    def __init__(self, sid: int) -> None:
        self._sid = sid
        self.last_own_vote: Notification | None = None

    def __call__(self, hit: BreakpointHit) -> bool:
        _decode_vote(hit)
        if hit.captured["sender"] != self._sid:
            return True
        if hit.captured["vote"] == self.last_own_vote:
            hit.vm.force_early_return(hit)
        self.last_own_vote = hit.captured["vote"]
        return False


def _admit_own_vote(server: DebuggedServer) -> None:
    """Let the server receive its next own vote, even if that vote is a repeat."""
    point = server.breakpoints.get("vote")
    if point and isinstance(point.condition, _VoteFilter):
        point.condition.last_own_vote = None


def make_election_breakpoints(server: DebuggedServer) -> dict[str, Breakpoint]:
    """Return the breakpoints that hold incoming votes, and candidates whose proposal has a quorum."""

    def is_decision(hit: BreakpointHit) -> bool:
        """Return whether a quorum backs the candidate's proposal, so that it is about to enter ``finalizeWait``."""
        votes = hit.vm.read_field(hit.read_argument("ackSet"), "map.size")
        return server.role is Role.LOOKING and bool(votes > hit.vm.read_field(hit.this, "half"))

    return {
        "vote": Breakpoint(
            "quorum.QuorumCnxManager", "addToRecvQueue", "^RecvWorker|^WorkerSender", _VoteFilter(server.sid)
        ),
        "decision": Breakpoint("quorum.flexible.QuorumMaj", "containsQuorum", "^QuorumPeer", is_decision),
    }


def make_reconfig_breakpoints(server: DebuggedServer) -> dict[str, Breakpoint]:
    """Return a breakpoint that drops votes carrying a newer configuration until the model adopts it."""

    def drop_premature_vote(hit: BreakpointHit) -> bool:
        _decode_vote(hit)
        is_later = hit.captured["version"] > server.config_version
        # A server suspended before its first election sends an empty vote, which would end a weighted election.
        vote = hit.captured["vote"]
        is_empty_vote = (
            vote and (vote.round, vote.role) == (0, Role.LOOKING) and not server.find_hit("election")
        )
        if (
            hit.captured["version"] != server.adoptable_version if is_later else is_empty_vote
        ) and server.role is Role.LOOKING:
            hit.vm.force_early_return(hit)
        return False

    return {
        "vote": Breakpoint("quorum.QuorumCnxManager", "addToRecvQueue", "^RecvWorker", drop_premature_vote)
    }


def _decode_vote(hit: BreakpointHit) -> None:
    """Capture the sender, vote and configuration version of an incoming election message."""
    message = hit.read_argument("msg")
    body = hit.vm.read_bytes(hit.vm.read_field(message, "buffer.hb"))
    (parsed,) = ElectionDecoder(from_initiator=False).feed(len(body).to_bytes(4, "big") + body)
    hit.captured["sender"] = hit.vm.read_field(message, "sid")
    hit.captured["vote"] = decode_notification(parsed) if isinstance(parsed, VoteMessage) else None
    hit.captured["version"] = (
        config_string.decode_configuration(parsed.config).version
        if isinstance(parsed, VoteMessage)
        else ZERO_ZXID
    )


class ElectionSteps:
    """The election transitions of `StepExecutor`. Each public method is named after a model transition."""

    _ensemble: DebuggedEnsemble
    _servers: dict[int, DebuggedServer]
    _before: State

    def process_notification(self, receiver: int, sender: int) -> None:
        """Deliver the vote that the model's mailbox holds from ``sender`` to ``receiver``."""
        server = self._servers[receiver]
        expected = self._before.mail[receiver][sender].content
        if self._before.servers[receiver].proposal:
            server.will_lead = expected.vote.leader == receiver
        server.vm.resume(self._await_vote(server, sender, expected))

    def _await_vote(self, server: DebuggedServer, sender: int, expected: Notification) -> BreakpointHit:
        """Wait until the ``expected`` vote is held at ``server``, dropping earlier votes from ``sender``."""
        dropped: list[Notification] = []
        reconnect_at: float | None = time.monotonic() + RECONNECT_DELAY

        def find_vote() -> BreakpointHit | None:
            nonlocal reconnect_at
            deciding = self._servers[sender].find_hit("decision") if sender in self._servers else None
            if deciding and not self._before.servers[sender].finalizing:
                deciding.vm.resume(deciding)  # a quorum for a server that is not leading decides nothing
            for hit in _list_held_votes(server, sender):
                if hit.captured["vote"] == expected:
                    return hit
                dropped[:] = [hit.captured["vote"]]
                server.vm.skip_method(hit)
            if reconnect_at is not None and time.monotonic() > reconnect_at and sender in self._servers:
                reconnect_at = None
                self._ensemble.reconnect_for_votes(sender, server.sid)
            return None

        return server.wait_until(
            find_vote,
            lambda: Divergence(
                DivergenceKind.VOTE_NOT_SENT,
                f"server {sender} did not send {expected} to server {server.sid}"
                + (f"; its last vote was {dropped[0]}" if dropped else ""),
                expected.role.value,
            ),
        )

    def _await_votes_in_flight(self, sender: int) -> None:
        """Wait until the votes that the model has in flight from ``sender`` have arrived, before it crashes."""
        for receiver, server in self._servers.items():
            if receiver != sender and not self._before.are_apart(receiver, sender):
                mailbox = self._before.mail[receiver][sender]
                if not mailbox.is_empty:
                    self._await_vote(server, sender, mailbox.content)

    def election_connection_reset(self, receiver: int, sender: int) -> None:
        """Close the election connection between two servers, dropping one held vote, and reconnect them."""

        def try_reset() -> bool:
            for to, other in ((receiver, sender), (sender, receiver)):
                vm = self._servers[to].vm
                for hit in _list_held_votes(self._servers[to], other):
                    if vm.read_field(hit.caller, "running"):
                        vm.invoke(hit.thread, vm.read_field(hit.caller, "sw"), "finish", "()Z")
                        vm.invoke(hit.thread, hit.this, "connectAll")
                        vm.skip_method(hit)
                        return True
            return False

        self._servers[receiver].wait_until(
            try_reset,
            lambda: Divergence(
                DivergenceKind.NO_VOTE_IN_FLIGHT,
                f"no vote is in flight between servers {receiver} and {sender}",
            ),
        )

    def finalize_election(self, server: int) -> None:
        """Note whether the server will lead. `_advance_election` then resumes it past ``finalizeWait``."""
        self._servers[server].will_lead = get_proposed_vote(self._before.servers[server]).leader == server

    def resend_notifications(self, server: int) -> None:
        """Wait for the vote to reach every reachable server. A real candidate resends until it has a quorum."""
        me = self._before.servers[server]
        deaf = {sid: other.deaf for sid, other in self._before.servers.items()}
        assert me.proposal is not None  # noqa: S101 - a candidate has a vote
        for receiver, other in self._servers.items():
            if receiver != server and not (deaf[receiver] or self._before.are_apart(receiver, server)):
                self._await_vote(other, server, Notification(me.proposal, me.round, Role.LOOKING))
        if can_finalize(me, me.recvset):
            _admit_own_vote(self._servers[server])

    def _advance_election(self, me: Server) -> None:
        """Resume a candidate until its role, round and proposal equal those of ``me`` in the model."""
        server = self._servers[me.sid]
        if server.find_hit("election"):
            self._start_election(server)

        def agrees() -> bool:
            is_same = server.role is me.role and (
                me.proposal is None or _read_proposal(server) == (me.round, me.proposal)
            )
            hit = server.find_hit("decision")
            if hit and not (is_same and me.finalizing):
                server.vm.resume(hit)
                return False
            return is_same and bool(hit) == me.finalizing

        server.wait_until(
            agrees, lambda: Divergence(DivergenceKind.VOTE, _describe_vote_mismatch(server, me))
        )
        if me.is_learner:
            server.await_hit("connect")

    def _start_election(self, server: DebuggedServer) -> None:
        """Resume a server at ``lookForLeader`` and wait until it has incremented its round."""
        before = server.round
        _admit_own_vote(server)
        server.resume_at("election")
        server.wait_until(
            lambda: server.round > before,
            lambda: Divergence(
                DivergenceKind.ELECTION_NOT_STARTED, f"server {server.sid} did not start an election"
            ),
        )


def _list_held_votes(server: DebuggedServer, sender: int) -> list[BreakpointHit]:
    """Return the votes from ``sender`` that are suspended at ``server``, oldest first."""
    with server.vm.changed:
        return [hit for hit in server.breakpoints["vote"].hits if hit.captured["sender"] == sender]


def _read_proposal(server: DebuggedServer) -> tuple[int, Vote]:
    """Read a candidate's current round and proposed vote (``FastLeaderElection.getVote``)."""
    leader, last, epoch = (
        server.vm.read_field(server.peer, f"electionAlg.{name}")
        for name in ("proposedLeader", "proposedZxid", "proposedEpoch")
    )
    return server.round, NULL_VOTE if leader < 0 else Vote(leader, unpack_zxid(last), epoch)


def _describe_vote_mismatch(server: DebuggedServer, me: Server) -> str:
    """Describe a candidate's role, vote and round next to those of ``me`` in the model."""
    round_, vote = _read_proposal(server)
    actual = f"is {server.role.name} with vote {vote} in round {round_}"
    expected = f"{me.role.name}" + (f" with vote {me.proposal} in round {me.round}" if me.proposal else "")
    quorum_notes = " and a quorum" * bool(server.find_hit("decision")), " and a quorum" * me.finalizing
    return f"server {server.sid} {actual}{quorum_notes[0]}, but the model has {expected}{quorum_notes[1]}"
