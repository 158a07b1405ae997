"""The paths of a recipe's nodes as servers have them: ``/lock/read-c1-0000000003`` for a label and a number."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from zabcheck.model.recipes.requests import Child, Numbered

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.model.recipes.requests import Path

SEQUENTIAL_NAME = re.compile(r"(.*)-(-?\d{10})")
"""A name to which a server has appended a number (``PrepRequestProcessor``: ``%010d``, which may be negative)."""


def format_path(path: Path) -> str:
    """A path as servers have it; of a node that is to be numbered, up to its number."""
    return f"{path.folder}/{_format_name(path)}" if isinstance(path, Child) else path


def _format_name(path: Child) -> str:
    parts = path.label if isinstance(path.label, tuple) else (path.label,)
    name = "-".join(map(str, parts))
    return f"{name}-{path.number:010d}" if isinstance(path, Numbered) else name


def parse_path(path: str, values: Mapping[str, Any]) -> Path:
    """The path that servers call so; ``values`` stand for parts of a label, such as the names of clients."""
    folder, _, name = path.rpartition("/")
    found = SEQUENTIAL_NAME.fullmatch(name)
    parts = tuple(values.get(part, part) for part in (found[1] if found else name).split("-"))
    label = parts[0] if len(parts) == 1 else parts
    return Numbered(folder, label, int(found[2])) if found else Child(folder, label)
