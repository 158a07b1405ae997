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

from zabcheck.cli.exit_status import Status, tell
from zabcheck.cli.paths import CommandPaths
from zabcheck.reports.files.atomic_directory import Folder
from zabcheck.reports.files.atomic_file import Destination

if TYPE_CHECKING:
    from collections.abc import Container, Sequence

    from zabcheck.reports.ci_formats.suite import Status as Verdict

REPORTS = ("--json", "--junit", "--sarif", "--markdown")
"""Options that name a report with a place for a mistake."""
VERDICTS = (*REPORTS, "--html", "--charts", "--evidence")
"""Options that name a report of the verdict."""
WITHOUT_INPUT = ("models", "bugs", "releases", "demo", "prove", "gate")
"""Commands that need no argument. Of others without one, an option may have swallowed it: ``--json my_model.py``."""
NEVER_READ = (".xml", ".sarif", ".md", ".html", ".svg")
"""Endings of names that no command takes as an argument."""
PLACE = re.compile(r"(?P<file>[^:]+):(?P<line>[1-9][0-9]*): ")


class Expected:
    """The files that the words of a command line name to be written; ``switches`` are options without a value."""

    def __init__(self, arguments: Sequence[str], switches: Container[str]) -> None:
        self._title = " ".join(["zabcheck", *arguments[:1]])
        self._github = "--github" in arguments
        self.paths = paths = CommandPaths.scan(arguments, switches)
        self._asked = paths.positionals[-1] if paths.positionals else "zabcheck.toml"
        is_complete = bool(paths.positionals) or paths.command in WITHOUT_INPUT
        # A mistyped option may have been given an input as its value.
        values = [value for option, value in paths.options if option not in VERDICTS]
        read = [Path(os.path.realpath(name)) for name in ("zabcheck.toml", *values)]
        self._files = [
            (option, (Folder if option == "--evidence" else Destination)(name))
            for option, name in paths.outputs
            if option in VERDICTS
            and (is_complete or name.endswith(NEVER_READ))
            and not any(path.is_relative_to(os.path.realpath(name)) for path in read)
        ]

    def cancel(self) -> None:
        """Leave all files untouched from now on, including by `explain`."""
        self._files = []

    def remove_earlier(self) -> None:
        """Remove what an earlier run left; a file that may not be written stays, and is complained of later."""
        for _, file in self._files:
            file.remove()

    def explain(self, status: Status, message: str) -> None:
        """Write why there is no answer into the reports that were not written."""
        from zabcheck.reports.ci_formats.source_location import Location
        from zabcheck.reports.ci_formats.suite import Case, Suite
        from zabcheck.reports.ci_formats.writers import FILES, github_annotations
        from zabcheck.reports.json import encode

        verdict: Verdict = "mistaken" if status == Status.BAD_INPUT else "undecided"
        at = PLACE.match(message)
        locations = (Location(at["file"], int(at["line"])),) if at else ()
        case = Case("question", verdict, message, locations=locations)
        suites = [Suite(self._title, (case,), asked=self._asked)]
        if self._github:
            tell(github_annotations(suites).rstrip("\n"))
        cells: dict[str, object] = {"cells": []} if self._title == "zabcheck gate" else {}
        written = {"--json": encode({"verdict": verdict, "reason": message, **cells})}
        written |= {f"--{name}": encoded(suites) for name, encoded in FILES.items()}
        for option, file in self._files:
            with suppress(OSError):
                if option in written and isinstance(file, Destination) and file.is_missing:
                    file.write(written[option])
