"""Tests whether a model function depends on the order of a dict, by running it with the keys in other orders."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.dict_order import iteration_logs
from zabcheck.checker.evaluation.probe import Probe

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.dsl.primitives import StateAccessor
    from zabcheck.checker.evaluation.dict_order import UnknownOrder


class OrderProbe(Probe):
    """Runs the order test."""

    def require_order_independence(self, instance: Instance, states: Sequence[StateAccessor]) -> None:
        """Raise `DictOrderError` if the outcomes of ``instance`` in ``states`` depend on the order of a dict."""
        self._run_memoized(self._compare_orders, instance, states)

    def _compare_orders(self, instance: Instance) -> None:
        """Vary the order of one dict at a time, and compare the outcomes of all choices with the canonical order's."""
        log: dict[UnknownOrder, tuple[int, str]] = {}
        iteration_logs.append(log)
        try:
            expected = self._list_outcomes(instance)
            for order, (size, where) in list(log.items()):
                try:
                    for order.permutation in range(1, order.plan_test(size)):  # noqa: B020 - restored below
                        if self._match(expected, self._list_outcomes(instance)) is None:
                            order.reject_use(where)
                finally:
                    order.permutation = 0
        finally:
            iteration_logs.pop()
