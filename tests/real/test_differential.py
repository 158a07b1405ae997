"""A sample of the differential test of kazoo checking; ``python -m tests.real.differential`` runs all of it."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.real.differential.cases import CASES, LIBRARIES, PROGRAMS
from tests.real.differential.comparison import (
    NO_FAULTS,
    get_fixed_program,
    run_in_checker,
    run_on_server,
    start_server,
    write_random_program,
)
from tests.real.jars import is_installed

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

needs_server = pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed")


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with start_server(tmp_path_factory.mktemp("server")) as address:
        yield address


def test_every_program_has_an_expected_answer() -> None:
    assert {file.stem for file in PROGRAMS.glob("*.py")} == {*CASES, *LIBRARIES}


@pytest.mark.long_except("two_threads")
@needs_server
@pytest.mark.servers
@pytest.mark.parametrize(
    "name", ["pause_expiry", "never_suspended", "lost_reply", "two_threads", "crash_between_writes"]
)
def test_checker_finds_the_violation_that_the_server_shows(hosts: str, tmp_path: Path, name: str) -> None:
    program = get_fixed_program(name)
    comparison = run_on_server(program, hosts, tmp_path, rounds=20)
    run_in_checker(program, comparison)
    assert CASES[name].violated in comparison.observed
    assert bool(comparison.missed_without_faults) == any(CASES[name].bounds[fault] for fault in NO_FAULTS)
    assert (comparison.refusal, comparison.missed) == ("", set())


@pytest.mark.long_except("8")
@needs_server
@pytest.mark.servers
@pytest.mark.parametrize("seed", [1, 0, 8, 2])
def test_checker_reaches_every_outcome_on_the_server(hosts: str, tmp_path: Path, seed: int) -> None:
    program = write_random_program(seed, tmp_path)
    comparison = run_on_server(program, hosts, tmp_path, rounds=6)
    run_in_checker(program, comparison)
    assert comparison.missed_without_faults
    assert (comparison.refusal, comparison.missed) == ("", set())
