"""The lock files pin every dependency with hashes, and contain nothing machine-specific."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("name", ["test", "dev", "docs"])
def test_every_dependency_is_locked_with_hashes(name: str) -> None:
    file = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    extras = file["project"]["optional-dependencies"]
    items = (
        file["project"]["dependencies"] + extras[name] if name in extras else file["dependency-groups"][name]
    )
    wanted = {re.split(r"[=<>~\[; ]", item)[0] for item in items}
    text = (ROOT / "requirements" / f"{name}.txt").read_text(encoding="utf-8")
    assert wanted - {"zabcheck"} <= set(re.findall(r"^([a-z0-9-]+)==", text, re.MULTILINE))
    other = re.sub(
        r"^[a-z0-9-]+==[\w.]+( ; .+)? \\(\n    --hash=sha256:[0-9a-f]{64}( \\)?)+\n",
        "",
        text,
        flags=re.MULTILINE,
    )
    assert other == ""
