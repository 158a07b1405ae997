"""Compares the checker with a real server on one program."""

from __future__ import annotations

import os
import threading
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryFile
from typing import TYPE_CHECKING

import zabcheck
from tests.real.differential.generator import OUTCOME_PREFIX, generate_program
from tests.real.ensemble import Ensemble
from zabcheck.testing.live.rounds import Round, RoundRunner

if TYPE_CHECKING:
    from collections.abc import Iterator

PROGRAMS = Path(__file__).parent / "programs"
# Seconds, after which a check has no verdict and a program's rounds are cancelled.
TIME_LIMIT = 120

# By program: its connection losses, its session expiries, and the property that it violates, if any.
CASES = {
    "pause_expiry": (0, 1, "MutualExclusion"),
    "write_after_expiry": (0, 1, "AsExpected"),
    "holder_expires": (0, 1, "ExclusionAcrossExpiry"),
    "never_suspended": (1, 0, "AsExpected"),
    "request_timeout": (0, 0, "AsExpected"),
    **dict.fromkeys(
        ("children_unsorted", "from_time", "nested_exclusive", "two_threads", "lease_datetime"),
        (0, 0, "MutualExclusion"),
    ),
    **dict.fromkeys(
        (
            *(
                "sleep_is_zero",
                "slow_callback",
                "tree_cache_order",
                "uuid_order",
                "cversion_zero",
                "acl_ignored",
            ),
            *(
                "global_state",
                "client_attribute",
                "callback_raises",
                "spawn_raises",
                "after_return",
                "std_queue",
            ),
        ),
        (0, 0, "NoFailure"),
    ),
    "wrapped_error": (1, 1, None),
    **dict.fromkeys(
        (
            *("mzxid_order", "uuid_prefix", "set_owner", "sleep_polling", "stop_releases", "pool"),
            *("from_uuid", "own_client", "include_data", "logger_attribute", "root_logger"),
        ),
        (0, 0, None),
    ),
}
# The clients of this program compare their clocks.
REFUSED = ("lease_datetime",)


@dataclass
class Comparison:
    """The outcomes of one program. The name of a violated property is an outcome too."""

    observed: set[str] = field(default_factory=set)
    reachable: set[str] = field(default_factory=set)
    # Why the checker gave no verdict.
    refusal: str = ""
    rounds: int = 0
    faults: int = 0

    @property
    def missed(self) -> set[str]:
        """The outcomes that show the checker to be unsound."""
        return set() if self.refusal else self.observed - self.reachable


@contextmanager
def start_server(folder: Path) -> Iterator[str]:
    """Run one Apache ZooKeeper server, and yield its address."""
    ensemble = Ensemble(folder, size=1)
    ensemble.start(1)
    try:
        yield f"127.0.0.1:{ensemble.clients[1]}"
    finally:
        ensemble.stop()


def compare_case(name: str, hosts: str, folder: Path, rounds: int) -> Comparison:
    """Compare the violated properties of a program in `CASES`."""
    losses, expiries, expected = CASES[name]
    file, faults = PROGRAMS / f"{name}.py", {"losses": losses, "expiries": expiries}
    comparison = _run_on_server(file, faults, hosts, folder, rounds)
    for violated in {expected, *comparison.observed}:
        _check(comparison, file, faults, (violated,) if violated else ())
    return comparison


def compare_random(seed: int, hosts: str, folder: Path, rounds: int) -> Comparison:
    """Compare the outcomes of the random program number ``seed``."""
    source, faults = generate_program(seed)
    file = folder / f"random_{seed}.py"
    file.write_text(source)
    comparison = _run_on_server(file, faults, hosts, folder, rounds)
    _check(comparison, file, faults, ("AsExpected", "NoFailure", "Deadlock"))
    return comparison


def _run_on_server(file: Path, faults: dict[str, int], hosts: str, folder: Path, rounds: int) -> Comparison:
    log, cancelled = folder / f"{file.stem}.log", threading.Event()
    timer = threading.Timer(TIME_LIMIT, cancelled.set)
    timer.start()
    try:
        with RoundRunner(str(file), hosts, log, cancelled) as runner:
            observed = [runner.run_round(), *(runner.run_round(**faults) for _ in range(rounds - 1))]
    finally:
        timer.cancel()
    return Comparison(
        {*_parse_outcomes(log.read_text()), *(name for each in observed for name in _list_violated(each))},
        rounds=sum(each.is_complete for each in observed),
        faults=sum(len(report.faults) for each in observed for report in each.clients.values()),
    )


def _list_violated(observed: Round) -> list[str]:
    return observed.list_violated() + ["ExclusionAcrossExpiry"] * bool(observed.list_overlaps())


def _check(comparison: Comparison, file: Path, faults: dict[str, int], properties: tuple[str, ...]) -> None:
    """Add the outcomes that ``after()`` prints during a check, and the violated properties."""
    options = zabcheck.Options(properties=properties, limits=zabcheck.Limits(seconds=TIME_LIMIT), cache=False)
    with TemporaryFile("w+") as output:
        stdout = os.dup(1)
        os.dup2(output.fileno(), 1)
        try:
            result = zabcheck.check(file, faults, options)
        except zabcheck.ContractError as error:
            comparison.refusal = str(error)
            return
        finally:
            os.dup2(stdout, 1)
            os.close(stdout)
        output.seek(0)
        comparison.reachable |= _parse_outcomes(output.read())
    if result.verdict not in ("holds", "violated"):
        comparison.refusal = str(result.verdict)
    comparison.reachable |= {name for name, each in result.properties.items() if each.verdict == "violated"}


def _parse_outcomes(output: str) -> set[str]:
    return {line for line in output.splitlines() if line.startswith(OUTCOME_PREFIX)}
