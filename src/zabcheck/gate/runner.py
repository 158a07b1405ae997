"""Asks the checks, several at a time, each in a process of its own."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.cli.exit_status import ExitStatus
from zabcheck.gate import cache
from zabcheck.reports.commands.gate import GateResult

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.gate.matrix import GateCheck
    from zabcheck.gate.resources import Allocation, ResourcePool

CONCLUSIVE_STATUSES = (ExitStatus.HOLDS, ExitStatus.VIOLATED)
"""Exit statuses of a command that has found out what it was asked."""


NOT_RUN = GateResult("undecided", "the gate was interrupted")


class GateRunner:
    """Runs checks, in their order, as soon as the pool has room for the next."""

    def __init__(self, folder: Path, pool: ResourcePool, *, uses_cache: bool) -> None:
        self._directory = folder
        self._pool = pool
        self._uses_cache = uses_cache
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[str]] = set()
        self._stopped = False

    def run(
        self, checks: Sequence[GateCheck], told: Callable[[int, GateResult | None], None]
    ) -> list[GateResult]:
        """The answers, in the order of the checks; ``told`` hears of each by its number, first that it begins.

        After a `KeyboardInterrupt` these are the answers that there are.
        """
        answers = [NOT_RUN] * len(checks)

        def one(number: int, part: Allocation) -> None:
            try:
                told(number, None)
                answers[number] = self._run_check(checks[number], part)
                told(number, answers[number])
            finally:
                self._pool.release(part)

        with ThreadPoolExecutor(self._pool.workers) as threads, _open_liveness_pipe() as self._liveness_fd:
            try:
                futures = []
                for number, check in enumerate(checks):
                    part = self._pool.compute_allocation(check)
                    self._pool.acquire(part)
                    futures.append(threads.submit(one, number, part))
                for future in futures:
                    future.result()
            except KeyboardInterrupt:
                pass
            finally:
                self._stop()
        return answers

    def _stop(self) -> None:
        """End what still runs; no other begins."""
        with self._lock:
            self._stopped = True
            for process in self._running:
                process.kill()

    def _run_check(self, check: GateCheck, part: Allocation) -> GateResult:
        key = cache.make_result_key(check, self._directory) if self._uses_cache else None
        if key and (known := cache.load_result(key, self._directory)):
            return replace(_evaluate_result(check, known), cached=True, evidence=known.get("evidence", {}))
        begun = time.monotonic()
        with tempfile.TemporaryFile() as report, tempfile.TemporaryDirectory() as made:
            evidence, inputs = Path(made, "evidence"), Path(made, "inputs.json")
            status, complaint = self._run_subprocess(
                check, part, report.fileno(), evidence, inputs if key else None
            )
            seconds = time.monotonic() - begun
            if status == ExitStatus.BAD_INPUT:
                return GateResult("mistaken", complaint or "it could not be asked", seconds=seconds)
            report.seek(0)
            try:
                result = json.loads(report.read())
            except ValueError:
                return (
                    NOT_RUN
                    if self._stopped
                    else GateResult("undecided", _describe_exit(status), seconds=seconds)
                )
            shown = {file.name: file.read_text(encoding="utf-8") for file in sorted(evidence.glob("[!.]*"))}
            if key and status in CONCLUSIVE_STATUSES and key == cache.make_result_key(check, self._directory):
                with suppress(OSError, ValueError):  # the check could not list its inputs
                    cache.store_result(key, result | {"evidence": shown}, json.loads(inputs.read_bytes()))
        return replace(_evaluate_result(check, result), seconds=seconds, evidence=shown)

    def _run_subprocess(
        self, check: GateCheck, part: Allocation, report: int, evidence: Path, inputs: Path | None
    ) -> tuple[int, str]:
        """The exit status, and the last line that was complained of."""
        command = [
            sys.executable,
            "-P",
            "-m",
            "zabcheck.gate.process",
            str(self._liveness_fd),
            str(inputs or ""),
        ]
        command += [
            *check.command,
            *(["--no-cache"] if check.command[0] == "check" and not self._uses_cache else []),
            *check.format_limit_options(part),
            "--quiet",
            "--json",
            f"/dev/fd/{report}",
            "--evidence",
            str(evidence),
        ]
        with self._lock:
            if self._stopped:
                return -1, ""
            process = subprocess.Popen(  # noqa: S603 - ourselves
                command,
                cwd=self._directory,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                text=True,
                errors="replace",
                env={**os.environ, "PYTHONHASHSEED": "0"},
                start_new_session=True,
                pass_fds=(self._liveness_fd, report),
            )
            self._running.add(process)
        try:
            _, said = process.communicate()
        finally:
            with self._lock:
                self._running.discard(process)
        return process.returncode, (said.strip().splitlines() or [""])[-1].removeprefix("zabcheck: ")


def _evaluate_result(check: GateCheck, result: dict[str, Any]) -> GateResult:
    status, said = check.expected.evaluate(result)
    return GateResult(status, said, vacuous=result.get("vacuous", ()), bounds=result.get("bounds", {}))


@contextmanager
def _open_liveness_pipe() -> Iterator[int]:
    """A pipe that is open for as long as this process is there: the end that checks watch."""
    watched, ours = os.pipe()
    try:
        yield watched
    finally:
        os.close(watched)
        os.close(ours)


def _describe_exit(status: int) -> str:
    return (
        f"its process was ended by signal {-status}"
        if status < 0
        else f"its process ended with status {status}"
    )
