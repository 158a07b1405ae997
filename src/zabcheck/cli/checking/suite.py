"""``zabcheck check`` without a model: the standard suite, or with ``--quorum`` the known bugs of a release."""

import shlex
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.api import CheckKind, classify_check
from zabcheck.checker.result import REFINEMENT_PROPERTY, SUITE_NAME
from zabcheck.checks.search import run_and_explain
from zabcheck.checks.suite import RELEASE_CHECK, SUITE_CHECK, list_arguments, make_model_error, prepare_suite
from zabcheck.checks.suite_runner import run_suite
from zabcheck.cli.arguments import get_scope_overrides
from zabcheck.cli.checking.search_runner import show_progress
from zabcheck.cli.exit_status import print_stderr
from zabcheck.cli.signals import InterruptHandler
from zabcheck.model.zookeeper.presets import failover, suite
from zabcheck.option_parsing import parse_search_options

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.cli.arguments import CommandParser
    from zabcheck.model.zookeeper.presets.suite import SuiteScope
    from zabcheck.traces.results.release_check import ReleaseCheck


def parse_suite(parser: CommandParser, arguments: Sequence[str]) -> tuple[argparse.Namespace, list[Query]]:
    """Return the parsed arguments and the suite's queries, of which there are none with ``--quorum``."""
    # With the options of `failover`, a bound is rejected as needing a model, and not as unknown.
    args = parser.parse_for_model(failover.model, arguments)
    args.model, scope = SUITE_NAME, get_scope_overrides(args)
    args.check_kind = classify_check(None, scope)
    is_release = args.check_kind is CheckKind.RELEASE
    if args.charts:
        raise make_model_error("--charts", RELEASE_CHECK if is_release else SUITE_CHECK)
    if is_release:
        return args, []
    return args, prepare_suite(scope, parse_search_options(vars(args)), args.variant)


def replay_release(args: argparse.Namespace) -> tuple[ReleaseCheck, Query]:
    """Check the release against the zoo.cfg. Return the result, and the query in which its trace replays."""
    from zabcheck.checks.release import check_release

    with InterruptHandler(merges_repeats=True):
        result, query = check_release(
            get_scope_overrides(args), parse_search_options(vars(args)), args.variant
        )
    args.model = query.model.name
    return result, query


def search_suite(args: argparse.Namespace, queries: Sequence[Query]) -> tuple[CheckResult, Query]:
    """Run the suite. If the result is that of one scope, return its query, and make ``args`` describe its check."""

    def name_scope(scope: SuiteScope, query: Query) -> None:
        command = ["zabcheck", "refine" if scope.refines else "check", *list_arguments(query)]
        print_stderr(f"zabcheck: note: stopped in `{shlex.join(command)}`")

    with show_progress(queries[0], quiet=args.quiet, engine=args.engine, title="standard suite") as listener:
        result, failed = run_suite(
            queries, partial(run_and_explain, engine=args.engine), listener, name_scope
        )
    if failed:
        command = "refine" if REFINEMENT_PROPERTY in result.properties else "check"
        words = [command, *list_arguments(failed, result)]
        if result.walks:
            words = ["simulate", *failed.title.split()[1:], "--walks", str(suite.WALK_COUNT)]
        args.model, args.query_words = failed.model.name, ("zabcheck", *words)
    return result, failed or queries[-1]
