"""The reports of ``check restart`` and of ``check --release R --quorum FILE``.

Importing this module loads the ZooKeeper model, so only those two checks do.
"""

from typing import TYPE_CHECKING

from zabcheck.cli.checking.search_runner import OwnReport, suggest_commands
from zabcheck.reports.commands.release_check import (
    detail_release_check,
    serialize_release_check,
    summarize_release_check,
)
from zabcheck.reports.commands.restart import serialize_restart, summarize_restart

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.exploration.query import Query
    from zabcheck.traces.results.release_check import ReleaseCheck
    from zabcheck.traces.results.restart_check import RestartCheck


def build_restart_report(args: argparse.Namespace, query: Query, result: RestartCheck) -> OwnReport:
    """Return the report with the plan and the start orders. Selected properties get the screen of any search."""
    if query.options.properties:
        return OwnReport(serialize_restart(result))
    commands = []
    if result.trace:
        # Without the user's long paths, this fits one row.
        see_why = "See why", "add --verbose for the steps, or --html run.html for a picture"
        commands.append(next(suggest_commands(args, result)) if args.json else see_why)
    return OwnReport(
        serialize_restart(result),
        lambda written: summarize_restart(result, (*written, *commands)),
        lambda: summarize_restart(result, is_verbose=True),
    )


def build_release_report(args: argparse.Namespace, result: ReleaseCheck) -> OwnReport:
    """Return the report with the known bugs of a release."""
    commands = tuple(suggest_commands(args, result)) if result.trace and args.json else ()
    return OwnReport(
        serialize_release_check(result),
        lambda written: summarize_release_check(result, (*written, *commands)),
        lambda: detail_release_check(result),
    )
