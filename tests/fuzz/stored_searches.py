"""Checkpoints and cache entries as editable parts, and commands that run on the edited files with valid checksums."""

from __future__ import annotations

import hashlib
import io
import json
import os
import pickle
from functools import cache
from unittest import mock

from tests.fuzz import seeds
from tests.fuzz.harness import run_command, write_files

MAX_STATES = 5000  # an edited value can make the state space infinite
# Together they have projections, effects, choices, split sets, liveness, both stores and symmetry.
QUERIES = {
    "commit": ("two-phase-commit",),
    "exact": ("two-phase-commit", "--store", "exact", "--variant", "hasty"),
    "symmetry": ("two-phase-commit", "--symmetry"),
    "zab": ("zab", "--servers", 2, "--epochs", 1, "--timeouts", 0),
}


def run_check(query, folder, *options):
    """Run a query with its cache in ``folder``, and return the exit status."""
    arguments = ("--workers", 1, "--engine", "native", "--max-states", MAX_STATES, *options)
    with mock.patch.dict(os.environ, XDG_CACHE_HOME=str(folder)):
        return run_command("check", *QUERIES[query], *arguments)


@cache
def _write_search(query):
    return seeds.read_written_files(
        lambda folder: run_check(query, folder, "--max-depth", 4, "--checkpoint", folder / "search")
    )


def split_checkpoint(content):
    """Return the parts of a checkpoint. ``states`` holds the frontier, then the visited set."""
    file = io.BytesIO(content)
    signature, _, header = file.readline(), file.read(32), json.loads(file.readline())
    progress = pickle.load(file)  # noqa: S301 - written by the test
    return {"signature": signature, "header": header, "progress": progress, "states": file.read()}


def join_checkpoint(signature, header, progress, states):
    body = json.dumps(header).encode() + b"\n" + pickle.dumps(progress, protocol=5) + states
    return signature + hashlib.sha256(body).digest() + body


def read_checkpoint(query="commit"):
    """Return a new copy of the parts of an unfinished search."""
    return split_checkpoint(_write_search(query)["search"])


def _run_on_files(query, files, *options):
    """Return the exit status and the JSON result, which is ``None`` after an error."""
    with write_files(files) as folder:
        paths = [folder / option if option in files else option for option in options]
        status = run_check(query, folder, *paths, "--json", result := folder.with_suffix(".json"))
        return status, None if status == 2 else json.loads(result.read_bytes())


def resume(parts, query="commit", *options):
    return _run_on_files(query, {"search": join_checkpoint(**parts)}, "--resume", "search", *options)


def resume_from_cache(parts, query="commit"):
    """Run a query that finds ``parts`` as its automatic checkpoint."""
    store = "exact" if query == "exact" else "fingerprint"
    name = f"{read_checkpoint(query)['header']['table_key']}-{store}-False-None-{MAX_STATES}"
    return _run_on_files(query, {f"zabcheck/searches/{name}": join_checkpoint(**parts)})


def run_with_tables(entry, query="commit"):
    """Run a query that finds ``entry``, a journal and a state count, as its cached tables."""
    content, name = pickle.dumps(entry, protocol=5), read_checkpoint(query)["header"]["table_key"]
    return _run_on_files(query, {f"zabcheck/tables/{name}": hashlib.sha256(content).digest() + content})
