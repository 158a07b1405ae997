"""The option ``--write-test`` of ``check`` and ``simulate``."""

import dataclasses
import os
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import add_option
from zabcheck.cli.checking.search_runner import find_trace_query
from zabcheck.cli.exit_status import print_stderr
from zabcheck.cli.limits import build_optional
from zabcheck.cli.output import check_destination, write_file

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.reports.files.atomic_file import OutputFile


def add_test_option(group: argparse._ArgumentGroup) -> None:
    add_option(group, "--write-test FILE", "write a pytest regression test that replays the counterexample")


def check_test_destination(args: argparse.Namespace) -> OutputFile | None:
    test_file = check_destination(args.write_test, "--write-test")
    if test_file is not None and test_file.is_standard_output:
        raise UsageError(
            "--write-test cannot write to standard output",
            hint="give a file name; paths in the test are relative to that file",
        )
    return test_file


def write_requested_test(
    destination: OutputFile | None, result: CheckResult, args: argparse.Namespace, query: Query
) -> None:
    if destination is not None:
        write_test = partial(_write_regression_test, destination, result, args, query)
        build_optional("the regression test", write_test, lambda: None)


def _write_regression_test(
    destination: OutputFile, result: CheckResult, args: argparse.Namespace, query: Query
) -> None:
    """Write a pytest file that replays the counterexample. Without a violation, keep any existing file."""
    from zabcheck.checker.stepping.stepper import Stepper
    from zabcheck.model_loader import is_model_path
    from zabcheck.reports.regression_test import generate_regression_test

    def relative_to_test(path: str) -> str:
        return os.path.relpath(os.path.realpath(path), Path(os.path.realpath(destination.name)).parent)

    initial, query = 0, find_trace_query(query, result)
    if result.counterexample:
        stepper = Stepper(query.model, query.varied_scope)
        initial = stepper.find_initial_index(result.counterexample.initial) or 0
    # A name that is not a file is that of a bundled recording.
    files = {name: relative_to_test(path) for name, path in query.files.items() if Path(path).exists()}
    source = generate_regression_test(
        dataclasses.replace(result, original_scope=(result.original_scope or {}) | files),
        relative_to_test(args.model)
        if is_model_path(args.model)
        else result.model
        if result.composition
        else args.model,
        initial,
    )
    if source is None:
        effect = "was not written" if destination.is_missing else "is unchanged"
        print_stderr(f"zabcheck: note: there is no counterexample to test, so '{destination.name}' {effect}")
        return
    write_file(destination, source.encode())
