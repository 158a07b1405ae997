"""Time the installation of `make check`, on fresh clones with empty package caches.

    python benchmarks/installation.py [--baseline COMMIT] [--runs 3] [--tests]

Each run ends with a tiny search, so that bytecode counts wherever it is compiled. With --tests, the script
instead times the first `make test` after the installation.

`make bench` omits this script, which needs a package index.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import tempfile
import time
from functools import partial
from pathlib import Path
from statistics import median

ROOT = Path(__file__).parents[1]
SCOPE = "--servers 2 --timeouts 1 --transactions 1 --epochs 1 --restarts 0 --ghosts 0 --engine native"


def measure(commit: str, *, tests: bool) -> float:
    """Return the wall-clock seconds of the first `make check`, or `make test`, in a clone."""
    with tempfile.TemporaryDirectory() as folder:
        clone = Path(folder, "clone")
        subprocess.run(["git", "clone", "-q", "--no-checkout", ROOT, clone], check=True)
        subprocess.run(["git", "checkout", "-q", "--detach", commit], cwd=clone, check=True)
        caches = {name: f"{folder}/{name}" for name in ("XDG_CACHE_HOME", "PIP_CACHE_DIR", "UV_CACHE_DIR")}
        run = partial(
            subprocess.run, cwd=clone, env=os.environ | caches, check=True, stdout=subprocess.DEVNULL
        )
        if tests:
            run(["make", ".venv/tests"])
        started = time.monotonic()
        run(["make", "test"] if tests else ["make", "check", f"SCOPE={SCOPE}"])
        seconds = time.monotonic() - started
    print(f"{commit}: {seconds:.1f} s", flush=True)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--baseline", metavar="COMMIT", help="alternate with this commit, and print the ratio"
    )
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--tests", action="store_true", help="time `make test` instead")
    options = parser.parse_args()
    time_commit = partial(measure, tests=options.tests)
    if not options.baseline:
        print(f"median: {median(time_commit('HEAD') for _ in range(options.runs)):.0f} s")
        return
    ratios = [time_commit("HEAD") / time_commit(options.baseline) for _ in range(options.runs)]
    print(f"HEAD takes {median(ratios):.0%} of the baseline's time ({min(ratios):.0%} to {max(ratios):.0%})")


if __name__ == "__main__":
    main()
