"""``zabcheck trace``: a recording as events, to keep or to read."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import add_recording_options, prepare_redaction
from zabcheck.cli.output import check_destination, open_stdout, open_stream

if TYPE_CHECKING:
    from collections.abc import Sequence

DESCRIPTION = """\
Turn what an ensemble left behind into events, a line of JSON each, or print them as one timeline.
In the timeline causes come before effects, and servers are merged by their clocks otherwise."""

EPILOG = "exit status: 0 done, 2 wrong usage, or nothing that can be read"


def build_parser() -> CommandParser:
    """The options of the command."""
    made = CommandParser("trace", DESCRIPTION, EPILOG)
    add_recording_options(made)
    add_option(made, "-o --output FILE", "write events here; - for standard output")
    add_option(made, "--show", "print a timeline to read")
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = build_parser().parse(arguments)
    output = check_destination(parsed.output, "--output")
    from zabcheck.reports.tty.console import create_console
    from zabcheck.reports.tty.timeline import print_timeline
    from zabcheck.traces import jsonl
    from zabcheck.traces.diagnosis.timeline import Timeline, drop_duplicate_log_events
    from zabcheck.traces.ingest.recording import open_recording

    whole = open_recording(parsed.paths, parsed.release, parsed.config, redaction=prepare_redaction(parsed))
    if output is None or parsed.show:
        timeline = replace(Timeline.from_recording(whole), all_logs=True)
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
            count = jsonl.write(whole.export_events(), stream)
        if count is not None and not parsed.quiet:  # unless the reader went away
            print_stderr(f"zabcheck: {count:,} events in {output.name}")
    for note in () if parsed.quiet else whole.notes:
        print_stderr(f"zabcheck: {note}")
    return ExitStatus.HOLDS
