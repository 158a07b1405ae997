"""Compares the CPU time of zabcheck, TLC and Spin on published protocols, with one worker.

    python benchmarks/published.py [--tlc tla2tools.jar --specs Examples/specifications] [EXAMPLE ...]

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

SPECIFICATIONS = {  # the folder and module of each example whose specification has the same bounds
    "peterson": ("locks_auxiliary_vars", "Peterson"),
    "philosophers": ("DiningPhilosophers", "DiningPhilosophers"),
    "chang-roberts": ("chang_roberts", "MCChangRoberts"),
    "ewd840": ("ewd840", "EWD840"),
    "two-phase-commit": ("transaction_commit", "TwoPhase"),
    "lamport-mutex": ("lamport_mutex", "MCLamportMutex"),
    "paxos-commit": ("transaction_commit", "PaxosCommit"),
}

MANAGERS = 8  # resource managers in the two-phase commit that Spin checks
TIMEOUT_SECONDS = 120
STATES = re.compile(r"([\d,]+) (?:distinct states found|states, stored|distinct states, depth)")


def measure(name: str, *command: str, cwd: str | Path | None = None) -> None:
    """Run a command, and print its CPU time and state count."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    try:
        output = subprocess.run(
            command, cwd=cwd, check=True, capture_output=True, text=True, timeout=TIMEOUT_SECONDS
        ).stdout
        states = f"{int(STATES.findall(output)[-1].replace(',', '')):,} states"
    except subprocess.TimeoutExpired:
        states = "stopped"
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    print(f"{name:<28} {seconds:6.1f} s  {states}", flush=True)


def run_zabcheck(example: str, *options: str) -> None:
    """Check an example with a cold cache."""
    command = [sys.executable, "-m", "zabcheck", "check", example, *options]
    measure(f"{example}: zabcheck", *command, "--workers", "1", "--no-cache")


def generate_promela() -> str:
    """Return the two-phase commit example in Promela. A manager is 0 working, 1 prepared, 2 committed or 3 aborted."""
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


def run_spin() -> None:
    """Explore two-phase commit with Spin, without partial-order reduction."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "model.pml").write_text(generate_promela(), encoding="utf-8")
        subprocess.run(["spin", "-a", "model.pml"], cwd=folder, check=True)
        subprocess.run(["gcc", "-O2", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c"], cwd=folder, check=True)
        measure("two-phase-commit: Spin", "./pan", "-m3000000", "-w24", "-n", cwd=folder)


def main() -> None:
    """Alternate between zabcheck and the other checker."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("examples", nargs="*", choices=EXAMPLES)
    parser.add_argument("--tlc", help="the class path: tla2tools.jar, and the modules of the proof system")
    parser.add_argument("--specs", type=Path, help="the specifications of the TLA+ examples")
    parsed = parser.parse_args()
    examples = parsed.examples or EXAMPLES
    if "two-phase-commit" in examples:
        run_zabcheck("two-phase-commit", "--rms", str(MANAGERS))
        if shutil.which("spin"):
            run_spin()
    for example in examples:
        run_zabcheck(example)
        if parsed.tlc and parsed.specs and example in SPECIFICATIONS:
            folder, module = SPECIFICATIONS[example]
            tlc = ["java", "-XX:+UseSerialGC", "-cp", parsed.tlc, "tlc2.TLC", "-workers", "1", "-deadlock"]
            measure(f"{example}: TLC", *tlc, module, cwd=parsed.specs / folder)


if __name__ == "__main__":
    main()
