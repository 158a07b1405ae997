"""``zabcheck check``: explore a model exhaustively within its scope."""

from __future__ import annotations

import dataclasses
import os
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.argument_types import IntegerParser
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import MAX_WORKERS
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.checking.search_runner import add_output_options, search_and_report
from zabcheck.cli.checking.sweep import expand_ranges, run_sweep
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, ExitStatus, print_stderr
from zabcheck.cli.options import add_engine_option, add_query_options, add_search_limits, build_query
from zabcheck.cli.output import check_destination, write_file

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.reports.files.atomic_file import OutputFile

DESCRIPTION = """\
Explore every state of a model within its scope, breadth first, and decide its properties.
A counterexample is as short as any. Ctrl-C ends the search with what it has found."""

EPILOG = """\
exit status: 0 all properties hold, 1 one is violated, 2 wrong usage or bad input,
             3 not decided (a limit was reached, or the search was interrupted)"""


def build_parser() -> CommandParser:
    """Build the parser of ``zabcheck check``, without the model's scope options."""
    parser = CommandParser("check", DESCRIPTION, EPILOG)
    add_option(parser, "--witness GOAL", "show a shortest run that reaches this goal")
    add_option(parser, "--all-violations", "go on after the first violation, and show a shortest run to each")
    add_option(parser, "--symmetry", "explore one of all states that differ in names only")
    add_query_options(parser)
    search = parser.add_argument_group("how to explore")
    add_engine_option(search)
    help_text = "threads; the result is the same for any number (default: one per processor, or per rank)"
    add_option(search, "--workers N", help_text, type=IntegerParser(1, MAX_WORKERS))
    help_text = "what to remember of a state: a fingerprint (default), or everything"
    add_option(search, "--store", help_text, choices=("fingerprint", "exact"), default="fingerprint")
    add_option(
        search,
        "--no-cache",
        "do not use or keep what was learned about the model, nor a search that was cut off",
    )
    add_option(search, "--no-liveness", "leave out what is about whole runs, which takes memory")
    add_search_limits(parser)
    checkpoints = parser.add_argument_group("stopping and going on")
    add_option(
        checkpoints, "--checkpoint FILE", "write the search here every few minutes, and when it stops early"
    )
    add_option(checkpoints, "--resume FILE", "go on from a checkpoint of the same question")
    add_output_options(parser)
    add_option(parser, "--write-test FILE", "write a test for pytest that takes the counterexample again")
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run one exhaustive search, or a sweep if a bound is a range, and return the exit status."""
    command_lines = expand_ranges(build_parser(), arguments)
    if len(command_lines) > 1:
        return run_sweep([build_parser() for _ in command_lines], command_lines)
    model, args = build_parser().parse_and_load_model(arguments)
    check_destination(args.checkpoint, "--checkpoint")
    if args.resume is not None:
        try:
            Path(args.resume).open("rb").close()
        except OSError as error:
            raise UsageError(f"--resume: cannot read {args.resume}: {error.strerror}") from error
    query = build_query(model, args)
    test_file = check_destination(args.write_test, "--write-test")
    if test_file is not None and test_file.is_standard_output:
        raise UsageError("--write-test: name a file, so that paths in it can be relative to it")
    result = search_and_report(args, query)
    if test_file is not None:
        _write_regression_test(test_file, result, args, query)
    status = STATUS_BY_VERDICT[result.verdict]
    is_resumable = status == ExitStatus.UNDECIDED and args.checkpoint and Path(args.checkpoint).exists()
    if is_resumable and not args.quiet:
        print_stderr(f"zabcheck: to go on, repeat the command with --resume {args.checkpoint}")
    return status


def _write_regression_test(
    destination: OutputFile, result: CheckResult, args: argparse.Namespace, query: Query
) -> None:
    """Write a pytest file that replays the counterexample. Without a violation, keep any existing file."""
    from zabcheck.checker.stepping.stepper import Stepper
    from zabcheck.model_loader import is_model_path
    from zabcheck.reports.regression_test import generate_regression_test

    def relative_to_test(path: str) -> str:
        return os.path.relpath(os.path.realpath(path), Path(os.path.realpath(destination.name)).parent)

    initial = 0
    if result.counterexample:
        stepper = Stepper(query.model, query.scope, variants=query.variants)
        initial = stepper.find_initial_index(result.counterexample.initial) or 0
    files = {name: relative_to_test(path) for name, path in query.files.items()}
    source = generate_regression_test(
        dataclasses.replace(result, scope=result.scope | files),
        relative_to_test(args.model) if is_model_path(args.model) else args.model,
        initial,
    )
    if source is None:
        note = "" if destination.is_missing else f"; {destination.name} stays as it was"
        print_stderr(f"zabcheck: no test is written: no violation was found{note}")
        return
    write_file(destination, source.encode())
