"""Checks that a query's model refines abstract Zab, for ``zabcheck refine`` and the standard suite."""

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import INTERRUPTED, StopReason
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.property_catalog import PropertyLabels
from zabcheck.checker.exploration.early_stop import SEARCH_GRACE, build_unstarted_result
from zabcheck.checker.exploration.problem import Options, Problem
from zabcheck.checker.exploration.watchdog import run_within_limits
from zabcheck.checker.proof.refinement import check_refinement
from zabcheck.checker.result import REFINEMENT_PROPERTY, PropertyResult
from zabcheck.model.abstract import THEORY
from zabcheck.model.abstract.refinements import REFINEMENTS

if TYPE_CHECKING:
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.proof.result import RefinementResult
    from zabcheck.checker.result import CheckResult

_UNDECIDED = PropertyResult(
    "not checked",
    PropertyKind.STEP.value,
    "The model follows the protocol proved by `zabcheck prove`.",
    fault="take a step that abstract Zab forbids",
)


def check_every_step(query: Query, max_steps: int | None = None) -> RefinementResult:
    """Check all steps in the query's scope, under its limits and with its progress listener."""
    # Selecting no property would select all of them.
    invariant = next(
        p.name
        for p in query.model.properties.values()
        if p.kind is PropertyKind.INVARIANT and p.is_applicable(query.scope)
    )
    options = Options((invariant,), query.options.limits, on_progress=query.options.on_progress)
    problem = Problem(query.model, query.varied_scope, options, query.variants)
    return check_refinement(problem, THEORY, REFINEMENTS[query.model.base.name], max_steps)


def check_as_property(query: Query) -> CheckResult:
    """Check all steps, and return the outcome as that of the property ``Refinement``. Pairs count as states."""
    started = time.monotonic()

    def check() -> RefinementResult | StopReason:
        return check_every_step(query)

    outcome = run_within_limits(check, lambda reason: reason, grace=SEARCH_GRACE)
    reason = outcome if isinstance(outcome, StopReason) else outcome.stop_reason
    result = replace(
        build_unstarted_result(query, "interpreted", reason or INTERRUPTED, time.monotonic() - started),
        workers=1,
        store="exact",
        subject=query.subject,
        chosen=query.chosen,
        properties={REFINEMENT_PROPERTY: _UNDECIDED},
        labels=PropertyLabels({**query.labels, REFINEMENT_PROPERTY: REFINEMENT_PROPERTY}),
    )
    if isinstance(outcome, StopReason):
        return result
    result = replace(
        result, distinct_states=outcome.pairs, generated_states=outcome.edges, depth=outcome.depth
    )
    if outcome.verdict == "incomplete":
        return result
    return replace(
        result,
        verdict=outcome.verdict,
        reason="",
        stop_reason=None,
        properties={REFINEMENT_PROPERTY: replace(_UNDECIDED, verdict=outcome.verdict)},
        counterexample=outcome.misstep.trace if outcome.misstep else None,
    )
