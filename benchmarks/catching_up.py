"""Measures wall time, CPU time and memory until a lagging server serves again, by DIFF and by SNAP.

    .venv/bin/python benchmarks/catching_up.py --writes 100000

One of three reference servers is stopped while the others create nodes of 100 bytes. It then rejoins twice: with its
old data, which gives a DIFF, and with an empty data directory, which gives a SNAP.
"""

from __future__ import annotations

import argparse
import shutil
import time
from pathlib import Path
from typing import TYPE_CHECKING

from server import (
    DATA,
    OPEN_ACL,
    PIPELINE_DEPTH,
    Client,
    Measurement,
    ReferenceEnsemble,
    RunningEnsemble,
    read_cpu_time,
)

from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import OpCode

if TYPE_CHECKING:
    from zabcheck.implementation.local.ensemble import LocalEnsemble


def create_nodes(port: int, count: int) -> None:
    """Create nodes with pipelined requests."""
    client, measured = Client(port, "/c"), Measurement()
    for number in range(count):
        body = jute.encode_string(f"/c/{number}") + jute.encode_buffer(DATA) + OPEN_ACL + jute.encode_int(0)
        client.ask(OpCode.CREATE, body, 1)
        while number - len(measured.latencies) >= 10 * PIPELINE_DEPTH:
            client.take(measured)
    while len(measured.latencies) < count:
        client.take(measured)
    client.close()


def read_peak_memory(pid: int) -> float:
    """Return a process's peak resident memory in MiB since the counter was last reset."""
    status = Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(status.partition("VmHWM:")[2].split()[0]) / 2**10


def measure_rejoin(ensemble: LocalEnsemble, lagging: int, leader: int) -> str:
    """Start the lagging server, and describe the cost until it serves."""
    serving = ensemble.pids[leader]
    Path(f"/proc/{serving}/clear_refs").write_text("5", encoding="ascii")
    before, cpu_before, started = read_peak_memory(serving), read_cpu_time(serving), time.perf_counter()
    ensemble.start(lagging)
    ensemble.settle(600)
    seconds, returned = time.perf_counter() - started, ensemble.pids[lagging]
    recording = ensemble.layout.home(lagging) / "data" / "recording"
    *_, mode = b"".join(path.read_bytes() for path in sorted(recording.iterdir())).split(b'"mode":"')
    return (
        f"{mode[:4].decode().upper()} {seconds:6.1f} s; processor time: leader "
        f"{read_cpu_time(serving) - cpu_before:.1f} s, learner {read_cpu_time(returned):.1f} s; "
        f"memory: leader {before:.0f} and at most {read_peak_memory(serving):.0f} MiB, "
        f"learner at most {read_peak_memory(returned):.0f} MiB"
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--writes", type=int, default=100_000)
    writes = parser.parse_args().writes
    with RunningEnsemble(ReferenceEnsemble, 3, "snapshotSizeFactor=0") as ensemble:
        leader = ensemble.settle()
        lagging = next(sid for sid in ensemble.layout.sids if sid != leader)
        # A server without any transaction would be sent SNAP.
        Client(ensemble.layout.port(lagging), "/c").close()
        ensemble.kill(lagging)
        create_nodes(ensemble.layout.port(leader), writes)
        print(measure_rejoin(ensemble, lagging, leader), flush=True)
        ensemble.kill(lagging)
        shutil.rmtree(ensemble.layout.home(lagging) / "data" / "version-2")
        print(measure_rejoin(ensemble, lagging, leader), flush=True)


if __name__ == "__main__":
    main()
