"""The simulation catches each mutant of the server."""

import multiprocessing
from concurrent.futures import ProcessPoolExecutor

import pytest

from tests.simulation.mutants import MUTANTS_FILE, edit_sources, find_first_failure, read_mutants

pytestmark = pytest.mark.slow

MUTANTS = read_mutants()
# Where the search starts, if it takes long from seed 0. An outdated seed only makes the test slower.
FIRST_SEEDS = {"packets-overtake-snap": 80, "trace-reports-failed-writes": 90}


def test_every_mutant_still_applies():
    for edits in (MUTANTS | read_mutants(MUTANTS_FILE.with_name("blind_mutants.toml"))).values():
        for path, source in edit_sources(edits).items():
            assert source != path.read_text(encoding="utf-8")
            compile(source, path, "exec")


@pytest.mark.long_except("log-not-synced", "snapshot-not-synced", "ack-before-write")
@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_is_caught(name):
    first = FIRST_SEEDS.get(name, 0)
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        failure = pool.submit(find_first_failure, MUTANTS[name], range(first, first + 500)).result()
    assert failure is not None
    assert "the simulation raised an exception" not in failure
