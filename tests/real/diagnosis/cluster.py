"""Apache ZooKeeper servers, each with its own release, server list and directory, on loopback or on its own host."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.disk import get_zxid
from tests.real.ensemble import TIMEOUT
from tests.real.jars import JARS
from zabcheck.implementation.local.apache import (
    EXTRA_SETTINGS,
    build_classpath,
    build_java_command,
    write_logging_config,
)

if TYPE_CHECKING:
    import random
    from collections.abc import Callable, Iterator, Sequence
    from pathlib import Path

    from tests.real.diagnosis.certificates import Authority
    from tests.real.diagnosis.network import Host, Network

LOOPBACK = "127.0.0.1"
CLIENT_PORT, QUORUM_PORT, ELECTION_PORT = 2181, 2888, 3888
PROBE_SECONDS = 10
LOG_NAME = "zookeeper.log"
PORTS_PER_ENSEMBLE = 30
# A kill under load can fall between the creation of a log and the write of its header, and the server then cannot
# start. Campaigns score either outcome. A test that expects one sets this variable, which their subprocesses inherit.
NO_EMPTY_LOGS_VARIABLE = "ZABCHECK_NO_EMPTY_LOGS"
DISK_NAMES = ("data", "datalog")
# One more than `autopurge.snapRetainCount`, since the newest snapshot may be unfinished.
RETAINED_SNAPSHOTS = 4
SETTINGS = (
    "tickTime=300",
    "initLimit=30",
    "maxSessionTimeout=60000",
    "maxClientCnxns=0",
    *EXTRA_SETTINGS,
)
# The servers are short-lived, so compiling at the default thresholds takes a quarter of their CPU time.
JAVA_OPTIONS = ("-XX:+IgnoreUnrecognizedVMOptions", "-XX:CompileThresholdScaling=30", "-Xms32m")
CONTAINER_OPTION = "-Dznode.container.checkIntervalMs=500"
NETTY_PARTS = ("buffer", "common", "handler", "transport", "codec")


class HarnessError(Exception):
    """The servers did not reach the state that the next step requires."""


@dataclass(frozen=True)
class Release:
    version: str
    jars: Sequence[Path]
    class_archive: Path
    """for class data sharing; the JVM ignores a missing archive"""


def select_jars(jar_dir: Path) -> list[Path]:
    """Return the class path of a build."""
    if jar_dir == JARS[0].parent:
        # Quorum TLS uses Netty to recognize a handshake.
        return [*JARS, jar_dir / "snappy-java.jar", *(jar_dir / f"netty-{part}.jar" for part in NETTY_PARTS)]
    return build_classpath(jar_dir)


@dataclass(frozen=True)
class Storage:
    """How the servers of an ensemble store their data."""

    has_log_dir: bool = False
    compression: str = ""
    has_ttl: bool = False
    """TTL znodes rule out the server id 255"""

    @classmethod
    def draw(cls, rng: random.Random) -> Storage:
        return cls(rng.random() < 0.5, rng.choice(("", "", "gz", "snappy")), rng.random() < 0.7)

    def list_settings(self, server: Server) -> list[str]:
        settings = {
            f"dataLogDir={server.log_dir.parent}": self.has_log_dir,
            f"snapshot.compression.method={self.compression}": self.compression,
            "extendedTypesEnabled=true": self.has_ttl,
        }
        return [line for line, applies in settings.items() if applies]


class Probe(NamedTuple):
    """The result of sending ``srvr`` to a server."""

    header: str
    response: str = ""
    failure: str = ""

    def format(self) -> str:
        """Return the probe as ``collect-recording.sh`` writes it to ``srvr.txt``."""
        return f"{self.header}\n" + (self.response or f"# failed: {self.failure}\n")


@dataclass(eq=False)
class Server:
    sid: int
    home: Path
    client_port: int
    quorum_port: int
    election_port: int
    release: Release
    is_observer: bool = False
    host: Host | None = None
    """``None`` on loopback"""
    is_listed_by_name: bool = False
    has_log_dir: bool = False
    is_frozen: bool = False
    has_unusable_disk: bool = False
    """whether a real server exited when it was started on the present data directory"""
    java_options: list[str] = field(default_factory=list)
    process: subprocess.Popen[bytes] | None = None
    """``None`` if the harness stopped the server; a process that exited by itself stays here"""
    start_offsets: list[int] = field(default_factory=list)
    """the size of the log, in bytes, at each start"""
    wipe_offset: int | None = None
    """the size of the log, in bytes, when the disk was last wiped"""
    settled_offset: int = 0
    """the size of the log, in bytes, when the server last ran after the elections had ended"""

    @property
    def ip(self) -> str:
        return self.host.ip if self.host else LOOPBACK

    @property
    def address(self) -> str:
        return f"{self.ip}:{self.client_port}"

    @property
    def log(self) -> Path:
        return self.home / LOG_NAME

    @property
    def key_store(self) -> Path:
        return self.home / "conf" / "keystore.pem"

    @property
    def data_dir(self) -> Path:
        return self.home / "data" / "version-2"

    @property
    def log_dir(self) -> Path:
        return self.home / "datalog" / "version-2" if self.has_log_dir else self.data_dir

    @property
    def is_running(self) -> bool:
        process = self.process  # the clients' threads ask while the harness stops the server
        return process is not None and process.poll() is None

    def list_logs(self) -> list[Path]:
        return sorted(self.log_dir.glob("log.*"), key=get_zxid)

    def list_snapshots(self) -> list[Path]:
        return sorted(self.data_dir.glob("snapshot.*"), key=get_zxid)

    def format_line(self, *, with_client: bool) -> str:
        role = "observer" if self.is_observer else "participant"
        name = self.host.name if self.is_listed_by_name else self.ip
        line = f"server.{self.sid}={name}:{self.quorum_port}:{self.election_port}:{role}"
        return f"{line};{self.address}" if with_client else line

    def add_settings(self, *lines: str) -> None:
        with (self.home / "zoo.cfg").open("a") as config:
            config.writelines(f"{line}\n" for line in lines)

    def start(self) -> None:
        self.start_offsets.append(self.log.stat().st_size)
        java, *arguments = build_java_command("./conf", str(self.home / "zoo.cfg"), self.release.jars)
        options = [*JAVA_OPTIONS, CONTAINER_OPTION]
        if self.release.class_archive.exists():
            options.append(f"-XX:SharedArchiveFile={self.release.class_archive}")
        with (self.home / "conf" / "console").open("ab") as console:
            self.process = subprocess.Popen(
                [
                    *(self.host.enter_command if self.host else ()),
                    java,
                    *options,
                    *self.java_options,
                    *arguments,
                ],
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
            was_signaled = self.process.returncode in (-how, 128 + how)  # the JVM handles SIGTERM
            self.process = None
            if was_signaled and NO_EMPTY_LOGS_VARIABLE in os.environ:
                self._remove_empty_logs()

    def _remove_empty_logs(self) -> None:
        """Leave the files of a kill just before the creation of the log."""
        for log in self.log_dir.glob("log.*"):
            if not log.stat().st_size:
                log.unlink()

    def freeze(self) -> None:
        self.process.send_signal(signal.SIGSTOP)
        self.is_frozen = True

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)
        self.is_frozen = False

    def wipe(self) -> None:
        for directory in (self.data_dir, self.log_dir):
            shutil.rmtree(directory, ignore_errors=True)
        self.has_unusable_disk = False
        self.wipe_offset = self.log.stat().st_size

    def purge(self) -> None:
        """Delete the older snapshots, and the logs that only they need, by the rule of ``PurgeTxnLog``."""
        if retained := self.list_snapshots()[-RETAINED_SNAPSHOTS:]:
            oldest = get_zxid(retained[0])
            logs = [log for log in self.list_logs() if get_zxid(log) <= oldest][:-1]
            for path in logs + [path for path in self.list_snapshots() if get_zxid(path) < oldest]:
                path.unlink(missing_ok=True)

    def back_up(self, backup: Path) -> None:
        copy_disks(self.home, backup)

    def restore(self, backup: Path) -> None:
        self.wipe()
        copy_disks(backup, self.home)

    def issue_certificate(self, authority: Authority, *, days: int = 1) -> None:
        authority.issue(self.key_store, self.host.name if self.host else "localhost", self.ip, days=days)

    def listen(self, port: int) -> socket.socket:
        """Take a port on this server's address."""
        return self.host.listen(port) if self.host else socket.create_server((LOOPBACK, port))

    def probe(self) -> Probe:
        header = f"# srvr {self.address} at {datetime.now().astimezone():%Y-%m-%d %H:%M:%S %z}"
        try:
            with socket.create_connection((self.ip, self.client_port), timeout=PROBE_SECONDS) as stream:
                stream.sendall(b"srvr")
                response = b"".join(iter(lambda: stream.recv(4096), b"")).decode()
        except TimeoutError:
            return Probe(header, failure=f"no response within {PROBE_SECONDS} s")
        except OSError as error:
            return Probe(header, failure=error.strerror)
        return Probe(header, response, "" if response else "empty response")

    def ask_srvr(self) -> str:
        """Return the response to ``srvr``, which is empty if there is none."""
        return self.probe().response if self.is_running and not self.is_frozen else ""

    def ask_mode(self) -> str | None:
        return parse_srvr(self.ask_srvr()).get("Mode")


def copy_disks(source: Path, target: Path) -> None:
    for name in DISK_NAMES:
        if (directory := source / name / "version-2").exists():
            with suppress(shutil.Error):  # a running server renames and deletes files
                shutil.copytree(directory, target / name / "version-2")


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


@dataclass
class Cluster:
    """The current members of an ensemble. A decommissioned server is not part of the recording."""

    folder: Path
    unused_ports: list[int]
    network: Network | None = None
    settings: Sequence[str] = ()
    unused_ids: Iterator[int] = field(default_factory=lambda: count(1))
    authority: Authority | None = None
    """set if the ensemble uses quorum TLS"""
    is_dynamic: bool = False
    uses_names: bool = False
    storage: Storage = Storage()
    servers: list[Server] = field(default_factory=list)
    _created: int = 0

    @property
    def voters(self) -> list[Server]:
        return [server for server in self.servers if not server.is_observer]

    def list_others(self, *excluded: Server) -> list[Server]:
        return [server for server in self.servers if server not in excluded]

    def add_server(self, release: Release, *, is_observer: bool = False, sid: int | None = None) -> Server:
        self._created += 1
        home = self.folder / f"zk{self._created}"
        (home / "data").mkdir(parents=True)
        if self.network:
            host, ports = (
                self.network.add_host(home.name, home / "data"),
                [CLIENT_PORT, QUORUM_PORT, ELECTION_PORT],
            )
        else:
            host, ports = None, [self.unused_ports.pop() for _ in range(3)]
        server = Server(
            sid or next(self.unused_ids), home, *ports, release, is_observer, host, self.uses_names
        )
        server.has_log_dir = self.storage.has_log_dir
        (home / "data" / "myid").write_text(f"{server.sid}\n")
        write_logging_config(home)
        server.log.touch()
        if self.authority:
            server.issue_certificate(self.authority)
        self.servers.append(server)
        return server

    def remove_server(self, server: Server) -> None:
        server.stop()
        self.servers.remove(server)

    def write_config(self, server: Server, members: Sequence[Server] | None = None) -> None:
        """Write the server's ``zoo.cfg`` with a list of ``members``, by default all servers."""
        members = self.servers if members is None else members
        is_dynamic = self.is_dynamic and bool(members)
        settings = {line.partition("=")[0]: line for line in (*SETTINGS, *self.settings)}
        lines = [*settings.values(), f"dataDir={server.data_dir.parent}", *self.storage.list_settings(server)]
        # syncLimit also bounds a TLS handshake, which takes a new JVM several seconds on a busy machine.
        lines.append(f"syncLimit={30 if self.authority else 10}")
        if self.authority:
            lines += [
                "sslQuorum=true",
                f"ssl.quorum.keyStore.location={server.key_store}",
                f"ssl.quorum.trustStore.location={self.authority.certificate}",
            ]
        if is_dynamic:
            lines += ["reconfigEnabled=true", "standaloneEnabled=false", "skipACL=yes"]
        else:
            lines += [f"clientPort={server.client_port}", f"clientPortAddress={server.ip}"]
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

    def mark_logs(self) -> None:
        """Note where a rotation would have to cut the running servers' logs to drop the elections so far."""
        for server in self.servers:
            if server.is_running:
                server.settled_offset = server.log.stat().st_size

    def list_followers(self) -> list[Server]:
        leader = self.wait_for_leader()
        return [server for server in self.voters if server is not leader]

    def kill_all(self) -> None:
        """Kill the servers at the same instant, so that none logs the death of another."""
        running = [server for server in self.servers if server.is_running]
        for how in (signal.SIGSTOP, signal.SIGKILL):
            for server in running:
                server.process.send_signal(how)
        for server in self.servers:
            server.stop(signal.SIGKILL)
