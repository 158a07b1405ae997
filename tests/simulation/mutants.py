"""Edits the server's source while it is imported. No file changes."""

import sys
from importlib.machinery import SourceFileLoader
from pathlib import Path

import msgspec

import zabcheck
from zabcheck.model.zookeeper.catalog.versions import FIXED

MUTANTS_FILE = Path(__file__).with_name("mutants.toml")
SOURCE = Path(zabcheck.__file__).with_name("implementation")


def read_mutants(path=MUTANTS_FILE):
    """Return the (file, old text, new text) edits of each mutant."""
    return msgspec.toml.decode(path.read_bytes(), type=dict[str, list[tuple[str, str, str]]])


def edit_sources(edits):
    """Return the edited text of each file; raise `ValueError` if an edit does not match exactly once."""
    sources = {}
    for file, old, new in edits:
        path = (SOURCE / file).resolve()
        source = sources.get(path) or path.read_text(encoding="utf-8")
        if source.count(old) != 1:
            raise ValueError(f"{file} has {old!r} {source.count(old)} times instead of once")
        sources[path] = source.replace(old, new)
    return sources


def apply_mutant(edits):
    assert not any(name.startswith("zabcheck.implementation") for name in sys.modules), "imported too early"
    sources, get_code = edit_sources(edits), SourceFileLoader.get_code

    def get_edited_code(loader, name):
        if source := sources.get(Path(loader.path).resolve()):
            return compile(source, loader.path, "exec", dont_inherit=True)
        return get_code(loader, name)

    SourceFileLoader.get_code = get_edited_code


def find_first_failure(edits, seeds):
    """Apply a mutant to this process, and return the first failure of a run, or ``None``."""
    apply_mutant(edits)
    from tests.simulation.campaign import try_seed  # noqa: PLC0415 - it imports the server

    return next((failure for seed in seeds for failure in try_seed(seed, FIXED).failures), None)
