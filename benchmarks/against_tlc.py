"""Compares the CPU time of zabcheck and TLC on the models in `user_models/`, in alternating runs with one worker.

    python benchmarks/against_tlc.py --tlc tla2tools.jar --specs Examples/specifications [NAME ...]

`--specs` is the folder of github.com/tlaplus/Examples. Without `--tlc`, only zabcheck runs. The models are written as
a user would write them, so do not tune them.

A language model wrote all five. For `quorum_register.py` and `bakery.py`, it had only the guide to writing a model, and
it also wrote the TLA+ specifications. For `token_ring.py` and `multipaxos_of.py`, TLC checks the specifications of the
TLA+ examples, without their type invariants. The published figures are from TLC 7695719, with a heap of 3 GB.
"""

from __future__ import annotations

import argparse
import shlex
import sys
from pathlib import Path
from statistics import median
from typing import NamedTuple

from _timing import time_check
from _tlc import time_tlc

MODELS = Path(__file__).with_name("user_models")


class Case(NamedTuple):
    """A model's options and its TLA+ module, which is beside the model unless it is in a ``folder`` of the examples."""

    options: str
    module: str
    folder: str = ""
    # Replaces the published configuration, which also checks a type invariant that the model lacks.
    configuration: str = ""


CASES = {
    "actor_paxos": Case("", "ActorPaxos"),
    "multipaxos_of": Case(
        "--symmetry",
        "MultiPaxos_MC",
        "MultiPaxos-SMR",
        "SPECIFICATION Spec\nCONSTANTS Replicas = {s1, s2, s3} Writes = {w1} Reads = {r1} MaxBallot = 2\n"
        "SYMMETRY SymmetricPerms\nINVARIANT Linearizability\n",
    ),
    "token_ring": Case(
        "", "TokenRing", "ewd426", "SPECIFICATION Spec\nCONSTANTS N = 6 M = 6\nPROPERTY Stab\n"
    ),
    "quorum_register": Case("--clients 2", "quorum_register"),
    "bakery": Case("", "bakery"),
}


def read_specification(case: Case, examples: Path) -> dict[str, str]:
    """Return TLC's input files, by name."""
    folder = examples / case.folder if case.folder else MODELS
    configuration = case.configuration or (folder / f"{case.module}.cfg").read_text(encoding="utf-8")
    modules = {path.name: path.read_text(encoding="utf-8") for path in folder.glob("*.tla")}
    return modules | {f"{case.module}.cfg": configuration}


def measure(name: str, runs: int, jar: Path | None, examples: Path) -> str:
    """Return a row with the state count, the median times of TLC and zabcheck, and the median and range of ratios."""
    case, ours, theirs = CASES[name], [], []
    for _ in range(runs):
        result, seconds, _ = time_check(f"{shlex.quote(str(MODELS / name))}.py {case.options} --workers 1")
        states = result["distinct_states"]
        if result["verdict"] != "holds":
            sys.exit(f"{name}: {result['verdict']}")
        ours.append(seconds)
        if jar:
            their_states, seconds = time_tlc(jar, case.module, read_specification(case, examples))
            if their_states != states:
                sys.exit(f"{name}: TLC finds {their_states:,} states, and zabcheck {states:,}")
            theirs.append(seconds)
    row = f"{name}: {states:,} states, zabcheck {median(ours):.1f} s"
    if not jar:
        return row
    ratios = [their / our for their, our in zip(theirs, ours, strict=True)]
    return f"{row}, TLC {median(theirs):.1f} s, ratio {median(ratios):.1f} ({min(ratios):.1f} to {max(ratios):.1f})"


def main() -> None:
    """Print a row for each model."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", default=list(CASES), help=f"of {', '.join(CASES)}")
    parser.add_argument("--tlc", type=Path, metavar="JAR", help="the path of tla2tools.jar")
    parser.add_argument("--specs", type=Path, default=Path(), help="the specifications of the TLA+ examples")
    parser.add_argument("--runs", type=int, default=3)
    parsed = parser.parse_args()
    for name in parsed.names:
        print(measure(name, parsed.runs, parsed.tlc, parsed.specs), flush=True)


if __name__ == "__main__":
    main()
