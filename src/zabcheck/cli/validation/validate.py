"""``zabcheck validate``: check a real ensemble's logs, data directories and packet captures against the protocol."""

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
from zabcheck.cli.validation.bundled import announce_bundled
from zabcheck.cli.validation.follow import follow_logs, print_lines
from zabcheck.option_parsing import parse_limits

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.outcome import Outcome

DESCRIPTION = """\
Validate a recording of a ZooKeeper ensemble: report outages, data loss, divergence and violations.
A recording consists of server logs, data directories, packet captures, client histories or zabcheck
event files. All PATHs form one recording unless --each is given; - is standard input. If the only
PATH does not exist and names a recording listed by `zabcheck demo`, that example is used."""

EPILOG = """\
Exit codes: 0 healthy, 1 data loss, diverged replicas or violation, 2 usage error or no readable input,
            3 inconclusive, 4 outage (at the end there is no leader, or a server cannot start or join)

The output starts with the status. It starts with `conforms` for healthy, and with `violates` whenever
a property is violated."""

# A longer recording is reduced to the events of its findings in the evidence directory.
MAX_EVIDENCE_EVENTS = 1_000_000
# With ``--each``, the first of these that any recording produced is the exit status.
STATUS_PRECEDENCE = (ExitStatus.VIOLATED, ExitStatus.OUTAGE, ExitStatus.UNDECIDED, ExitStatus.HOLDS)


def build_parser() -> CommandParser:
    parser = CommandParser("validate", DESCRIPTION, EPILOG)
    add_recording_options(parser)
    add_option(parser, "--each", "validate each PATH as a separate recording, and combine their coverage")
    add_option(parser, "--follow", "tail the server logs and print each status change and violation")
    add_option(
        parser,
        "--recipe lock=PATH...",
        "find sessions with duplicate lock znodes under PATH in the transaction logs (repeatable)",
    )
    limits = parser.add_argument_group("limits (reaching one makes the result inconclusive)")
    add_memory_limit(limits)
    add_time_limit(limits)
    add_json_option(parser)
    add_ci_options(parser)
    add_diagram_options(parser.add_argument_group("diagrams"), "the first violation")
    add_verbose_option(parser)
    return parser


def parse_without_user_code(arguments: Sequence[str]) -> argparse.Namespace:
    """Parse a command line without importing a user's model, whose scope options therefore stay unchecked."""
    return build_parser().parse(arguments)


def _parse_lock_paths(recipes: Sequence[str]) -> list[str]:
    """Return the znode paths of the ``--recipe lock=PATH`` options, without trailing slashes."""
    for recipe in recipes:
        if not recipe.startswith("lock=/"):
            raise UsageError(
                f"invalid value '{recipe}' for --recipe",
                hint="use lock=PATH with an absolute znode path; only the lock recipe is supported",
            )
    return [recipe.removeprefix("lock=").rstrip("/") or "/" for recipe in recipes]


def run(arguments: Sequence[str]) -> int:
    """Validate one recording, or one per path with ``--each``, and return the worst exit status."""
    args = build_parser().parse(arguments)
    if args.follow and args.each:
        raise UsageError("--follow cannot be combined with --each", hint="follow one ensemble per process")
    locks = _parse_lock_paths(args.recipe)
    if args.follow and locks:
        raise UsageError(
            "--follow cannot be combined with --recipe",
            hint="--recipe needs transaction logs, and --follow reads only server logs",
        )
    if args.follow and args.redact:
        raise UsageError(
            "--follow cannot be combined with --redact",
            hint="copy the logs and validate the copy with --redact",
        )
    prints_changes, names = not args.quiet, prepare_redaction(args)
    args.quiet = args.quiet or args.follow  # --follow has already printed the details
    writer = ReportWriter(args)
    emit = print_lines if prints_changes and writer.prints_text else lambda *_: None
    if args.each and writer.needs_diagram:
        raise UsageError(
            "--each cannot be combined with --html, --export or --diagram",
            hint="validate one recording at a time to draw a diagram",
        )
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
    interrupts = InterruptHandler(quiet=args.quiet)
    for paths in [(path,) for path in args.paths] if args.each else [tuple(args.paths)]:
        shown_paths = paths if names is None else tuple(map(names.redact_file_path, paths))
        if args.follow:
            recording, outcome = follow_logs(
                paths, args.release, args.config, parse_limits(vars(args)), interrupts, emit
            )
        else:
            announce_bundled(paths)
            recording = open_recording(paths, args.release, args.config, locks, names, allow_bundled=True)
            with interrupts, _show_read_progress(interrupts) as listener:
                show_step = interrupts.wrap_listener(redraw_status_line)
                outcome = validate_recording(recording, parse_limits(vars(args)), listener, show_step)
        if recording.model_name is None:
            coverage.merge(outcome.coverage)
        page = build_validation_page(outcome, shown_paths) if writer.needs_diagram else None
        documents.append(build_validation_document(outcome, recording.build_header(), shown_paths))
        suites.append(
            build_validation_suite(outcome, shown_paths, format_command(args) if names is None else "")
        )
        statuses.add(compute_exit_status(outcome))
        writer.show(
            partial(show_validation, outcome=outcome, names=shown_paths),
            page,
            replace(
                summarize_outcome(outcome, shown_paths),
                next_commands=tuple(_suggest_commands(args, outcome, shown_paths)),
            ),
        )
    covered = coverage.summarize()
    if args.each and args.verbose:
        writer.show(lambda console: show_coverage(console, covered))
    combined = {"recordings": documents, "coverage": build_coverage_document(covered)}
    document = combined if args.each else documents[0]
    writer.write(document, suites, page, lambda: _select_evidence_events(recording, outcome))
    return next(status for status in STATUS_PRECEDENCE if status in statuses)


def _suggest_commands(
    args: argparse.Namespace, outcome: Outcome, paths: tuple[str, ...]
) -> Iterator[tuple[str, str]]:
    """Yield (label, command) for the follow-up commands to suggest after a validation."""
    if "-" in paths:
        return  # standard input cannot be read again
    yield "Details", format_command(args, "--verbose")
    if outcome.first:
        if not (args.html or args.each):
            yield "Report", format_command(args, "--html", "incident.html")
        yield "All events", shlex.join(["zabcheck", "trace", "--show", *paths])


def _select_evidence_events(recording: OpenRecording, outcome: Outcome) -> Iterator[Base]:
    """Yield all events of the recording or, above `MAX_EVIDENCE_EVENTS`, only those that the report shows."""
    from zabcheck.traces.diagnosis.lifecycle import ProcessStopped

    if outcome.events <= MAX_EVIDENCE_EVENTS:
        yield from recording.export_events()
    else:
        yield recording.build_header()
        yield from (event for _, event in outcome.shown if not isinstance(event, ProcessStopped))


@contextmanager
def _show_read_progress(interrupts: InterruptHandler) -> Iterator[Callable[[int, Base], None]]:
    """Yield a listener that shows the number of events read on a terminal and stops validation on Ctrl-C."""
    started_at = time.monotonic()

    def show(progress: tuple[int, Base]) -> None:
        event_count, event = progress
        if event_count:
            rate = event_count / (time.monotonic() - started_at)
            redraw_status_line(f"{event_count:,} events, {rate:,.0f}/s, reading {event.track}")

    listener = interrupts.wrap_listener(show)
    yield lambda event_count, event: listener((event_count, event))
    redraw_status_line("")


def compute_exit_status(outcome: Outcome) -> ExitStatus:
    """Return the exit status for the overall status of a validation."""
    return STATUS_BY_VERDICT[outcome.status]
