"""Commands on mutated copies of the files that zabcheck writes or users edit: checkpoints, results and gate files."""

from __future__ import annotations

import hashlib
import io
import json
import pickle
from functools import cache

import pytest

from tests.fuzz import seeds
from tests.fuzz.harness import fuzz, run_command, write_files
from tests.fuzz.mutations import mutate_bytes, mutate_lines, mutate_value
from zabcheck.checker import native_available

needs_core = pytest.mark.skipif(not native_available(), reason="only the native engine writes checkpoints")
CHECK = ("check", "two-phase-commit", "--workers", "1", "--engine", "native")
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
def read_checkpoint() -> dict:
    """Return the parts of the checkpoint of an unfinished search."""
    files = seeds.read_written_files(
        lambda folder: run_command(*CHECK, "--max-depth", 4, "--checkpoint", folder / "search")
    )
    file = io.BytesIO(files["search"])
    signature, _, header = file.readline(), file.read(32), json.loads(file.readline())
    progress = pickle.load(file)  # noqa: S301 - written just now
    return {"signature": signature, "header": header, "progress": progress, "states": file.read()}


def resume(signature, header, progress, states):
    """Write a checkpoint with a valid checksum, and return the exit status of the resumed search."""
    pickled = progress if isinstance(progress, bytes) else pickle.dumps(progress, protocol=5)
    body = json.dumps(header).encode() + b"\n" + pickled + states
    with write_files({"search": signature + hashlib.sha256(body).digest() + body}) as folder:
        return run_command(*CHECK, "--resume", folder / "search", "--json", f"{folder}.json")


@needs_core
def test_intact_checkpoint_resumes():
    assert resume(**read_checkpoint()) == 0


@needs_core
@pytest.mark.parametrize(
    "edit",
    [
        lambda parts: {"header": [1]},
        lambda parts: {"states": parts["states"][:-8]},  # an incomplete visited set
        lambda parts: {"progress": parts["progress"] | {"levels": [1, "x"]}},
        lambda parts: {"progress": parts["progress"] | {"evaluations": {"a": ""}}},
        lambda parts: {"progress": parts["progress"] | {"journal": [*parts["progress"]["journal"], ("x",)]}},
        lambda parts: {
            "progress": parts["progress"] | {"core": set_capacity(parts["progress"]["core"], 2**32)}
        },
    ],
)
def test_rejects_checkpoint_of_the_wrong_shape(edit):
    parts = read_checkpoint()
    assert resume(**parts | edit(parts)) == 2


def set_capacity(core, buckets):
    return (*core[:7], buckets, *core[8:])


@needs_core
@pytest.mark.parametrize("part", ["header", "progress", "journal", "core", "pickle", "states"])
@fuzz(3)
def test_checkpoint(part, data):
    parts = dict(read_checkpoint())
    progress, states = parts["progress"], parts["states"]
    if part == "pickle":
        parts["progress"] = data.draw(mutate_bytes(pickle.dumps(progress, protocol=5)))
    elif part == "states":
        parts[part] = data.draw(mutate_bytes(states[:500])) + states[500:]
    elif part in progress:
        parts["progress"] = progress | {part: data.draw(mutate_value(progress[part]))}
    else:
        parts[part] = data.draw(mutate_value(parts[part]))
    resume(**parts)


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
        run_command("replay", folder / "result.json")


@fuzz(8)
def test_gate_file(data):
    with write_files({"gate.toml": data.draw(mutate_lines(GATE_FILE)), "events.jsonl": b""}) as folder:
        run_command("gate", folder / "gate.toml", "--list")
