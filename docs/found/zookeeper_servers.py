"""A local Apache ZooKeeper ensemble with fault injection, shared by the reproduction scripts.

Needs Linux, Java and kazoo, and gcc for disk faults and partitions. Does not use zabcheck.
"""

from __future__ import annotations

import logging
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from typing import TYPE_CHECKING, Any

from zookeeper_setup import HOST, MAIN_CLASS, SetupError, compile_disk_shim

try:
    from kazoo.client import KazooClient
    from kazoo.exceptions import KazooException
except ImportError:
    print("error: kazoo is not installed; run `pip install kazoo`", file=sys.stderr)
    sys.exit(2)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path
    from threading import Event

# Seconds that an election without a following quorum wastes before the servers vote again.
INIT_LIMIT = 20
# Seconds to wait for an expected event; long enough for several wasted elections on a busy machine.
WAIT_TIMEOUT = 300
# Seconds before a silent peer or client is dropped. No injected pause may last this long.
SILENCE_LIMIT = 3600
SETTINGS = (
    "tickTime=1000",
    f"initLimit={INIT_LIMIT}",
    f"syncLimit={SILENCE_LIMIT}",
    f"maxSessionTimeout={SILENCE_LIMIT * 1000}",
    "dataDir=data",
    "preAllocSize=64",
    "admin.enableServer=false",
    "4lw.commands.whitelist=srvr,mntr",
    "leader.ackLoggingFrequency=1",  # makes mntr count every ACK
)
RECONFIG_SETTINGS = ("reconfigEnabled=true", "skipACL=yes")
JAVA_OPTIONS = ("-Xmx200m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j1.compatibility=true")
# Builds ship log4j or logback. Both log to standard output, which goes to zookeeper.log.
LOGGING_FILES = {
    "log4j.properties": """\
log4j.rootLogger=INFO, OUT
log4j.appender.OUT=org.apache.log4j.ConsoleAppender
log4j.appender.OUT.layout=org.apache.log4j.PatternLayout
log4j.appender.OUT.layout.ConversionPattern=%d{ISO8601} %p [%t] %m%n
""",
    "logback.xml": """\
<configuration>
  <appender name="OUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{ISO8601} %p [%t] %m%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="OUT"/></root>
</configuration>
""",
}
SILENT_LOGGER = logging.getLogger("silent")
SILENT_LOGGER.disabled = True


class UndecidedError(Exception):
    """The run left the scenario, so it shows neither the bug nor its absence."""


class ServerExitedError(UndecidedError):
    """A server exited by itself. The message has its last error."""


class Ensemble:
    """Servers 1 to 3 and any ``spares``, on loopback, with their files in ``directory``. Spares enable reconfig.

    Once ``interrupted`` is set, every wait raises `KeyboardInterrupt`. A change to `classpath` or to `settings`, which
    has each server's additional lines of ``zoo.cfg``, takes effect when a server starts.
    """

    def __init__(
        self, directory: Path, classpath: list[Path], ports: range, spares: int, interrupted: Event
    ) -> None:
        self.classpath, self._spares, self._interrupted = classpath, spares, interrupted
        self._shim = directory / "disk.so"
        self._homes = {sid: directory / f"s{sid}" for sid in range(1, 4 + spares)}
        self.settings: dict[int, list[str]] = {sid: [] for sid in self._homes}
        self.free_ports, self._unused_port = ports[3 * len(self._homes) : -1], ports[-1]
        self._client_ports, self._quorum_ports, self._election_ports = (
            dict(enumerate(ports[n::3], 1)) for n in range(3)
        )
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._clients: list[KazooClient] = []
        self._is_bootstrapped = False
        for sid, home in self._homes.items():
            (home / "data").mkdir(parents=True)
            for name, text in {"data/myid": f"{sid}\n", **LOGGING_FILES}.items():
                (home / name).write_text(text, encoding="ascii")

    def bootstrap(self, *, disk_faults: bool = False, voters: Sequence[int] = (1, 2, 3)) -> None:
        """Start ``voters`` in an order that makes the last one the leader, and print their version."""
        if disk_faults:
            compile_disk_shim(self._shim)
        self.start(*voters[-2:])
        self.await_serving(*voters[-2:])
        self._finish_bootstrap(voters[-1], "LEADING")
        self.start(*voters[:-2])
        self.await_serving(*voters[:-2])

    def start_standalone(self, *settings: str) -> None:
        """Start server 1 in standalone mode with additional ``settings``, and wait until it serves."""
        self.configure(1, [f"clientPortAddress={HOST}", f"clientPort={self._client_ports[1]}", *settings])
        self._launch(1)
        self.await_serving(1)
        if not self._is_bootstrapped:
            self._finish_bootstrap(1, "Snapshotting")

    def _finish_bootstrap(self, sid: int, message: str) -> None:
        """Check that a serving server has logged the routine ``message``, and print its version."""
        self._is_bootstrapped = True
        if message not in self.read_server_log(sid):
            raise SetupError(
                "the servers write no log; add logback or log4j and its SLF4J binding to the jars"
            )
        print(f"ZooKeeper {self.query_version(sid)}", flush=True)

    def format_server_line(self, sid: int, *, is_reachable: bool = True) -> str:
        """Return a ``server.N`` line. An unreachable server gets a quorum port on which nothing listens."""
        quorum_port = self._quorum_ports[sid] if is_reachable else self._unused_port
        return (
            f"server.{sid}={HOST}:{quorum_port}:{self._election_ports[sid]};{HOST}:{self._client_ports[sid]}"
        )

    def get_home(self, sid: int) -> Path:
        """Return a server's working directory, which has its ``zoo.cfg`` and its dataDir, ``data``."""
        return self._homes[sid]

    def configure(self, sid: int, lines: Sequence[str]) -> None:
        """Write a server's ``zoo.cfg``. ``lines`` list the members, and may override `SETTINGS`."""
        lines = [*SETTINGS, *(RECONFIG_SETTINGS if self._spares else ()), *self.settings[sid], *lines, ""]
        (self._homes[sid] / "zoo.cfg").write_text("\n".join(lines), encoding="ascii")

    def start(self, *sids: int, unreachable: int = 0) -> None:
        """Start servers. They exchange votes with server ``unreachable``, but cannot connect to follow it."""
        for sid in sids:
            home = self._homes[sid]
            members = [
                self.format_server_line(n, is_reachable=n != unreachable) for n in sorted({1, 2, 3, sid})
            ]
            if not (self._spares and (home / "zoo.cfg").exists()):  # with reconfig, the server owns zoo.cfg
                self.configure(sid, members)
            self._launch(sid)

    def _launch(self, sid: int) -> None:
        classpath = ":".join([".", *map(str, self.classpath)])
        command = ["java", *JAVA_OPTIONS, "-cp", classpath, MAIN_CLASS, "zoo.cfg"]
        shim = {"LD_PRELOAD": str(self._shim), "CLIENT_PORT": str(self._client_ports[sid])}
        preload = shim if self._shim.exists() else {}
        with (self._homes[sid] / "zookeeper.log").open("ab") as log:
            self._processes[sid] = subprocess.Popen(
                command, cwd=self._homes[sid], stdout=log, stderr=log, env=os.environ | preload
            )

    def stop(self, sid: int) -> None:
        """Stop a server with SIGTERM, as ``zkServer.sh stop`` does, and wait until it has exited."""
        self._processes[sid].terminate()
        self._processes[sid].wait(WAIT_TIMEOUT)
        del self._processes[sid]

    def move_files_aside(self, sid: int) -> None:
        """Move a server's snapshots, logs and epoch files out of its dataDir, leaving ``version-2`` empty."""
        files = self._homes[sid] / "data/version-2"
        files.rename(tempfile.mkdtemp(prefix="moved-", dir=self._homes[sid]))
        files.mkdir()

    def close(self) -> None:
        """Kill all servers and stop all clients."""
        self.kill(*self._processes)
        self.disconnect_clients()

    # -- faults --

    def stall_log(self, sid: int) -> None:
        """Block a server's writes to its transaction log, simulating a slow disk."""
        (self._homes[sid] / "stall").touch()

    def unstall_log(self, sid: int) -> None:
        """Let the writes blocked by `stall_log` complete."""
        (self._homes[sid] / "stall").unlink()

    def stall_snapshots(self, sid: int) -> None:
        """Block a server's writes to its snapshots, simulating a slow disk or a large tree."""
        (self._homes[sid] / "stall-snapshot").touch()

    def stall_epoch(self, sid: int) -> None:
        """Block a server's writes of ``currentEpoch``, so that it cannot acknowledge NEWLEADER."""
        (self._homes[sid] / "stall-epoch").touch()

    def pause_after_truncate(self, sid: int) -> None:
        """Make a server pause as soon as it has truncated its transaction log."""
        (self._homes[sid] / "pause-after-truncate").touch()

    def pause_before_sync(self, sid: int) -> None:
        """Make a server pause after it has written to its transaction log, before it syncs the log."""
        (self._homes[sid] / "pause-before-sync").touch()

    def clear_disk_faults(self) -> None:
        """Undo every `stall_log`, `stall_snapshots`, `stall_epoch`, `pause_after_truncate` and `pause_before_sync`."""
        for home in self._homes.values():
            for fault in (
                "stall",
                "stall-snapshot",
                "stall-epoch",
                "pause-after-truncate",
                "pause-before-sync",
            ):
                (home / fault).unlink(missing_ok=True)

    def hold_handler(self, sid: int) -> None:
        """Hold a server's next LearnerHandler once it has read FOLLOWERINFO. Needs ``disk_faults`` and Java 13."""
        (self._homes[sid] / "hold-handler").touch()

    def is_handler_held(self, sid: int) -> bool:
        """Return whether `hold_handler` is holding a thread."""
        return (self._homes[sid] / "handler-held").exists()

    def release_handler(self, sid: int) -> None:
        """Let the thread held by `hold_handler` continue."""
        (self._homes[sid] / "handler-held").unlink()

    def isolate(self, sid: int) -> None:
        """Partition a server from the others, but not from its clients. Needs ``disk_faults`` and Java 13."""
        (self._homes[sid] / "isolated").touch()

    def heal(self, sid: int) -> None:
        """End the partition of `isolate`. Connections on which it has blocked data are reset."""
        (self._homes[sid] / "isolated").unlink()

    def pause(self, *sids: int) -> None:
        """Suspend servers with SIGSTOP, simulating a long garbage collection."""
        for sid in sids:
            self._processes[sid].send_signal(signal.SIGSTOP)
        self.wait_until(lambda: all(map(self.is_paused, sids)), "the servers to pause")

    def is_paused(self, sid: int) -> bool:
        """Return whether all threads of a server are suspended."""
        if sys.platform != "linux":  # the scripts refuse to start elsewhere
            raise NotImplementedError
        flags = os.WSTOPPED | os.WEXITED | os.WNOHANG | os.WNOWAIT
        status = os.waitid(os.P_PID, self._processes[sid].pid, flags)
        return status is not None and status.si_code == os.CLD_STOPPED

    def restart(self, sid: int) -> None:
        """Kill a server if it runs, and start it."""
        self.kill(*{sid} & self._processes.keys())
        self.start(sid)

    def resume(self, *sids: int) -> None:
        """Resume paused servers."""
        for sid in sids:
            self._processes[sid].send_signal(signal.SIGCONT)

    def kill(self, *sids: int) -> None:
        """Kill servers with SIGKILL."""
        for sid in sids:
            self._processes[sid].kill()
        for sid in sids:
            self._processes.pop(sid).wait()

    # -- observations --

    def read_server_log(self, sid: int) -> str:
        """Return the output of all runs of a server."""
        return (self._homes[sid] / "zookeeper.log").read_text(errors="replace")

    def query_mode(self, sid: int) -> str:
        """Return the mode that ``srvr`` reports, such as ``leader``; empty if the server is not serving."""
        return self._query(sid, "srvr", r"Mode: (\w+)")

    def query_version(self, sid: int) -> str:
        """Return the release that a serving server runs, such as ``3.9.5``."""
        return self._query(sid, "srvr", r"version: ([^-,]*)")

    def has_logged(self, sid: int, data: bytes) -> bool:
        """Return whether a server's transaction log contains ``data``."""
        return any(data in file.read_bytes() for file in self._homes[sid].glob("data/version-2/log.*"))

    def count_acks(self, leader: int, sid: int) -> int:
        """Return how many ACKs of outstanding proposals ``leader`` has processed from server ``sid``."""
        metrics = self.wait_until(
            lambda: self._query(leader, "mntr", r"(?s)(.*zk_server_state\tleader.*)"),
            f"the metrics of leader {leader}",
        )
        count = re.search(rf"zk_cnt_{sid}_ack_latency\t(\d+)", metrics)
        return int(count[1]) if count else 0

    def _query(self, sid: int, command: str, pattern: str) -> str:
        """Send a four-letter word, and return the first group of ``pattern`` in the reply; empty if there is none."""
        try:
            with socket.create_connection((HOST, self._client_ports[sid]), timeout=10) as connection:
                connection.sendall(command.encode())
                with connection.makefile(errors="replace") as reply:
                    match = re.search(pattern, reply.read())
        except OSError:
            return ""
        return match[1] if match else ""

    # -- waiting --

    def poll(self, condition: Callable[[], Any], seconds: float, interval: float = 0.1) -> Any:
        """Return the first truthy result of ``condition``, or its last result after ``seconds``."""
        deadline = time.monotonic() + seconds
        while True:
            if self._interrupted.is_set():
                raise KeyboardInterrupt
            self._check_servers()
            if (result := condition()) or time.monotonic() > deadline:
                return result
            time.sleep(interval)

    def wait_until(self, condition: Callable[[], Any], description: str, interval: float = 0.1) -> Any:
        """Return the first truthy result of ``condition``. Raises `UndecidedError` after `WAIT_TIMEOUT`."""
        if result := self.poll(condition, WAIT_TIMEOUT, interval):
            return result
        raise UndecidedError(f"waited {WAIT_TIMEOUT} s for {description}")

    def _check_servers(self) -> None:
        """Raise an error if a server has exited by itself or cannot bind a port."""
        for sid, process in self._processes.items():
            code, log = process.poll(), self.read_server_log(sid)
            if "BindException" in log:
                raise SetupError(f"another process took a port of server {sid}; select others with --port")
            if code is None:
                continue
            errors = re.findall(r"^.*(?:Error|Exception)\b.*", log, re.MULTILINE) or log.splitlines() or [""]
            message = f"server {sid} exited with code {code} ({errors[-1].strip() or 'no output'})"
            if self._is_bootstrapped:
                raise ServerExitedError(message)
            raise SetupError(f"{message}; check Java, and that --jars has all of ZooKeeper's dependencies")

    def await_logged(self, sid: int, data: bytes) -> None:
        """Wait until a server's transaction log contains ``data``."""
        self.wait_until(
            lambda: self.has_logged(sid, data), f"{data!r} in the transaction log of server {sid}"
        )

    def await_session_logged(self, client: KazooClient) -> None:
        """Wait until every running server has logged the session of ``client``.

        The first transaction creates the log. A fault at that moment can leave an empty file, which prevents a start.
        """
        session_id, _ = client.client_id
        for sid in self._processes:
            self.await_logged(sid, session_id.to_bytes(8, "big"))

    def await_message(self, sid: int, pattern: str, offset: int) -> int:
        """Wait until a server's output matches ``pattern`` after ``offset``, and return the offset after the match."""
        match: re.Match[str] = self.wait_until(
            lambda: re.compile(pattern).search(self.read_server_log(sid), offset),
            f"{pattern!r} in the log of server {sid}",
        )
        return match.end()

    def await_serving(self, *sids: int) -> None:
        """Wait until the servers serve clients."""
        names = " and ".join(f"server {sid}" for sid in sids)
        self.wait_until(lambda: all(map(self.query_mode, sids)), f"{names} to serve")

    def await_leader(self) -> int:
        """Wait until a server serves as the leader, and return the lowest such id."""
        leader: int = self.wait_until(
            lambda: next((sid for sid in self._homes if self.query_mode(sid) == "leader"), 0), "a leader"
        )
        return leader

    def await_not_serving(self, sid: int) -> None:
        """Wait until a server has lost its leader or its quorum."""
        self.wait_until(lambda: not self.query_mode(sid), f"server {sid} to stop serving")

    # -- clients --

    def start_client(self, sid: int, session: tuple[int, bytes] | None = None) -> KazooClient:
        """Return a client that keeps trying to connect to one server, with a new session or ``session``.

        The session is long, because an expiry would add a transaction.
        """
        client = KazooClient(
            f"{HOST}:{self._client_ports[sid]}",
            timeout=SILENCE_LIMIT,
            client_id=session,
            connection_retry={"max_tries": -1, "max_delay": 1},
            logger=SILENT_LOGGER,
        )
        self._clients.append(client)
        client.start_async()
        return client

    def connect(self, sid: int, session: tuple[int, bytes] | None = None) -> KazooClient:
        """Return a connected client; see `start_client`."""
        client = self.start_client(sid, session)
        self.wait_until(lambda: client.connected, f"a session on server {sid}")
        return client

    def disconnect_clients(self) -> None:
        """Stop all clients. Kill their servers first, or this waits until each session is closed."""
        while self._clients:
            client = self._clients.pop()
            client.stop()
            client.close()

    def await_reply(self, request: Any) -> Any:
        """Return the result of an asynchronous kazoo request, or the name of its error, such as ``NoNode``."""
        self.wait_until(request.ready, "the reply to a client")
        try:
            return request.get()
        except KazooException as error:
            return type(error).__name__.removesuffix("Error")

    def create(self, client: KazooClient, path: str, data: bytes = b"acknowledged") -> None:
        """Create a znode. Raises `UndecidedError` unless the write is acknowledged."""
        if (reply := self.await_reply(client.create_async(path, data))) != path:
            raise UndecidedError(f"the create of {path} failed with {reply}")

    def find_holders(self, path: str) -> list[int]:
        """Read ``path`` from each server after a ``sync``, print the results, and return the servers that have it."""
        holders = []
        for sid in self._homes:
            client = self.connect(sid)
            if (result := self.await_reply(client.sync_async(path))) != path:
                raise UndecidedError(f"sync on server {sid} failed with {result}")
            result = self.await_reply(client.get_async(path))
            if isinstance(result, tuple):
                holders.append(sid)
                result = result[0].decode()
            elif result != "NoNode":
                raise UndecidedError(f"get on server {sid} failed with {result}")
            print(f"server {sid}: get {path} -> {result}", flush=True)
        return holders
