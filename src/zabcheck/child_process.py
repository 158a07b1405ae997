"""Starts zabcheck's Python subprocesses so that they import no code from their working directory."""

from __future__ import annotations

import os
import sys
from pathlib import Path

# Without -P, the working directory would precede the standard library on the module search path.
PYTHON_MODULE_COMMAND = (sys.executable, "-P", "-m")


def build_environment() -> dict[str, str]:
    """Return the environment of a subprocess, in which ``PYTHONPATH`` has no relative or empty entries.

    Such entries would refer to the subprocess's working directory, which can be a directory of data.
    """
    environment = {**os.environ, "PYTHONHASHSEED": "0"}
    if entries := os.environ.get("PYTHONPATH"):
        environment["PYTHONPATH"] = os.pathsep.join(
            str(Path(entry).absolute()) for entry in entries.split(os.pathsep) if entry
        )
    return environment
