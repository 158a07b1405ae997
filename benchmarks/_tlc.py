"""Runs TLC in a child process, with one worker, and measures it."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping


def time_tlc(jar: Path, module: str, files: Mapping[str, str], *options: str) -> tuple[int, float]:
    """Return the distinct states and the CPU time of a search that must pass. ``files`` has the inputs, by name."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, ".tlaplus").mkdir()
        # Without this file in its home directory, TLC looks for a server that collects statistics.
        for name, text in {**files, ".tlaplus/esc.txt": "NO_STATISTICS\n"}.items():
            Path(folder, name).write_text(text, encoding="utf-8")
        java = ["java", "-Xmx3g", "-XX:+UseParallelGC", f"-Duser.home={folder}", "-cp", str(jar.resolve())]
        before = os.times()
        command = [*java, "tlc2.TLC", "-workers", "1", *options, module]
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        after = os.times()
    found = re.findall(r"(?m)^\d+ states generated, (\d+) distinct states found, 0 states left", done.stdout)
    if done.returncode or not found:
        sys.exit(f"TLC did not pass:\n{done.stdout}{done.stderr}")
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    return int(found[-1]), seconds
