"""Imports between modules: the layers of the house, and which library each may use."""

from __future__ import annotations

import ast
import subprocess
import sys
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
VOCABULARY = {f"zabcheck.checker{name}" for name in ("", ".dsl.model", ".dsl.values", ".dsl.primitives")} | {
    f"zabcheck.checker.proof.{name}" for name in ("formula", "theory", "finite_model")
}

DOOR = {
    f"zabcheck.{name}"
    for name in (
        "api",
        "model_loader",
        "root_cause",
        "option_parsing",
        "argument_types",
        "_import_hook",
        "_old_names",
        "quorum_change",
    )
}

ALLOWED = {
    "src/zabcheck/formats": {
        "zabcheck.formats",
        "cramjam",
        "zabcheck.checker",  # for its error
        "zabcheck.model.configuration",
        "zabcheck.model.quorums",
        "zabcheck.model.transaction",
    },
    "model": {"zabcheck.model", *VOCABULARY},
    "checker": {"zabcheck.checker", "platformdirs", "networkx", "z3", "hypothesis", "mpi4py"},
    "traces": {
        "zabcheck.traces",
        "zabcheck.formats",
        "zabcheck.model",
        "zabcheck.checker",
        "msgspec",
        "dpkt",
        "networkx",
        "_typeshed",
    },
    "implementation": {
        "zabcheck.implementation",
        "zabcheck.formats",
        "zabcheck.model",
        "zabcheck.traces",
        "zabcheck.checker",
        "dpkt",  # for the capture of what relays carry
        "kazoo",  # for recipes
        "platformdirs",  # for what Java keeps of its classes
        "_typeshed",
    },
    "reports": {
        "zabcheck.reports",
        "zabcheck.checker.dsl.scope",
        "zabcheck.checker.errors",
        "zabcheck.checker.counterexample.lifecycle",
        "zabcheck.checker.suggestions",
        "zabcheck.checker.result",
        "zabcheck.conformance.result",
        "zabcheck.checker.proof.result",
        "zabcheck.formats.config.ensemble",
        "zabcheck.traces.event",
        "zabcheck.traces.results.finding",
        "zabcheck.traces.results.incident",
        "zabcheck.traces.results.outcome",
        "msgspec",
        "zabcheck.model.quorums",
        "zabcheck.model.formatting",
        "rich",
        "jinja2",
        "networkx",
        "markupsafe",
    },
    "src/zabcheck": {
        *DOOR,
        "zabcheck.checker",
        "zabcheck.model",
        "zabcheck.traces",
        "zabcheck.formats",
        "zabcheck.reports.commands.quorum_change",
        "zabcheck.reports.commands.quorum",
        "zabcheck.cli.main",
        "zabcheck.testing.kazoo.model",
    },
    "src/zabcheck/cli": {
        *DOOR,
        "zabcheck.cli",
        "zabcheck.conformance",
        "zabcheck.explorer",
        "zabcheck.model",
        "zabcheck.checker",
        "zabcheck.traces",
        "zabcheck.formats",
        "zabcheck.implementation",
        "zabcheck.reports",
        "rich",
        "prompt_toolkit",
        "shtab",
        "_typeshed",
    },
    "src/zabcheck/gate": {
        *DOOR,
        "zabcheck.gate",
        "zabcheck.checker",
        "zabcheck.model.properties",
        "zabcheck.cli",
        "zabcheck.conformance",
        "zabcheck.model",
        "zabcheck.reports",
        "platformdirs",
    },
    "src/zabcheck/explorer": {
        "zabcheck.explorer",
        "zabcheck.checker",
        "zabcheck.traces",
        "zabcheck.reports",
    },
    "src/zabcheck/testing": {
        *DOOR,
        "zabcheck.testing",
        "zabcheck.checker",
        "zabcheck.model",
        "zabcheck.traces",
        "zabcheck.reports",
        "greenlet",
        "kazoo",
        "pytest",
        "rich",
    },
}
"""For each folder, the packages and modules that it may import besides the standard library.

The files of ``src/zabcheck`` itself are the front door, without the folders beside them.
"""

ALONE = VOCABULARY | {"zabcheck.checker.result", "zabcheck.checker.proof.result"}
"""Modules that do not stand for what is below them; `checker` and what is above it get the whole package."""


def imported(path: Path) -> list[tuple[int, str]]:
    """Every module that a file imports, anywhere in it, with the line."""
    found = []
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            found += [(node.lineno, alias.name) for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            module = node.module or ""
            found += [
                (node.lineno, f"{module}.{alias.name}" if is_module(f"{module}.{alias.name}") else module)
                for alias in node.names
            ]
    return found


def is_module(name: str) -> bool:
    """True if ``name`` is one of our modules rather than something inside one."""
    path = ROOT / "src" / name.replace(".", "/")
    return path.is_dir() or path.with_suffix(".py").exists() or name == "zabcheck.checker._core"


def may_import(folder: str, module: str) -> bool:
    if module.partition(".")[0] in sys.stdlib_module_names or module in (
        "zabcheck",
        "zabcheck.format_versions",
    ):
        return True
    return any(
        module == name
        or (module.startswith(f"{name}.") and not (folder in ("model", "reports") and name in ALONE))
        for name in ALLOWED[folder]
    )


@pytest.mark.parametrize("folder", ALLOWED)
def test_imports(folder: str) -> None:
    files = sorted((ROOT / folder).glob("*.py" if folder == "src/zabcheck" else "**/*.py"))
    assert files
    wrong = [
        f"{path.relative_to(ROOT)}:{line}: {folder} may not import {module}"
        for path in files
        for line, module in imported(path)
        if not may_import(folder, module)
    ]
    assert wrong == []


def test_rooms_of_the_server() -> None:
    """No room of ``implementation/`` needs one that needs it, not even for a type."""
    needs: dict[str, set[str]] = {}
    for path in sorted((ROOT / "implementation").rglob("*.py")):
        room = path.relative_to(ROOT / "implementation").with_suffix("").parts[0]
        found = {
            module.split(".")[2]
            for _, module in imported(path)
            if module.startswith("zabcheck.implementation.")
        }
        needs.setdefault(room, set()).update(found - {room})
    assert list(TopologicalSorter(needs).static_order())


@pytest.mark.parametrize(
    ("folder", "module", "allowed"),
    [
        ("model", "zabcheck.checker", True),
        ("model", "zabcheck.checker.dsl.primitives", True),
        ("model", "zabcheck.checker.exploration.problem", False),
        ("model", "zabcheck.checker.proof.formula", True),
        ("model", "zabcheck.checker.proof.solver", False),
        ("model", "zabcheck.model.zab.state", True),
        ("model", "rich", False),
        ("checker", "zabcheck.model", False),
        ("checker", "zabcheck.reports.json", False),
        ("checker", "zabcheck.checker.exploration.problem", True),
        ("reports", "zabcheck.checker.result", True),
        ("reports", "zabcheck.formats.config.ensemble", True),
        ("reports", "zabcheck.formats.config.zoo_cfg", False),
        ("reports", "zabcheck.checker", False),
        ("reports", "zabcheck.checker.dsl.model", False),
        ("reports", "rich.text", True),
        ("traces", "zabcheck.reports", False),
        ("src/zabcheck/cli", "zabcheck.checker.exploration.problem", True),
    ],
)
def test_the_rules_can_fail(folder: str, module: str, allowed: bool) -> None:  # noqa: FBT001 - a column of the table
    assert may_import(folder, module) is allowed


def test_no_package_hides_a_module_of_its_own() -> None:
    """``import package.module as m`` gives what the package binds to that name, so it has to be the module."""
    hidden = []
    for init in (path for folder in ALLOWED for path in (ROOT / folder).rglob("__init__.py")):
        modules = {path.stem for path in init.parent.iterdir() if path.suffix == ".py" or path.is_dir()}
        bound = [
            alias.asname or alias.name
            for node in ast.walk(ast.parse(init.read_text(encoding="utf-8")))
            if isinstance(node, ast.ImportFrom)
            for alias in node.names
            if not is_module(f"{node.module}.{alias.name}")
        ]
        hidden += [f"{init.relative_to(ROOT)}: {name}" for name in bound if name in modules]
    assert hidden == []


def test_a_model_is_loaded_alone() -> None:
    loads = "import sys, zabcheck.model.zookeeper; sys.exit('zabcheck.model.zab' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", loads], check=False).returncode == 0
