"""Runs of the model, each taken by real servers: whether the model is right about them."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import build_trace
from zabcheck.checker.dsl.scope import list_options
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.conformance.apache.replay import replay_on_apache
from zabcheck.conformance.apache.shrink import shrink, truncate_at_divergence
from zabcheck.conformance.apache.steps import StepExecutor
from zabcheck.conformance.result import ConformanceResult, ShrunkDivergence
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import detect_release

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from contextlib import AbstractContextManager
    from pathlib import Path

    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.conformance.apache.shrink import DivergingRun
    from zabcheck.model.zookeeper.scope import Scope

MAX_CONSECUTIVE_FAILURES = 3
"""Runs in a row that this machine cannot take, after which no other is tried."""


class ConformanceCampaign:
    """The findings so far, in runs that servers from ``jars`` take, each in a ``folder`` of its own.

    ``hear`` is called after each run, and with a sentence when there is a difference.
    """

    def __init__(
        self,
        folder: Callable[[], AbstractContextManager[Path]],
        jars: Path,
        hear: Callable[[ConformanceCampaign, str], None],
    ) -> None:
        self._make_folder, self._jars, self._on_progress = folder, jars, hear
        self.runs = self.steps = 0
        self.transition_counts = Counter[str]()
        self.differences: dict[str, ShrunkDivergence] = {}
        """by kind"""
        self.flaky: list[str] = []
        self.errors: list[str] = []
        self.is_interrupted = False

    def replay_all(
        self, runs: Iterable[tuple[int, ModelRun]], *, goes_on: bool, shortens: bool = True
    ) -> None:
        """Let servers take runs, each with its seed.

        A difference ends that, unless it ``goes_on``; so do an interruption, and a machine that cannot do it.
        """
        in_a_row = 0
        try:
            for seed, run in runs:
                try:
                    self._replay_and_shrink(seed, run, shortens=shortens)
                    in_a_row = 0
                except ServerError as error:
                    self.errors.append(str(error))
                    in_a_row += 1
                self._on_progress(self, "")
                if in_a_row == MAX_CONSECUTIVE_FAILURES or (self.differences and not goes_on):
                    break
        except StopSearch:
            self.is_interrupted = True

    def _replay_and_shrink(self, seed: int, run: ModelRun, *, shortens: bool) -> None:
        found, steps = self._replay_with_retry(run)
        self.runs += 1
        self.steps += steps
        self.transition_counts.update(step.instance.name for step in run.path[:steps])
        if found is None or found.kind in self.differences:
            return
        if not shortens:
            self._record_difference(found, seed, is_shortest=True)
            return
        said = f"seed {seed}: {found.message}"
        self._on_progress(self, f"{said}; making the run shorter, which can take minutes")
        self.flaky.append(said)
        if (again := self._find_divergence(found.run)) and again.kind == found.kind:
            self.flaky.pop()
            self._record_difference(
                again, seed, is_shortest=False
            )  # somebody may end it before it is shorter
            for least, is_shortest in shrink(again, self._find_divergence):
                self._record_difference(least, seed, is_shortest=is_shortest)

    def _record_difference(self, found: DivergingRun, seed: int, *, is_shortest: bool) -> None:
        evaluator, path, states = found.run.evaluator, found.run.path, found.run.states
        self.differences[found.kind] = ShrunkDivergence(
            found.message,
            _list_bounds(evaluator.scope),
            build_trace(evaluator, states, path),
            seed,
            is_shortest,
        )

    def _replay_with_retry(self, run: ModelRun, *, is_last: bool = False) -> tuple[DivergingRun | None, int]:
        """The step in which servers do something else, if there is one, and the number of those before.

        A run is begun a second time if the machine could not do it: another process may have taken a port.
        """
        try:
            with self._make_folder() as place:
                played = replay_on_apache(run.evaluator, run.path, run.states, place, self._jars)
            return truncate_at_divergence(run, played), played.steps
        except (ServerError, OSError) as error:
            if is_last:
                raise ServerError(str(error)) from error
        return self._replay_with_retry(run, is_last=True)

    def _find_divergence(self, run: ModelRun) -> DivergingRun | None:
        try:
            return self._replay_with_retry(run)[0]
        except ServerError:
            return None

    def build_result(self, asked: int, transitions: Iterable[str]) -> ConformanceResult:
        """All of it, where so many runs were ``asked`` for, of a model with these transitions."""
        return ConformanceResult(
            f"unmodified servers of ZooKeeper {detect_release(self._jars)}",
            asked,
            self.runs,
            self.steps,
            {name: self.transition_counts[name] for name in transitions if hasattr(StepExecutor, name)},
            tuple(name for name in transitions if not hasattr(StepExecutor, name)),
            tuple(self.differences.values()),
            tuple(self.flaky),
            tuple(self.errors),
            self.is_interrupted,
        )


def _list_bounds(scope: Scope) -> dict[str, int | str]:
    """The bounds of a run, by name."""
    return {option.name: getattr(scope, option.name) for option in list_options(type(scope))}
