"""Compares two MPI ranks in separate network namespaces with one single-worker process, in alternating runs.

It prints the ratio of the wall times and the bytes sent per distinct state, both as Open MPI counts them and as the
network interfaces do. The tables are cached, unless the question has ``--no-cache``. It needs root, iproute2, Open MPI,
mpi4py and two idle cores.

python benchmarks/two_ranks.py --turns 5

`make bench` omits this script, which needs other tools.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import statistics
import subprocess
import tempfile
from contextlib import ExitStack, contextmanager
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from _timing import CURRENT_COMMAND, time_check

if TYPE_CHECKING:
    from collections.abc import Iterator

QUESTION = "zab --timeouts 2 --transactions 2 --restarts 1 --ghosts 0"
COUNTS = ("verdict", "distinct_states", "generated_states", "depth")
# The addresses exist only inside the two namespaces.
NAMESPACES = {f"zabcheck-{os.getpid()}-{rank}": f"192.0.2.{rank + 1}" for rank in range(2)}
FIRST, SECOND = NAMESPACES
INTERFACE = "ranks"
# Stands in for ssh: mpirun passes a host and the command that starts its daemon there.
AGENT = f'#!/bin/sh\nshift\nexec ip netns exec {SECOND} sh -c "$*"\n'


def run_ip(arguments: str) -> bytes:
    """Run ``ip`` and return its output."""
    return subprocess.run(["ip", *arguments.split()], stdout=subprocess.PIPE, check=True).stdout


@contextmanager
def connect_namespaces() -> Iterator[None]:
    """Create both namespaces, joined by a virtual Ethernet link, for the duration of the block."""
    with ExitStack() as stack:
        for name in NAMESPACES:
            run_ip(f"netns add {name}")
            stack.callback(run_ip, f"netns delete {name}")
        run_ip(f"link add {INTERFACE} netns {FIRST} type veth peer {INTERFACE} netns {SECOND}")
        for name, address in NAMESPACES.items():
            run_ip(f"-n {name} address add {address}/24 dev {INTERFACE}")
            run_ip(f"-n {name} link set {INTERFACE} up")
            run_ip(f"-n {name} link set lo up")
        yield


def count_interface_bytes() -> int:
    """Return the bytes that have crossed the link in either direction, with their headers."""
    counters = json.loads(run_ip(f"-n {FIRST} -json -statistics link show {INTERFACE}"))[0]["stats64"]
    return int(counters["rx"]["bytes"] + counters["tx"]["bytes"])


def count_message_bytes(folder: Path) -> int:
    """Return the bytes that Open MPI's monitor reports for the messages of the program (E) and its collectives (I)."""
    lines = [line.split() for file in folder.glob("sent.*.prof") for line in file.read_text().splitlines()]
    return sum(int(line[3]) for line in lines if line[:1] in (["E"], ["I"]))


def make_launcher(folder: Path) -> str:
    """Return the command that starts one rank in each namespace, with TCP as the only transport."""
    agent = folder / "agent"
    agent.write_text(AGENT)
    agent.chmod(0o700)
    parameters = {
        "plm_rsh_agent": agent,
        "pml": "ob1,monitoring",
        "btl": "tcp,self",
        "pml_monitoring_enable": 2,
        "pml_monitoring_enable_output": 3,
        "pml_monitoring_filename": folder / "sent",
    }
    options = " ".join(f"--mca {name} {value}" for name, value in parameters.items())
    hosts = ",".join(NAMESPACES.values())
    return f"ip netns exec {FIRST} mpirun -q --allow-run-as-root --bind-to none --host {hosts} {options}"


def compare(question: str, turns: int, folder: Path) -> None:
    """Print a line for each turn and the median ratio. Exit if the counts differ."""
    question += " --no-liveness --workers 1"
    ranks, cache = f"{make_launcher(folder)} {CURRENT_COMMAND}", str(folder / "cache")
    time_check(question, cache=cache)  # fills the table cache
    ratios = []
    for _ in range(turns):
        one, before = time_check(question, cache=cache), count_interface_bytes()
        two = time_check(question, ranks, cache)
        states = one.result["distinct_states"]
        if two.result["workers"] != len(NAMESPACES) or any(
            one.result[key] != two.result[key] for key in COUNTS
        ):
            raise SystemExit(f"the ranks disagree with one process on one of {COUNTS}, or did not both run")
        ratios.append(two.wall_seconds / one.wall_seconds)
        print(
            f"{states:,} states: one process {one.wall_seconds:.2f} s ({one.cpu_seconds:.2f} s CPU), "
            f"two ranks {two.wall_seconds:.2f} s, ratio {ratios[-1]:.2f}; bytes per state: "
            f"{count_message_bytes(folder) / states:.1f} in messages, "
            f"{(count_interface_bytes() - before) / states:.1f} on the link",
            flush=True,
        )
    print(f"median ratio: {statistics.median(ratios):.2f}")


def main() -> None:
    """Run the comparison, or say what it lacks."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--question", default=QUESTION)
    parser.add_argument("--turns", type=int, default=3)
    parsed = parser.parse_args()
    if os.geteuid() or not (shutil.which("ip") and shutil.which("mpirun") and find_spec("mpi4py")):
        print("two_ranks.py: skipped; it needs root, iproute2, Open MPI and mpi4py")
        return
    with tempfile.TemporaryDirectory() as folder, connect_namespaces():
        compare(parsed.question, parsed.turns, Path(folder))


if __name__ == "__main__":
    main()
