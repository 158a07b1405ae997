"""Converts a gate's results to JSON entries, CI test cases, and an evidence directory for the checks that did not pass.

Two runs with the same results write identical reports, except for the times in JUnit XML.
"""

import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from shlex import join, quote
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import format_flags
from zabcheck.model_loader import is_model_path
from zabcheck.reports.artifacts import DIAGRAM_NAME, INDEX_NAME, PAGE_NAME, README_NAME, describe_files
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import Case, Suite, join_paragraphs, list_warnings
from zabcheck.reports.commands.gate import GateEntry, decide_gate_verdict
from zabcheck.reports.diagram.index import IndexEntry, render_index_page
from zabcheck.reports.text.sanitize import replace_controls, sanitize_text

if TYPE_CHECKING:
    from zabcheck.checker.result import Caveat
    from zabcheck.gate.matrix import GateCheck
    from zabcheck.reports.commands.gate import GateResult

MAX_SLUG_LENGTH = 60  # characters of a check's command line in the name of its evidence subdirectory


class GateReport:
    """The checks of the gate file at ``path`` with their results, in the forms that reports need."""

    def __init__(
        self, path: Path, evidence_directory: Path, results: Sequence[tuple[GateCheck, GateResult]]
    ) -> None:
        self._path = path
        self._evidence_directory = evidence_directory
        self._results = results
        self._title_counts = Counter(check.title for check, _ in results)
        directory = path.parent
        self._cd_prefix = "" if directory.resolve() == Path.cwd() else f"cd {quote(str(directory))} && "

    @property
    def serialized_checks(self) -> list[dict[str, Any]]:
        """The ``cells`` of the JSON report, one per check."""
        return [
            {
                "cell": check.title,
                "expected": str(check.expected),
                "status": result.status,
                "reason": result.reason_with_hint,
                "evidence": str(self._get_check_directory(number)) if result.has_evidence else None,
                "vacuous": list(result.vacuous),
                "undecided": list(result.undecided),
                "unchecked": list(result.unchecked),
                "caveats": list(result.caveats),
                "not_covered": list(result.not_covered),
                "restart_risks": list(result.restart_risks),
                "assumptions": list(result.assumptions),
                "bounds": dict(result.bounds),
            }
            for number, (check, result) in enumerate(self._results, 1)
        ]

    @property
    def entries(self) -> list[GateEntry]:
        """The checks as the terminal shows them."""
        return [self._build_entry(check, result) for check, result in self._results]

    @cached_property
    def suite(self) -> Suite:
        """The CI test suite, with one case per check."""
        cases = tuple(self._build_case(number, *pair) for number, pair in enumerate(self._results, 1))
        remarks = tuple(case.headline for case in cases if case.is_warning)
        names_by_caveat: dict[Caveat, list[str]] = {}
        checks_by_warning: dict[Case, list[tuple[str, tuple[Location, ...]]]] = {}
        for case, (check, result) in zip(cases, self._results, strict=True):
            for caveat in result.shown_caveats:
                if caveat.label != "Warning":
                    names_by_caveat.setdefault(caveat, []).append(case.name)
            locations = self._locate(check, result, "warning")
            for each in list_warnings(result.shown_caveats, result.warning, result.restart_risks):
                checks_by_warning.setdefault(each, []).append((case.name, locations))
        warnings = (
            replace(
                each,
                message=f"{', '.join(name for name, _ in checks)}: {each.message}",
                locations=tuple(dict.fromkeys(place for _, places in checks for place in places)),
            )
            for each, checks in checks_by_warning.items()
        )
        remarks += tuple(f"{caveat} ({', '.join(names)})" for caveat, names in names_by_caveat.items())
        return Suite(f"zabcheck gate {self._path}", cases, remarks, str(self._path), warnings=tuple(warnings))

    @property
    def evidence_files(self) -> dict[str, bytes]:
        """The contents of the evidence directory by relative path; empty if every check that ran has passed."""
        return dict(self._iter_evidence_files())

    def _iter_evidence_files(self) -> Iterator[tuple[str, bytes]]:
        for number, (check, result) in enumerate(self._results, 1):
            if result.has_evidence:
                comparison = [f"Expected: {check.expected.description}", f"Actual:   {result.description}"]
                folder = self._get_check_directory(number)
                readme = join_paragraphs(
                    [self._append_commands(comparison, check, result)],
                    [self._complete_readme(check, result, folder)],
                )
                files = {**result.evidence, README_NAME: sanitize_text(readme.rstrip(), len(readme)) + "\n"}
                yield from ((f"{folder.name}/{file}", text.encode()) for file, text in files.items())
        if any(result.has_evidence for _, result in self._results):
            verdict = decide_gate_verdict(Counter(result.status for _, result in self._results))
            yield INDEX_NAME, render_index_page(self.suite.name, verdict, list(self._iter_index_entries()))

    def _complete_readme(self, check: GateCheck, result: GateResult, folder: Path) -> str:
        """Return the README that a check wrote, with the list of its files in ``folder``."""
        if README_NAME not in result.evidence:
            return ""
        model_file = next(filter(is_model_path, check.command[1:2]), "")
        files = describe_files(result.evidence, folder, model_file, self._path.parent)
        return result.evidence[README_NAME] + files

    def _iter_index_entries(self) -> Iterator[IndexEntry]:
        for number, (case, (check, result)) in enumerate(
            zip(self.suite.cases, self._results, strict=True), 1
        ):
            if result.status == "passed":
                continue
            folder = self._get_check_directory(number).name
            report = PAGE_NAME if PAGE_NAME in result.evidence else README_NAME
            commands = (
                ("Rerun", self._format_command(check, result)),
                ("Search", self._adapt_command(result.search)),
            )
            yield IndexEntry(
                case.name,
                case.message,
                result.explanation,
                result.plan_commands,
                commands=[(label, command) for label, command in commands if command],
                link=f"{folder}/{report}" if result.has_evidence else "",
                picture=f"{folder}/{DIAGRAM_NAME}" if DIAGRAM_NAME in result.evidence else "",
            )

    def _get_check_directory(self, number: int) -> Path:
        """Return the evidence subdirectory of a check, named by its 1-based number and a portable slug of its title."""
        slug = re.sub(r"[^A-Za-z0-9_.=]+", "-", self._results[number - 1][0].title)
        return self._evidence_directory / f"{number}-{slug[:MAX_SLUG_LENGTH].strip('-.')}"

    def _build_entry(self, check: GateCheck, result: GateResult) -> GateEntry:
        command = "" if result.status == "passed" else self._format_command(check, result)
        # The result names the expected property, so the options that select it are left out.
        words = check.display_arguments[: len(check.display_arguments) - len(check.expected.arguments)]
        location, expects_failure = f"{self._path}:{check.line}", check.expected.expects_failure
        title, search = " ".join(words), self._adapt_command(result.search)
        return GateEntry(title, location, f'"{check.expected}"', result, command, expects_failure, search)

    def _build_case(self, number: int, check: GateCheck, result: GateResult) -> Case:
        """Build the CI test case of a check. Duplicate titles are disambiguated by the expectation."""
        details, diagram_path = "", ""
        if result.status != "passed":
            action = f"Action: {result.hint}" if result.hint and result.status == "undecided" else ""
            details = self._append_commands([result.explanation or action], check, result)
        elif result.bounds:
            details = f"Bounds: {format_flags(result.bounds)}"
        if result.has_evidence:
            directory = self._get_check_directory(number)
            details += f"\n\nEvidence: {directory}"
            diagram_path = str(directory / DIAGRAM_NAME) if DIAGRAM_NAME in result.evidence else ""
        return Case(
            check.title if self._title_counts[check.title] == 1 else f"{check.title} ({check.expected})",
            result.status,
            _format_expected_and_actual(check, result),
            details,
            self._locate(check, result, result.status),
            result.seconds,
            f"Expected: {check.expected.description}",
            diagram_path,
            commands=tuple(result.plan_commands),
            is_warning=result.status == "passed" and bool(result.unchecked),
        )

    def _locate(self, check: GateCheck, result: GateResult, kind: str) -> tuple[Location, ...]:
        """Return the locations that the check's command gives for a `Case.kind`, and then the check's table.

        A redacted recording has only the table, because its paths are secret.
        """
        pairs = () if check.alias else result.locations.get(kind, ())
        locations = (Location(str(self._path.parent / file), line) for file, line in pairs)
        files = (location for location in locations if os.path.isfile(location.file))  # noqa: PTH113 - never raises
        return *files, Location(str(self._path), check.line)

    def _append_commands(self, lines: list[str], check: GateCheck, result: GateResult) -> str:
        """Return ``lines`` with the commands that reproduce a check and that search the options of a failed walk."""
        text = join_paragraphs(lines, command=self._format_command(check, result))
        return f"{text}\nSearch: {search}" if (search := self._adapt_command(result.search)) else text

    def _format_command(self, check: GateCheck, result: GateResult) -> str:
        """Return the command that reproduces a check from the working directory; empty if it cannot be shown."""
        is_reported = result.explanation and result.status != "mistaken"
        return self._adapt_command(
            result.command if is_reported else join(("zabcheck", *check.display_arguments))
        )

    def _adapt_command(self, command: str) -> str:
        """Return a command of the gate file's directory for the working directory; empty if it cannot be shown."""
        command = command and self._cd_prefix + command
        return command if replace_controls(command) == command else ""


def _format_expected_and_actual(check: GateCheck, result: GateResult) -> str:
    return f"expected: {check.expected.description}; actual: {result.description}"
