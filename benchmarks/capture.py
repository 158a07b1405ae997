"""Compares the CPU time of `validate` on a packet capture with that of tshark, in alternating runs.

    .venv/bin/python benchmarks/capture.py
    .venv/bin/python benchmarks/capture.py --folder kept old/.venv/bin/zabcheck .venv/bin/zabcheck

Recording needs Debian's zookeeper and tcpdump, and root. Three servers on loopback elect a leader, and a client sends
it the writes one at a time, so that nearly every packet has a frame of its own. Only the servers' quorum and election
ports are captured. The writes are the same in every recording; their timing is not.

tshark only lists the TCP conversations. It does not decode ZooKeeper's packets.

`make bench` omits this script, which needs other tools.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from _timing import CURRENT_COMMAND, time_check, time_command
from kazoo.client import KazooClient

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.real.ensemble import Ensemble
from tests.real.jars import is_installed

CAPTURE = "peer-traffic.pcap"
DATA_SIZE = 10  # bytes


def record(folder: Path, writes: int) -> None:
    """Write the capture and a zoo.cfg to ``folder``."""
    with ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        ensemble = Ensemble(home, extra_settings=["forceSync=no"])
        config = home / "s1" / "zoo.cfg"
        ports = " or ".join(f"port {port}" for port in re.findall(r":(\d+)", config.read_text()))
        tcpdump = stack.enter_context(
            subprocess.Popen(
                ["tcpdump", "-i", "lo", "-s", "0", "-B", "65536", "-w", "-", ports],
                stdout=stack.enter_context((home / CAPTURE).open("wb")),
            )
        )
        stack.callback(tcpdump.terminate)
        stack.callback(ensemble.stop)
        time.sleep(1)  # for tcpdump to attach
        for sid in ensemble.clients:
            ensemble.start(sid)
        client = KazooClient(f"127.0.0.1:{ensemble.clients[ensemble.leader()]}")
        client.start()
        client.create("/counter")
        for number in range(writes - 1):
            client.set("/counter", b"%0*d" % (DATA_SIZE, number))
        client.stop()
        time.sleep(2)  # for tcpdump to receive its last block of frames
        tcpdump.terminate()
        tcpdump.wait()
        folder.mkdir(parents=True)
        shutil.copy(home / CAPTURE, folder)
        shutil.copy(config, folder)


def time_validation(folder: Path, command: str, writes: int) -> float:
    """Return the CPU seconds of `validate`. Exit unless it has checked the commit of every write."""
    result, cpu_seconds, _ = time_check(str(folder), command, verb="validate")
    commits = result["property_details"]["CommitSupport"]["checked"]
    if result["verdict"] != "conforms" or commits < writes:
        sys.exit(f"{command}: {result['verdict']}, with {commits:,} commits checked")
    return cpu_seconds


def compare(folder: Path, commands: list[str], writes: int, turn_count: int) -> None:
    """Print the CPU time of each command and of tshark, and its ratio to the first command in the same turn."""
    capture = folder / CAPTURE
    tshark = ["tshark", "-q", "-z", "conv,tcp", "-r", str(capture)]
    turns = [
        [*(time_validation(folder, command, writes) for command in commands), time_command(tshark)]
        for _ in range(turn_count)
    ]
    print(f"{capture.stat().st_size / 1e6:.1f} MB; medians and ranges of {turn_count} turns")
    for index, name in enumerate([*commands, "tshark"]):
        ratios = [turn[index] / turn[0] for turn in turns]
        print(
            f"{median(turn[index] for turn in turns):6.2f} CPU s, {median(ratios):.2f} of the first"
            f" ({min(ratios):.2f} to {max(ratios):.2f}): {name}"
        )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("commands", nargs="*", default=[CURRENT_COMMAND], help="the first is the baseline")
    parser.add_argument("--folder", type=Path, help="keep the recording here, or reuse it if it exists")
    parser.add_argument("--writes", type=int, default=30_000)
    parser.add_argument("--turns", type=int, default=5)
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        folder = given.folder or Path(temporary, "recording")
        can_record = is_installed() and shutil.which("tcpdump") and not os.geteuid()
        if not shutil.which("tshark") or not (folder.exists() or can_record):
            print("skipped: this needs tshark and, to record, zookeeper, tcpdump and root")
            return
        if not folder.exists():
            record(folder, given.writes)
        compare(folder, given.commands, given.writes, given.turns)


if __name__ == "__main__":
    main()
