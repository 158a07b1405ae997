"""The output options of the commands, and the writer that produces terminal text, JSON, CI reports and diagrams."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.watchdog import defer_preemption
from zabcheck.cli.arguments import add_option
from zabcheck.cli.exit_status import gate_messages, print_stderr, print_warning
from zabcheck.cli.output import (
    check_destination,
    continue_on_error,
    open_stdout,
    open_stream,
    print_annotations,
    print_lines,
    require_writable_folder,
    write_file,
    write_folder,
)
from zabcheck.reports.files.atomic_directory import OutputDirectory
from zabcheck.reports.json import encode_with_versions
lazy from zabcheck.reports.artifacts import INDEX_NAME, build_evidence_files
lazy from zabcheck.reports.ci_formats.suite import COPY_RULE, describe_problems, sanitize_details
lazy from zabcheck.reports.ci_formats.writers import RENDERERS, render_github_annotations
lazy from zabcheck.reports.diagram.export import EXPORTERS, render_itf
lazy from zabcheck.reports.diagram.page import render_page
lazy from zabcheck.reports.diagram.terminal import print_diagram
lazy from zabcheck.reports.tty.console import create_console
lazy from zabcheck.reports.tty.summary import print_summary
lazy from zabcheck.traces import jsonl

if TYPE_CHECKING:
    import argparse

    from rich.console import Console

    from zabcheck.reports.ci_formats.suite import Suite
    from zabcheck.reports.diagram.page import ReportPage
    from zabcheck.reports.files.atomic_file import OutputFile
    from zabcheck.reports.tty.summary import Summary
    from zabcheck.traces.event import Base

# Formats of ``--export`` by file suffix. The first match wins, so the longer suffixes precede ``.svg``.
EXPORT_FORMATS = {
    ".steps.svg": "diagram of every step and message",
    ".ensemble.svg": "the servers and their logs at the key steps",
    ".svg": "summary diagram",
    ".mmd": "Mermaid",
    ".shiviz": "ShiViz",
    ".itf.json": "ITF, as used by Apalache and Quint",
}
# Additional format for commands that can replay the trace on its model.
EVENT_FORMATS = {".jsonl": "events for `zabcheck validate`"}
# Help text by option name.
CI_FORMATS = {
    "junit": "write a JUnit XML report",
    "sarif": "write violations and inconclusive results as SARIF 2.1.0",
    "markdown": "write a Markdown summary",
}


def add_json_option(group: argparse._ActionsContainer) -> None:
    """Add ``--json``."""
    add_option(group, "--json FILE", "write the result as JSON; - prints it instead of the text output")


def add_verbose_option(group: argparse._ActionsContainer) -> None:
    """Add ``--verbose``. Every `CommandParser` already has ``--quiet``."""
    add_option(group, "--verbose", "print the full result instead of a summary")


def add_ci_report_options(group: argparse._ActionsContainer) -> None:
    """Add ``--junit``, ``--sarif``, ``--markdown`` and ``--github``."""
    for name, help_text in CI_FORMATS.items():
        add_option(group, f"--{name} FILE", help_text)
    add_option(group, "--github", "print GitHub Actions annotations on standard error")


def add_ci_options(group: argparse._ActionsContainer) -> None:
    """Add the options of `add_ci_report_options`, and ``--evidence``."""
    add_ci_report_options(group)
    help_text = "on failure, write the HTML report, diagram and trace to this directory; each run replaces it"
    add_option(group, "--evidence DIR", help_text)


def add_diagram_options(
    group: argparse._ActionsContainer,
    subject: str,
    formats: Mapping[str, str] = MappingProxyType(EXPORT_FORMATS),
) -> None:
    """Add ``--html``, ``--export`` and ``--diagram``. ``subject`` names the rendered trace in their help texts."""
    add_option(group, "--html FILE", f"write {subject} as a self-contained HTML report")
    help_text = f"write {subject} in the format given by the extension: {_list_formats(formats)}; repeatable"
    add_option(group, "--export FILE...", help_text)
    add_option(group, "--diagram", f"print {subject} as a sequence diagram")


class ReportWriter:
    """Writer of all outputs that the parsed arguments request.

    The constructor checks that every file is writable, so that a bad path fails before a long search. A later
    failure is deferred to the end of the command, so the other outputs are still written.
    """

    def __init__(
        self, args: argparse.Namespace, formats: Mapping[str, str] = MappingProxyType(EXPORT_FORMATS)
    ) -> None:
        options = vars(args)
        if options.get("html") in ("-", "/dev/stdout"):
            raise UsageError("--html cannot write to standard output", hint="give a file name")
        self.written_paths: list[str] = []
        self._quiet, self._verbose = options.get("quiet", False), options.get("verbose", False)
        self._json = check_destination(args.json, "--json")
        self._ci = {name: check_destination(options.get(name), f"--{name}") for name in CI_FORMATS}
        self._redact = options.get("redact", False)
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

    @defer_preemption()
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
        if brief and (self._quiet or not self.prints_text):
            for warning in brief.warnings:
                print_warning(warning)
        if not self.prints_text:
            return
        with open_stdout() as stream:
            console = create_console(stream)
            if self._quiet:
                print_lines([brief.verdict_line] if brief else names)
            elif brief and not self._verbose:
                print_summary(console, brief)
            else:
                text(console)
            if self._diagram and page and page.diagram:
                print_diagram(console, page.diagram)

    def save(self, file: OutputFile, data: bytes) -> None:
        """Write one report, and add its path to `written_paths` unless it goes to standard output."""
        with continue_on_error():
            write_file(file, data)
            if not file.is_standard_output:
                self.written_paths.append(file.name)

    def write_json(self, document: object) -> None:
        """Write ``document`` if ``--json`` was given."""
        if self._json:
            self.save(self._json, encode_with_versions(document))

    def write(
        self,
        document: object,
        suites: Sequence[Suite] = (),
        page: ReportPage | None = None,
        events: Callable[[], Iterable[Base]] = tuple,
    ) -> None:
        """Write every requested file. ``events`` produces the events of the trace that ``page`` renders."""
        self.write_json(document)
        if self._github:
            print_annotations(render_github_annotations(suites))
        for name, file in self._ci.items():
            if file:
                self.save(file, RENDERERS[name](suites))
        if page and self._html:
            self.save(self._html, render_page(page))
        if page and self._evidence and any(map(_needs_evidence, suites)):
            with continue_on_error():
                folder = Path(self._evidence.name) if gate_messages.get() is None else None
                files = _build_evidence_files(document, suites, _link_to_gate(page), events, folder)
                write_folder(self._evidence, files)
                self.written_paths.append(self._evidence.name)
        for suffix, file in self._exports:
            if file and not (page and page.diagram):
                effect = "was not written" if file.is_missing else "is unchanged"
                name = f"the {suffix} file" if self._redact else f"'{file.name}'"
                print_stderr(f"zabcheck: note: there is no trace to export, so {name} {effect}")
            elif file and suffix in EVENT_FORMATS:
                with continue_on_error():
                    with open_stream(file) as stream:
                        jsonl.write(events(), stream)
                    self.written_paths.append(file.name)
            elif file and suffix == ".itf.json" and page and page.diagram and page.diagram.is_model_trace:
                self.save(file, render_itf(page.diagram, events()).encode("utf-8", "replace"))
            elif file and page and page.diagram:
                self.save(file, EXPORTERS[suffix](page.diagram).encode("utf-8", "replace"))


def _needs_evidence(suite: Suite) -> bool:
    """Return whether a check has failed or, since a gate's index links to each report, is inconclusive in a gate."""
    is_inconclusive = any(case.status == "undecided" for case in suite.cases)
    return suite.has_failed or (is_inconclusive and gate_messages.get() is not None)


def _link_to_gate(page: ReportPage) -> ReportPage:
    """Return the report of a gate's check with a link to the index, and with the command that repeats the check."""
    if (messages := gate_messages.get()) is None:
        return page
    rerun = (
        [("Rerun, in the folder of the gate file", command)] if (command := messages.get("command")) else []
    )
    return replace(page, index_link=f"../{INDEX_NAME}", commands=(*rerun, *page.commands))


def build_reproducible_suite(build: Callable[[str], Suite], command: str) -> Suite:
    """Return ``build(command)``. The gate adapts the command to its directory, so it gets that separately."""
    if (messages := gate_messages.get()) is None:
        return build(command)
    suite = build("")
    messages["locations"] = suite.locations_by_kind
    messages["warning"] = next((case.message for case in suite.warnings if case.name == COPY_RULE), "")
    messages["command"] = command
    if suite.has_failed:
        explanation = describe_problems(suite)
        summary = next(case.summary for case in suite.cases if case.status == "failed") or explanation
        commands = [each for case in suite.cases for each in case.commands]
        messages.update(
            explanation=sanitize_details(explanation, commands),
            summary=sanitize_details(summary, commands),
            plan_commands=commands,
        )
    return suite


def _build_evidence_files(
    document: object,
    suites: Sequence[Suite],
    page: ReportPage,
    events: Callable[[], Iterable[Base]],
    folder: Path | None,
) -> dict[str, bytes]:
    """Return the files of ``--evidence`` by name: the reports, plus the model trace or the recording's events."""
    if page.diagram and page.diagram.is_model_trace:
        return build_evidence_files(suites, page, {"run.json": encode_with_versions(document)}, folder)
    recorded = jsonl.lines(events())
    return build_evidence_files(suites, page, {"events.jsonl": recorded} if recorded else {}, folder)


def _find_export_suffix(name: str, formats: Mapping[str, str]) -> str:
    """Return the first suffix in ``formats`` that ``name`` ends with, or raise a `UsageError`."""
    for suffix in formats:
        if name.endswith(suffix):
            return suffix
    raise UsageError(f"--export: unknown file extension in '{name}'", hint=f"use {_list_formats(formats)}")


def _list_formats(formats: Mapping[str, str]) -> str:
    return ", ".join(f"{suffix} ({description})" for suffix, description in formats.items())
