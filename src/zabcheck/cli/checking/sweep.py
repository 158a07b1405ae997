"""``zabcheck check MODEL --servers 2..4 --epochs 1,2``: one question in several scopes, and a table of the answers."""

from __future__ import annotations

import re
from itertools import product
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import format_command, get_scope_overrides
from zabcheck.cli.checking.search_runner import show_progress
from zabcheck.cli.exit_status import STATUS_BY_VERDICT
from zabcheck.cli.options import build_query
from zabcheck.cli.report_writer import ReportWriter

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.cli.arguments import CommandParser

RANGE_OR_LIST = re.compile(r"[0-9]{1,9}(\.\.[0-9]{1,9}|(,[0-9]{1,9})+)")
MAX_QUERIES = 1000
"""Questions in a table; more are a typing mistake."""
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
"""Options, as they are parsed, that show or keep one search."""


def expand_ranges(parser: CommandParser, arguments: Sequence[str]) -> list[list[str]]:
    """The command lines that one stands for: each with a single value for every bound that has several."""
    ours = {name for action in parser.option_actions for name in action.option_strings}
    words = [part for word in arguments for part in (word.split("=", 1) if word.startswith("--") else [word])]
    choices = [
        _expand_range(before, word) if before.startswith("--") and before not in ours else [word]
        for before, word in zip(["", *words], words, strict=False)
    ]
    number = 1
    for each in choices:
        number *= len(each)
    if number > MAX_QUERIES:
        raise UsageError(
            f"these are {number:,} questions, and a table has at most {MAX_QUERIES:,}: give fewer bounds"
        )
    return [list(arguments)] if number == 1 else [list(chosen) for chosen in product(*choices)]


def _expand_range(option: str, word: str) -> Sequence[str]:
    if not RANGE_OR_LIST.fullmatch(word):
        return [word]
    first, is_range, last = word.partition("..")
    if not is_range:
        return list(dict.fromkeys(word.split(",")))
    if int(first) > int(last):
        raise UsageError(f"{option} {word} has no number in it: the smaller one comes first")
    if int(last) - int(first) >= MAX_QUERIES:
        raise UsageError(
            f"{option} {word} has too many numbers: a table has at most {MAX_QUERIES:,} questions"
        )
    return [str(number) for number in range(int(first), int(last) + 1)]


def run_sweep(parsers: Sequence[CommandParser], lines: Sequence[Sequence[str]]) -> int:
    """Ask each of several command lines in turn, and print a table. The exit status is that of the worst answer."""
    parsed = [parser.parse_and_load_model(line) for parser, line in zip(parsers, lines, strict=True)]
    first = parsed[0][1]
    for name in SINGLE_SEARCH_OPTIONS:
        if getattr(first, name, None):
            raise UsageError(f"--{name.replace('_', '-')} is for one search: give each bound a single value")
    delivery = ReportWriter(first, {})
    asked = [(build_query(model, words), words) for model, words in parsed]
    answers = _run_queries(asked)
    from zabcheck.reports.commands.check_suite import build_check_suite
    from zabcheck.reports.commands.sweep import (
        SweepRow,
        build_interrupted_suite,
        serialize_sweep,
        summarize_sweep,
    )

    rows = [
        SweepRow(_find_varying_bounds(words, parsed), result, format_command(words))
        for (_, words), result in zip(asked, answers, strict=True)
    ]
    brief = summarize_sweep(asked[0][0].model.name, rows)
    suites = [
        build_check_suite(result, each.title, words.model, format_command(words))
        if result
        else build_interrupted_suite(each.title, words.model)
        for (each, words), result in zip(asked, answers, strict=True)
    ]
    from zabcheck.reports.tty.summary import print_summary

    delivery.write_and_show(
        serialize_sweep(brief.verdict, rows),
        lambda console: print_summary(console, brief),
        suites,
        brief=brief,
    )
    return STATUS_BY_VERDICT[brief.verdict]


def _find_varying_bounds(
    words: argparse.Namespace, parsed: Sequence[tuple[object, argparse.Namespace]]
) -> dict[str, int | str]:
    """The bounds of a question that are not the same in all."""
    every = [get_scope_overrides(other) for _, other in parsed]
    return {
        name: value
        for name, value in get_scope_overrides(words).items()
        if any(other[name] != value for other in every)
    }


def _run_queries(asked: Sequence[tuple[Query, argparse.Namespace]]) -> list[CheckResult | None]:
    """The answers in turn; after an interruption, nothing for the questions that are left."""
    from zabcheck.api import run_and_explain

    answers: list[CheckResult | None] = []
    try:
        for each, words in asked:
            with show_progress(each, quiet=words.quiet) as listener:
                answers.append(run_and_explain(each.with_progress_listener(listener), words.engine))
            if answers[-1] and answers[-1].reason == "interrupted":
                break
    except KeyboardInterrupt:
        pass
    return answers + [None] * (len(asked) - len(answers))
