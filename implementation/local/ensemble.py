"""Runs an ensemble on this machine, one process per server, for experiments and fault-injection tests.

Each server has its own directory with its configuration, data, trace and output. An ensemble can be restarted from
these directories, and `zabcheck validate` accepts them as they are.
"""

from __future__ import annotations

import signal
import socket
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.checker.errors import parse_error_output
from zabcheck.child_process import PYTHON_MODULE_COMMAND, build_environment
from zabcheck.formats.disk import epoch_files
from zabcheck.formats.errors import UnreadableError
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.layout import HOST
from zabcheck.implementation.local.links import ProxyThread
from zabcheck.implementation.status_lines import format_status_prefix

if TYPE_CHECKING:
    from zabcheck.implementation.local.layout import EnsembleLayout

SERVER_COMMAND = (*PYTHON_MODULE_COMMAND, "zabcheck", "server")
# The command line adds this to every line that a server prints.
CLI_PREFIX = "zabcheck: "
# Seconds to wait for the response to a four-letter command.
COMMAND_TIMEOUT = 2.0
# Seconds to wait for started servers to respond. One that is still running by then is assumed to be loading data.
START_TIMEOUT = 20.0
# Seconds between SIGTERM and SIGKILL.
STOP_TIMEOUT = 10.0


@dataclass(frozen=True)
class ServerState:
    """The externally observable state of one server."""

    sid: int
    process: str
    """``running``, ``paused`` or ``down``."""
    role: str | None = None
    """``leader``, ``follower``, ``observer`` or ``standalone``; ``None`` unless the server is serving."""
    epoch: int | None = None
    """The value of the server's ``currentEpoch`` file."""
    zxid: str | None = None
    reason: str | None = None
    """Why the server is down, if it exited by itself or could not start."""


class LocalEnsemble:
    """Controls the server processes of an ensemble and the links between them.

    The constructor writes the configuration files. Call `start` to launch the servers.
    """

    def __init__(self, layout: EnsembleLayout) -> None:
        self.layout = layout
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        # The reason, by server id, why a process could not be spawned.
        self._start_failures: dict[int, str] = {}
        # The size of each server's output file when its current process started.
        self._output_offsets: dict[int, int] = {}
        self._paused: set[int] = set()
        # A subclass may run another implementation. Its reference servers, if any, refuse when they start.
        if not layout.insecure and type(self).command is LocalEnsemble.command:
            layout.refuse_security_settings()
        layout.write()
        self._links = ProxyThread(layout.routes(), layout.capture)

    @property
    def hosts(self) -> str:
        """The client connect string, as ``host:port`` pairs separated by commas."""
        return ",".join(f"{HOST}:{self.layout.port(sid)}" for sid in self.layout.sids)

    def start(self, *sids: int) -> None:
        """Start the given servers, or all, without waiting for them. `ended` reports any that fail to start."""
        self._links.open()
        for sid in sids or self.layout.sids:
            if self.is_running(sid):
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
        """Launch the server's process, appending its output to ``server.out``."""
        with (self.layout.home(sid) / "server.out").open("ab") as output:
            self._output_offsets[sid] = output.tell()
            return subprocess.Popen(  # noqa: S603 - our own command line
                self.command(sid),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env=self._build_environment(),
                start_new_session=True,
            )

    def _build_environment(self) -> dict[str, str]:
        return build_environment()

    def require_started(self, *sids: int) -> None:
        """Wait until the given servers, or all, respond; raise `UsageError` if one has exited or failed to start."""
        deadline = time.monotonic() + START_TIMEOUT
        for sid in sids or self.layout.sids:
            while (
                self.is_running(sid)
                and not ask(self.layout.port(sid), "ruok")
                and time.monotonic() < deadline
            ):
                time.sleep(0.05)
        ended = self.ended()
        if failed := [f"server {sid} did not start: {ended[sid]}" for sid in sids or ended if sid in ended]:
            raise ServerError("; ".join(failed))

    def command(self, sid: int) -> list[str]:
        """Return the command line that runs server ``sid``. Override this to run another implementation."""
        return [*SERVER_COMMAND, *self.layout.options, str(self.layout.home(sid) / "zoo.cfg")]

    @property
    def pids(self) -> dict[int, int]:
        """The process id of each started server, by server id."""
        return {sid: process.pid for sid, process in sorted(self._processes.items())}

    def stop(self, *sids: int) -> None:
        """Stop the given servers, or all, with SIGTERM and wait for them. SIGKILL follows after a timeout."""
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
        """Kill a server with SIGKILL and wait for it to exit."""
        self._paused.discard(sid)
        self._start_failures.pop(sid, None)
        if sid in self._processes:
            self._processes[sid].kill()
            self._processes.pop(sid).wait()

    def pause(self, sid: int) -> None:
        """Suspend a server with SIGSTOP."""
        if self.is_running(sid):
            self._processes[sid].send_signal(signal.SIGSTOP)
            self._paused.add(sid)

    def resume(self, sid: int) -> None:
        """Resume a paused server with SIGCONT."""
        if sid in self._paused:
            self._paused.discard(sid)
            self._processes[sid].send_signal(signal.SIGCONT)

    @property
    def cuts(self) -> frozenset[tuple[int, int]]:
        """The blocked links, as (source, destination) server ids."""
        return self._links.blocked

    def cut(self, one: int, other: int, *, one_way: bool = False) -> None:
        """Block traffic between two servers or, with ``one_way``, only from ``one`` to ``other``.

        Open connections go silent and new ones stall, so the servers detect the partition only by timeout. As with
        TCP, blocked data is delivered after `heal` if the connection still exists.
        """
        self._require_links(one, other)
        self._links.set_blocked(self.cuts | {(one, other)} | (set() if one_way else {(other, one)}))

    def isolate(self, sid: int) -> None:
        """Block all links to and from a server. Its clients can still reach it."""
        self._require_links(sid)
        links = {(sid, other) for other in self.layout.sids if other != sid}
        self._links.set_blocked(self.cuts | links | {(other, one) for one, other in links})

    def heal(self, *sids: int) -> None:
        """Unblock the links between two servers, all links of one server or, without arguments, all links."""
        self._require_links(*sids)
        self._links.set_blocked(link for link in self.cuts if not set(sids) <= set(link))

    def reset(self, one: int, other: int, *, votes: bool = True) -> None:
        """Abort the connections between two servers, which may reconnect immediately.

        With ``votes=False``, election connections are left open.
        """
        self._require_links(one, other)
        self._links.reset(one, other, votes=votes)

    def _require_links(self, *sids: int) -> None:
        """Raise `ServerError` unless ``sids`` are distinct members of an ensemble that has proxied links."""
        self.layout.require(*sids)
        if len(set(sids)) < len(sids):
            raise ServerError("a link requires two different servers")
        if not self._links.routes:
            raise ServerError(
                f"the servers in {self.layout.folder} connect without proxies, so their links cannot be controlled",
                hint="start a new ensemble without reconfigEnabled in an empty directory",
            )

    def ended(self) -> dict[int, str]:
        """Return the reason, by server id, for each server that has exited by itself or could not start."""
        exited = {
            sid: self._describe_exit(sid, process.returncode)
            for sid, process in self._processes.items()
            if process.poll() is not None
        }
        return dict(sorted({**exited, **self._start_failures}.items()))

    def _describe_exit(self, sid: int, status: int) -> str:
        """Return why a server exited: the signal that killed it, or the error on its last line of output."""
        if status <= 0:
            return f"terminated by {signal.Signals(-status or signal.SIGTERM).name}"
        last_line = str(parse_error_output(self._read_output(sid)))
        if not last_line or last_line.startswith(CLI_PREFIX + format_status_prefix(sid)):
            return f"exited without an error message (check that {self.layout.home(sid)} exists and has free space)"
        return last_line.removeprefix(CLI_PREFIX)

    def _read_output(self, sid: int) -> list[str]:
        """Return the lines that a server has printed since its last start."""
        with suppress(OSError), (self.layout.home(sid) / "server.out").open("rb") as output:
            output.seek(self._output_offsets[sid])
            return output.read().decode(errors="replace").splitlines()
        return []

    def is_running(self, sid: int) -> bool:
        return sid in self._processes and self._processes[sid].poll() is None

    def state(self, sid: int) -> ServerState:
        """Return a server's state, querying it with ``srvr`` under a short timeout if it is running."""
        epoch = self._read_current_epoch(sid)
        if not self.is_running(sid):
            return ServerState(sid, "down", epoch=epoch, reason=self.ended().get(sid))
        if sid in self._paused:
            return ServerState(sid, "paused", epoch=epoch)
        fields = dict(
            line.split(": ", 1) for line in ask(self.layout.port(sid), "srvr").splitlines() if ": " in line
        )
        return ServerState(sid, "running", fields.get("Mode"), epoch, fields.get("Zxid"))

    def _read_current_epoch(self, sid: int) -> int | None:
        """Return the value of the server's ``currentEpoch`` file, or ``None`` if it is missing or unreadable."""
        with suppress(OSError, UnreadableError):
            return epoch_files.read_long_if_exists(
                self.layout.home(sid) / "data" / "version-2" / epoch_files.CURRENT_EPOCH
            )
        return None

    def states(self) -> list[ServerState]:
        """Return the states of all servers, in id order."""
        return [self.state(sid) for sid in self.layout.sids]

    def settle(self, seconds: float = 30.0) -> int:
        """Wait until there is one leader and all running servers are serving; return the leader's id.

        Raises `UsageError` if that takes more than ``seconds``.
        """
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            states = [state for state in self.states() if state.process == "running"]
            leaders = [state.sid for state in states if state.role in ("leader", "standalone")]
            if len(leaders) == 1 and all(state.role for state in states):
                return leaders[0]
            time.sleep(0.05)
        raise ServerError(
            f"the ensemble is not serving with a single leader after {seconds:g} seconds",
            hint=f"see {self.layout.folder}/s*/server.out",
        )


def ask(port: int, word: str) -> str:
    """Send a four-letter command to a local client port; return the response, or an empty string on failure."""
    with suppress(OSError), socket.create_connection((HOST, port), timeout=COMMAND_TIMEOUT) as connection:
        connection.sendall(word.encode())
        return b"".join(iter(lambda: connection.recv(4096), b"")).decode(errors="replace")
    return ""
