"""Shrinks a walk that violates a property: deletes steps and lowers options while the same property fails."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.scope import list_options
from zabcheck.checker.errors import CheckerError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.walks.walker import Walker

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.incremental import NumberedStep
    from zabcheck.checker.walks.scopes import ScopeSource
    from zabcheck.checker.walks.walker import Walk

# The `Walker.work` for each of the two rounds of deletions. A large model needs about five seconds for it.
MAX_WORK = 25_000


class ScopedWalk(NamedTuple):
    """A walk, with its drawn options and the walker that took it."""

    options: Mapping[str, Any]
    walker: Walker
    walk: Walk


class Shrinker:
    """Every candidate is replayed in full, so `best` is a real violation at all times."""

    def __init__(self, scopes: ScopeSource, failure: ScopedWalk) -> None:
        self._scopes, self.best = scopes, failure
        self._walker = self._build_walker(failure.options)
        self._max_work = 0

    def run(self) -> ScopedWalk:
        """Return the smallest violation that was found, also if a limit or Ctrl-C ends the attempts."""
        with suppress(StopSearch):
            self._delete_steps()
            self._lower_options()
            self._delete_steps()
            if self.best.walk.liveness:
                self._cut_fair_steps()
            self._lower_options()
        return self.best

    def _build_walker(self, options: Mapping[str, Any]) -> Walker:
        return Walker(self._scopes.build(options, (self.best.walk.violated,)).problem)

    @property
    def _steps(self) -> list[NumberedStep]:
        """The steps of the best walk, without its cycle."""
        walk = self.best.walk
        return walk.steps[: walk.liveness.cycle_from if walk.liveness else None]

    def _replay(
        self, walker: Walker, steps: Sequence[NumberedStep], *, searches: bool = False
    ) -> Walk | None:
        """Return the walk if it violates the same property. An error in the model is another failure."""
        try:
            walk = walker.replay(self.best.walk.root, steps, searches=searches)
        except CheckerError:
            return None
        return walk if walk.violated == self.best.walk.violated else None

    def _try_steps(self, steps: Sequence[NumberedStep], *, searches: bool = False) -> bool:
        """Keep the walk with these steps if it is a shorter violation."""
        if self._walker.work >= self._max_work:
            return False
        walk = self._replay(self._walker, steps, searches=searches)
        if walk is None or len(walk.steps) >= len(self.best.walk.steps):
            return False
        self.best = ScopedWalk(self.best.options, self._walker, walk)
        return True

    def _delete_steps(self) -> None:
        """Delete long runs of steps, all steps of an actor, single events, and ever shorter runs."""
        problem, length = self._walker.problem, None
        instances = problem.selection.transitions
        self._max_work = self._walker.work + MAX_WORK
        while length != (length := len(self.best.walk.steps)):
            self._delete_runs(len(self._steps) // 8 + 1)
            for actor in dict.fromkeys(instances[number].arguments[:1] for number, _ in self._steps):
                self._try_steps([step for step in self._steps if instances[step[0]].arguments[:1] != actor])
            for position in reversed(range(len(self._steps))):
                for number, _ in (steps := self._steps)[position : position + 1]:
                    name = instances[number].name
                    if name in problem.selection.unreliable or problem.model.transitions[name].requests:
                        self._try_steps(steps[:position] + steps[position + 1 :])
            self._delete_runs(1)

    def _delete_runs(self, min_width: int) -> None:
        width = len(self._steps)
        while width >= min_width:
            end = len(self._steps)
            while end > 0:
                self._try_steps(self._steps[: max(0, end - width)] + self._steps[end:])
                end = min(end - width, len(self._steps))
            width //= 2

    def _cut_fair_steps(self) -> None:
        """Find, by bisection, an early state from which a search alone confirms the violation of liveness."""
        self._max_work = self._walker.work + MAX_WORK // 4
        steps = self._steps
        low, high = 0, len(steps)
        while low < high:
            middle = (low + high) // 2
            low, high = (
                (low, middle) if self._try_steps(steps[:middle], searches=True) else (middle + 1, high)
            )

    def _lower_options(self) -> None:
        for option in list_options(self._walker.problem.model.scope):
            if option.name in self.best.options:
                for value in _list_simpler_values(option, self.best.options[option.name]):
                    if self._try_options({**self.best.options, option.name: value}):
                        break

    def _try_options(self, options: Mapping[str, Any]) -> bool:
        """Keep these options if the same steps, as far as they exist, still show a violation that is no longer."""
        try:
            walker = self._build_walker(options)
        except CheckerError:
            return False
        walk = self._replay(walker, walker.translate(self._steps, self._walker), searches=True)
        if walk is None or len(walk.steps) > len(self.best.walk.steps):
            return False
        self._walker, self.best = walker, ScopedWalk(options, walker, walk)
        return True


def _list_simpler_values(option: Any, value: int | str) -> Iterator[int | str]:
    """Yield values that give a smaller state space, the best first. The default of a minor option turns it off."""
    choices, minimum = option.metadata["choices"], option.metadata["minimum"]
    if option.metadata["minor"]:
        if value == option.default:
            return
        yield option.default
    if isinstance(value, str):
        yield from choices[: choices.index(value)]
    elif not option.metadata["minor"] or value > option.default:
        low = option.default + 1 if option.metadata["minor"] else minimum
        yield from (each for each in (*range(low, low + 8), low + 12, low + 24) if each < value)
