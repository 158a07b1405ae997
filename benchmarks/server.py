"""Compares the reference server with Apache ZooKeeper: throughput, latency, recovery time and cost over a long run.

    .venv/bin/python benchmarks/server.py                      # three servers
    .venv/bin/python benchmarks/server.py --servers 1 3        # also a server alone
    .venv/bin/python benchmarks/server.py --long 1000000       # the reference server, sampled every 100,000 writes

Throughput depends on the machine's other load; CPU time per request does much less. All ensembles run at the same time
and are loaded alternately, after a minute of JIT warm-up each. They share one configuration, fsync every transaction
before responding, and serve the same clients. Each client sets or gets its own node of 100 bytes. Without Java and
Debian's ``zookeeper``, only the reference server is measured.
"""

from __future__ import annotations

import argparse
import os
import selectors
import shutil
import socket
import statistics
import sys
import tempfile
import time
from collections import deque
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path
from struct import Struct
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

JARS = [Path("/usr/share/java") / name for name in ("zookeeper.jar", "slf4j-log4j12.jar", "log4j-1.2.jar")]
SETTINGS = ("4lw.commands.whitelist=*", "admin.enableServer=false", "maxClientCnxns=0")
DATA = b"x" * 100
PIPELINE_DEPTH = 100  # outstanding requests per client
OPEN_ACL = (
    jute.encode_int(1) + jute.encode_int(31) + jute.encode_string("world") + jute.encode_string("anyone")
)
REQUEST_HEADER = Struct(">iii")  # frame length, xid, type
REPLY_HEADER = Struct(">iiqi")  # frame length, xid, zxid, error code
READ_SIZE = 1 << 20
WARM_UP_SECONDS = 5.0  # per turn; a quarter of it is reads
RECOVERY_TIMEOUT = 60.0  # seconds
# Runs the reference server without its event trace, to measure the cost of tracing.
UNTRACED_MAIN = """
from zabcheck.implementation.tracing.trace_file import TraceWriter
TraceWriter.emit = lambda *_, **__: None
import sys
from zabcheck.cli.main import main
sys.exit(main())
"""


class ReferenceEnsemble(LocalEnsemble):
    """An ensemble of reference servers."""

    name = "zabcheck"


class UntracedEnsemble(LocalEnsemble):
    """An ensemble of reference servers with tracing disabled."""

    name = "zabcheck, recording off"

    def command(self, sid: int) -> list[str]:
        return [sys.executable, "-P", "-c", UNTRACED_MAIN, *super().command(sid)[4:]]


class ApacheEnsemble(LocalEnsemble):
    """Servers of Apache ZooKeeper."""

    name = "Apache ZooKeeper"

    def command(self, sid: int) -> list[str]:
        home = self.layout.home(sid)
        logging = ["-Dlog4j.defaultInitOverride=true", "-Djava.net.preferIPv4Stack=true"]
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return ["java", "-Xmx1g", *logging, "-cp", ":".join(map(str, JARS)), main, str(home / "zoo.cfg")]


@dataclass
class Measurement:
    """The duration of a load, and the latency of each response, in seconds."""

    seconds: float = 0.0
    latencies: list[float] = field(default_factory=list)

    @property
    def rate(self) -> float:
        """Responses per second."""
        return len(self.latencies) / self.seconds

    def percentile(self, hundredths: int) -> float:
        """Return a latency percentile in milliseconds."""
        return statistics.quantiles(self.latencies, n=100)[hundredths - 1] * 1000


class Client:
    """A minimal client that repeats one request."""

    def __init__(self, port: int, node: str, timeout: float = 10.0) -> None:
        self._socket = socket.create_connection(("127.0.0.1", port), timeout)
        self._xid = 1
        self._sent: deque[float] = deque()
        self._unread = b""
        wanted = (
            jute.encode_int(0)
            + jute.encode_long(0)
            + jute.encode_int(30000)
            + jute.encode_long(0)
            + jute.encode_buffer(bytes(16))
        )
        self._socket.sendall(jute.encode_buffer(wanted + jute.encode_bool(False)))
        if not self._receive():
            raise ConnectionError("no session")
        self.ask_once(
            OpCode.CREATE, jute.encode_string(node) + jute.encode_buffer(b"") + OPEN_ACL + jute.encode_int(0)
        )
        self.set = jute.encode_string(node) + jute.encode_buffer(DATA) + jute.encode_int(-1)
        self.get = jute.encode_string(node) + jute.encode_bool(False)

    def fileno(self) -> int:
        return self._socket.fileno()

    def _receive(self) -> bytes:
        head = self._socket.recv(4, socket.MSG_WAITALL)
        return self._socket.recv(int.from_bytes(head, "big"), socket.MSG_WAITALL) if head else b""

    def ask_once(self, kind: OpCode, body: bytes) -> int:
        """Send one request, wait for the response, and return its error code."""
        self._socket.sendall(REQUEST_HEADER.pack(8 + len(body), self._xid, kind) + body)
        self._xid += 1
        if not (answer := self._receive()):
            raise ConnectionError("no answer")
        return int.from_bytes(answer[12:16], "big", signed=True)

    def ask(self, kind: OpCode, body: bytes, count: int) -> None:
        """Send a request ``count`` times without waiting."""
        first, length, now = self._xid, 8 + len(body), time.perf_counter()
        self._xid += count
        self._sent.extend([now] * count)
        self._socket.sendall(
            b"".join([REQUEST_HEADER.pack(length, xid, kind) + body for xid in range(first, self._xid)])
        )

    def take(self, measured: Measurement) -> int:
        """Read the available responses, record their latencies, and return their number."""
        data = self._unread + self._socket.recv(READ_SIZE)
        now, at, count = time.perf_counter(), 0, 0
        while len(data) - at >= REPLY_HEADER.size:
            length, _, _, code = REPLY_HEADER.unpack_from(data, at)
            if len(data) - at < 4 + length:
                break
            if code:
                raise RuntimeError(f"the server answers with error {code}")
            at += 4 + length
            measured.latencies.append(now - self._sent.popleft())
            count += 1
        if not data:
            raise ConnectionError("the server has closed the connection")
        self._unread = data[at:]
        return count

    def close(self) -> None:
        self._socket.close()


class LoadGenerator:
    """Several sessions, spread over the servers."""

    def __init__(self, ensemble: LocalEnsemble, count: int) -> None:
        ports = [ensemble.layout.port(sid) for sid in ensemble.layout.sids]
        self._all = [Client(ports[n % len(ports)], f"/n{n}") for n in range(count)]
        self._selector = selectors.DefaultSelector()
        for client in self._all:
            self._selector.register(client, selectors.EVENT_READ, client)

    def close(self) -> None:
        for client in self._all:
            client.close()
        self._selector.close()

    def load(self, kind: OpCode, window: int, *, seconds: float = 0, count: int = 0) -> Measurement:
        """Keep ``window`` requests outstanding per client for a time or a count, then wait for all responses."""
        measured = Measurement()
        begun = time.perf_counter()
        end = begun + seconds if seconds else float("inf")
        asked = len(self._all) * window
        for client in self._all:
            client.ask(kind, client.set if kind == OpCode.SET_DATA else client.get, window)
        while len(measured.latencies) < asked:
            for key, _ in self._selector.select(10):
                client = key.data
                answered = client.take(measured)
                if answered and time.perf_counter() < end and not (count and asked >= count):
                    client.ask(kind, client.set if kind == OpCode.SET_DATA else client.get, answered)
                    asked += answered
        measured.seconds = time.perf_counter() - begun
        return measured


def measure_recovery(ensemble: LocalEnsemble, rounds: int) -> float:
    """Return the median seconds from killing the leader to the first acknowledged write."""
    found = []
    for _ in range(rounds):
        leader = ensemble.settle(RECOVERY_TIMEOUT)
        others = [ensemble.layout.port(sid) for sid in ensemble.layout.sids if sid != leader]
        ensemble.kill(leader)
        begun = time.perf_counter()
        while not any(_try_write(port) for port in others):
            if time.perf_counter() - begun > RECOVERY_TIMEOUT:
                raise RuntimeError("the ensemble does not come back")
            time.sleep(0.005)
        found.append(time.perf_counter() - begun)
        ensemble.start(leader)
    return statistics.median(found)


def _try_write(port: int) -> bool:
    with suppress(OSError):
        client = Client(port, "/recovered", timeout=5.0)
        code = client.ask_once(OpCode.SET_DATA, client.set)
        client.close()
        return code == 0
    return False


def warm_up(ensemble: LocalEnsemble, clients: int) -> None:
    """Load an ensemble for one turn."""
    load = LoadGenerator(ensemble, clients)
    load.load(OpCode.SET_DATA, PIPELINE_DEPTH, seconds=WARM_UP_SECONDS * 3 / 4)
    load.load(OpCode.GET_DATA, PIPELINE_DEPTH, seconds=WARM_UP_SECONDS / 4)
    load.close()


def measure_round(ensemble: LocalEnsemble, clients: int, seconds: float) -> Iterator[tuple[str, float]]:
    """Yield the label and value of each measurement of one round."""
    load = LoadGenerator(ensemble, clients)
    pids = ensemble.pids.values()
    for label, kind in (("writes", OpCode.SET_DATA), ("reads", OpCode.GET_DATA)):
        before = sum(map(read_cpu_time, pids))
        pipelined = load.load(kind, PIPELINE_DEPTH, seconds=seconds)
        cpu_seconds = sum(map(read_cpu_time, pids)) - before
        yield f"{label}/s, pipelined", pipelined.rate
        yield (
            f"  CPU microseconds of all servers per op, {label}",
            cpu_seconds / len(pipelined.latencies) * 1e6,
        )
        one = load.load(kind, 1, seconds=seconds)
        yield f"{label}/s, one at a time", one.rate
        yield f"  milliseconds, median of {label}", one.percentile(50)
        yield f"  milliseconds, 99th percentile of {label}", one.percentile(99)
    load.close()


def compare(
    kinds: Sequence[Callable[[EnsembleLayout], LocalEnsemble]], servers: int, arguments: argparse.Namespace
) -> None:
    """Measure all ensembles alternately, and print each median and the reference server's ratio to it."""
    with ExitStack() as stack:
        ensembles = [stack.enter_context(RunningEnsemble(kind, servers)) for kind in kinds]
        for _ in range(round(arguments.warm / WARM_UP_SECONDS)):
            for ensemble in ensembles:
                warm_up(ensemble, arguments.clients)
        turns = [
            [dict(measure_round(ensemble, arguments.clients, arguments.seconds)) for ensemble in ensembles]
            for _ in range(arguments.rounds)
        ]
        rows = {
            row: [statistics.median(t[n][row] for t in turns) for n in range(len(kinds))]
            for row in turns[0][0]
        }
        if servers > 1:
            found = [measure_recovery(ensemble, arguments.rounds) for ensemble in ensembles]
            rows["seconds to recover, median"] = found
    print(f"\n{servers} server{'s' if servers > 1 else ''}, {arguments.clients} clients")
    print(f"{'':46}" + "".join(f"{kind.name:>28}" for kind in kinds) + "   zabcheck / other")  # type: ignore[attr-defined]
    for row, values in rows.items():
        shown = "".join(f"{value:>28,.2f}" for value in values)
        print(f"{row:46}{shown}   " + "  ".join(f"{values[0] / value:.2f}" for value in values[1:]))


class RunningEnsemble:
    """A context manager that runs an ensemble in a temporary directory."""

    def __init__(self, kind: Callable[[EnsembleLayout], LocalEnsemble], servers: int, *settings: str) -> None:
        self._folder = tempfile.TemporaryDirectory()
        layout = EnsembleLayout(
            Path(self._folder.name),
            servers,
            client_port=free_ports(servers)[0],
            settings=(*SETTINGS, *settings),
            direct=True,
        )
        self._ensemble = kind(layout)

    def __enter__(self) -> LocalEnsemble:
        self._ensemble.start()
        end = time.monotonic() + RECOVERY_TIMEOUT
        while not all(state.role for state in self._ensemble.states()):
            if time.monotonic() > end or self._ensemble.ended():
                self.__exit__()
                raise RuntimeError("the servers do not come up; another program may have taken a port")
            time.sleep(0.05)
        return self._ensemble

    def __exit__(self, *_: object) -> None:
        self._ensemble.stop()
        self._folder.cleanup()


def measure_long_run(servers: int, transactions: int, clients: int) -> None:
    """Print the cost per transaction at intervals, to show that it stays constant."""
    step = min(100_000, transactions)
    with RunningEnsemble(ReferenceEnsemble, servers) as ensemble:
        load = LoadGenerator(ensemble, clients)
        pids = ensemble.pids.values()
        print(
            f"{'transactions':>12} {'writes/s':>9} {'CPU us a write':>15} {'recorded, MiB':>14}   MiB of each server"
        )
        for done in range(step, transactions + 1, step):
            before = sum(map(read_cpu_time, pids))
            found = load.load(OpCode.SET_DATA, PIPELINE_DEPTH, count=step)
            each = (sum(map(read_cpu_time, pids)) - before) / len(found.latencies)
            recorded = (
                sum(f.stat().st_size for f in ensemble.layout.folder.glob("s*/data/recording/*")) / 2**20
            )
            memory = "  ".join(f"{read_resident_bytes(pid) / 2**20:.1f}" for pid in pids)
            print(
                f"{done:>12,} {found.rate:>9,.0f} {each * 1e6:>15,.0f} {recorded:>14,.1f}   {memory}",
                flush=True,
            )
        load.close()


def read_cpu_time(pid: int) -> float:
    """Return a process's user and system CPU time in seconds."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def read_resident_bytes(pid: int) -> int:
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmRSS:"):
            return int(line.split()[1]) * 1024
    raise ProcessLookupError(pid)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--servers", type=int, nargs="+", default=[3])
    parser.add_argument("--clients", type=int, default=8)
    parser.add_argument(
        "--warm", type=float, default=60.0, help="seconds of load before anything is measured"
    )
    parser.add_argument("--seconds", type=float, default=3.0, help="duration of each measurement")
    parser.add_argument("--rounds", type=int, default=3, help="number of measurements and of leader kills")
    parser.add_argument(
        "--long",
        type=int,
        default=0,
        metavar="TRANSACTIONS",
        help="measure only the reference server, over this many writes",
    )
    arguments = parser.parse_args()
    for servers in arguments.servers:
        if arguments.long:
            measure_long_run(servers, arguments.long, arguments.clients)
            continue
        kinds: list[Callable[[EnsembleLayout], LocalEnsemble]] = [ReferenceEnsemble]
        if shutil.which("java") and all(jar.exists() for jar in JARS):
            kinds.append(ApacheEnsemble)
        if servers > 1:
            kinds.append(UntracedEnsemble)
        compare(kinds, servers, arguments)


if __name__ == "__main__":
    main()
