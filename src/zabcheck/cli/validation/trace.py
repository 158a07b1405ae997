"""``zabcheck trace``: a recording as events, to keep or to read."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.exit_status import Status, tell
from zabcheck.cli.options import add_recording, redaction
from zabcheck.cli.output import destination, printing, streaming

if TYPE_CHECKING:
    from collections.abc import Sequence

DESCRIPTION = """\
Turn what an ensemble left behind into events, a line of JSON each, or print them as one timeline.
In the timeline causes come before effects, and servers are merged by their clocks otherwise."""

EPILOG = "exit status: 0 done, 2 wrong usage, or nothing that can be read"


def parser() -> Parser:
    """The options of the command."""
    made = Parser("trace", DESCRIPTION, EPILOG)
    add_recording(made)
    add(made, "-o --output FILE", "write events here; - for standard output")
    add(made, "--show", "print a timeline to read")
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    output = destination(parsed.output, "--output")
    from zabcheck.reports.tty.console import console_for
    from zabcheck.reports.tty.timeline import show_timeline
    from zabcheck.traces import jsonl
    from zabcheck.traces.diagnosis.timeline import Timeline, told_once
    from zabcheck.traces.ingest.recording import open_recording

    whole = open_recording(parsed.paths, parsed.release, parsed.config, redaction=redaction(parsed))
    if output is None or parsed.show:
        timeline = replace(Timeline.of(whole), all_logs=True)
        with printing() as stream:
            causes = timeline.causes
            show_timeline(console_for(stream), told_once(timeline), causes.zone, causes.wrong)
    if output is not None:
        count = None
        with streaming(output) as stream:
            count = jsonl.write(whole.kept(), stream)
        if count is not None and not parsed.quiet:  # unless the reader went away
            tell(f"zabcheck: {count:,} events in {output.name}")
    for note in () if parsed.quiet else whole.notes:
        tell(f"zabcheck: {note}")
    return Status.HOLDS
