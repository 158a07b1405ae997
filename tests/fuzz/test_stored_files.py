"""Commands on mutated copies of the files that zabcheck writes or users edit: results and gate files."""

from __future__ import annotations

import json
from functools import cache

import pytest

from tests.fuzz import seeds
from tests.fuzz.harness import fuzz, run_command, write_files
from tests.fuzz.mutations import mutate_lines, mutate_value

pytestmark = pytest.mark.slow

GATE_FILE = b"""\
[[check]]
model = "zab"
servers = [2, 3]
variant = "redundant-proposal-illegal"
max-seconds = 10
expect = "holds"

[[validate]]
recordings = "*.jsonl"
expect = "violates Leadership2"
"""


@cache
def read_result() -> dict:
    """Return a counterexample of a model that `replay` runs without servers."""
    files = seeds.read_written_files(
        lambda folder: run_command(
            "check", "two-phase-commit", "--variant", "hasty", "--json", folder / "result"
        )
    )
    return json.loads(files["result"])


@fuzz(5)
def test_result(data):
    with write_files({"result.json": json.dumps(data.draw(mutate_value(read_result()))).encode()}) as folder:
        # The file gives the bounds of the model, so a valid one can ask for any amount of work.
        run_command("replay", folder / "result.json", "--max-seconds", 1)


@fuzz(8)
def test_gate_file(data):
    with write_files({"gate.toml": data.draw(mutate_lines(GATE_FILE)), "events.jsonl": b""}) as folder:
        run_command("gate", folder / "gate.toml", "--list")
