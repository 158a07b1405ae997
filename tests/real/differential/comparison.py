"""Compares the checker with a real server on one program."""

from __future__ import annotations

import os
import threading
from contextlib import contextmanager
from dataclasses import dataclass, field
from tempfile import TemporaryFile
from typing import TYPE_CHECKING

import zabcheck
from tests.real.differential.cases import CASES, PROGRAMS, Case
from tests.real.differential.generator import OUTCOME_PREFIX, generate_program
from tests.real.ensemble import Ensemble
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR, build_classpath
from zabcheck.testing.live.rounds import Round, RoundRunner

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

# A check that exceeds this many states has no verdict. Unlike a time limit, it does not depend on the machine.
STATE_LIMIT = 100_000
# Seconds, after which a program's rounds are cancelled.
TIME_LIMIT = 600
RANDOM_PROPERTIES = ("AsExpected", "NoFailure", "Deadlock")
NO_FAULTS = {"losses": 0, "expiries": 0, "crashes": 0}


@dataclass(frozen=True)
class Program:
    file: Path
    bounds: dict[str, int]
    # None for a random program.
    case: Case | None = None


@dataclass
class Comparison:
    """The outcomes of one program. The name of a violated property is an outcome too."""

    observed: set[str] = field(default_factory=set)
    reachable: set[str] = field(default_factory=set)
    # The observed outcomes that the checker misses with its faults switched off, which makes it unsound.
    missed_without_faults: set[str] = field(default_factory=set)
    # Why the checker gave no verdict.
    refusal: str = ""
    rounds: int = 0
    faults: int = 0

    @property
    def missed(self) -> set[str]:
        """The outcomes that show the checker to be unsound."""
        return set() if self.refusal else self.observed - self.reachable


@contextmanager
def start_server(folder: Path, jars: Path = DEBIAN_JAR_DIR) -> Iterator[str]:
    """Run one Apache ZooKeeper server, and yield its address."""
    ensemble = Ensemble(folder, size=1, jars=build_classpath(jars))
    ensemble.start(1)
    try:
        yield f"127.0.0.1:{ensemble.clients[1]}"
    finally:
        ensemble.stop()


def get_fixed_program(name: str) -> Program:
    case = CASES[name]
    return Program(PROGRAMS / f"{name}.py", case.bounds, case)


def write_random_program(seed: int, folder: Path) -> Program:
    source, bounds = generate_program(seed)
    file = folder / f"random_{seed}.py"
    file.write_text(source)
    return Program(file, bounds)


def run_on_server(program: Program, hosts: str, folder: Path, rounds: int) -> Comparison:
    """Start each client first in one round without faults, and then run rounds with faults.

    The rounds of a fixed program end once its violation shows.
    """
    bounds, goal = program.bounds, program.case and program.case.violated
    log, cancelled, comparison = folder / f"{program.file.stem}.log", threading.Event(), Comparison()
    timer = threading.Timer(TIME_LIMIT, cancelled.set)
    timer.start()
    try:
        with RoundRunner(str(program.file), hosts, log, cancelled, bounds["clients"]) as runner:
            for number in range(rounds):
                faults = NO_FAULTS if number < bounds["clients"] else bounds
                observed = runner.run_round(faults["losses"], faults["expiries"], faults["crashes"])
                comparison.observed.update(_list_violated(observed))
                comparison.rounds += observed.is_complete
                comparison.faults += sum(len(report.faults) for report in observed.clients.values())
                if goal in comparison.observed or cancelled.is_set():
                    break
    finally:
        timer.cancel()
    comparison.observed |= _parse_outcomes(log.read_text())
    return comparison


def run_in_checker(program: Program, comparison: Comparison) -> None:
    """Add the checker's outcomes to the server's, and repeat each check without faults."""
    if program.case:
        # A check stops at its first violation, so each property needs its own.
        selections = [(name,) if name else () for name in {program.case.violated, *comparison.observed}]
    else:
        selections = [RANDOM_PROPERTIES]
    for properties in selections:
        reachable, refusal = _check(program.file, program.bounds, properties)
        comparison.reachable |= reachable
        comparison.refusal = comparison.refusal or refusal
        if not refusal and program.bounds != (unsound := program.bounds | NO_FAULTS):
            without_faults, _ = _check(program.file, unsound, properties)
            comparison.missed_without_faults |= (comparison.observed & reachable) - without_faults


def _list_violated(observed: Round) -> list[str]:
    return observed.list_violated() + ["ExclusionAcrossExpiry"] * bool(observed.list_overlaps())


def _check(file: Path, bounds: dict[str, int], properties: tuple[str, ...]) -> tuple[set[str], str]:
    """Return the outcomes that ``after()`` prints and the violated properties, and why there is no verdict."""
    options = zabcheck.Options(properties=properties, limits=zabcheck.Limits(states=STATE_LIMIT), cache=False)
    with TemporaryFile("w+") as output:
        stdout = os.dup(1)
        os.dup2(output.fileno(), 1)
        try:
            result = zabcheck.check(file, bounds, options)
        except zabcheck.ContractError as error:
            return set(), str(error)
        finally:
            os.dup2(stdout, 1)
            os.close(stdout)
        output.seek(0)
        outcomes = _parse_outcomes(output.read())
    outcomes |= {name for name, each in result.properties.items() if each.verdict == "violated"}
    return outcomes, "" if result.verdict in ("holds", "violated") else str(result.verdict)


def _parse_outcomes(output: str) -> set[str]:
    return {line for line in output.splitlines() if line.startswith(OUTCOME_PREFIX)}
