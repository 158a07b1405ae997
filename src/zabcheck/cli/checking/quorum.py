"""``zabcheck quorum``: prove quorum intersection for a zoo.cfg, or check a membership change."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.exit_status import STATUS_BY_VERDICT
from zabcheck.cli.limits import with_limits
from zabcheck.cli.options import add_time_limit
from zabcheck.cli.report_writer import ReportWriter, add_json_option, add_verbose_option

DESCRIPTION = """\
Prove with z3 that any two quorums of a zoo.cfg intersect, or show two disjoint
quorums. Also list the server failures that leave no quorum. Observers, groups
and weights are read as ZooKeeper reads them.

With two files, check a membership change: whether old and new quorums
intersect, and which servers must be running. This compares quorum systems and
warns of two known bugs. It does not check ZooKeeper's implementation."""

EPILOG = """\
Exit codes: 0 quorums intersect (for reconfig, a joint quorum exists),
            1 disjoint quorums or no quorum, 2 usage or configuration error,
            3 inconclusive (time limit reached or interrupted)"""


def build_parser() -> CommandParser:
    parser = CommandParser("quorum", DESCRIPTION, EPILOG)
    add_option(parser, "FILE", "a zoo.cfg or a dynamic configuration file")
    add_option(parser, "NEW", "the configuration after a membership change", nargs="?")
    help_text = "how the change is made: reconfig (default), or restart for a rolling restart"
    add_option(parser, "--change-by METHOD", help_text, choices=("reconfig", "restart"))
    add_time_limit(parser.add_argument_group("limits"))
    add_json_option(parser)
    add_verbose_option(parser)
    return parser


@with_limits
def run(arguments: Sequence[str]) -> int:
    """Analyze one configuration, or the change between two, and return the exit status."""
    args = build_parser().parse(arguments)
    writer = ReportWriter(args)
    from zabcheck.checker.proof.quorum_intersection import analyse_quorum_system
    from zabcheck.formats.config.audit import read_audited_ensemble
    from zabcheck.reports.commands.quorum import print_quorums, serialize_quorums, summarize_quorums

    ensemble = read_audited_ensemble(Path(args.file))
    if args.new is not None:
        from zabcheck.quorum_change import analyse_quorum_change
        from zabcheck.reports.commands.quorum_change import (
            print_quorum_change,
            serialize_quorum_change,
            summarize_quorum_change,
        )

        change = analyse_quorum_change(
            ensemble, read_audited_ensemble(Path(args.new)), args.change_by or "reconfig", args.max_seconds
        )
        summary = summarize_quorum_change(change)
        writer.write_and_show(
            serialize_quorum_change(change),
            lambda console: print_quorum_change(console, change),
            brief=summary,
        )
        return STATUS_BY_VERDICT[summary.verdict]
    if args.change_by:
        raise UsageError(
            "--change-by needs two configuration files",
            hint="run `zabcheck quorum OLD NEW --change-by METHOD`",
        )
    analysis = analyse_quorum_system(ensemble.quorums.voters, ensemble.quorums.is_quorum, args.max_seconds)
    writer.write_and_show(
        serialize_quorums(ensemble, analysis),
        lambda console: print_quorums(console, ensemble, analysis),
        brief=replace(
            summarize_quorums(ensemble, analysis),
            next_commands=(("Details", format_command(args, "--verbose")),),
        ),
    )
    return STATUS_BY_VERDICT[analysis.verdict]
