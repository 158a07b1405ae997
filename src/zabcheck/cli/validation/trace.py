"""``zabcheck trace``: export a recording as JSON Lines events, or print it as a timeline."""

from collections.abc import Sequence
from dataclasses import replace

from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.bundled import announce_bundled
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import add_recording_options, prepare_redaction
from zabcheck.cli.output import check_destination, open_stdout, open_stream

DESCRIPTION = """\
Print a recording as one timeline, or export its events as JSON Lines. The timeline puts causes before
effects, orders the remaining events by timestamp, and reports clock skew. The contents of data
directories come last. PATH is interpreted as by `zabcheck validate`."""

EPILOG = "Exit codes: 0 success, 2 usage error or no readable input"


def build_parser() -> CommandParser:
    parser = CommandParser("trace", DESCRIPTION, EPILOG)
    add_recording_options(parser)
    add_option(parser, "-o --output FILE", "write the events to FILE as JSON Lines; - is standard output")
    add_option(parser, "--show", "print the timeline (the default without --output)")
    return parser


def run(arguments: Sequence[str]) -> int:
    """Print the timeline of a recording, write its events to ``--output``, or both."""
    args = build_parser().parse(arguments)
    output = check_destination(args.output, "--output")
    from zabcheck.reports.tty.console import create_console
    from zabcheck.reports.tty.timeline import print_timeline
    from zabcheck.traces import jsonl
    from zabcheck.traces.diagnosis.timeline import Timeline, drop_duplicate_log_events
    from zabcheck.traces.ingest.opening import open_recording
    from zabcheck.traces.validate import export_recording

    announce_bundled(args.paths)
    redactor = prepare_redaction(args)
    recording = open_recording(args.paths, args.release, args.config, redaction=redactor, allow_bundled=True)
    if output is None or args.show:
        timeline = replace(Timeline.from_recording(recording), all_logs=True)
        with open_stdout() as stream:
            causes = timeline.happens_before
            print_timeline(
                create_console(stream),
                drop_duplicate_log_events(timeline),
                causes.utc_offset,
                causes.significant_skews,
            )
    if output is not None:
        count = None
        with open_stream(output) as stream:
            count = jsonl.write(export_recording(recording), stream)
        if count is not None and not args.quiet:  # None after a broken pipe
            destination = f" to {output.name}" if redactor is None else ""
            print_stderr(f"zabcheck: note: wrote {count:,} events{destination}")
    for note in () if args.quiet else recording.notes:
        print_stderr(f"zabcheck: note: {note}")
    return ExitStatus.HOLDS
