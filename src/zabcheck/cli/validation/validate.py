"""``zabcheck validate``: whether what a real ensemble left behind is what the protocol allows."""

from __future__ import annotations

import shlex
import time
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, ExitStatus, redraw_status_line
from zabcheck.cli.options import add_memory_limit, add_recording_options, add_time_limit, prepare_redaction
from zabcheck.cli.report_writer import (
    ReportWriter,
    add_ci_options,
    add_diagram_options,
    add_json_option,
    add_verbose_option,
)
from zabcheck.cli.signals import InterruptHandler
from zabcheck.cli.validation.follow import follow_logs, print_lines
from zabcheck.option_parsing import parse_limits

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.outcome import Outcome

DESCRIPTION = """\
Say whether an ensemble has a leader and lost anything, and whether it kept to the protocol, from
what it left behind: logs, data directories, packet captures, histories of clients, events of
zabcheck itself. All PATHs are one recording, unless --each; - is standard input."""

EPILOG = """\
exit status: 0 the recording conforms, 1 it violates a property, or acknowledged data is lost,
             2 wrong usage, or nothing that can be read, 3 inconclusive: what is recorded does not
             suffice to tell, 4 no violation, but at the end of the logs there is no leader, or a
             server cannot start or join"""

MAX_EVIDENCE_EVENTS = 1_000_000
"""Events of a recording that is kept whole as evidence."""
STATUS_PRECEDENCE = (ExitStatus.VIOLATED, ExitStatus.OUTAGE, ExitStatus.UNDECIDED, ExitStatus.HOLDS)
"""Exit statuses of recordings, the one first that counts for several."""


def build_parser() -> CommandParser:
    """The options of the command."""
    made = CommandParser("validate", DESCRIPTION, EPILOG)
    add_recording_options(made)
    add_option(made, "--each", "each PATH is a recording of its own; coverage adds up")
    add_option(made, "--follow", "read logs as they are written, and say what changes; - is standard input")
    add_option(
        made, "--recipe lock=PATH...", "find who stands twice in the line for a lock below PATH (repeatable)"
    )
    limits = made.add_argument_group("limits (reaching one makes the verdict inconclusive)")
    add_memory_limit(limits)
    add_time_limit(limits)
    add_json_option(made)
    add_ci_options(made)
    add_diagram_options(made.add_argument_group("to look at"), "the first violation")
    add_verbose_option(made)
    return made


def _parse_lock_paths(recipes: Sequence[str]) -> list[str]:
    """The paths of the locks that were named."""
    for recipe in recipes:
        if not recipe.startswith("lock=/"):
            raise UsageError(f"--recipe {recipe}: logs tell of locks alone, as in --recipe lock=/path")
    return [recipe.removeprefix("lock=").rstrip("/") or "/" for recipe in recipes]


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = build_parser().parse(arguments)
    if parsed.follow and parsed.each:
        raise UsageError("--follow is for one ensemble, --each makes several recordings")
    locks = _parse_lock_paths(parsed.recipe)
    if parsed.follow and locks:
        raise UsageError("--recipe is for transaction logs, which --follow does not read")
    if parsed.follow and parsed.redact:
        raise UsageError(
            "--redact is for what can be shown to others, and --follow shows it here: leave one out"
        )
    is_told, names = not parsed.quiet, prepare_redaction(parsed)
    parsed.quiet = parsed.quiet or parsed.follow  # what it says as it goes is enough
    delivery = ReportWriter(parsed)
    say = print_lines if is_told and delivery.prints_text else lambda *_: None
    if parsed.each and delivery.needs_diagram:
        raise UsageError("--each makes several recordings: a page, picture or diagram is of one")
    from zabcheck.reports.commands.validate import (
        build_coverage_document,
        build_validation_document,
        show_coverage,
        show_validation,
        summarize_outcome,
    )
    from zabcheck.reports.commands.validate_suite import build_validation_suite
    from zabcheck.reports.html import build_validation_page
    from zabcheck.traces.coverage import CoverageTracker
    from zabcheck.traces.ingest.recording import open_recording
    from zabcheck.traces.validate import validate_recording

    suites, documents, statuses, coverage, page = [], [], set(), CoverageTracker(), None
    interruption = InterruptHandler(quiet=parsed.quiet)
    for paths in [(path,) for path in parsed.paths] if parsed.each else [tuple(parsed.paths)]:
        shown = paths if names is None else tuple(map(names.redact_file_path, paths))
        if parsed.follow:
            whole, outcome = follow_logs(
                paths, parsed.release, parsed.config, parse_limits(vars(parsed)), interruption, say
            )
        else:
            whole = open_recording(paths, parsed.release, parsed.config, locks, names)
            with interruption, _show_read_progress(interruption) as listener:
                outcome = validate_recording(whole, parse_limits(vars(parsed)), listener)
        if whole.model_name is None:
            coverage.merge(outcome.coverage)
        page = build_validation_page(outcome, shown) if delivery.needs_diagram else None
        documents.append(build_validation_document(outcome, whole.build_header(), shown))
        suites.append(build_validation_suite(outcome, shown, format_command(parsed) if names is None else ""))
        statuses.add(compute_exit_status(outcome))
        delivery.show(
            partial(show_validation, outcome=outcome, names=shown),
            page,
            replace(
                summarize_outcome(outcome, shown),
                next_commands=tuple(_suggest_commands(parsed, outcome, shown)),
            ),
        )
    covered = coverage.summarize()
    if parsed.each and parsed.verbose:
        delivery.show(lambda console: show_coverage(console, covered))
    together = {"recordings": documents, "coverage": build_coverage_document(covered)}
    document = together if parsed.each else documents[0]
    delivery.write(document, suites, page, lambda: _select_evidence_events(whole, outcome))
    return next(status for status in STATUS_PRECEDENCE if status in statuses)


def _suggest_commands(
    parsed: argparse.Namespace, outcome: Outcome, paths: tuple[str, ...]
) -> Iterator[tuple[str, str]]:
    """The commands that one would type next, each after what it is good for."""
    if "-" in paths:
        return  # that has been read, and is gone
    yield "all there is", format_command(parsed, "--verbose")
    if outcome.first:
        if not (parsed.html or parsed.each):
            yield "as a page", format_command(parsed, "--html", "incident.html")
        yield "every event", shlex.join(["zabcheck", "trace", "--show", *paths])


def _select_evidence_events(whole: OpenRecording, outcome: Outcome) -> Iterator[Base]:
    """The recording as events, each log of it; of a very long one, those that belong to what went wrong."""
    from zabcheck.traces.diagnosis.lifecycle import ProcessStopped

    if outcome.events <= MAX_EVIDENCE_EVENTS:
        yield from whole.export_events()
    else:
        yield whole.build_header()
        yield from (event for _, event in outcome.shown if not isinstance(event, ProcessStopped))


@contextmanager
def _show_read_progress(interruption: InterruptHandler) -> Iterator[Callable[[int, Base], None]]:
    """A listener that tells a terminal how much was read, and that Ctrl-C ends."""
    begun = time.monotonic()

    def show(read: tuple[int, Base]) -> None:
        number, event = read
        if number:
            rate = number / (time.monotonic() - begun)
            redraw_status_line(f"{number:,} events, {rate:,.0f}/s, reading {event.track}")

    listener = interruption.wrap_listener(show)
    yield lambda number, event: listener((number, event))
    redraw_status_line("")


def compute_exit_status(outcome: Outcome) -> ExitStatus:
    """The exit status that says what ``outcome`` says."""
    if outcome.has_lost:
        return ExitStatus.VIOLATED
    outage = outcome.incident is not None and outcome.incident.needs_help
    return (
        ExitStatus.OUTAGE if outage and outcome.verdict != "violates" else STATUS_BY_VERDICT[outcome.verdict]
    )
