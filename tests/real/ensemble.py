"""An ensemble of Apache ZooKeeper servers on loopback, with one directory per server as in a typical deployment."""

from __future__ import annotations

import contextlib
import signal
import socket
import subprocess
import time
from typing import TYPE_CHECKING

from tests.real.class_archive import list_java_options
from tests.real.jars import JARS
from tests.real.known_states import suspend_with_complete_files, wait_until_servers_idle
from zabcheck.implementation.local.apache import build_java_command, write_logging_config
from zabcheck.implementation.local.layout import free_ports

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

# Seconds for a server to start or an election to finish on a busy machine.
TIMEOUT = 90


class Ensemble:
    """Servers with ids from 1 or the given ``sids``, each with its configuration, log and data in ``folder/sN``."""

    def __init__(
        self,
        folder: Path,
        size: int = 3,
        jars: Sequence[Path] = JARS,
        *,
        sids: Sequence[int] = (),
        extra_settings: Sequence[str] = (),
    ) -> None:
        self.folder = folder
        self.jars = jars
        self.java_options = list_java_options(jars)
        sids = sids or range(1, size + 1)
        size = len(sids)
        ports = free_ports(3 * size)
        self.clients = dict(zip(sids, ports[:size], strict=True))
        peers = zip(sids, ports[size : 2 * size], ports[2 * size :], strict=True)
        lines = [f"server.{n}=127.0.0.1:{q}:{e}" for n, q, e in peers]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self._paused: set[int] = set()
        for sid, port in self.clients.items():
            home = folder / f"s{sid}"
            (home / "data").mkdir(parents=True)
            write_logging_config(home)
            (home / "data" / "myid").write_text(f"{sid}\n")
            settings = [
                "tickTime=500",
                "initLimit=20",
                "syncLimit=10",
                "dataDir=./data",
                f"clientPort={port}",
            ]
            settings += [
                "clientPortAddress=127.0.0.1",
                "admin.enableServer=false",
                "4lw.commands.whitelist=*",
            ]
            (home / "zoo.cfg").write_text("\n".join([*settings, *extra_settings, *lines]) + "\n")

    def build_command(self) -> list[str]:
        java, *arguments = build_java_command("./conf", "zoo.cfg", self.jars)
        return [java, *self.java_options, *arguments]

    def start(self, sid: int) -> None:
        output = (self.folder / f"s{sid}.out").open("ab")
        self.processes[sid] = subprocess.Popen(
            self.build_command(),
            cwd=self.folder / f"s{sid}",
            stdout=output,
            stderr=output,
        )
        output.close()

    def get_home(self, sid: int) -> Path:
        return self.folder / f"s{sid}"

    def wait_until_idle(self) -> None:
        """Apply `wait_until_servers_idle` to the running servers."""
        wait_until_servers_idle({self.clients[sid]: self.get_home(sid) for sid in self.processes})

    def pause(self, *sids: int) -> None:
        """Suspend each of these servers that runs, at a moment when its files are complete."""
        for sid in sids:
            if sid not in self._paused and self.processes[sid].poll() is None:
                suspend_with_complete_files(self.processes[sid].pid, self.get_home(sid))
                self._paused.add(sid)

    def resume(self, sid: int) -> None:
        self._paused.remove(sid)
        self.processes[sid].send_signal(signal.SIGCONT)

    def kill(self, sid: int) -> None:
        """Kill a server without leaving an empty log or a partial snapshot, which would be a second fault."""
        self.pause(sid)
        self.processes[sid].kill()
        self.processes.pop(sid).wait()
        self._paused.discard(sid)

    def stop(self) -> None:
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(20)
            process.kill()
            process.wait()
        self.processes.clear()
        self._paused.clear()

    def mode(self, sid: int) -> str | None:
        """Return the mode that ``srvr`` reports, or ``None`` if the server is not serving."""
        try:
            with socket.create_connection(("127.0.0.1", self.clients[sid]), timeout=5) as connection:
                connection.sendall(b"srvr")
                response = b"".join(iter(lambda: connection.recv(4096), b"")).decode()
        except OSError:
            return None
        return next((line.split()[1] for line in response.splitlines() if line.startswith("Mode:")), None)

    def leader(self) -> int:
        """Wait until all running servers serve, and return the leader's id."""
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            modes = {sid: self.mode(sid) for sid in self.processes}
            if None not in modes.values() and "leader" in modes.values():
                return next(sid for sid, mode in modes.items() if mode == "leader")
            time.sleep(0.3)
        raise TimeoutError(f"no leader in {TIMEOUT} seconds; see the logs in {self.folder}")
