"""The result of ``get_children()``. ZooKeeper guarantees no order, so the checker chooses one when code observes it."""

import builtins
from collections.abc import Callable, Iterable
from functools import wraps
from itertools import permutations
from types import BuiltinFunctionType, FunctionType, MethodDescriptorType
from typing import Any

from zabcheck.testing.kazoo.scheduler import StateHashable, get_scheduler

# Every order of this many children is explored.
MAX_PERMUTED_CHILDREN = 4

_sorted = sorted


def list_orders(names: list[str]) -> list[tuple[str, ...]]:
    """Return the orders to explore, starting with the given one.

    For a long list these are its rotations and their reverses, which put any three names in all six orders.
    """
    if len(names) <= MAX_PERMUTED_CHILDREN:
        return list(permutations(names))
    return [(*order[n:], *order[:n]) for order in (names, names[::-1]) for n in range(len(names))]


class ChildList(list[str], StateHashable):  # noqa: PLW1641 - lists are unhashable
    """A list of distinct names whose order is chosen by the first operation that depends on it."""

    def __init__(self, names: Iterable[str] = (), path: str | None = None) -> None:
        super().__init__(names)
        self._unordered_path = path  # the parent's path, until the order is chosen

    def list_state(self) -> list[Any]:
        return [self._unordered_path is None, *list.__iter__(self)]

    def choose_order(self) -> None:
        """Let the checker choose the order, unless it is already fixed."""
        path, self._unordered_path = self._unordered_path, None
        if path is not None and len(self) > 1:
            orders = {", ".join(order): order for order in list_orders(list.copy(self))}
            chosen = get_scheduler().choose(list(orders), f"the children of {path} are listed in the order")
            list.__setitem__(self, slice(None), orders[chosen])

    def has_unique_order(self, key: Any) -> bool:
        """Return whether the order is still open and sorting by ``key`` would not reveal it."""
        if self._unordered_path is None:
            return False
        if key is None:
            return True
        if not _is_pure(key):
            return False
        keys = _sorted(map(key, list.__iter__(self)))
        return all(keys[n - 1] < keys[n] for n in range(1, len(keys)))

    def sort(self, *, key: Any = None, reverse: bool = False) -> None:
        if self.has_unique_order(key):
            self._unordered_path = None
        self.choose_order()
        super().sort(key=key, reverse=reverse)

    def __eq__(self, other: object) -> bool:
        if isinstance(other, list) and len(self) == len(other):
            self.choose_order()
            if isinstance(other, ChildList):
                other.choose_order()
        return super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __radd__(self, other: list[str]) -> list[str]:
        return list.__add__(other, self.copy()) if isinstance(other, list) else NotImplemented

    def __reduce_ex__(self, _protocol: object) -> tuple[Any, ...]:
        return list, (self.copy(),)


def _order_first(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a method of `list` that depends on the order of its operands."""

    @wraps(method)
    def call(*operands: Any) -> Any:
        for operand in operands:
            if isinstance(operand, ChildList):
                operand.choose_order()
        return method(*operands)

    return call


# Length, membership, count(), remove() and clear() do not depend on the order.
for _name in (
    *("append", "copy", "extend", "index", "insert", "pop", "reverse"),
    *(f"__{name}__" for name in ("iter", "reversed", "getitem", "setitem", "delitem", "repr")),
    *(f"__{name}__" for name in ("add", "iadd", "mul", "rmul", "imul", "lt", "le", "gt", "ge")),
):
    setattr(ChildList, _name, _order_first(getattr(list, _name)))


def _is_pure(key: Any) -> bool:
    """Return whether a sort key uses only string methods and conversions, so that the order of its calls is hidden."""
    if not isinstance(key, FunctionType):
        return key in (int, float, str, len) or (
            isinstance(key, (MethodDescriptorType, BuiltinFunctionType))
            and key is getattr(str, key.__name__, None)
        )
    names = key.__code__.co_names
    return not (key.__closure__ or key.__defaults__) and all(
        name not in key.__globals__ and (name in ("int", "float", "str", "len") or hasattr(str, name))
        for name in names
    )


def _sort(items: Any, /, *, key: Any = None, reverse: bool = False) -> list[Any]:
    """Replace `sorted`, which would choose an order only to discard it."""
    if type(items) is ChildList and items.has_unique_order(key):
        items = list.copy(items)
    return _sorted(items, key=key, reverse=reverse)


PATCHES: list[tuple[Any, str, Any]] = [(builtins, "sorted", _sort)]
