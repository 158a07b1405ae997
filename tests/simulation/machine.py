"""A machine with one disk, and the reference server that a supervisor keeps running on it."""

import fcntl
import traceback
from dataclasses import replace
from math import inf
from unittest.mock import patch

from greenlet import getcurrent

from tests.implementation.server_config import read_configuration
from tests.simulation.clients import CLIENT_PORT, SESSION_SECONDS
from tests.simulation.disk import Disk
from tests.simulation.network import FIN, HOST, RST
from tests.simulation.scheduler import Process, Thread, call_outside
from zabcheck.checker import UsageError
from zabcheck.implementation import quorum_server
from zabcheck.implementation.clients import database
from zabcheck.implementation.peer_configuration import build_peer_configuration
from zabcheck.model.zookeeper.catalog.client_behavior import get_client_behavior
from zabcheck.model.zookeeper.catalog.versions import FIXED

NETWORK_DELAY, FSYNC_SECONDS = 0.0005, 0.002
QUORUM_PORT, ELECTION_PORT = 2000, 3000
TICK_SECONDS, INIT_LIMIT = 0.4, 4
CONTAINER_CHECK_MILLISECONDS = 500
RESTART_SECONDS = 0.3
SMALL_LIMITS = {
    "clients.connection.FLUSH_THRESHOLD_BYTES": 100,
    "clients.connection.MAX_PENDING_REQUESTS": 3,
    "quorum.peer.BATCH_SIZE": 2,
    "quorum.server_threads.BATCH_SIZE": 2,
    "wire.quorum_connection.CHUNK_SIZE": 500,
    "wire.quorum_connection.MAX_QUEUED_PACKETS": 4,
    "wire.quorum_connection.STREAM_BATCH_BYTES": 200,
}


def is_quorum_port(port):
    return QUORUM_PORT <= port < ELECTION_PORT


class Machine:
    """A host of the network. This base class runs the clients, and never fails."""

    def __init__(self, number, network):
        self.id, self.network, self.scheduler = number, network, network.scheduler
        self.has_power, self.network_delay = True, NETWORK_DELAY
        network.machines[number] = self

    def on_system_call(self, name):
        pass


def write_configuration(home, sid, setup):
    members = range(1, setup.voters + setup.observers + 1)
    factors = setup.snapshot_size_factors
    lines = [
        f"tickTime={TICK_SECONDS * 1000:.0f}",
        f"initLimit={INIT_LIMIT}",
        "syncLimit=2",
        f"maxSessionTimeout={SESSION_SECONDS * 1000:.0f}",
        f"clientPort={CLIENT_PORT + sid}",
        f"dataDir={home}/data",
        *[f"dataLogDir={home}/log"] * setup.has_log_directory,
        f"snapCount={setup.snap_count}",
        f"autopurge.purgeInterval={setup.purges:d}",
        f"snapshotSizeFactor={factors[sid % len(factors)]}",
        f"preAllocSize={setup.preallocated_kilobytes}",
        *(
            f"server.{n}={HOST}:{QUORUM_PORT + n}:{ELECTION_PORT + n}{':observer' * (n > setup.voters)}"
            for n in members
        ),
    ]
    (home / "data").mkdir(parents=True)
    (home / "data/myid").write_text(f"{sid}\n")
    (home / "zoo.cfg").write_text("\n".join(lines) + "\n")


class ServerMachine(Machine):
    def __init__(self, sid, ensemble, home):
        super().__init__(sid, ensemble.network)
        write_configuration(home, sid, ensemble.setup)
        self.disk, self.fsync_seconds = Disk(home), FSYNC_SECONDS
        self.process = self.server = None
        self._ensemble, self._disk_full_until = ensemble, 0.0
        # The server is not restarted before this time.
        self._down_until = 0.0
        self.has_seen_full_disk = False
        # The time by which the last call to a slow disk or network has ended.
        self.slow_until = 0.0

    @property
    def is_running(self):
        return self.process is not None and self.process.is_alive

    @property
    def role(self):
        """The role in which the server serves clients, or ``None``."""
        return self.server.peer.role if self.server and self.server.peer.is_serving() else None

    @property
    def is_disk_full(self):
        is_full = self.scheduler.now < self._disk_full_until
        self.has_seen_full_disk |= is_full
        return is_full

    def on_system_call(self, name):
        """Inject any fault that waits for this call. The call does not happen if that kills the process."""
        process = self.process
        self._ensemble.on_system_call(self, name)
        if not process.is_alive or process.paused_until > self.scheduler.now:
            getcurrent().block(0)

    # Faults

    def fill_disk(self, seconds):
        self._disk_full_until = max(self._disk_full_until, self.scheduler.now + seconds)

    def pause(self, seconds):
        if self.is_running:
            self.process.paused_until = max(self.process.paused_until, self.scheduler.now + seconds)

    def stop(self, seconds):
        """Send SIGTERM."""
        self._restart_after(seconds)
        if self.server:
            self.process.loop.call_soon_threadsafe(self.server.stop)

    def kill(self, seconds):
        self._end_process(self.scheduler.random.choice((FIN, RST)))
        self._restart_after(seconds)

    def lose_power(self, seconds, choose_survivors):
        self._end_process(None)
        self.has_power = False
        call_outside(self.disk.lose_power, choose_survivors)
        self._restart_after(seconds)

    def switch_off(self):
        """Cut the power until `switch_on`."""
        self.lose_power(0, lambda _: [])
        self._down_until = inf

    def switch_on(self):
        self._down_until = 0.0
        self.start()

    def _end_process(self, last_segment):
        if self.is_running:
            self.process.is_alive, self.server = False, None
            for descriptor in self.process.locks:
                call_outside(fcntl.flock, descriptor, fcntl.LOCK_UN)
            for socket in self.network.list_sockets(self):
                socket.shut_down(last_segment)

    # The supervisor

    def _restart_after(self, seconds):
        self._down_until = max(self._down_until, self.scheduler.now + seconds)
        self.scheduler.call_later(seconds, self.start)

    def start(self):
        if not self.is_running and self.scheduler.now >= self._down_until:
            self.has_power, self.has_seen_full_disk = True, False
            self.process = self._ensemble.add_process(Process(self))
            Thread(self.process, self._run_process)

    def _run_process(self):
        try:
            self.process.loop.run_until_complete(self._serve())
        except UsageError as error:
            self._on_error(str(error))
        except Exception:  # noqa: BLE001 - any other exception is a bug of the server
            self._ensemble.fail(f"server {self.id} crashed: {traceback.format_exc()}")
        self.kill(RESTART_SECONDS)

    async def _serve(self):
        configuration = read_configuration(self.disk.root / "zoo.cfg")
        server = quorum_server.QuorumPeerMain(configuration, self._ensemble.release)
        self._ensemble.on_started(self, server)
        self.server = server
        await server.run(lambda line: self._ensemble.on_logged(self, line))

    def _on_error(self, message):
        """Accept an exit only for a full disk or for a log that is in fact torn, which the operator then repairs."""
        self._ensemble.log_complaint(self, f"server {self.id} exits: {message}")
        logs = (path for path in self.disk.list_torn_files() if path.name.startswith("log."))
        if torn := next((path for path in logs if message.startswith((f"{path} ", f"{path}:"))), None):
            self._ensemble.counts["refusal on a torn log"] += 1
            call_outside(self.disk.repair, torn)
        elif not (self.has_seen_full_disk and "No space left on device" in message):
            self._ensemble.fail(f"server {self.id} exits without cause: {message}")


def patch_server(setup):
    """Set what the server has no setting for, in this process."""

    def build(*args):
        configuration = build_peer_configuration(*args)
        return replace(configuration, members=replace(configuration.members, window=setup.committed_log_size))

    patch.object(quorum_server, "build_peer_configuration", build).start()
    patch.object(database, "CONTAINER_CHECK_INTERVAL_MS", CONTAINER_CHECK_MILLISECONDS).start()
    # The specification describes one client API, so a release changes only the protocol.
    patch.object(database, "get_client_behavior", lambda _: get_client_behavior(FIXED)).start()
    for name, value in SMALL_LIMITS.items() if setup.has_small_limits else ():
        patch(f"zabcheck.implementation.{name}", value).start()
