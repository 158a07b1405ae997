"""An ensemble on this machine, a process for each server: for people who try it and for tests that break it.

Each server has a folder of its own: configuration, data, recording, and what it printed. So an ensemble can be started
again where it was left, and `zabcheck validate` takes the folder as it is.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.disk import epoch_files
from zabcheck.formats.errors import UnreadableError
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.layout import HOST
from zabcheck.implementation.local.links import ProxyThread

if TYPE_CHECKING:
    from zabcheck.implementation.local.layout import EnsembleLayout

SERVER_COMMAND = (sys.executable, "-m", "zabcheck", "server")
COMMAND_TIMEOUT = 2.0
"""Seconds that a server has to say what it is."""
START_TIMEOUT = 20.0
"""Seconds after which a server that was started and has not ended is taken for one that reads its disk."""
STOP_TIMEOUT = 10.0
"""Seconds that a server has to stop when it is told to."""


@dataclass(frozen=True)
class ServerState:
    """The state of a server, seen from outside."""

    sid: int
    process: str
    """``running``, ``paused`` or ``down``"""
    role: str | None = None
    """``leader``, ``follower`` or ``observer``, if it serves"""
    epoch: int | None = None
    """the current epoch, as on its disk"""
    zxid: str | None = None
    reason: str | None = None
    """the reason why it is down, if it has ended by itself"""


class LocalEnsemble:
    """The processes of an ensemble."""

    def __init__(self, layout: EnsembleLayout) -> None:
        self.layout = layout
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._start_failures: dict[int, str] = {}
        """by server without a process, the reason"""
        self._output_offsets: dict[int, int] = {}
        """by server, the length of what earlier processes had printed"""
        self._paused: set[int] = set()
        layout.write()
        self._links = ProxyThread(layout.routes(), layout.capture)

    @property
    def hosts(self) -> str:
        """The addresses for clients, as kazoo takes them."""
        return ",".join(f"{HOST}:{self.layout.port(sid)}" for sid in self.layout.sids)

    def start(self, *sids: int) -> None:
        """Start servers, all if none is named; one that cannot start is among those that have `ended`."""
        self._links.open()
        for sid in sids or self.layout.sids:
            if self._is_running(sid):
                continue
            self.kill(sid)
            try:
                self.layout.require_ports(sid)
                self._processes[sid] = self._spawn(sid)
            except UsageError as error:
                self._start_failures[sid] = str(error)
            except OSError as error:
                self._start_failures[sid] = f"cannot use {error.filename}: {error.strerror}"

    def _spawn(self, sid: int) -> subprocess.Popen[bytes]:
        with (self.layout.home(sid) / "server.out").open("ab") as output:
            self._output_offsets[sid] = output.tell()
            return subprocess.Popen(  # noqa: S603 - ourselves
                self.command(sid),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env={**os.environ, "PYTHONHASHSEED": "0"},
                start_new_session=True,
            )

    def require_started(self, *sids: int) -> None:
        """Wait until servers that were started, all if none is named, answer; a `ServerError` if one has ended."""
        end = time.monotonic() + START_TIMEOUT
        for sid in sids or self.layout.sids:
            while self._is_running(sid) and not ask(self.layout.port(sid), "ruok") and time.monotonic() < end:
                time.sleep(0.05)
        ended = self._find_exit_reasons()
        if failed := [f"server {sid} did not start: {ended[sid]}" for sid in sids or ended if sid in ended]:
            raise ServerError("; ".join(failed))

    def command(self, sid: int) -> list[str]:
        """The command that runs a server. One of Apache ZooKeeper may take its place."""
        return [*SERVER_COMMAND, *self.layout.options, str(self.layout.home(sid) / "zoo.cfg")]

    @property
    def pids(self) -> dict[int, int]:
        """The processes of the servers that were started."""
        return {sid: process.pid for sid, process in sorted(self._processes.items())}

    def stop(self, *sids: int) -> None:
        """Tell servers to stop, all if none is named, and wait until they have."""
        chosen = [sid for sid in sids or tuple(self._processes) if sid in self._processes]
        for sid in chosen:
            self.resume(sid)
            self._processes[sid].terminate()
        for sid in chosen:
            with suppress(subprocess.TimeoutExpired):
                self._processes[sid].wait(STOP_TIMEOUT)
            self.kill(sid)
        if not self._processes:
            self._links.close()

    def kill(self, sid: int) -> None:
        """End a server at once, with SIGKILL."""
        self._paused.discard(sid)
        self._start_failures.pop(sid, None)
        if sid in self._processes:
            self._processes[sid].kill()
            self._processes.pop(sid).wait()

    def pause(self, sid: int) -> None:
        """Let a server stand still, with SIGSTOP."""
        if self._is_running(sid):
            self._processes[sid].send_signal(signal.SIGSTOP)
            self._paused.add(sid)

    def resume(self, sid: int) -> None:
        """Let it go on."""
        if sid in self._paused:
            self._paused.discard(sid)
            self._processes[sid].send_signal(signal.SIGCONT)

    @property
    def cuts(self) -> frozenset[tuple[int, int]]:
        """Pairs of servers, from and to, between which nothing passes."""
        return self._links.blocked

    def cut(self, one: int, other: int, *, one_way: bool = False) -> None:
        """Cut the link between two servers, or only let nothing pass from the one to the other.

        Connections stay open and are silent, new ones are not made: each server finds out by its own time-outs. What
        is sent waits, as TCP lets it wait, and arrives after `heal` if the connection still exists.
        """
        self._require_links(one, other)
        self._links.set_blocked(self.cuts | {(one, other)} | (set() if one_way else {(other, one)}))

    def isolate(self, sid: int) -> None:
        """Cut all links of a server; its clients still reach it."""
        self._require_links(sid)
        ways = {(sid, other) for other in self.layout.sids if other != sid}
        self._links.set_blocked(self.cuts | ways | {(other, one) for one, other in ways})

    def heal(self, *sids: int) -> None:
        """Let everything pass again: between two servers, between one and all others, or, if none is named, all."""
        self._require_links(*sids)
        self._links.set_blocked(way for way in self.cuts if not set(sids) <= set(way))

    def reset(self, one: int, other: int, *, votes: bool = True) -> None:
        """Break all connections between two servers, or all but those for ``votes``; they may connect again at once."""
        self._require_links(one, other)
        self._links.reset(one, other, votes=votes)

    def _require_links(self, *sids: int) -> None:
        """Refuse links that do not exist."""
        self.layout.require(*sids)
        if len(set(sids)) < len(sids):
            raise ServerError("a link is between two servers, not one")
        if not self._links.routes:
            raise ServerError(
                f"the servers in {self.layout.folder} have no relays between them; take an empty folder"
            )

    def ended(self) -> dict[int, str]:
        """The servers that have ended by themselves or could not start, each with the reason."""
        return self._find_exit_reasons()

    def _find_exit_reasons(self) -> dict[int, str]:
        gone = {
            sid: self._describe_exit(sid, process.returncode)
            for sid, process in self._processes.items()
            if process.poll() is not None
        }
        return dict(sorted({**gone, **self._start_failures}.items()))

    def _describe_exit(self, sid: int, status: int) -> str:
        if status <= 0:
            return f"somebody ended it with {signal.Signals(-status or signal.SIGTERM).name}"
        last = (self._read_output(sid) or [""])[-1]
        if not last or last.startswith(f"zabcheck: server {sid}: "):  # that was its role
            return f"it could not say why; see whether {self.layout.home(sid)} is there and has room"
        return last.removeprefix("zabcheck: ")

    def _read_output(self, sid: int) -> list[str]:
        """Return the lines that a server has printed since its last start."""
        with suppress(OSError), (self.layout.home(sid) / "server.out").open("rb") as output:
            output.seek(self._output_offsets[sid])
            return output.read().decode(errors="replace").splitlines()
        return []

    def _is_running(self, sid: int) -> bool:
        return sid in self._processes and self._processes[sid].poll() is None

    def state(self, sid: int) -> ServerState:
        """The state of a server; one that does not answer is not asked for long."""
        epoch = self._read_current_epoch(sid)
        if not self._is_running(sid):
            return ServerState(sid, "down", epoch=epoch, reason=self._find_exit_reasons().get(sid))
        if sid in self._paused:
            return ServerState(sid, "paused", epoch=epoch)
        said = dict(
            line.split(": ", 1) for line in ask(self.layout.port(sid), "srvr").splitlines() if ": " in line
        )
        return ServerState(sid, "running", said.get("Mode"), epoch, said.get("Zxid"))

    def _read_current_epoch(self, sid: int) -> int | None:
        """The current epoch on the disk of a server, or ``None`` where there is none, or something else."""
        with suppress(OSError, UnreadableError):
            return epoch_files.read_long_if_exists(
                self.layout.home(sid) / "data" / "version-2" / epoch_files.CURRENT_EPOCH
            )
        return None

    def states(self) -> list[ServerState]:
        """The states of all servers."""
        return [self.state(sid) for sid in self.layout.sids]

    def settle(self, seconds: float = 30.0) -> int:
        """Wait until all servers that run serve; the number of the leader."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            states = [state for state in self.states() if state.process == "running"]
            leaders = [state.sid for state in states if state.role in ("leader", "standalone")]
            if len(leaders) == 1 and all(state.role for state in states):
                return leaders[0]
            time.sleep(0.05)
        raise ServerError(
            f"no leader after {seconds:g} seconds; {self.layout.folder}/s*/server.out may say why"
        )


def ask(port: int, word: str) -> str:
    """The answer of a server to a command of four letters; empty if there is none."""
    with suppress(OSError), socket.create_connection((HOST, port), timeout=COMMAND_TIMEOUT) as connection:
        connection.sendall(word.encode())
        return b"".join(iter(lambda: connection.recv(4096), b"")).decode(errors="replace")
    return ""
