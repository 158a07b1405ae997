"""The results of a check that a limit or Ctrl-C stops: before the search, during it, or while its result is built."""

from collections.abc import Container
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import NoteKind, SearchNote, abbreviate_names
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.scope import list_main_bounds
from zabcheck.checker.exploration.problem import Options, SearchStats, read_peak_memory
from zabcheck.checker.exploration.query import read_options
from zabcheck.checker.exploration.verdicts import build_result
from zabcheck.checker.exploration.watchdog import poll_deadline
from zabcheck.checker.result import CheckResult, Progress, Remark, RemarkKind

if TYPE_CHECKING:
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


def build_unstarted_result(
    query: Query, engine: str | None, reason: StopReason, seconds: float
) -> CheckResult:
    """Return `build_empty_result` with the scope and variants of ``query``."""
    scope = query.varied_scope
    return replace(
        build_empty_result(query.model.name, query.options, engine, reason, seconds),
        scope=read_options(scope),
        variants=query.variants,
        bounds=list_main_bounds(scope),
    )


def build_empty_result(
    model: str, options: Options, engine: str | None, reason: StopReason, seconds: float
) -> CheckResult:
    """Return the result of a check that stopped before its first state."""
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


class SearchProgress:
    """Listens to the search of ``problem`` in place of the caller's listener, and keeps the counts for a stop."""

    def __init__(self, problem: Problem) -> None:
        self._problem, self._listener = problem, problem.options.on_progress
        # The report with the most states.
        self.progress = Progress()
        problem.options = replace(problem.options, on_progress=self._on_progress)

    def _on_progress(self, progress: Progress) -> None:
        progress = self._update(progress)
        if self._listener:
            self._listener(progress)
        poll_deadline()  # earlier than the problem's own, because it includes loading the model

    def _update(self, progress: Progress) -> Progress:
        """Record ``progress`` and return the report to show, whose counts do not fall when the search restarts."""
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

    def build_stats(self, engine: str | None, reason: StopReason) -> SearchStats:
        """Return the statistics of a preempted search, which are those of its last report."""
        options, levels = self._problem.options, [size for size in self.progress.states_by_depth if size]
        generated = self.progress.generated_states
        return SearchStats(
            engine or "native", options.workers, options.store, levels, generated, stop_reason=reason
        )


def memoize_paths(stats: SearchStats) -> Container[str]:
    """Make each hit of ``stats`` rebuild its path only once, and return a live view of the names that have one."""
    paths: dict[str, tuple[State, list[PathStep]]] = {}

    def memoize(name: str, hit: PropertyHit) -> PropertyHit:
        return replace(hit, build_path=lambda: paths.get(name) or paths.setdefault(name, hit.build_path()))

    stats.hits = {name: memoize(name, hit) for name, hit in stats.hits.items()}
    return paths.keys()


def build_partial_result(
    problem: Problem, stats: SearchStats, rebuilt: Container[str], reason: StopReason
) -> CheckResult:
    """Build the result without the violations whose path was not ``rebuilt`` before a limit was reached.

    The native engine repeats the search to rebuild a path, which can take as long as the search did.
    """
    dropped = [name for name in list_traced_hits(problem, stats) if name not in rebuilt]
    hits = {name: hit for name, hit in stats.hits.items() if name not in dropped}
    stopped = replace(stats, hits=hits, undecided_run=None, stop_reason=stats.stop_reason or reason)
    return warn_of_dropped_traces(build_result(problem, stopped), dropped, problem.options.witness)


def list_traced_hits(problem: Problem, stats: SearchStats) -> list[str]:
    """Return the violated properties, and the goal of the witness if the search has reached it."""
    properties, witness = problem.model.properties, problem.options.witness
    return [name for name in stats.hits if name == witness or properties[name].kind is not PropertyKind.GOAL]


def warn_of_dropped_traces(result: CheckResult, dropped: list[str], witness: str | None) -> CheckResult:
    """Return ``result`` with a first warning that names the properties whose traces it lacks."""
    if not dropped:
        return result
    text = f"the search found a trace for {abbreviate_names(dropped)}, but stopped before rebuilding it"
    warning = Remark(RemarkKind.WARNING, text)
    return replace(
        result,
        remarks=(str(warning), *result.remarks),
        typed_remarks=(warning, *result.typed_remarks),
        suspected=tuple(name for name in dropped if name != witness),
    )
