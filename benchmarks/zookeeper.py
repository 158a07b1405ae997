"""Measures the time to find each known ZooKeeper bug, and to explore the fixed release exhaustively.

    .venv/bin/python benchmarks/zookeeper.py                # the bugs, and the smaller exhaustive runs
    .venv/bin/python benchmarks/zookeeper.py --large        # also the large ones: minutes, and gigabytes
    .venv/bin/python benchmarks/zookeeper.py ZOOKEEPER-335  # only the named bugs

Each bug is enabled on top of the release ``fixed``. That release is then explored in the same scope without the bug,
which shows that the bug causes the violation. The cache is cold. An exhaustive run that is `incomplete` has finished,
but its bounds leave a guarantee vacuous.
"""

from __future__ import annotations

import argparse
import sys

from _timing import time_check

# Each bug with the property that catches it and its bounds. Those of the Remix paper come first.
BUGS = (
    ("ZOOKEEPER-3023", "StateConsistent", ""),
    ("ZOOKEEPER-4394", "CommitConsistent", ""),
    ("ZOOKEEPER-4643", "LeaderLogCompleteness", "--crashes 2 --discovery fine"),
    ("ZOOKEEPER-4646", "LeaderLogCompleteness", ""),
    ("ZOOKEEPER-4685", "AckConsistent", ""),
    ("ZOOKEEPER-4712", "ProcessConsistency", ""),
    ("ZOOKEEPER-335", "Leadership1", ""),
    ("ZOOKEEPER-790", "P1s", "--timeouts 2 --grain coarse --discovery fine"),
    ("ZOOKEEPER-975", "NoFalseElection", "--election fine --rounds 1 --transactions 0 --grain coarse"),
    ("ZOOKEEPER-1154", "P2", "--transactions 2 --grain coarse --discovery fine"),
    ("ZOOKEEPER-1156", "ProcessConsistency", "--transactions 2 --grain fine --discovery fine"),
    ("ZOOKEEPER-1419", "NoVoteCircle", ""),
    ("ZOOKEEPER-2845", "LeaderLogCompleteness", ""),
    ("ZOOKEEPER-3911", "LeaderLogCompleteness", "--crashes 2"),
    ("ZOOKEEPER-5094", "MemDisk", "--crashes 2 --grain fine --discovery fine"),
)

CLEAN = (
    "",
    "--crashes 2",
    "--partitions 1",
    "--transactions 2",
    "--crashes 2 --partitions 1 --discovery coarse --no-liveness",
    "--election fine --phases election --rounds 2 --no-liveness",
    "--election fine --phases election --rounds 1 --crashes 0 --servers 5 --absent 2",
)
LARGE = (
    "--election fine --rounds 2 --crashes 0 --no-liveness",
    "--election fine --rounds 2 --crashes 1 --transactions 0 --no-liveness",
    "--crashes 2 --partitions 2 --discovery coarse --no-liveness",
    "--election fine --phases election --rounds 1 --crashes 0 --servers 5 --absent 1 --no-liveness",
)


def run(options: str) -> dict[str, object]:
    """Return the result of a check, which must find a violation exactly if it has a bug."""
    result = time_check(f"zookeeper {options} --no-cache").result
    if (result["verdict"] == "violated") != ("--bug" in options):
        sys.exit(f"{options}: {result['verdict']}")
    return result


def print_row(name: str, result: dict[str, object]) -> None:
    counterexample = result["counterexample"]
    steps = f"{len(counterexample['steps'])} steps" if isinstance(counterexample, dict) else ""
    print(
        f"{name:76} {result['verdict']!s:10} {int(str(result['distinct_states'])):12,} states "
        f"{float(str(result['seconds'])):8.1f} s {int(str(result['peak_memory_bytes'])) / 2**20:8,.0f} MiB {steps}",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    names = [name for name, _, _ in BUGS]
    parser.add_argument("bugs", nargs="*", choices=names, metavar="BUG")
    parser.add_argument(
        "--large", action="store_true", help="also the runs of up to a hundred million states"
    )
    arguments = parser.parse_args()
    for bug, prop, bounds in BUGS:
        if bug not in (arguments.bugs or names):
            continue
        options = f"--release fixed --property {prop} {bounds}"
        print_row(f"{bug} {prop} {bounds}", run(f"{options} --bug {bug}"))
        print_row(f"  the same without the bug {bounds}", run(options))
    if arguments.bugs:
        return
    for bounds in CLEAN + (LARGE if arguments.large else ()):
        print_row(f"fixed {bounds}", run(f"--release fixed {bounds}"))


if __name__ == "__main__":
    main()
