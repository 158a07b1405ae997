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

from zabcheck.cli.exit_status import Status
from zabcheck.gate import cache
from zabcheck.reports.commands.gate import Answer

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.gate.matrix import Check
    from zabcheck.gate.resources import Part, Pool

DECIDED = (Status.HOLDS, Status.VIOLATED)
"""Exit statuses of a command that has found out what it was asked."""


NOT_RUN = Answer("undecided", "the gate was interrupted")


class Runner:
    """Runs checks, in their order, as soon as the pool has room for the next."""

    def __init__(self, folder: Path, pool: Pool, *, uses_cache: bool) -> None:
        self._folder = folder
        self._pool = pool
        self._uses_cache = uses_cache
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[str]] = set()
        self._stopped = False

    def run(self, checks: Sequence[Check], told: Callable[[int, Answer | None], None]) -> list[Answer]:
        """The answers, in the order of the checks; ``told`` hears of each by its number, first that it begins.

        After a `KeyboardInterrupt` these are the answers that there are.
        """
        answers = [NOT_RUN] * len(checks)

        def one(number: int, part: Part) -> None:
            try:
                told(number, None)
                answers[number] = self._answer(checks[number], part)
                told(number, answers[number])
            finally:
                self._pool.give_back(part)

        with ThreadPoolExecutor(self._pool.workers) as threads, _life() as self._life:
            try:
                futures = []
                for number, check in enumerate(checks):
                    part = self._pool.part(check)
                    self._pool.take(part)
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

    def _answer(self, check: Check, part: Part) -> Answer:
        key = cache.make_result_key(check, self._folder) if self._uses_cache else None
        if key and (known := cache.load_result(key, self._folder)):
            return replace(_judge(check, known), cached=True, evidence=known.get("evidence", {}))
        begun = time.monotonic()
        with tempfile.TemporaryFile() as report, tempfile.TemporaryDirectory() as made:
            evidence, inputs = Path(made, "evidence"), Path(made, "inputs.json")
            status, complaint = self._process(check, part, report.fileno(), evidence, inputs if key else None)
            seconds = time.monotonic() - begun
            if status == Status.BAD_INPUT:
                return Answer("mistaken", complaint or "it could not be asked", seconds=seconds)
            report.seek(0)
            try:
                result = json.loads(report.read())
            except ValueError:
                return NOT_RUN if self._stopped else Answer("undecided", _ended(status), seconds=seconds)
            shown = {file.name: file.read_text(encoding="utf-8") for file in sorted(evidence.glob("[!.]*"))}
            if key and status in DECIDED and key == cache.make_result_key(check, self._folder):
                with suppress(OSError, ValueError):  # the check could not list its inputs
                    cache.store_result(key, result | {"evidence": shown}, json.loads(inputs.read_bytes()))
        return replace(_judge(check, result), seconds=seconds, evidence=shown)

    def _process(
        self, check: Check, part: Part, report: int, evidence: Path, inputs: Path | None
    ) -> tuple[int, str]:
        """The exit status, and the last line that was complained of."""
        command = [sys.executable, "-P", "-m", "zabcheck.gate.process", str(self._life), str(inputs or "")]
        command += [
            *check.command,
            *(["--no-cache"] if check.command[0] == "check" and not self._uses_cache else []),
            *check.limited(part),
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
                cwd=self._folder,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                text=True,
                errors="replace",
                env={**os.environ, "PYTHONHASHSEED": "0"},
                start_new_session=True,
                pass_fds=(self._life, report),
            )
            self._running.add(process)
        try:
            _, said = process.communicate()
        finally:
            with self._lock:
                self._running.discard(process)
        return process.returncode, (said.strip().splitlines() or [""])[-1].removeprefix("zabcheck: ")


def _judge(check: Check, result: dict[str, Any]) -> Answer:
    status, said = check.expected.judge(result)
    return Answer(status, said, vacuous=result.get("vacuous", ()), bounds=result.get("bounds", {}))


@contextmanager
def _life() -> Iterator[int]:
    """A pipe that is open for as long as this process is there: the end that checks watch."""
    watched, ours = os.pipe()
    try:
        yield watched
    finally:
        os.close(watched)
        os.close(ours)


def _ended(status: int) -> str:
    return (
        f"its process was ended by signal {-status}"
        if status < 0
        else f"its process ended with status {status}"
    )
