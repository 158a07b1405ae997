"""``zabcheck gate``: ask a list of questions, and see that each comes to what is expected."""

from __future__ import annotations

import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.argument_types import memory, whole
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import MOST_WORKERS, processors
from zabcheck.cli.arguments import Parser, add, again
from zabcheck.cli.exit_status import STATUSES, Status, tell
from zabcheck.cli.output import printing, require_folder, write, write_folder
from zabcheck.cli.report_writer import Delivery, add_ci, add_detail, add_json
from zabcheck.cli.signals import Interruption
from zabcheck.gate.config import EXAMPLE, read
from zabcheck.gate.matrix import checks
from zabcheck.gate.report import INDEX, Report
from zabcheck.gate.resources import Pool, usual_memory
from zabcheck.gate.runner import Runner
from zabcheck.gate.schema import schema
from zabcheck.reports.commands.gate import Board, brief_of_gate, document, show_gate, verdict
from zabcheck.reports.files.atomic_directory import Folder
from zabcheck.reports.files.atomic_file import Destination
from zabcheck.reports.json import encode_verbatim

if TYPE_CHECKING:
    from collections.abc import Sequence

FILE = "zabcheck.toml"
EVIDENCE = "zabcheck-evidence"

DESCRIPTION = """\
Ask everything that a file lists: checks of models and validations of recordings, each with what is
expected of it. A check that expects a violation and does not get it fails; one that is not decided
never passes. Results for shipped models and recordings are cached until an input changes;
your own models and kazoo code are checked on every run."""

EPILOG = """\
exit status: 0 every check is as expected, 1 one is not, 2 a check or the file makes no sense,
             3 none failed, but one is not decided"""


def parser() -> Parser:
    """The options of the command."""
    made = Parser("gate", DESCRIPTION, EPILOG)
    add(made, "FILE", f"the checks (default {FILE})", nargs="?", default=FILE)
    add(made, "--init", "write an example to FILE, if there is none")
    add(made, "--list", "print the checks as command lines, and ask nothing")
    add(made, "--schema", "print the JSON Schema of such files")
    text = "workers of all checks that are asked at a time (default: one per processor)"
    add(made, "--jobs N", text, type=whole(1, MOST_WORKERS), default=processors())
    text = "memory of all of them together (default: three quarters of what there is)"
    add(made, "--max-memory SIZE", text, type=memory)
    add(made, "--no-cache", "neither read nor write any cache")
    add_json(made)
    add_ci(made)
    add_detail(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    if parsed.schema:
        write(Destination("-"), encode_verbatim(schema()))
        return Status.HOLDS
    path = Path(parsed.file)
    if parsed.init:
        return _begin(path)
    delivery = Delivery(parsed)
    evidence = Folder(parsed.evidence or str(path.parent / EVIDENCE))
    pool = Pool(parsed.jobs, parsed.max_memory or usual_memory())
    try:
        content = read(path)
        if content.evidence and not parsed.evidence:
            evidence = Folder(str(path.parent / content.evidence))
        asked = checks(content.tables, pool.memory)
    except UsageError:
        evidence.remove()  # as all reports of an earlier run
        raise
    if parsed.list:
        with printing() as stream:
            stream.writelines(f"zabcheck {check.title}  # {check.expected}\n" for check in asked)
        return Status.HOLDS
    require_folder(evidence, "--evidence")
    evidence.remove()
    lines = [(check.title, str(check.expected)) for check in asked]
    with Interruption(quiet=parsed.quiet), Board(lines, sys.stderr, quiet=parsed.quiet) as board:
        answers = Runner(path.parent, pool, uses_cache=not parsed.no_cache).run(asked, board.tell)
    found: Counter[str] = Counter(answer.status for answer in answers)
    report = Report(path, Path(evidence.name), list(zip(asked, answers, strict=True)))
    suite, files = report.suite, report.evidence
    brief = brief_of_gate(found, suite.cases, f"{evidence.name}/{INDEX}" if files else "")
    if found["failed"] > 1:
        brief = replace(brief, next=(*brief.next, ("every story", again(parsed, "--verbose"))))
    try:
        if files:
            write_folder(evidence, files)
    finally:
        delivery.deliver(
            document(report.checks, found),
            lambda console: show_gate(console, brief, suite.cases),
            [suite],
            brief=brief,
        )
    return STATUSES[verdict(found)]


def _begin(path: Path) -> int:
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(EXAMPLE)
    except FileExistsError:
        raise UsageError(f"{path} is there already, and is left as it is") from None
    except OSError as error:
        raise UsageError(f"cannot write {path}: {error.strerror}") from None
    tell(f"zabcheck: wrote {path}; zabcheck gate {path} asks what is in it")
    return Status.HOLDS
