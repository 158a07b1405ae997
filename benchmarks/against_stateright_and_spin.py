"""Compares the CPU time and peak memory of zabcheck, Stateright and SPIN, in alternating runs on one core.

    python benchmarks/against_stateright_and_spin.py --stateright DIR --spin PROGRAM [NAME ...]

`DIR` holds Stateright's source, in which cargo builds the examples `2pc` and `paxos`. A tool whose option is missing is
left out. All tools must pass with the same number of states. zabcheck starts with an empty cache. The others compile
the model before each search, which counts only toward the time from an edit to the answer. Stateright's examples use
every available core, and only Linux can restrict them to one.

The published figures are from Stateright 86fbdef (after 0.31), built by Rust 1.100 with its libraries already compiled,
and from SPIN 6.5.2, which runs a translation of `two-phase-commit` compiled with `-O2 -DSAFETY -DNOREDUCE`. The machine
was busy. The script cannot measure a peak memory below 17 MiB.
"""

from __future__ import annotations

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from _promela import write_two_phase_commit
from _timing import read_child_cpu_seconds, time_check

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

PAXOS = shlex.quote(str(Path(__file__).with_name("user_models") / "actor_paxos.py"))
MAXRSS_UNIT = 1 if sys.platform == "darwin" else 1024  # bytes

# Each matches the output of a complete search without a violation, and captures the number of distinct states.
STATERIGHT_RESULT = r'(?ms)^(?:Done|Exhaustive)\. states=\d+, unique=(\d+),(?!.*" counterexample )'
SPIN_RESULT = r"errors: 0\s+(\d+) states, stored"


class Case(NamedTuple):
    """The arguments of zabcheck, the command lines of Stateright's examples by search order, and a program for SPIN."""

    question: str
    examples: dict[str, str]
    promela: str = ""


class Run(NamedTuple):
    """The measurements of one search."""

    states: int
    cpu_seconds: float
    peak_bytes: int
    compile_seconds: float = 0.0  # CPU time to compile the model, but not the libraries that it uses


def make_commit_case(rms: int) -> Case:
    """Return the case of two-phase commit, for which Stateright's example has no breadth-first search."""
    return Case(
        f"two-phase-commit --rms {rms}", {"depth-first": f"2pc check {rms}"}, write_two_phase_commit(rms)
    )


def make_paxos_case(clients: int) -> Case:
    """Return the case of Paxos with three servers."""
    examples = {"depth-first": f"paxos check-dfs {clients}", "breadth-first": f"paxos check-bfs {clients}"}
    return Case(f"{PAXOS} --clients {clients}", examples)


CASES = {
    "2pc-7": make_commit_case(7),
    "2pc-9": make_commit_case(9),
    "paxos-2": make_paxos_case(2),
    "paxos-3": make_paxos_case(3),
}


def run_zabcheck(question: str) -> Run:
    """Measure a check that must hold."""
    with tempfile.TemporaryDirectory() as cache:
        result, seconds, _ = time_check(f"{question} --workers 1", cache=cache)
    if result["verdict"] != "holds":
        sys.exit(f"{question}: {result['verdict']}")
    return Run(result["distinct_states"], seconds, result["peak_memory_bytes"])


def run_program(command: list[str], passed: str, folder: Path, compile_model: Callable[[], float]) -> Run:
    """Compile and measure a program whose output must match ``passed``. The peak memory is at least this script's."""
    compile_seconds = compile_model()
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        output = process.stdout.read() if process.stdout else ""
        _, status, usage = os.wait4(process.pid, 0)
    found = re.search(passed, output)
    if status or not found:
        sys.exit(f"{shlex.join(command)} did not pass:\n{output}")
    return Run(int(found[1]), usage.ru_utime + usage.ru_stime, usage.ru_maxrss * MAXRSS_UNIT, compile_seconds)


def run_compiler(command: list[str], folder: Path) -> float:
    """Return the CPU seconds of a command that must succeed."""
    before = read_child_cpu_seconds()
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{shlex.join(command)} failed:\n{done.stdout}{done.stderr}")
    return read_child_cpu_seconds() - before


def compile_promela(spin: str, promela: str, folder: Path) -> float:
    """Build the verifier `pan`, which checks safety without partial-order reduction. Return the CPU seconds."""
    (folder / "model.pml").write_text(promela, encoding="utf-8")
    commands = [spin, "-a", "model.pml"], ["cc", "-O2", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c"]
    return sum(run_compiler(command, folder) for command in commands)


def compile_example(stateright: Path, example: str) -> float:
    """Build one of Stateright's examples as after an edit of its source. Return the CPU seconds."""
    source = stateright / "examples" / f"{example}.rs"
    if not source.is_file():
        sys.exit(f"{source} does not exist; see --help for what --stateright expects")
    source.touch()
    command = [find_program("cargo"), "build", "--release", "--target-dir", "target", "--example", example]
    return run_compiler(command, stateright)


def find_program(name: str) -> str:
    """Return the absolute path of a program, or exit."""
    if not (path := shutil.which(name)):
        sys.exit(f"{name} is not a program; see --help for what --stateright and --spin expect")
    return str(Path(path).absolute())


def prepare_tools(
    case: Case, stateright: Path | None, spin: str | None, folder: Path
) -> dict[str, Callable[[], Run]]:
    """Return a function that measures each tool, by label. ``folder`` receives the tools' files."""
    tools: dict[str, Callable[[], Run]] = {"zabcheck": partial(run_zabcheck, case.question)}
    if stateright:
        for order, line in case.examples.items():
            example, *arguments = line.split()
            command = [str(stateright.absolute() / "target/release/examples" / example), *arguments]
            build = partial(compile_example, stateright, example)
            build()  # the first build may include the libraries
            tools[f"Stateright, {order}"] = partial(run_program, command, STATERIGHT_RESULT, folder, build)
    if spin and case.promela:
        build = partial(compile_promela, find_program(spin), case.promela, folder)
        tools["SPIN"] = partial(run_program, [str(folder / "pan")], SPIN_RESULT, folder, build)
    return tools


def compare(name: str, tools: Mapping[str, Callable[[], Run]], rounds: int) -> str:
    """Return each tool's medians, and the median and range of its search time divided by zabcheck's."""
    runs: dict[str, list[Run]] = {label: [] for label in tools}
    for _ in range(rounds):
        for label, measure in tools.items():
            runs[label].append(measure())
            if (states := runs[label][-1].states) != (expected := runs["zabcheck"][0].states):
                sys.exit(f"{name}: {label} finds {states:,} states, and zabcheck {expected:,}")
    lines = [f"{name}: {runs['zabcheck'][0].states:,} states"]
    for label, its_runs in runs.items():
        seconds, peak = median(r.cpu_seconds for r in its_runs), median(r.peak_bytes for r in its_runs)
        lines.append(f"  {label}: {seconds:.2f} s, {peak / 2**20:,.0f} MiB")
        if label != "zabcheck":
            ratios = [a.cpu_seconds / b.cpu_seconds for a, b in zip(its_runs, runs["zabcheck"], strict=True)]
            lines[-1] += f", ratio {median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
            lines[-1] += (
                f"; {median(r.compile_seconds + r.cpu_seconds for r in its_runs):.2f} s after an edit"
            )
    return "\n".join(lines)


def main() -> None:
    """Print the comparison of each case."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", default=list(CASES), help=f"of {', '.join(CASES)}")
    parser.add_argument("--stateright", type=Path, metavar="DIR", help="the folder of Stateright's source")
    parser.add_argument("--spin", metavar="PROGRAM", help="the path or name of `spin`")
    parser.add_argument("--runs", type=int, default=3)
    parsed = parser.parse_args()
    if unknown := set(parsed.names) - set(CASES):
        parser.error(f"unknown case {min(unknown)}; choose from {', '.join(CASES)}")
    if parsed.runs < 1:
        parser.error("--runs must be at least 1")
    if sys.platform == "linux":
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    for name in parsed.names:
        with tempfile.TemporaryDirectory() as folder:
            tools = prepare_tools(CASES[name], parsed.stateright, parsed.spin, Path(folder))
            print(compare(name, tools, parsed.runs), flush=True)


if __name__ == "__main__":
    main()
