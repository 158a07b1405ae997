"""Wraps a model as a Hypothesis state machine, which draws random steps and shrinks a violating run.

Hypothesis is an optional dependency, and is imported only when a machine is built.
"""

from __future__ import annotations

import sys
import warnings
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.assertion_log import describe_discarded
from zabcheck.checker.exploration.problem import Options
from zabcheck.checker.exploration.query import build_query
from zabcheck.checker.stepping.stepper import SAFETY_KINDS, Stepper
from zabcheck.running_test import warn_running_test

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State

_STATE_CACHE_SIZE = 4096


def state_machine(
    model: Model[Any],
    scope: Any = None,
    *,
    variant: str | Sequence[str] = (),
    properties: Iterable[str] = (),
) -> Any:
    """Return a `RuleBasedStateMachine` class that takes the steps of ``model`` in ``scope``.

    pytest and unittest collect ``state_machine(model).TestCase``. Its rule ``take`` draws an enabled transition
    instance and its choices. The safety properties are checked after each step; a single run cannot decide goals or
    liveness, so naming one gives a warning. So does checking no property, or an assertion that fails in a step that a
    later guard disables.

    Args:
        model: the model to run.
        scope: the bounds, as `check` takes them.
        variant: the name of a variant of the model, or several, applied in order.
        properties: the names of the properties to check; all if empty.

    Raises:
        UsageError: Hypothesis is not installed, a name is unknown, the scope is invalid, or another module
            shadows one of the model.
    """
    try:
        from hypothesis import stateful  # noqa: PLC0415 - optional
        from hypothesis import strategies as st  # noqa: PLC0415
    except ImportError as error:
        raise UsageError("state_machine() needs Hypothesis", hint="run `pip install hypothesis`") from error
    from zabcheck.model_loader import load_model  # noqa: PLC0415 - a higher layer

    query = build_query(load_model(model), scope, Options(properties=tuple(properties)), variant)
    stepper = Stepper(model, query.varied_scope, query.options.properties)
    selection = stepper.evaluator.selection
    checked = {prop.name for prop in selection.checked if prop.kind in SAFETY_KINDS}
    for name in (name for name in query.options.properties if name not in checked):
        reason = (
            f"it {why}" if (why := selection.unchecked.get(name)) else "one run cannot decide it; use check()"
        )
        warnings.warn(f"selecting {query.labels[name]} has no effect, because {reason}", stacklevel=2)
    if not (checked or query.options.properties):
        warnings.warn(
            "the machine checks no property, because none is about safety within these bounds", stacklevel=2
        )
    instances = selection.transitions
    printed: set[str] = set()

    @lru_cache(_STATE_CACHE_SIZE)
    def group_successors(state: State) -> dict[Instance, dict[str, State]]:
        """Map each enabled instance to its successors by step name."""
        grouped: dict[Instance, dict[str, State]] = {}
        for successor in stepper.list_successors(state):
            grouped.setdefault(successor.step.instance, {})[successor.name] = successor.state
        return grouped

    @st.composite
    def steps(draw: Any) -> str:
        # Use one rule, and draw from all instances rather than from the enabled ones. A draw then keeps its meaning
        # when an earlier step is deleted, which lets shrinking reach a minimal run.
        enabled = group_successors(draw(st.runner()).state)
        instance = draw(st.sampled_from(instances).filter(enabled.__contains__))
        return str(draw(st.sampled_from(list(enabled[instance]))))

    class Machine(stateful.RuleBasedStateMachine):
        """One run of the model. Hypothesis prints the method names in its counterexamples."""

        def __init__(self) -> None:
            super().__init__()
            self.state: State = stepper.initial[0]

        @stateful.precondition(lambda self: bool(group_successors(self.state)))
        @stateful.rule(step=steps())
        def take(self, step: str) -> None:
            """Take the step with this name."""
            self.state = stepper.take_step(self.state, step).state

        @stateful.precondition(lambda self: not group_successors(self.state))
        @stateful.rule()
        def nothing_is_enabled(self) -> None:
            """Do nothing; Hypothesis requires an applicable rule in a terminal state."""

        @stateful.invariant()
        def properties_hold(self) -> None:
            """Fail if the current state or the last step violates a property."""
            if violations := [
                str(status) for status in stepper.evaluate_properties(self.state) if status.violated
            ]:
                raise AssertionError("; ".join(violations))

        def teardown(self) -> None:
            """Warn of assertions that failed in disabled steps. `warnings.warn` would fail under ``-W error``."""
            for text in describe_discarded(stepper.evaluator.assertion_log.discarded):
                if not warn_running_test(text) and text not in printed:
                    printed.add(text)
                    sys.stderr.write(f"zabcheck: warning: {text}\n")

    if len(stepper.initial) > 1:

        def begin(self: Any, root: int) -> None:
            self.state = stepper.initial[root]

        initialize = stateful.initialize(root=st.sampled_from(range(len(stepper.initial))))
        Machine.begin = initialize(begin)
    return Machine
