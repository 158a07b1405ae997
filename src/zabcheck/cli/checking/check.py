"""``zabcheck check``: explore a model exhaustively within its scope."""

import shlex
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, cast

from zabcheck.api import CheckKind
from zabcheck.argument_types import IntegerParser
from zabcheck.checker.diagnostics import NoteKind, StopCause
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.checkpoint_log import is_stopped
from zabcheck.checker.exploration.problem import MAX_WORKERS
from zabcheck.checker.exploration.watchdog import enforce_limits
from zabcheck.cli.arguments import ADVANCED, CommandParser, add_option, format_command
from zabcheck.cli.checking.regression_test import (
    add_test_option,
    check_test_destination,
    write_requested_test,
)
from zabcheck.cli.checking.search_runner import (
    UNSTARTED_NOTE,
    add_output_options,
    benefits_from_composition,
    open_reports,
    report_result,
    search,
)
from zabcheck.cli.checking.sweep import expand_ranges, run_sweep
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, CommandStopped, print_stderr
from zabcheck.cli.limits import run_phase, scan_limits
from zabcheck.cli.options import add_engine_option, add_query_options, add_search_limits, build_query
from zabcheck.cli.output import check_destination, defer_error
from zabcheck.cli.signals import InterruptHandler

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.cli.checking.search_runner import OwnReport
    from zabcheck.traces.results.restart_check import RestartCheck

# Unlike the time limit, these limits count the saved states, so an unchanged command would stop at the same place.
_CHANGE_BY_STOP_CAUSE = {
    StopCause.DEPTH_LIMIT: "a higher `--max-depth`",
    StopCause.STATE_LIMIT: "a higher `--max-states`",
    StopCause.MEMORY_LIMIT: "more memory (`--max-memory`)",
    StopCause.GRAPH_TOO_LARGE: "more memory (`--max-memory`), or check safety alone with `--no-liveness`",
}

DESCRIPTION = """\
Explore a model's state space breadth-first within the given bounds, and check
its properties. A safety counterexample is a shortest one. Ctrl-C stops the
search and prints the partial result.

Without a model, run the standard suite, which checks both guarantees of Zab in
several small searches, and along random walks with random options. Its only bound is --release (default: fixed).

`zabcheck check --release R --quorum zoo.cfg` lists the known bugs that can lose or
corrupt data in that ensemble, and what to do about each. It replays known
counterexamples instead of searching, and never passes.

`zabcheck check restart --from RECORDING` checks every order in which stopped
servers can start, from their real data directories, and plans their recovery."""

EPILOG = """\
A numeric bound also accepts a range or list, such as --servers 2..4 or
--epochs 1,2. Every combination is then checked; limits apply to each search.

Exit codes: 0 all properties hold, 1 violation, 2 usage or input error,
            3 inconclusive (limit reached or interrupted)"""

# Bounds within which a search with a reconfiguration completes.
SMALL_RECONFIG_OPTIONS = "--reconfigurations 1 --transactions 0 --grain coarse --discovery coarse"


def build_parser() -> CommandParser:
    """Build the parser of ``zabcheck check``, without the model's scope options."""
    parser = CommandParser("check", DESCRIPTION, EPILOG)
    add_query_options(parser, default_model="the standard suite")
    help_text = "show a shortest trace that reaches this goal; an unreachable goal is a violation"
    add_option(parser, "--witness GOAL", help_text)
    help_text = (
        "continue after the first violation, and show a counterexample for each violated property; "
        "--html, --export and --diagram show the first"
    )
    add_option(parser, "--all-violations", help_text)
    group = parser.add_argument_group(f"{ADVANCED} of the search")
    add_engine_option(group)
    help_text = "number of threads; does not affect the result (default: one per CPU, or one per MPI rank)"
    add_option(group, "--workers N", help_text, type=IntegerParser(1, MAX_WORKERS))
    help_text = "store a fingerprint of each visited state, or the exact state (default: fingerprint)"
    add_option(group, "--store", help_text, choices=("fingerprint", "exact"), default="fingerprint")
    add_option(group, "--symmetry", "enable symmetry reduction; needs the native engine and fingerprints")
    help_text = (
        "check the election and Zab separately, which reaches larger bounds (model failover; safety only)"
    )
    add_option(group, "--compose", help_text)
    add_option(group, "--no-liveness", "skip liveness properties, which need a second pass and more memory")
    add_option(group, "--no-cache", "do not read or write cached transition tables and automatic checkpoints")
    add_search_limits(parser)
    checkpoints = parser.add_argument_group(f"{ADVANCED} for checkpoints")
    add_option(checkpoints, "--checkpoint FILE", "write a checkpoint every few minutes and on an early stop")
    add_option(checkpoints, "--resume FILE", "resume from a checkpoint of the same model, bounds and options")
    add_test_option(add_output_options(parser))
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run one exhaustive search, a sweep if a bound is a range, or the suite, and return the exit status."""
    has_model = build_parser().find_model_argument(arguments) is not None
    if has_model and len(command_lines := expand_ranges(build_parser(), arguments)) > 1:
        return run_sweep([build_parser() for _ in command_lines], command_lines)
    with enforce_limits(scan_limits(arguments)):
        return _run_search(arguments) if has_model else _run_suite(arguments)


def _run_suite(arguments: Sequence[str]) -> int:
    build_parser().parse_known_args(arguments)  # --help lists no model's bounds
    with InterruptHandler(merges_repeats=True):
        from zabcheck.cli.checking.suite import parse_suite, replay_release, search_suite

        args, queries = parse_suite(build_parser(), arguments)
    test_file = check_test_destination(args)
    writer, charts = open_reports(args)
    if args.check_kind is CheckKind.SUITE:
        result, query = search_suite(args, queries)
        report_result(args, query, result, writer, charts)
    else:
        from zabcheck.cli.checking.zookeeper_reports import build_release_report

        result, query = replay_release(args)
        report_result(
            args, query, result, writer, charts, build_own=partial(build_release_report, args, result)
        )
    if test_file and result.counterexample and result.counterexample.property not in query.model.properties:
        print_stderr("zabcheck: note: no test was written, because a test cannot check refinement")
    else:
        write_requested_test(test_file, result, args, query)
    return STATUS_BY_VERDICT[result.verdict]


def _prepare_search(arguments: Sequence[str]) -> tuple[argparse.Namespace, Query]:
    model, args = build_parser().parse_and_load_model(arguments)
    check_destination(args.checkpoint, "--checkpoint")
    if args.resume is not None:
        try:
            run_phase("opening the checkpoint", lambda: Path(args.resume).open("rb").close())  # a pipe blocks
        except OSError as error:
            raise UsageError(f"--resume: cannot read '{args.resume}': {error.strerror}") from error
    query = build_query(model, args, is_search=True)
    args.query_words = (*args.query_words, *format_flags(query.adopted).split())  # for the printed commands
    return args, query


def _run_search(arguments: Sequence[str]) -> int:
    try:
        with InterruptHandler(merges_repeats=True):
            args, query = _prepare_search(arguments)
    except CommandStopped, KeyboardInterrupt:
        if any(word.partition("=")[0] == "--checkpoint" for word in arguments):
            print_stderr(UNSTARTED_NOTE)
        raise
    test_file = check_test_destination(args)
    if not args.quiet:
        _suggest_smaller_search(query)
        if benefits_from_composition(query) and (query.scope.crashes > 1 or query.scope.servers > 3):
            print_stderr(
                "zabcheck: note: this search is unlikely to finish. To check safety by composition, run:"
            )
            print_stderr(f"  {format_command(args, '--compose')}")
    writer, charts = open_reports(args)
    result = search(args, query)
    report_result(
        args, query, result, writer, charts, build_own=partial(_build_own_report, args, query, result)
    )
    for note in result.search_notes:
        if note.kind is NoteKind.CHECKPOINT_FAILED:
            defer_error(UsageError(note.detail))
    write_requested_test(test_file, result, args, query)
    is_saved = any(note.kind is NoteKind.CHECKPOINT_WRITTEN for note in result.search_notes)
    if is_saved and is_stopped(result) and not args.quiet:
        _suggest_resuming(args.checkpoint, result.stop_reason)
    return STATUS_BY_VERDICT[result.verdict]


def _build_own_report(args: argparse.Namespace, query: Query, result: CheckResult) -> OwnReport | None:
    if args.check_kind is not CheckKind.RESTART:
        return None
    from zabcheck.cli.checking.zookeeper_reports import build_restart_report

    return build_restart_report(args, query, cast("RestartCheck", result))


def _suggest_resuming(checkpoint: str, reason: StopReason | None) -> None:
    changes = f"`{shlex.join(['--resume', checkpoint])}`"
    if reason and reason.cause in _CHANGE_BY_STOP_CAUSE:
        changes += f" and {_CHANGE_BY_STOP_CAUSE[reason.cause]}"
    print_stderr(f"zabcheck: note: to continue the search, repeat the command with {changes}")


def _suggest_smaller_search(query: Query) -> None:
    """Suggest one search per kind of change before a search of the `zookeeper` model over all kinds at once."""
    scope = query.varied_scope
    if query.model.name != "zookeeper" or getattr(scope, "change", "") != "any" or not scope.reconfigurations:
        return
    from zabcheck.model.configuration import CHANGE_KINDS

    command = f"zabcheck check zookeeper --release {scope.release} {SMALL_RECONFIG_OPTIONS} --change KIND"
    print_stderr(
        "zabcheck: note: a search over all kinds of membership change is very large. To check one change of each kind "
        f"in a few minutes, run this command with KIND set to each of {', '.join(CHANGE_KINDS)}:"
    )
    print_stderr(f"  {command}")
