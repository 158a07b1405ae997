"""The output options of the commands, and the writer that produces terminal text, JSON, CI reports and diagrams."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import add_option
from zabcheck.cli.exit_status import print_stderr
from zabcheck.cli.output import (
    check_destination,
    open_stdout,
    open_stream,
    require_writable_folder,
    write_file,
    write_folder,
)
from zabcheck.reports.files.atomic_directory import OutputDirectory
from zabcheck.reports.json import encode_with_versions

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from rich.console import Console

    from zabcheck.reports.ci_formats.suite import Suite
    from zabcheck.reports.diagram.page import ReportPage
    from zabcheck.reports.tty.summary import Summary
    from zabcheck.traces.event import Base

# Formats of ``--export`` by file suffix. The first match wins, so ``.steps.svg`` must precede ``.svg``.
EXPORT_FORMATS = {
    ".steps.svg": "a picture of every step and message",
    ".svg": "a picture of what went wrong",
    ".mmd": "a sequence diagram of Mermaid",
    ".shiviz": "a log for ShiViz",
    ".itf.json": "a trace in ITF, as Apalache and Quint have it",
}
# Additional format for commands that can replay the trace on its model.
EVENT_FORMATS = {".jsonl": "events in our own schema, which zabcheck validate takes"}
# Help text by option name.
CI_FORMATS = {
    "junit": "write the properties as JUnit XML",
    "sarif": "write what is violated or undecided as SARIF 2.1.0",
    "markdown": "write a summary as Markdown",
}


def add_json_option(group: argparse._ActionsContainer) -> None:
    """Add ``--json``."""
    add_option(group, "--json FILE", "write the result as JSON; - for standard output and no text")


def add_verbose_option(group: argparse._ActionsContainer) -> None:
    """Add ``--verbose``. Every `CommandParser` already has ``--quiet``."""
    add_option(group, "--verbose", "print all there is to say")


def add_ci_options(group: argparse._ActionsContainer) -> None:
    """Add ``--junit``, ``--sarif``, ``--markdown``, ``--github`` and ``--evidence``."""
    for name, help_text in CI_FORMATS.items():
        add_option(group, f"--{name} FILE", help_text)
    add_option(group, "--github", "print annotations for GitHub Actions on standard error")
    add_option(
        group, "--evidence FOLDER", "write page, picture and run of what failed to a folder of their own"
    )


def add_diagram_options(
    group: argparse._ActionsContainer,
    subject: str,
    formats: Mapping[str, str] = MappingProxyType(EXPORT_FORMATS),
) -> None:
    """Add ``--html``, ``--export`` and ``--diagram``. ``subject`` names the rendered trace in their help texts."""
    add_option(group, "--html FILE", f"write {subject} as a page to look at, complete in one file")
    help_text = f"write {subject} in another format, by the name's ending: {', '.join(formats)} (repeatable)"
    add_option(group, "--export FILE...", help_text)
    add_option(group, "--diagram", f"draw {subject} on the terminal")


class ReportWriter:
    """Writer of all outputs that the parsed arguments request.

    The constructor checks that every file is writable, so that a bad path fails before a long search.
    """

    def __init__(
        self, args: argparse.Namespace, formats: Mapping[str, str] = MappingProxyType(EXPORT_FORMATS)
    ) -> None:
        options = vars(args)
        if options.get("html") in ("-", "/dev/stdout"):
            raise UsageError("--html: a page goes to a file, not to standard output")
        self._quiet, self._verbose = options.get("quiet", False), options.get("verbose", False)
        self._json = check_destination(args.json, "--json")
        self._ci = {name: check_destination(options.get(name), f"--{name}") for name in CI_FORMATS}
        self._github = options.get("github", False)
        self._evidence = OutputDirectory(options["evidence"]) if options.get("evidence") else None
        if self._evidence:
            require_writable_folder(self._evidence, "--evidence")
        self._diagram = options.get("diagram", False)
        self._html = check_destination(options.get("html"), "--html")
        self._exports = [
            (_find_export_suffix(name, formats), check_destination(name, "--export"))
            for name in options.get("export", ())
        ]
        self.prints_text = not any(
            file and file.is_standard_output for file in (self._json, *self._ci.values())
        )

    @property
    def needs_diagram(self) -> bool:
        """Whether any requested output (HTML, export, terminal diagram or evidence) renders a trace."""
        return self._diagram or bool(self._html or self._exports or self._evidence)

    def write_and_show(
        self,
        document: object,
        text: Callable[[Console], None],
        suites: Sequence[Suite] = (),
        page: Callable[[], ReportPage] | None = None,
        events: Callable[[], Iterable[Base]] = tuple,
        brief: Summary | None = None,
        names: Iterable[str] = (),
    ) -> None:
        """Write the requested files, then print the result, even if a file could not be written.

        Args:
            document: the content of ``--json``.
            text: prints the full result; used with ``--verbose`` or if there is no summary.
            suites: the test cases for the CI formats.
            page: builds the HTML report and its diagram; called only if an output needs them.
            events: produces the trace events for ``.jsonl`` exports and evidence.
            brief: the summary that is printed by default; ``--quiet`` prints only its first line.
            names: the lines that ``--quiet`` prints if there is no summary.
        """
        built_page = page() if page and self.needs_diagram else None
        try:
            self.write(document, suites, built_page, events)
        finally:
            self.show(text, built_page, brief, names)

    def show(
        self,
        text: Callable[[Console], None],
        page: ReportPage | None = None,
        brief: Summary | None = None,
        names: Iterable[str] = (),
    ) -> None:
        """Print the result at the requested verbosity, and its diagram, unless a report goes to standard output."""
        if not self.prints_text:
            return
        from zabcheck.reports.text.sanitize import replace_controls
        from zabcheck.reports.tty.console import create_console
        from zabcheck.reports.tty.summary import print_summary

        with open_stdout() as stream:
            console = create_console(stream)
            if self._quiet:
                stream.writelines(
                    f"{line}\n" for line in ([brief.verdict_line] if brief else map(replace_controls, names))
                )
            elif brief and not self._verbose:
                print_summary(console, brief)
            else:
                text(console)
            if self._diagram and page and page.diagram:
                from zabcheck.reports.diagram.terminal import print_diagram

                print_diagram(console, page.diagram)

    def write(
        self,
        document: object,
        suites: Sequence[Suite] = (),
        page: ReportPage | None = None,
        events: Callable[[], Iterable[Base]] = tuple,
    ) -> None:
        """Write every requested file. ``events`` produces the events of the trace that ``page`` renders."""
        from zabcheck.reports.ci_formats.writers import RENDERERS, render_github_annotations

        if self._json:
            write_file(self._json, encode_with_versions(document))
        if self._github and (lines := render_github_annotations(suites)):
            print_stderr(lines.rstrip("\n"))
        for name, file in self._ci.items():
            if file:
                write_file(file, RENDERERS[name](suites))
        if page and self._html:
            from zabcheck.reports.diagram.page import render_page as html

            write_file(self._html, html(page))
        if page and self._evidence and any(suite.has_failed for suite in suites):
            write_folder(self._evidence, _build_evidence_files(document, suites, page, events))
        for suffix, file in self._exports:
            if file and not (page and page.diagram):
                note = "is not written" if file.is_missing else "stays as it was"
                print_stderr(f"zabcheck: {file.name} {note}: there is no run to export")
            elif file and suffix in EVENT_FORMATS:
                from zabcheck.traces import jsonl

                with open_stream(file) as stream:
                    jsonl.write(events(), stream)
            elif file and page and page.diagram:
                from zabcheck.reports.diagram.export import EXPORTERS

                write_file(file, EXPORTERS[suffix](page.diagram).encode("utf-8", "replace"))


def _build_evidence_files(
    document: object, suites: Sequence[Suite], page: ReportPage, events: Callable[[], Iterable[Base]]
) -> dict[str, bytes]:
    """Return the files of ``--evidence`` by name: the reports, plus the model trace or the recording's events."""
    from zabcheck.reports.artifacts import build_evidence_files
    from zabcheck.traces import jsonl

    if page.diagram and page.diagram.is_model_trace:
        return build_evidence_files(suites, page, {"run.json": encode_with_versions(document)})
    recorded = jsonl.lines(events())
    return build_evidence_files(suites, page, {"events.jsonl": recorded} if recorded else {})


def _find_export_suffix(name: str, formats: Mapping[str, str]) -> str:
    """Return the first suffix in ``formats`` that ``name`` ends with, or raise a `UsageError`."""
    for suffix in formats:
        if name.endswith(suffix):
            return suffix
    known = ", ".join(f"{suffix} ({description})" for suffix, description in formats.items())
    raise UsageError(f"--export: the name {name} says no format; known are {known}")
