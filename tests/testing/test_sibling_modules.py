"""Each model is checked with the modules beside it, whatever the process has imported before.

In each layout, the rule in the directory ``good`` keeps the invariant, and the rule in ``bad`` breaks it.
"""

import importlib
import os
import subprocess
import sys
from pathlib import Path
from types import ModuleType

import pytest

import zabcheck as api
from tests.checker.agreement import needs_core
from zabcheck.checker import Limits, Options, UsageError, check, state_machine
from zabcheck.model_imports import _left_on_path
from zabcheck.model_loader import load_model

MODEL = """\
from dataclasses import dataclass
from zabcheck.checker import Model, require
{top}

@dataclass(frozen=True)
class Scope: ...

@dataclass
class State:
    n: int = 0

model = Model("counter", "counts up to a limit", Scope)
model.initial(lambda scope: State())

@model.transition()
def count(s):
    {inner}
    require(s.n < LIMIT())
    s.n += 1

model.invariant(name="small")(lambda s: s.n < 3)
model.final(lambda s: s.n >= 2)
"""
RULES = {"good": "def LIMIT(): return 2\n", "bad": "def LIMIT(): return 3\n"}
VERDICTS = {"good": "holds", "bad": "violated"}
PLAIN = "from limits import LIMIT"
LIBRARY = "import os, sys; sys.path.{}os.path.join(os.path.dirname(os.path.abspath(__file__)), 'lib'))\n"
# By name: the import statement, the file of the rule, other files, and the model's file.
LAYOUTS = {
    "sibling": (PLAIN, "limits.py", {}, "counter.py"),
    "indirect": ("from middle import LIMIT", "limits.py", {"middle.py": PLAIN}, "counter.py"),
    "through a shared module": (
        "from common import LIMIT",
        "limits.py",
        {"../common.py": PLAIN},
        "counter.py",
    ),
    "dynamic": ("LIMIT = __import__('limits').LIMIT", "limits.py", {}, "counter.py"),
    "computed": ("LIMIT = __import__('LIMITS'.lower()).LIMIT", "limits.py", {}, "counter.py"),
    "package": ("from parts.limits import LIMIT", "parts/limits.py", {"parts/__init__.py": ""}, "counter.py"),
    "namespace": ("from parts import limits; LIMIT = limits.LIMIT", "parts/limits.py", {}, "counter.py"),
    "in a package": (
        "from .limits import LIMIT",
        "parts/limits.py",
        {"parts/__init__.py": ""},
        "parts/counter.py",
    ),
    "in a namespace": ("from .limits import LIMIT", "parts/limits.py", {}, "parts/counter.py"),
    "absolute in a package": (PLAIN, "parts/limits.py", {"parts/__init__.py": ""}, "parts/counter.py"),
    "inserted path": (LIBRARY.format("insert(0, ") + PLAIN, "lib/limits.py", {}, "counter.py"),
    "path outside": (
        LIBRARY.format("append(").replace("'lib'", "'../lib'") + PLAIN,
        "lib/limits.py",
        {},
        "spec/counter.py",
    ),
    "appended path": (LIBRARY.format("append(") + PLAIN, "lib/limits.py", {}, "counter.py"),
}


@pytest.fixture(autouse=True)
def _isolate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    path = [*sys.path]
    # A computed import may name any module, so a clash among the directories of earlier tests would refuse its model.
    sys.path[:] = [entry for entry in path if id(entry) not in _left_on_path]
    yield
    monkeypatch.undo()
    sys.path[:] = path
    for name in list(sys.modules):
        if name.partition(".")[0] in ("limits", "middle", "common", "parts") or name.startswith("counter"):
            del sys.modules[name]


def write(layout="sibling", *, is_lazy=False):
    """Write both directories, and return the path of the model in each."""
    statement, rule, others, model = LAYOUTS[layout]
    setup, _, statement = statement.rpartition("\n")
    source = MODEL.format(top=f"{setup}\n{'' if is_lazy else statement}", inner=statement if is_lazy else "")
    for name, text in RULES.items():
        for file, content in {rule: text, model: source, **others}.items():
            Path(name, file).parent.mkdir(parents=True, exist_ok=True)
            Path(name, file).write_text(content)
    return {name: Path(name, model).absolute() for name in RULES}


@pytest.mark.slow
@pytest.mark.parametrize("is_lazy", [False, True], ids=["eager", "lazy"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_alternating_models_keep_their_modules(layout, is_lazy):
    paths, order = write(layout, is_lazy=is_lazy), ["good", "bad", "good", "bad"]
    assert [api.check(paths[name]).verdict for name in order] == [VERDICTS[name] for name in order]


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["sibling", "namespace", "in a package", "through a shared module"])
def test_checks_that_are_built_first_keep_their_modules(layout, zabcheck):
    good, bad = map(zabcheck, write(layout, is_lazy=True).values())
    bad.along("count()", "count()", "count()").violates("small")
    good.holds()
    bad.violated_by("small")
    good.along("count()", "count()", "count()").keeps("small")


@pytest.mark.slow
@pytest.mark.parametrize("is_lazy", [False, True], ids=["eager", "lazy"])
@pytest.mark.parametrize("layout", ["sibling", "indirect", "package", "namespace", "through a shared module"])
def test_the_program_keeps_its_module_of_that_name(layout, is_lazy, monkeypatch):
    paths = write(layout, is_lazy=is_lazy)
    monkeypatch.syspath_prepend(Path.cwd())
    monkeypatch.syspath_prepend(Path("good").absolute())
    exec(LAYOUTS[layout][0], {})  # noqa: S102 - the import that the model has
    name = LAYOUTS[layout][1].removesuffix(".py").replace("/", ".")
    own = sys.modules[name]
    assert [api.check(paths[name]).verdict for name in ("bad", "good")] == ["violated", "holds"]
    assert importlib.import_module(name) is own


def test_a_lazy_import_prefers_the_sibling_to_a_module_on_the_path(monkeypatch):
    paths = write(is_lazy=True)
    monkeypatch.syspath_prepend(Path("good").absolute())
    assert api.check(paths["bad"]).verdict == "violated"
    assert importlib.import_module("limits").LIMIT() == 2


def test_a_program_can_patch_or_stub_a_sibling(monkeypatch):
    paths = write(is_lazy=True)
    monkeypatch.syspath_prepend(Path("good").absolute())
    monkeypatch.setattr("limits.LIMIT", lambda: 3)
    assert api.check(paths["good"]).verdict == "violated"
    monkeypatch.setitem(sys.modules, "limits", stub := ModuleType("limits"))
    stub.LIMIT = lambda: 1
    assert api.check(paths["bad"]).distinct_states == 2


def test_a_missing_sibling_is_not_taken_from_another_model():
    paths = write()
    Path("bad/limits.py").unlink()
    assert api.check(paths["good"]).verdict == "holds"
    with pytest.raises(UsageError, match="No module named 'limits'"):
        api.check(paths["bad"])


def test_equal_relative_paths_in_two_working_directories(monkeypatch):
    for name, path in write().items():
        monkeypatch.chdir(path.parent)
        assert api.check("counter.py").verdict == VERDICTS[name]


@pytest.mark.slow
@pytest.mark.parametrize("is_lazy", [False, True], ids=["eager", "lazy"])
@pytest.mark.parametrize("layout", ["sibling", "indirect", "in a package"])
def test_an_edit_of_a_sibling_counts(layout, is_lazy):
    for name, path in write(layout, is_lazy=is_lazy).items():
        for rule in (name, *RULES, name):
            Path(name, LAYOUTS[layout][1]).write_text(RULES[rule])
            assert api.check(path).verdict == VERDICTS[rule]


def test_an_edit_of_a_data_file_counts():
    top = "from pathlib import Path\nlimit = int(Path('limit.txt').read_text())\nLIMIT = lambda: limit"
    Path("reads.py").write_text(MODEL.format(top=top, inner=""))
    for limit, verdict in (("2", "holds"), ("3", "violated")):
        Path("limit.txt").write_text(limit)
        assert api.check("reads.py").verdict == verdict


READERS = {
    "on import": "limit = int(Path('limit.txt').read_text())\nLIMIT = lambda: limit",
    "on first use": "LIMIT = functools.cache(lambda: int(Path('limit.txt').read_text()))",
    "by a listing": "limit = len(list(Path('parts.d').iterdir()))\nLIMIT = lambda: limit",
}


@pytest.mark.slow
@pytest.mark.parametrize("reader", READERS)
@pytest.mark.parametrize("layout", ["sibling", "indirect", "in a package", "absolute in a package"])
def test_an_edit_of_the_data_file_of_an_imported_module_counts(layout, reader):
    first = write(layout)["good"]
    second = first.copy(first.with_name("second.py"))
    Path("good", LAYOUTS[layout][1]).write_text(
        f"import functools\nfrom pathlib import Path\n{READERS[reader]}"
    )
    Path("parts.d").mkdir()
    for limit, verdict in ((2, "holds"), (3, "violated")):
        Path("limit.txt").write_text(str(limit))
        for number in range(limit):
            Path("parts.d", str(number)).touch()
        assert [api.check(path).verdict for path in (first, second)] == [verdict] * 2


def test_a_patch_of_a_module_lasts_while_its_data_file_is_unchanged(monkeypatch):
    path = write("sibling")["good"]
    Path("good/limits.py").write_text(f"from pathlib import Path\n{READERS['on import']}")
    Path("limit.txt").write_text("2")
    assert api.check(path).verdict == "holds"
    monkeypatch.setattr("limits.limit", 3)
    assert api.check(path).verdict == "violated"


@needs_core
def test_a_model_is_saved_after_its_file_was_loaded_again():
    """A checkpoint names the classes of the model's values by their module."""
    file = Path(__file__).parents[1] / "model/two_phase_commit.py"
    model = load_model(str(file))
    load_model(str(file))
    check(model, None, Options(checkpoint=Path("saved"), limits=Limits(depth=3)), engine="native")
    assert check(model, None, Options(resume=Path("saved")), engine="native").verdict == "holds"


def test_an_edit_counts_for_each_model_in_the_directory():
    first = write("indirect")["good"]
    first.with_name("second.py").write_text(first.read_text())
    for name, rule in RULES.items():
        first.with_name("limits.py").write_text(rule)
        assert [api.check(path).verdict for path in (first, "good/second.py")] == [VERDICTS[name]] * 2


@pytest.mark.parametrize("is_lazy", [False, True], ids=["eager", "lazy"])
def test_an_imported_model_with_the_module_of_another_is_refused(is_lazy, monkeypatch):
    assert api.check(write(is_lazy=is_lazy)["good"]).verdict == "holds"
    monkeypatch.syspath_prepend(Path("bad").absolute())
    module = importlib.import_module("counter")
    for source in (module, module.model):
        with pytest.raises(UsageError, match=r"'limits' \(.*bad.limits.py\) is shadowed by .*good.limits.py"):
            api.check(source)


def import_model(path):
    """Import a model as a test beside it would, under a name of its own."""
    name = f"counter_{path.relative_to(Path.cwd()).parts[0]}"
    path.with_stem(name).write_text(path.read_text())
    sys.path.insert(0, str(path.parent))
    importlib.invalidate_caches()
    return importlib.import_module(name).model


def get_verdict(source):
    try:
        return api.check(source).verdict
    except UsageError as error:
        return "refused" if "is shadowed" in str(error) else str(error)


@pytest.mark.parametrize("is_lazy", [False, True], ids=["eager", "lazy"])
@pytest.mark.parametrize("give", [Path, import_model], ids=["path", "object"])
@pytest.mark.parametrize(
    "layout",
    ["dynamic", "computed", "absolute in a package", "inserted path", "appended path", "path outside"],
)
def test_no_model_gets_the_module_of_an_imported_one(layout, give, is_lazy):
    paths = write(layout, is_lazy=is_lazy)
    assert get_verdict(import_model(paths["good"])) == "holds"
    assert get_verdict(give(paths["bad"])) in ("violated", "refused")


@pytest.mark.parametrize("layout", ["sibling", "package", "namespace", "computed", "inserted path"])
def test_an_imported_model_is_refused_if_a_transition_would_import_another_module(layout):
    bad, good = map(import_model, reversed(write(layout, is_lazy=True).values()))
    assert get_verdict(bad) == "refused"
    with pytest.raises(UsageError, match="is shadowed"):
        state_machine(bad)
    assert get_verdict(good) == "holds"


def test_a_library_directory_that_the_program_shadows_is_never_a_pass(monkeypatch):
    paths = write("inserted path")
    monkeypatch.syspath_prepend(Path("good/lib").absolute())
    importlib.import_module("limits")
    with pytest.raises(UsageError, match="is shadowed"):
        api.check(paths["bad"])


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["native", "interpreted"])
def test_workers_get_the_modules_of_their_model(engine):
    models = {name: load_model(path) for name, path in write(is_lazy=True).items()}
    for name, model in models.items():
        assert api.check(model, options=Options(workers=2), engine=engine).verdict == VERDICTS[name]


@pytest.mark.slow
def test_kazoo_functions_keep_their_modules():
    for name, rule in RULES.items():
        Path(name).mkdir()
        Path(name, "limits.py").write_text(rule)
        Path(name, "job.py").write_text(
            f"def work(client, me):\n    {PLAIN}\n    client.exists('/')\n    assert LIMIT() < 3\n"
        )
    order = ["good", "bad", "good"]
    assert [api.check(f"{name}/job.py").verdict for name in order] == [VERDICTS[name] for name in order]


@pytest.mark.slow
def test_a_command_prefers_the_sibling_to_a_module_on_the_path(monkeypatch):
    write(is_lazy=True)
    monkeypatch.setenv("PYTHONPATH", str(Path("good").absolute()), prepend=os.pathsep)
    for words in ("check bad/counter.py --json run.json", "replay run.json --model bad/counter.py"):
        command = [sys.executable, "-m", "zabcheck", *words.split()]
        assert subprocess.run(command, capture_output=True, check=False).returncode == 1


@pytest.mark.slow
def test_no_cache_of_the_gate_outlives_an_edit_of_a_sibling():
    write(is_lazy=True)
    Path("zabcheck.toml").write_text(
        '[[check]]\nmodel = "good/counter.py"\nexpect = "holds"\n'
        '[[check]]\nmodel = "bad/counter.py"\nexpect = "violated by small"\n'
    )
    command = [sys.executable, "-m", "zabcheck", "gate"]
    assert subprocess.run(command, capture_output=True, check=False).returncode == 0
    Path("good/limits.py").write_text(RULES["bad"])
    assert subprocess.run(command, capture_output=True, check=False).returncode == 1
