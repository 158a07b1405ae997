"""Recovers an ensemble after a schedule, and observes it through clients, files and logs."""

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.jdwp import JvmExitedError
from zabcheck.conformance.apache.server import StepFailedError
from zabcheck.conformance.apache.state_comparison import read_files
from zabcheck.conformance.builds.ensemble import LONG_WAIT
from zabcheck.conformance.divergence import DivergenceKind
from zabcheck.conformance.in_process.ensemble import get_data_dir
from zabcheck.conformance.in_process.writes import get_znode_path
from zabcheck.implementation.errors import ServerError
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from zabcheck.conformance.builds.ensemble import ScheduleEnsemble

# The last write of a recovery. A server that has applied or logged it has no earlier write in progress.
BARRIER = get_znode_path(99)
# Idle seconds after which a leader that has no follower is made to time out, and the number of such timeouts.
ELECTION_WAIT, MAX_TIMEOUTS = 3.0, 5
# `QuorumPeer` logs this at INFO before every election.
ROUTINE_MESSAGE = "LOOKING"


class Inspection:
    """A judge's access to the ensemble. At first, the servers are suspended where the schedule left them.

    Methods raise `ServerError` if they cannot make their observation, which leaves the outcome undecided.
    """

    def __init__(self, ensemble: ScheduleEnsemble) -> None:
        self.ensemble = ensemble
        self.clients = ensemble.writer
        self.sids = ensemble.scope.sids

    def recover(self, is_stuck: Callable[[], bool] = lambda: False) -> tuple[int, ...]:
        """Let the running servers settle, restart the others, and commit `BARRIER`. Returns the serving servers.

        The running servers go first, because a restarted one could bring back a write that they have lost.
        The last wait also ends once ``is_stuck`` is true, since a server that retries without pause is never idle.
        """
        self.ensemble.heal_all()
        self.release()
        if self.ensemble.scope.is_quorum(frozenset(self.ensemble.servers)) and not self.settle():
            raise ServerError("the running servers did not settle after the schedule")
        for sid in self.sids:
            if sid not in self.ensemble.servers:
                self.restart(sid)
        self.settle(is_stuck)
        roles = self.get_roles()
        leaders = [sid for sid, role in roles.items() if role == "leader"]
        if len(leaders) != 1:
            raise ServerError("the ensemble did not settle on one leader after the schedule")
        self.clients.create(leaders[0], BARRIER)
        return tuple(roles)

    def require_all_serving(self) -> None:
        """Raise `ServerError` unless every server is serving."""
        if missing := sorted(set(self.sids) - self.get_roles().keys()):
            raise ServerError(f"server {missing[0]} is not serving after recovery")

    def release(self) -> None:
        """Let the running servers run freely. Partitions stay in place."""
        for server in self.ensemble.servers.values():
            with suppress(JvmExitedError):
                server.release()

    def restart(self, sid: int) -> bool:
        """Start a server that is down and let it run freely. Returns False if it exits before its first election."""
        self.ensemble.remove_exited_servers()
        try:
            self.ensemble.start(sid)
            self.ensemble.servers[sid].release()
        except StepFailedError as error:
            if error.divergence.kind is not DivergenceKind.SERVER_EXITED:
                raise ServerError(str(error)) from error
        self.ensemble.remove_exited_servers()
        return sid in self.ensemble.servers

    def settle(self, is_stuck: Callable[[], bool] = lambda: False) -> bool:
        """Wait until all running servers serve under one leader or ``is_stuck``, and return whether they serve."""

        def has_settled() -> bool:
            self.ensemble.remove_exited_servers()
            roles = self.get_roles()
            return roles.keys() == self.ensemble.servers.keys() and [*roles.values()].count("leader") == 1

        for _ in range(MAX_TIMEOUTS):
            if self.ensemble.clock.wait_until(lambda: has_settled() or is_stuck(), ELECTION_WAIT):
                return has_settled()
            self._time_out_leaders()
        return False

    def _time_out_leaders(self) -> None:
        """Interrupt the leaders that do not serve with a follower. With the long ``tickTime``, they would wait on."""
        roles = self.get_roles()
        for sid, server in self.ensemble.servers.items():
            with suppress(JvmExitedError):
                if server.role is Role.LEADING and not (sid in roles and "follower" in roles.values()):
                    server.vm.interrupt(server.main_thread)

    def get_roles(self) -> dict[int, str]:
        """Return the mode that each serving server reports to ``srvr``, such as ``follower``."""
        return {state.sid: state.role for state in self.ensemble.processes.states() if state.role}

    def list_znodes(self, sid: int) -> frozenset[str]:
        """Return the paths of the root's children on a server, after a sync."""
        return self.clients.list_synced_znodes(sid)

    def list_stored_znodes(self, sid: int) -> frozenset[str]:
        """Return the written znodes that a server would load from its disk, once it has logged `BARRIER`."""
        stored: set[str] = set()

        def has_barrier() -> bool:
            with suppress(OSError, UsageError):  # the server is writing a file
                log = read_files(get_data_dir(self.ensemble.folder, sid)).restore().log
                stored.clear()
                stored.update(get_znode_path(txn.value) for txn in log if isinstance(txn.value, int))
            return BARRIER in stored

        if not self.ensemble.clock.wait_until(has_barrier, LONG_WAIT):
            raise ServerError(f"cannot find the latest write in the files of server {sid}")
        return frozenset(stored)

    def read_log(self, sid: int) -> str:
        """Return a server's log and console output, from all its runs."""
        home = self.ensemble.processes.layout.home(sid)
        files = (file for file in (home / "zookeeper.log", home / "server.out") if file.exists())
        text = "\n".join(file.read_text(encoding="utf-8", errors="replace") for file in files)
        if ROUTINE_MESSAGE not in text:
            raise ServerError(f"server {sid} wrote no log; the jars may lack an SLF4J binding")
        return text
