"""``zabcheck check MODEL --servers 2..4 --epochs 1,2``: one question in several scopes, and a table of the answers."""

from __future__ import annotations

import re
from itertools import product
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import again, given_scope
from zabcheck.cli.checking.search_runner import progress_shown
from zabcheck.cli.exit_status import STATUSES
from zabcheck.cli.options import question
from zabcheck.cli.report_writer import Delivery

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.checker.exploration.query import Question
    from zabcheck.checker.result import CheckResult
    from zabcheck.cli.arguments import Parser

SEVERAL = re.compile(r"[0-9]{1,9}(\.\.[0-9]{1,9}|(,[0-9]{1,9})+)")
MOST = 1000
"""Questions in a table; more are a typing mistake."""
OF_ONE = ("html", "export", "diagram", "charts", "evidence", "write_test", "checkpoint", "resume", "witness")
"""Options, as they are parsed, that show or keep one search."""


def spread(parser: Parser, arguments: Sequence[str]) -> list[list[str]]:
    """The command lines that one stands for: each with a single value for every bound that has several."""
    ours = {name for action in parser.declared for name in action.option_strings}
    words = [part for word in arguments for part in (word.split("=", 1) if word.startswith("--") else [word])]
    choices = [
        _values(before, word) if before.startswith("--") and before not in ours else [word]
        for before, word in zip(["", *words], words, strict=False)
    ]
    number = 1
    for each in choices:
        number *= len(each)
    if number > MOST:
        raise UsageError(
            f"these are {number:,} questions, and a table has at most {MOST:,}: give fewer bounds"
        )
    return [list(arguments)] if number == 1 else [list(chosen) for chosen in product(*choices)]


def _values(option: str, word: str) -> Sequence[str]:
    if not SEVERAL.fullmatch(word):
        return [word]
    first, is_range, last = word.partition("..")
    if not is_range:
        return list(dict.fromkeys(word.split(",")))
    if int(first) > int(last):
        raise UsageError(f"{option} {word} has no number in it: the smaller one comes first")
    if int(last) - int(first) >= MOST:
        raise UsageError(f"{option} {word} has too many numbers: a table has at most {MOST:,} questions")
    return [str(number) for number in range(int(first), int(last) + 1)]


def sweep(parsers: Sequence[Parser], lines: Sequence[Sequence[str]]) -> int:
    """Ask each of several command lines in turn, and print a table. The exit status is that of the worst answer."""
    parsed = [parser.for_model(line) for parser, line in zip(parsers, lines, strict=True)]
    first = parsed[0][1]
    for name in OF_ONE:
        if getattr(first, name, None):
            raise UsageError(f"--{name.replace('_', '-')} is for one search: give each bound a single value")
    delivery = Delivery(first, {})
    asked = [(question(model, words), words) for model, words in parsed]
    answers = _answers(asked)
    from zabcheck.reports.commands.check_suite import check_suite
    from zabcheck.reports.commands.sweep import Row, brief_of_sweep, document, unasked

    rows = [
        Row(_bounds(words, parsed), result, again(words))
        for (_, words), result in zip(asked, answers, strict=True)
    ]
    brief = brief_of_sweep(asked[0][0].model.name, rows)
    suites = [
        check_suite(result, each.title, words.model, again(words))
        if result
        else unasked(each.title, words.model)
        for (each, words), result in zip(asked, answers, strict=True)
    ]
    from zabcheck.reports.tty.summary import show_brief

    delivery.deliver(
        document(brief.verdict, rows), lambda console: show_brief(console, brief), suites, brief=brief
    )
    return STATUSES[brief.verdict]


def _bounds(
    words: argparse.Namespace, parsed: Sequence[tuple[object, argparse.Namespace]]
) -> dict[str, int | str]:
    """The bounds of a question that are not the same in all."""
    every = [given_scope(other) for _, other in parsed]
    return {
        name: value
        for name, value in given_scope(words).items()
        if any(other[name] != value for other in every)
    }


def _answers(asked: Sequence[tuple[Question, argparse.Namespace]]) -> list[CheckResult | None]:
    """The answers in turn; after an interruption, nothing for the questions that are left."""
    from zabcheck.api import answer

    answers: list[CheckResult | None] = []
    try:
        for each, words in asked:
            with progress_shown(each, quiet=words.quiet) as listener:
                answers.append(answer(each.heard_by(listener), words.engine))
            if answers[-1] and answers[-1].reason == "interrupted":
                break
    except KeyboardInterrupt:
        pass
    return answers + [None] * (len(asked) - len(answers))
