"""``zabcheck check``: explore a model exhaustively within its scope."""

from __future__ import annotations

import dataclasses
import os
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.argument_types import whole
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import MOST_WORKERS
from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.checking.search_runner import add_output, conduct
from zabcheck.cli.checking.sweep import spread, sweep
from zabcheck.cli.exit_status import STATUSES, Status, tell
from zabcheck.cli.options import add_engine, add_limits, add_question, question
from zabcheck.cli.output import destination, write

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.checker.exploration.query import Question
    from zabcheck.checker.result import CheckResult
    from zabcheck.reports.files.atomic_file import Destination

DESCRIPTION = """\
Explore every state of a model within its scope, breadth first, and decide its properties.
A counterexample is as short as any. Ctrl-C ends the search with what it has found."""

EPILOG = """\
exit status: 0 all properties hold, 1 one is violated, 2 wrong usage or bad input,
             3 not decided (a limit was reached, or the search was interrupted)"""


def parser() -> Parser:
    """The options of the command, without those of any scope."""
    made = Parser("check", DESCRIPTION, EPILOG)
    add(made, "--witness GOAL", "show a shortest run that reaches this goal")
    add(made, "--all-violations", "go on after the first violation, and show a shortest run to each")
    add(made, "--symmetry", "explore one of all states that differ in names only")
    add_question(made)
    how = made.add_argument_group("how to explore")
    add_engine(how)
    text = "threads; the result is the same for any number (default: one per processor, or per rank)"
    add(how, "--workers N", text, type=whole(1, MOST_WORKERS))
    text = "what to remember of a state: a fingerprint (default), or everything"
    add(how, "--store", text, choices=("fingerprint", "exact"), default="fingerprint")
    add(
        how,
        "--no-cache",
        "do not use or keep what was learned about the model, nor a search that was cut off",
    )
    add(how, "--no-liveness", "leave out what is about whole runs, which takes memory")
    add_limits(made)
    going_on = made.add_argument_group("stopping and going on")
    add(going_on, "--checkpoint FILE", "write the search here every few minutes, and when it stops early")
    add(going_on, "--resume FILE", "go on from a checkpoint of the same question")
    add_output(made)
    add(made, "--write-test FILE", "write a test for pytest that takes the counterexample again")
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    lines = spread(parser(), arguments)
    if len(lines) > 1:
        return sweep([parser() for _ in lines], lines)
    model, parsed = parser().for_model(arguments)
    destination(parsed.checkpoint, "--checkpoint")
    if parsed.resume is not None:
        try:
            Path(parsed.resume).open("rb").close()
        except OSError as error:
            raise UsageError(f"--resume: cannot read {parsed.resume}: {error.strerror}") from error
    asked = question(model, parsed)
    test = destination(parsed.write_test, "--write-test")
    if test is not None and test.is_standard_output:
        raise UsageError("--write-test: name a file, so that paths in it can be relative to it")
    result = conduct(parsed, asked)
    if test is not None:
        _write_test(test, result, parsed, asked)
    status = STATUSES[result.verdict]
    stopped = status == Status.UNDECIDED and parsed.checkpoint and Path(parsed.checkpoint).exists()
    if stopped and not parsed.quiet:
        tell(f"zabcheck: to go on, repeat the command with --resume {parsed.checkpoint}")
    return status


def _write_test(where: Destination, result: CheckResult, parsed: argparse.Namespace, asked: Question) -> None:
    """Write the regression test, or say that there is none to write; an earlier one stays then."""
    from zabcheck.checker.stepping.stepper import Walk
    from zabcheck.model_loader import is_path
    from zabcheck.reports.regression_test import regression_test

    def seen_from_the_test(path: str) -> str:
        return os.path.relpath(os.path.realpath(path), Path(os.path.realpath(where.name)).parent)

    initial = 0
    if result.counterexample:
        walk = Walk(asked.model, asked.scope, variants=asked.variants)
        initial = walk.root_of(result.counterexample.initial) or 0
    files = {name: seen_from_the_test(path) for name, path in asked.files.items()}
    source = regression_test(
        dataclasses.replace(result, scope=result.scope | files),
        seen_from_the_test(parsed.model) if is_path(parsed.model) else parsed.model,
        initial,
    )
    if source is None:
        kept = "" if where.is_missing else f"; {where.name} stays as it was"
        tell(f"zabcheck: no test is written: no violation was found{kept}")
        return
    write(where, source.encode())
