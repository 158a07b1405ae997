"""Starts zabcheck's Python subprocesses so that they import no code from their working directory."""

import os
import sys
from pathlib import Path

# Without -P, the working directory would precede the standard library on the module search path.
PYTHON_MODULE_COMMAND = (sys.executable, "-P", "-m")


def build_environment() -> dict[str, str]:
    """Return the environment of a subprocess, in which ``PYTHONPATH`` has no relative or empty entries.

    Such entries would refer to the subprocess's working directory, which can be a directory of data.
    """
    entries = [
        str(Path(entry).absolute()) for entry in os.environ.get("PYTHONPATH", "").split(os.pathsep) if entry
    ]
    if (source_root := str(Path(__file__).parents[1])) not in sys.path:  # `python -m zabcheck` in a checkout
        entries.insert(0, source_root)
    search_path = {"PYTHONPATH": os.pathsep.join(entries)} if "PYTHONPATH" in os.environ or entries else {}
    return {**os.environ, "PYTHONHASHSEED": "0", **search_path}


def describe_exit(status: int) -> str:
    """Return the predicate of a sentence on a process that ended without a result."""
    return f"was killed by signal {-status}" if status < 0 else f"exited with code {status} and no result"
