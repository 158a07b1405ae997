"""The answer of a command: text on the terminal, files for programs and CI, and a run as a page or a picture."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import add
from zabcheck.cli.exit_status import tell
from zabcheck.cli.output import destination, printing, require_folder, streaming, write, write_folder
from zabcheck.reports.files.atomic_directory import Folder
from zabcheck.reports.json import encode

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from rich.console import Console

    from zabcheck.reports.ci_formats.suite import Suite
    from zabcheck.reports.diagram.page import Page
    from zabcheck.reports.tty.summary import Brief
    from zabcheck.traces.event import Base

FORMATS = {
    ".steps.svg": "a picture of every step and message",
    ".svg": "a picture of what went wrong",
    ".mmd": "a sequence diagram of Mermaid",
    ".shiviz": "a log for ShiViz",
    ".itf.json": "a trace in ITF, as Apalache and Quint have it",
}
"""The formats of ``--export``, by the ending of the file's name."""
EVENTS = {".jsonl": "events in our own schema, which zabcheck validate takes"}
"""Another one, where the run is one of a model that is at hand."""
CI = {
    "junit": "write the properties as JUnit XML",
    "sarif": "write what is violated or undecided as SARIF 2.1.0",
    "markdown": "write a summary as Markdown",
}
"""The options for reports that CI services read."""


def add_json(group: argparse._ActionsContainer) -> None:
    """Add the file for programs."""
    add(group, "--json FILE", "write the result as JSON; - for standard output and no text")


def add_detail(group: argparse._ActionsContainer) -> None:
    """Add the option for more than the short answer; every command has ``--quiet``, for less."""
    add(group, "--verbose", "print all there is to say")


def add_ci(group: argparse._ActionsContainer) -> None:
    """Add the reports for CI services."""
    for name, text in CI.items():
        add(group, f"--{name} FILE", text)
    add(group, "--github", "print annotations for GitHub Actions on standard error")
    add(group, "--evidence FOLDER", "write page, picture and run of what failed to a folder of their own")


def add_pictures(
    group: argparse._ActionsContainer, what: str, formats: Mapping[str, str] = MappingProxyType(FORMATS)
) -> None:
    """Add the files and the diagram that show a run; ``what`` is drawn."""
    add(group, "--html FILE", f"write {what} as a page to look at, complete in one file")
    text = f"write {what} in another format, by the name's ending: {', '.join(formats)} (repeatable)"
    add(group, "--export FILE...", text)
    add(group, "--diagram", f"draw {what} on the terminal")


class Delivery:
    """The text and the files that the arguments ask for, each file found writable before the long run."""

    def __init__(
        self, parsed: argparse.Namespace, formats: Mapping[str, str] = MappingProxyType(FORMATS)
    ) -> None:
        given = vars(parsed)
        if given.get("html") in ("-", "/dev/stdout"):
            raise UsageError("--html: a page goes to a file, not to standard output")
        self._quiet, self._verbose = given.get("quiet", False), given.get("verbose", False)
        self._json = destination(parsed.json, "--json")
        self._ci = {name: destination(given.get(name), f"--{name}") for name in CI}
        self._github = given.get("github", False)
        self._evidence = Folder(given["evidence"]) if given.get("evidence") else None
        if self._evidence:
            require_folder(self._evidence, "--evidence")
        self._diagram = given.get("diagram", False)
        self._html = destination(given.get("html"), "--html")
        self._exports = [
            (_ending(name, formats), destination(name, "--export")) for name in given.get("export", ())
        ]
        self.is_text = not any(file and file.is_standard_output for file in (self._json, *self._ci.values()))

    @property
    def is_drawn(self) -> bool:
        """True if a page, a picture or a diagram was asked for."""
        return self._diagram or bool(self._html or self._exports or self._evidence)

    def deliver(
        self,
        document: object,
        text: Callable[[Console], None],
        suites: Sequence[Suite] = (),
        page: Callable[[], Page] | None = None,
        events: Callable[[], Iterable[Base]] = tuple,
        brief: Brief | None = None,
        names: Iterable[str] = (),
    ) -> None:
        """Write the files, and print the answer even where one of them could not be written.

        ``text`` prints all of it: that is for ``--verbose``, where there is a ``brief`` answer too. Where there is
        none, ``names`` are the lines that ``--quiet`` leaves.
        """
        drawn = page() if page and self.is_drawn else None
        try:
            self.write(document, suites, drawn, events)
        finally:
            self.show(text, drawn, brief, names)

    def show(
        self,
        text: Callable[[Console], None],
        page: Page | None = None,
        brief: Brief | None = None,
        names: Iterable[str] = (),
    ) -> None:
        """Print the answer as short as was asked for, and the diagram if there is to be one."""
        if not self.is_text:
            return
        from zabcheck.reports.text.sanitize import legible
        from zabcheck.reports.tty.console import console_for
        from zabcheck.reports.tty.summary import show_brief

        with printing() as stream:
            console = console_for(stream)
            if self._quiet:
                stream.writelines(f"{line}\n" for line in ([brief.line] if brief else map(legible, names)))
            elif brief and not self._verbose:
                show_brief(console, brief)
            else:
                text(console)
            if self._diagram and page and page.diagram:
                from zabcheck.reports.diagram.terminal import show_diagram

                show_diagram(console, page.diagram)

    def write(
        self,
        document: object,
        suites: Sequence[Suite] = (),
        page: Page | None = None,
        events: Callable[[], Iterable[Base]] = tuple,
    ) -> None:
        """Write the files; ``events`` are those of the run that ``page`` shows."""
        from zabcheck.reports.ci_formats.writers import FILES, github_annotations

        if self._json:
            write(self._json, encode(document))
        if self._github and (lines := github_annotations(suites)):
            tell(lines.rstrip("\n"))
        for name, file in self._ci.items():
            if file:
                write(file, FILES[name](suites))
        if page and self._html:
            from zabcheck.reports.diagram.page import document as html

            write(self._html, html(page))
        if page and self._evidence and any(suite.has_failed for suite in suites):
            write_folder(self._evidence, _evidence(document, suites, page, events))
        for ending, file in self._exports:
            if file and not (page and page.diagram):
                kept = "is not written" if file.is_missing else "stays as it was"
                tell(f"zabcheck: {file.name} {kept}: there is no run to export")
            elif file and ending in EVENTS:
                from zabcheck.traces import jsonl

                with streaming(file) as stream:
                    jsonl.write(events(), stream)
            elif file and page and page.diagram:
                from zabcheck.reports.diagram.export import EXPORTS

                write(file, EXPORTS[ending](page.diagram).encode("utf-8", "replace"))


def _evidence(
    document: object, suites: Sequence[Suite], page: Page, events: Callable[[], Iterable[Base]]
) -> dict[str, bytes]:
    """The files that show why something failed, with the run, or the events of a recording, for programs."""
    from zabcheck.reports.artifacts import evidence
    from zabcheck.traces import jsonl

    if page.diagram and page.diagram.is_run:
        return evidence(suites, page, {"run.json": encode(document)})
    recorded = jsonl.lines(events())
    return evidence(suites, page, {"events.jsonl": recorded} if recorded else {})


def _ending(name: str, formats: Mapping[str, str]) -> str:
    for ending in formats:
        if name.endswith(ending):
            return ending
    known = ", ".join(f"{ending} ({what})" for ending, what in formats.items())
    raise UsageError(f"--export: the name {name} says no format; known are {known}")
