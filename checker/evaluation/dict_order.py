"""The insertion order of dicts, which is part of the state only if the model depends on it.

Storing the order of every dict would multiply the states of models that ignore it. A dict therefore starts without an
order, and `order_probe` tests each function that iterates over it. If the order matters, the search restarts and
stores it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar
from weakref import WeakKeyDictionary

from zabcheck.checker.dsl.assignments import find_model_frame
from zabcheck.checker.errors import ContractError
from zabcheck.checker.evaluation.iteration_sites import is_order_independent

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")
Path = tuple[Any, ...]

# A larger dict is tested with only this many of its keys in the first position.
MAX_ROTATIONS = 8

# One log for each running model function: for each dict that it iterated over, the largest size and the first line.
iteration_logs: list[dict[UnknownOrder, tuple[int, str]]] = []

_ordered_paths: WeakKeyDictionary[object, set[Path]] = WeakKeyDictionary()
_restartable_runs: list[None] = []


def get_ordered_paths(model: object) -> set[Path]:
    """Return the paths of the model's dicts whose order an earlier search found to be significant."""
    return _ordered_paths.setdefault(model, set())


class DictOrderError(ContractError):
    """The order of a dict matters, but is not stored. Adding ``path`` to ``ordered_paths`` may resolve the error."""

    ordered_paths: set[Path]
    path: Path


def restart_on_dict_order(run: Callable[[], T]) -> T:
    """Call ``run``, which builds its own evaluator, again whenever the order of another dict proves significant."""
    _restartable_runs.append(None)
    try:
        while True:
            try:
                return run()
            except DictOrderError as error:
                if error.path in error.ordered_paths:
                    raise
                error.ordered_paths.add(error.path)
    finally:
        _restartable_runs.pop()


@dataclass(eq=False)
class UnknownOrder:
    """A dict whose insertion order is not stored.

    ``permutation`` selects the order of iteration: rotate the keys by half of it, then reverse them if it is odd.
    These are all orders of three keys. With more, each key still comes first and last, and each pair in both orders.
    """

    label: str
    path: Path
    ordered_paths: set[Path]
    has_fixed_keys: bool = False
    permutation: int = 0

    @staticmethod
    def count_permutations(size: int) -> int:
        return 2 if size == 2 else 2 * min(size, MAX_ROTATIONS)

    def arrange(self, keys: list[T], *, is_loop: bool = True) -> list[T]:
        """Return ``keys`` in the order under test, and log the use unless it is evidently independent of order."""
        if len(keys) < 2 or not iteration_logs:
            return keys
        frame = find_model_frame()
        if is_loop and is_order_independent(frame):
            return keys
        log = iteration_logs[-1]
        size, where = log.get(self) or (0, f"{frame.f_code.co_filename}:{frame.f_lineno}")
        log[self] = max(size, len(keys)), where
        shift = self.permutation // 2 % len(keys)
        return (keys[shift:] + keys[:shift])[:: -1 if self.permutation % 2 else 1]

    def note_reordering(self, where: Callable[[], str]) -> None:
        """Handle the assignment of fixed keys in another order: restart, to test the functions that iterate."""
        if _restartable_runs and self.path not in self.ordered_paths:
            self.reject_use(where())

    def reject_use(self, where: str) -> NoReturn:
        """Raise `DictOrderError` for an iteration whose result depends on the order."""
        cause, remedy = (
            ("a transition assigns its keys in another order", "assign the keys in their initial order")
            if self.has_fixed_keys
            else ("the state does not store that order", "make the dict a collections.OrderedDict")
        )
        error = DictOrderError(
            f"the result depends on the insertion order of '{self.label}', but {cause}",
            where=where,
            remedy=f"{remedy}, or use sorted() or choose()",
        )
        error.path, error.ordered_paths = self.path, self.ordered_paths
        raise error
