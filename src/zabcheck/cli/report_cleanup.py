"""Removes stale reports before a command runs, and writes error reports if the command fails.

A report of an earlier run could be mistaken for the result of a run that was killed or failed, so it is removed first.
Outputs without a verdict, such as regression tests, recordings and checkpoints, are kept until they are replaced.

No file may be touched before `overwrite.require_safe_outputs` has accepted the paths.
"""

import os
import re
from collections.abc import Container, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.cli.exit_status import ExitStatus, gate_messages
from zabcheck.cli.output import print_annotations
from zabcheck.cli.paths import CommandPaths
from zabcheck.reports.files.atomic_directory import OutputDirectory
from zabcheck.reports.files.atomic_file import OutputFile
lazy from zabcheck.reports.ci_formats.source_location import parse_location
lazy from zabcheck.reports.ci_formats.suite import Case, Suite
lazy from zabcheck.reports.ci_formats.writers import RENDERERS, render_github_annotations
lazy from zabcheck.reports.json import encode_with_versions

if TYPE_CHECKING:
    from zabcheck.reports.ci_formats.suite import Status as Verdict

# Options whose report format can represent an error.
ERROR_REPORT_OPTIONS = ("--json", "--junit", "--sarif", "--markdown")
# Options whose output states a verdict, and so can become stale.
VERDICT_REPORT_OPTIONS = (*ERROR_REPORT_OPTIONS, "--html", "--charts", "--evidence")
# Commands that need no positional argument. If another command has none, an option may have consumed the input
# as its value, as in ``replay --json run.json``.
COMMANDS_WITHOUT_INPUT = ("check", "simulate", "models", "bugs", "releases", "demo", "prove", "gate", "run")
# No command reads files with these suffixes, so they cannot be a consumed input.
OUTPUT_ONLY_SUFFIXES = (".xml", ".sarif", ".md", ".html", ".svg")
LOCATION_PREFIX = re.compile(r"([^:]+:[1-9][0-9]*): ")


class RequestedReports:
    """The verdict reports that a command line requests, found without argparse so that usage errors are covered.

    ``flags`` are the command's options that take no value.
    """

    def __init__(self, arguments: Sequence[str], flags: Container[str]) -> None:
        self._title = " ".join(["zabcheck", *arguments[:1]])
        self._github = "--github" in arguments
        self.paths = paths = CommandPaths.scan(arguments, flags)
        self._input_name = paths.positionals[-1] if paths.positionals else "zabcheck.toml"
        if "--redact" in arguments:
            self._input_name = "recording"
        is_complete = bool(paths.positionals) or paths.command in COMMANDS_WITHOUT_INPUT
        # A mistyped option may have been given an input as its value.
        values = [value for option, value in paths.options if option not in VERDICT_REPORT_OPTIONS]
        possible_inputs = [Path(os.path.realpath(name)) for name in ("zabcheck.toml", *values)]
        self._files = [
            (option, (OutputDirectory if option == "--evidence" else OutputFile)(name))
            for option, name in paths.outputs
            if option in VERDICT_REPORT_OPTIONS
            and (is_complete or name.endswith(OUTPUT_ONLY_SUFFIXES))
            and not any(path.is_relative_to(os.path.realpath(name)) for path in possible_inputs)
        ]

    def cancel(self) -> None:
        """Leave all files untouched from now on, including in `write_error`."""
        self._files = []

    def remove_stale(self) -> None:
        """Remove the reports of an earlier run. An unwritable file stays, and causes an error later."""
        for _, file in self._files:
            file.remove()

    def write_error(self, status: ExitStatus, message: str, trace: str = "") -> None:
        """Write ``message`` to each requested report that does not exist yet and whose format can hold an error.

        ``trace`` is the run that leads to an exception in a model.
        """
        verdict: Verdict = "mistaken" if status == ExitStatus.BAD_INPUT else "undecided"
        location = LOCATION_PREFIX.match(message)
        case = Case("command", verdict, message, trace, parse_location(location[1]) if location else ())
        suites = [Suite(self._title, (case,), subject=self._input_name)]
        if (messages := gate_messages.get()) is not None:
            messages["trace"] = trace
            messages.setdefault("locations", {}).update(suites[0].locations_by_kind)
        if self._github:
            print_annotations(render_github_annotations(suites))
        cells: dict[str, object] = {"cells": []} if self.paths.command == "gate" else {}
        contents = {"--json": encode_with_versions({"verdict": verdict, "reason": message, **cells})}
        contents |= {f"--{name}": serialize(suites) for name, serialize in RENDERERS.items()}
        for option, file in self._files:
            with suppress(OSError):
                if (
                    option in contents
                    and isinstance(file, OutputFile)
                    and (file.is_missing or (file.is_standard_output and status == ExitStatus.UNDECIDED))
                ):
                    file.write(contents[option])
