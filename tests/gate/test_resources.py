"""Checks share the gate's workers and memory, and resource limits never change a verdict."""

from __future__ import annotations

import json
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

from tests import waiting
from tests.cli.conftest import COUNTER, HEADER
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.errors import UsageError
from zabcheck.cli.main import main
from zabcheck.gate.expectation import Expectation
from zabcheck.gate.matrix import GateCheck
from zabcheck.gate.resources import MIN_CHECK_MEMORY, ResourceAllocation, ResourcePool, compute_default_memory

if TYPE_CHECKING:
    from pathlib import Path

GIB = 1 << 30

# A model that fails if two checks load it at the same time.
ALONE = f"""
import atexit
from pathlib import Path

busy = Path(__file__).with_name("busy")
busy.touch(exist_ok=False)
atexit.register(busy.unlink)
{COUNTER}
model.final(lambda s: s.n == s.scope.most)
"""

# A model that finishes only if two checks load it at the same time.
TOGETHER = f"""
import os
import runpy
from pathlib import Path

here = Path(__file__).parent
(here / f"{{os.getpid()}}.here").touch()
wait_until = runpy.run_path({waiting.__file__!r})["wait_until"]
wait_until(lambda: len(list(here.glob("*.here"))) >= 2, "both checks are running")
{COUNTER}
model.final(lambda s: s.n == s.scope.most)
"""


class ObservedPool(ResourcePool):
    """Records how many checks hold an allocation at once.

    An allocation is released only once the runner is blocked or has started every check. Checks that the pool would
    admit together therefore overlap, however quickly they finish.
    """

    def __init__(self, jobs: int, memory: int, checks: int, concurrency: list[int]) -> None:
        super().__init__(jobs, memory)
        self.checks = checks
        self.concurrency = concurrency
        self.running = 0
        self.is_blocked = False
        wait = self._changed.wait

        def record_wait(timeout: float | None = None) -> bool:
            self.is_blocked = True
            return wait(timeout)

        self._changed.wait = record_wait

    def acquire(self, allocation: ResourceAllocation) -> None:
        with self._changed:
            super().acquire(allocation)
            self.running += 1
            self.concurrency.append(self.running)

    def release(self, allocation: ResourceAllocation) -> None:
        waiting.wait_until(
            lambda: self.is_blocked or len(self.concurrency) == self.checks, "the runner is idle"
        )
        with self._changed:
            self.running -= 1
            self.is_blocked = False
            super().release(allocation)


def make_check(workers: int = 1, memory: int | None = None, command: str = "check") -> GateCheck:
    return GateCheck((command, "x"), Expectation("holds"), 1, workers, memory)


@pytest.fixture(autouse=True)
def _cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def run_gate(tmp_path: Path, text: str, *options: str) -> tuple[int, list[dict[str, Any]]]:
    file, report = tmp_path / "zabcheck.toml", tmp_path / "gate.json"
    file.write_text(text, encoding="utf-8")
    status = main(["gate", str(file), "--json", str(report), "--quiet", *options])
    return status, json.loads(report.read_bytes())["cells"] if report.exists() else []


def test_allocation_is_proportional_to_workers() -> None:
    pool = ResourcePool(4, 4 * GIB)
    assert pool.compute_allocation(make_check()) == ResourceAllocation(1, GIB)
    assert pool.compute_allocation(make_check(workers=2)) == ResourceAllocation(2, 2 * GIB)
    assert pool.compute_allocation(make_check(workers=9)) == ResourceAllocation(4, 4 * GIB)
    assert pool.compute_allocation(make_check(memory=3 * GIB)) == ResourceAllocation(1, 3 * GIB)


def test_allocation_becomes_limit_options() -> None:
    assert make_check().format_limit_options(ResourceAllocation(1, 7)) == (
        "--workers",
        "1",
        "--max-memory",
        "7",
    )
    assert make_check(memory=5).format_limit_options(ResourceAllocation(2, 5)) == ("--workers", "2")
    assert make_check(command="validate").format_limit_options(ResourceAllocation(1, 7)) == (
        "--max-memory",
        "7",
    )


def test_low_memory_reduces_workers(golden: Any) -> None:
    assert ResourcePool(8, 3 * MIN_CHECK_MEMORY).workers == 3
    with pytest.raises(UsageError) as error:
        ResourcePool(8, MIN_CHECK_MEMORY - 1)
    golden(error.value)


def test_default_memory_admits_a_check() -> None:
    ResourcePool(1, compute_default_memory())


def test_pool_is_never_oversubscribed() -> None:
    pool, lock, taken = ResourcePool(3, 3 * GIB), threading.Lock(), ResourceAllocation(0, 0)

    def work(allocation: ResourceAllocation) -> bool:
        nonlocal taken
        pool.acquire(allocation)
        with lock:
            taken = ResourceAllocation(taken.workers + allocation.workers, taken.memory + allocation.memory)
            within = taken.workers <= 3 and taken.memory <= 3 * GIB
        with lock:
            taken = ResourceAllocation(taken.workers - allocation.workers, taken.memory - allocation.memory)
        pool.release(allocation)
        return within

    allocations = [
        pool.compute_allocation(make_check(1 + n % 3, None if n % 4 else 2 * GIB)) for n in range(200)
    ]
    with ThreadPoolExecutor(8) as threads:
        assert all(threads.map(work, allocations))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("own", "options"),
    [
        pytest.param("workers = 2", (), marks=pytest.mark.long),
        ("workers = 64", ()),
        pytest.param('max-memory = "300M"', ("--max-memory", "400M"), marks=pytest.mark.long),
        pytest.param("", ("--max-memory", "200M"), marks=pytest.mark.long),
    ],
)
def test_checks_that_need_more_than_half_run_one_after_another(
    tmp_path: Path, own: str, options: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    concurrency: list[int] = []
    monkeypatch.setattr(
        "zabcheck.gate.command.ResourcePool", partial(ObservedPool, checks=3, concurrency=concurrency)
    )
    (tmp_path / "alone.py").write_text(HEADER + ALONE, encoding="utf-8")
    text = f'[[check]]\nmodel = "alone.py"\nmost = [3, 4, 5]\n{own}\nexpect = "holds"\n'
    status, checks = run_gate(tmp_path, text, "--jobs", "2", *options)
    assert (status, [c["status"] for c in checks]) == (0, ["passed"] * 3), checks
    assert concurrency == [1, 1, 1]


@pytest.mark.slow
def test_two_checks_run_concurrently(tmp_path: Path) -> None:
    (tmp_path / "together.py").write_text(HEADER + TOGETHER, encoding="utf-8")
    text = '[[check]]\nmodel = "together.py"\nmost = [3, 4]\nexpect = "holds"\n'
    assert run_gate(tmp_path, text, "--jobs", "2")[0] == 0


def test_rejects_check_that_needs_more_memory_than_gate(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], golden: Any
) -> None:
    text = '[[check]]\nmodel = "zab"\nexpect = "holds"\nmax-memory = "2G"\n'
    assert run_gate(tmp_path, text, "--max-memory", "1G") == (2, [])
    golden(capsys.readouterr().err)


WIDE = (
    '[[check]]\nmodel = "zab"\nservers = 3\ntransactions = 2\nepochs = 2\ntimeouts = 2\n'
    'property = "P1s"\nexpect = "holds"\n'
)


@pytest.mark.slow
def test_out_of_memory_is_undecided_and_not_cached(tmp_path: Path) -> None:
    status, checks = run_gate(tmp_path, WIDE + "restarts = 0\n", "--max-memory", "128M")
    assert (status, checks[0]["status"]) == (3, "undecided")
    assert checks[0]["reason"] == str(StopReason(StopCause.MEMORY_LIMIT, 128 << 20))
    status, checks = run_gate(tmp_path, WIDE + "restarts = 0\n")
    assert (status, checks[0]["status"]) == (0, "passed")
    assert run_gate(tmp_path, WIDE + "restarts = 0\n", "--max-memory", "128M")[0] == 0, "not cached"
