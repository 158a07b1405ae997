"""A server that missed many writes: time, processor time and memory until it serves, by the log (DIFF) and by SNAP.

    .venv/bin/python benchmarks/catching_up.py --writes 100000

Three of our servers; one is stopped, and as many nodes of 100 bytes are created. It then comes back twice: with what it
had, so that it is sent the log, and with nothing, so that it is sent the database.
"""

from __future__ import annotations

import argparse
import shutil
import time
from pathlib import Path
from typing import TYPE_CHECKING

from server import ALL_MAY, DATA, PIPELINED, Client, Measured, Ours, processor_time, running

from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import OpCode

if TYPE_CHECKING:
    from zabcheck.implementation.local.ensemble import LocalEnsemble


def create(port: int, count: int) -> None:
    """Create nodes, with many requests under way."""
    client, measured = Client(port, "/c"), Measured()
    for number in range(count):
        body = jute.encode_string(f"/c/{number}") + jute.encode_buffer(DATA) + ALL_MAY + jute.encode_int(0)
        client.ask(OpCode.CREATE, body, 1)
        while number - len(measured.latencies) >= 10 * PIPELINED:
            client.take(measured)
    while len(measured.latencies) < count:
        client.take(measured)
    client.close()


def peak(pid: int) -> float:
    """The most MiB that a process has had in memory, since that was forgotten last."""
    status = Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(status.partition("VmHWM:")[2].split()[0]) / 2**10


def come_back(ensemble: LocalEnsemble, away: int, leader: int) -> str:
    """Start a server that was away; what it took until it served."""
    serving = ensemble.pids[leader]
    Path(f"/proc/{serving}/clear_refs").write_text("5", encoding="ascii")
    before, computed, begun = peak(serving), processor_time(serving), time.perf_counter()
    ensemble.start(away)
    ensemble.settle(600)
    seconds, returned = time.perf_counter() - begun, ensemble.pids[away]
    recording = ensemble.layout.home(away) / "data" / "recording"
    *_, told = b"".join(path.read_bytes() for path in sorted(recording.iterdir())).split(b'"mode":"')
    return (
        f"{told[:4].decode().upper()} {seconds:6.1f} s; processor time: leader "
        f"{processor_time(serving) - computed:.1f} s, learner {processor_time(returned):.1f} s; memory: leader "
        f"{before:.0f} and at most {peak(serving):.0f} MiB, learner at most {peak(returned):.0f} MiB"
    )


def main() -> None:
    """Measure both ways."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--writes", type=int, default=100_000)
    writes = parser.parse_args().writes
    with running(Ours, 3, "snapshotSizeFactor=0") as ensemble:
        leader = ensemble.settle()
        away = next(sid for sid in ensemble.layout.sids if sid != leader)
        # A server without any transaction would be sent SNAP.
        Client(ensemble.layout.port(away), "/c").close()
        ensemble.kill(away)
        create(ensemble.layout.port(leader), writes)
        print(come_back(ensemble, away, leader), flush=True)
        ensemble.kill(away)
        shutil.rmtree(ensemble.layout.home(away) / "data" / "version-2")
        print(come_back(ensemble, away, leader), flush=True)


if __name__ == "__main__":
    main()
