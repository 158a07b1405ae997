"""``zabcheck check`` without a model: the standard suite."""

from __future__ import annotations

import shlex
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.checker.errors import CheckerError
from zabcheck.checker.result import REFINEMENT_PROPERTY, SUITE_NAME
from zabcheck.checks.abstract_refinement import check_as_property
from zabcheck.checks.suite import list_arguments, make_model_error, prepare_suite
from zabcheck.checks.suite_runner import run_suite
from zabcheck.cli.arguments import get_scope_overrides
from zabcheck.cli.checking.search_runner import search, show_progress
from zabcheck.cli.exit_status import print_stderr
from zabcheck.model.zookeeper.presets import failover
from zabcheck.option_parsing import parse_search_options

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.cli.arguments import CommandParser


def parse_suite(parser: CommandParser, arguments: Sequence[str]) -> tuple[argparse.Namespace, list[Query]]:
    """Return the parsed arguments and the suite's queries."""
    # With the options of `failover`, a bound is rejected as needing a model, and not as unknown.
    args = parser.parse_for_model(failover.model, arguments)
    if args.charts:
        raise make_model_error("--charts")
    args.model = SUITE_NAME
    return args, prepare_suite(get_scope_overrides(args), parse_search_options(vars(args)), args.variant)


def search_suite(args: argparse.Namespace, queries: Sequence[Query]) -> tuple[CheckResult, Query]:
    """Run the suite. If a scope does not hold, return its query, and make ``args`` describe a check of it alone."""

    def refine(query: Query) -> CheckResult:
        with show_progress(query, quiet=args.quiet, engine="interpreted") as listener:
            return check_as_property(query.with_progress_listener(listener))

    def run_scope(command: str, query: Query) -> CheckResult:
        try:
            return refine(query) if command == "refine" else search(args, query)
        except CheckerError:
            print_stderr(
                f"zabcheck: note: stopped in `zabcheck {command} {shlex.join(list_arguments(query))}`"
            )
            raise

    result, failed = run_suite(queries, partial(run_scope, "check"), partial(run_scope, "refine"))
    if failed:
        command = "refine" if REFINEMENT_PROPERTY in result.properties else "check"
        args.model, args.query_words = (
            failed.model.name,
            ("zabcheck", command, *list_arguments(failed, result)),
        )
    return result, failed or queries[-1]
