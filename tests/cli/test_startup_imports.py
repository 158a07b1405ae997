"""Modules that a process loads before it has anything to do."""

from __future__ import annotations

import subprocess
import sys

import pytest


def imports(*arguments: str) -> int:
    """The number of modules that a Python process imports, counted again if it starts itself again."""
    command = [sys.executable, "-X", "importtime", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stderr.count("import time:")


@pytest.mark.parametrize(
    ("arguments", "most"),
    [
        (["-c", "import zabcheck"], 3),
        (["-m", "zabcheck", "--version"], 35),
        (["-m", "zabcheck", "--help"], 35),
    ],
)
def test_start(arguments: list[str], most: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", "src")
    monkeypatch.delenv("PYTHONHASHSEED", raising=False)
    assert imports(*arguments) - imports("-c", "pass") <= most
