"""Replays a path of a reduced model in the model that it reduces, so that the trace shows a run of the latter.

For each unreduced run, the reduced model must have a run that is no longer and decides the same safety properties and
goals. A shortest reduced path whose steps the unreduced model can take is then a shortest path of that model too.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import ReplayError, build_counterexample
from zabcheck.checker.dsl.declarations import SAFETY_KINDS, PropertyKind
from zabcheck.checker.evaluation.evaluator import PathStep

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.checker.result import Trace


class UnconfirmedTraceError(Exception):
    """A reduced search has a trace that the unreduced model does not confirm, so it cannot decide its query."""

    def __init__(self, violated: str | None) -> None:
        super().__init__(violated)
        self.violated = violated  # the first property that the reduced model violates, if any


def replay_unreduced(
    unreduced: Evaluator, name: str, build_path: Callable[[], tuple[State, Sequence[PathStep]]]
) -> Trace | None:
    """Return the trace in which ``unreduced`` takes the steps of a reduced path and decides the property ``name``.

    Return ``None`` if there is no such trace, or if the verdict also depends on what can follow the path.
    """
    prop = unreduced.model.properties[name]
    if prop.kind not in (*SAFETY_KINDS, PropertyKind.GOAL):
        return None
    instances = {(each.name, each.arguments): each for each in unreduced.selection.transitions}
    _, reduced_path = build_path()
    path = [PathStep(instances[s.instance.name, s.instance.arguments], s.choices) for s in reduced_path]
    # A reduction may merge initial states, and any of them starts a run.
    for root in unreduced.initial:
        with suppress(ReplayError):
            return build_counterexample(unreduced, prop, root, path)
    return None
