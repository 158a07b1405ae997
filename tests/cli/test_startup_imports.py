"""Importing zabcheck, ``--version`` and ``--help`` load only a few modules."""

from __future__ import annotations

import subprocess
import sys

import pytest


def count_imports(*arguments: str) -> int:
    """Return the number of modules that a Python process imports, including after a re-exec."""
    command = [sys.executable, "-X", "importtime", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stderr.count("import time:")


@pytest.mark.parametrize(
    ("arguments", "limit"),
    [
        (["-c", "import zabcheck"], 3),
        (["-m", "zabcheck", "--version"], 35),
        (["-m", "zabcheck", "--help"], 35),
    ],
)
def test_startup_imports_few_modules(
    arguments: list[str], limit: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONPATH", "src")
    monkeypatch.delenv("PYTHONHASHSEED", raising=False)
    assert count_imports(*arguments) - count_imports("-c", "pass") <= limit
