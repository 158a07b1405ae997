"""A stepper for which an exception in a transition or property is a fact about a state, which the user can inspect."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import ContractError
from zabcheck.checker.stepping.stepper import PropertyStatus, Stepper

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance, Property
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.stepping.stepper import Successor


class TolerantStepper(Stepper):
    """Omits the steps that raise an exception, and sets `PropertyStatus.error` of the properties that do."""

    def __init__(
        self, model: Model[Any], scope: Any, properties: Iterable[str] = (), variants: Iterable[str] = ()
    ) -> None:
        super().__init__(model, scope, properties, variants)
        self._step_errors: dict[State, dict[str, str]] = {}

    def list_errors(self, state: State) -> list[str]:
        """Describe each exception that a step or property raises in ``state``."""
        self.list_successors(state)
        steps = self._step_errors.get(state, {})
        # The test for a deadlock takes the steps too.
        others = [each.error for each in self.evaluate_properties(state) if each.error not in steps.values()]
        return [*(f"{name}: {error}" for name, error in steps.items()), *filter(None, others)]

    def _iterate_outcomes(self, state: State, instance: Instance) -> Iterator[Successor]:
        try:
            yield from super()._iterate_outcomes(state, instance)
        except ContractError as error:
            self._step_errors.setdefault(state, {})[self.format_step(instance)] = str(error)

    def _evaluate_property(self, state: State, prop: Property) -> PropertyStatus:
        try:
            return super()._evaluate_property(state, prop)
        except ContractError as error:
            return PropertyStatus(prop, False, {}, "", str(error))
