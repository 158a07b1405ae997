"""The contract of every fuzz test: a result or a clear error, within bounded CPU time and memory."""

from __future__ import annotations

import io
import os
import resource
import signal
import tempfile
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING
from unittest import mock

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from zabcheck.cli.main import main

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

# `make fuzz` sets this factor on the number of examples.
SCALE = int(os.environ.get("ZABCHECK_FUZZ_SCALE", "1"))
# A watchdog, far above the cost of any example. The inputs have a few kilobytes.
MAX_CPU_SECONDS = 10
MAX_EXTRA_BYTES = 1 << 30


def fuzz(examples: int):
    """Decorate a test whose argument ``data`` draws its input."""
    checks = [HealthCheck.too_slow, HealthCheck.function_scoped_fixture]
    configure = settings(max_examples=examples * SCALE, suppress_health_check=checks, print_blob=True)
    return lambda test: configure(given(data=st.data())(test))


class Hang(BaseException):
    """Not an `Exception`, so that no handler in the code under test can catch it."""


def _raise_hang(*_: object) -> None:
    raise Hang


@contextmanager
def bounded() -> Iterator[None]:
    """Fail if the block does not end, and make a huge allocation raise `MemoryError`."""
    limits, handler = resource.getrlimit(resource.RLIMIT_AS), signal.signal(signal.SIGVTALRM, _raise_hang)
    if limits[0] == resource.RLIM_INFINITY and (status := Path("/proc/self/statm")).exists():
        mapped = int(status.read_text().split()[0]) * resource.getpagesize()
        resource.setrlimit(resource.RLIMIT_AS, (mapped + MAX_EXTRA_BYTES, limits[1]))
    signal.setitimer(signal.ITIMER_VIRTUAL, MAX_CPU_SECONDS)
    try:
        yield
    except Hang as hang:
        raise AssertionError(f"still running after {MAX_CPU_SECONDS} CPU seconds") from hang
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)
        resource.setrlimit(resource.RLIMIT_AS, limits)


@contextmanager
def write_files(files: Mapping[str, bytes]) -> Iterator[Path]:
    """Write files to a directory inside a temporary one, which has room for reports."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name, "input")
        folder.mkdir()
        for path, content in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_bytes(content)
        yield folder


def run_command(*arguments: object) -> int:
    """Run a command and return its exit status. An internal error propagates."""
    out, err = io.StringIO(), io.StringIO()
    with (
        mock.patch.dict(os.environ, ZABCHECK_DEBUG="1"),
        redirect_stdout(out),
        redirect_stderr(err),
        bounded(),
    ):
        status = main([str(argument) for argument in arguments])
    assert "zabcheck: error: out of memory" not in err.getvalue()
    assert "zabcheck: error: " in err.getvalue() if status == 2 else out.getvalue() or err.getvalue()
    return status


def validate_files(files: Mapping[str, bytes], *options: str) -> int:
    """Validate a recording, write its reports, and return the exit status."""
    with write_files(files) as folder:
        return run_command(
            "validate", folder, *options, "--json", f"{folder}.json", "--html", f"{folder}.html"
        )
