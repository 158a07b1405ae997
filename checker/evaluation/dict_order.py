"""The insertion order of dicts, which is part of the state only if the model depends on it.

Storing the order of every dict would multiply the states of models that ignore it. A dict therefore starts without an
order, and `order_probe` tests each function that iterates over it. If the order matters, the search restarts and
stores it.

A command that cannot restart, such as a search with a checkpoint, refuses the model instead. A dict with fixed keys has
its initial order; if a step assigns the keys in another order, a function that depends on the order is refused. If the
test only samples the orders, the result says so.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from itertools import permutations
from math import factorial
from typing import Any, NoReturn
from weakref import WeakKeyDictionary

from zabcheck.checker.dsl.assignments import find_model_frame
from zabcheck.checker.errors import ContractError
from zabcheck.checker.evaluation.iteration_sites import is_order_independent

Path = tuple[Any, ...]

# All orders of a dict are tested if it has at most this many keys.
MAX_EXHAUSTIVE_KEYS = 6
# Per dict and evaluator: the orders of more than three keys that are tested before the test falls back to rotations.
MAX_EXHAUSTIVE_ORDERS = 30_000
# Otherwise, at most this many keys are tested in the first position.
MAX_ROTATIONS = 8

# One log for each running model function: for each dict that it iterated over, the largest size and the first line.
iteration_logs: list[dict[UnknownOrder, tuple[int, str]]] = []

_ordered_paths: WeakKeyDictionary[object, set[Path]] = WeakKeyDictionary()
_restartable_runs: list[None] = []
_sampled_labels: list[set[str]] = []


def get_ordered_paths(model: object) -> set[Path]:
    """Return the paths of the model's dicts whose order an earlier search found to be significant."""
    return _ordered_paths.setdefault(model, set())


class DictOrderError(ContractError):
    """The order of a dict matters, but is not stored. Adding ``path`` to ``ordered_paths`` may resolve the error."""

    ordered_paths: set[Path]
    path: Path


def restart_on_dict_order[T](run: Callable[[], T], rerun: Callable[[], T] | None = None) -> T:
    """Call ``run``, which builds its own evaluator, again whenever the order of another dict proves significant.

    ``rerun`` replaces it in the repeated calls.
    """
    _restartable_runs.append(None)
    try:
        while True:
            try:
                return run()
            except DictOrderError as error:
                if error.path in error.ordered_paths:
                    raise
                error.ordered_paths.add(error.path)
                run = rerun or run
    finally:
        _restartable_runs.pop()


@contextmanager
def collect_sampled_dicts() -> Iterator[set[str]]:
    """Collect the labels of the dicts for which only some orders are tested."""
    _sampled_labels.append(set())
    try:
        yield _sampled_labels[-1]
    finally:
        _sampled_labels.pop()


def note_sampled_dicts(labels: Iterable[str]) -> None:
    """Add to the sets of `collect_sampled_dicts`."""
    for collected in _sampled_labels:
        collected.update(labels)


@cache
def _list_permutations(size: int) -> list[tuple[int, ...]]:
    return list(permutations(range(size)))


@dataclass(eq=False)
class UnknownOrder:
    """A dict whose insertion order is not stored.

    ``permutation`` selects the order of iteration. If ``is_exhaustive``, it is an index into all permutations.
    Otherwise the keys are rotated by half of it, then reversed if it is odd, so each pair occurs in both orders.
    """

    label: str
    path: Path
    ordered_paths: set[Path]
    has_fixed_keys: bool = False
    permutation: int = 0
    is_exhaustive: bool = True
    tested_orders: int = 0

    def plan_test(self, size: int) -> int:
        """Choose the orders in which to test ``size`` keys, and return their number."""
        self.is_exhaustive = size <= 3 or (
            size <= MAX_EXHAUSTIVE_KEYS and self.tested_orders < MAX_EXHAUSTIVE_ORDERS
        )
        if self.is_exhaustive:
            self.tested_orders += factorial(size) if size > 3 else 0
            return factorial(size)
        note_sampled_dicts([self.label])
        return 2 * min(size, MAX_ROTATIONS)

    def arrange[T](self, keys: list[T], *, is_loop: bool = True) -> list[T]:
        """Return ``keys`` in the order under test, and log the use unless it is evidently independent of order."""
        if len(keys) < 2 or not iteration_logs:
            return keys
        frame = find_model_frame()
        if is_loop and is_order_independent(frame):
            return keys
        log = iteration_logs[-1]
        size, where = log.get(self) or (0, f"{frame.f_code.co_filename}:{frame.f_lineno}")
        log[self] = max(size, len(keys)), where
        if self.is_exhaustive and len(keys) <= MAX_EXHAUSTIVE_KEYS:
            orders = _list_permutations(len(keys))
            return [keys[index] for index in orders[self.permutation % len(orders)]]
        shift = self.permutation // 2 % len(keys)
        return (keys[shift:] + keys[:shift])[:: -1 if self.permutation % 2 else 1]

    def note_reordering(self, where: Callable[[], str]) -> None:
        """Handle the assignment of fixed keys in another order: restart, to test the functions that iterate."""
        if _restartable_runs and self.path not in self.ordered_paths:
            self.reject_use(where())

    def reject_use(self, where: str) -> NoReturn:
        """Raise `DictOrderError` for an iteration whose result depends on the order."""
        cause, remedy = (
            (
                "a transition assigns its keys in another order",
                "assign the keys in their initial order, use a collections.OrderedDict of immutable values",
            )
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
