"""Reports of an earlier run must not be mistaken for the result of a run that failed or was killed."""

from __future__ import annotations

import json
import signal
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import COUNTER, ROOT, TWO_PHASE_COMMIT
from zabcheck.checker.errors import parse_error_output
from zabcheck.cli import demo
from zabcheck.cli.checking import check, explore, graph, prove, quorum, refine, replay, simulate
from zabcheck.cli.report_cleanup import ERROR_REPORT_OPTIONS, VERDICT_REPORT_OPTIONS
from zabcheck.cli.validation import trace, validate
from zabcheck.gate import command as gate

if TYPE_CHECKING:
    import subprocess
    from collections.abc import Callable
    from pathlib import Path

PARSERS = (check, demo, explore, gate, graph, prove, quorum, refine, replay, simulate, trace, validate)
EARLIER = "all is well"
CI = ("--json", "--junit", "--sarif", "--markdown")
DIAGRAMS = ("--html", "--export")
# Outputs without a verdict, which are kept until they are replaced.
KEPT = ("--export", "--write-test", "--record", "--checkpoint", "--output", "-o")

FAILING_COMMANDS: dict[str, tuple[tuple[str, ...], tuple[str, ...]]] = {
    "an unknown option": (("check", "zab", "--sevrers", "3"), (*CI, *DIAGRAMS, "--charts", "--write-test")),
    "an impossible bound": (("check", "--servers", "0", "zab"), (*CI, *DIAGRAMS, "--charts", "--write-test")),
    "an unknown model": (("check", "--quiet", "zba"), CI),
    "a file that is no model": (("check", "zoo.cfg.py"), CI),
    "an unknown property": (("simulate", "zab", "--property", "P0"), (*CI, "--record")),
    "a model without a proof": (("refine", TWO_PHASE_COMMIT), ("--json", "--html")),
    "an unknown field": (("graph", TWO_PHASE_COMMIT, "--collapse", "x"), ("--output",)),
    "no recording": (("validate", "nothing"), CI),
    "no recording behind an option without a value": (("validate", "--each", "nothing"), CI),
    "an unknown release": (("trace", str(ROOT / "tests/data/recordings"), "--release", "9"), ("-o",)),
    "no gate file": (("gate", "nothing.toml"), CI),
    "a wrong gate file": (("gate", "wrong.toml"), CI),
    "no result": (("replay", "nothing.json"), ("--json",)),
    "no zoo.cfg": (("quorum", "nothing.cfg"), ("--json",)),
    "an unknown mutant": (("prove", "--mutant", "x"), ("--json",)),
    "an unknown example": (("demo", "x"), ("--json", "--html")),
    "an unknown command": (("chekc", "zab"), CI),
}


pytestmark = pytest.mark.usefixtures("in_tmp_path")


def get_report_name(option: str) -> str:
    suffixes = {"--export": ".svg", "--output": ".svg", "-o": ".jsonl"}
    return f"report{option}{suffixes.get(option, '')}"


@pytest.mark.slow
@pytest.mark.parametrize("case", FAILING_COMMANDS)
def test_error_replaces_every_stale_report(case: str, zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "wrong.toml").write_text('[[check]]\nmodel = "zab"\nservrs = 3\nexpect = "holds"\n')
    command, options = FAILING_COMMANDS[case]
    for option in options:
        (tmp_path / get_report_name(option)).write_text(EARLIER)
    named = [word for option in options for word in (option, get_report_name(option))]
    outcome = zabcheck(*command, *named, *(["--github"] if "--junit" in options else []))
    assert outcome.status == 2
    message = str(
        parse_error_output([line for line in outcome.err.splitlines() if not line.startswith("::")])
    )
    for option in options:
        path = tmp_path / get_report_name(option)
        assert path.exists() == (option in ERROR_REPORT_OPTIONS or option not in VERDICT_REPORT_OPTIONS)
        assert (path.exists() and path.read_text() == EARLIER) == (option not in VERDICT_REPORT_OPTIONS)
    if "--json" in options:
        document = json.loads((tmp_path / "report--json").read_bytes())
        assert (document["verdict"], document["reason"]) == ("mistaken", message)
    if "--junit" in options:
        assert 'errors="1"' in (tmp_path / "report--junit").read_text()
        assert "::error " in outcome.err


def test_missing_input_is_reported_in_junit(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "report.xml").write_text(EARLIER)
    assert zabcheck("validate", "--junit", "report.xml").status == 2
    assert 'errors="1"' in (tmp_path / "report.xml").read_text()


def test_an_annotation_names_the_line(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "zabcheck.toml").write_text('[[check]]\nmodel = "zab"\nservrs = 3\nexpect = "holds"\n')
    assert "::error file=zabcheck.toml,line=3," in zabcheck("gate", "--github").err


@pytest.mark.parametrize(
    "command",
    [
        ("replay", "--json", "input"),
        ("validate", "--release", "3.8.0", "--junit", "input"),
        ("check", "input", "--json", "input"),
        ("replay", "input", "--json", "input"),
        ("check", "zab", "--resume", "input", "--json", "input"),
        ("check", "zab", "--html", "input", "--help"),
    ],
)
def test_possible_input_is_not_removed(
    command: tuple[str, ...], zabcheck: Callable[..., Any], tmp_path: Path
) -> None:
    (tmp_path / "input").write_text(EARLIER)
    zabcheck(*command)
    assert (tmp_path / "input").read_text() == EARLIER


@pytest.mark.parametrize("command", ["check", "simulate"])
def test_the_default_model_replaces_a_stale_report_but_not_a_model_given_as_one(
    zabcheck: Callable[..., Any], tmp_path: Path, command: str
) -> None:
    (tmp_path / "result.json").write_text(EARLIER)
    assert zabcheck(command, "--servers", "0", "--json", "result.json").status == 2
    assert '"mistaken"' in (tmp_path / "result.json").read_text()
    (tmp_path / "my_model.py").write_text(COUNTER)
    assert zabcheck(command, "--json", "my_model.py").status == 2
    assert (tmp_path / "my_model.py").read_text() == COUNTER


@pytest.mark.slow
def test_killed_command_leaves_no_stale_report(
    start: Callable[..., subprocess.Popen[str]], model_file: Callable[..., Path], tmp_path: Path
) -> None:
    wait = '    print("begun", flush=True)\n    __import__("time").sleep(60)\n'
    path = model_file(COUNTER.replace("    require(", f"{wait}    require("))
    options = (*CI, *DIAGRAMS, "--charts", "--write-test")
    for option in options:
        (tmp_path / get_report_name(option)).write_text(EARLIER)
    process = start(
        "check", path, *(word for option in options for word in (option, get_report_name(option)))
    )
    assert process.stdout
    assert process.stdout.readline() == "begun\n"
    process.send_signal(signal.SIGKILL)
    process.communicate(timeout=60)
    left = {get_report_name(option) for option in options if option not in VERDICT_REPORT_OPTIONS}
    assert {file.name for file in tmp_path.iterdir() if file.is_file()} == {path.name, *left}


def test_every_output_option_is_classified() -> None:
    options = [option for module in PARSERS for option in module.build_parser().option_actions]
    writing = [
        action for action in options if action.metavar in ("FILE", "DIR") and "write" in (action.help or "")
    ]
    names = {name for action in writing for name in action.option_strings}
    # These two must name an empty directory, so they cannot hold an earlier result.
    assert names - {"--data", "--smtlib"} == {*VERDICT_REPORT_OPTIONS, *KEPT}
