"""The examples of docs/reference/python.md run unchanged, in order."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

import zabcheck
from zabcheck.cli.main import main

ROOT = Path(__file__).parents[2]
CHAPTER = (ROOT / "docs/reference/python.md").read_text(encoding="utf-8")
EXAMPLES = re.findall(r"```python\n(.*?)```", CHAPTER, re.DOTALL)


@pytest.mark.slow
def test_the_examples_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    assert main(["demo", "lost-write", "--quiet"]) == 0
    # In a new process, because an example limits the memory of the whole process, which earlier tests have filled.
    Path("examples.py").write_text("\n".join(EXAMPLES), encoding="utf-8")
    done = subprocess.run(
        [sys.executable, "-W", "error", "examples.py"], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    assert len(EXAMPLES) > 3


@pytest.mark.slow
def test_the_examples_pass_strict_type_checking(tmp_path: Path) -> None:
    path = tmp_path / "caller.py"
    path.write_text("\n".join([*EXAMPLES, "reveal_type(zabcheck.validate)"]), encoding="utf-8")
    command = [sys.executable, "-m", "mypy", "--strict", "--config-file", os.devnull, str(path)]
    environment = {**os.environ, "MYPYPATH": str(ROOT / "src")}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout
    assert "-> zabcheck.traces.results.outcome.Outcome" in done.stdout


def test_every_public_name_is_described() -> None:
    for name in zabcheck.__all__:
        assert getattr(zabcheck, name) is not None
        assert f"zabcheck.{name}" in CHAPTER
    with pytest.raises(AttributeError, match="no attribute 'nothing'"):
        zabcheck.nothing  # type: ignore[attr-defined]  # noqa: B018
