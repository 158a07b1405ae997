"""Wraps a model as a Hypothesis state machine, which draws random steps and shrinks a violating run.

Hypothesis is an optional dependency, and is imported only when a machine is built.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import nullcontext
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.model import DEADLOCK, has_user_code
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.assertion_log import explain_discarded
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.evaluation.sharing import track_sharing
from zabcheck.checker.exploration.pass_rule import UNDECLARED_END
from zabcheck.checker.exploration.problem import Options
from zabcheck.checker.exploration.query import build_query
from zabcheck.checker.stepping.stepper import SAFETY_KINDS, Stepper

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.selection import Selection
    from zabcheck.checker.exploration.query import Query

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
    instance and its choices. The safety properties are checked after each step. A run also fails at an undeclared end,
    if an assertion fails in a step that a later guard disables, or if the copying of a shared object changes a result.

    Args:
        model: the model to run.
        scope: the bounds, as `check` takes them.
        variant: the name of a variant of the model, or several, applied in order.
        properties: the names of the properties to check; all if empty.

    Raises:
        UsageError: Hypothesis is not installed, a name is unknown, the scope is invalid, another module shadows one
            of the model, or the runs cannot check a named property, such as a goal, or any property.
    """
    try:
        from hypothesis import stateful  # noqa: PLC0415 - optional
        from hypothesis import strategies as st  # noqa: PLC0415
    except ImportError as error:
        raise UsageError("state_machine() needs Hypothesis", hint="run `pip install hypothesis`") from error
    from zabcheck.model_loader import load_model  # noqa: PLC0415 - a higher layer

    query = build_query(load_model(model), scope, Options(properties=tuple(properties)), variant)
    selected = query.options.properties
    _require_checked_properties(query, build_selection(model, query.varied_scope, selected))
    declares_ends = any(prop.kind is PropertyKind.FINAL for prop in model.properties.values())
    if not declares_ends:
        model, selected = model.forbid_ends(), selected and (*selected, DEADLOCK)
    with track_sharing(model) if has_user_code(model) else nullcontext():
        stepper = Stepper(model, query.varied_scope, selected)
    instances = stepper.evaluator.selection.transitions

    @lru_cache(_STATE_CACHE_SIZE)
    def list_doubts(state: State) -> list[str]:
        """Return why a run through ``state`` cannot pass. Shrinking needs an answer that ignores earlier runs."""
        discarded = stepper.evaluator.assertion_log.discarded
        discarded.clear()
        for instance in instances:
            list(stepper.evaluator.successors(state, instance))
        is_undeclared_end = not declares_ends and stepper.get_status(state, DEADLOCK).violated
        doubts = [*explain_discarded(discarded), *([UNDECLARED_END] if is_undeclared_end else [])]
        return [doubt.with_remedy for doubt in doubts]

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
            """Fail if the current state or the last step violates a property, or leaves a doubt."""
            false = [status for status in stepper.evaluate_properties(self.state) if status.violated]
            if violations := [str(each) for each in false if declares_ends or each.prop.name != DEADLOCK]:
                raise AssertionError("; ".join(violations))
            if doubts := list_doubts(self.state):
                raise AssertionError(f"inconclusive: {'; '.join(doubts)}")

    if len(stepper.initial) > 1:

        def begin(self: Any, root: int) -> None:
            self.state = stepper.initial[root]

        initialize = stateful.initialize(root=st.sampled_from(range(len(stepper.initial))))
        Machine.begin = initialize(begin)
    return Machine


def _require_checked_properties(query: Query, selection: Selection) -> None:
    """Raise `UsageError` unless single runs can check each named property, and at least one."""
    checked = {prop.name for prop in selection.checked if prop.kind in SAFETY_KINDS}
    for name in query.options.properties:
        if why := selection.unchecked.get(name):
            raise UsageError(f"the machine cannot check {query.labels[name]}, because it {why}")
        if name not in checked:
            raise UsageError(f"one run cannot decide {query.labels[name]}", hint="use check()")
    if not checked:
        raise UsageError(
            "the machine checks no property, because none is about safety within these bounds",
            hint="declare one with `@model.invariant()`, or use check()",
        )
