"""Scores the random walks on the stored mutants of the protocol code: the share caught against CPU time.

python benchmarks/walk_mutants.py                               # the seed and the walks of `zabcheck check`
python benchmarks/walk_mutants.py --seed 7 --walks 9000 NAME... # only these mutants

Mutants that edit different lines run together, because most are missed by most walks. A walk that fails is taken again
with each of them alone, and without any. A mutant is caught if the walk fails only with it. Its time is the number of
that walk, times the mean CPU time of a walk of the unchanged model.

A language model wrote the 40 mutants and showed the harm of each, without seeing the code of the walks. Half were used
to tune the walks, and half were held out.

The score in docs/accuracy.md is that of the 600 walks of `zabcheck check`.

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse
import gc
import time
import tomllib
from functools import cache
from pathlib import Path
from types import CodeType, FunctionType
from typing import TYPE_CHECKING

from _walks import prepare_walks

from zabcheck.checker import ContractError
from zabcheck.checker.garbage_collection import collect_garbage_rarely
from zabcheck.model import zookeeper
from zabcheck.model.zookeeper.presets.suite import WALK_COUNT, WALK_SEED

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.checker.walks.engine import RandomSimulation

STORED = Path(__file__).parents[1] / "tests/model/zookeeper/walk_mutants.toml"
MODEL = Path(zookeeper.__file__).parent
UNCONFIRMED = "unconfirmed"
# A mutant with this many unconfirmed walks leaves its group, which it would slow down, and counts as missed.
MAX_UNCONFIRMED = 20
CALIBRATION_WALKS = 100

Edit = tuple[str, str, str]  # the file, the old text and the new text


@cache
def _compile_functions(file: str, edits: tuple[Edit, ...]) -> dict[str, CodeType]:
    source = (MODEL / file).read_text(encoding="utf-8")
    for _, old, new in edits:
        if source.count(old) != 1:
            raise LookupError(old)
        source = source.replace(old, new)
    codes = [compile(source, str(MODEL / file), "exec")]
    for code in codes:
        codes += (each for each in code.co_consts if isinstance(each, CodeType))
    # Lambdas, local functions and the functions that evaluate annotations have no unique name.
    return {c.co_qualname: c for c in codes if "<" not in c.co_qualname and c.co_name != "__annotate__"}


@cache
def _find_functions(file: str) -> list[FunctionType]:
    path = str(MODEL / file)
    return [f for f in gc.get_objects() if type(f) is FunctionType and f.__code__.co_filename == path]


class Mutants:
    """Switches mutants on and off in this process, by replacing the code of the model's functions."""

    def __init__(self, edits: dict[str, list[Edit]]) -> None:
        self.edits = edits
        self._files = {file for own in edits.values() for file, _, _ in own}

    def enable(self, names: Iterable[str]) -> bool:
        """Enable exactly these mutants. If their edits conflict, change nothing and return false."""
        edits = [tuple(edit) for name in names for edit in self.edits[name]]
        try:
            codes = {f: _compile_functions(f, tuple(e for e in edits if e[0] == f)) for f in self._files}
        except LookupError, SyntaxError:
            return False
        for file, by_name in codes.items():
            for function in _find_functions(file):
                function.__code__ = by_name.get(function.__code__.co_qualname, function.__code__)
        return True


def take_walk(walks: RandomSimulation, number: int) -> str:
    """Return the property that a walk violates, another kind of failure, or an empty string."""
    try:
        walk = walks.take_walk(number).walk
    except ContractError:
        return "an exception"
    return walk.violated or UNCONFIRMED * walk.is_unconfirmed


def score_group(mutants: Mutants, group: list[str], seed: int, count: int) -> Iterator[tuple[str, int, str]]:
    """Yield each mutant that is caught, with the walk and its failure."""

    def take_alone(number: int, *names: str) -> str:
        mutants.enable(names)
        return take_walk(prepare_walks(seed)[1], number)

    unconfirmed, walks = dict.fromkeys(group, 0), None
    for number in range(1, count + 1):
        if not unconfirmed:
            return
        if walks is None:  # the walks keep results of the code that was enabled
            mutants.enable(unconfirmed)
            _, walks = prepare_walks(seed)
        if take_walk(walks, number):
            walks = None
            if failure := take_alone(number):
                print(f"walk {number} without a mutant: {failure}", flush=True)
            for name in () if failure else list(unconfirmed):
                outcome = take_alone(number, name)
                unconfirmed[name] += outcome == UNCONFIRMED
                if outcome not in ("", UNCONFIRMED):
                    yield name, number, outcome
                if outcome not in ("", UNCONFIRMED) or unconfirmed[name] == MAX_UNCONFIRMED:
                    del unconfirmed[name]


def measure_walk_seconds(seed: int, count: int) -> float:
    """Return the mean CPU time of the first ``count`` walks."""
    (_, walks), started = prepare_walks(seed), time.process_time()
    for number in range(1, count + 1):
        walks.take_walk(number)
    return (time.process_time() - started) / count


def main() -> None:
    """Print the walk that catches each mutant, and the number caught by each order of magnitude of time."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*")
    parser.add_argument("--file", type=Path, default=STORED)
    parser.add_argument("--seed", type=int, default=WALK_SEED)
    parser.add_argument("--walks", type=int, default=WALK_COUNT)
    args = parser.parse_args()
    stored = tomllib.loads(args.file.read_text(encoding="utf-8"))
    mutants = Mutants({name: stored[name]["edits"] for name in args.names or stored})
    seconds = measure_walk_seconds(args.seed, min(args.walks, CALIBRATION_WALKS))
    waiting, caught = list(mutants.edits), {}
    while waiting:
        group: list[str] = []
        for name in waiting:
            if mutants.enable([*group, name]):
                group.append(name)
        if not group:
            raise SystemExit(f"the edits of {waiting[0]} do not apply")
        waiting = [name for name in waiting if name not in group]
        for name, number, failure in score_group(mutants, group, args.seed, args.walks):
            caught[name] = number * seconds
            print(f"{name:48} walk {number:<6} {caught[name]:6.1f} s  {failure}", flush=True)
    print("missed:", ", ".join(name for name in mutants.edits if name not in caught) or "none")
    total = args.walks * seconds
    for limit in (*(each for each in (1, 3, 10, 30, 100, 300) if each < total), total):
        print(f"{limit:4.0f} CPU s: {sum(each <= limit for each in caught.values())} of {len(mutants.edits)}")


if __name__ == "__main__":
    with collect_garbage_rarely():
        main()
