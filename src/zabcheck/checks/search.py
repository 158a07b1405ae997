"""The search of one model: prepares its query, runs it, and explains the result."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import fields, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import LIVENESS_KINDS, Model, PropertyKind, Variant
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.exploration.query import Query, build_query, exercise_guarantees, expose_known_loss
from zabcheck.checker.result import CheckResult, Remark, RemarkKind, append_remarks
from zabcheck.checker.run import build_resumed_query, decide, run_query
from zabcheck.checks.root_cause import add_root_causes

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Options
    from zabcheck.checker.exploration.simulation import Simulation


def accepts_zoo_cfg(model: Model[Any]) -> bool:
    """Return whether the model's scope has the fields that a ``zoo.cfg`` determines, and no ``quorum`` of its own."""
    names = {field.name for field in fields(model.scope)}
    return names >= {"servers", "observers", "quorum_system", "observer_numbers"} and "quorum" not in names


def _build_with_quorums(
    model: Model[Any], scope: object, options: Options | None, variant: str | Sequence[str]
) -> Query:
    if not (isinstance(scope, Mapping) and scope.get("quorum") and accepts_zoo_cfg(model)):
        return build_query(model, scope, options, variant)
    from zabcheck.checks.ensemble_query import build_ensemble_query  # noqa: PLC0415 - needed only with a zoo.cfg

    return build_ensemble_query(model, scope, options, variant)


def prepare_query(
    model: Model[Any],
    scope: object = None,
    options: Options | None = None,
    variant: str | Sequence[str] = (),
    build: Callable[..., Query] = _build_with_quorums,
    *,
    is_check: bool = True,
    is_search: bool = False,
) -> Query:
    """Return the query that ``build`` makes of the arguments of `zabcheck.check`, ready to run.

    Without ``is_check``, the command decides no guarantee, and so does not need the bounds that exercise them.
    ``is_search`` marks an exhaustive search, as opposed to random walks, a schedule or a stored trace.
    """

    def build_with(bounds: object) -> Query:
        query = build(model, bounds, options, variant)
        query = expose_known_loss(query) if is_search else query
        query = exercise_guarantees(query) if is_check else query
        # Run the variants' code now, while the caller's limits apply. No limit applies between the phases of a check.
        _ = query.subject
        if not query.options.compose:
            return query
        from zabcheck.checks.composition import prepare_composition  # noqa: PLC0415 - imports the model

        return prepare_composition(query)

    with model.use_own_modules():
        return build_resumed_query(build_with, scope)


def run_and_explain(
    query: Query, engine: str | None = None, simulation: Simulation | None = None
) -> CheckResult:
    """Run a prepared query, apply the pass rule, and annotate any counterexample with its root cause."""
    return decide(query, partial(_run, engine=engine, simulation=simulation))


def _run(query: Query, engine: str | None, simulation: Simulation | None) -> CheckResult:
    if simulation is not None:
        result = run_query(query, engine, simulation)
        return _explain_result(query.with_walk_options(result), result)
    if query.options.compose:
        from zabcheck.checks.composition import run_composition, run_part  # noqa: PLC0415 - imports the model

        return run_composition(query, partial(_search_by_priority, run=run_part, engine=engine))
    if query.model.name == "failover":
        from zabcheck.checks.reduction import run_reduced  # noqa: PLC0415 - imports the model

        return _search_by_priority(query, run_reduced, engine)
    return _search_by_priority(query, run_query, engine)


def _search_by_priority(
    query: Query, run: Callable[[Query, str | None], CheckResult], engine: str | None
) -> CheckResult:
    """Search exhaustively with ``run``, and explain the result.

    A known bug often violates a minor invariant long before it does harm. Its characteristic property is therefore
    checked first, and the others only if that property holds. Likewise, a variant that only goals catch is first
    checked against those goals, because an unreached goal fails a check only if the goal is selected.
    """
    result = None
    if priority := _select_priority_properties(query):
        options = replace(query.options, properties=priority)
        result = run(replace(query, options=options), engine)
    if result is None or result.verdict == "holds":
        result = run(query, engine)
    return _explain_result(query, replace(result, selected=query.options.properties))


def _explain_result(query: Query, result: CheckResult) -> CheckResult:
    """Add remarks on the variants, and the root causes of any counterexample."""
    return add_root_causes(query, append_remarks(result, *_explain_variants(query, result)))


def _select_priority_properties(query: Query) -> tuple[str, ...]:
    """Return the properties to check first for a single variant; none if the caller selected properties."""
    options = query.options
    if (
        len(query.variants) != 1
        or query.is_part  # most searches of the suite hold, and would run twice
        or options.properties
        or options.witness
        or options.all_violations
        or options.checkpoint
        or options.resume
    ):
        return ()
    bug, properties = query.model.variants[query.variants[0]], query.model.properties
    if all(name in properties and properties[name].kind is PropertyKind.GOAL for name in bug.caught_by):
        return bug.caught_by
    is_liveness = bug.caught_by and properties[bug.caught_by[0]].kind in LIVENESS_KINDS
    return bug.caught_by[:1] if bug.affects and (options.liveness or not is_liveness) else ()


def _explain_variants(query: Query, result: CheckResult) -> Iterator[str | Remark]:
    """Yield a remark for each harmless variant, and for each harmful variant that a passing check missed."""
    for name in query.variants:
        variant = query.model.variants[name]
        if variant.harmless:
            yield f"variant {name} is harmless by design: {variant.harmless}"
        elif variant.caught_by and result.verdict == "holds":
            yield from (Remark(RemarkKind.WARNING, text) for text in _explain_miss(query, result, variant))


def _explain_miss(query: Query, result: CheckResult, variant: Variant) -> Iterator[str]:
    """Yield the differences between a passing check and the check that catches ``variant``."""
    # `build_query` already reports conflicts with `variant.needs`; all other bounds are expected at their defaults.
    defaults = {field.name: field.default for field in fields(query.model.scope)}
    changed = {
        name: value
        for name, value in query.chosen.items()
        if name in defaults and name not in variant.needs and value != defaults[name]
    }
    if changed:
        expected = format_flags({name: defaults[name] for name in changed})
        yield f"{variant.name} is known to reproduce with {expected}, but {format_flags(changed)} was given"
    checked = {name for name, outcome in result.properties.items() if outcome.verdict != "not checked"}
    if checked.isdisjoint(variant.caught_by):
        names = ", ".join(query.labels[name] for name in variant.caught_by)
        yield f"the properties that detect {variant.name} were not checked: {names}"
