"""Scores the standard suite on random mutants of the protocol code, and measures its branch coverage.

python benchmarks/mutation.py                          # 100 mutants, with the seed of surviving_mutants.toml
python benchmarks/mutation.py --results run.jsonl      # keeps each result; the same command continues the run
python benchmarks/mutation.py --seed 7 --mutants 10    # the first 10 mutants of another seed
python benchmarks/mutation.py --scopes 16              # with only the first 16 searches of the suite

The exit code is 1 if a survivor has no reason in surviving_mutants.toml. Requires `coverage`, which the development
environment has.

A mutant is a small change, such as an altered comparison or a removed statement. The suite runs without its random
walks. The score in docs/accuracy.md is that of seed 73.

Of the mutants that the searches reject, 39 violate a property or miss a coverage goal, 7 raise an error, and 4 end
without a verdict. By the model-labelled classes of surviving_mutants.toml, 12 survivors change no run of `fixed`, 28
change runs but violate no guarantee, and the rest may do harm. That file lists 4 more that may do harm, from outside
the sample.

The searches take 334 of the 390 branches in `protocol/` and `state/storage.py`;
tests/model/zookeeper/untaken_branches.toml has the others. These figures are of 0.7.0.

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
import tomllib
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import TYPE_CHECKING, Any

import _mutant_search
from _mutant_search import OUTCOMES, SURVIVED
from _mutants import Mutant, list_mutants
from _suite_coverage import (
    FILES,
    MODEL,
    PACKAGE,
    Measurement,
    collect_branches,
    list_branches,
    make_environment,
    measure_suite,
)

from zabcheck.model.zookeeper.presets.suite import SCOPES

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

SURVIVORS = Path(__file__).with_name("surviving_mutants.toml")
_KEY = ("file", "function", "old", "new")

# A search is cut off at this multiple of the unchanged scope's states, plus a margin for small scopes.
STATES_FACTOR, STATES_MARGIN = 3, 100_000
# The limit on wall-clock time only ends a handler that loops. It is wide, so that a busy machine does not reach it.
SECONDS_FACTOR, SECONDS_MARGIN = 5, 20


def draw_mutants(package: Path, scopes: Sequence[Measurement], seed: int) -> list[Mutant]:
    """Return all changes to code that a search executes, in the seed's order."""
    mutants = [
        mutant
        for file in FILES
        for mutant in list_mutants(
            file,
            (package / MODEL / file).read_text(encoding="utf-8"),
            {line for scope in scopes for line in scope["searched"][file]["executed_lines"]},
            collect_branches(scopes, file, "executed"),
        )
    ]
    random.Random(seed).shuffle(mutants)
    return mutants


def plan_search(
    mutant: Mutant, scopes: Sequence[Measurement]
) -> tuple[list[tuple[int, int, float]], list[str]]:
    """Return the arguments of `_mutant_search.search`. A scope that never reaches the change keeps its result."""
    limits, goals = [], []
    for number, scope in enumerate(scopes):
        if mutant.statement_line in scope["executed"][mutant.file]["executed_lines"]:
            states = STATES_FACTOR * scope["states"] + STATES_MARGIN
            limits.append((number, states, SECONDS_FACTOR * scope["seconds"] + SECONDS_MARGIN))
        else:
            goals += scope["goals"]
    return limits, goals


def judge(package: Path, mutant: Mutant, scopes: Sequence[Measurement]) -> dict[str, Any]:
    """Search a copy of the package that has the mutant's change, and return the result."""
    started = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        copy = shutil.copytree(package, Path(folder, package.name))
        (copy / MODEL / mutant.file).write_text(mutant.source, encoding="utf-8")
        output = subprocess.check_output(
            [sys.executable, _mutant_search.__file__],
            input=json.dumps(plan_search(mutant, scopes)),
            env=make_environment(copy),
            text=True,
        )
    outcome, detail = json.loads(output)
    change = {key: getattr(mutant, key) for key in (*_KEY, "line")}
    return change | {"outcome": outcome, "detail": detail, "seconds": round(time.monotonic() - started, 1)}


def append_record(path: Path, record: Mapping[str, Any]) -> None:
    """Add one line of JSON to a file of results."""
    with path.open("a", encoding="utf-8") as file:
        file.write(json.dumps(record) + "\n")


def load_results(
    path: Path, package: Path, seed: int, scope_count: int
) -> tuple[list[Measurement], dict[int, Any]]:
    """Return the measured scopes, and the results so far by mutant number. A new file starts with the measurement."""
    sources = b"".join(file.read_bytes() for file in sorted((package / MODEL).rglob("*.py")))
    run = {"seed": seed, "scopes": scope_count, "model": hashlib.sha256(sources).hexdigest()}
    if not (path.exists() and path.stat().st_size):
        path.touch()  # fails before the measurement if the path is wrong
        append_record(path, {"run": run, "scopes": measure_suite(package, scope_count)})
    first, *results = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    if first.get("run") != run:
        sys.exit(
            f"{path} has results for another seed, number of scopes or version of the model; name a new file"
        )
    return first["scopes"], {result["number"]: result for result in results}


def format_unlisted(
    results: Iterable[Mapping[str, Any]], listed: Iterable[Mapping[str, str]]
) -> Iterator[str]:
    """Yield a TOML entry for each survivor that has no listed reason. A function can have equal changes."""
    reasons = Counter(
        tuple(entry[key] for key in _KEY) for entry in listed if entry["class"] and entry["reason"]
    )
    for result in results:
        if result["outcome"] == SURVIVED:
            change = tuple(result[key] for key in _KEY)
            reasons[change] -= 1
            if reasons[change] < 0:
                fields = "".join(f"{key} = {json.dumps(result[key], ensure_ascii=False)}\n" for key in _KEY)
                yield f'[[survivor]]\n{fields}class = ""\nreason = ""\n'


def score(
    package: Path, path: Path, seed: int, scope_count: int, count: int, workers: int
) -> list[dict[str, Any]]:
    """Return the results of the seed's first ``count`` mutants, judging those that ``path`` does not have yet."""
    try:
        scopes, results = load_results(path, package, seed, scope_count)
    except (OSError, ValueError) as error:
        sys.exit(f"cannot use {path} for results: {error}")
    branches = dict(list_branches(scopes, package))
    print(f"protocol/ and state/storage.py: {sum(branches.values())} of {len(branches)} branches")
    candidates = draw_mutants(package, scopes, seed)
    numbers = range(min(count, len(candidates)))
    print(f"{len(numbers)} of {len(candidates)} mutants, seed {seed}", flush=True)
    pool = ThreadPoolExecutor(workers)
    try:
        jobs = {pool.submit(judge, package, candidates[n], scopes): n for n in numbers if n not in results}
        for job in as_completed(jobs):
            result = results[jobs[job]] = {"number": jobs[job], **job.result()}
            append_record(path, result)
            print(
                "{outcome}: {file}:{line}: {old} -> {new}\n    {seconds} s  {detail}".format(**result),
                flush=True,
            )
    finally:
        pool.shutdown(cancel_futures=True)
    return [results[number] for number in numbers]


def main() -> None:
    """Print the suite's coverage, each mutant's outcome, the totals and the unlisted survivors."""
    listed = tomllib.loads(SURVIVORS.read_text(encoding="utf-8"))
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seed", type=int, default=listed["seed"])
    parser.add_argument("--mutants", type=int, default=100)
    parser.add_argument(
        "--scopes", type=int, default=len(SCOPES), choices=range(1, len(SCOPES) + 1), metavar="COUNT"
    )
    parser.add_argument("--workers", type=int, default=os.cpu_count())
    parser.add_argument("--results", type=Path)
    parsed = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        package = shutil.copytree(PACKAGE, Path(folder, PACKAGE.name))  # later edits do not affect the run
        path = parsed.results or Path(folder, "results.jsonl")
        results = score(package, path, parsed.seed, parsed.scopes, parsed.mutants, parsed.workers)
    totals = Counter(result["outcome"] for result in results)
    for outcome in OUTCOMES:
        print(f"{totals[outcome]:4}  {outcome}")
    if unlisted := list(format_unlisted(results, listed.get("survivor", ()))):
        print(
            f"\nAdd these survivors to {SURVIVORS.name}, each with a class and a reason:",
            *unlisted,
            sep="\n\n",
        )
        sys.exit(1)


if __name__ == "__main__":
    main()
