"""``zabcheck simulate``: search for violations with seeded random walks."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.argument_types import MAX_INTEGER, IntegerParser
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import MAX_WORKERS
from zabcheck.checker.exploration.simulation import Simulation
from zabcheck.checker.exploration.watchdog import enforce_limits
from zabcheck.cli.arguments import SCOPE_PREFIX, CommandParser, add_option, get_scope_overrides
from zabcheck.cli.checking.regression_test import (
    add_test_option,
    check_test_destination,
    write_requested_test,
)
from zabcheck.cli.checking.search_runner import add_output_options, open_reports, report_result, search
from zabcheck.cli.exit_status import STATUS_BY_VERDICT
from zabcheck.cli.limits import run_phase, scan_limits
from zabcheck.cli.options import add_query_options, add_time_limit, build_query
from zabcheck.cli.output import check_destination, continue_on_error, open_stream

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.exploration.query import Query

DESCRIPTION = """\
Check a model's properties along random walks. Use this to find violations in a
state space that is too large for `zabcheck check`. Each walk has faults and
then a fair phase, in which every liveness goal must be reached. A violation is
shrunk before it is shown.

The walks draw the options that you do not set, if the model declares how;
failover, for example, does not. Without a model, they check zookeeper with
--release (default: fixed).

Finding no violation proves nothing, so the exit code is never 0."""

EPILOG = "Exit codes: 1 violation, 2 usage or input error, 3 no violation found"


def build_parser() -> CommandParser:
    """Build the parser of ``zabcheck simulate``, without the model's scope options."""
    parser = CommandParser("simulate", DESCRIPTION, EPILOG)
    add_query_options(parser, default_model="zookeeper, with the properties of the standard suite")
    walks = parser.add_argument_group("random walks")
    help_text = f"number of walks (default: {Simulation.walks}, or as many as --max-seconds allows)"
    add_option(walks, "--walks N", help_text, type=IntegerParser(1, MAX_INTEGER))
    add_option(walks, "--walk N", "take only the walk with this number", type=IntegerParser(1, MAX_INTEGER))
    help_text = "maximum number of states per walk (default: until its goals are reached)"
    add_option(walks, "--length N", help_text, type=IntegerParser(1, 2**31 - 1), default=Simulation.length)
    help_text = f"random seed; the same seed gives the same walks (default: {Simulation.seed})"
    add_option(walks, "--seed N", help_text, type=IntegerParser(0, 2**63 - 1), default=Simulation.seed)
    help_text = "number of processes; does not affect the result (default: one per CPU)"
    add_option(walks, "--workers N", help_text, type=IntegerParser(1, MAX_WORKERS))
    add_option(walks, "--record FILE", "also write one walk as JSON Lines events for `zabcheck validate`")
    add_option(
        walks, "--engine", "has no effect: walks always run in Python", choices=("native", "interpreted")
    )
    add_time_limit(parser.add_argument_group("limits"))
    add_test_option(add_output_options(parser))
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run the random walks, report the result, and return the exit status."""
    with enforce_limits(scan_limits(arguments)):
        args, query = parse_query(arguments)
        simulation = _build_simulation(args)
        test_file = check_test_destination(args)
        run_phase("recording a walk", lambda: _record_walk(args, query))
        writer, charts = open_reports(args)
        result = search(args, query, simulation)
        report_result(args, query, result, writer, charts, simulation)
        write_requested_test(test_file, result, args, query)
    return STATUS_BY_VERDICT[result.verdict]


def parse_query(arguments: Sequence[str]) -> tuple[argparse.Namespace, Query]:
    """Load the model that ``arguments`` name, or the default one, and return them parsed, with their query."""
    parser = build_parser()
    if parser.find_model_argument(arguments) is not None:
        model, args = parser.parse_and_load_model(arguments)
        return args, build_query(model, args)
    build_parser().parse_known_args(arguments)  # --help lists no model's bounds
    from zabcheck.model.zookeeper.catalog.versions import FIXED
    from zabcheck.model.zookeeper.presets.suite import WALKS

    args = parser.parse_for_model(model := WALKS.build_model(), arguments)
    args.model = model.name
    if "release" not in get_scope_overrides(args):
        setattr(args, f"{SCOPE_PREFIX}release", FIXED)
    return args, build_query(model, args)


def _build_simulation(args: argparse.Namespace) -> Simulation:
    if args.walk and args.walks:
        raise UsageError("--walk cannot be combined with --walks", hint="omit --walks to take that one walk")
    default = 1 if args.walk else Simulation.walks if args.max_seconds is None else MAX_INTEGER
    return Simulation(args.seed, args.walks or default, args.length, first=args.walk or 1)


def _record_walk(args: argparse.Namespace, query: Query) -> None:
    """Write one random walk as JSON Lines events if ``--record`` was given."""
    output = check_destination(args.record, "--record")
    if output is None:
        return
    from zabcheck.traces import jsonl
    from zabcheck.traces.step_matching.recorder import export_walk

    with continue_on_error(), open_stream(output) as stream:
        jsonl.write(export_walk(query, args.seed, args.length), stream)
