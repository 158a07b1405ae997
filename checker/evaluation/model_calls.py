"""Calls transitions and properties, and rejects the uses of state objects that would behave differently in Python."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.assignments import assignment_logs, reject_lost_writes
from zabcheck.checker.evaluation.dict_order import DictOrderError, iteration_logs

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.dsl.declarations import Instance


def call_transition(instance: Instance, state: Any) -> Any:
    """Call a transition instance on the root proxy ``state``."""
    probe = getattr(state, "_order_probe_", None)
    log: dict[Any, Any] = {}
    assignment_logs.append(log)
    try:
        if probe is None:
            return instance.function(state, *instance.arguments)
        return _call_with_order_test(instance, (state,), (probe.accessor.snapshot(),))
    finally:
        assignment_logs.pop()
        if log:  # also after a false guard, which may have read the field that a write did not reach
            reject_lost_writes(log)


def call_property(instance: Instance, states: Sequence[Any]) -> Any:
    """Call a property instance on the read-only root proxies ``states``."""
    if getattr(states[0], "_order_probe_", None) is None:
        return instance.function(*states, *instance.arguments)
    return _call_with_order_test(instance, states, [state._order_probe_.accessor for state in states])


def _call_with_order_test(instance: Instance, states: Sequence[Any], accessors: Sequence[Any]) -> Any:
    """Call ``instance``. If it iterates over a dict, test other orders on ``accessors``, which hold its inputs."""
    log: dict[Any, Any] = {}
    iteration_logs.append(log)
    try:
        return instance.function(*states, *instance.arguments)
    except (DictOrderError, KeyboardInterrupt):
        log.clear()
        raise
    finally:
        iteration_logs.pop()
        if log:  # also after a false guard or an error, which may be due to the order
            states[0]._order_probe_.require_order_independence(instance, accessors)
