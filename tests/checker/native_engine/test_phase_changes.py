"""A limit or an interrupt at any poll gives an inconclusive result or the right one, and a usable checkpoint.

Each test repeats a search and injects the stop at another poll: at ``every`` poll, or only at the ``first`` poll of
each site. A site is a call stack and the reason for the latest restart. No clock is involved.
"""

# ruff: noqa: SLF001 - the watchdog has no public way to be triggered at an exact point
from __future__ import annotations

import math
import sys
from dataclasses import replace
from itertools import count, takewhile
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import facts, needs_core
from tests.checker.native_engine.growing_model import Scope, force_layout_changes, ledger
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.diagnostics import NoteKind, StopCause, StopReason
from zabcheck.checker.exploration import watchdog
from zabcheck.checker.exploration.problem import Problem

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.checker import CheckResult
    from zabcheck.checker.result import Progress

pytestmark = [pytest.mark.slow, needs_core]

ENGINE = "zabcheck.checker.native_engine"
LIMITS = Limits(seconds=10**6, memory=1 << 45)
# "memory" exhausts the core's budget; "preemption" is the watchdog's response to Python's own allocations.
STOPS = {
    "time": {StopCause.TIME_LIMIT},
    "interrupt": {StopCause.INTERRUPTED},
    "memory": {StopCause.MEMORY_LIMIT, StopCause.GRAPH_TOO_LARGE},
    "preemption": {StopCause.MEMORY_LIMIT},
}


class Injector:
    """Runs searches of `ledger`, and makes a stop take effect at a chosen poll."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.stop, self.remaining, self.is_memory_full = "", math.inf, False
        self.reports: list[Progress] = []
        self.interrupted_sites: set[tuple[tuple[str, ...], str | None]] = set()
        self.skips_interrupted_sites = False
        force_layout_changes(monkeypatch)
        monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
        monkeypatch.setattr(watchdog._Watchdog, "start", lambda _: None)
        monkeypatch.setattr("zabcheck.checker.run.has_user_code", lambda _: False)  # the cross-check is timed
        monkeypatch.setattr(f"{ENGINE}.table_builder.ALWAYS_RECHECK_COUNT", 3)
        monkeypatch.setattr(f"{ENGINE}.bfs.gc.collect", lambda: 0)
        for module in (f"{ENGINE}.bfs", "zabcheck.checker.exploration.bfs"):
            monkeypatch.setattr(f"{module}.read_current_memory", lambda: 0)  # the costliest part of a poll
        monkeypatch.setattr(
            f"{ENGINE}.memory_budget.MemoryBudget.bytes_for_core",
            lambda *_: 0 if self.is_memory_full else 1 << 40,
        )
        monkeypatch.setattr(f"{ENGINE}.memory_budget.MIN_CORE_BYTES", 0)
        for name in ("poll", "announce_restart"):
            monkeypatch.setattr(Problem, name, self._wrap(getattr(Problem, name)))

    @property
    def interrupted_functions(self) -> set[str]:
        return {name for stack, _ in self.interrupted_sites for name in stack}

    def _wrap(self, method: Any) -> Any:
        def inject_then_call(problem: Problem, *arguments: Any) -> None:
            if 0 <= self.remaining < math.inf:
                stack = tuple(frame.f_code.co_name for frame, _ in watchdog._iter_frames(sys._getframe()))
                site = (stack, problem.restart_reason)
                if not (self.skips_interrupted_sites and site in self.interrupted_sites):
                    self.remaining -= 1
                if self.remaining == -1:
                    self.interrupted_sites.add(site)
                    self._inject()
            method(problem, *arguments)

        return inject_then_call

    def _inject(self) -> None:
        current = watchdog._current.watchdog
        if self.stop == "time":
            current.deadline = -math.inf
        elif self.stop == "interrupt":
            watchdog.request_stop()
        elif self.stop == "memory":
            self.is_memory_full = True
        else:
            current.region.reason = StopReason(StopCause.MEMORY_LIMIT, LIMITS.memory)
            raise watchdog._Preempted

    def run(
        self, stop: str = "", poll: float = math.inf, engine: str | None = "native", **options: Any
    ) -> CheckResult:
        self.stop, self.remaining, self.is_memory_full, self.reports = stop, poll, False, []
        defaults = Options(limits=LIMITS, witness="audited", cache=False, on_progress=self.reports.append)
        return check(ledger, Scope(), replace(defaults, **options), engine=engine)

    def stop_at_polls(
        self, stop: str, polls: str, whole: CheckResult, **options: Any
    ) -> Iterator[CheckResult]:
        """Yield the result of each stopped search, after comparing it with the uninterrupted result ``whole``."""
        self.skips_interrupted_sites = polls == "first"
        for poll in count():
            result = self.run(stop, 0 if self.skips_interrupted_sites else poll, **options)
            if self.remaining >= 0:
                return
            counts = [progress.distinct_states for progress in self.reports]
            assert counts == sorted(counts), poll
            assert all(progress.depth for progress in self.reports), poll
            if result.verdict == "incomplete":
                assert result.stop_reason.cause in STOPS[stop], poll
                assert max(counts, default=0) <= result.distinct_states <= whole.distinct_states, poll
                complete_levels = result.states_by_depth[:-1]
                assert complete_levels == whole.states_by_depth[: len(complete_levels)], poll
            else:
                assert facts(result) == facts(whole), poll
            yield result


@pytest.fixture
def injector(monkeypatch: pytest.MonkeyPatch) -> Injector:
    return Injector(monkeypatch)


def list_notes(result: CheckResult) -> list[NoteKind]:
    return [note.kind for note in result.search_notes]


@pytest.mark.parametrize(
    ("stop", "polls", "options"),
    [
        pytest.param("time", "every", {"symmetry": True}, marks=pytest.mark.long),
        pytest.param("time", "first", {}, marks=pytest.mark.long),
        pytest.param("interrupt", "first", {"symmetry": True}, marks=pytest.mark.long),
        ("interrupt", "first", {"store": "exact"}),
        pytest.param("memory", "first", {"symmetry": True}, marks=pytest.mark.long),
        pytest.param("memory", "every", {"store": "exact"}, marks=pytest.mark.long),
        pytest.param("preemption", "every", {}, marks=pytest.mark.long),
    ],
    ids=str,
)
def test_stops_in_every_phase_and_resumes(
    injector: Injector, tmp_path: Path, stop: str, polls: str, options: Any
) -> None:
    whole, path, notes = injector.run(**options), tmp_path / "search", set()
    assert whole.verdict == "holds"
    for result in injector.stop_at_polls(stop, polls, whole, checkpoint=path, **options):
        notes.update(list_notes(result))
        assert path.exists() == (NoteKind.CHECKPOINT_WRITTEN in list_notes(result))
        if path.exists():
            resumed = injector.run(resume=path, **options)
            assert list_notes(resumed) == [NoteKind.CHECKPOINT_RESUMED]
            assert facts(resumed) == facts(whole)
            path.unlink()
    phases = {"initialize_tables", "migrate", "_restart_with_layout", "_check_liveness", "rebuild_path"}
    assert injector.interrupted_functions >= phases | ({"regroup"} if options.get("symmetry") else set())
    assert stop == "preemption" or notes >= {NoteKind.CHECKPOINT_WRITTEN, NoteKind.RESTARTED}


@pytest.mark.long_except("time-first-True")
@pytest.mark.parametrize(
    ("stop", "polls", "symmetry"),
    [
        ("time", "first", True),
        ("interrupt", "first", False),
        ("memory", "first", True),
        ("preemption", "every", False),
    ],
)
def test_stops_while_loading_a_checkpoint(
    injector: Injector, tmp_path: Path, stop: str, polls: str, symmetry: Any
) -> None:
    whole, path = injector.run(symmetry=symmetry), tmp_path / "search"
    injector.run(symmetry=symmetry, checkpoint=path, limits=Limits(depth=whole.depth - 1))
    saved = path.read_bytes()
    for result in injector.stop_at_polls(stop, polls, whole, symmetry=symmetry, resume=path, checkpoint=path):
        if not result.distinct_states:
            assert path.read_bytes() == saved
            assert stop == "preemption" or list_notes(result) == [NoteKind.CHECKPOINT_NOT_LOADED]
        elif path.read_bytes() != saved:
            assert facts(injector.run(symmetry=symmetry, resume=path)) == facts(whole)
        path.write_bytes(saved)
    assert "load_search" in injector.interrupted_functions


@pytest.fixture
def cached_ledger(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """Treat the model as a shipped one, whose tables and searches are cached; return the cache directory."""
    monkeypatch.setattr(f"{ENGINE}.session.make_table_key", lambda _: "ledger")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    return tmp_path


@pytest.mark.long_except("memory-first")
@pytest.mark.parametrize(
    ("stop", "polls"),
    [("time", "first"), ("interrupt", "first"), ("memory", "first"), ("preemption", "every")],
)
def test_tables_that_are_cached_at_any_stop_can_be_loaded(
    injector: Injector, cached_ledger: Path, stop: str, polls: str
) -> None:
    whole, evaluations = injector.run(symmetry=True), set()
    for _ in injector.stop_at_polls(stop, polls, whole, symmetry=True, cache=True):
        warm = injector.run(symmetry=True, cache=True)
        assert facts(warm) == facts(whole)
        evaluations.add(warm.evaluations)
        for file in [path for path in cached_ledger.rglob("*") if path.is_file()]:
            file.unlink()
    assert min(evaluations) == 0 < max(evaluations)


@pytest.mark.long_except("time", "memory")
@pytest.mark.usefixtures("cached_ledger")
@pytest.mark.parametrize("stop", STOPS)
def test_stops_while_loading_cached_tables(injector: Injector, stop: str) -> None:
    whole = injector.run(symmetry=True, cache=True)
    assert {
        result.evaluations
        for result in injector.stop_at_polls(stop, "every", whole, symmetry=True, cache=True)
    } == {0}
    assert "initialize_tables" in injector.interrupted_functions


def test_an_interrupt_while_loading_keeps_the_automatic_checkpoint(
    injector: Injector, cached_ledger: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole = injector.run(symmetry=True)
    monkeypatch.setattr(f"{ENGINE}.bfs.CHECKPOINT_INTERVAL", 0)
    stopped = (injector.run("interrupt", poll, symmetry=True, cache=True) for poll in count(20, 5))
    assert next(result for result in stopped if NoteKind.RESUMABLE in list_notes(result)).distinct_states
    files = {path: path.read_bytes() for path in cached_ledger.rglob("*") if path.is_file()}
    assert list_notes(injector.run("interrupt", 0, symmetry=True, cache=True)) == [
        NoteKind.CHECKPOINT_NOT_LOADED
    ]
    assert {path: path.read_bytes() for path in files} == files
    assert facts(injector.run(symmetry=True, cache=True)) == facts(whole)
    assert any("resuming" in remark for progress in injector.reports for remark in progress.remarks)


@pytest.mark.parametrize(
    "stop",
    [
        pytest.param("time", marks=pytest.mark.long),
        pytest.param("interrupt", marks=pytest.mark.long),
        "preemption",
    ],
)
def test_stops_around_the_fallback_to_the_interpreter(
    injector: Injector, monkeypatch: pytest.MonkeyPatch, stop: str
) -> None:
    monkeypatch.setattr(
        f"{ENGINE}.fallback.FallbackMonitor.should_fall_back", lambda _, __, states: states > 12
    )
    monkeypatch.setattr(
        f"{ENGINE}.fallback.time.thread_time", lambda: 0.0
    )  # the trial never runs out of time
    whole = injector.run(engine=None, liveness=False)
    assert whole.engine == "interpreted"
    assert any("interpreted engine may be faster" in remark for p in injector.reports for remark in p.remarks)
    results = takewhile(
        lambda result: result.distinct_states < 30,
        injector.stop_at_polls(stop, "every", whole, engine=None, liveness=False),
    )
    notes = [list_notes(result) for result in results]
    assert "_visit" in injector.interrupted_functions
    assert stop == "preemption" or [NoteKind.RESTARTED, NoteKind.FELL_BACK] in notes
