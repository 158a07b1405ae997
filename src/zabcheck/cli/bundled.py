"""Tells the user when a command reads a bundled example in place of a missing path."""

from collections.abc import Sequence

from zabcheck.cli.exit_status import print_stderr
lazy from zabcheck.traces.ingest.bundled import refers_to_bundled


def announce_bundled(paths: Sequence[str]) -> None:
    """Print a note if ``paths`` name a bundled recording.

    The note is printed even with ``--quiet``, because the user may have meant a directory that is missing.
    """
    if refers_to_bundled(paths):
        print_stderr(f"zabcheck: note: reading the bundled example '{paths[0]}'")
