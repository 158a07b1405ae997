"""The quick checks in docs/development/changes.md hold, and together they execute every function of ``protocol/``."""

import ast
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/development/changes.md").read_text(encoding="utf-8")
TABLE = re.search(r"\| Edited code \|.*\n.*\n((?:\|.*\n)+)", PAGE)[1]
# By command: the modules and functions that its row names.
ROWS = {
    command: re.findall(r"`(.+?)`", code)
    for code, command in re.findall(r"^\| (.+) \| `(.+)` \|$", TABLE, re.MULTILINE)
}
NAMES = [name for names in ROWS.values() for name in names]
MODULES = sorted(ROOT.glob("model/zookeeper/protocol/[!_]*.py"))
FUNCTIONS = [
    (path.name, node)
    for path in MODULES
    for node in ast.parse(path.read_text(encoding="utf-8")).body
    if isinstance(node, ast.FunctionDef)
]
CHECK, TESTS = "zabcheck check ", "make test-all ARGS="
# Runs a module in a new process, in which no earlier test has cached a handler's results.
MEASURE = """
import json, runpy, sys
from pathlib import Path
from _suite_coverage import exclude_other_callers, report_search, start_tracer

tracer = start_tracer()
import zabcheck.api

exclude_other_callers(tracer)
_, output, *sys.argv = sys.argv
try:
    runpy.run_module(sys.argv[0], run_name="__main__")
finally:
    tracer.stop()
    Path(output).write_text(json.dumps(report_search(tracer)))
"""


def list_rows(prefix):
    return [
        pytest.param(command, id=names[0]) for command, names in ROWS.items() if command.startswith(prefix)
    ]


def list_lines(function):
    """Return the lines of a function's statements. A call that fails a ``require`` does not count as executing it."""
    return {
        statement.lineno
        for statement in function.body[bool(ast.get_docstring(function)) :]
        if not ast.unparse(statement).startswith(("require(", "require_bound("))
    }


def run_row(command, folder, *arguments, status=0):
    """Return the output of ``python -m ARGUMENTS``, which must exit with ``status`` and execute the row."""
    pytest.importorskip("coverage")
    report = folder / "coverage.json"
    script = f"import sys; sys.path.append({str(ROOT / 'benchmarks')!r})\n{MEASURE}"
    process = subprocess.run(
        [sys.executable, "-c", script, report, *arguments],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode == status, process.stdout + process.stderr
    files = json.loads(report.read_text(encoding="utf-8"))
    is_executed = {
        function.name: not list_lines(function).isdisjoint(files[f"protocol/{module}"]["executed_lines"])
        for module, function in FUNCTIONS
        if (function.name if function.name in NAMES else module) in ROWS[command]
    }
    assert is_executed
    missed = [name for name, executed in is_executed.items() if not executed]
    assert missed == [], "in changes.md, name these functions in a row whose command executes them"
    return process.stdout


def test_the_guides_example_edits_a_line_of_the_handler():
    guide = (ROOT / "docs/guides/model-checking.md").read_text(encoding="utf-8")
    (removed,) = re.findall(r"```diff\n-(.*)", guide)
    (handler,) = (node for module, node in FUNCTIONS if (module, node.name) == ("commit.py", "process_ack"))
    assert removed in ast.unparse(handler).splitlines()


def test_table_names_each_module_once_and_only_existing_functions():
    assert len(list_rows((CHECK, TESTS))) == len(TABLE.splitlines())
    assert sorted(name for name in NAMES if name.endswith(".py")) == [path.name for path in MODULES]
    named = [name for name in NAMES if not name.endswith(".py")]
    assert sorted(named) == sorted(function.name for _, function in FUNCTIONS if function.name in named)


@pytest.mark.slow
@pytest.mark.long_except("on_truncated_notification")
@needs_core
@pytest.mark.parametrize("command", list_rows(CHECK))
def test_quick_check_holds_and_executes_its_row(command, tmp_path):
    is_too_small = ("--servers 2" in command or "--crashes 0" in command) and "--property" not in command
    arguments = *command.split(), "--no-cache", "--workers", "1", "--json", "-"
    result = json.loads(run_row(command, tmp_path, *arguments, status=3 if is_too_small else 0))
    assert bool(result["vacuous"]) == is_too_small
    assert not any(caveat.startswith("Undecided") for caveat in result["caveats"])


@pytest.mark.slow
@pytest.mark.parametrize("command", list_rows(TESTS))
def test_named_tests_pass_and_execute_their_row(command, tmp_path):
    # pytest cannot rewrite the assertions of zabcheck's plugin, which the measurement has already imported.
    options = "--assert=plain", f"--basetemp={tmp_path / 'pytest'}"
    run_row(command, tmp_path, "pytest", command.removeprefix(TESTS), *options)
