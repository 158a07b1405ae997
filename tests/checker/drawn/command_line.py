"""Compares the JSON, the exit code and the screen of the command line with the result that Python gets."""

import io
import json
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import NamedTuple
from unittest import mock

from zabcheck.cli.main import main

EXIT_CODES = {"holds": 0, "violated": 1, "incomplete": 3}


class Run(NamedTuple):
    exit_code: int
    screen: str
    document: dict


def run_command(command, json_file="result.json"):
    """Run a command of zabcheck in this process, with ``--json``."""
    with redirect_stdout(io.StringIO()) as screen, redirect_stderr(io.StringIO()):
        exit_code = int(main([*command.split()[1:], f"--json={json_file}"]))
    return Run(exit_code, screen.getvalue(), json.loads(Path(json_file).read_bytes()))


def set_cross_check(*, is_on):
    """The checker's own cross-check is slow, and repeats much of the oracle's work, so most runs omit it."""
    return mock.patch("zabcheck.checker.run.has_user_code", return_value=is_on)


def list_missing(texts, output):
    """Return the texts that ``output`` lacks, however it wraps and aligns them."""
    compact = "".join(output.split())
    return [text for text in texts if "".join(text.split()) not in compact]


def compare_command(trial, command, result):
    # `result` had no cross-check, which can find a shared object in a step that no walk took.
    may_miss_sharing = result.walks and trial.full_answer.graph.sharing
    with set_cross_check(is_on=trial.seed % 4 == 0 and not may_miss_sharing):
        run, kind = run_command(f"{command} --workers=1 --verbose"), command.split()[1]
    expected = {
        "verdict": result.verdict,
        "reason": result.reason,
        "remedy": result.remedy,
        "scope": result.scope,
        "properties": {name: prop.verdict for name, prop in result.properties.items()},
        "statuses": {name: prop.status for name, prop in result.properties.items()},
        "vacuous": list(result.vacuous),
        "caveats": list(map(str, result.caveats)),
    }
    statuses = {name: each["status"] for name, each in run.document["property_details"].items()}
    actual = {key: run.document.get(key) for key in expected} | {"statuses": statuses}
    trial.expect(f"{kind}: JSON", command, actual, expected)
    trial.expect(f"{kind}: exit code", command, run.exit_code, EXIT_CODES[result.verdict])
    trial.expect(f"{kind}: verdict on the screen", command, run.screen.partition(":")[0], result.verdict)
    if result.doubts:
        missing = list_missing([f"{result.reason} Action: {result.remedy}"], run.screen)
        trial.expect(f"{kind}: reason and remedy missing on the screen", command, missing, [])
    missing = list_missing([caveat.text for caveat in result.caveats], run.screen)
    trial.expect(f"{kind}: caveats missing on the screen", command, missing, [])
