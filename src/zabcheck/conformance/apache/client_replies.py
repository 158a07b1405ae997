"""Extends a counterexample so that clients receive replies for committed writes before a server crashes.

A shortest counterexample omits the reply to the client whose write is lost, so the loss is not visible to clients. The
inserted steps preserve the violation, because they change only the memory of a server that is about to crash.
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
    """Return the run with the server's enabled ``commit_thread_apply`` steps inserted before each crash.

    Returns the run unchanged if the insertion disables a later step.
    """
    new_path: list[PathStep] = []
    new_states = [states[0]]
    for original in path:
        applies = (
            _drain_commit_thread(evaluator, new_states[-1], original)
            if original.instance.name == "crash"
            else iter(())
        )
        for step, after in applies:
            new_path.append(step)
            new_states.append(after)
        successor = evaluator.take_step(new_states[-1], original)
        if successor is None:
            return path, states
        new_path.append(original)
        new_states.append(successor)
    return new_path, new_states


def _drain_commit_thread(
    evaluator: Evaluator, state: State, crash: PathStep
) -> Iterator[tuple[PathStep, State]]:
    """Yield (step, successor state) while the commit thread of the server about to ``crash`` can apply a write."""
    for instance in evaluator.selection.transitions:
        if instance.name == "commit_thread_apply" and instance.arguments == crash.instance.arguments:
            step = PathStep(instance)
            while (after := evaluator.take_step(state, step)) is not None:
                yield step, after
                state = after
