"""The part that `check` and `simulate` share: one long run, from the first progress to the report."""

from __future__ import annotations

import dataclasses
import shlex
import sys
from contextlib import contextmanager
from typing import TYPE_CHECKING

from zabcheck.api import answer
from zabcheck.cli.arguments import add, again
from zabcheck.cli.output import destination, write
from zabcheck.cli.report_writer import EVENTS, FORMATS, Delivery, add_ci, add_detail, add_json, add_pictures
from zabcheck.cli.signals import Interruption
from zabcheck.model_loader import is_path

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterator

    from zabcheck.checker.exploration.query import Question
    from zabcheck.checker.exploration.simulation import Simulation
    from zabcheck.checker.result import CheckResult, Progress
    from zabcheck.cli.arguments import Parser
    from zabcheck.traces.event import Base


def add_output(parser: Parser) -> None:
    """Add what is shown and written."""
    output = parser.add_argument_group("output")
    add_json(output)
    add_ci(output)
    add_pictures(output, "the counterexample or witness", FORMATS | EVENTS)
    add(output, "--charts FILE", "write the search in numbers and charts, as a picture (SVG)")
    add_detail(output)


@contextmanager
def progress_shown(asked: Question, *, quiet: bool) -> Iterator[Callable[[Progress], None]]:
    """A listener to the progress of a search, which is shown on the terminal, and which Ctrl-C ends."""
    from zabcheck.reports.tty.progress import reporter_for

    with (
        Interruption(quiet=quiet) as interruption,
        reporter_for(sys.stderr, asked.title, quiet=quiet) as reporter,
    ):
        yield interruption.listening(reporter)


def conduct(parsed: argparse.Namespace, asked: Question, simulation: Simulation | None = None) -> CheckResult:
    """Answer a question, showing its progress, and deliver the result."""
    delivery = Delivery(parsed, FORMATS | EVENTS)
    charts = destination(parsed.charts, "--charts")
    with progress_shown(asked, quiet=parsed.quiet) as listener:
        result = answer(asked.heard_by(listener), parsed.engine, simulation)
    from zabcheck.reports.commands.check_suite import check_suite
    from zabcheck.reports.commands.check_summary import brief_of
    from zabcheck.reports.commands.check_verbose import show_result
    from zabcheck.reports.diagram.charts import statistics
    from zabcheck.reports.html import page_of
    from zabcheck.reports.json import document

    walks = f"seed {simulation.seed}, walks of at most {simulation.length:,} states" if simulation else ""
    delivery.deliver(
        document(
            _add_skipped_properties(result, asked), dataclasses.asdict(simulation) if simulation else None
        ),
        lambda console: show_result(console, result, walks=walks),
        [check_suite(result, asked.title, parsed.model, again(parsed))],
        lambda: page_of(result),
        lambda: _events(result, asked),
        dataclasses.replace(brief_of(result, walks), next=tuple(_next(parsed, result))),
    )
    if charts is not None:
        write(charts, statistics(result).encode("utf-8", "replace"))
    return result


def _add_skipped_properties(result: CheckResult, asked: Question) -> CheckResult:
    """List the properties that ``--bug`` skips once the bug's own property is violated."""
    from zabcheck.checker.result import PropertyResult

    if asked.options.properties or len(result.properties) != 1:
        return result
    note = "the search checked only the bug's own property; use --property or --all-violations"
    skipped = {
        name: PropertyResult("not checked", prop.kind.value, prop.sentence, note=note, where=prop.where)
        for name, prop in asked.model.properties.items()
        if name not in result.properties
    }
    return dataclasses.replace(result, properties={**result.properties, **skipped})


def _next(parsed: argparse.Namespace, result: CheckResult) -> Iterator[tuple[str, str]]:
    """The commands that one would type next, each after what it is good for."""
    from zabcheck.reports.commands.guarantees import list_exercised

    has_run = result.counterexample or result.witness
    for name in () if has_run else list_exercised(result):
        if goal := result.properties[name].coverage_goal:
            yield f"run for {name}", again(parsed, "--witness", goal.name)
    yield from ((each.purpose, each.command) for each in result.suggestions)
    yield "every step" if has_run else "more", again(parsed, "--verbose")
    if has_run and not parsed.html:
        yield "as a page", again(parsed, "--html", "run.html")
    if has_run and parsed.json:
        own = ["--model", parsed.model] if is_path(parsed.model) else []
        yield "take it again", shlex.join(["zabcheck", "replay", parsed.json, *own])


def _events(result: CheckResult, asked: Question) -> list[Base]:
    """The counterexample or witness, taken once more, as events."""
    from zabcheck.checker.counterexample.replay import rerun
    from zabcheck.traces.step_matching.recorder import record_run

    trace = result.counterexample or result.witness
    if trace is None:
        return []
    path = rerun(asked.model, asked.varied, trace).path
    return record_run(asked.model, asked.varied, path, trace, "zabcheck")
