"""Parameter sweeps: ``zabcheck check MODEL --servers 2..4 --epochs 1,2`` checks every combination of the bounds."""

import re
from collections.abc import Sequence
from itertools import product
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import INTERRUPTED
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.watchdog import enforce_limits
from zabcheck.cli.arguments import RESTART_OPTIONS, format_command, get_scope_overrides
from zabcheck.cli.checking.search_runner import search
from zabcheck.cli.exit_status import STATUS_BY_VERDICT
from zabcheck.cli.limits import scan_limits
from zabcheck.cli.options import build_query
from zabcheck.cli.report_writer import ReportWriter
from zabcheck.input_limits import SWEEP_CHECKS
from zabcheck.model import RESTART

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.cli.arguments import CommandParser

RANGE_OR_LIST = re.compile(r"[0-9]{1,9}(\.\.[0-9]{1,9}|(,[0-9]{1,9})+)")
# A larger sweep is assumed to be a typo.
MAX_QUERIES = SWEEP_CHECKS.maximum
# The ``dest`` of options that apply to one search only, and are therefore rejected in a sweep.
SINGLE_SEARCH_OPTIONS = (
    "html",
    "export",
    "diagram",
    "charts",
    "evidence",
    "write_test",
    "checkpoint",
    "resume",
    "witness",
)


def expand_ranges(parser: CommandParser, arguments: Sequence[str]) -> list[list[str]]:
    """Return one command line per combination of the bounds given as ranges (``2..4``) or lists (``1,2``)."""
    command_options = {name for action in parser.option_actions for name in action.option_strings}
    if parser.find_model_argument(arguments) == RESTART:  # its lists name servers
        command_options.update(word for usage, _ in RESTART_OPTIONS.values() for word in usage.split())
    words = [part for word in arguments for part in (word.split("=", 1) if word.startswith("--") else [word])]
    choices = [
        _expand_range(previous, word)
        if previous.startswith("--") and previous not in command_options
        else [word]
        for previous, word in zip(["", *words], words, strict=False)
    ]
    combinations = 1
    for values in choices:
        combinations *= len(values)
    if combinations > MAX_QUERIES:
        raise UsageError(
            SWEEP_CHECKS.describe_excess(f"a sweep of {combinations:,} combinations"),
            hint="use shorter ranges or lists",
        )
    return [list(arguments)] if combinations == 1 else [list(chosen) for chosen in product(*choices)]


def _expand_range(option: str, word: str) -> Sequence[str]:
    """Return the values of a range or list such as ``2..4`` or ``1,2``, or ``[word]`` for any other word."""
    if not RANGE_OR_LIST.fullmatch(word):
        return [word]
    first, is_range, last = word.partition("..")
    if not is_range:
        return list(dict.fromkeys(word.split(",")))
    if int(first) > int(last):
        raise UsageError(f"{option}: the range {word} is empty", hint=f"use {last}..{first}")
    if int(last) - int(first) >= MAX_QUERIES:
        raise UsageError(
            SWEEP_CHECKS.describe_excess(f"{option}: the range {word}"), hint="use a shorter range"
        )
    return [str(number) for number in range(int(first), int(last) + 1)]


def run_sweep(parsers: Sequence[CommandParser], command_lines: Sequence[Sequence[str]]) -> int:
    """Check each command line in turn, print a table of the results, and return the worst exit status."""
    limits, parsed_lines = scan_limits(command_lines[0]), []
    for parser, line in zip(parsers, command_lines, strict=True):
        with enforce_limits(limits):
            parsed_lines.append(parser.parse_and_load_model(line))
    first = parsed_lines[0][1]
    for name in SINGLE_SEARCH_OPTIONS:
        if getattr(first, name, None):
            raise UsageError(
                f"--{name.replace('_', '-')} cannot be combined with a range or list of bounds",
                hint="give each bound a single value",
            )
    writer = ReportWriter(first, {})
    queries = []
    for model, args in parsed_lines:
        with enforce_limits(limits):
            queries.append((build_query(model, args, is_search=True), args))
    results = _run_queries(queries)
    from zabcheck.reports.commands.check_suite import build_check_suite
    from zabcheck.reports.commands.sweep import (
        SweepRow,
        build_interrupted_suite,
        serialize_sweep,
        summarize_sweep,
    )

    rows = [
        SweepRow(_find_varying_bounds(args, parsed_lines), result, format_command(args))
        for (_, args), result in zip(queries, results, strict=True)
    ]
    summary = summarize_sweep(queries[0][0].model.name, rows)
    suites = [
        build_check_suite(result, query.title, args.model, format_command(args))
        if result is not None
        else build_interrupted_suite(query.title, args.model)
        for (query, args), result in zip(queries, results, strict=True)
    ]
    from zabcheck.reports.tty.summary import print_summary

    writer.write_and_show(
        serialize_sweep(summary.verdict, rows),
        lambda console: print_summary(console, summary),
        suites,
        brief=summary,
    )
    return STATUS_BY_VERDICT[summary.verdict]


def _find_varying_bounds(
    args: argparse.Namespace, parsed_lines: Sequence[tuple[object, argparse.Namespace]]
) -> dict[str, int | str]:
    """Return the bounds in ``args`` whose values are not the same throughout the sweep."""
    all_bounds = [get_scope_overrides(other) for _, other in parsed_lines]
    return {
        name: value
        for name, value in get_scope_overrides(args).items()
        if any(other[name] != value for other in all_bounds)
    }


def _run_queries(queries: Sequence[tuple[Query, argparse.Namespace]]) -> list[CheckResult | None]:
    """Run the queries in order. After an interrupt, the result of each remaining query is None."""
    results: list[CheckResult | None] = []
    try:
        for query, args in queries:
            results.append(search(args, query))
            if results[-1] is not None and results[-1].stop_reason == INTERRUPTED:
                break
    except KeyboardInterrupt:
        pass
    return results + [None] * (len(queries) - len(results))
