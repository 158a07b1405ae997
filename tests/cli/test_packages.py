"""Loading models from packages, by path or dotted name and from any directory, with relative and sibling imports."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

MODEL = """
from dataclasses import dataclass, field
from zabcheck.checker import Model, require
{imported} import Node

@dataclass(frozen=True)
class Scope:
    pass

@dataclass
class State:
    node: Node = field(default_factory=Node)

counter = Model("counter", "a node counts", Scope)

@counter.initial
def initial(scope):
    return State()

@counter.transition()
def step(s):
    require(s.node.n < 3)
    s.node.n += 1

@counter.goal()
def three(s):
    return s.node.n == 3

counter.final(three)

def work(client, me):
    client.get("/")
"""
NODE = "from dataclasses import dataclass\n@dataclass\nclass Node:\n    n: int = 0\n"


@pytest.fixture(autouse=True)
def restore_imports() -> Iterator[None]:
    """Undo the test's imports, because every test creates a package of the same name."""
    modules, path = dict(sys.modules), list(sys.path)
    yield
    sys.path[:] = path
    for name in sys.modules.keys() - modules.keys():
        if name.startswith(("protocols", "nodes_beside")):
            del sys.modules[name]


def write_package(folder: Path, imported: str = "from .nodes", package: str | None = "") -> Path:
    """Create a package and return its model file. ``package`` is the text of ``__init__.py``, or None for no file."""
    inner = folder / "protocols" / "counting"
    inner.mkdir(parents=True)
    if package is not None:
        (folder / "protocols/__init__.py").write_text("")
        (inner / "__init__.py").write_text(package)
    for location in (inner / "nodes.py", inner / "nodes_beside.py", folder / "protocols/common.py"):
        location.write_text(NODE)
    (inner / "model.py").write_text(MODEL.format(imported=imported))
    return inner / "model.py"


@pytest.mark.slow
@pytest.mark.parametrize(
    "imported", ["from .nodes", "from ..common", "from protocols.common", "from nodes_beside"]
)
@pytest.mark.parametrize("location", [".", "protocols/counting", "elsewhere"])
def test_loads_model_by_path(
    zabcheck: Callable[..., Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    imported: str,
    location: str,
    golden,
) -> None:
    file = write_package(tmp_path, imported)
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir(tmp_path / location)
    path = os.path.relpath(file)
    for _ in range(2):  # the second run uses the cached transition tables
        outcome = zabcheck("check", path, "--property", "three", "--quiet")
        assert (outcome.status, outcome.err) == (0, "")
        golden(outcome.out)


@pytest.mark.parametrize("imported", ["from .nodes", "from ..common"])
def test_loads_model_from_namespace_package(
    zabcheck: Callable[..., Any], tmp_path: Path, imported: str
) -> None:
    assert zabcheck("check", write_package(tmp_path, imported, package=None), "--quiet").status == 0


def test_loads_model_that_its_package_imports(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    file = write_package(tmp_path, package="from .model import counter")
    assert zabcheck("check", file, "--quiet").status == 0


@pytest.mark.slow
@pytest.mark.parametrize("is_installed", [True, False])
@pytest.mark.parametrize("command", ["check", "simulate", "models", "properties", "variants", "graph"])
def test_loads_model_by_dotted_name(
    zabcheck: Callable[..., Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    command: str,
    is_installed: bool,  # noqa: FBT001
) -> None:
    write_package(tmp_path)
    if is_installed:
        monkeypatch.syspath_prepend(tmp_path)
    else:
        monkeypatch.chdir(tmp_path)
    options = {"graph": ("--quiet", "--output", tmp_path / "graph.json"), "simulate": ("--walks", 2)}.get(
        command, ()
    )
    outcome = zabcheck(command, "protocols.counting.model", *options)
    assert (outcome.status, outcome.err) == (3 if command == "simulate" else 0, "")


def test_import_error_names_its_line(zabcheck, tmp_path: Path, golden_error) -> None:
    golden_error(zabcheck("check", write_package(tmp_path, "from .nowhere")))


def test_loads_two_packages_of_the_same_name(zabcheck, tmp_path: Path) -> None:
    one, other = write_package(tmp_path / "one"), write_package(tmp_path / "other")
    other.with_name("nodes.py").write_text(NODE.replace("= 0", "= 4"))
    assert zabcheck("check", one, "--property", "three", "--quiet").status == 0
    assert zabcheck("check", other, "--property", "three", "--quiet").status == 1


def test_rejects_a_package_with_the_name_of_a_standard_one(zabcheck, tmp_path: Path) -> None:
    (tmp_path / "json").mkdir()
    (tmp_path / "json/__init__.py").touch()
    (tmp_path / "json/model.py").touch()
    outcome = zabcheck("check", tmp_path / "json/model.py")
    assert outcome.status == 2
    assert "the model's package 'json' is shadowed by another module" in outcome.err
