"""The scope of each walk: the caller's, with the other options drawn by the model's `Model.varies` function.

An option is not drawn if the caller sets it, or if a variant or a property needs a certain value. None is drawn for a
model from `Model.make_preset`, or if the caller passes a scope object.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import list_options
from zabcheck.checker.errors import ContractError, UsageError, locate_function
from zabcheck.checker.evaluation.evaluator import call_model_function
from zabcheck.checker.suggestions import format_suggestion

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.exploration.query import Query

# Preparing a scope takes as long as a walk, so this many consecutive walks share their options.
WALKS_PER_SCOPE = 4
MAX_DRAWS = 200
_SUBJECT = "the @model.varies function"


@dataclass(frozen=True)
class DrawnScope:
    """The drawn options of some walks, and the problem in their scope."""

    options: Mapping[str, Any]
    problem: Problem


class ScopeSource:
    """Draws scopes for ``query``, whose own scope is that of ``problem``. Without a query, all options are fixed."""

    def __init__(self, problem: Problem, query: Query | None, seed: int) -> None:
        self._base, self._seed = DrawnScope({}, problem), seed
        self._scope = query.scope if query else None
        self._draw = problem.model.draw_options if query and query.draws_options else None
        self._defaults = {option.name: option.default for option in list_options(problem.model.scope)}
        # A variant or a selected property may have set an option that the caller has not.
        model, options = problem.model, problem.options
        selected = [model.properties[name] for name in (*options.properties, options.witness) if name]
        needs = [each.needs for each in selected] + [model.variants[name].needs for name in problem.variants]
        needed = frozenset[str]().union(*needs)
        self._fixed = {
            name
            for name, default in self._defaults.items()
            if not query or name in query.given | needed or getattr(query.scope, name) != default
        }
        self._latest = -1, self._base

    def get(self, walk: int) -> DrawnScope:
        """Return the scope of the walk with this number."""
        group = (walk - 1) // WALKS_PER_SCOPE
        if self._draw and self._latest[0] != group:
            self._latest = group, self._draw_valid_scope(Random(f"options {self._seed} {group}"))
        return self._latest[1]

    def build(self, options: Mapping[str, Any], properties: tuple[str, ...] | None = None) -> DrawnScope:
        """Return the scope with these options, to check ``properties``; raise `UsageError` if it is invalid."""
        base = self._base.problem
        scope = base.model.varied(replace(self._scope, **options), base.variants) if options else base.scope  # type: ignore[type-var]
        return DrawnScope(options, base.derive(scope, properties))

    def _draw_valid_scope(self, random: Random) -> DrawnScope:
        for _ in range(MAX_DRAWS):
            try:
                return self.build(self._draw_options(random))
            except UsageError as error:
                latest = error
        raise UsageError(
            f"{_SUBJECT} drew no valid options in {MAX_DRAWS} attempts: {latest.message}",
            hint=latest.hint or "set fewer options, or correct the function",
        )

    def _draw_options(self, random: Random) -> dict[str, Any]:
        draw = self._draw
        assert draw is not None  # noqa: S101 - tested by the caller
        where, usage = (
            locate_function(draw),
            "the function must take a random.Random and return a dict of options",
        )
        drawn = call_model_function(_SUBJECT, lambda: draw(random), where, usage)
        if not isinstance(drawn, Mapping):
            raise ContractError(f"{_SUBJECT} returned {drawn!r}", where=where, remedy=usage)
        for name in drawn.keys() - self._defaults.keys():
            raise ContractError(
                f"{_SUBJECT} returned '{name}', which is not an option of the scope",
                where=where,
                remedy=format_suggestion(str(name), self._defaults) or "declare the field with option()",
            )
        return {name: drawn[name] for name in self._defaults if name in drawn and name not in self._fixed}
