"""The entry point of ``zabcheck gate``."""

from __future__ import annotations

import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.argument_types import IntegerParser, parse_memory
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import MAX_WORKERS, count_usable_cpus
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, ExitStatus, print_stderr
from zabcheck.cli.output import open_stdout, require_writable_folder, write_file, write_folder
from zabcheck.cli.report_writer import ReportWriter, add_ci_options, add_json_option, add_verbose_option
from zabcheck.cli.signals import InterruptHandler
from zabcheck.gate.config import EXAMPLE, read_gate_file
from zabcheck.gate.matrix import expand_tables
from zabcheck.gate.report import INDEX_NAME, GateReport
from zabcheck.gate.resources import ResourcePool, compute_default_memory
from zabcheck.gate.runner import GateRunner
from zabcheck.gate.schema import build_gate_schema
from zabcheck.reports.commands.gate import (
    ProgressBoard,
    decide_gate_verdict,
    print_gate,
    serialize_gate,
    summarize_gate,
)
from zabcheck.reports.files.atomic_directory import OutputDirectory
from zabcheck.reports.files.atomic_file import OutputFile
from zabcheck.reports.json import encode_verbatim

if TYPE_CHECKING:
    from collections.abc import Sequence

DEFAULT_GATE_FILE = "zabcheck.toml"
DEFAULT_EVIDENCE_DIRECTORY = "zabcheck-evidence"

DESCRIPTION = """\
Ask everything that a file lists: checks of models and validations of recordings, each with what is
expected of it. A check that expects a violation and does not get it fails; one that is not decided
never passes. Results for shipped models and recordings are cached until an input changes;
your own models and kazoo code are checked on every run."""

EPILOG = """\
exit status: 0 every check is as expected, 1 one is not, 2 a check or the file makes no sense,
             3 none failed, but one is not decided"""


def build_parser() -> CommandParser:
    parser = CommandParser("gate", DESCRIPTION, EPILOG)
    add_option(
        parser, "FILE", f"the checks (default {DEFAULT_GATE_FILE})", nargs="?", default=DEFAULT_GATE_FILE
    )
    add_option(parser, "--init", "write an example to FILE, if there is none")
    add_option(parser, "--list", "print the checks as command lines, and ask nothing")
    add_option(parser, "--schema", "print the JSON Schema of such files")
    help_text = "workers of all checks that are asked at a time (default: one per processor)"
    add_option(parser, "--jobs N", help_text, type=IntegerParser(1, MAX_WORKERS), default=count_usable_cpus())
    help_text = "memory of all of them together (default: three quarters of what there is)"
    add_option(parser, "--max-memory SIZE", help_text, type=parse_memory)
    add_option(parser, "--no-cache", "neither read nor write any cache")
    add_json_option(parser)
    add_ci_options(parser)
    add_verbose_option(parser)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run ``zabcheck gate`` with its command-line ``arguments``, and return the exit status."""
    parsed = build_parser().parse(arguments)
    if parsed.schema:
        write_file(OutputFile("-"), encode_verbatim(build_gate_schema()))
        return ExitStatus.HOLDS
    path = Path(parsed.file)
    if parsed.init:
        return _write_example(path)
    writer = ReportWriter(parsed)
    evidence = OutputDirectory(parsed.evidence or str(path.parent / DEFAULT_EVIDENCE_DIRECTORY))
    pool = ResourcePool(parsed.jobs, parsed.max_memory or compute_default_memory())
    try:
        gate_file = read_gate_file(path)
        if gate_file.evidence and not parsed.evidence:
            evidence = OutputDirectory(str(path.parent / gate_file.evidence))
        checks = expand_tables(gate_file.tables, pool.memory)
    except UsageError:
        evidence.remove()  # stale evidence must not outlive a failed run
        raise
    if parsed.list:
        with open_stdout() as stream:
            stream.writelines(f"zabcheck {check.title}  # {check.expected}\n" for check in checks)
        return ExitStatus.HOLDS
    require_writable_folder(evidence, "--evidence")
    evidence.remove()
    rows = [(check.title, str(check.expected)) for check in checks]
    with InterruptHandler(quiet=parsed.quiet), ProgressBoard(rows, sys.stderr, quiet=parsed.quiet) as board:
        results = GateRunner(path.parent, pool, uses_cache=not parsed.no_cache).run(checks, board.update)
    counts: Counter[str] = Counter(result.status for result in results)
    report = GateReport(path, Path(evidence.name), list(zip(checks, results, strict=True)))
    suite, files = report.suite, report.evidence_files
    summary = summarize_gate(counts, suite.cases, f"{evidence.name}/{INDEX_NAME}" if files else "")
    if counts["failed"] > 1:
        summary = replace(
            summary,
            next_commands=(*summary.next_commands, ("every story", format_command(parsed, "--verbose"))),
        )
    try:
        if files:
            write_folder(evidence, files)
    finally:
        writer.write_and_show(
            serialize_gate(report.serialized_checks, counts),
            lambda console: print_gate(console, summary, suite.cases),
            [suite],
            brief=summary,
        )
    return STATUS_BY_VERDICT[decide_gate_verdict(counts)]


def _write_example(path: Path) -> int:
    """Create an example gate file (``--init``) without overwriting an existing one."""
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(EXAMPLE)
    except FileExistsError:
        raise UsageError(f"{path} is there already, and is left as it is") from None
    except OSError as error:
        raise UsageError(f"cannot write {path}: {error.strerror}") from None
    print_stderr(f"zabcheck: wrote {path}; zabcheck gate {path} asks what is in it")
    return ExitStatus.HOLDS
