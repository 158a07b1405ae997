"""Class names that stay the same when a zabcheck class moves.

A state's fingerprint includes the class names of its values, and checkpoints store fingerprints. Each row of
``class_names.json`` has these keys:

- ``classes``: qualified names of classes.
- ``stored_under``: the prefix of their stored names, which never changes. For new classes, use their module.
- ``modules``: the modules that have defined them, the current one last. Pickles name the module of their time.
"""

import json
from functools import cache
from pathlib import Path
from typing import TypedDict


class Row(TypedDict):
    """A row of ``class_names.json``."""

    modules: list[str]
    stored_under: str
    classes: list[str]


def is_shipped_module(name: str) -> bool:
    """Return whether the module is part of zabcheck."""
    return name.partition(".")[0] == "zabcheck"


@cache
def find_stable_name(module: str, qualname: str) -> str:
    """Return the name that represents a class in fingerprints and stored values.

    A user's class is named with its module. A zabcheck class that has no row is named without it, unless a class in the
    table has the same name.
    """
    if not is_shipped_module(module):
        return f"{module}.{qualname}"
    rows = [row for row in read_rows() if qualname in row["classes"]]
    default = module if rows else "zabcheck"
    prefix = next((row["stored_under"] for row in rows if module in row["modules"]), default)
    return f"{prefix}.{qualname}"


@cache
def read_rows() -> list[Row]:
    """Return the content of ``class_names.json``."""
    rows: list[Row] = json.loads(Path(__file__).with_name("class_names.json").read_bytes())
    return rows
