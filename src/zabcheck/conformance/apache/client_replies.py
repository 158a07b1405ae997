"""A run in which clients are told of what was committed before a server dies: the same violation, seen from outside.

A shortest run leaves out what the violation does not need, and so the answer to the client whose write is lost. The
steps that send it can be taken all the same: they change nothing but the memory of a server that is about to crash.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.evaluator import PathStep

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.checker.evaluation.evaluator import Evaluator, State


def insert_reply_steps(
    evaluator: Evaluator, path: Sequence[PathStep], states: Sequence[State]
) -> tuple[Sequence[PathStep], Sequence[State]]:
    """``path`` and ``states`` with these steps, or as they are where the run could not go on behind them."""
    longer: list[PathStep] = []
    reached = [states[0]]
    for taken in path:
        ahead = (
            _drain_commit_thread(evaluator, reached[-1], taken)
            if taken.instance.name == "crash"
            else iter(())
        )
        for step, after in ahead:
            longer.append(step)
            reached.append(after)
        after_it = evaluator.take_step(reached[-1], taken)
        if after_it is None:
            return path, states
        longer.append(taken)
        reached.append(after_it)
    return longer, reached


def _drain_commit_thread(
    evaluator: Evaluator, state: State, crash: PathStep
) -> Iterator[tuple[PathStep, State]]:
    """The steps that the commit thread of the server that crashes can still take."""
    for instance in evaluator.selection.transitions:
        if instance.name == "commit_thread_apply" and instance.arguments == crash.instance.arguments:
            step = PathStep(instance)
            while (after := evaluator.take_step(state, step)) is not None:
                yield step, after
                state = after
