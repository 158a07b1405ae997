"""The public Python names are those of docs/reference/compatibility.md, and the manual uses no others."""

import ast
import inspect
import re
import subprocess
import sys
import textwrap
from importlib import import_module
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/reference/compatibility.md").read_text(encoding="utf-8")
CELL_BY_MODULE = dict(re.findall(r"(?m)^\| `(zabcheck[\w.]*)` \| (.*) \|$", PAGE))


def list_public_names(path):
    cell, module = CELL_BY_MODULE[path], import_module(path)
    if cell == "Everything in `__all__`":
        return module.__all__
    if cell == "All functions and classes":
        return [
            name
            for name, value in vars(module).items()
            if not name.startswith("_") and getattr(value, "__module__", None) == path
        ]
    return re.findall(r"`(\w+)`", cell)


def read_example_code():
    """Yield the manual's Python blocks, and the files that it tells users to copy."""
    for page in (ROOT / "README.md", *ROOT.glob("docs/**/*.md")):
        blocks = re.findall(r"(?s)```python\n(.*?)```", page.read_text(encoding="utf-8"))
        yield from map(textwrap.dedent, blocks)
    for file in (*ROOT.glob("docs/guides/*.py"), *ROOT.glob("model/examples/*.py")):
        yield file.read_text(encoding="utf-8")


def list_imported_names(code):
    for node in ast.walk(ast.parse(code)):
        if isinstance(node, ast.ImportFrom) and node.module.startswith("zabcheck"):
            yield from ((node.module, alias.name) for alias in node.names)


@pytest.mark.parametrize("path", CELL_BY_MODULE)
def test_every_listed_name_imports(path):
    names = list_public_names(path)
    assert names
    assert [name for name in names if not hasattr(import_module(path), name)] == []


def list_functions(value):
    members = inspect.getmembers(value) if inspect.isclass(value) else ()
    public = (each for name, each in members if name == "__init__" or not name.startswith("_"))
    return [each for each in (value, *public) if inspect.isfunction(each) or inspect.ismethod(each)]


@pytest.mark.parametrize("path", CELL_BY_MODULE)
def test_every_listed_function_has_a_signature(path):
    """A module needs the future import of annotations if these name something that only type checkers import."""
    unresolved = set()
    for name in list_public_names(path):
        for function in list_functions(getattr(import_module(path), name)):
            try:
                inspect.signature(function)
            except NameError:
                unresolved.add(function.__module__)
    assert unresolved == set()


def test_the_manual_imports_only_listed_names():
    used = {name for code in read_example_code() for name in list_imported_names(code)}
    assert ("zabcheck.checker", "Model") in used
    assert used <= {(path, name) for path in CELL_BY_MODULE for name in list_public_names(path)}


@pytest.mark.slow
def test_importing_the_public_names_adds_no_finder():
    """Only a user's model file gets a finder, once it is loaded; see `zabcheck.model_imports`."""
    imports = [f"from {path} import {', '.join(list_public_names(path))}" for path in CELL_BY_MODULE]
    script = [
        "import sys",
        "finders = list(sys.meta_path)",
        *imports,
        "import zabcheck.testing.plugin",
        "assert sys.meta_path == finders, sys.meta_path",
    ]
    done = subprocess.run(
        [sys.executable, "-c", "\n".join(script)], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
