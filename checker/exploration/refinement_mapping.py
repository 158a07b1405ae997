"""Checks that one model implements another under a refinement mapping (Abadi and Lamport), for safety only.

Refinement is expressed as an invariant on initial states and a step property, so every engine and report supports it.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import diff_states
from zabcheck.checker.dsl.declarations import Instance, Property, PropertyKind
from zabcheck.checker.dsl.primitives import because, preserve_step_records
from zabcheck.checker.dsl.scope import list_options
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import Selection

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State

SUCCESSOR_CACHE_SIZE = 1 << 16


@dataclass(frozen=True, kw_only=True)
class RefinementProperty(Property):
    """The initial-state or the step condition of a refinement. Its ``function`` is the refinement mapping."""

    model: Model[Any]
    specification: Model[Any]
    map_scope: Callable[[Any], Any] | None

    def instantiate(self, scope: object) -> list[Instance]:
        """Return the single predicate that checks this condition in ``scope``."""
        mapped = _MappedSpecification(
            self.specification, (self.map_scope or self._copy_shared_options)(scope), self.function
        )
        if self.kind is PropertyKind.STEP:
            return [Instance(self.name, mapped.check_step, ())]
        # An invariant cannot tell whether a state is initial, so it forbids the images of the offending initial states.
        illegal_initial = set(map(mapped.map_state, self.model.initial_states(scope))) - set(
            mapped.evaluator.initial
        )
        return [Instance(self.name, lambda state: mapped.check_initial_state(state, illegal_initial), ())]

    def _copy_shared_options(self, scope: object) -> Any:
        """Return the specification's scope, with the values of the options that both scopes have."""
        names = (option.name for option in list_options(self.specification.scope))
        return self.specification.scope(
            **{name: getattr(scope, name) for name in names if hasattr(scope, name)}
        )


class _MappedSpecification:
    """The transitions of a specification in one scope, and the mapping from concrete states to its states."""

    def __init__(self, specification: Model[Any], scope: Any, mapping: Callable[..., Any]) -> None:
        steps = [
            i for t in specification.transitions.values() if not t.is_constraint for i in t.instantiate(scope)
        ]
        self.evaluator = Evaluator(
            specification, scope, Selection(tuple(steps), (), (), (), frozenset(), (), {})
        )
        self._name, self._mapping = specification.name, mapping
        self._cached_successors = lru_cache(SUCCESSOR_CACHE_SIZE)(self._successors)

    def map_state(self, concrete: Any) -> State:
        """Return the specification state to which a concrete state maps."""
        mapped = self._mapping(concrete, self.evaluator.scope)
        return self.evaluator.schema.flatten(
            mapped, f"the result of '{self._mapping.__name__}'", is_image=True
        )

    def check_initial_state(self, concrete: Any, illegal_initial: set[State]) -> bool | because:
        """Return true unless the state maps to one of ``illegal_initial``, which the specification cannot start in."""
        if (state := self.map_state(concrete)) not in illegal_initial:
            return True
        differing = diff_states(self.evaluator, self.evaluator.initial[0], state)
        return because(
            f"{self._name} has no initial state with {', '.join(f'{c.field} = {c.after}' for c in differing)}"
        )

    def check_step(self, before: Any, after: Any) -> bool | because:
        """Return true if a concrete step maps to a step of the specification, or stutters there."""
        source, target = self.map_state(before), self.map_state(after)
        if source == target or target in self._cached_successors(source):
            return True
        description = ", ".join(
            f"{c.field} from {c.before} to {c.after}" for c in diff_states(self.evaluator, source, target)
        )
        return because(f"no enabled step of {self._name} changes {description}")

    def _successors(self, state: State) -> set[State]:
        evaluator = self.evaluator
        with preserve_step_records():
            return {
                after
                for step in evaluator.selection.transitions
                for _, after in evaluator.successors(state, step)
            }
