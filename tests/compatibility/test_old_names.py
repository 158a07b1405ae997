"""Released module paths and top-level names still import, and the project itself uses only the current ones."""

import ast
import json
import pickle
import re
import shutil
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

import zabcheck
from tests.compatibility import released_names
from tests.compatibility.released_names import MISSING, look_up
from zabcheck._import_hook import read_table, resolve_path

ROOT = Path(__file__).parents[2]
PACKAGE = Path(zabcheck.__file__).parent
# Names that were deleted, although `find_lost_names` mistakes an unrelated new definition for their successor.
UNRELATED = {"zabcheck.cli.checking.conform:list_scopes"}


def run_python(program):
    process = subprocess.run(
        [sys.executable, "-W", "error", "-c", program], capture_output=True, text=True, check=False
    )
    assert process.returncode == 0, process.stderr
    return process.stdout


def list_rows():
    """Return the rows of the table as pairs of references."""
    table = read_table()
    renamed = [
        (f"{path}:{old}", newer if ":" in newer else f"{path}:{newer}")
        for path, names in table["names"].items()
        for old, newer in names.items()
    ]
    return [*table["modules"].items(), *renamed]


@pytest.mark.slow
def test_every_released_name_with_a_successor_imports():
    snapshot = released_names.read_snapshot()
    lost = released_names.find_lost_aliases(snapshot) | released_names.find_lost_names(
        snapshot["defined"], PACKAGE
    )
    assert len(snapshot["defined"]) > 700
    assert {old: lost[old] for old in lost.keys() - UNRELATED} == {}, "add rows to _old_names.json"


def test_no_row_leads_to_something_deleted():
    assert [old for old, newer in list_rows() if look_up(newer) is MISSING] == [], "delete these rows"


@pytest.mark.slow
def test_no_old_name_now_means_something_else():
    assert [old for old, newer in list_rows() if look_up(old) is not look_up(newer)] == []


@pytest.mark.slow
def test_a_moved_module_is_loaded_once_and_hides_no_other():
    sources = released_names.list_sources(PACKAGE)
    for old_path in read_table()["modules"]:
        path, (parent, _, child) = resolve_path(old_path), old_path.rpartition(".")
        assert import_module(old_path).__spec__.name == path
        # The import system binds `child` in the parent, which may have moved to a package with such a module.
        neighbour = f"{resolve_path(parent)}.{child}"
        assert neighbour == path or neighbour not in sources


@pytest.mark.slow
def test_old_imports_work_in_a_fresh_interpreter_without_warnings():
    run_python("""
import zabcheck.words as old, zabcheck.option_parsing as new; assert old is new
from zabcheck.checker import vocabulary, require; assert vocabulary.require is require
import zabcheck.model.zookeeper as z; assert z.bugs.__name__.endswith('.catalog.bugs')
from zabcheck.traces.rules.careers import Career; assert Career.__name__ != 'Career'
from zabcheck.implementation.stage.reenactment import reenact
""")


@pytest.mark.slow
def test_the_table_is_read_only_when_a_lookup_fails():
    # The cache is off, because its key is a digest of every file in the package.
    shutil.copy(Path(__file__).with_name("inputs") / "two-leaders.jsonl", ".")
    run_python("""
import sys
opened = []
sys.addaudithook(lambda event, args: event == "open" and "_old_names" in str(args[0]) and opened.append(args))
import zabcheck
from zabcheck.checker import *
from zabcheck.cli.main import main
assert main("check zookeeper --servers 2 --max-depth 2 --no-cache --json run.json".split()) == 3
assert zabcheck.validate("two-leaders.jsonl").verdict == "violates"
assert not opened
from zabcheck.checker.bounds import flag
assert not hasattr(zabcheck.api, "no_such_name")
assert len(opened) == 1
""")


def test_a_pickled_class_reference_loads_under_its_old_name():
    loaded = pickle.loads(b"czabcheck.checker.shape\nShape\n.")  # noqa: S301 - a literal
    assert loaded is import_module("zabcheck.checker.evaluation.state_schema").StateSchema


def test_unknown_names_still_fail():
    with pytest.raises(AttributeError, match="no_such_name"):
        _ = import_module("zabcheck.checker.shape").no_such_name
    with pytest.raises(ModuleNotFoundError, match=r"stage\.no_such_module"):
        import_module("zabcheck.implementation.stage.no_such_module")


@pytest.mark.slow
def test_tests_import_only_current_names():
    """mypy checks the same for the source."""
    old = {(resolve_path(path), name) for path, names in read_table()["names"].items() for name in names}
    uses = [
        f"{file.relative_to(ROOT)} {path}:{name}"
        for file in (ROOT / "tests").rglob("*.py")
        if not file.is_relative_to(released_names.SNAPSHOT.parents[1])
        for statement in re.findall(
            r"^ *(from zabcheck\S* import (?:\([^)]*\)|[\w, ]+$))", file.read_text("utf-8"), re.MULTILINE
        )
        if file != Path(__file__)
        for node in ast.parse(statement).body
        for path, name in ((node.module, alias.name) for alias in node.names)
        if (path, name) in old or resolve_path(f"{path}.{name}") != f"{path}.{name}"
    ]
    assert uses == []


# A small package with the real import hook, as released. One row is older than the release.
RELEASED_FILES = {
    "first/__init__.py": "",
    "first/a.py": "class Kept: pass\ndef parse(text): return text.split()\n",
    "first/b.py": "LIMIT = 1000\ndef parse(text): return text\n",
}
A, B = RELEASED_FILES["first/a.py"], RELEASED_FILES["first/b.py"]
RELEASED_TABLE = {
    "modules": {"zabcheck.oldest": "zabcheck.first.a"},
    "names": {"zabcheck.first.a": {"Old": "Kept"}},
}
# The changed files, the row that the change needs, and the names that are reported without the row.
REFACTORINGS = {
    "move a module that rows point to": (
        {"first/a.py": None, "c.py": A},
        ("modules", "zabcheck.first.a", "zabcheck.c"),
        ["a:Kept", "a:parse"],
    ),
    "merge two modules": (
        {"first/a.py": None, "first/b.py": B + "class Kept: pass\n"},
        ("modules", "zabcheck.first.a", "zabcheck.first.b"),
        ["a:Kept"],
    ),
    "move a package": (
        {**dict.fromkeys(RELEASED_FILES), "second/__init__.py": "", "second/a.py": A, "second/b.py": B},
        ("modules", "zabcheck.first", "zabcheck.second"),
        ["a:Kept", "a:parse", "b:LIMIT", "b:parse"],
    ),
    "rename a name that a row points to": (
        {"first/a.py": A.replace("Kept", "Retained")},
        ("names", "zabcheck.first.a", {"Old": "Kept", "Kept": "Retained"}),
        ["a:Kept"],
    ),
    "move a name": (
        {"first/b.py": B.replace("LIMIT = 1000", ""), "c.py": "LIMIT = 2000"},
        ("names", "zabcheck.first.b", {"LIMIT": "zabcheck.c:LIMIT"}),
        ["b:LIMIT"],
    ),
    "delete a module": ({"first/b.py": None}, None, []),
    "delete a name and add another": ({"first/b.py": B.replace("LIMIT = 1000", "SIZE = 1")}, None, []),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", REFACTORINGS)
def test_a_refactoring_needs_one_row_and_a_deletion_none(tmp_path, case):
    changes, row, reported = REFACTORINGS[case]
    package, table = tmp_path / "zabcheck", json.loads(json.dumps(RELEASED_TABLE))
    for name, source in (RELEASED_FILES | changes).items():
        (package / name).parent.mkdir(
            parents=True, exist_ok=True
        )  # a moved package leaves its directory behind
        if source is not None:
            (package / name).write_text(source)
    for name in ("__init__.py", "_import_hook.py"):
        shutil.copy(PACKAGE / name, package)
    shutil.copy(released_names.__file__, tmp_path)
    defined = {
        "zabcheck.first.a": released_names.list_definitions(A),
        "zabcheck.first.b": released_names.list_definitions(B),
    }

    def find_lost(program=""):
        (package / "_old_names.json").write_text(json.dumps(table))
        report = f"from released_names import *; print(*find_lost_names({defined}, Path('zabcheck')))"
        return sorted(run_python(f"{program}\n{report}").replace("zabcheck.first.", "").split())

    assert find_lost() == reported
    if row:
        section, key, value = row
        table[section][key] = value
        same = "import zabcheck.oldest as o, zabcheck.first.a as a; assert o is a and o.Old is a.Kept"
        assert find_lost(same) == []
