"""Released module paths and top-level names still import, and the project itself uses only the current ones."""

import ast
import pickle
import subprocess
import sys
from importlib import import_module

import pytest

from tests.compatibility import surface
from zabcheck._import_hook import parse_renamed_names
from zabcheck._old_names import OLD_NAMES

ROOT = surface.HERE.parents[1]
TABLE = {old_path: (path, parse_renamed_names(old_path)) for old_path, (path, _) in OLD_NAMES.items()}
RELEASED = surface.parse((surface.HERE / "released_names.txt").read_text(encoding="utf-8"))
# Internals without a successor: parts of unsound caches, unsafe advice, false liveness alarms and message parsing.
REMOVED = {
    "zabcheck.checker.saved": {"KEPT_SEARCHES", "KEPT_TABLES", "kept_search", "make_room"},
    "zabcheck.cli.delivery": {"WRITTEN"},
    "zabcheck.gate.cache": {"SOURCES"},
    "zabcheck.implementation.debugged.steps": {"FORWARDING"},
    "zabcheck.model.zookeeper.liveness": {"SPARE", "has_time"},
    "zabcheck.reports.incident": {"KEEP", "LONGEST", "REPLACE", "RESOLVE"},
    "zabcheck.reports.verdict": {"KNOWN"},
    "zabcheck.traces.course": {"of_several"},
}


def run_python(program):
    process = subprocess.run(
        [sys.executable, "-W", "error", "-c", program], capture_output=True, text=True, check=False
    )
    assert process.returncode == 0, process.stderr


def find_missing(names_by_module):
    missing = {
        path: {name for name in names if not hasattr(import_module(path), name)}
        for path, names in names_by_module.items()
        if import_module(path)
    }
    return {path: names for path, names in missing.items() if names}


def test_every_released_module_has_its_released_names():
    assert len(RELEASED) > 450
    assert find_missing(RELEASED) == REMOVED


def test_every_entry_of_the_table_resolves():
    assert find_missing({path: renamed for path, (_, renamed) in TABLE.items()}) == {}


def test_old_and_new_paths_are_one_module():
    for old_path, (path, _) in TABLE.items():
        assert import_module(old_path) is import_module(path)
        assert import_module(path).__spec__.name == path


def test_no_old_name_now_means_something_else():
    reused = [
        f"{old_path}.{old}"
        for old_path, (path, renamed) in TABLE.items()
        for old, new in renamed.items()
        if getattr(import_module(old_path), old)
        is not getattr(import_module(new.rpartition(":")[0] or path), new.rpartition(":")[2])
    ]
    assert reused == []


@pytest.mark.parametrize(
    "program",
    [
        "from zabcheck.traces.rules.careers import Career; assert Career.__name__ != 'Career'",
        "from zabcheck.implementation.stage.reenactment import reenact",
        "from zabcheck.checker import vocabulary, require; assert vocabulary.require is require",
        "import zabcheck.model.zookeeper as z; assert z.bugs.__name__.endswith('.catalog.bugs')",
        "import zabcheck.words as old, zabcheck.option_parsing as new; assert old is new",
    ],
)
def test_old_import_works_in_a_fresh_interpreter_without_warnings(program):
    run_python(program)


def test_a_pickled_class_reference_loads_under_its_old_name():
    loaded = pickle.loads(b"czabcheck.checker.shape\nShape\n.")  # noqa: S301 - a literal
    assert loaded is import_module("zabcheck.checker.evaluation.state_schema").StateSchema


def test_unknown_names_still_fail():
    with pytest.raises(AttributeError, match="no_such_name"):
        _ = import_module("zabcheck.checker.shape").no_such_name
    with pytest.raises(ModuleNotFoundError):
        import_module("zabcheck.implementation.stage.no_such_module")


def is_old(module, name):
    path, renamed = TABLE.get(module, (module, {}))
    submodule = f"{module}.{name}"
    return path != module or name in renamed or TABLE.get(submodule, (submodule,))[0] != submodule


def test_tests_import_only_current_names():
    """mypy checks the same for the source."""
    uses = [
        f"{file.relative_to(ROOT)}:{node.lineno} {alias.name}"
        for file in (ROOT / "tests").rglob("*.py")
        for node in ast.walk(ast.parse(file.read_bytes()))
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
        if is_old(node.module, alias.name)
    ]
    assert uses == []
