"""The reports that a command line asks for, looked at before and after the command.

Those of an earlier run are removed first, so that none is taken for the answer of a run that was killed or could not be
done. A run that ends with a mistake writes it into each report that has a place for it. Files that say no verdict, such
as a regression test, a recording or a checkpoint, stay until there is a new one.

Nothing here may run before `overwrite.require_safe_outputs` has accepted the paths.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.paths import CommandPaths
from zabcheck.reports.files.atomic_directory import OutputDirectory
from zabcheck.reports.files.atomic_file import OutputFile

if TYPE_CHECKING:
    from collections.abc import Container, Sequence

    from zabcheck.reports.ci_formats.suite import Status as Verdict

ERROR_REPORT_OPTIONS = ("--json", "--junit", "--sarif", "--markdown")
"""Options that name a report with a place for a mistake."""
VERDICT_REPORT_OPTIONS = (*ERROR_REPORT_OPTIONS, "--html", "--charts", "--evidence")
"""Options that name a report of the verdict."""
COMMANDS_WITHOUT_INPUT = ("models", "bugs", "releases", "demo", "prove", "gate")
"""Commands that need no argument. Of others without one, an option may have swallowed it: ``--json my_model.py``."""
OUTPUT_ONLY_SUFFIXES = (".xml", ".sarif", ".md", ".html", ".svg")
"""Endings of names that no command takes as an argument."""
LOCATION_PREFIX = re.compile(r"(?P<file>[^:]+):(?P<line>[1-9][0-9]*): ")


class RequestedReports:
    """The files that the words of a command line name to be written; ``switches`` are options without a value."""

    def __init__(self, arguments: Sequence[str], switches: Container[str]) -> None:
        self._title = " ".join(["zabcheck", *arguments[:1]])
        self._github = "--github" in arguments
        self.paths = paths = CommandPaths.scan(arguments, switches)
        self._input_name = paths.positionals[-1] if paths.positionals else "zabcheck.toml"
        is_complete = bool(paths.positionals) or paths.command in COMMANDS_WITHOUT_INPUT
        # A mistyped option may have been given an input as its value.
        values = [value for option, value in paths.options if option not in VERDICT_REPORT_OPTIONS]
        read = [Path(os.path.realpath(name)) for name in ("zabcheck.toml", *values)]
        self._files = [
            (option, (OutputDirectory if option == "--evidence" else OutputFile)(name))
            for option, name in paths.outputs
            if option in VERDICT_REPORT_OPTIONS
            and (is_complete or name.endswith(OUTPUT_ONLY_SUFFIXES))
            and not any(path.is_relative_to(os.path.realpath(name)) for path in read)
        ]

    def cancel(self) -> None:
        """Leave all files untouched from now on, including by `explain`."""
        self._files = []

    def remove_stale(self) -> None:
        """Remove what an earlier run left; a file that may not be written stays, and is complained of later."""
        for _, file in self._files:
            file.remove()

    def write_error(self, status: ExitStatus, message: str) -> None:
        """Write why there is no answer into the reports that were not written."""
        from zabcheck.reports.ci_formats.source_location import Location
        from zabcheck.reports.ci_formats.suite import Case, Suite
        from zabcheck.reports.ci_formats.writers import RENDERERS, render_github_annotations
        from zabcheck.reports.json import encode_with_versions

        verdict: Verdict = "mistaken" if status == ExitStatus.BAD_INPUT else "undecided"
        at = LOCATION_PREFIX.match(message)
        locations = (Location(at["file"], int(at["line"])),) if at else ()
        case = Case("question", verdict, message, locations=locations)
        suites = [Suite(self._title, (case,), subject=self._input_name)]
        if self._github:
            print_stderr(render_github_annotations(suites).rstrip("\n"))
        cells: dict[str, object] = {"cells": []} if self._title == "zabcheck gate" else {}
        written = {"--json": encode_with_versions({"verdict": verdict, "reason": message, **cells})}
        written |= {f"--{name}": encoded(suites) for name, encoded in RENDERERS.items()}
        for option, file in self._files:
            with suppress(OSError):
                if option in written and isinstance(file, OutputFile) and file.is_missing:
                    file.write(written[option])
