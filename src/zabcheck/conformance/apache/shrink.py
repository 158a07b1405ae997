"""Shrinks a model run that diverges on Apache ZooKeeper, by delta debugging."""

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.conformance.divergence import Divergence, DivergenceKind
    from zabcheck.conformance.result import ServerReplayResult

# Every replay starts new JVMs, so this budget amounts to several minutes.
MAX_SHRINK_REPLAYS = 40


class DivergenceKey(NamedTuple):
    """The identity of a divergence across runs. Runs with equal keys are assumed to show the same defect."""

    transition: str
    kind: DivergenceKind
    subject: str


class DivergingRun(NamedTuple):
    """A model run, truncated after the first step at which the real servers differ from the model."""

    run: ModelRun
    divergence: Divergence

    @property
    def key(self) -> DivergenceKey:
        """The run's last transition with the kind of divergence, ignoring server ids and values."""
        transition = self.run.path[-1].instance.name if self.run.path else ""
        return DivergenceKey(transition, self.divergence.kind, self.divergence.subject)


def truncate_at_divergence(run: ModelRun, result: ServerReplayResult) -> DivergingRun | None:
    """Return the steps of the replay of ``run``, up to the one that diverged, or None if the replay conformed."""
    if result.divergence is None:
        return None
    return DivergingRun(
        run.run_until_idle().truncate(result.steps + result.idle_steps + 1), result.divergence
    )


def shrink(
    diverging: DivergingRun, replay: Callable[[ModelRun], DivergingRun | None]
) -> Iterator[tuple[DivergingRun, bool]]:
    """Yield (run, is_final) for successively shorter runs that diverge with the same key.

    Removes chunks of halving size, together with the steps that the model then disables. A candidate is passed to
    ``replay`` only if it still ends in the diverging step. ``is_final`` is True once every single step has been tried,
    and is never True if the replay budget runs out first.
    """
    replays, size = 0, len(diverging.run.path) // 2
    while size:
        start = 0
        while start + size < len(diverging.run.path):
            candidate = diverging.run.remove_steps(start, start + size)
            start += size
            if candidate.path[-1:] != diverging.run.path[-1:]:
                continue
            if replays == MAX_SHRINK_REPLAYS:
                return
            replays += 1
            smaller = replay(candidate)
            if smaller and smaller.key == diverging.key and len(smaller.run.path) < len(diverging.run.path):
                diverging, start = smaller, start - size
                yield diverging, False
        size //= 2
    yield diverging, True
