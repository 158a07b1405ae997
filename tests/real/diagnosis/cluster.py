"""Apache ZooKeeper servers on loopback, each with its own release, server list and directory."""

from __future__ import annotations

import re
import shutil
import signal
import socket
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from tests.real.ensemble import JARS, TIMEOUT
from zabcheck.implementation.local.apache import EXTRA_SETTINGS, LOG4J_PROPERTIES, build_java_command

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence
    from pathlib import Path

HOST = "127.0.0.1"
LOG_NAME = "zookeeper.log"
PORTS_PER_ENSEMBLE = 30
# The layout of ZooKeeper's default logging configuration.
LOGGING = LOG4J_PROPERTIES.replace("%d{ISO8601} ", "%d{ISO8601} [myid:%X{myid}] ")
SETTINGS = (
    "tickTime=300",
    "initLimit=50",
    "syncLimit=10",
    "maxSessionTimeout=60000",
    "maxClientCnxns=0",
    *EXTRA_SETTINGS,
)
# The servers are short-lived, so compiling at the default thresholds takes a quarter of their CPU time.
JAVA_OPTIONS = ("-XX:+IgnoreUnrecognizedVMOptions", "-XX:CompileThresholdScaling=30", "-Xms32m")
SERVER_JAR = re.compile(
    r"zookeeper-|metrics-core|snappy-java|commons-(io|cli)|netty-(buffer|common|handler|transport|codec)"
)


class HarnessError(Exception):
    """The servers did not reach the state that the next step requires."""


@dataclass(frozen=True)
class Release:
    version: str
    jars: Sequence[Path]
    class_archive: Path
    """for class data sharing; the JVM ignores a missing archive"""


def select_jars(jar_dir: Path) -> list[Path]:
    """Return a short class path for a release. All releases log through Debian's log4j 1, which starts fastest."""
    if jar_dir == JARS[0].parent:
        return JARS
    own = [jar for jar in sorted(jar_dir.resolve().glob("*.jar")) if SERVER_JAR.match(jar.name)]
    return [JARS[0].with_name("slf4j-api.jar"), *JARS[1:], *own]


@dataclass(eq=False)
class Server:
    sid: int
    home: Path
    client_port: int
    quorum_port: int
    election_port: int
    release: Release
    is_observer: bool = False
    java_options: list[str] = field(default_factory=list)
    process: subprocess.Popen[bytes] | None = None
    """``None`` if the harness stopped the server; a process that exited by itself stays here"""
    start_offsets: list[int] = field(default_factory=list)
    """the size of the log, in bytes, at each start"""
    wipe_offset: int | None = None
    """the size of the log, in bytes, when the disk was last wiped"""

    @property
    def address(self) -> str:
        return f"{HOST}:{self.client_port}"

    @property
    def data_dir(self) -> Path:
        return self.home / "data" / "version-2"

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def format_line(self, *, with_client: bool) -> str:
        role = "observer" if self.is_observer else "participant"
        line = f"server.{self.sid}={HOST}:{self.quorum_port}:{self.election_port}:{role}"
        return f"{line};{self.address}" if with_client else line

    def add_settings(self, *lines: str) -> None:
        with (self.home / "zoo.cfg").open("a") as config:
            config.writelines(f"{line}\n" for line in lines)

    def start(self) -> None:
        self.start_offsets.append((self.home / LOG_NAME).stat().st_size)
        java, *arguments = build_java_command("./conf", str(self.home / "zoo.cfg"), self.release.jars)
        options = list(JAVA_OPTIONS)
        if self.release.class_archive.exists():
            options.append(f"-XX:SharedArchiveFile={self.release.class_archive}")
        with (self.home / "conf" / "console").open("ab") as console:
            self.process = subprocess.Popen(
                [java, *options, *self.java_options, *arguments],
                cwd=self.home,
                stdin=subprocess.DEVNULL,
                stdout=console,
                stderr=console,
            )

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self.process is not None:
            self.process.send_signal(how)
            with suppress(subprocess.TimeoutExpired):
                self.process.wait(TIMEOUT)
            self.process.kill()
            self.process.wait()
            self.process = None

    def wipe(self) -> None:
        shutil.rmtree(self.data_dir)
        self.wipe_offset = (self.home / LOG_NAME).stat().st_size

    def ask_srvr(self) -> str:
        """Return the response to ``srvr``, which is empty if the client port is closed."""
        if self.is_running:
            with suppress(OSError), socket.create_connection((HOST, self.client_port), timeout=10) as stream:
                stream.sendall(b"srvr")
                return b"".join(iter(lambda: stream.recv(4096), b"")).decode()
        return ""

    def ask_mode(self) -> str | None:
        return parse_srvr(self.ask_srvr()).get("Mode")


def parse_srvr(response: str) -> dict[str, str]:
    return dict(line.split(": ", 1) for line in response.splitlines() if ": " in line)


def poll(condition: Callable[[], object], seconds: float) -> bool:
    """Return whether ``condition`` becomes true within ``seconds``."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.25)
    return True


def require(condition: Callable[[], object], description: str) -> None:
    if not poll(condition, TIMEOUT):
        raise HarnessError(f"timed out waiting until {description}")


class Cluster:
    """The current members of an ensemble. A decommissioned server is not part of the recording."""

    def __init__(
        self, folder: Path, ports: Iterable[int], settings: Sequence[str] = (), *, is_dynamic: bool = False
    ) -> None:
        self.folder = folder
        self.unused_ports = list(ports)
        self.settings = [*SETTINGS, *settings]
        self.is_dynamic = is_dynamic
        self.servers: list[Server] = []
        self._created = 0

    @property
    def voters(self) -> list[Server]:
        return [server for server in self.servers if not server.is_observer]

    def add_server(self, release: Release, *, is_observer: bool = False, sid: int | None = None) -> Server:
        self._created += 1
        ports = [self.unused_ports.pop() for _ in range(3)]
        server = Server(
            sid or self._created, self.folder / f"zk{self._created}", *ports, release, is_observer
        )
        (server.home / "data").mkdir(parents=True)
        (server.home / "data" / "myid").write_text(f"{server.sid}\n")
        (server.home / "conf").mkdir()
        (server.home / "conf" / "log4j.properties").write_text(LOGGING)
        (server.home / LOG_NAME).touch()
        self.servers.append(server)
        return server

    def remove_server(self, server: Server) -> None:
        server.stop()
        self.servers.remove(server)

    def write_config(self, server: Server, members: Sequence[Server] | None = None) -> None:
        """Write the server's ``zoo.cfg`` with a list of ``members``, by default all servers."""
        members = self.servers if members is None else members
        is_dynamic = self.is_dynamic and bool(members)
        lines = [*self.settings, f"dataDir={server.data_dir.parent}"]
        if is_dynamic:
            lines += ["reconfigEnabled=true", "standaloneEnabled=false", "skipACL=yes"]
        else:
            lines += [f"clientPort={server.client_port}", f"clientPortAddress={HOST}"]
        if server.is_observer:
            lines.append("peerType=observer")
        lines += [member.format_line(with_client=is_dynamic) for member in members]
        for stale in server.home.glob("zoo.cfg*"):
            stale.unlink()
        server.add_settings(*lines)

    def start_all(self) -> None:
        for server in self.servers:
            self.write_config(server)
            server.start()
        self.wait_for_leader()

    def wait_for_leader(self, among: Sequence[Server] | None = None) -> Server:
        """Wait until the given servers, by default all started ones, serve under one leader; return the leader."""
        servers = among or [server for server in self.servers if server.process]
        modes: dict[Server, str | None] = {}

        def is_serving() -> bool:
            for server in servers:
                if not server.is_running:
                    raise HarnessError(f"{server.home.name} exited")
                modes[server] = server.ask_mode()
                if modes[server] is None:
                    return False
            return list(modes.values()).count("leader") == 1

        require(is_serving, "all servers serve under one leader")
        return next(server for server, mode in modes.items() if mode == "leader")

    def list_followers(self) -> list[Server]:
        leader = self.wait_for_leader()
        return [server for server in self.voters if server is not leader]

    def close(self) -> None:
        for server in self.servers:
            server.stop(signal.SIGKILL)
