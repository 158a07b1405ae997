"""A local Apache ZooKeeper ensemble with fault injection, shared by the reproduction scripts.

Needs Java and kazoo, and gcc to stall log writes. Does not use zabcheck.
"""

from __future__ import annotations

import argparse
import logging
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError

if TYPE_CHECKING:
    from collections.abc import Callable

# Seconds to wait for any condition.
WAIT_TIMEOUT = 90
SILENT_LOGGER = logging.getLogger("silent")
SILENT_LOGGER.disabled = True
LOG4J_PROPERTIES = """\
log4j.rootLogger=INFO, FILE
log4j.appender.FILE=org.apache.log4j.FileAppender
log4j.appender.FILE.File=zookeeper.log
log4j.appender.FILE.layout=org.apache.log4j.PatternLayout
log4j.appender.FILE.layout.ConversionPattern=%d{ISO8601} %p [%t] %m%n
"""
# An LD_PRELOAD shim that blocks writes to the transaction log while the file $STALL_FILE exists.
DISK_SHIM_SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

ssize_t write(int fd, const void *data, size_t size) {
    ssize_t (*real_write)(int, const void *, size_t) = dlsym(RTLD_NEXT, "write");
    char link[40], path[512] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    while (access(getenv("STALL_FILE"), F_OK) == 0 && readlink(link, path, sizeof path - 1) > 0
           && strstr(path, "/version-2/log."))
        usleep(5000);
    return real_write(fd, data, size);
}
"""


class Ensemble:
    """Servers 1 to 3 and any ``spares``, on loopback, in a temporary directory. Spares enable reconfig."""

    def __init__(self, jars: Path, spares: int) -> None:
        self._spares, size = spares, 3 + spares
        self.directory = Path(tempfile.mkdtemp(prefix="zookeeper-"))
        debian_jars = [jars / f"{name}.jar" for name in ("zookeeper", "slf4j-log4j12", "log4j-1.2")]
        self._classpath = debian_jars if all(jar.exists() for jar in debian_jars) else [jars / "*"]
        listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(3 * size + 1)]
        ports = [listener.getsockname()[1] for listener in listeners]
        for listener in listeners:
            listener.close()
        self._unused_port = ports.pop()
        self._client_ports, self._quorum_ports, self._election_ports = (
            dict(enumerate(ports[n::3], 1)) for n in range(3)
        )
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        (self.directory / "disk.c").write_text(DISK_SHIM_SOURCE, encoding="ascii")
        for sid in self._client_ports:
            (self.directory / f"s{sid}/data").mkdir(parents=True)
            (self.directory / f"s{sid}/data/myid").write_text(f"{sid}\n", encoding="ascii")
            (self.directory / f"s{sid}/log4j.properties").write_text(LOG4J_PROPERTIES, encoding="ascii")

    def bootstrap(self) -> None:
        """Start servers 1 to 3 in an order that makes server 3 the leader."""
        self.start(2, 3)
        self.await_serving(2, 3)
        self.start(1)
        self.await_serving(1)

    def format_server_line(self, sid: int, *, is_reachable: bool = True) -> str:
        """Return a ``server.N`` line. An unreachable server gets a quorum port on which nothing listens."""
        quorum_port = self._quorum_ports[sid] if is_reachable else self._unused_port
        return f"server.{sid}=127.0.0.1:{quorum_port}:{self._election_ports[sid]};127.0.0.1:{self._client_ports[sid]}"

    def start(self, *sids: int, unreachable: int = 0) -> None:
        """Start servers. They exchange votes with server ``unreachable``, but cannot connect to follow it."""
        for sid in sids:
            members = [
                self.format_server_line(n, is_reachable=n != unreachable) for n in sorted({1, 2, 3, sid})
            ]
            settings = ["tickTime=1000", "initLimit=100", "syncLimit=100", "dataDir=data"]
            settings += [
                "admin.enableServer=false",
                "maxSessionTimeout=600000",
                "4lw.commands.whitelist=srvr",
            ]
            home = self.directory / f"s{sid}"
            settings += ["reconfigEnabled=true", "skipACL=yes"] if self._spares else []
            if not (self._spares and (home / "zoo.cfg").exists()):  # with reconfig, the server owns zoo.cfg
                (home / "zoo.cfg").write_text("\n".join([*settings, *members, ""]), encoding="ascii")
            command = ["java", "-Xmx200m", "-XX:+UseSerialGC", "-Dlog4j1.compatibility=true", "-cp"]
            command += [
                ":".join([".", *map(str, self._classpath)]),
                "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            ]
            shim = self.directory / "disk.so"
            shim_environment = {"LD_PRELOAD": str(shim), "STALL_FILE": str(self._get_stall_file(sid))}
            with (home / "out").open("ab") as out:
                self._processes[sid] = subprocess.Popen(
                    [*command, "zoo.cfg"],
                    cwd=home,
                    stdout=out,
                    stderr=out,
                    env=os.environ | (shim_environment if shim.exists() else {}),
                )

    def build_disk_shim(self) -> None:
        """Compile the shim that `stall_log` needs. Only servers started afterwards load it."""
        command = ["gcc", "-shared", "-fPIC", "-o", "disk.so", "disk.c", "-ldl"]
        subprocess.run(command, cwd=self.directory, check=True)

    def stall_log(self, sid: int) -> None:
        """Block a server's writes to its transaction log, simulating a slow disk."""
        self._get_stall_file(sid).touch()

    def unstall_log(self, sid: int) -> None:
        """Let the writes blocked by `stall_log` complete."""
        self._get_stall_file(sid).unlink()

    def _get_stall_file(self, sid: int) -> Path:
        return self.directory / f"stall-{sid}"

    def pause(self, sid: int) -> None:
        """Suspend a server with SIGSTOP, simulating a long garbage collection."""
        self._processes[sid].send_signal(signal.SIGSTOP)

    def resume(self, sid: int) -> None:
        """Resume a paused server."""
        self._processes[sid].send_signal(signal.SIGCONT)

    def kill(self, *sids: int) -> None:
        """Kill servers with SIGKILL."""
        for sid in sids:
            self._processes[sid].kill()
            self._processes.pop(sid).wait()

    def close(self) -> None:
        """Kill all servers and delete their files."""
        self.kill(*tuple(self._processes))
        shutil.rmtree(self.directory)

    def read_server_log(self, sid: int) -> str:
        """Return the contents of a server's ``zookeeper.log``."""
        path = self.directory / f"s{sid}/zookeeper.log"
        return path.read_text(errors="replace") if path.exists() else ""

    def await_logged(self, sid: int, data: bytes) -> None:
        """Wait until a server's transaction log contains ``data``."""
        logs = self.directory / f"s{sid}/data/version-2"
        wait_until(
            lambda: any(data in file.read_bytes() for file in logs.glob("log.*")),
            f"{data!r} in the transaction log of server {sid}",
        )

    def await_message(self, sid: int, text: str, offset: int = 0) -> None:
        """Wait until a server's ``zookeeper.log`` contains ``text`` after the first ``offset`` characters."""
        wait_until(lambda: text in self.read_server_log(sid)[offset:], f"{text!r} in the log of server {sid}")

    def await_serving(self, *sids: int) -> None:
        """Wait until the servers serve clients."""
        for sid in sids:
            wait_until(lambda sid=sid: self.query_mode(sid), f"server {sid} to serve")  # type: ignore[misc]

    def query_mode(self, sid: int) -> str:
        """Return ``leader`` or ``follower`` as reported by ``srvr``; empty if the server is not serving."""
        try:
            with socket.create_connection(("127.0.0.1", self._client_ports[sid]), timeout=1) as connection:
                connection.sendall(b"srvr")
                return connection.makefile(errors="replace").read().partition("Mode: ")[2].partition("\n")[0]
        except OSError:
            return ""

    def connect(self, sid: int) -> KazooClient:
        """Return a client of one server. Its session is long, because an expiry would add a transaction."""
        client = KazooClient(f"127.0.0.1:{self._client_ports[sid]}", timeout=600, logger=SILENT_LOGGER)
        client.start(30)
        return client

    def read_from_all(self, path: str) -> list[int]:
        """Read ``path`` from each server after a ``sync``, print the results, and return the servers that have it."""
        holders = []
        for sid in self._client_ports:
            client = self.connect(sid)
            client.sync(path)
            try:
                result = client.get(path)[0].decode()
                holders.append(sid)
            except NoNodeError:
                result = "NoNode"
            print(f"server {sid}: get {path} -> {result}")
            client.stop()
            client.close()
        return holders


def wait_until(condition: Callable[[], object], description: str) -> None:
    """Poll ``condition`` until it is true. Raises `TimeoutError` after `WAIT_TIMEOUT`."""
    deadline = time.monotonic() + WAIT_TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out after {WAIT_TIMEOUT} s waiting for {description}")
        time.sleep(0.01)


def create_ensemble(description: str, spares: int = 0) -> Ensemble:
    """Parse the script's command line and return an ensemble that has not been started."""
    parser = argparse.ArgumentParser(description=description)
    help_text = "directory of Apache ZooKeeper's jars (default: /usr/share/java)"
    parser.add_argument("--jars", type=Path, default=Path("/usr/share/java"), help=help_text)
    return Ensemble(parser.parse_args().jars, spares)
