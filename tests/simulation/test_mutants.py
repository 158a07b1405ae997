"""The simulation catches each mutant of the server."""

import pytest

from tests.simulation.mutants import MUTANTS_FILE, edit_sources, read_mutants
from tests.simulation.test_runs import simulate

MUTANTS = read_mutants()


def test_every_mutant_still_applies():
    for edits in (MUTANTS | read_mutants(MUTANTS_FILE.with_name("blind_mutants.toml"))).values():
        for path, source in edit_sources(edits).items():
            assert source != path.read_text(encoding="utf-8")
            compile(source, path, "exec")


@pytest.mark.slow
@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_is_caught(name, tmp_path):
    result = simulate(
        "--mutant", name, "--seed", 0, "--runs", 500, "--jobs", 1, "--no-shrink", "--output", tmp_path
    )
    assert (result.returncode, result.stderr) == (1, ""), result.stdout
    assert "FAILED: " in result.stdout
    assert "the simulation raised an exception" not in result.stdout
