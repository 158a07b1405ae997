"""Converts between a recipe's structured paths and znode paths such as ``/lock/read-c1-0000000003``."""

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.model.recipes.requests import Child, Numbered

if TYPE_CHECKING:
    from zabcheck.model.recipes.requests import Path

# ``PrepRequestProcessor`` appends the sequence number as ``%010d``; it is negative after an overflow.
SEQUENTIAL_NAME = re.compile(r"(.*)-(-?\d{10})")


def format_session(session: int) -> str:
    """Return a session id as it appears in znode names and data. It is unsigned, because dashes separate labels."""
    return f"{to_unsigned64(session):x}"


def format_path(path: Path) -> str:
    """Return the znode path for a recipe's path, joining label parts and any sequence number with dashes."""
    return f"{path.folder}/{_format_name(path)}" if isinstance(path, Child) else path


def _format_name(path: Child) -> str:
    parts = path.label if isinstance(path.label, tuple) else (path.label,)
    name = "-".join(map(str, parts))
    return f"{name}-{path.number:010d}" if isinstance(path, Numbered) else name


def parse_path(path: str, values: Mapping[str, Any]) -> Path:
    """Parse a znode path into a recipe's path. ``values`` maps label parts to model values, such as client ids."""
    folder, _, name = path.rpartition("/")
    match = SEQUENTIAL_NAME.fullmatch(name)
    parts = tuple(values.get(part, part) for part in (match[1] if match else name).split("-"))
    label = parts[0] if len(parts) == 1 else parts
    return Numbered(folder, label, int(match[2])) if match else Child(folder, label)
