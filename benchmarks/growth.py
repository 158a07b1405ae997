"""Checks that validation scales linearly: ten times the input may take at most twelve times the CPU time and memory.

    .venv/bin/python benchmarks/growth.py                     # every kind of input
    .venv/bin/python benchmarks/growth.py elections --scale 10

Each run is `zabcheck validate --html --json` in a new process. A tiny input is validated first, so that imports count
toward neither measurement. Memory is the growth of the peak resident set over that of the tiny input.
"""

from __future__ import annotations

import argparse
import io
import multiprocessing
import re
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.traces.scaled_inputs import INPUT_KINDS, write_input
from zabcheck.cli.main import main as run_command

FACTOR, MAX_GROWTH = 10, 12
WARM_UP_SIZE = 5
# A smaller input partly fits in memory that the process has already mapped.
MIN_MEBIBYTES = 8
# Other processes inflate CPU time, so a failed comparison is repeated and the lowest costs count.
ATTEMPTS = 3


class Cost(NamedTuple):
    """CPU time and peak memory."""

    seconds: float
    mebibytes: float


def read_peak_memory() -> float:
    """Return the peak resident set in MiB. Unlike ``ru_maxrss``, it does not include the parent's."""
    match = re.search(r"VmHWM:\s*(\d+)", Path("/proc/self/status").read_text())
    return int(match[1]) / 1024 if match else 0


def measure(warm_up: list[str], command: list[str], expected_status: int) -> Cost:
    with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()) as errors:
        run_command(warm_up)
        seconds, memory = time.process_time(), read_peak_memory()
        status = run_command(command)
    if status != expected_status:
        raise RuntimeError(f"{command[1]}: exit status {status}, not {expected_status}\n{errors.getvalue()}")
    return Cost(time.process_time() - seconds, read_peak_memory() - memory)


def measure_in_new_process(warm_up: list[str], command: list[str], expected_status: int) -> Cost:
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
        return pool.submit(measure, warm_up, command, expected_status).result()


def compare_sizes(name: str, scale: float) -> bool:
    """Print one kind's costs at both sizes, and return whether their growth is within the limit."""
    kind, runs = INPUT_KINDS[name], []
    size = round(kind.size * scale)
    with tempfile.TemporaryDirectory() as folder:
        # In another process, so that the measured ones do not inherit free memory.
        with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
            warm_up, *commands = (
                pool.submit(write_input, kind, Path(folder, f"{name}-{count}"), count).result()
                for count in (WARM_UP_SIZE, size, FACTOR * size)
            )
        for _ in range(ATTEMPTS):
            runs.append([measure_in_new_process(warm_up, command, kind.status) for command in commands])
            small, large = (Cost(*map(min, zip(*costs, strict=True))) for costs in zip(*runs, strict=True))
            growth = large.seconds / small.seconds, large.mebibytes / max(small.mebibytes, MIN_MEBIBYTES)
            if is_linear := max(growth) <= MAX_GROWTH:
                break
    print(
        f"{name:18} {size:7,} {small.seconds:6.2f} s {large.seconds:6.2f} s {growth[0]:5.1f}×"
        f" {small.mebibytes:5.0f} MiB {large.mebibytes:5.0f} MiB {growth[1]:5.1f}×{'' if is_linear else '  FAILED'}",
        flush=True,
    )
    return is_linear


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("kinds", nargs="*", metavar="KIND", help=f"any of {', '.join(INPUT_KINDS)}")
    parser.add_argument("--scale", type=float, default=1, help="multiplies all sizes")
    arguments = parser.parse_args()
    if unknown := set(arguments.kinds) - INPUT_KINDS.keys():
        parser.error(f"unknown kinds: {', '.join(sorted(unknown))}")
    print(f"{'input':18} {'size':>7} {'CPU time at 1× and 10×':>24} {'memory at 1× and 10×':>26}")
    failed = [name for name in arguments.kinds or INPUT_KINDS if not compare_sizes(name, arguments.scale)]
    if failed:
        raise SystemExit(f"grows more than {MAX_GROWTH} times: {', '.join(failed)}")


if __name__ == "__main__":
    main()
