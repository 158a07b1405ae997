"""Runs ``zabcheck check``, ``refine``, ``simulate`` or ``validate`` in a child process and measures it."""

from __future__ import annotations

import json
import os
import resource
import shlex
import subprocess
import sys
import time
from typing import Any, NamedTuple

CURRENT_COMMAND = f"{shlex.quote(sys.executable)} -m zabcheck"


class TimedCheck(NamedTuple):
    """The JSON result of a check, and the time that its processes took."""

    result: dict[str, Any]
    cpu_seconds: float
    wall_seconds: float


def read_child_cpu_seconds() -> float:
    """Return the CPU time of all child processes that have ended."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def time_command(arguments: list[str]) -> float:
    """Run another program, discard its output, and return its CPU seconds."""
    cpu_before = read_child_cpu_seconds()
    subprocess.run(arguments, capture_output=True, check=True)
    return read_child_cpu_seconds() - cpu_before


def time_check(
    arguments: str, command: str = CURRENT_COMMAND, cache: str | None = None, verb: str = "check"
) -> TimedCheck:
    """Run a check, with ``cache`` as its cache directory if given. Exit unless the check finishes."""
    line = f"{command} {verb} {arguments} --quiet --json -"
    environment = os.environ | ({"XDG_CACHE_HOME": cache} if cache else {})
    started, cpu_before = time.monotonic(), read_child_cpu_seconds()
    process = subprocess.run(shlex.split(line), stdout=subprocess.PIPE, env=environment, check=False)
    cpu, wall = read_child_cpu_seconds() - cpu_before, time.monotonic() - started
    result = json.loads(process.stdout) if process.stdout and process.returncode != 2 else None
    # A vacuous property leaves the verdict open, but the search has finished.
    if result is None or (
        verb not in ("validate", "simulate") and process.returncode > 1 and not result.get("vacuous")
    ):
        sys.exit(f"{line}: exit status {process.returncode}")
    return TimedCheck(result, cpu, wall)
