"""Runs the scopes of the standard suite."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.exploration.watchdog import enforce_limits
from zabcheck.checks.abstract_refinement import check_as_property
from zabcheck.checks.suite import summarize_suite
from zabcheck.model.zookeeper.presets import suite

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult


def run_suite(
    queries: Sequence[Query],
    run: Callable[[Query], CheckResult],
    refine: Callable[[Query], CheckResult] = check_as_property,
) -> tuple[CheckResult, Query | None]:
    """Check the scopes with ``run``, or with ``refine`` if they check refinement. They share the time limit.

    Return the result of the first scope that does not hold, with its query. If all hold, return their combined result
    and ``None``.
    """
    results: list[CheckResult] = []
    with enforce_limits(queries[0].options.limits):
        for scope, query in zip(suite.SCOPES, queries, strict=True):
            results.append((refine if scope.refines else run)(query))
            if results[-1].verdict != "holds":
                break
    return summarize_suite(queries, results)
