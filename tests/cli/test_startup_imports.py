"""Importing zabcheck, ``--version`` and ``--help`` load only a few modules, and commands only what they use."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow


def count_imports(*arguments: str) -> int:
    """Return the number of modules that a Python process imports, including after a re-exec."""
    command = [sys.executable, "-X", "importtime", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stderr.count("import time:")


@pytest.mark.parametrize(
    ("arguments", "limit"),
    [
        (["-c", "import zabcheck"], 3),
        (["-m", "zabcheck", "--version"], 35),
        (["-m", "zabcheck", "--help"], 35),
    ],
)
def test_startup_imports_few_modules(
    arguments: list[str], limit: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONPATH", "src")
    monkeypatch.delenv("PYTHONHASHSEED", raising=False)
    assert count_imports(*arguments) - count_imports("-c", "pass") <= limit


# Modules and packages that the validation of a few healthy logs does not need.
UNUSED_BY_VALIDATE = {
    *("dpkt", "hyperscan", "jinja2", "kazoo", "networkx", "prompt_toolkit", "ssl", "xml", "z3"),
    *(f"zabcheck.checker.{name}" for name in ("counterexample", "evaluation", "proof", "result", "run")),
    *(
        f"zabcheck.traces.{name}"
        for name in ("ingest.redaction", "readers.pcap", "rules.replicas", "step_matching")
    ),
    *(
        f"zabcheck.{name}"
        for name in ("conformance", "explorer", "implementation", "model.zab", "reports.diagram")
    ),
}
LIST_MODULES_AFTER_VALIDATE = """
import sys
from zabcheck.cli.main import main
assert main(["validate", "healthy"]) == 0
print(*sys.modules)
"""


@pytest.mark.usefixtures("in_tmp_path")
def test_validate_imports_only_what_it_uses() -> None:
    command = [sys.executable, "-c", LIST_MODULES_AFTER_VALIDATE]
    modules = (
        subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()[-1].split()
    )
    assert "zabcheck.traces.rule_engine" in modules
    assert UNUSED_BY_VALIDATE.intersection(modules) == set()


LIST_MODULES_AFTER_CHECK = """
import sys
from zabcheck.cli.main import main
assert main(["check", *sys.argv[2:]]) == int(sys.argv[1])
print(*sys.modules)
"""
REPORTS = "--json r.json --html r.html --junit r.xml --sarif r.sarif --markdown r.md"


@pytest.mark.parametrize(
    ("options", "status"), [("", 0), ("--variant hasty", 1), (f"--variant hasty --verbose {REPORTS}", 1)]
)
@pytest.mark.usefixtures("in_tmp_path")
def test_a_check_of_a_users_model_does_not_import_the_zookeeper_model(options: str, status: int) -> None:
    model = str(Path(__file__).parents[1] / "model/two_phase_commit.py")
    command = [sys.executable, "-c", LIST_MODULES_AFTER_CHECK, str(status), model, *options.split()]
    modules = (
        subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()[-1].split()
    )
    assert "zabcheck.reports.commands.check_summary" in modules
    assert [name for name in modules if name.startswith("zabcheck.model.zookeeper")] == []
