"""Times gates of many small checks, in which starting a process costs most, in alternating runs without the cache.

    python benchmarks/gate.py [--checks 200] [--recordings 20] old/.venv/bin/zabcheck zabcheck

One gate checks a counter with different limits. The other validates copies of the bundled recording `discarded-write`.
"""

from __future__ import annotations

import argparse
import shlex
import shutil
import tempfile
from pathlib import Path
from statistics import median

from _timing import CURRENT_COMMAND, time_command

from zabcheck.traces.ingest.bundled import ARCHIVES

COUNTER = """
from dataclasses import dataclass
from zabcheck.checker import Model, option, require

@dataclass(frozen=True)
class Scope:
    limit: int = option(1, "how far to count")

@dataclass
class State:
    scope: Scope
    value: int = 0

model = Model("counter", "counts up to a limit", Scope)
model.initial(lambda scope: State(scope))
model.final(lambda s: s.value == s.scope.limit)

@model.transition()
def count(s):
    require(s.value < s.scope.limit)
    s.value += 1

@model.invariant()
def within_limit(s):
    return s.value <= s.scope.limit
"""


def write_gates(folder: Path, checks: int, recordings: int) -> list[Path]:
    (folder / "counter.py").write_text(COUNTER)
    models, validations = folder / f"{checks} checks.toml", folder / f"{recordings} recordings.toml"
    models.write_text(
        f'[[check]]\nmodel = "counter.py"\nlimit = {[*range(1, checks + 1)]}\nexpect = "holds"\n'
    )
    for number in range(recordings):
        shutil.unpack_archive(str(ARCHIVES / "discarded-write.zip"), folder / f"recordings/{number}")
    validations.write_text('[[validate]]\nrecordings = "recordings/*"\nexpect = "holds"\n')
    return [models, validations]


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("commands", nargs="*", default=[CURRENT_COMMAND], help="the first is the baseline")
    parser.add_argument("--checks", type=int, default=200)
    parser.add_argument("--recordings", type=int, default=20)
    parser.add_argument("--turns", type=int, default=3)
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        for gate in write_gates(Path(folder), given.checks, given.recordings):
            turns = [
                [
                    time_command([*shlex.split(each), "gate", str(gate), "--no-cache"])
                    for each in given.commands
                ]
                for _ in range(given.turns)
            ]
            seconds = list(map(median, zip(*turns, strict=True)))
            for command, each in zip(given.commands, seconds, strict=True):
                print(
                    f"{gate.stem:15} {each:6.1f} CPU s  ratio {each / seconds[0]:4.2f}  {command}", flush=True
                )


if __name__ == "__main__":
    main()
