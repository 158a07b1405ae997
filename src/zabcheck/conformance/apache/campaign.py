"""Runs of the model, each taken by real servers: whether the model is right about them."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import told
from zabcheck.checker.dsl.scope import options
from zabcheck.checker.exploration.problem import Stop
from zabcheck.conformance.apache.replay import take
from zabcheck.conformance.apache.shrink import parting, shorter
from zabcheck.conformance.apache.steps import Steps
from zabcheck.conformance.result import Conformance, Difference
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import release_in

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from contextlib import AbstractContextManager
    from pathlib import Path

    from zabcheck.conformance.apache.random_runs import Run
    from zabcheck.conformance.apache.shrink import Parting
    from zabcheck.model.zookeeper.scope import Scope

FAILURES = 3
"""Runs in a row that this machine cannot take, after which no other is tried."""


class Campaign:
    """The findings so far, in runs that servers from ``jars`` take, each in a ``folder`` of its own.

    ``hear`` is called after each run, and with a sentence when there is a difference.
    """

    def __init__(
        self,
        folder: Callable[[], AbstractContextManager[Path]],
        jars: Path,
        hear: Callable[[Campaign, str], None],
    ) -> None:
        self._folder, self._jars, self._hear = folder, jars, hear
        self.runs = self.steps = 0
        self.taken = Counter[str]()
        self.differences: dict[str, Difference] = {}
        """by kind"""
        self.unsteady: list[str] = []
        self.failed: list[str] = []
        self.is_interrupted = False

    def take(self, runs: Iterable[tuple[int, Run]], *, goes_on: bool, shortens: bool = True) -> None:
        """Let servers take runs, each with its seed.

        A difference ends that, unless it ``goes_on``; so do an interruption, and a machine that cannot do it.
        """
        in_a_row = 0
        try:
            for seed, run in runs:
                try:
                    self._take(seed, run, shortens=shortens)
                    in_a_row = 0
                except ServerError as error:
                    self.failed.append(str(error))
                    in_a_row += 1
                self._hear(self, "")
                if in_a_row == FAILURES or (self.differences and not goes_on):
                    break
        except Stop:
            self.is_interrupted = True

    def _take(self, seed: int, run: Run, *, shortens: bool) -> None:
        found, steps = self._parting(run)
        self.runs += 1
        self.steps += steps
        self.taken.update(step.instance.name for step in run.path[:steps])
        if found is None or found.kind in self.differences:
            return
        if not shortens:
            self._keep(found, seed, is_shortest=True)
            return
        said = f"seed {seed}: {found.said}"
        self._hear(self, f"{said}; making the run shorter, which can take minutes")
        self.unsteady.append(said)
        if (again := self._differs(found.run)) and again.kind == found.kind:
            self.unsteady.pop()
            self._keep(again, seed, is_shortest=False)  # somebody may end it before it is shorter
            for least, is_shortest in shorter(again, self._differs):
                self._keep(least, seed, is_shortest=is_shortest)

    def _keep(self, found: Parting, seed: int, *, is_shortest: bool) -> None:
        evaluator, path, states = found.run.evaluator, found.run.path, found.run.states
        self.differences[found.kind] = Difference(
            found.said, _values(evaluator.scope), told(evaluator, states, path), seed, is_shortest
        )

    def _parting(self, run: Run, *, is_last: bool = False) -> tuple[Parting | None, int]:
        """The step in which servers do something else, if there is one, and the number of those before.

        A run is begun a second time if the machine could not do it: another process may have taken a port.
        """
        try:
            with self._folder() as place:
                played = take(run.evaluator, run.path, run.states, place, self._jars)
            return parting(run, played), played.steps
        except (ServerError, OSError) as error:
            if is_last:
                raise ServerError(str(error)) from error
        return self._parting(run, is_last=True)

    def _differs(self, run: Run) -> Parting | None:
        try:
            return self._parting(run)[0]
        except ServerError:
            return None

    def result(self, asked: int, transitions: Iterable[str]) -> Conformance:
        """All of it, where so many runs were ``asked`` for, of a model with these transitions."""
        return Conformance(
            f"unmodified servers of ZooKeeper {release_in(self._jars)}",
            asked,
            self.runs,
            self.steps,
            {name: self.taken[name] for name in transitions if hasattr(Steps, name)},
            tuple(name for name in transitions if not hasattr(Steps, name)),
            tuple(self.differences.values()),
            tuple(self.unsteady),
            tuple(self.failed),
            self.is_interrupted,
        )


def _values(scope: Scope) -> dict[str, int | str]:
    """The bounds of a run, by name."""
    return {option.name: getattr(scope, option.name) for option in options(type(scope))}
