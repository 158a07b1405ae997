"""A process that ends servers when the one that started them is gone, even if that was killed and could do nothing."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

REAPER_SCRIPT = """
import os, sys, time
sys.stdin.read()
home = os.fsencode(sys.argv[1]) + b"/"
for pause in (0, 1):  # one may just have been started
    time.sleep(pause)
    for process in filter(str.isdecimal, os.listdir("/proc")):
        try:
            with open(f"/proc/{process}/cmdline", "rb") as file:
                words = file.read().split(b"\\0")
            if words[0] == b"java" and any(word.startswith(home) for word in words):
                os.kill(int(process), 9)
        except OSError:
            pass
"""
"""Waits for the end of its input, which comes when nobody has the other end of it any more."""


class OrphanReaper:
    """The end of all servers whose files are in a folder."""

    def __init__(self, folder: Path) -> None:
        self._process = subprocess.Popen(  # noqa: S603 - ourselves
            [sys.executable, "-S", "-c", REAPER_SCRIPT, folder.resolve()],
            stdin=subprocess.PIPE,
            start_new_session=True,
        )

    def close(self) -> None:
        """Be needed no longer: all have ended."""
        self._process.kill()
        self._process.communicate()
