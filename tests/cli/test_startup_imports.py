"""Importing zabcheck, ``--version`` and ``--help`` load only a few modules, and ``validate`` only what it uses."""

from __future__ import annotations

import subprocess
import sys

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
