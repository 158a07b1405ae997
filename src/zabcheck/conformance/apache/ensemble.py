"""The processes of an ensemble under a debugger, what is between them, and the one client that writes."""

from __future__ import annotations

import shutil
from contextlib import suppress
from datetime import datetime
from itertools import combinations
from typing import TYPE_CHECKING, cast

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.cds_archive import list_archive_options
from zabcheck.conformance.apache.client import WriteClients
from zabcheck.conformance.apache.election_steps import make_election_breakpoints, make_reconfig_breakpoints
from zabcheck.conformance.apache.host_aliases import AliasedLayout
from zabcheck.conformance.apache.jdwp import DebuggerError
from zabcheck.conformance.apache.reaper import OrphanReaper
from zabcheck.conformance.apache.server import DebuggedServer
from zabcheck.conformance.in_process.client import HISTORY_FILE
from zabcheck.formats.config import dynamic_files
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import ApacheEnsemble
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports
from zabcheck.model.zookeeper.catalog.versions import version_key
from zabcheck.model.zookeeper.ensemble import make_initial_configuration
from zabcheck.traces.readers.logs.patterns import DEBUGGER_ROUND_MESSAGE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from pathlib import Path

    from zabcheck.implementation.local.ensemble import ServerState
    from zabcheck.model.zookeeper.scope import Scope

MIN_RELEASE = "3.6.0"
"""The first release with all methods at which threads are held (``MessageTracker``, ``LearnerHandler.packetSize``)."""
MIN_FREE_BYTES = 2**20
"""Bytes that a disk must have left: a server that cannot write ends by itself."""
LEADER_TIMEOUT = 60.0
"""Seconds in which servers that nobody holds must have a leader."""
TICK_TIME_MS = 60_000
"""Milliseconds: no time-out comes between two steps."""
SETTINGS = ("localSessionsEnabled=true", "minSessionTimeout=4000", "maxSessionTimeout=3600000")
"""A session that one server alone knows needs no transaction."""
RECONFIG_SETTINGS = ("standaloneEnabled=false", "skipACL=yes")
"""Any client may change the ensemble, down to one voter."""
JVM_OPTIONS = (
    "-Dzookeeper.maxBatchSize=1",
    "-Dzookeeper.preAllocSize=0",
    "-Dzookeeper.snapshot.trust.empty=true",
    "-Dzookeeper.fastleader.maxNotificationInterval=400",
    "-XX:CompileThresholdScaling=10",
    "-Xmn8m",
)
"""The log thread flushes after each record. Logs are smaller than snapshots: else no leader would send its log. A vote
that nobody has heard is soon sent again. A process that lives for seconds gains nothing by compiling, or by a
large heap."""


class DebuggableProcesses(ApacheEnsemble):
    """Servers that are started with their debugger listening, and wait for it."""

    def __init__(self, layout: EnsembleLayout, jars: Path, *, sends_log: bool) -> None:
        super().__init__(layout, jars)
        if version_key(self.release) < version_key(MIN_RELEASE):
            raise UsageError(
                f"{jars} has ZooKeeper {self.release}, which lacks methods at which its threads would be held: "
                f"releases from {MIN_RELEASE} on have them"
            )
        self._options = (*JVM_OPTIONS, f"-Dzookeeper.snapshotSizeFactor={1 if sends_log else -1}")
        self._archive_options = list_archive_options(jars)
        self.debug_ports = dict(
            zip(layout.sids, free_ports(len(layout.sids), besides=layout.ports()), strict=True)
        )
        self.is_detached = False
        """servers that are started from now on are held by nobody"""

    def command(self, sid: int) -> list[str]:
        """The command that runs a server."""
        command = super().command(sid)
        place = command.index("-cp")  # of an option that is there twice, the last one counts
        at = f"{HOST}:{self.debug_ports[sid]}"
        agent = (
            []
            if self.is_detached
            else [f"-agentlib:jdwp=transport=dt_socket,server=y,suspend=y,quiet=y,address={at}"]
        )
        hosts = self.layout.write_hosts_file(sid) if isinstance(self.layout, AliasedLayout) else []
        return [*command[:place], *agent, *hosts, *self._archive_options, *self._options, *command[place:]]

    def is_running(self, sid: int) -> bool:
        """True while there is a process."""
        return self._is_running(sid)

    def describe_kill_signal(self, sid: int) -> str:
        """The signal with which somebody else ended a server, in words; empty if it has ended by itself."""
        status = self._processes[sid].wait(LEADER_TIMEOUT)  # its connections end a moment before it does
        return self.ended()[sid] if status < 0 else ""


class DebuggedEnsemble:
    """All servers that run, each with its debugger."""

    def __init__(self, scope: Scope, folder: Path, jars: Path, *, sends_log: bool) -> None:
        self.scope, self.folder = scope, folder
        changing = (*RECONFIG_SETTINGS, f"reconfigEnabled={str(scope.reconfig_enabled).lower()}")
        layout = (AliasedLayout if scope.reconfigurations else EnsembleLayout)(
            folder,
            len(scope.voters),
            len(scope.sids) - len(scope.voters),
            client_port=free_ports(len(scope.sids))[0],
            tick=TICK_TIME_MS,
            settings=SETTINGS + (changing if scope.reconfigurations else ()),
            capture=folder / "peer-traffic.pcap",
        )
        self._processes = DebuggableProcesses(layout, jars, sends_log=sends_log)
        for sid in scope.sids if scope.reconfigurations else ():
            self.aliased_layout.write_configuration(sid, make_initial_configuration(scope, sid))
        self._reaper = OrphanReaper(folder)
        self.servers: dict[int, DebuggedServer] = {}
        self._partitioned: set[tuple[int, int]] = set()
        self.writer = WriteClients(layout.port, folder / HISTORY_FILE)

    @property
    def aliased_layout(self) -> AliasedLayout:
        """The layout, of an ensemble that changes."""
        return cast("AliasedLayout", self._processes.layout)

    def start(self, *sids: int) -> None:
        """Start servers; each stands before its first election when this is over."""
        self._start_processes(*sids)
        more = (
            make_reconfig_breakpoints
            if self.scope.reconfig_enabled
            else make_election_breakpoints
            if self.scope.election == "fine"
            else None
        )
        for sid in sids:
            port = self._processes.debug_ports[sid]
            try:
                self.servers[sid] = DebuggedServer(
                    sid,
                    port,
                    lambda sid=sid: self._processes.is_running(sid),  # type: ignore[misc]
                    more,
                )
            except DebuggerError as error:
                why = self._processes.ended().get(sid, str(error))
                raise ServerError(f"server {sid} did not start: {why}") from error
        for sid in sids:
            self.servers[sid].await_startup()

    def _start_processes(self, *sids: int) -> None:
        self._processes.start(*sids)
        if ended := self._processes.ended():
            raise ServerError("; ".join(f"server {sid} did not start: {why}" for sid, why in ended.items()))

    def require_healthy_host(self) -> None:
        """A `ServerError` if a server was ended by somebody else, or has no room for what it writes."""
        if shutil.disk_usage(self.folder).free < MIN_FREE_BYTES:
            raise ServerError(f"there is no room left in {self.folder.parent}")
        for sid, server in self.servers.items():
            if server.vm.has_ended and (why := self._processes.describe_kill_signal(sid)):
                raise ServerError(f"server {sid}: {why}")

    def kill(self, sid: int) -> None:
        """End a server with SIGKILL."""
        self._processes.kill(sid)
        self.servers.pop(sid).vm.close()

    def set_election_round(self, sid: int, round_: int) -> None:
        """Let a server's next election be the one after this round, as if there had been more elections, or fewer.

        Its log says so: no server does that by itself, and the recording would be rejected for it.
        """
        server = self.servers[sid]
        server.vm.write_field(server.vm.read_field(server.peer, "electionAlg.logicalclock"), "value", round_)
        now = f"{datetime.now().astimezone():%Y-%m-%d %H:%M:%S,%f}"[:-3]
        with (self._processes.layout.home(sid) / "zookeeper.log").open("a", encoding="utf-8") as log:
            print(
                f"{now} - INFO  [debugger:FastLeaderElection@0] - {DEBUGGER_ROUND_MESSAGE}{round_ + 1}",
                file=log,
            )

    def isolate(self, inside: Collection[int]) -> None:
        """Let nothing pass between these servers and all others."""
        for one in inside:
            for other in self.servers.keys() - set(inside):
                self._processes.cut(one, other)

    def cut_pairwise(self, sids: Collection[int]) -> None:
        """Let nothing pass between any two of these servers, until they are let meet."""
        for pair in combinations(sids, 2):
            self._processes.cut(*pair)

    def heal_pairwise(self, sids: Collection[int]) -> None:
        """Let everything pass again between any two of these servers."""
        for pair in combinations(sids, 2):
            self._processes.heal(*pair)

    def cut(self, one: int, other: int) -> None:
        """Let nothing pass between two servers; a learner and its leader notice. Votes wait, and arrive late."""
        self._partitioned.add((one, other))
        self.reset(one, other)
        self._processes.cut(one, other)

    def reset(self, one: int, other: int) -> None:
        """Break the connection between a leader and a learner; votes have others."""
        self._processes.reset(one, other, votes=False)

    def heal(self, *pair: int) -> None:
        """Let everything pass again between two servers, or between all that were not cut off from each other."""
        self._partitioned -= {pair}
        self._processes.heal()
        for one, other in self._partitioned:
            self._processes.cut(one, other)

    def release_and_verify(self, candidates: Collection[int]) -> list[str]:
        """The fate of each write, once nobody is held any longer and all servers are back.

        Leaders whose quorum has not come yet are ``candidates``; they give up at once, as by their time-out.
        """
        for server in map(self.servers.__getitem__, candidates):
            server.vm.interrupt(server.main_thread)
        self._processes.heal()
        for server in self.servers.values():
            server.vm.close()
        self._processes.is_detached = True
        if self.scope.reconfigurations:  # those that are down would bring back a change that the others lack
            with suppress(ServerError):
                self._processes.settle(LEADER_TIMEOUT / 4)
        self._processes.start()
        with suppress(ServerError):  # a server that finds no leader is a result
            self._processes.settle(LEADER_TIMEOUT / 4 if self.scope.reconfigurations else LEADER_TIMEOUT)
        states = self._processes.states()
        return [
            *self.writer.verify_writes([state.sid for state in states if state.role]),
            *self._describe_final_states(states),
        ]

    def _describe_final_states(self, states: list[ServerState]) -> Iterator[str]:
        """The servers that do not serve in the end, and in an ensemble that changes, what each goes by."""
        for state in states:
            does = (
                f"is {state.role}"
                if state.role
                else "does not start any more"
                if state.reason
                else "does not serve"
            )
            if self.scope.reconfigurations:
                committed, seen = dynamic_files.read_configurations(
                    self.aliased_layout.home(state.sid) / "zoo.cfg"
                )
                pending = f", with {seen} pending" if seen.version > committed.version else ""
                yield f"in the end server {state.sid} {does}, and goes by {committed}{pending}"
            elif not state.role:
                yield f"in the end server {state.sid} {does}"

    def close(self) -> None:
        """End all processes, and the clients."""
        for sid in list(self.servers):
            self.kill(sid)
        self._processes.stop()
        self._reaper.close()
        self.writer.close()
