"""An Apache ZooKeeper ensemble under the debugger: its processes, network links and clients."""

import shutil
import socket
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from datetime import datetime
from functools import partial
from subprocess import TimeoutExpired
from typing import TYPE_CHECKING, cast

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.cds_archive import list_archive_options
from zabcheck.conformance.apache.client import WriteClients
from zabcheck.conformance.apache.election_steps import make_election_breakpoints, make_reconfig_breakpoints
from zabcheck.conformance.apache.host_aliases import AliasedLayout, require_proxy_host
from zabcheck.conformance.apache.jdwp import DebuggerError
from zabcheck.conformance.apache.reaper import OrphanReaper
from zabcheck.conformance.apache.server import DebuggedServer, StepFailedError, start_wall_timer
from zabcheck.conformance.in_process.client import HISTORY_FILE
from zabcheck.formats.config import dynamic_files
from zabcheck.formats.wire.election_messages import encode_initial_message
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import ApacheEnsemble
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports
from zabcheck.model.zookeeper.catalog.versions import version_key
from zabcheck.model.zookeeper.ensemble import make_initial_configuration
from zabcheck.traces.readers.logs.patterns import DEBUGGER_ROUND_MESSAGE

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.conformance.divergence import Divergence
    from zabcheck.implementation.local.ensemble import ServerState
    from zabcheck.model.zookeeper.scope import Scope

# The first release with every breakpoint method (``MessageTracker``, ``LearnerHandler.packetSize``).
MIN_RELEASE = "3.6.0"
# A server exits when its disk is full, which must not count as a divergence.
MIN_FREE_BYTES = 2**20
# Seconds for freely running servers to elect a leader.
LEADER_TIMEOUT = 60.0
# Long enough that no timeout fires during a replay, even on an overloaded machine.
TICK_TIME_MS = 600_000
# Local sessions need no transaction, so the log contains only the model's writes.
SETTINGS = ("localSessionsEnabled=true", "minSessionTimeout=4000", "maxSessionTimeout=3600000")
# A single voter runs the quorum protocol only with this setting.
NOT_STANDALONE = "standaloneEnabled=false"
# Any client may reconfigure the ensemble, down to a single voter.
RECONFIG_SETTINGS = (NOT_STANDALONE, "skipACL=yes")
JVM_OPTIONS = (
    # Flush the log after every record.
    "-Dzookeeper.maxBatchSize=1",
    # A leader syncs from its log only if the log is smaller than the snapshot.
    "-Dzookeeper.preAllocSize=0",
    "-Dzookeeper.snapshotSizeFactor=1",
    "-Dzookeeper.snapshot.trust.empty=true",
    # Resend dropped votes quickly.
    "-Dzookeeper.fastleader.maxNotificationInterval=400",
    # A process that lives for seconds gains nothing from JIT compilation or a large heap.
    "-XX:CompileThresholdScaling=10",
    "-Xmn8m",
)


class DebuggableProcesses(ApacheEnsemble):
    """Apache ZooKeeper processes that connect to zabcheck's debugger and start suspended.

    Whoever is connected to a debug agent can run code as this user, so no agent listens.
    """

    def __init__(self, layout: EnsembleLayout, jars: Path) -> None:
        super().__init__(layout, jars)
        if version_key(self.release) < version_key(MIN_RELEASE):
            raise UsageError(
                f"ZooKeeper {self.release} in {jars} lacks the methods on which replay sets breakpoints",
                hint=f"use the jars of release {MIN_RELEASE} or later",
            )
        self._archive_options = list_archive_options(jars)
        # Read now, because a reconfiguration can remove a server from the files.
        self._server_ports = layout.ports()
        # Open until the servers have exited. Otherwise another user could bind a port, and an agent connect to it.
        self.debug_listeners: dict[int, socket.socket] = {}
        # Once set, servers start without the debug agent.
        self.is_detached = False

    def command(self, sid: int) -> list[str]:
        """Return the server's Java command line, with the debug agent and the replay's JVM options."""
        command = super().command(sid)
        position = command.index("-cp")  # insert last, because a repeated JVM option overrides earlier ones
        agent = [] if self.is_detached else [self._prepare_debug_agent(sid)]
        hosts = self.layout.write_hosts_file(sid) if isinstance(self.layout, AliasedLayout) else []
        return [
            *command[:position],
            *agent,
            *hosts,
            *self._archive_options,
            *JVM_OPTIONS,
            *command[position:],
        ]

    def _prepare_debug_agent(self, sid: int) -> str:
        """Listen for the debug agent of a server, and return the JVM option that loads the agent."""
        if sid not in self.debug_listeners:
            (port,) = free_ports(1, besides=self._server_ports)
            self.debug_listeners[sid] = socket.create_server((HOST, port))
        _, port = self.debug_listeners[sid].getsockname()
        return f"-agentlib:jdwp=transport=dt_socket,server=n,suspend=y,quiet=y,address={HOST}:{port}"

    def close(self) -> None:
        """Kill all servers, and stop listening for their debug agents."""
        for sid in self.pids:  # a JVM that still waits for its debugger ignores SIGTERM
            self.kill(sid)
        self.stop()
        for listener in self.debug_listeners.values():
            listener.close()

    def describe_kill_signal(self, sid: int) -> str:
        """Wait for a server to exit, and describe the signal that killed it; empty if it exited by itself."""
        try:
            status = self._processes[sid].wait(LEADER_TIMEOUT)  # its sockets close shortly before it exits
        except TimeoutExpired:
            raise DebuggerError(f"the debugger lost its connection to server {sid}") from None
        return self.ended()[sid] if status < 0 else ""


class DebuggedEnsemble:
    """The Apache ZooKeeper servers of one replay, each attached to a debugger, with their links and clients."""

    def __init__(self, scope: Scope, folder: Path, jars: Path) -> None:
        if scope.reconfigurations:
            require_proxy_host()
        self.scope, self.folder = scope, folder
        reconfig_settings = (*RECONFIG_SETTINGS, f"reconfigEnabled={str(scope.reconfig_enabled).lower()}")
        static_settings = (NOT_STANDALONE,) if len(scope.voters) == 1 else ()
        layout = (AliasedLayout if scope.reconfigurations else EnsembleLayout)(
            folder,
            len(scope.voters),
            len(scope.sids) - len(scope.voters),
            client_port=free_ports(len(scope.sids))[0],
            tick=TICK_TIME_MS,
            settings=SETTINGS + (reconfig_settings if scope.reconfigurations else static_settings),
            capture=folder / "peer-traffic.pcap",
        )
        self.processes = DebuggableProcesses(layout, jars)
        for sid in scope.sids if scope.reconfigurations else ():
            self.aliased_layout.write_configuration(sid, make_initial_configuration(scope, sid))
        self._reaper = OrphanReaper(folder)
        self.servers: dict[int, DebuggedServer] = {}
        self._killed: list[DebuggedServer] = []
        self._partitioned: set[tuple[int, int]] = set()
        self.writer = WriteClients(layout.port, folder / HISTORY_FILE)

    @property
    def aliased_layout(self) -> AliasedLayout:
        """The layout as an `AliasedLayout`. Valid only if the scope has reconfigurations."""
        return cast("AliasedLayout", self.processes.layout)

    @property
    def debugger_failure(self) -> Divergence | None:
        """An exception in the debugger of any server, even a killed one. It outranks every other result of the run."""
        failures = (server.debugger_failure for server in (*self._killed, *self.servers.values()))
        return next(filter(None, failures), None)

    def require_working_debuggers(self) -> None:
        """Raise `debugger_failure` as a `StepFailedError`, if there is one."""
        if failure := self.debugger_failure:
            raise StepFailedError(failure)

    def start_timer(self, seconds: float) -> Callable[[], bool]:
        """Start the timer that limits one wait for a server, and return a function that tells whether it expired."""
        return start_wall_timer(seconds)

    def start(self, *sids: int) -> None:
        """Start servers, attach debuggers, and wait until each server is suspended before its first election."""
        self.processes.start(*sids)
        if ended := self.processes.ended():
            raise ServerError("; ".join(f"server {sid} did not start: {why}" for sid, why in ended.items()))
        extra_breakpoints = (
            make_reconfig_breakpoints
            if self.scope.reconfig_enabled
            else make_election_breakpoints
            if self.scope.election == "fine"
            else None
        )
        for sid in sids:
            try:
                self.servers[sid] = DebuggedServer(
                    sid,
                    self.processes.debug_listeners[sid],
                    partial(self.processes.is_running, sid),
                    extra_breakpoints,
                    self.start_timer,
                )
            except DebuggerError as error:
                reason = self.processes.ended().get(sid, str(error))
                raise ServerError(f"server {sid} did not start: {reason}") from error
        for sid in sids:
            self.servers[sid].await_startup()

    def require_healthy_host(self) -> None:
        """Raise a `ServerError` if the disk is full or a server was killed externally. Neither is a divergence."""
        if shutil.disk_usage(self.folder).free < MIN_FREE_BYTES:
            raise ServerError(f"no space left in {self.folder.parent}")
        for sid, server in self.servers.items():
            has_exited = server.vm.has_ended and not server.vm.failure
            if has_exited and (reason := self.processes.describe_kill_signal(sid)):
                raise ServerError(f"server {sid}: {reason}")

    def kill(self, sid: int) -> None:
        """Kill a server with SIGKILL and close its debugger connection."""
        self.processes.kill(sid)
        self._killed.append(server := self.servers.pop(sid))
        server.vm.close()

    def set_election_round(self, sid: int, round_: int) -> None:
        """Set a server's ``logicalclock`` to ``round_``, so that its next election uses the following round.

        Appends a marker to the server's log, without which the validator would reject the jump.
        """
        server = self.servers[sid]
        server.vm.write_field(server.vm.read_field(server.peer, "electionAlg.logicalclock"), "value", round_)
        now = f"{datetime.now().astimezone():%Y-%m-%d %H:%M:%S,%f}"[:-3]
        with (self.processes.layout.home(sid) / "zookeeper.log").open("a", encoding="utf-8") as log:
            print(
                f"{now} [myid:{sid}] - INFO  [debugger:FastLeaderElection@0] - {DEBUGGER_ROUND_MESSAGE}{round_ + 1}",
                file=log,
            )

    def isolate(self, inside: Collection[int]) -> None:
        """Cut every link between the servers in ``inside`` and the other running servers."""
        for one in inside:
            for other in self.servers.keys() - set(inside):
                self.processes.cut(one, other)

    def cut(self, one: int, other: int) -> None:
        """Partition two servers. Their quorum connection is reset; their votes are delayed until the link heals."""
        self._partitioned.add((one, other))
        self.reset(one, other)
        self.processes.cut(one, other)

    def reset(self, one: int, other: int) -> None:
        """Reset the quorum connection between two servers, leaving their election connection intact."""
        self.processes.reset(one, other, votes=False)

    def reconnect_for_votes(self, one: int, other: int) -> None:
        """Repeat the lower server's election handshake, so that the higher server opens a new connection to it.

        A partition drops the handshake. Free-running candidates retry after a timeout, but suspended ones cannot, and
        a queued vote would never leave. On the new connection each server sends its queued vote, or else its last one.
        """
        lower, higher = sorted((one, other))
        proxies = {route.sid: route.proxy for route in self.processes.layout.routes()}
        source, target = proxies[lower], proxies[higher]
        with socket.create_connection((target.host, target.election_port)) as connection:
            connection.sendall(encode_initial_message(lower, source.host, source.election_port))

    def heal(self, *pair: int) -> None:
        """End the partition of ``pair``, if given, and restore all links except those partitioned by `cut`."""
        self._partitioned -= {pair}
        self.processes.heal()
        for one, other in self._partitioned:
            self.processes.cut(one, other)

    def heal_all(self) -> None:
        """End all partitions."""
        self._partitioned.clear()
        self.heal()

    def release_and_verify(self, pending_leaders: Collection[int]) -> list[str]:
        """Detach the debuggers, heal and restart everything, and describe the fate of each write and server.

        ``pending_leaders`` have no quorum; they are interrupted, as if their timeout had expired.
        """
        for server in map(self.servers.__getitem__, pending_leaders):
            server.vm.interrupt(server.main_thread)
        self.processes.heal()
        for server in self.servers.values():
            server.vm.close()
        self.processes.is_detached = True
        # Let the running servers settle first: a restarted one could bring back a change that they lack.
        if self.scope.reconfigurations:
            with suppress(ServerError):
                self.processes.settle(LEADER_TIMEOUT / 4)
        self.processes.start()
        with suppress(ServerError):  # failing to elect a leader is an outcome to report
            self.processes.settle(LEADER_TIMEOUT / 4 if self.scope.reconfigurations else LEADER_TIMEOUT)
        states = self.processes.states()
        return [
            *self.writer.verify_writes([state.sid for state in states if state.role]),
            *self._describe_final_states(states),
        ]

    def _describe_final_states(self, states: list[ServerState]) -> Iterator[str]:
        """Describe the servers that do not serve or, with reconfigurations, every server and its configuration."""
        for state in states:
            status = (
                f"is serving as {state.role}"
                if state.role
                else "cannot start"
                if state.reason
                else "is not serving"
            )
            if self.scope.reconfigurations:
                committed, last_seen = dynamic_files.read_configurations(
                    self.aliased_layout.home(state.sid) / "zoo.cfg"
                )
                pending = f", with {last_seen} pending" if last_seen.version > committed.version else ""
                yield f"after recovery, server {state.sid} {status} with configuration {committed}{pending}"
            elif not state.role:
                yield f"after recovery, server {state.sid} {status}"

    def close(self) -> None:
        """Kill all servers and close the clients."""
        for sid in list(self.servers):
            self.kill(sid)
        self.processes.close()
        self._reaper.close()
        self.writer.close()
