"""Maps each transition of the ``zookeeper`` model to debugger and network actions on Apache ZooKeeper servers."""

import time
from collections.abc import Callable, Sequence
from itertools import combinations
from typing import TYPE_CHECKING, Any

from zabcheck.conformance.apache.election_steps import ElectionSteps
from zabcheck.conformance.apache.server import StepFailedError
from zabcheck.conformance.divergence import Divergence, DivergenceKind
from zabcheck.conformance.in_process.ensemble import get_data_dir
from zabcheck.model.configuration import Change, get_proposed_configuration
from zabcheck.model.zookeeper.catalog.switches import LogThread, Sync
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase, Stage, SyncMode

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.conformance.apache.ensemble import DebuggedEnsemble
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.model.zookeeper.ensemble import State

# The learner's synchronization steps that have a breakpoint. It executes the others between breakpoints.
SYNC_BREAKPOINTS = {
    Sync.SNAPSHOT: "save",
    Sync.EPOCH: "epoch",
    Sync.ACK_NEWLEADER: "acknowledge",
    Sync.ACK_UPTODATE: "acknowledge",
    Sync.START: "serve",
}
# Synchronization steps in which the learner's main thread appends to the log, one record at a time.
LOGGING_SYNC_STEPS = {Sync.LOG_ALL, Sync.LOG_COMMITTED}
# A new election connection redelivers a stale vote, which can mislead a joining server, but only once.
MAX_JOIN_ATTEMPTS = 3


class StepExecutor(ElectionSteps):
    """Executes the steps of one model run on a `DebuggedEnsemble`.

    Transitions are dispatched by name: a method named after a transition takes that transition's arguments, and a
    transition without such a method cannot be replayed.
    """

    def __init__(self, ensemble: DebuggedEnsemble, instances: Sequence[Instance]) -> None:
        self._ensemble = ensemble
        self._servers = ensemble.servers
        self._instances = instances
        # The latest election round; no server has been in a higher one.
        self._round = 0
        # The servers that were voting, leading, or connected to a leader before the current step.
        self._voting: set[int] = set()
        self._leaders: set[int] = set()
        self._connected: set[int] = set()
        # The observer that receives INFORM in the current step, with its number of orphaned records before it.
        self._informed: dict[int, int] = {}

    def execute_step(self, index: int, before: State) -> None:
        """Execute step ``index`` from the model state ``before``. Raises `StepFailedError` if the servers do not."""
        instance = self._instances[index]
        action: Callable[..., None] | None = getattr(self, instance.name, None)
        if action is None:
            raise StepFailedError(
                Divergence(
                    DivergenceKind.UNSUPPORTED_TRANSITION,
                    f"transition {instance.name} cannot be replayed on Apache ZooKeeper",
                )
            )
        self._before = before
        self._voting = {sid for sid, me in before.servers.items() if me.proposal}
        self._leaders = {sid for sid, me in before.servers.items() if me.is_leading}
        self._connected = {sid for sid, me in before.servers.items() if me.connected}
        self._informed = {}
        self._ensemble.writer.connect_to_leaders(
            [sid for sid, me in before.servers.items() if me.is_leading and me.phase is Phase.BROADCAST]
        )
        action(*instance.arguments)

    def apply_role_changes(self, after: State) -> None:
        """Drive the role changes that the last step implies, given the model state ``after`` it.

        Servers leave roles that ended as a side effect, such as an unexpected packet. Candidates advance until their
        votes match the model.
        """
        for sid, me in after.servers.items():
            if me.role is Role.DOWN:
                continue
            if sid in self._informed and len(me.orphans) > self._informed[sid]:
                self._servers[sid].await_hit("log", None, "queued")  # the INFORM that also ends the role
            if me.role is Role.LOOKING and not (
                sid in self._voting or self._servers[sid].find_hit("election")
            ):
                self._leave_role(self._servers[sid])
            elif me.role is not Role.LOOKING and sid in self._connected and not me.connected:
                # A reconfig can name a leader without an election.
                self._servers[sid].will_lead = me.is_leading
                self._leave_role(self._servers[sid])
            if me.proposal or sid in self._voting:
                self._advance_election(me)

    # -- election and discovery --

    def elect(self, leader: int, supporters: tuple[int, ...]) -> None:
        """Let ``leader`` win a real election among the isolated ``supporters``, up to their attempts to connect.

        The leader votes first. The others receive only its votes until all have adopted them, since two of them could
        otherwise agree on a weaker candidate. A joiner that the leader does not know of learns its vote from them.
        """
        learners = [sid for sid in supporters if sid != leader]
        notified = [sid for sid in learners if sid in self._before.servers[leader].voters]
        self._ensemble.isolate(supporters)
        for pair in combinations(learners, 2):
            self._ensemble.processes.cut(*pair)
        round_ = self._allocate_round()
        for sid in supporters:
            self._servers[sid].clear_votes()
        for sid in sorted(supporters, key=lambda sid: sid != leader):
            server = self._servers[sid]
            server.will_lead = sid == leader
            self._ensemble.set_election_round(sid, round_ - 1)
            self._start_election(server)
        leader_server = self._servers[leader]
        leader_server.wait_until(
            lambda: leader_server.role is Role.LEADING,
            lambda: Divergence(DivergenceKind.LEADER_NOT_ELECTED, f"server {leader} was not elected"),
        )
        leader_server.wait_until(
            lambda: all(self._servers[sid].proposed_leader == leader for sid in notified),
            lambda: Divergence(
                DivergenceKind.VOTE_NOT_ADOPTED, f"a supporter did not vote for server {leader}"
            ),
        )
        for pair in combinations(learners, 2):
            self._ensemble.processes.heal(*pair)
        for sid in learners:
            self._servers[sid].await_hit("connect")
        self._ensemble.heal()

    def join(self, learner: int, leader: int) -> None:
        """Make ``learner`` discover an established ``leader`` through a real election.

        Until a quorum serves, the members' votes may differ in epoch (``QuorumPeer.updateElectionVote``), and then only
        a server in their round joins at once. Coarse model elections have no rounds, so all are moved to the same one.
        """
        server = self._servers[learner]
        server.will_lead = False
        members = [
            self._servers[sid] for sid, me in self._before.servers.items() if leader in (sid, me.leader)
        ]
        epochs_differ = (
            len({other.vm.read_field(other.peer, "currentVote.peerEpoch") for other in members}) > 1
        )
        round_ = self._allocate_round()
        for other in members if epochs_differ else ():
            other.vm.write_field(other.vm.read_field(other.peer, "currentVote"), "electionEpoch", round_)
            self._ensemble.set_election_round(other.sid, round_)
        for _ in range(MAX_JOIN_ATTEMPTS):
            self._ensemble.set_election_round(learner, round_ - 1)
            server.resume_at("election")
            server.await_hit("connect")
            if server.elected_leader == leader:
                return
            wrong_leader = server.elected_leader
            server.connect_to_leader()  # to the wrong leader, named by stale votes
            self._leave_role(server, wrong_leader)
        raise StepFailedError(
            Divergence(DivergenceKind.LEADER_NOT_FOUND, f"server {learner} did not discover leader {leader}")
        )

    def _allocate_round(self) -> int:
        """Return a round above every server's, so that stale votes (``lastMessageSent``) are ignored."""
        self._round = 1 + max(self._round, *(server.round for server in self._servers.values()))
        return self._round

    def connect(self, learner: int, leader: int) -> None:
        """Connect one learner and wait for its handler. Connecting one at a time identifies the new handler."""
        self._servers[learner].connect_to_leader()
        leader_server = self._servers[leader]
        leader_server.wait_until(
            lambda: leader_server.register_handler(learner),
            lambda: Divergence(
                DivergenceKind.LEARNER_NOT_CONNECTED, f"server {learner} did not connect to leader {leader}"
            ),
        )

    def leader_process_followerinfo(self, leader: int, learner: int) -> None:
        """Resume the leader's handler that holds the learner's FOLLOWERINFO or OBSERVERINFO."""
        self._servers[leader].resume_at("received", learner)

    def learner_process_leaderinfo(self, learner: int, leader: int) -> None:
        """Resume the leader's handler so that it flushes LEADERINFO to the learner."""
        self._servers[leader].resume_at("written", learner, "LEADERINFO")

    def set_sync_source(self, before: State, leader: int, *, uses_log: bool) -> None:
        """Allow or forbid a sync from the on-disk log in the leader's next step, where the model has a choice."""
        server = self._servers[leader]
        for learner in before.servers[leader].list_learners(Stage.SYNCED):
            if before.links[learner][leader].is_open:
                server.await_hit("newleader", learner)  # this handler must have read the previous value
        database = server.vm.read_field(server.peer, "zkDb")
        server.vm.write_field(database, "snapshotSizeFactor", 1 if uses_log else -1)

    def leader_process_ackepoch(self, leader: int, learner: int) -> None:
        """Resume the leader's handler that holds the learner's ACKEPOCH."""
        self._servers[leader].resume_at("received", learner, "ACKEPOCH")

    # -- synchronization --

    def learner_process_diff(self, learner: int, leader: int) -> None:
        """Deliver the leader's DIFF packet to the learner."""
        self._deliver_packet(leader, learner, "DIFF")

    def learner_process_trunc(self, learner: int, leader: int) -> None:
        """Deliver the leader's TRUNC packet to the learner."""
        self._deliver_packet(leader, learner, "TRUNC")

    def learner_process_snap(self, learner: int, leader: int) -> None:  # noqa: ARG002 - a subclass needs it
        """Resume the learner at ``deserializeSnapshot``. The leader has already sent the snapshot."""
        self._servers[learner].resume_at("restore")

    def leader_send_newleader(self, leader: int, learner: int) -> None:
        """Resume the leader's handler so that it queues NEWLEADER and starts its sender thread."""
        self._servers[leader].resume_at("newleader", learner)

    def _deliver_packet(self, leader: int, learner: int, kind: str) -> None:
        """Resume the leader's sender thread so that it sends the next packet, of type ``kind``, to ``learner``."""
        self._servers[leader].resume_at("send", learner, kind)

    def learner_process_newleader(self, learner: int, leader: int) -> None:
        """Deliver the leader's NEWLEADER packet to the learner."""
        self._deliver_packet(leader, learner, "NEWLEADER")

    def learner_process_uptodate(self, learner: int, leader: int) -> None:
        """Deliver the leader's UPTODATE packet to the learner."""
        self._deliver_packet(leader, learner, "UPTODATE")

    def learner_continue_sync(self, learner: int) -> None:
        """Execute the learner's next synchronization step.

        A real server also writes a snapshot with no new content, for which the model has no step.
        """
        me, server = self._before.servers[learner], self._servers[learner]
        target = SYNC_BREAKPOINTS.get(me.steps[0])
        if me.steps[0] in LOGGING_SYNC_STEPS:
            self._advance_sync(server, "epoch")
        elif me.steps[0] is Sync.LOG_REST:
            for _ in me.to_acknowledge:
                server.resume_at("acknowledge")
        elif target and not (target == "save" and me.sync_mode is SyncMode.DIFF):
            self._advance_sync(server, target)
            server.resume_at(target)

    def _advance_sync(self, server: DebuggedServer, target: str) -> None:
        """Resume a learner through its snapshot and log writes until it reaches the breakpoint ``target``."""

        def try_advance() -> object:
            for passed, kind in {"save": None, "log": "synced"}.items():
                if passed != target and (hit := server.find_hit(passed, None, kind)):
                    server.vm.resume(hit)
            return server.find_hit(target)

        server.wait_until(
            try_advance,
            lambda: Divergence(
                DivergenceKind.SYNC_STALLED,
                f"server {server.sid} did not reach {server.breakpoints[target].method} during synchronization",
                target,
            ),
        )

    # -- broadcast --

    def leader_process_request(self, leader: int) -> None:
        """Send a client write, and wait until its proposal reaches the leader's own log thread."""
        self._ensemble.writer.write(leader)
        self._servers[leader].await_hit("log", None, "queued")

    def learner_process_proposal(self, learner: int, leader: int) -> None:
        """Deliver the leader's next PROPOSAL packet to the learner."""
        self._deliver_packet(leader, learner, "PROPOSAL")

    def learner_process_commit(self, learner: int, leader: int) -> None:
        """Deliver the leader's next COMMIT packet to the learner."""
        self._deliver_packet(leader, learner, "COMMIT")

    def observer_process_inform(self, learner: int, leader: int) -> None:
        """Deliver the leader's next INFORM packet to an observer."""
        self._deliver_packet(leader, learner, "INFORM")
        self._informed = {learner: len(self._before.servers[learner].orphans)}

    def leader_process_ack(self, leader: int, learner: int) -> None:
        """Resume the leader's handler that holds the learner's next ACK."""
        self._servers[leader].resume_at("received", learner, "ACK")

    def log_thread_write(self, server: int) -> None:
        """Resume the server's log thread so that it appends its next queued record."""
        self._servers[server].resume_at("log", None, "queued")

    def orphaned_log_thread_write(self, server: int) -> None:
        """Write one orphaned record. The thread exits after one batch, so all its records must share that batch."""
        self._servers[server].write_orphaned_record(is_last=len(self._before.servers[server].orphans) == 1)

    def commit_thread_apply(self, server: int) -> None:
        """Apply one committed transaction. On a leader, wait for the client's reply, which must precede any crash."""
        self._servers[server].resume_at("apply")
        me = self._before.servers[server]
        if me.is_leading and not get_proposed_configuration(me.to_apply.value[0]):
            self._ensemble.writer.await_reply(server)

    # -- reconfiguration --

    def leader_process_reconfig(self, leader: int, change: Change) -> None:
        """Send a reconfig request, and wait until its proposal reaches the leader's own log thread."""
        old, add_addresses = (
            self._before.servers[leader].configuration,
            self._ensemble.aliased_layout.add_addresses,
        )
        self._ensemble.writer.reconfigure(
            leader, add_addresses(old), add_addresses(change.apply_to(old) or old)
        )
        self._servers[leader].await_hit("log", None, "queued")

    def adopt_configuration(self, receiver: int, sender: int) -> None:
        """Make ``receiver`` adopt the sender's newer configuration from a vote, forcing both to resend their votes."""
        server, new = self._servers[receiver], self._before.servers[sender].configuration
        server.adoptable_version = new.version

        def has_adopted() -> bool:
            for peer in (server, self._servers[sender]):
                if hit := peer.find_hit("election"):
                    peer.vm.invoke(hit.thread, hit.this, "sendNotifications")
            time.sleep(0.05)
            return server.config_version == new.version

        server.wait_until(
            has_adopted,
            lambda: Divergence(
                DivergenceKind.CONFIGURATION_NOT_ADOPTED,
                f"server {receiver} did not adopt configuration {new} from a vote",
            ),
        )
        if new.differs_from(self._before.servers[receiver].configuration):
            stop_flag = "electionAlg.messenger.wr.stop"
            server.wait_until(
                lambda: server.vm.read_field(server.peer, stop_flag),
                lambda: Divergence(
                    DivergenceKind.ELECTION_NOT_RESTARTED, f"server {receiver} did not restart its election"
                ),
            )
            server.resume_at("election")
            server.await_hit("election")

    def edit_server_list(self, change: Change) -> None:
        """Do nothing: the edited list takes effect only when a server restarts with it."""

    def restart_with_list(self, server: int) -> None:
        """Kill the server if it is running and write the edited server list for its next start."""
        if server in self._servers:
            self.crash(server)
        self._ensemble.aliased_layout.write_configuration(server, self._before.changed.latest)

    # -- faults and disconnections --

    def crash(self, server: int) -> None:
        """Kill the server, after the votes that it has in flight have arrived."""
        self._await_votes_in_flight(server)
        self._ensemble.kill(server)

    def crash_during(self, leader: int, step: str, arguments: tuple[Any, ...]) -> None:
        """Let ``leader`` win its election, and kill it once it has opened the file for its snapshot."""
        server = self._servers[leader]
        server.will_lead = server.stops_in_snapshot = True
        if step == "elect":
            StepExecutor.elect(self, *arguments)  # without the discovery that a subclass adds
        else:
            server.resume_at("decision")
        server.await_hit("snapshot")
        self.crash(leader)

    def restart(self, server: int) -> None:
        self._ensemble.start(server)

    def leader_notice_end(self, leader: int, learner: int) -> None:
        """Do nothing: a real leader notices a closed connection immediately."""

    def learner_notice_end(self, learner: int, _leader: int) -> None:
        """Resume a learner whose leader connection has closed, until it has left its role."""
        self._leave_role(self._servers[learner])

    def learner_find_no_leader(self, learner: int, leader: int) -> None:
        """Fail the learner's connection attempt with the link cut, so that the leader sees no half-open connection."""
        server, is_cut = self._servers[learner], self._before.are_apart(learner, leader)
        if not is_cut:
            self._ensemble.cut(learner, leader)
        if server.find_hit("connect"):
            server.connect_to_leader()
        self._leave_role(server, leader)
        if not is_cut:
            self._ensemble.heal(learner, leader)

    def leader_lose_quorum(self, leader: int) -> None:
        """Make the leader step down by interrupting its wait for a quorum, which simulates the timeout."""
        server = self._servers[leader]
        server.will_lead = False
        server.vm.interrupt(server.main_thread)
        self._leave_role(server)

    def learner_time_out(self, learner: int, leader: int) -> None:
        """Simulate the learner's timeout by breaking its connection to the leader."""
        self.learner_find_no_leader(learner, leader)

    def leader_time_out(self, leader: int, learner: int) -> None:
        """Reset the connection. The learner notices too, but stays suspended until its own step in the model."""
        self._ensemble.reset(leader, learner)

    def fail_during(self, server: int, step: str, arguments: tuple[Any, ...]) -> None:
        """Fail the first write of one of the two steps that `replayable_steps` allows."""
        if step == "log_thread_write":
            self._fail_log_write(server)
        else:
            self._fail_epoch_write(*arguments)

    def _fail_epoch_write(self, learner: int, leader: int) -> None:
        """Fail the write of ``acceptedEpoch`` with a directory at its temporary path (``AtomicFileWritingIdiom``)."""
        blocker = get_data_dir(self._ensemble.folder, learner) / "acceptedEpoch.tmp"
        blocker.mkdir()
        self.learner_process_leaderinfo(learner, leader)
        self._leave_role(self._servers[learner])
        blocker.rmdir()

    def _fail_log_write(self, server: int) -> None:
        """Make the log thread throw. A learner notices with its next packet or, as here, when its connection closes."""
        failing = self._servers[server]
        failing.vm.throw_io_exception(failing.await_hit("log", None, "queued"))
        leader = self._before.servers[server].leader
        if leader is None:
            self.leader_lose_quorum(server)
        else:
            self._leave_role(failing, leader)

    def partition(self, one: int, other: int) -> None:
        self._ensemble.cut(one, other)

    def heal(self, one: int, other: int) -> None:
        self._ensemble.heal(one, other)

    def _leave_role(self, server: DebuggedServer, leader: int | None = None) -> None:
        """Resume a server through the shutdown of its role, until it starts an election or takes its next role.

        Its log thread first drains its queue or, under ZOOKEEPER-4712, is orphaned. If ``leader`` is given, the
        connection to it is reset until the server begins to shut down.
        """
        survives = (
            self._ensemble.scope.switches.log_thread is LogThread.SURVIVES and server.sid not in self._leaders
        )
        if survives and (hit := server.find_hit("log", None, "queued")):
            server.orphaned_threads.add(hit.thread)

        def try_leave() -> object:
            if leader is not None and not server.find_hit("leave"):
                self._ensemble.reset(server.sid, leader)
            if hit := server.find_hit("restore"):
                server.lose_snap(hit)
            for name in ("leave",) if survives else ("leave", "log"):
                if hit := server.find_hit(name):
                    server.vm.resume(hit)
            has_taken_over = (
                server.sid in self._connected and server.will_lead and server.role is Role.LEADING
            )
            return has_taken_over or server.find_hit("election") or server.find_hit("connect")

        server.wait_until(
            try_leave,
            lambda: Divergence(
                DivergenceKind.ROLE_NOT_LEFT,
                f"server {server.sid} did not return to LOOKING ({server.suspended_summary})",
            ),
        )
        while hit := server.find_hit("apply"):
            server.vm.skip_method(hit)  # the previous role's commit thread must apply nothing more
