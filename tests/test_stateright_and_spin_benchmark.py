"""``benchmarks/against_stateright_and_spin.py`` compares only searches that pass with equal state counts."""

import importlib
import os
import shutil
from pathlib import Path

import pytest

from tests.checker.agreement import TWO_PHASE_COUNTS

DONE = 'Done. states=1146, unique=288, depth=11, sec=0\nDiscovered "commit agreement" example Path[10]:\n'
# Takes the source of `2pc` for its build.
CARGO = "#!/bin/sh\nmkdir -p target/release/examples && install examples/2pc.rs target/release/examples/2pc\n"

needs_spin = pytest.mark.skipif(not shutil.which("spin"), reason="SPIN is not installed")


@pytest.fixture
def script(monkeypatch, tmp_path):
    (tmp_path / "cargo").write_text(CARGO)
    (tmp_path / "cargo").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.syspath_prepend(Path(__file__).parents[1] / "benchmarks")
    return importlib.import_module("against_stateright_and_spin")


def prepare_with_example(script, folder, output, status=0):
    """Return the tools for three resource managers, with a `2pc` that prints ``output``."""
    example = folder / "examples/2pc.rs"
    example.parent.mkdir(exist_ok=True)
    example.write_text(f"#!/bin/sh\n[ \"$*\" = 'check 3' ] && echo '{output}'\nexit {status}\n")
    return script.prepare_tools(script.make_commit_case(3), folder, None, folder)


def test_ratio_is_the_median_of_the_ratios_of_alternating_runs(script):
    seconds, compilations = iter([1, 8, 2, 2, 4, 12]), iter([0, 1, 0, 9, 0, 3])
    tools = dict.fromkeys(
        ("zabcheck", "SPIN"), lambda: script.Run(1000, next(seconds), 5 << 20, next(compilations))
    )
    assert script.compare("case", tools, 3).splitlines() == [
        "case: 1,000 states",
        "  zabcheck: 2.00 s, 5 MiB",
        "  SPIN: 8.00 s, 5 MiB, ratio 3.00 (1.00 to 8.00); 11.00 s after an edit",
    ]


@pytest.mark.slow
def test_state_counts_must_be_equal(script, tmp_path):
    assert "  Stateright, depth-first: " in script.compare(
        "case", prepare_with_example(script, tmp_path, DONE), 1
    )
    with pytest.raises(SystemExit, match="depth-first finds 287 states, and zabcheck 288"):
        script.compare("case", prepare_with_example(script, tmp_path, DONE.replace("288", "287")), 1)


@pytest.mark.parametrize(
    ("output", "status"),
    [
        (DONE, 1),
        (DONE.replace("Done", "Checking"), 0),
        (DONE + 'Discovered "consistent" counterexample Path[4]:', 0),
    ],
    ids=["failed", "unfinished", "violated"],
)
def test_stateright_must_pass(script, tmp_path, output, status):
    with pytest.raises(SystemExit, match="did not pass"):
        prepare_with_example(script, tmp_path, output, status)["Stateright, depth-first"]()


def test_each_run_compiles_the_edited_example(script, tmp_path):
    run = prepare_with_example(script, tmp_path, DONE)["Stateright, depth-first"]
    source = tmp_path / "examples/2pc.rs"
    source.write_text(source.read_text().replace("288", "289"))
    assert run().states == 289


def test_missing_example_is_named(script, tmp_path):
    with pytest.raises(SystemExit, match=r"paxos\.rs does not exist"):
        script.prepare_tools(script.CASES["paxos-2"], tmp_path, None, tmp_path)


@pytest.mark.slow
@needs_spin
def test_promela_has_the_published_states_and_checks_the_invariant(script, tmp_path):
    case = script.make_commit_case(3)
    assert script.prepare_tools(case, None, "spin", tmp_path)["SPIN"]().states == TWO_PHASE_COUNTS[3]
    hasty = case._replace(promela=case.promela.replace("prepared == 7", "prepared != 0"))
    with pytest.raises(SystemExit, match="assertion violated"):
        script.prepare_tools(hasty, None, "spin", tmp_path)["SPIN"]()
