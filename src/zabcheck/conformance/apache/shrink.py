"""A run that real servers take another way, made shorter until every step of it is needed for that."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.conformance.result import ServerReplayResult

MAX_SHRINK_REPLAYS = 40
"""Runs that servers take to make one shorter: some minutes."""


class DivergingRun(NamedTuple):
    """A run up to the step in which servers do something else."""

    run: ModelRun
    message: str

    @property
    def kind(self) -> str:
        """The transition and the thing that differs, without the servers and values of this run."""
        what = re.split(r" is |;", self.message.rpartition("): ")[2])[0]
        name = self.run.path[-1].instance.name if self.run.path else ""
        return f"{name}: {re.sub(r'[0-9]+', 'N', what)}"


def truncate_at_divergence(run: ModelRun, played: ServerReplayResult) -> DivergingRun | None:
    """The step in which servers parted from ``run``, if they did."""
    return DivergingRun(run.truncate(played.steps + 1), played.difference) if played.difference else None


def shrink(
    found: DivergingRun, differs: Callable[[ModelRun], DivergingRun | None]
) -> Iterator[tuple[DivergingRun, bool]]:
    """The same difference after ever fewer steps; true with the last one, if no single step can be left out of it.

    Ever smaller parts are left out (delta debugging), with all that is not possible without them. The model says at
    once what is no run; servers are asked of the others.
    """
    tries, size = 0, len(found.run.path) // 2
    while size:
        first = 0
        while first + size < len(found.run.path):
            tried = found.run.remove_steps(first, first + size)
            first += size
            if tried.path[-1:] != found.run.path[-1:]:
                continue
            if tries == MAX_SHRINK_REPLAYS:
                return
            tries += 1
            other = differs(tried)
            if other and other.kind == found.kind:
                found, first = other, first - size
                yield found, False
        size //= 2
    yield found, True
