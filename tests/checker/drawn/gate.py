"""Compares the gate and its reports with the result that Python gets."""

import html
import json
import re
import sys
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree as ET

from tests.checker.drawn.command_line import list_missing, run_command
from tests.checker.drawn.walks import FEW_WALKS
from zabcheck.gate import process

EXIT_CODES = {"passed": 0, "failed": 1, "undecided": 3}
STATUS_BY_VERDICT = {"holds": "passed", "violated": "failed", "incomplete": "undecided"}
MARKS = {"✓": "passed", "✗": "failed", "?": "undecided", "–": "skipped"}
STATUS_BY_JUNIT_TAG = {"failure": "failed", "error": "undecided", "skipped": "skipped"}


class _MainThreadExecutor(Executor):
    """A check enforces its limits with signals, as in a process of its own, only if it runs in the main thread."""

    def submit(self, function, *arguments):
        future = Future()
        future.set_result(function(*arguments))
        return future


@contextmanager
def run_checks_in_process():
    """Let the gate run its checks in this process, because starting Python costs many times more than a check."""

    def run(request):
        with mock.patch.object(sys, "path", [*sys.path]), mock.patch.object(sys, "dont_write_bytecode"):
            return process.run_check(request)

    with (
        mock.patch("zabcheck.gate.runner.ForkServer", return_value=mock.Mock(run=run)),
        mock.patch("zabcheck.gate.runner.ThreadPoolExecutor", return_value=_MainThreadExecutor()),
    ):
        yield


def compare_gate(trial, result):
    """Compare a gate whose only table is the drawn query, as a search or as the walks of ``result``."""
    table = {"model": trial.file, **trial.case.query.keywords}
    # In a gate file, only a nested list repeats an option.
    table = {key: [value] if isinstance(value, list) else value for key, value in table.items()}
    table |= {"seed": trial.seed, "walks": FEW_WALKS} if result.walks else {"expect": "holds"}
    command = "simulate" if result.walks else "check"
    file = Path(f"{command}.toml")
    file.write_text(
        "\n".join([f"[[{command}]]", *(f"{key} = {json.dumps(value)}" for key, value in table.items()), ""])
    )
    status = "passed" if result.has_finished_walks else STATUS_BY_VERDICT[result.verdict]
    trial.observed[f"gate: {command} {status}"] += 1
    _compare_reports(trial, f"gate of {command}", f"zabcheck gate {file}", result, status)


def _list_required_texts(trial, result, status):
    """Return what each report must have. A passing search only counts its unchecked and vacuous properties."""
    answer = trial.answer
    vacuous = filter(answer.is_vacuous, answer.list_with_verdict("holds"))
    counted = {*answer.list_with_verdict("not checked"), *vacuous} - {*answer.list_names("goal")}
    if status != "passed" or result.walks or not counted or trial.case.query.properties:
        return [caveat.text for caveat in result.caveats]
    count = "1 property needs" if len(counted) == 1 else f"{len(counted)} properties need"
    others = (text for label, text in result.caveats if label not in ("Not checked", "Vacuous"))
    return [f"{count} other options", *others]


def _compare_reports(trial, kind, command, result, status):
    run = run_command(f"{command} --jobs=1 --junit=gate.xml --markdown=gate.md")
    (cell,) = run.document["cells"]
    junit, markdown = ET.parse("gate.xml").getroot(), Path("gate.md").read_text()  # noqa: S314 - our own report
    (case,) = junit.iter("testcase")
    statuses = {
        "exit code": next(
            (name for name, code in EXIT_CODES.items() if code == run.exit_code), run.exit_code
        ),
        "JSON": cell["status"],
        "terminal": MARKS.get(re.search(r"^(\S) \S+\.toml:", run.screen, re.MULTILINE)[1]),
        "JUnit": next((name for tag, name in STATUS_BY_JUNIT_TAG.items() if case.findall(tag)), "passed"),
        "Markdown": MARKS.get(re.search(r"^\| ([^ |])", markdown, re.MULTILINE)[1]),
    }
    subject, expected = f"{command} ({cell['reason']})", dict.fromkeys(statuses, status)
    trial.expect(f"{kind}: status", subject, statuses, expected)
    expected = {"caveats": list(map(str, result.caveats)), "vacuous": list(result.vacuous)}
    trial.expect(f"{kind}: JSON", subject, {key: cell.get(key) for key in expected}, expected)
    outputs = {
        "JUnit": " ".join(text for each in junit.iter() for text in (each.text or "", *each.attrib.values())),
        "Markdown": html.unescape(re.sub(r"\\(\W|_)", r"\1", markdown)),
    } | ({"terminal": run.screen} if status == "passed" else {})
    for name, output in outputs.items():
        missing = list_missing(_list_required_texts(trial, result, status), output)
        trial.expect(f"{kind}: caveats missing in {name}", command, missing, [])
