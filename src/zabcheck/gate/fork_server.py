"""Forks a process for each check of a gate, from an interpreter that has imported zabcheck and runs nothing itself.

Importing takes longer than a small check. The server of `multiprocessing` would save that too, but it keeps the
environment of the first gate in a process, and imports from the working directory.

The server reads a `Request` from each line of its input, and prints the check's exit code. When the input ends, even
because the gate was killed, it kills the running check.
"""

import json
import os
import subprocess
import sys
from contextlib import suppress
from functools import partial
from importlib import import_module
from multiprocessing.connection import wait
from pathlib import Path
from typing import IO, cast

from zabcheck.child_process import PYTHON_MODULE_COMMAND, build_environment
from zabcheck.gate.process import Request, run_check
from zabcheck.own_process import claim_process
from zabcheck.worker import Worker, unblock_signals

_SEARCH_MODULES = (
    "cli.checking.check",
    "checker.native_engine.bfs",
    "checks.search",
    "reports.commands.check_suite",
    "reports.commands.check_verbose",
    "reports.html",
    "reports.tty.progress",
)
# By command, what its checks would import. Each check has them in memory, so a search gets no reader of recordings.
PRELOADED_MODULES = {
    "check": _SEARCH_MODULES,
    "simulate": (*_SEARCH_MODULES, "checker.walks.engine"),
    "validate": (
        "cli.validation.validate",
        "reports.commands.validate_suite",
        "reports.html_validation",
        "traces.ingest.opening",
        "traces.validate",
    ),
}


class ForkServer:
    """The gate's handle of a server, which runs one check at a time in ``directory``."""

    def __init__(self, directory: Path, command: str) -> None:
        self._process = subprocess.Popen(  # noqa: S603 - runs zabcheck itself
            [*PYTHON_MODULE_COMMAND, __name__, command],
            cwd=directory,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
            env=build_environment(),
            start_new_session=True,
        )
        self._input, self._output = cast(
            "tuple[IO[str], IO[str]]", (self._process.stdin, self._process.stdout)
        )

    @property
    def is_running(self) -> bool:
        return self._process.poll() is None

    def run(self, request: Request) -> int:
        """Return the exit code of a check, or that of the server if it has ended."""
        with suppress(OSError, ValueError):  # the server was stopped or killed
            self._input.write(json.dumps(request) + "\n")
            self._input.flush()
            return int(self._output.readline())
        return self._process.wait()

    def stop(self) -> None:
        """Kill the running check, and let the server exit. Another thread may be in `run`."""
        with suppress(OSError):
            self._input.close()

    def close(self) -> None:
        self.stop()
        self._process.wait()
        self._output.close()


def _work(request: Request, _: object) -> None:
    """Run a check in a session of its own, without the server's pipes."""
    os.setsid()
    with Path(os.devnull).open("r+b") as null, request.errors.open("wb") as errors:
        for descriptor, file in enumerate((null, null, errors)):
            os.dup2(file.fileno(), descriptor)
    unblock_signals()
    sys.exit(run_check(request))


def _serve(command: str) -> None:
    claim_process()
    for name in ("cli.commands", "cli.overwrite", "cli.report_cleanup", *PRELOADED_MODULES.get(command, ())):
        with suppress(ImportError):  # the native engine may not be built
            import_module(f"zabcheck.{name}")
    for line in sys.stdin:
        worker = Worker(partial(_work, Request(*json.loads(line))))
        if wait([worker.process.sentinel, sys.stdin.fileno()]) == [worker.process.sentinel]:
            worker.process.join()
        sys.stdout.write(f"{worker.stop()}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    _serve(sys.argv[1])
