"""Class names that stay the same when a zabcheck module moves.

A state's fingerprint includes the class names of its values, and checkpoints store fingerprints.
``released_classes.json`` lists the value classes of release 0.1.0 by module, and is frozen.
"""

from __future__ import annotations

import json
from difflib import get_close_matches
from functools import cache
from pathlib import Path


def is_shipped_module(name: str) -> bool:
    """Return whether the module is part of zabcheck."""
    return name.partition(".")[0] == "zabcheck"


@cache
def find_stable_name(module: str, qualname: str) -> str:
    """Return the name that represents a class in fingerprints and stored values.

    A released class keeps its released path; among classes with the same name, the most similar module path wins.
    Newer zabcheck classes are named without their module, and users' classes with it.
    """
    if is_shipped_module(module):
        released = [name for name, classes in _read_released_classes().items() if qualname in classes]
        if module not in released:
            module = get_close_matches(module, released, 1, cutoff=0)[0] if released else "zabcheck"
    return f"{module}.{qualname}"


@cache
def _read_released_classes() -> dict[str, list[str]]:
    classes: dict[str, list[str]] = json.loads(Path(__file__).with_name("released_classes.json").read_bytes())
    return classes
