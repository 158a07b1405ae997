"""Replays many model runs on Apache ZooKeeper, and confirms and shrinks the divergences.

The score of ``zabcheck conform`` in docs/accuracy.md is that of 20 traces each on 3.6.4 (``--seed 132036400``), 3.8.7
(``--seed 132038700``) and 3.9.6 (``--seed 132039600``). One trace was drawn again because it entered a known deviation.
"""

from collections import Counter
from collections.abc import Callable, Iterable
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
    from contextlib import AbstractContextManager
    from pathlib import Path

    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.conformance.apache.random_source import RandomRunSource
    from zabcheck.conformance.apache.shrink import DivergenceKey, DivergingRun
    from zabcheck.conformance.result import ServerReplayResult
    from zabcheck.model.zookeeper.scope import Scope

# The campaign gives up after this many runs in a row fail because of the host.
MAX_CONSECUTIVE_FAILURES = 3


class ConformanceCampaign:
    """A series of replays on Apache ZooKeeper that keeps one shrunk divergence of each kind.

    Args:
        make_folder: returns a context manager that yields a fresh data directory for one replay.
        jars: the directory of the ZooKeeper jars.
        on_progress: called with an empty message after each run, and with a description of each new divergence.
    """

    def __init__(
        self,
        make_folder: Callable[[], AbstractContextManager[Path]],
        jars: Path,
        on_progress: Callable[[ConformanceCampaign, str], None],
    ) -> None:
        self._make_folder, self._jars, self._on_progress = make_folder, jars, on_progress
        self.runs = self.steps = self.idle_steps = 0
        self.transition_counts = Counter[str]()
        self.divergences: dict[DivergenceKey, ShrunkDivergence] = {}
        # Divergences that did not recur when the same steps were replayed.
        self.flaky: list[str] = []
        # Host errors, one per run that could not be replayed.
        self.errors: list[str] = []
        self.is_interrupted = False

    def replay_all(
        self, runs: Iterable[tuple[int, ModelRun]], *, keep_going: bool, shrinks: bool = True
    ) -> None:
        """Replay (seed, run) pairs in order.

        Stops at an interrupt, after repeated host errors, and at the first divergence unless ``keep_going``.
        """
        consecutive_failures = 0
        try:
            for seed, run in runs:
                try:
                    self._replay_and_shrink(seed, run, shrinks=shrinks)
                    consecutive_failures = 0
                except ServerError as error:
                    self.errors.append(str(error))
                    consecutive_failures += 1
                self._on_progress(self, "")
                if consecutive_failures == MAX_CONSECUTIVE_FAILURES or (self.divergences and not keep_going):
                    break
        except StopSearch:
            self.is_interrupted = True

    def _replay_and_shrink(self, seed: int, run: ModelRun, *, shrinks: bool) -> None:
        """Replay one run. Confirm a new kind of divergence with a second replay, then shrink and record it."""
        result = self._replay_with_retry(run)
        diverging = truncate_at_divergence(run, result)
        self.runs += 1
        self.steps += result.steps
        self.idle_steps += result.idle_steps
        agreed = run.run_until_idle().path[: result.steps + result.idle_steps]
        self.transition_counts.update(step.instance.name for step in agreed)
        if diverging is None or diverging.key in self.divergences:
            return
        if not shrinks:
            self._record_divergence(diverging, seed, is_shortest=True)
            return
        message = f"seed {seed}: {diverging.divergence.message}"
        self._on_progress(self, f"{message}; shrinking the trace, which can take minutes")
        # Counted as flaky until confirmed, in case the second replay is interrupted.
        self.flaky.append(message)
        if (confirmed := self._find_divergence(diverging.run)) and confirmed.key == diverging.key:
            self.flaky.pop()
            self._record_divergence(confirmed, seed, is_shortest=False)  # shrinking may be interrupted
            for smaller, is_shortest in shrink(confirmed, self._find_divergence):
                self._record_divergence(smaller, seed, is_shortest=is_shortest)

    def _record_divergence(self, diverging: DivergingRun, seed: int, *, is_shortest: bool) -> None:
        """Store a diverging run in the result, replacing any earlier one with the same key."""
        evaluator, path, states = diverging.run.evaluator, diverging.run.path, diverging.run.states
        self.divergences[diverging.key] = ShrunkDivergence(
            diverging.divergence.message,
            _list_bounds(evaluator.scope),
            build_trace(evaluator, states, path),
            seed,
            is_shortest,
        )

    def _replay_with_retry(self, run: ModelRun) -> ServerReplayResult:
        """Replay ``run``. Retries once after a host error, since another process may have taken a port."""
        for _ in range(2):
            try:
                with self._make_folder() as folder:
                    return replay_on_apache(run.evaluator, run.path, run.states, folder, self._jars)
            except (ServerError, OSError) as error:
                failure = error
        raise ServerError(str(failure)) from failure

    def _find_divergence(self, run: ModelRun) -> DivergingRun | None:
        """Replay ``run`` and return its diverging prefix; None if it conforms or the host fails."""
        try:
            return truncate_at_divergence(run, self._replay_with_retry(run))
        except ServerError:
            return None

    def build_result(self, requested_runs: int, source: RandomRunSource | None) -> ConformanceResult:
        """Summarize the campaign. If ``source`` drew its runs, add the coverage of their scopes' transitions."""
        transitions = source.transitions if source else {}
        return ConformanceResult(
            f"Apache ZooKeeper {detect_release(self._jars)}",
            requested_runs,
            self.runs,
            self.steps,
            {name: self.transition_counts[name] for name in transitions if hasattr(StepExecutor, name)},
            tuple(name for name in transitions if not hasattr(StepExecutor, name)),
            tuple(self.divergences.values()),
            tuple(self.flaky),
            tuple(self.errors),
            self.is_interrupted,
            self.idle_steps,
            tuple(source.redrawn if source else ()),
        )


def _list_bounds(scope: Scope) -> dict[str, int | str]:
    """Return the value of every scope option by name."""
    return {option.name: getattr(scope, option.name) for option in list_options(type(scope))}
