"""``zabcheck validate``: whether what a real ensemble left behind is what the protocol allows."""

from __future__ import annotations

import shlex
import time
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import Parser, add, again
from zabcheck.cli.exit_status import STATUSES, Status, redraw
from zabcheck.cli.options import add_memory, add_recording, add_seconds, redaction
from zabcheck.cli.report_writer import Delivery, add_ci, add_detail, add_json, add_pictures
from zabcheck.cli.signals import Interruption
from zabcheck.cli.validation.follow import follow, say_lines
from zabcheck.option_parsing import limits_in

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import Whole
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

MOST_EVENTS = 1_000_000
"""Events of a recording that is kept whole as evidence."""
WORST_FIRST = (Status.VIOLATED, Status.OUTAGE, Status.UNDECIDED, Status.HOLDS)
"""Exit statuses of recordings, the one first that counts for several."""


def parser() -> Parser:
    """The options of the command."""
    made = Parser("validate", DESCRIPTION, EPILOG)
    add_recording(made)
    add(made, "--each", "each PATH is a recording of its own; coverage adds up")
    add(made, "--follow", "read logs as they are written, and say what changes; - is standard input")
    add(made, "--recipe lock=PATH...", "find who stands twice in the line for a lock below PATH (repeatable)")
    limits = made.add_argument_group("limits (reaching one makes the verdict inconclusive)")
    add_memory(limits)
    add_seconds(limits)
    add_json(made)
    add_ci(made)
    add_pictures(made.add_argument_group("to look at"), "the first violation")
    add_detail(made)
    return made


def _locks(recipes: Sequence[str]) -> list[str]:
    """The paths of the locks that were named."""
    for recipe in recipes:
        if not recipe.startswith("lock=/"):
            raise UsageError(f"--recipe {recipe}: logs tell of locks alone, as in --recipe lock=/path")
    return [recipe.removeprefix("lock=").rstrip("/") or "/" for recipe in recipes]


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    if parsed.follow and parsed.each:
        raise UsageError("--follow is for one ensemble, --each makes several recordings")
    locks = _locks(parsed.recipe)
    if parsed.follow and locks:
        raise UsageError("--recipe is for transaction logs, which --follow does not read")
    if parsed.follow and parsed.redact:
        raise UsageError(
            "--redact is for what can be shown to others, and --follow shows it here: leave one out"
        )
    is_told, names = not parsed.quiet, redaction(parsed)
    parsed.quiet = parsed.quiet or parsed.follow  # what it says as it goes is enough
    delivery = Delivery(parsed)
    say = say_lines if is_told and delivery.is_text else lambda *_: None
    if parsed.each and delivery.is_drawn:
        raise UsageError("--each makes several recordings: a page, picture or diagram is of one")
    from zabcheck.reports.commands.validate import (
        brief_of_outcome,
        coverage_document,
        show_coverage,
        show_validation,
        validation_document,
    )
    from zabcheck.reports.commands.validate_suite import validation_suite
    from zabcheck.reports.html import page_of_outcome
    from zabcheck.traces.coverage import Coverage
    from zabcheck.traces.ingest.recording import open_recording
    from zabcheck.traces.validate import judge

    suites, documents, statuses, coverage, page = [], [], set(), Coverage(), None
    interruption = Interruption(quiet=parsed.quiet)
    for paths in [(path,) for path in parsed.paths] if parsed.each else [tuple(parsed.paths)]:
        shown = paths if names is None else tuple(map(names.file, paths))
        if parsed.follow:
            whole, outcome = follow(
                paths, parsed.release, parsed.config, limits_in(vars(parsed)), interruption, say
            )
        else:
            whole = open_recording(paths, parsed.release, parsed.config, locks, names)
            with interruption, _shown_reading(interruption) as listener:
                outcome = judge(whole, limits_in(vars(parsed)), listener)
        if whole.steps_of is None:
            coverage.add(outcome.coverage)
        page = page_of_outcome(outcome, shown) if delivery.is_drawn else None
        documents.append(validation_document(outcome, whole.header(), shown))
        suites.append(validation_suite(outcome, shown, again(parsed) if names is None else ""))
        statuses.add(status_of(outcome))
        delivery.show(
            partial(show_validation, outcome=outcome, names=shown),
            page,
            replace(brief_of_outcome(outcome, shown), next=tuple(_next(parsed, outcome, shown))),
        )
    covered = coverage.covered()
    if parsed.each and parsed.verbose:
        delivery.show(lambda console: show_coverage(console, covered))
    together = {"recordings": documents, "coverage": coverage_document(covered)}
    document = together if parsed.each else documents[0]
    delivery.write(document, suites, page, lambda: _events(whole, outcome))
    return next(status for status in WORST_FIRST if status in statuses)


def _next(parsed: argparse.Namespace, outcome: Outcome, paths: tuple[str, ...]) -> Iterator[tuple[str, str]]:
    """The commands that one would type next, each after what it is good for."""
    if "-" in paths:
        return  # that has been read, and is gone
    yield "all there is", again(parsed, "--verbose")
    if outcome.first:
        if not (parsed.html or parsed.each):
            yield "as a page", again(parsed, "--html", "incident.html")
        yield "every event", shlex.join(["zabcheck", "trace", "--show", *paths])


def _events(whole: Whole, outcome: Outcome) -> Iterator[Base]:
    """The recording as events, each log of it; of a very long one, those that belong to what went wrong."""
    from zabcheck.traces.diagnosis.lifecycle import Stopped

    if outcome.events <= MOST_EVENTS:
        yield from whole.kept()
    else:
        yield whole.header()
        yield from (event for _, event in outcome.shown if not isinstance(event, Stopped))


@contextmanager
def _shown_reading(interruption: Interruption) -> Iterator[Callable[[int, Base], None]]:
    """A listener that tells a terminal how much was read, and that Ctrl-C ends."""
    begun = time.monotonic()

    def show(read: tuple[int, Base]) -> None:
        number, event = read
        if number:
            rate = number / (time.monotonic() - begun)
            redraw(f"{number:,} events, {rate:,.0f}/s, reading {event.track}")

    listener = interruption.listening(show)
    yield lambda number, event: listener((number, event))
    redraw("")


def status_of(outcome: Outcome) -> Status:
    """The exit status that says what ``outcome`` says."""
    if outcome.has_lost:
        return Status.VIOLATED
    outage = outcome.incident is not None and outcome.incident.needs_help
    return Status.OUTAGE if outage and outcome.verdict != "violates" else STATUSES[outcome.verdict]
