"""Calls transitions and properties, and detects the uses of state objects that would behave differently in Python."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.assignments import AssignmentLog, assignment_logs, reject_lost_writes
from zabcheck.checker.dsl.primitives import NotEnabled, choose, set_step_context
from zabcheck.checker.evaluation.dict_order import DictOrderError, iteration_logs
from zabcheck.checker.evaluation.sharing_probe import SharingProbe

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance


# What `call_transition` returns for a false guard. An exception is slow to pass through the callers.
DISABLED = object()


def call_transition(instance: Instance, state: Any) -> Any:
    """Call a transition instance on the root proxy ``state``; return its result, or `DISABLED`."""
    probe = getattr(state, "_probe_", None)
    log = AssignmentLog()
    assignment_logs.append(log)
    try:
        if probe is None:
            arguments = instance.arguments
            return instance.function(state, *arguments) if arguments else instance.function(state)
        if type(probe) is SharingProbe:
            return _call_with_tracking(instance, state, probe)
        return _call_with_order_test(instance, (state,), (probe.accessor.snapshot(),))
    except NotEnabled:
        return DISABLED
    finally:
        assignment_logs.pop()
        if log:  # also after a false guard, which may have read the field that a write did not reach
            if log.may_share and hasattr(state, "_sharing_"):
                state._sharing_.is_possible = True
            reject_lost_writes(log)


def call_property(instance: Instance, states: Sequence[Any]) -> Any:
    """Call a property instance on the read-only root proxies ``states``."""
    if (probe := getattr(states[0], "_probe_", None)) is None:
        return instance.function(*states, *instance.arguments)
    accessors = [state._probe_.accessor for state in states]
    if type(probe) is not SharingProbe:
        return _call_with_order_test(instance, states, accessors)
    probe.require_same_behavior(instance, accessors)
    return instance.function(*states, *instance.arguments)


class _ChoiceRecorder:
    """A step context that notes the choices of the context that it replaces, while the ``with`` block runs."""

    def __enter__(self) -> list[int]:
        self._context: Any = set_step_context(self)
        self.lift_bound = getattr(self._context, "lift_bound", None)
        self._taken: list[int] = []
        return self._taken

    def __exit__(self, *_: object) -> None:
        set_step_context(self._context)

    def choose(self, count: int) -> int:
        self._taken.append(self._context.choose(count))
        return self._taken[-1]

    def fail(self, name: str) -> None:
        self._context.fail(name)


def _call_with_tracking(instance: Instance, state: Any, probe: SharingProbe) -> Any:
    """Test and call a transition instance, and store which objects are shared after it."""
    groups_after = probe.require_same_behavior(instance, (probe.accessor,))
    with _ChoiceRecorder() as taken:
        result = instance.function(state, *instance.arguments)
    if options := groups_after.get(tuple(taken)):  # a run that goes on past a bound has none
        probe.accessor.write(probe.index, choose(options) if len(options) > 1 else next(iter(options)))
    return result


def _call_with_order_test(instance: Instance, states: Sequence[Any], accessors: Sequence[Any]) -> Any:
    """Call ``instance``. If it iterates over a dict, test other orders on ``accessors``, which hold its inputs."""
    log: dict[Any, Any] = {}
    iteration_logs.append(log)
    try:
        return instance.function(*states, *instance.arguments)
    except DictOrderError, KeyboardInterrupt:
        log.clear()
        raise
    finally:
        iteration_logs.pop()
        if log:  # also after a false guard or an error, which may be due to the order
            states[0]._probe_.require_order_independence(instance, accessors)
