"""Each transition of the model as what real servers are let do: which thread goes on, past which place."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from zabcheck.conformance.apache.election_steps import ElectionSteps
from zabcheck.conformance.apache.server import StepFailedError
from zabcheck.conformance.in_process.ensemble import get_data_dir
from zabcheck.model.configuration import Change, get_proposed_configuration
from zabcheck.model.zookeeper.catalog.switches import LogThread, Sync
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase, Stage, SyncMode

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.conformance.apache.ensemble import DebuggedEnsemble
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.model.zookeeper.ensemble import State

SYNC_BREAKPOINTS = {
    Sync.SNAPSHOT: "save",
    Sync.EPOCH: "epoch",
    Sync.ACK_NEWLEADER: "acknowledge",
    Sync.ACK_UPTODATE: "acknowledge",
    Sync.START: "serve",
}
"""The steps of an answer before which the thread stands; it does the others on the way."""
LOGGING_SYNC_STEPS = {Sync.LOG_ALL, Sync.LOG_COMMITTED}
"""The steps in which it writes to the log itself, a record at a time."""
BROADCASTING_TRANSITIONS = {
    "leader_process_request",
    "leader_process_reconfig",
    "leader_process_ack",
    "log_thread_write",
}
"""The steps of a leader with which it may propose or commit, and so send something to every learner."""
MAX_JOIN_ATTEMPTS = 3
"""Times that a server looks for a leader that there is: a new connection brings an old vote again, but only once."""


class StepExecutor(ElectionSteps):
    """The steps of one run. A method has the name of the transition, and takes its arguments."""

    def __init__(self, company: DebuggedEnsemble, ahead: Sequence[Instance]) -> None:
        self._ensemble = company
        self._servers = company.servers
        self._instances = ahead
        """all steps of the run"""
        self._index = 0
        self._round = 0
        """of the latest election; no server was in a later one"""
        self._voting: set[int] = set()
        """those that took part in an election before the step"""
        self._leaders: set[int] = set()
        self._connected: set[int] = set()
        """those that led before the step, and those that were connected to a leader"""
        self._early_newleader: set[tuple[int, int]] = set()
        """leaders and learners for whom NEWLEADER is queued earlier than in the model"""
        self._deferred_packets: dict[tuple[int, int], list[str]] = {}
        """the packets that a learner gets only once NEWLEADER is queued, by leader and learner"""

    def execute_step(self, number: int, before: State) -> None:
        """Let the servers take a step; `Refused` if they do not."""
        self._index, instance = number, self._instances[number]
        act: Callable[..., None] | None = getattr(self, instance.name, None)
        if act is None:
            raise StepFailedError(f"{instance.name} cannot be asked of real servers yet")
        self._before = before
        self._voting = {sid for sid, me in before.servers.items() if me.proposal}
        self._leaders = {sid for sid, me in before.servers.items() if me.is_leading}
        self._connected = {sid for sid, me in before.servers.items() if me.connected}
        self._ensemble.writer.connect_to_leaders(
            [sid for sid, me in before.servers.items() if me.is_leading and me.phase is Phase.BROADCAST]
        )
        act(*instance.arguments)

    @property
    def lagging_learners(self) -> set[int]:
        """The learners that get later what they have in the model."""
        return {learner for _, learner in self._deferred_packets}

    def apply_role_changes(self, after: State) -> None:
        """Let servers leave their leader that have to after this step, as after a packet that they cannot handle.

        Candidates go on until they have the votes of the model.
        """
        for sid, me in after.servers.items():
            if me.role is Role.DOWN:
                continue
            if sid in self.lagging_learners and not me.connected:
                self.leader_send_newleader(*next(pair for pair in self._deferred_packets if pair[1] == sid))
            if me.role is Role.LOOKING and not (
                sid in self._voting or self._servers[sid].find_hit("election")
            ):
                self._leave_role(self._servers[sid])
            elif me.role is not Role.LOOKING and sid in self._connected and not me.connected:
                self._servers[
                    sid
                ].will_lead = me.is_leading  # by a change of the ensemble, without an election
                self._leave_role(self._servers[sid])
            if me.proposal or sid in self._voting:
                self._advance_election(me)

    # -- election and discovery --

    def elect(self, leader: int, supporters: tuple[int, ...]) -> None:
        """The best vote is let go first. Nobody else is heard, nor is what was said before.

        Until all have taken it over they hear the leader alone, or two of them could agree on a lesser one.
        """
        learners = [sid for sid in supporters if sid != leader]
        self._ensemble.isolate(supporters)
        self._ensemble.cut_pairwise(learners)
        round_ = self._allocate_round()
        for sid in supporters:
            self._servers[sid].clear_votes()
        for sid in sorted(supporters, key=lambda sid: sid != leader):
            server = self._servers[sid]
            server.will_lead = sid == leader
            self._ensemble.set_election_round(sid, round_ - 1)
            self._start_election(server)
        chosen = self._servers[leader]
        chosen.wait_until(
            lambda: chosen.role is Role.LEADING, lambda: f"the votes do not elect server {leader}"
        )
        chosen.wait_until(
            lambda: all(self._servers[sid].proposed_leader == leader for sid in learners),
            lambda: f"not all vote for server {leader}",
        )
        self._ensemble.heal_pairwise(learners)
        for sid in learners:
            self._servers[sid].await_hit("connect")
        self._ensemble.heal()
        self._run_coarse_discovery(leader, learners)

    def join(self, learner: int, leader: int) -> None:
        """A server asks those that have a leader.

        Until a quorum serves, their votes may differ in the epoch (``QuorumPeer.updateElectionVote``). Then only who is
        in their round joins at once, and all are made to be: coarse elections of the model have no rounds.
        """
        server = self._servers[learner]
        server.will_lead = False
        asked = [self._servers[sid] for sid, me in self._before.servers.items() if leader in (sid, me.leader)]
        is_divided = len({other.vm.read_field(other.peer, "currentVote.peerEpoch") for other in asked}) > 1
        round_ = self._allocate_round()
        for other in asked if is_divided else ():
            other.vm.write_field(other.vm.read_field(other.peer, "currentVote"), "electionEpoch", round_)
            self._ensemble.set_election_round(other.sid, round_)
        for _ in range(MAX_JOIN_ATTEMPTS):
            self._ensemble.set_election_round(learner, round_ - 1)
            server.resume_at("election")
            server.await_hit("connect")
            if server.elected_leader == leader:
                self._run_coarse_discovery(leader, [learner])
                return
            named = server.elected_leader
            server.resume_at("connect")  # to somebody whom old votes named
            self._leave_role(server, named)
        raise StepFailedError(f"server {learner} does not find that server {leader} leads")

    def _allocate_round(self) -> int:
        """A round that no server was in: new connections bring old votes again (``lastMessageSent``)."""
        self._round = 1 + max(self._round, *(server.round for server in self._servers.values()))
        return self._round

    def _run_coarse_discovery(self, leader: int, learners: Sequence[int]) -> None:
        if self._ensemble.scope.discovery == "fine":
            return
        for learner in learners:
            self.connect(learner, leader)
        for learner in learners:
            self.leader_process_followerinfo(leader, learner)
        for learner in learners:
            self.learner_process_leaderinfo(learner, leader)
        for learner in learners:
            self.leader_process_ackepoch(leader, learner)

    def connect(self, learner: int, leader: int) -> None:
        """One at a time, so that a leader's new handler can only be that of this learner."""
        self._early_newleader.discard((leader, learner))
        self._servers[learner].resume_at("connect")
        chosen = self._servers[leader]
        chosen.wait_until(
            lambda: chosen.register_handler(learner),
            lambda: f"server {learner} does not connect to server {leader}",
        )

    def leader_process_followerinfo(self, leader: int, learner: int) -> None:
        self._servers[leader].resume_at("received", learner)

    def learner_process_leaderinfo(self, learner: int, leader: int) -> None:
        self._servers[leader].resume_at("written", learner, "LEADERINFO")

    def leader_process_ackepoch(self, leader: int, learner: int) -> None:
        self._servers[leader].resume_at("received", learner, "ACKEPOCH")

    # -- synchronization --

    def learner_process_diff(self, learner: int, leader: int) -> None:
        self._deliver_packet(leader, learner, "DIFF")

    def learner_process_trunc(self, learner: int, leader: int) -> None:
        self._deliver_packet(leader, learner, "TRUNC")

    def learner_process_snap(self, learner: int, _leader: int) -> None:
        """The leader has written the snapshot; the learner stands before what it reads."""
        self._servers[learner].resume_at("restore")

    def leader_send_newleader(self, leader: int, learner: int) -> None:
        pair, server = (leader, learner), self._servers[leader]
        if pair in self._early_newleader:
            self._early_newleader.remove(pair)
            return
        server.resume_at("newleader", learner)
        for kind in self._deferred_packets.pop(pair, ()):
            server.resume_at("send", learner, kind)

    def _deliver_packet(self, leader: int, learner: int, kind: str) -> None:
        """Let a packet leave; the first ones leave only once NEWLEADER is queued behind the initial history.

        If the leader may send something else in between, they have to leave later than in the model.
        """
        pair = leader, learner
        is_open = self._before.servers[leader].handlers[learner].stage is Stage.SYNCED
        if pair in self._deferred_packets or (
            is_open and pair not in self._early_newleader and not self._try_queue_newleader(pair)
        ):
            self._deferred_packets.setdefault(pair, []).append(kind)
        else:
            self._servers[leader].resume_at("send", learner, kind)

    def _drop_deferred_packets(self, sid: int) -> None:
        """Forget what a server was still to send or to get, as its connections do when they end."""
        self._deferred_packets = {
            pair: kinds for pair, kinds in self._deferred_packets.items() if sid not in pair
        }

    def _try_queue_newleader(self, pair: tuple[int, int]) -> bool:
        """Queue NEWLEADER, if the leader does nothing before it does so in the model that would be queued behind it."""
        leader, learner = pair
        for step in self._instances[self._index + 1 :]:
            if step.name in BROADCASTING_TRANSITIONS and step.arguments[0] == leader:
                return False
            if step.name == "leader_send_newleader" and step.arguments == pair:
                break
        self._servers[leader].resume_at("newleader", learner)
        self._early_newleader.add(pair)
        return True

    def learner_process_newleader(self, learner: int, leader: int) -> None:
        self._servers[leader].resume_at("send", learner, "NEWLEADER")

    def learner_process_uptodate(self, learner: int, leader: int) -> None:
        self._servers[leader].resume_at("send", learner, "UPTODATE")

    def learner_continue_sync(self, learner: int) -> None:
        """A snapshot in which nothing would be new is no step of the model; a server writes it all the same."""
        me, server = self._before.servers[learner], self._servers[learner]
        place = SYNC_BREAKPOINTS.get(me.steps[0])
        if me.steps[0] in LOGGING_SYNC_STEPS:
            self._advance_sync(server, "epoch")
        elif place and not (place == "save" and me.sync_mode is SyncMode.DIFF):
            self._advance_sync(server, place)
            server.resume_at(place)

    def _advance_sync(self, server: DebuggedServer, place: str) -> None:
        """Let a learner write snapshot and log, up to a place."""

        def is_there() -> object:
            for passed, kind in {"save": None, "log": "synced"}.items():
                if passed != place and (stop := server.find_hit(passed, None, kind)):
                    server.vm.resume(stop)
            return server.find_hit(place)

        server.wait_until(is_there, lambda: f"server {server.sid} does not come to {place}")

    # -- broadcast --

    def leader_process_request(self, leader: int) -> None:
        """The write is proposed once it waits for the leader's own log thread."""
        self._ensemble.writer.write(leader)
        self._servers[leader].await_hit("log", None, "queued")

    def learner_process_proposal(self, learner: int, leader: int) -> None:
        self._deliver_packet(leader, learner, "PROPOSAL")

    def learner_process_commit(self, learner: int, leader: int) -> None:
        self._deliver_packet(leader, learner, "COMMIT")

    def observer_process_inform(self, learner: int, leader: int) -> None:
        self._deliver_packet(leader, learner, "INFORM")

    def leader_process_ack(self, leader: int, learner: int) -> None:
        self._servers[leader].resume_at("received", learner, "ACK")

    def log_thread_write(self, server: int) -> None:
        self._servers[server].resume_at("log", None, "queued")

    def orphaned_log_thread_write(self, server: int) -> None:
        """It ends with its first batch, since nobody can be told; so that has all records that it still has."""
        self._servers[server].write_orphaned_record(is_last=len(self._before.servers[server].orphans) == 1)

    def commit_thread_apply(self, server: int) -> None:
        """A leader answers the client that asked it, who must hear that before a crash."""
        self._servers[server].resume_at("apply")
        me = self._before.servers[server]
        if me.is_leading and not get_proposed_configuration(me.to_apply.value[0]):
            self._ensemble.writer.await_reply(server)

    # -- changes of the ensemble --

    def leader_process_reconfig(self, leader: int, change: Change) -> None:
        old, with_lines = (
            self._before.servers[leader].configuration,
            self._ensemble.aliased_layout.add_addresses,
        )
        self._ensemble.writer.reconfigure(leader, with_lines(old), with_lines(change.apply_to(old) or old))
        self._servers[leader].await_hit("log", None, "queued")

    def adopt_configuration(self, receiver: int, sender: int) -> None:
        """Each of the two that looks for a leader sends its vote again, as it would after a while."""
        server, new = self._servers[receiver], self._before.servers[sender].configuration
        server.adoptable_version = new.version

        def has_it() -> bool:
            for each in (server, self._servers[sender]):
                if stop := each.find_hit("election"):
                    each.vm.invoke(stop.thread, stop.this, "sendNotifications")
            time.sleep(0.05)
            return server.config_version == new.version

        server.wait_until(has_it, lambda: f"server {receiver} does not take {new} from a vote")
        if new.differs_from(self._before.servers[receiver].configuration):
            ended = "electionAlg.messenger.wr.stop"
            server.wait_until(
                lambda: server.vm.read_field(server.peer, ended),
                lambda: f"server {receiver} keeps its election",
            )
            server.resume_at("election")
            server.await_hit("election")

    def edit_server_list(self, change: Change) -> None:
        """No server knows of it yet."""

    def restart_with_list(self, server: int) -> None:
        if server in self._servers:
            self.crash(server)
        self._ensemble.aliased_layout.write_configuration(server, self._before.changed.latest)

    # -- ends --

    def crash(self, server: int) -> None:
        self._await_votes_in_flight(server)
        self._ensemble.kill(server)
        self._early_newleader = {pair for pair in self._early_newleader if pair[0] != server}
        self._drop_deferred_packets(server)

    def restart(self, server: int) -> None:
        self._ensemble.start(server)

    def leader_notice_end(self, leader: int, learner: int) -> None:
        """It has noticed at once."""

    def learner_notice_end(self, learner: int, _leader: int) -> None:
        self._leave_role(self._servers[learner])

    def learner_find_no_leader(self, learner: int, leader: int) -> None:
        """Nobody answers it while the link is cut, so that no half of a connection is left at the leader."""
        server, is_cut = self._servers[learner], self._before.are_apart(learner, leader)
        if not is_cut:
            self._ensemble.cut(learner, leader)
        if server.find_hit("connect"):
            server.resume_at("connect")
        self._leave_role(server, leader)
        if not is_cut:
            self._ensemble.heal(learner, leader)

    def leader_lose_quorum(self, leader: int) -> None:
        """The thread that waits for a quorum is interrupted, as its time-out would do it."""
        server = self._servers[leader]
        server.will_lead = False
        server.vm.interrupt(server.main_thread)
        self._leave_role(server)

    def learner_time_out(self, learner: int, leader: int) -> None:
        self.learner_find_no_leader(learner, leader)

    def leader_time_out(self, leader: int, learner: int) -> None:
        """Both notice; the learner then waits until it has in the model."""
        self._ensemble.reset(leader, learner)

    def epoch_write_fail(self, learner: int, leader: int) -> None:
        """The folder is where the new file would be written (``AtomicFileWritingIdiom``)."""
        obstacle = get_data_dir(self._ensemble.folder, learner) / "acceptedEpoch.tmp"
        obstacle.mkdir()
        self.learner_process_leaderinfo(learner, leader)
        self._leave_role(self._servers[learner])
        obstacle.rmdir()

    def log_write_fail(self, server: int) -> None:
        """The log thread ends. A learner notices with the next packet, or with the end of the connection as here."""
        self._servers[server].fail_at("log", None, "queued")
        leader = self._before.servers[server].leader
        if leader is None:
            self.leader_lose_quorum(server)
        else:
            self._leave_role(self._servers[server], leader)

    def partition(self, one: int, other: int) -> None:
        self._ensemble.cut(one, other)

    def heal(self, one: int, other: int) -> None:
        self._ensemble.heal(one, other)

    def _leave_role(self, server: DebuggedServer, leader: int = 0) -> None:
        """A server looks for a leader again; its log thread first writes what is queued, or goes on alone.

        If it has no reason to leave, its connection with the ``leader`` breaks.
        """
        survives = (
            self._ensemble.scope.switches.log_thread is LogThread.SURVIVES and server.sid not in self._leaders
        )
        if survives and (stop := server.find_hit("log", None, "queued")):
            server.orphaned_threads.add(stop.thread)
        self._drop_deferred_packets(server.sid)

        def looks() -> object:
            if leader and not server.find_hit("leave"):
                self._ensemble.reset(server.sid, leader)
            if stop := server.find_hit("restore"):
                server.vm.skip_method(stop)  # what it was to read was lost with the connection
            for place in ("leave",) if survives else ("leave", "log"):
                if stop := server.find_hit(place):
                    server.vm.resume(stop)
            has_taken_over = (
                server.sid in self._connected and server.will_lead and server.role is Role.LEADING
            )
            return has_taken_over or server.find_hit("election") or server.find_hit("connect")

        server.wait_until(
            looks, lambda: f"server {server.sid} does not look for a leader; {server.suspended_summary}"
        )
        while stop := server.find_hit("apply"):
            server.vm.skip_method(stop)  # the commit thread of the role that has ended
