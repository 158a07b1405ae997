"""Orders the searches of the standard suite by the bugs and mutants that each rejects per CPU second.

python benchmarks/suite_order.py [--results FILE]     # takes hours; the same command continues the run
python benchmarks/suite_order.py --scopes 3 FAULT...  # only the first three searches, and these faults

The first search stays first, and those of generated disks and of refinement stay last. Each next one is that which
rejects the most of the remaining faults, divided by its CPU time on the unchanged model. A fault that loses a write, or
brings back a discarded one, counts `HARM_WEIGHT` times. The searches that reject no further fault follow, the cheapest
first. The script ends with the faults that none rejects.

To save time, a fault is tried only in the searches that turn on the same `FEATURES` as the bounds known to expose it.

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import time
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from walk_mutants import STORED, Mutants

from zabcheck.checker import Limits, Options
from zabcheck.checker.errors import CheckerError
from zabcheck.checks import search
from zabcheck.checks.suite import prepare_suite
from zabcheck.model import DISKS
from zabcheck.model.zookeeper.catalog.bugs import BUGS, MUTANTS, Bug, Harm
from zabcheck.model.zookeeper.presets.suite import SCOPES

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from walk_mutants import Edit

HARM_WEIGHT = 4
# The options that are off by default.
FEATURES = ("reconfigurations", "observers", "counter", "write_failures", "late_acks", "snapshots", "resets")
# A fault can make a search much larger. One that needs more states than this counts as missed there.
SPARE_STATES = 100_000


@dataclass(frozen=True)
class Fault:
    """A variant of the catalog or, with ``edits``, a stored mutant."""

    name: str
    weight: int
    bounds: Mapping[str, Any]
    edits: tuple[Edit, ...] = ()

    def may_show_in(self, number: int) -> bool:
        """Return whether search ``number`` has the features of the fault's own bounds."""
        own, other = (
            {name for name in FEATURES if each.get(name)} for each in (self.bounds, SCOPES[number].bounds)
        )
        return own <= other and ("reconfigurations" in own) == ("reconfigurations" in other)


def list_faults() -> Iterator[Fault]:
    """Yield the catalog's bugs and harmful mutants, and the stored mutants."""
    for defect in (*BUGS, *MUTANTS):
        is_loss = isinstance(defect, Bug) and defect.harm in (Harm.WRITE_LOST, Harm.FAILED_WRITE_RETURNS)
        if defect.caught_by:
            yield Fault(defect.name, HARM_WEIGHT if is_loss else 1, defect.needs)
    bounds = {scope.name: scope.bounds for scope in SCOPES}
    for kind, folder in (("source", "protocol/"), ("scope", ""), ("blind", "")):
        stored = tomllib.loads(STORED.with_name(f"{kind}_mutants.toml").read_text(encoding="utf-8"))
        for name, mutant in stored.items():
            edits = tuple((folder + file, old, new) for file, old, new in mutant["edits"])
            weight = HARM_WEIGHT if "harm" in mutant else 1
            yield Fault(name, weight, bounds.get(mutant.get("scope"), {}), edits)


def run_search(number: int, fault: Fault | None, states: int | None) -> tuple[bool, int, float]:
    """Return whether a search rejects ``fault``, its states and its CPU time. This changes the process's model."""
    if fault and fault.edits:
        Mutants({fault.name: list(fault.edits)}).enable([fault.name])
    vars(search)["add_root_causes"] = lambda _query, result: result  # they take longer than a small search
    options = Options(limits=Limits(states=states), workers=1, cache=False)
    query = prepare_suite({}, options, fault.name if fault and not fault.edits else ())[number]
    started = time.process_time()
    try:
        result = search.run_and_explain(query)
    except CheckerError:
        return False, 0, 0.0
    return result.verdict == "violated", result.distinct_states, time.process_time() - started


class Measurements:
    """Runs each search with each fault at most once, in a process of its own."""

    def __init__(self, file: Path) -> None:
        self._file = file
        rows = map(json.loads, file.read_text(encoding="utf-8").splitlines()) if file.exists() else ()
        self.known: dict[tuple[str, str], Any] = {(scope, fault): row for scope, fault, row in rows}

    def get(self, number: int, fault: Fault | None = None) -> tuple[bool, int, float]:
        """Return the result of `run_search`."""
        key = SCOPES[number].name, fault.name if fault else ""
        if key not in self.known:
            states = self.get(number)[1] * 3 // 2 + SPARE_STATES if fault else None
            with multiprocessing.get_context("fork").Pool(1) as pool:
                self.known[key] = pool.apply(run_search, (number, fault, states))
            with self._file.open("a", encoding="utf-8") as file:
                print(json.dumps([*key, self.known[key]]), file=file)
        is_rejected, states, seconds = self.known[key]
        return is_rejected, states, seconds

    def list_possible(self, number: int, faults: list[Fault]) -> list[Fault]:
        """Return the faults that a search rejects, and those that it has yet to try."""
        name = SCOPES[number].name
        return [f for f in faults if f.may_show_in(number) and self.known.get((name, f.name), [True])[0]]


def choose_next(measurements: Measurements, numbers: list[int], faults: list[Fault]) -> int:
    """Return the search with the best rate. A fault is tried only while its search could still be the best."""

    def rate(number: int) -> tuple[float, float]:
        seconds = measurements.get(number)[2]
        return sum(fault.weight for fault in measurements.list_possible(number, faults)) / seconds, -seconds

    while True:
        best = max(numbers, key=rate)
        if all(measurements.get(best, fault)[0] for fault in measurements.list_possible(best, faults)):
            return best


def main() -> None:
    """Print the searches in order, with the CPU time so far and the faults that each is the first to reject."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--results", type=Path, default=Path(".suite_order.jsonl"), metavar="FILE")
    parser.add_argument("--scopes", type=int, default=len(SCOPES), metavar="COUNT")
    known = {fault.name: fault for fault in list_faults()}
    parser.add_argument("faults", nargs="*", choices=known, metavar="FAULT")
    args = parser.parse_args()
    measurements, faults = Measurements(args.results), [known[name] for name in args.faults or known]
    numbers = [
        number
        for number, scope in enumerate(SCOPES[: args.scopes])
        if not scope.refines and scope.base.name != DISKS
    ]
    total = 0.0
    while numbers:
        number = choose_next(measurements, numbers, faults) if total else numbers[0]
        rejected = [f for f in measurements.list_possible(number, faults) if measurements.get(number, f)[0]]
        numbers.remove(number)
        faults = [fault for fault in faults if fault not in rejected]
        total += measurements.get(number)[2]
        print(f"{total:6.1f} s  {SCOPES[number].name}: {' '.join(f.name for f in rejected)}", flush=True)
    print("Not rejected:", *(fault.name for fault in faults))


if __name__ == "__main__":
    main()
