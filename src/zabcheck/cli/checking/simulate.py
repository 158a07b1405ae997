"""``zabcheck simulate``: search for violations with seeded random walks."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.argument_types import MAX_INTEGER, IntegerParser
from zabcheck.checker.exploration.simulation import Simulation
from zabcheck.checker.exploration.watchdog import enforce_limits
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.checking.search_runner import add_output_options, open_reports, report_result, search
from zabcheck.cli.exit_status import STATUS_BY_VERDICT
from zabcheck.cli.limits import run_phase, scan_limits
from zabcheck.cli.options import add_engine_option, add_query_options, add_time_limit, build_query
from zabcheck.cli.output import check_destination, continue_on_error, open_stream

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.checker.exploration.query import Query

DESCRIPTION = """\
Check a model's properties along random walks from its initial states. Use this
to find violations in a state space that is too large for `zabcheck check`.
Finding no violation proves nothing, so the exit code is never 0."""

EPILOG = "Exit codes: 1 violation, 2 usage or input error, 3 no violation found"


def build_parser() -> CommandParser:
    """Build the parser of ``zabcheck simulate``, without the model's scope options."""
    parser = CommandParser("simulate", DESCRIPTION, EPILOG)
    add_query_options(parser)
    walks = parser.add_argument_group("random walks")
    for name, minimum, maximum, help_text in (
        ("walks", 1, MAX_INTEGER, "number of walks"),
        ("length", 1, 2**31 - 1, "maximum number of states per walk"),
        ("seed", 0, 2**63 - 1, "random seed; the same seed gives the same walks"),
    ):
        default = getattr(Simulation, name)
        add_option(
            walks,
            f"--{name} N",
            f"{help_text} (default: {default})",
            type=IntegerParser(minimum, maximum),
            default=default,
        )
    add_option(walks, "--record FILE", "also write one walk as JSON Lines events for `zabcheck validate`")
    add_engine_option(walks)
    add_time_limit(parser.add_argument_group("limits"))
    add_output_options(parser)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run the random walks, report the result, and return the exit status."""
    with enforce_limits(scan_limits(arguments)):
        model, args = build_parser().parse_and_load_model(arguments)
        query = build_query(model, args)
        run_phase("recording a walk", lambda: _record_walk(args, query))
        simulation = Simulation(seed=args.seed, walks=args.walks, length=args.length)
        writer, charts = open_reports(args)
        result = search(args, query, simulation)
        report_result(args, query, result, writer, charts, simulation)
    return STATUS_BY_VERDICT[result.verdict]


def _record_walk(args: argparse.Namespace, query: Query) -> None:
    """Write one random walk as JSON Lines events if ``--record`` was given."""
    output = check_destination(args.record, "--record")
    if output is None:
        return
    from zabcheck.traces import jsonl
    from zabcheck.traces.step_matching.recorder import export_walk

    with continue_on_error(), open_stream(output) as stream:
        jsonl.write(export_walk(query, args.seed, args.length), stream)
