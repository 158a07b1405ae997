"""The entry point of ``zabcheck gate``."""

import sys
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING

from zabcheck.argument_types import IntegerParser, parse_memory
from zabcheck.checker.dsl.scope import format_flag
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import MAX_WORKERS, count_usable_cpus
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.checking.search_runner import warn_if_engine_is_missing
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, ExitStatus, print_stderr
from zabcheck.cli.output import (
    continue_on_error,
    print_lines,
    require_writable_folder,
    write_file,
    write_folder,
)
from zabcheck.cli.report_writer import ReportWriter, add_ci_options, add_json_option, add_verbose_option
from zabcheck.cli.signals import InterruptHandler
from zabcheck.former_names import REVISION
from zabcheck.gate.config import read_gate_file
from zabcheck.gate.example import build_example
from zabcheck.gate.matrix import expand_tables
from zabcheck.gate.report import GateReport
from zabcheck.gate.resources import ResourcePool, compute_default_memory
from zabcheck.gate.runner import GateRunner
from zabcheck.gate.schema import build_gate_schema
from zabcheck.reports.artifacts import INDEX_NAME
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
    from zabcheck.gate.config import GateTable
    from zabcheck.gate.matrix import GateCheck

DEFAULT_GATE_FILE = "zabcheck.toml"
DEFAULT_EVIDENCE_DIRECTORY = "zabcheck-evidence"

DESCRIPTION = """\
Run the model checks, random walks, trace validations and tests of ZooKeeper
builds listed in a TOML file, and compare each result with the expected one. A
check fails if an expected violation is not found. An inconclusive check never
passes.

Results for built-in models and for recordings are cached until an input
changes. Builds, your own models and kazoo code are checked on every run. The
evidence for failed checks goes to zabcheck-evidence next to FILE, or to --evidence."""

EPILOG = """\
Exit codes: 0 all checks passed, 1 unexpected result, 2 invalid file or check,
            3 no check failed, but at least one is inconclusive"""


def build_parser() -> CommandParser:
    parser = CommandParser("gate", DESCRIPTION, EPILOG)
    help_text = f"the gate file (default: {DEFAULT_GATE_FILE})"
    add_option(parser, "FILE", help_text, nargs="?", default=DEFAULT_GATE_FILE)
    help_text = (
        "create FILE with checks of the models and kazoo functions in its directory, or with examples; "
        "an existing file is never overwritten"
    )
    add_option(parser, "--init", help_text)
    add_option(parser, "--list", "validate FILE and print its checks as commands without running them")
    help_text = (
        "print the JSON Schema of the gate file; for completion in Taplo, start the file with `#:schema PATH`"
    )
    add_option(parser, "--schema", help_text)
    help_text = "total number of workers, shared by all running checks (default: one per CPU)"
    add_option(parser, "--jobs N", help_text, type=IntegerParser(1, MAX_WORKERS), default=count_usable_cpus())
    help_text = (
        "total memory limit for all running checks (default: 3/4 of the machine's or container's memory)"
    )
    add_option(parser, "--max-memory SIZE", help_text, type=parse_memory)
    add_option(parser, "--no-cache", "do not read or write any cache")
    add_json_option(parser)
    add_ci_options(parser)
    add_verbose_option(parser)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run ``zabcheck gate`` with its command-line ``arguments``, and return the exit status."""
    parsed = build_parser().parse(arguments)
    writer, path = ReportWriter(parsed), Path(parsed.file)
    if parsed.schema:
        writer.write_json(schema := build_gate_schema())
        if writer.prints_text:
            write_file(OutputFile("-"), encode_verbatim(schema))
        return ExitStatus.HOLDS
    if parsed.init:
        _write_example(path)
        writer.write_json({"created": str(path)})
        return ExitStatus.HOLDS
    evidence = OutputDirectory(parsed.evidence or str(path.parent / DEFAULT_EVIDENCE_DIRECTORY))
    pool = ResourcePool(parsed.jobs, parsed.max_memory or compute_default_memory())
    try:
        gate_file = read_gate_file(path)
        if gate_file.evidence and not parsed.evidence:
            evidence = OutputDirectory(str(path.parent / gate_file.evidence))
        with InterruptHandler(merges_repeats=True):
            checks = expand_tables(gate_file.tables, pool.memory)
    except UsageError:
        evidence.remove()  # stale evidence must not outlive a failed run
        raise
    _warn_of_revisions(gate_file.tables, checks)
    if parsed.list:
        writer.write_json([{"cell": check.title, "expected": str(check.expected)} for check in checks])
        if writer.prints_text:
            print_lines(f"zabcheck {check.title}  # {check.expected}" for check in checks)
        return ExitStatus.HOLDS
    require_writable_folder(evidence, "--evidence")
    evidence.remove()
    if any(check.command[0] == "check" and "--engine" not in check.command for check in checks):
        warn_if_engine_is_missing()
    rows = [(check.title, str(check.expected)) for check in checks]
    with (
        InterruptHandler(quiet=parsed.quiet, merges_repeats=True),
        ProgressBoard(rows, sys.stderr, quiet=parsed.quiet) as board,
    ):
        results = GateRunner(path.parent, pool, uses_cache=not parsed.no_cache).run(checks, board.update)
    counts: Counter[str] = Counter(result.status for result in results)
    report = GateReport(path, Path(evidence.name), list(zip(checks, results, strict=True)))
    suite, files, entries = report.suite, report.evidence_files, report.entries
    evidence_page = f"{evidence.name}/{INDEX_NAME}" if files else ""
    summary = summarize_gate(counts, entries, evidence_page, format_command(parsed, "--verbose"))
    if files:
        with continue_on_error():
            write_folder(evidence, files)
    writer.write_and_show(
        serialize_gate(report.serialized_checks, counts),
        lambda console: print_gate(console, summary, entries),
        [suite],
        brief=summary,
    )
    return STATUS_BY_VERDICT[decide_gate_verdict(counts)]


def _warn_of_revisions(tables: Sequence[GateTable], checks: Sequence[GateCheck]) -> None:
    """Say that a table which pinned a revision of a built-in model now checks today's model."""
    kept_lines = {check.line for check in checks if format_flag(REVISION) in check.command}
    for table in tables:
        if REVISION in table.values and table.line not in kept_lines:
            warning = table.make_error(
                REVISION, "this key has no effect, and today's model is checked; remove it"
            )
            print_stderr(f"zabcheck: warning: {warning.message}")


def _write_example(path: Path) -> None:
    """Create an example gate file (``--init``) without overwriting an existing one."""
    text = build_example(path.parent)
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(text)
    except FileExistsError:
        raise UsageError(f"{path} already exists", hint="edit that file, or pass another file name") from None
    except OSError as error:
        raise UsageError(f"cannot write {path}: {error.strerror}") from None
    command = "zabcheck gate" if path == Path(DEFAULT_GATE_FILE) else f"zabcheck gate {quote(str(path))}"
    print_stderr(f"zabcheck: wrote {path}; run its checks with `{command}`")
