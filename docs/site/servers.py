"""Update the transition counts in docs/guides/replay.md from the output of ``zabcheck conform --json``."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path
from typing import Any

PAGE = Path(__file__).parents[1] / "apache.md"
TABLE = re.compile(r"^\| transition .*?\n(?=\n|\Z)", re.MULTILINE | re.DOTALL)


def table(found: list[dict[str, Any]]) -> str:
    """The transitions, the rarest first, with a column for each result."""
    heads = [f"{one['by'].rpartition(' ')[2]}, {one['runs']:,} runs" for one in found]
    names = sorted({name for one in found for name in one["taken"]}, key=lambda name: _times(found, name))
    rows = [[f"`{name}`", *(f"{one['taken'].get(name, 0):,}" for one in found)] for name in names]
    lines = [["transition", *heads], ["---", *("---:" for _ in found)], *rows]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def _times(found: list[dict[str, Any]], name: str) -> tuple[int, str]:
    return sum(one["taken"].get(name, 0) for one in found), name


if __name__ == "__main__":
    results = [json.loads(Path(name).read_text(encoding="utf-8")) for name in sys.argv[1:]]
    PAGE.write_text(TABLE.sub(table(results), PAGE.read_text(encoding="utf-8")), encoding="utf-8")
