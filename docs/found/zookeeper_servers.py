"""Unmodified servers of Apache ZooKeeper on this machine, for the scripts beside this file.

They need java, kazoo and, for a disk that is slow when somebody wants it, gcc; nothing of zabcheck.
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

SILENT = logging.getLogger("silent")
SILENT.disabled = True
LOGGING = """\
log4j.rootLogger=INFO, FILE
log4j.appender.FILE=org.apache.log4j.FileAppender
log4j.appender.FILE.File=zookeeper.log
log4j.appender.FILE.layout=org.apache.log4j.PatternLayout
log4j.appender.FILE.layout.ConversionPattern=%d{ISO8601} %p [%t] %m%n
"""
SLOW_DISK = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

ssize_t write(int file, const void *data, size_t size) {
    ssize_t (*really)(int, const void *, size_t) = dlsym(RTLD_NEXT, "write");
    char link[40], path[512] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    while (access(getenv("SLOW_DISK"), F_OK) == 0 && readlink(link, path, sizeof path - 1) > 0
           && strstr(path, "/version-2/log."))
        usleep(5000);
    return really(file, data, size);
}
"""
"""A write to the log takes as long as a file exists."""


class Servers:
    """Servers 1, 2 and 3, each in a folder of its own below ``folder``; with ``spares``, reconfig is enabled."""

    def __init__(self, jars: Path, spares: int) -> None:
        self._spares, number = spares, 3 + spares
        self.folder = Path(tempfile.mkdtemp(prefix="zookeeper-"))
        debian = [jars / f"{name}.jar" for name in ("zookeeper", "slf4j-log4j12", "log4j-1.2")]
        self._jars = debian if all(jar.exists() for jar in debian) else [jars / "*"]
        with_ports = [socket.create_server(("127.0.0.1", 0)) for _ in range(3 * number + 1)]
        ports = [one.getsockname()[1] for one in with_ports]
        for one in with_ports:
            one.close()
        self._nobody = ports.pop()
        self.ports, self._quorum, self._election = (dict(enumerate(ports[n::3], 1)) for n in range(3))
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        (self.folder / "disk.c").write_text(SLOW_DISK, encoding="ascii")
        for sid in self.ports:
            (self.folder / f"s{sid}/data").mkdir(parents=True)
            (self.folder / f"s{sid}/data/myid").write_text(f"{sid}\n", encoding="ascii")
            (self.folder / f"s{sid}/log4j.properties").write_text(LOGGING, encoding="ascii")

    def begin(self) -> None:
        """Start all; server 3 leads."""
        self.start(2, 3)
        self.await_serving(2, 3)
        self.start(1)
        self.await_serving(1)

    def line(self, sid: int, *, is_reached: bool = True) -> str:
        """The line of a configuration that names a server."""
        quorum = self._quorum[sid] if is_reached else self._nobody
        return f"server.{sid}=127.0.0.1:{quorum}:{self._election[sid]};127.0.0.1:{self.ports[sid]}"

    def start(self, *sids: int, cannot_reach: int = 0) -> None:
        """Start servers. The one that they ``cannot_reach`` as a leader is still heard in elections."""
        for sid in sids:
            members = [self.line(n, is_reached=n != cannot_reach) for n in sorted({1, 2, 3, sid})]
            settings = ["tickTime=1000", "initLimit=100", "syncLimit=100", "dataDir=data"]
            settings += [
                "admin.enableServer=false",
                "maxSessionTimeout=600000",
                "4lw.commands.whitelist=srvr",
            ]
            home = self.folder / f"s{sid}"
            settings += ["reconfigEnabled=true", "skipACL=yes"] if self._spares else []
            if not (self._spares and (home / "zoo.cfg").exists()):  # the server keeps it up to date then
                (home / "zoo.cfg").write_text("\n".join([*settings, *members, ""]), encoding="ascii")
            command = ["java", "-Xmx200m", "-XX:+UseSerialGC", "-Dlog4j1.compatibility=true", "-cp"]
            command += [
                ":".join([".", *map(str, self._jars)]),
                "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            ]
            disk = {"LD_PRELOAD": str(self.folder / "disk.so"), "SLOW_DISK": str(self.folder / f"slow-{sid}")}
            with (home / "out").open("ab") as out:
                self._processes[sid] = subprocess.Popen(
                    [*command, "zoo.cfg"],
                    cwd=home,
                    stdout=out,
                    stderr=out,
                    env=os.environ | (disk if (self.folder / "disk.so").exists() else {}),
                )

    def can_be_slow(self) -> None:
        """Let the disks of servers that are started from now on be slow when `slow` says so."""
        build = ["gcc", "-shared", "-fPIC", "-o", "disk.so", "disk.c", "-ldl"]
        subprocess.run(build, cwd=self.folder, check=True)

    def slow(self, sid: int, *, slow: bool) -> None:
        """Let no write to a server's log end, or all of them."""
        control = self.folder / f"slow-{sid}"
        control.touch() if slow else control.unlink()

    def pause(self, sid: int) -> None:
        """Let a server stand still, as in a long collection of garbage."""
        self._processes[sid].send_signal(signal.SIGSTOP)

    def resume(self, sid: int) -> None:
        """Let it go on."""
        self._processes[sid].send_signal(signal.SIGCONT)

    def kill(self, *sids: int) -> None:
        """End servers at once."""
        for sid in sids:
            self._processes[sid].kill()
            self._processes.pop(sid).wait()

    def close(self) -> None:
        """End all, and remove their files."""
        self.kill(*tuple(self._processes))
        shutil.rmtree(self.folder)

    def log(self, sid: int) -> str:
        """The log of a server so far."""
        path = self.folder / f"s{sid}/zookeeper.log"
        return path.read_text(errors="replace") if path.exists() else ""

    def await_logged(self, sid: int, data: bytes) -> None:
        """Wait until a transaction with this data is on the disk of a server."""
        logs = self.folder / f"s{sid}/data/version-2"
        await_true(
            lambda: any(data in file.read_bytes() for file in logs.glob("log.*")),
            f"{data!r} on disk of server {sid}",
        )

    def await_line(self, sid: int, text: str, after: int = 0) -> None:
        """Wait until a server logs a text, behind so many characters."""
        await_true(lambda: text in self.log(sid)[after:], f"{text!r} in the log of server {sid}")

    def await_serving(self, *sids: int) -> None:
        """Wait until servers lead or follow."""
        for sid in sids:
            await_true(lambda sid=sid: self.mode(sid), f"server {sid}")  # type: ignore[misc]

    def mode(self, sid: int) -> str:
        """``leader`` or ``follower``; empty for a server that does not serve."""
        try:
            with socket.create_connection(("127.0.0.1", self.ports[sid]), timeout=1) as one:
                one.sendall(b"srvr")
                return one.makefile(errors="replace").read().partition("Mode: ")[2].partition("\n")[0]
        except OSError:
            return ""

    def client(self, sid: int) -> KazooClient:
        """A client of one server. Its session outlasts all; the end of one would be a transaction in between."""
        client = KazooClient(f"127.0.0.1:{self.ports[sid]}", timeout=600, logger=SILENT)
        client.start(30)
        return client

    def end(self, path: str) -> list[int]:
        """Let server 3 return, print the answer of each server for a path, after a ``sync``, and say who has it."""
        holders = []
        self.start(3)
        self.await_serving(3)
        for sid in self.ports:
            client = self.client(sid)
            client.sync(path)
            try:
                found = client.get(path)[0].decode()
                holders.append(sid)
            except NoNodeError:
                found = "NoNode"
            print(f"server {sid}: get {path} is answered {found}")
            client.stop()
            client.close()
        return holders


def await_true(is_so: Callable[[], object], what: str) -> None:
    """Wait for something, a minute and a half at most."""
    end = time.monotonic() + 90
    while not is_so():
        if time.monotonic() > end:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.01)


def servers(about: str, spares: int = 0) -> Servers:
    """The servers that the arguments of a script name."""
    parser = argparse.ArgumentParser(description=about)
    parser.add_argument("--jars", type=Path, default=Path("/usr/share/java"), help="the jars of a release")
    return Servers(parser.parse_args().jars, spares)
