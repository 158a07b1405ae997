"""Protocols that others published, beside the checkers that know them: processor seconds with one worker.

    python benchmarks/published.py [--tlc tla2tools.jar --specs Examples/specifications]

`--specs` is the folder of github.com/tlaplus/Examples. Spin takes part where `spin` and `gcc` are installed.
"""

from __future__ import annotations

import argparse
import re
import resource
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from zabcheck.model import EXAMPLES

SPECIFICATIONS = {
    "peterson": ("locks_auxiliary_vars", "Peterson"),
    "philosophers": ("DiningPhilosophers", "DiningPhilosophers"),
    "chang-roberts": ("chang_roberts", "MCChangRoberts"),
    "ewd840": ("ewd840", "EWD840"),
    "two-phase-commit": ("transaction_commit", "TwoPhase"),
    "lamport-mutex": ("lamport_mutex", "MCLamportMutex"),
    "paxos-commit": ("transaction_commit", "PaxosCommit"),
}
"""The folder and module of each example that is there with the same bounds."""

MANAGERS = 8
"""Resource managers in two-phase commit, which Spin is asked about."""


PATIENCE = 120
"""Seconds after which a checker is stopped."""
STATES = re.compile(r"([\d,]+) (?:distinct states found|states, stored|states, \d+ levels)")


def measured(name: str, *command: str, cwd: str | Path | None = None) -> None:
    """Run a command, and print the processor seconds that it took and the states that it counted."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    try:
        said = subprocess.run(
            command, cwd=cwd, check=True, capture_output=True, text=True, timeout=PATIENCE
        ).stdout
        states = f"{int(STATES.findall(said)[-1].replace(',', '')):,} states"
    except subprocess.TimeoutExpired:
        states = "stopped"
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    print(f"{name:<28} {seconds:6.1f} s  {states}", flush=True)


def ours(example: str, *options: str) -> None:
    """Check an example with nothing learned before."""
    command = [sys.executable, "-m", "zabcheck", "check", example, *options]
    measured(f"{example}: zabcheck", *command, "--workers", "1", "--no-cache")


def promela() -> str:
    """Two-phase commit with the states of the example: a manager is 0 working, 1 prepared, 2 committed or 3 aborted."""
    steps = [f"decision==0 && {' && '.join(f'heard[{i}]' for i in range(MANAGERS))} -> decision=1"]
    steps.append("decision==0 -> decision=2")
    for i in range(MANAGERS):
        steps += [
            f"rm[{i}]==0 -> rm[{i}]=1; said[{i}]=1",
            f"rm[{i}]==0 -> rm[{i}]=3",
            f"decision==0 && said[{i}] && !heard[{i}] -> heard[{i}]=1",
            f"decision==1 && rm[{i}]!=2 -> rm[{i}]=2",
            f"decision==2 && rm[{i}]!=3 -> rm[{i}]=3",
        ]
    declared = f"byte rm[{MANAGERS}]; bool said[{MANAGERS}]; bool heard[{MANAGERS}]; byte decision;"
    options = "\n".join(f":: d_step {{ {step} }}" for step in steps)
    return f"{declared}\nactive proctype all() {{ end: do\n{options}\nod }}\n"


def spin() -> None:
    """Let Spin explore all states of two-phase commit, without its reduction."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "model.pml").write_text(promela(), encoding="utf-8")
        subprocess.run(["spin", "-a", "model.pml"], cwd=folder, check=True)
        subprocess.run(["gcc", "-O2", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c"], cwd=folder, check=True)
        measured("two-phase-commit: Spin", "./pan", "-m3000000", "-w24", "-n", cwd=folder)


def main() -> None:
    """Measure in turns: first zabcheck, then the other one."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--tlc", help="the class path: tla2tools.jar, and the modules of the proof system")
    parser.add_argument("--specs", type=Path, help="the specifications of the TLA+ examples")
    parsed = parser.parse_args()
    ours("two-phase-commit", "--rms", str(MANAGERS))
    if shutil.which("spin"):
        spin()
    for example in EXAMPLES:
        ours(example)
        if parsed.tlc and parsed.specs and example in SPECIFICATIONS:
            folder, module = SPECIFICATIONS[example]
            tlc = ["java", "-XX:+UseSerialGC", "-cp", parsed.tlc, "tlc2.TLC", "-workers", "1", "-deadlock"]
            measured(f"{example}: TLC", *tlc, module, cwd=parsed.specs / folder)


if __name__ == "__main__":
    main()
