"""Measures the engines' speed and memory on the model `zab`, or compares the CPU time with TLC's.

    .venv/bin/python benchmarks/zab_search.py
    .venv/bin/python benchmarks/zab_search.py --scope 2 1 1 1 0    # every engine in this one scope
    .venv/bin/python benchmarks/zab_search.py --tlc tla2tools.jar --spec Zab.tla

Runs are consecutive, so their ratios hold on a noisy machine, unlike the absolute times. `--spec` is
`zookeeper-specifications/protocol-spec/Zab.tla` of Apache ZooKeeper. The published figures are from TLC 7695719, with a
heap of 3 GB.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path

from _timing import TimedCheck, time_check
from _tlc import time_tlc

OPTIONS = ("servers", "timeouts", "transactions", "epochs", "restarts")
INTERPRETED = (3, 1, 1, 2, 0)
# For the comparison with TLC: a scope whose time is all start-up, and one in which the search takes most of it.
START_UP, COMPARED = (2, 1, 1, 1, 0), (3, 1, 2, 2, 0)
TURNS = 3

LARGE = ((3, 1, 2, 2, 1), (3, 2, 2, 2, 0), (3, 2, 2, 2, 1))
HUGE = (3, 3, 2, 2, 1)

LABELS = (
    *(
        "LOOKING",
        "FOLLOWING",
        "LEADING",
        "ELECTION",
        "DISCOVERY",
        "SYNCHRONIZATION",
        "BROADCAST",
        "CEPOCH",
        "NEWEPOCH",
    ),
    *("ACKEPOCH", "NEWLEADER", "ACKLD", "COMMITLD", "PROPOSE", "ACK", "COMMIT", "NullPoint"),
)
PROPERTIES = (
    "ShouldNotBeTriggered Leadership1 Leadership2 PrefixConsistency Integrity Agreement TotalOrder "
    "LocalPrimaryOrder GlobalPrimaryOrder PrimaryIntegrity"
)


def time_scope(scope: tuple[int, ...], *more: str, cache: str) -> TimedCheck:
    """Run one check in a subprocess."""
    bounds = " ".join(f"--{name} {n}" for name, n in zip(OPTIONS, scope, strict=True))
    return time_check(f"zab {bounds} --ghosts 0 {' '.join(more)}", cache=cache)


def run(scope: tuple[int, ...], *more: str, cache: str) -> dict[str, object]:
    """Run one check in a subprocess, and return its JSON result."""
    return time_scope(scope, *more, cache=cache).result


def print_row(name: str, scope: tuple[int, ...], result: dict[str, object]) -> float:
    """Print a row; return the states per second."""
    states, seconds = int(str(result["distinct_states"])), float(str(result["seconds"]))
    rate = states / seconds
    memory = f"{float(str(result['bytes_per_state'])):6.1f} B/state" if result["bytes_per_state"] else ""
    print(
        f"{name:34} {scope!s:18} {states:12,} states {seconds:9.2f} s {rate:12,.0f} /s"
        f" {int(str(result['evaluations'])):8,} evaluations {memory}",
        flush=True,
    )
    return rate


def run_tlc(jar: Path, spec: Path, scope: tuple[int, ...]) -> tuple[int, float]:
    """Run TLC with a view that omits the last action's label; return the distinct states and the CPU time."""
    servers, timeouts, transactions, epochs, restarts = scope
    module = (
        "---- MODULE MC ----\nEXTENDS Zab\n"
        f"MCParameters == [MaxTimeoutFailures |-> {timeouts}, MaxTransactionNum |-> {transactions}, "
        f"MaxEpoch |-> {epochs}, MaxRestarts |-> {restarts}]\n"
        "MCView == <<state, zabState, acceptedEpoch, currentEpoch, history, lastCommitted, learners, cepochRecv, "
        "ackeRecv, ackldRecv, sendCounter, connectInfo, leaderOracle, msgs, epochLeader, proposalMsgsLog, "
        "violatedInvariants, [recorder EXCEPT !.pc = <<>>]>>\n====\n"
    )
    constants = "\n".join(f"{label} = {label}" for label in LABELS)
    members = ", ".join(f"s{n}" for n in range(1, servers + 1))
    configuration = (
        f"SPECIFICATION Spec\nVIEW MCView\nCONSTANTS\n{constants}\nServer = {{{members}}}\n"
        f"Parameters <- MCParameters\nINVARIANTS {PROPERTIES}\n"
    )
    files = {"Zab.tla": spec.read_text(encoding="utf-8"), "MC.tla": module, "MC.cfg": configuration}
    return time_tlc(jar, "MC", files, "-deadlock")


def compare_with_tlc(jar: Path, spec: Path) -> None:
    """Print the CPU times of alternating runs with one worker each. zabcheck starts with a cold cache."""
    for scope in (START_UP, COMPARED) * TURNS:
        with tempfile.TemporaryDirectory() as cache:
            result, seconds, _ = time_scope(scope, "--no-liveness", "--workers", "1", cache=cache)
        states, tlc_seconds = run_tlc(jar, spec, scope)
        if states != result["distinct_states"]:
            sys.exit(f"{scope}: TLC finds {states:,} states, and zabcheck {result['distinct_states']:,}")
        print(
            f"{scope!s:18} {states:12,} states: TLC {tlc_seconds:.1f} s, zabcheck {seconds:.1f} s, "
            f"ratio {tlc_seconds / seconds:.1f}",
            flush=True,
        )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--tlc", type=Path, metavar="JAR", help="path of tla2tools.jar")
    parser.add_argument("--spec", type=Path, metavar="FILE", help="path of Zab.tla")
    parser.add_argument("--scope", type=int, nargs=len(OPTIONS), metavar=tuple(map(str.upper, OPTIONS)))
    parser.add_argument("--huge", action="store_true", help=f"also explore {HUGE}: 272 million states")
    arguments = parser.parse_args()
    if bool(arguments.tlc) != bool(arguments.spec):
        parser.error("--tlc and --spec go together")
    if arguments.tlc:
        compare_with_tlc(arguments.tlc, arguments.spec)
        return
    small = tuple(arguments.scope or INTERPRETED)
    with tempfile.TemporaryDirectory() as cache:
        interpreted = print_row("interpreted", small, run(small, "--engine", "interpreted", cache=cache))
        for scope in [small] if arguments.scope else LARGE:
            print_row(
                "native, 1 worker, cold cache",
                scope,
                run(scope, "--workers", "1", "--no-cache", cache=cache),
            )
            run(scope, "--workers", "2", cache=cache)
            one = print_row("native, 1 worker", scope, run(scope, "--workers", "1", cache=cache))
            two = print_row("native, 2 workers", scope, run(scope, "--workers", "2", cache=cache))
            print_row(
                "native, 1 worker, exact store",
                scope,
                run(scope, "--workers", "1", "--store", "exact", cache=cache),
            )
            print(
                f"{'':34} 2 workers : 1 worker = {two / one:.2f}; 1 worker : interpreted = {one / interpreted:.0f}"
            )
        if arguments.huge:
            print_row("native, 2 workers", HUGE, run(HUGE, "--workers", "2", cache=cache))
            print_row(
                "native, 2 workers, symmetry", HUGE, run(HUGE, "--workers", "2", "--symmetry", cache=cache)
            )


if __name__ == "__main__":
    main()
