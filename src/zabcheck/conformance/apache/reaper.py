"""A watchdog process that kills a replay's JVMs when zabcheck exits, even through SIGKILL."""

import subprocess
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

# Blocks until its standard input closes, which happens when the parent process exits.
REAPER_SCRIPT = """
import contextlib, os, shutil, subprocess, sys, time

def list_processes():
    if sys.platform != "linux":  # on Linux, a container may lack ps
        for line in subprocess.check_output(["ps", "-Aww", "-o", "pid=", "-o", "args="]).splitlines():
            yield line.lstrip().partition(b" ")[::2]
        return
    for process in filter(str.isdecimal, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{process}/cmdline", "rb") as file:
            yield process, file.read().replace(b"\\0", b" ")

sys.stdin.read()
home = b" " + os.fsencode(sys.argv[1]) + b"/"
for pause in (0, 1):  # scan twice, in case a JVM was just starting
    time.sleep(pause)
    for process, command in list_processes():
        if os.path.basename(command.lstrip().partition(b" ")[0]) == b"java" and home in command:
            with contextlib.suppress(OSError):
                os.kill(int(process), 9)
if sys.argv[2:]:
    shutil.rmtree(sys.argv[1], ignore_errors=True)
"""


class OrphanReaper:
    """A watchdog that, if this process dies, kills every JVM with a path below ``folder`` on its command line."""

    def __init__(self, folder: Path, *, is_temporary: bool = False) -> None:
        """If the folder ``is_temporary``, the watchdog then deletes it."""
        self._process = subprocess.Popen(  # noqa: S603 - runs a fixed script
            [sys.executable, "-I", "-S", "-c", REAPER_SCRIPT, folder.resolve(), *["delete"] * is_temporary],
            stdin=subprocess.PIPE,
            start_new_session=True,
        )

    def close(self) -> None:
        """Stop the watchdog without triggering it. Call this after all servers have exited."""
        self._process.kill()
        self._process.communicate()
