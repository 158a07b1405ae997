"""Builds the `EnsembleView` of each state of a run, for a model that has an `EnsembleSpec`."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.ensemble_view import GuaranteeView
from zabcheck.checker.evaluation.selection import build_selection

if TYPE_CHECKING:
    from zabcheck.checker.dsl.ensemble_view import EnsembleSpec, EnsembleView, ServerView
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State


_CACHE_SIZE = 1024  # states; consecutive requests of the explorer share most of their path


class EnsembleViewBuilder:
    """Builds the views of the runs of one model in one scope."""

    def __init__(self, evaluator: Evaluator, spec: EnsembleSpec) -> None:
        self._evaluator, self._spec = evaluator, spec
        model = evaluator.model
        self._claims = {
            name: claim
            for name, claim in spec.guarantees.items()
            if model.property_name(name) in model.properties
        }
        # The picture shows the guarantees even if the search selected other properties.
        self._selection = build_selection(model, evaluator.scope, self._claims)
        self._describe = lru_cache(_CACHE_SIZE)(self._describe_state)

    def build(self, states: Sequence[State], path: Sequence[PathStep]) -> tuple[EnsembleView, ...]:
        """Return one view per state."""
        views = [self._describe(states[0])]
        for step, state in zip(path, states[1:], strict=True):
            before, view = views[-1], self._describe(state)
            transition = self._evaluator.model.transitions[step.instance.name]
            actor, is_action = transition.get_actor(step.instance), transition.name in self._spec.actions
            servers = tuple(
                _mark_removed(old, new, keeps_earlier=not is_action)
                for old, new in zip(before.servers, view.servers, strict=True)
            )
            lost = (
                Counter(before.messages) - Counter(view.messages)
                if is_action or transition.fault
                else Counter()
            )
            name = "" if actor is None else self._evaluator.render_value(actor)
            views.append(replace(view, servers=servers, lost_messages=tuple(lost.elements()), actor=name))
        return tuple(views)

    def _describe_state(self, state: State) -> EnsembleView:
        guarantees = tuple(self._evaluate_guarantee(state, *item) for item in self._claims.items())
        return replace(self._spec.describe(self._evaluator.load_proxy(state)), guarantees=guarantees)

    def _evaluate_guarantee(self, state: State, name: str, claim: str) -> GuaranteeView:
        key = self._evaluator.model.property_name(name)
        if reason := self._selection.unchecked.get(key):
            return GuaranteeView(name, claim, "not checked", reason)
        for prop, instance in self._selection.predicates:
            if prop.name == key and not (result := self._evaluator.evaluate(state, prop, instance)):
                return GuaranteeView(name, claim, "violated", str(result) if isinstance(result, str) else "")
        return GuaranteeView(name, claim, "holds")


def _mark_removed(old: ServerView, new: ServerView, *, keeps_earlier: bool) -> ServerView:
    """Return ``new`` with the entries of ``old`` that it lacks, and the committed ones that ``old`` had lost.

    With ``keeps_earlier``, the uncommitted entries that ``old`` had lost stay too.
    """
    present = {(entry.zxid, entry.value) for entry in new.log}
    earlier = (*old.log, *(entry for entry in old.removed if keeps_earlier or entry.is_committed))
    return replace(new, removed=tuple(entry for entry in earlier if (entry.zxid, entry.value) not in present))
