"""Runs each phase of a check under the watchdog, and builds the result of a check that stopped in that phase."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import NoteKind, SearchNote, abbreviate_names
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.scope import list_main_bounds, list_options
from zabcheck.checker.exploration.problem import Options, SearchStats, read_peak_memory
from zabcheck.checker.exploration.verdicts import build_result
from zabcheck.checker.exploration.watchdog import (
    RESULT_GRACE,
    enforce_limits,
    poll_deadline,
    raise_stop,
    run_within_limits,
)
from zabcheck.checker.result import CheckResult, Progress, Remark, RemarkKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.exploration.problem import Problem, PropertyHit
    from zabcheck.checker.exploration.query import Query

# Seconds after the deadline by which a search must have stopped.
SEARCH_GRACE = 0.6
# A check stays below its memory limit, so it is preempted this many bytes, or at most 3 %, before the limit.
MEMORY_HEADROOM = 8 << 20


def compute_memory_share(options: Options) -> float:
    """Return the fraction of the memory limit at which a check is preempted."""
    return max(0.97, 1 - MEMORY_HEADROOM / (options.limits.memory or 1))


def run_query_within_limits(query: Query, engine: str | None, run: Callable[[], CheckResult]) -> CheckResult:
    """Return ``run()``, or a result without states if a limit is reached outside `search_within_limits`."""
    started = time.monotonic()

    def on_stop(reason: StopReason) -> CheckResult:
        scope = query.varied_scope
        return replace(
            build_empty_result(query.model.name, query.options, engine, reason, time.monotonic() - started),
            scope={f.name: getattr(scope, f.name) for f in list_options(type(scope))} | dict(query.files),
            variants=query.variants,
            bounds=list_main_bounds(scope),
            chosen=query.chosen,
            subject=query.subject,
            remarks=query.remarks,
        )

    with enforce_limits(query.options.limits):
        return run_within_limits(run, on_stop, memory_share=compute_memory_share(query.options))


def build_empty_result(
    model: str, options: Options | None, engine: str | None, reason: StopReason, seconds: float
) -> CheckResult:
    """Return the result of a check that stopped before its first state."""
    options = options or Options()
    return CheckResult(
        model=model,
        scope={},
        variants=(),
        engine=engine or "native",
        workers=options.workers,
        store=options.store,
        verdict="incomplete",
        reason=str(reason),
        stop_reason=reason,
        distinct_states=0,
        generated_states=0,
        depth=0,
        states_by_depth=(),
        transitions={},
        properties={},
        counterexample=None,
        witness=None,
        terminal_states=0,
        deadlocks=0,
        seconds=seconds,
        peak_memory_bytes=read_peak_memory(),
        bytes_per_state=0.0,
        collision_bound=0.0,
        subject=model,
    )


class _FurthestProgress:
    """Keeps the reported counts from falling while a search that has restarted repeats its earlier work."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        self.progress = Progress()

    def update(self, progress: Progress) -> Progress:
        """Record ``progress`` and return the report to show in its place."""
        furthest, reason = self.progress, self._problem.restart_reason
        if progress.distinct_states >= furthest.distinct_states:
            self.progress = progress
            return progress
        return replace(
            furthest,
            seconds=progress.seconds,
            memory_bytes=progress.memory_bytes,
            evaluations=max(progress.evaluations, furthest.evaluations),
            phase=f"repeating the search (at {progress.distinct_states:,})",
            remarks=(*progress.remarks, *([f"the search restarts because {reason}"] if reason else [])),
        )

    def restore_counts(self, stats: SearchStats) -> SearchStats:
        """Return ``stats``, with the earlier counts if the search stopped before it had caught up with them."""
        states, reason = sum(stats.states_by_depth), self._problem.restart_reason
        if not (stats.stop_reason and reason and states < self.progress.distinct_states):
            return stats
        return replace(
            stats,
            states_by_depth=[size for size in self.progress.states_by_depth if size],
            generated=self.progress.generated_states,
            symmetric_states=None,
            search_notes=[SearchNote(NoteKind.RESTARTED, detail=reason, states=states), *stats.search_notes],
        )


def search_within_limits(
    problem: Problem,
    engine: str | None,
    search: Callable[[], SearchStats],
    build: Callable[[SearchStats], CheckResult],
) -> CheckResult:
    """Run ``search`` and ``build`` its result. A preempted search has the counts of its last progress report."""
    options, furthest = problem.options, _FurthestProgress(problem)

    def on_progress(progress: Progress) -> None:
        progress = furthest.update(progress)
        if options.on_progress:
            options.on_progress(progress)
        poll_deadline()  # earlier than the problem's own, because it includes loading the model

    def on_stop(reason: StopReason) -> SearchStats:
        latest = furthest.progress
        levels = [size for size in latest.states_by_depth if size]
        return SearchStats(
            engine or "native",
            options.workers,
            options.store,
            levels,
            latest.generated_states,
            stop_reason=reason,
        )

    def search_and_build_result() -> CheckResult:
        stats = run_within_limits(
            search, on_stop, grace=SEARCH_GRACE, memory_share=share, caps_allocations=False, save=save
        )
        return _build_result_within_limits(problem, furthest.restore_counts(stats), build)

    problem.options, share = replace(options, on_progress=on_progress), compute_memory_share(options)
    save = problem.checkpoints.save_stopped_search
    # The outer region lets the partial result be built after an inner one was preempted.
    return run_within_limits(search_and_build_result, raise_stop, grace=RESULT_GRACE + 0.25, save=save)


def _build_result_within_limits(
    problem: Problem, stats: SearchStats, build: Callable[[SearchStats], CheckResult]
) -> CheckResult:
    """Build the result. If a limit is reached first, leave out the violations whose path was not rebuilt.

    The native engine repeats the search to rebuild a path, which can take as long as the search did.
    """
    paths: dict[str, tuple[State, list[PathStep]]] = {}

    def memoize_path(name: str, hit: PropertyHit) -> PropertyHit:
        return replace(hit, build_path=lambda: paths.get(name) or paths.setdefault(name, hit.build_path()))

    def on_stop(reason: StopReason) -> CheckResult:
        properties, witness = problem.model.properties, problem.options.witness
        dropped = [
            name
            for name in stats.hits
            if name not in paths and (name == witness or properties[name].kind is not PropertyKind.GOAL)
        ]
        hits = {name: hit for name, hit in stats.hits.items() if name not in dropped}
        stopped = replace(stats, hits=hits, undecided_run=None, stop_reason=stats.stop_reason or reason)
        result = build_result(problem, stopped)
        if not dropped:
            return result
        text = f"the search found a trace for {abbreviate_names(dropped)}, but stopped before rebuilding it"
        warning = Remark(RemarkKind.WARNING, text)
        return replace(
            result, remarks=(str(warning), *result.remarks), typed_remarks=(warning, *result.typed_remarks)
        )

    stats.hits = {name: memoize_path(name, hit) for name, hit in stats.hits.items()}
    save = problem.checkpoints.save_stopped_search
    return run_within_limits(
        lambda: build(stats), on_stop, grace=RESULT_GRACE, caps_allocations=False, save=save
    )
