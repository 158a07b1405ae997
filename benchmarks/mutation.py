"""Scores the standard suite on random mutants of the protocol code, and measures its branch coverage.

python benchmarks/mutation.py --seed 7                # 100 mutants; about 80 minutes on two cores
python benchmarks/mutation.py --seed 7 --mutants 10

Each mutant that survives the suite is simulated with five servers. The exit code is 1 if a simulation refutes a
survivor: the suite then needs another scope. Requires `coverage`, which the development environment has.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import shlex
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from _mutants import Mutant, list_mutants

import zabcheck

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

PACKAGE = Path(zabcheck.__file__).parent
MODEL = "model/zookeeper"
FILES = [
    *sorted(f"protocol/{path.name}" for path in (PACKAGE / MODEL).glob("protocol/[!_]*.py")),
    "state/log.py",
]
KNOWN_MUTANTS = Path(__file__).parents[1] / "tests/model/zookeeper/source_mutants.toml"
LATE_CRASHES = shlex.quote(str(Path(__file__).with_name("models") / "late_crashes.py"))

# Wall-clock seconds for one command: four times what the unchanged suite needs.
MAX_SECONDS = 300
SUITE = f"check --no-cache --workers 1 --max-seconds {MAX_SECONDS} --max-memory 6G"
_COARSE = "--election coarse --discovery coarse --transactions 3"
# Uniform walks rarely get far, so each simulation shortens another part of the protocol.
SIMULATIONS = [
    f"simulate {model} --servers 5 --crashes 3 --epochs 6 --liveness off --max-seconds {MAX_SECONDS} {options}"
    for model, options in (
        ("failover", f"{_COARSE} --length 100 --walks 1000"),
        (LATE_CRASHES, f"{_COARSE} --grain fine --length 40 --walks 10000"),
        ("failover", "--election abstract --transactions 0 --start cold --length 40 --walks 20000"),
        ("failover", "--transactions 3 --rounds 6 --length 400 --walks 25"),
    )
]

VIOLATION, EXCEPTION, AT_BOUND, NOT_EXERCISED, TIMEOUT, SURVIVED = OUTCOMES = (
    "violation",
    "exception or other error",
    "liveness undecided at a bound",
    "guarantee not exercised",
    "time or memory limit",
    "survived",
)
REFUTED = "survived, but refuted by simulation"


@contextmanager
def copy_package(sources: Mapping[str, str]) -> Iterator[Path]:
    """Yield a folder with a copy of the package, in which the model's files named in ``sources`` are replaced."""
    with tempfile.TemporaryDirectory() as folder:
        package = shutil.copytree(PACKAGE, Path(folder, "zabcheck"))
        for file, source in sources.items():
            (package / MODEL / file).write_text(source, encoding="utf-8")
        yield Path(folder)


def run_python(folder: Path, arguments: str) -> subprocess.CompletedProcess[str]:
    """Run Python on the package in ``folder``, with a cache of its own."""
    return subprocess.run(
        [sys.executable, *shlex.split(arguments)],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(folder), "XDG_CACHE_HOME": str(folder / "cache")},
        capture_output=True,
        text=True,
        check=False,
    )


def run_check(folder: Path, command: str, runner: str = "") -> tuple[str, str]:
    """Run the suite or a simulation. Return one of ``OUTCOMES``, and the line that explains it."""
    result_path = folder / "result.json"
    process = run_python(folder, f"{runner} -m zabcheck {command} --quiet --json {result_path.name}")
    if process.returncode == 2 and " raised " in process.stderr:
        return EXCEPTION, next(line for line in process.stderr.splitlines() if " raised " in line)
    if process.returncode not in (0, 1, 3):
        return EXCEPTION, process.stderr.strip()
    result = json.loads(result_path.read_text(encoding="utf-8"))
    line = " ".join(process.stdout.split())
    if process.returncode == 1:
        return (VIOLATION if result.get("counterexample") else NOT_EXERCISED), line
    if result.get("undecided_run"):
        return AT_BOUND, line
    has_finished = process.returncode == 0 or result["reason"].startswith("random simulation")
    return (SURVIVED if has_finished else TIMEOUT), line


def simulate(folder: Path) -> tuple[str, str]:
    """Return the outcome of the first simulation that the code does not survive, or else that of the last."""
    for command in SIMULATIONS:
        outcome, line = run_check(folder, command)
        if outcome != SURVIVED:
            break
    return outcome, line


def measure_coverage(commands: Iterable[str]) -> dict[str, Any]:
    """Run commands on the unchanged code, which must survive. Return the report of ``coverage`` for each file."""
    with copy_package({}) as folder:
        included = ",".join(f"*/{MODEL}/{file}" for file in FILES)
        for command in commands:
            outcome, line = run_check(
                folder, command, f"-m coverage run --append --branch --include {included}"
            )
            if outcome != SURVIVED:
                sys.exit(f"the unchanged code does not survive `zabcheck {command}`: {line}")
        run_python(folder, "-m coverage json").check_returncode()
        report = json.loads((folder / "coverage.json").read_text(encoding="utf-8"))
    return {file: report["files"][f"zabcheck/{MODEL}/{file}"] for file in FILES}


def check_budget(name: str, edits: list[list[str]]) -> str:
    """Exit unless the simulations refute a known mutant."""
    ((file, old, new),) = edits
    source = (PACKAGE / MODEL / "protocol" / file).read_text(encoding="utf-8")
    with copy_package({f"protocol/{file}": source.replace(old, new)}) as folder:
        outcome, line = simulate(folder)
    if outcome != VIOLATION:
        sys.exit(f"the simulations do not refute {name}; give them more walks: {line}")
    return f"simulation refutes {name}"


def judge(mutant: Mutant) -> tuple[str, str]:
    """Run the suite on a mutant, and simulate it if it survives."""
    with copy_package({mutant.file: mutant.source}) as folder:
        outcome, line = run_check(folder, SUITE)
        if outcome != SURVIVED:
            return outcome, line
        outcome, line = simulate(folder)
    if outcome == SURVIVED:
        return SURVIVED, ""
    return (TIMEOUT if outcome == TIMEOUT else REFUTED), line


def print_coverage(report: Mapping[str, Any]) -> None:
    """Print the branches that the suite takes in each file, and in all of ``protocol/``."""
    totals: Counter[str] = Counter()
    for file, entry in report.items():
        counts = {key: entry["summary"][key] for key in ("covered_branches", "num_branches")}
        print(f"{file}: {counts['covered_branches']} of {counts['num_branches']} branches")
        if file.startswith("protocol/"):
            totals.update(counts)
    print(f"protocol/: {totals['covered_branches']} of {totals['num_branches']} branches", flush=True)


def main() -> None:
    """Print the suite's coverage, each mutant's outcome, and the totals."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--mutants", type=int, default=100)
    parsed = parser.parse_args()
    known = tomllib.loads(KNOWN_MUTANTS.read_text(encoding="utf-8"))
    budget = {name: entry["edits"] for name, entry in known.items() if entry.get("sets_simulation_budget")}
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        reports = list(pool.map(measure_coverage, ([SUITE], SIMULATIONS)))
        print_coverage(reports[0])
        for line in pool.map(check_budget, budget, budget.values()):
            print(line, flush=True)
        # Neither the suite nor a simulation could detect a change to code that they do not run.
        candidates = [
            mutant
            for file in FILES
            for mutant in list_mutants(
                file,
                (PACKAGE / MODEL / file).read_text(encoding="utf-8"),
                {line for report in reports for line in report[file]["executed_lines"]},
                {tuple(branch) for report in reports for branch in report[file]["executed_branches"]},
            )
        ]
        mutants = random.Random(parsed.seed).sample(candidates, min(parsed.mutants, len(candidates)))
        totals: Counter[str] = Counter()
        for mutant, (outcome, line) in zip(mutants, pool.map(judge, mutants), strict=True):
            totals[outcome] += 1
            print(
                f"{outcome}: {mutant.file}:{mutant.line}: {mutant.old} -> {mutant.new}\n    {line}",
                flush=True,
            )
    print(f"{len(mutants)} of {len(candidates)} mutants, seed {parsed.seed}")
    for outcome in (*OUTCOMES, REFUTED):
        print(f"{totals[outcome]:4}  {outcome}")
    sys.exit(bool(totals[REFUTED]))


if __name__ == "__main__":
    main()
