"""The values that clients return. States hold them as pickles, and a state may come from an edited checkpoint."""

import io
import pickle
from functools import cached_property
from typing import TYPE_CHECKING, Any

from zabcheck.checker.native_engine.persistence.files import DataUnpickler
from zabcheck.testing.kazoo.process import KazooProcess

if TYPE_CHECKING:
    from zabcheck.checker import Task


def get_final_task(task: Any) -> Any:
    """Return the task that says how a client's function ended, or ``None`` if the client has not finished."""
    return task if task.ended else task.final


class ReturningProcess(KazooProcess):
    """A `KazooProcess` that remembers the pickles that it has made, and trusts no others."""

    @cached_property
    def _own_pickles(self) -> set[bytes]:
        return set()

    def _run(self, *arguments: Any, **keywords: Any) -> list[Task]:
        tasks = super()._run(*arguments, **keywords)
        if (final := get_final_task(tasks[-1])) and final.place == "returned":
            self._own_pickles.add(final.answers[0].value)
        return tasks

    def load_result(self, task: Task) -> Any:
        """Return a new copy of the value with which the function returned."""
        pickled = task.answers[0].value
        if pickled in self._own_pickles:
            return pickle.loads(pickled)  # noqa: S301 - pickled by this process
        return DataUnpickler(io.BytesIO(pickled)).load()
