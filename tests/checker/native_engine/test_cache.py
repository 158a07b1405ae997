"""Transition tables are cached for unmodified shipped models only."""

from __future__ import annotations

import hashlib
import importlib.util
import json
import os
import pickle
import subprocess
import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import facts, native, needs_core
from zabcheck.checker import Limits, Model, Options, check, option, require
from zabcheck.checker.exploration.problem import Problem
from zabcheck.checker.native_engine.persistence.cache import CacheSection
from zabcheck.checker.native_engine.persistence.loaded_code import hash_shipped_code
from zabcheck.checker.native_engine.persistence.tables import make_table_key
from zabcheck.model import MODEL_NAMES, models, shipped
from zabcheck.model.examples import two_phase_commit
from zabcheck.model.zab.decisions import Rules

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from zabcheck.checker import CheckResult

pytestmark = needs_core

TWO_PHASE_COMMIT = shipped("two-phase-commit")
SCOPE = TWO_PHASE_COMMIT.scope(rms=4)

SOURCE = """
from dataclasses import dataclass
from zabcheck.checker import Model, option, require

MOST = 5

@dataclass(frozen=True)
class Scope:
    step: int = option(1, "the increment")

@dataclass
class State:
    n: int = 0

model = Model("counter", "counts", Scope)

@model.initial
def initial(scope):
    return State()

@model.transition(over=lambda scope: (scope.step,))
def count(s, step):
    require(s.n + step <= MOST)
    s.n += step
"""


def check_with_cache(
    model: Model[Any], scope: Any, *, variant: str | None = None, **options: Any
) -> CheckResult:
    return check(model, scope, Options(**options), engine="native", variant=variant)


def list_cache_files(own_cache: Path) -> list[Path]:
    return sorted(path for path in own_cache.rglob("*") if path.is_file())


@pytest.fixture
def load_source(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Model[Any]]:
    """Write a model file and import it."""

    def load(source: str, name: str = "model_of_a_test", **files: str) -> Model[Any]:
        for other, text in files.items():
            (tmp_path / f"{other}.py").write_text(text, encoding="utf-8")
            monkeypatch.setitem(sys.modules, other, import_file(other))
        (tmp_path / f"{name}.py").write_text(source, encoding="utf-8")
        module = import_file(name)
        model: Model[Any] = module.model
        return model

    def import_file(name: str) -> Any:
        spec = importlib.util.spec_from_file_location(name, tmp_path / f"{name}.py")
        assert spec is not None
        assert spec.loader is not None
        module = importlib.util.module_from_spec(spec)
        monkeypatch.setitem(sys.modules, name, module)
        sys.dont_write_bytecode, before = True, sys.dont_write_bytecode
        spec.loader.exec_module(module)
        sys.dont_write_bytecode = before
        return module

    return load


@pytest.mark.slow
def test_second_run_has_no_misses(own_cache: Path) -> None:
    first, second = check_with_cache(TWO_PHASE_COMMIT, SCOPE), check_with_cache(TWO_PHASE_COMMIT, SCOPE)
    assert first.evaluations > 100
    assert second.evaluations == 0
    assert facts(first) == facts(second) == facts(native(TWO_PHASE_COMMIT, SCOPE))
    assert len(list_cache_files(own_cache)) == 1


@pytest.mark.slow
@pytest.mark.parametrize("name", ["zookeeper", "failover", "zab", "fle"])
def test_the_main_models_can_be_cached(name: str) -> None:
    assert hash_shipped_code(shipped(name)) is not None


def test_no_cache_option_writes_no_files(own_cache: Path) -> None:
    native(TWO_PHASE_COMMIT, SCOPE)
    assert list_cache_files(own_cache) == []


@pytest.mark.slow
def test_tables_are_reused_across_stores_and_workers() -> None:
    check_with_cache(TWO_PHASE_COMMIT, SCOPE)
    assert check_with_cache(TWO_PHASE_COMMIT, SCOPE, store="exact", workers=2).evaluations == 0


@pytest.mark.slow
def test_check_reuses_tables_from_an_incomplete_run() -> None:
    partial = check_with_cache(TWO_PHASE_COMMIT, SCOPE, limits=Limits(depth=8))
    second, uncached = check_with_cache(TWO_PHASE_COMMIT, SCOPE), native(TWO_PHASE_COMMIT, SCOPE)
    assert partial.evaluations + second.evaluations <= uncached.evaluations
    assert 0 < second.evaluations < uncached.evaluations
    assert facts(second) == facts(uncached)


@pytest.mark.slow
def test_cached_tables_give_the_same_counterexample() -> None:
    first, second = (check_with_cache(TWO_PHASE_COMMIT, SCOPE, variant="hasty") for _ in range(2))
    assert first.counterexample == second.counterexample is not None


@pytest.mark.slow
@pytest.mark.parametrize(
    "query",
    [
        {"scope": TWO_PHASE_COMMIT.scope(rms=3)},
        {"variant": "hasty"},
        {"properties": ("consistent",)},
        {"symmetry": True},
    ],
    ids=str,
)
def test_each_query_has_its_own_tables(own_cache: Path, query: dict[str, Any]) -> None:
    check_with_cache(TWO_PHASE_COMMIT, SCOPE)
    query = {"scope": SCOPE} | query
    assert facts(check_with_cache(TWO_PHASE_COMMIT, **query)) == facts(native(TWO_PHASE_COMMIT, **query))
    assert len(list_cache_files(own_cache)) == 2


def test_a_users_model_is_never_cached(load_source, own_cache, monkeypatch):
    model = load_source(SOURCE)
    assert check_with_cache(model, model.scope()).distinct_states == 6
    monkeypatch.setattr("model_of_a_test.MOST", 8)
    assert check_with_cache(model, model.scope()).distinct_states == 9
    assert list_cache_files(own_cache) == []


def test_edit_of_a_sibling_module_takes_effect(load_source: Callable[..., Model[Any]]) -> None:
    source = SOURCE.replace("MOST = 5", "from most_of_a_test import MOST")
    model = load_source(source, most_of_a_test="MOST = 5")
    assert check_with_cache(model, model.scope()).distinct_states == 6
    model = load_source(source, most_of_a_test="MOST = 9")
    assert check_with_cache(model, model.scope()).distinct_states == 10


def test_edit_of_a_transitive_import_takes_effect(
    load_source: Callable[..., Model[Any]],
    tmp_path_factory: pytest.TempPathFactory,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    elsewhere = tmp_path_factory.mktemp("elsewhere")
    monkeypatch.syspath_prepend(elsewhere)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    (elsewhere / "first_of_a_test.py").write_text("from second_of_a_test import MOST", encoding="utf-8")
    source = SOURCE.replace("MOST = 5", "from first_of_a_test import MOST")
    results = []
    for maximum in (5, 9, 5):
        (elsewhere / "second_of_a_test.py").write_text(f"MOST = {maximum}", encoding="utf-8")
        for name in ("first_of_a_test", "second_of_a_test"):
            monkeypatch.delitem(sys.modules, name, raising=False)
        model = load_source(source)
        result = check_with_cache(model, model.scope())
        results.append((result.distinct_states, result.evaluations > 0))
    assert results == [(6, True), (10, True), (6, True)]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["zab", "zookeeper"])
def test_second_run_of_a_shipped_model_has_no_misses(name: str) -> None:
    model = models()[name]
    scope = model.scope(servers=2, transactions=1, epochs=1)
    first, second = check_with_cache(model, scope), check_with_cache(model, scope)
    assert (first.evaluations > 100, second.evaluations) == (True, 0)
    assert facts(first) == facts(second)


def make_key(name, **bounds):
    model = shipped(name)
    return make_table_key(Problem(model, model.scope(**bounds), Options()))


@pytest.mark.slow
@pytest.mark.parametrize("name", MODEL_NAMES)
def test_a_shipped_model_has_a_key_that_a_search_leaves_unchanged(name):
    before = make_key(name)
    check_with_cache(shipped(name), None, limits=Limits(depth=2))
    assert make_key(name) == before is not None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "target", "value"),
    [
        ("zab", "zabcheck.model.zab.decisions.Rules.is_quorum", lambda *_: True),
        ("zab", "zabcheck.model.zab.decisions.Rules.is_quorum", Rules.may_accept),
        ("zab", "zabcheck.model.zab.decisions.next_zxid", max),
        ("zookeeper", "zabcheck.model.quorums.Majority.weight", lambda *_: 1),
        ("zookeeper", "zabcheck.model.zookeeper.scope.CHANGE_KINDS", ("add",)),
    ],
)
def test_patching_a_shipped_model_invalidates_its_tables(monkeypatch, name, target, value):
    before = make_key(name)
    monkeypatch.setattr(target, value)
    assert make_key(name) != before


@pytest.mark.slow
def test_a_patched_guard_changes_the_verdict(monkeypatch):
    assert check_with_cache(TWO_PHASE_COMMIT, SCOPE).verdict == "holds"
    monkeypatch.setattr(two_phase_commit, "require", lambda _: None)
    assert check_with_cache(TWO_PHASE_COMMIT, SCOPE).verdict == "violated"


def test_a_users_class_in_the_scope_disables_the_cache():
    assert make_key("zab", rules=type("Rules", (Rules,), {})()) is None


@pytest.mark.slow
def test_editing_the_package_after_its_import_disables_the_cache(monkeypatch):
    monkeypatch.setattr("zabcheck.IMPORTED_AT_NS", 0)
    assert make_key("zab") is None


@pytest.mark.slow
def test_patched_kazoo_code_is_run_again(load_source, monkeypatch):
    source = """
from zabcheck.model_loader import load_model
LIMIT = 2
def work(client, me):
    client.create("/" + me)
    assert len({*client.get_children("/")} - {"zookeeper"}) <= LIMIT
model = load_model(work)
"""
    model, bounds = load_source(source), {"clients": 2, "losses": 0, "expiries": 0}
    assert check_with_cache(model, bounds).verdict == "holds"
    monkeypatch.setattr("model_of_a_test.LIMIT", 1)
    assert check_with_cache(model, bounds).verdict == "violated"


@dataclass(frozen=True)
class Scope:
    step: int = option(1, "the increment")


@dataclass
class State:
    n: int = 0


class Below:
    def __init__(self, maximum: int) -> None:
        self.maximum = maximum

    def check(self, n: int) -> bool:
        return n < self.maximum


def make_counter(enabled: Callable[[int], bool]) -> Model[Scope]:
    """Return a counter model whose guard is held in a closure."""
    model = Model("counter", "counts", Scope)

    @model.initial
    def initial(scope: Scope) -> State:
        return State()

    @model.transition()
    def count(s: State) -> None:
        require(enabled(s.n))
        s.n += 1

    return model


def make_limit_guard(maximum: int) -> Callable[[int], bool]:
    return lambda n: n < maximum


def make_counter_with_default(limit: int) -> Model[Scope]:
    model = make_counter(make_limit_guard(0))

    def more(s: State, maximum: int = limit) -> None:
        require(s.n < maximum)
        s.n += 1

    model.transition()(more)
    return model


@pytest.mark.parametrize(
    "make",
    [
        lambda maximum: make_counter(make_limit_guard(maximum)),
        lambda maximum: make_counter(lambda n: n < maximum),
        lambda maximum: make_counter(Below(maximum).check),
        make_counter_with_default,
    ],
    ids=["closure in a closure", "lambda", "method", "default"],
)
def test_models_that_differ_in_a_closure_do_not_share_tables(make: Callable[[int], Model[Scope]]) -> None:
    assert [check_with_cache(make(maximum), Scope()).distinct_states for maximum in (3, 6, 3)] == [4, 7, 4]


def test_a_model_without_a_file_has_no_tables(own_cache: Path) -> None:
    space: dict[str, Any] = {"__name__": "nowhere"}
    sys.modules["nowhere"] = type(sys)("nowhere")
    try:
        for maximum in (5, 8):
            exec(SOURCE.replace("MOST = 5", f"MOST = {maximum}"), space)  # noqa: S102 - as a notebook does
            assert check_with_cache(space["model"], space["Scope"]()).distinct_states == maximum + 1
    finally:
        del sys.modules["nowhere"]
    assert list_cache_files(own_cache) == []


# The iteration order of this model's sets depends on the hash seed.

SETS = """
import sys
from dataclasses import dataclass
from enum import Enum
from zabcheck.checker import Limits, Model, Options, check, choose, option, require

class Name(Enum):
    A = 1
    B = 2
    C = 3
    D = 4

@dataclass(frozen=True)
class Scope:
    size: int = option(1, "nothing")

@dataclass
class State:
    seen: dict
    chosen: frozenset = frozenset()
    last: object = None

model = Model("sets", "reads in the order of a set", Scope)

@model.initial
def initial(scope):
    return State({name: 0 for name in Name})

@model.transition(over=lambda scope: tuple(Name))
def add(s, name):
    require(name not in s.chosen)
    s.chosen = s.chosen | {name}

@model.transition(over=lambda scope: tuple(Name))
def see(s, name):
    require(s.seen[name] < 1)
    s.seen[name] = 1

@model.transition()
def pick(s):
    require(len(s.chosen) > 2 and s.last is None)
    require(all(s.seen[name] == 1 for name in s.chosen))
    s.last = choose(s.chosen)

@model.invariant()
def claim(s):
    return s.last is not Name.D or len(s.chosen) < 4

if __name__ == "__main__":
    limits = Limits(depth=int(sys.argv[1]) or None)
    result = check(model, Scope(), Options(limits=limits), engine="native")
    steps = result.counterexample and len(result.counterexample.steps)
    print(result.verdict, result.distinct_states, steps, result.evaluations)
"""


def run_script(path: Path, seed: int, depth: int) -> list[str]:
    process = subprocess.run(
        [sys.executable, path, str(depth)],
        capture_output=True,
        text=True,
        check=True,
        env={**os.environ, "PYTHONHASHSEED": str(seed), "PYTHONPATH": ":".join(sys.path)},
    )
    return process.stdout.split()


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize("seeds", [(2, 1), (2, 3, 1, 2)], ids=["small", "large"])
def test_result_is_independent_of_earlier_runs_with_other_hash_seeds(tmp_path: Path, seeds) -> None:
    path = tmp_path / "sets.py"
    path.write_text(SETS, encoding="utf-8")
    run_script(path, 1, 5)
    results = [run_script(path, seed, 0)[:3] for seed in seeds]
    assert results == [results[0]] * len(seeds)
    assert results[0][0] == "violated"


@pytest.mark.slow
def test_tables_are_reused_by_another_process():
    command = [sys.executable, "-m", "zabcheck", "check", "two-phase-commit", "--json", "-"]
    first, second = (json.loads(subprocess.check_output(command)) for _ in range(2))
    assert first["states_by_depth"] == second["states_by_depth"]
    assert (first["evaluations"] > 50, second["evaluations"]) == (True, 0)


# Invalid cache entries.


@pytest.mark.slow
@pytest.mark.parametrize("offset", [0, 31, 32, 33, 100, -1])
def test_a_damaged_table_is_ignored_and_replaced(own_cache: Path, offset: int) -> None:
    check_with_cache(TWO_PHASE_COMMIT, SCOPE)
    (path,) = list_cache_files(own_cache)
    good = bytearray(path.read_bytes())
    good[offset] ^= 1
    path.write_bytes(good)
    again = check_with_cache(TWO_PHASE_COMMIT, SCOPE)
    assert facts(again) == facts(native(TWO_PHASE_COMMIT, SCOPE))
    assert again.evaluations > 100
    assert check_with_cache(TWO_PHASE_COMMIT, SCOPE).evaluations == 0


@pytest.mark.slow
@pytest.mark.parametrize("content", [b"", b"\0" * 31, b"\0" * 64, b"hello"], ids=str)
def test_garbage_in_a_cache_entry_is_ignored(own_cache: Path, content: bytes) -> None:
    check_with_cache(TWO_PHASE_COMMIT, SCOPE)
    (path,) = list_cache_files(own_cache)
    path.write_bytes(content)
    assert check_with_cache(TWO_PHASE_COMMIT, SCOPE).verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize("content", [1, (1, 2, 3), ([], "x", 1), {"a": 1}], ids=str)
def test_entry_with_valid_checksum_and_wrong_content_is_ignored(own_cache: Path, content: object) -> None:
    check_with_cache(TWO_PHASE_COMMIT, SCOPE)
    (path,) = list_cache_files(own_cache)
    raw = pickle.dumps(content)
    path.write_bytes(hashlib.sha256(raw).digest() + raw)
    assert check_with_cache(TWO_PHASE_COMMIT, SCOPE).verdict == "holds"


class CommandPickle:
    """When unpickled, runs a command through a class that the model's module happens to have imported."""

    def __init__(self, where: str, name: str, command: list[str]) -> None:
        self.where, self.name, self.command = where, name, command

    def pickled(self) -> bytes:
        module, name = (text.encode() for text in (self.where, self.name))
        return b"".join(
            (
                b"\x80\x04",
                *(b"\x8c" + bytes([len(text)]) + text for text in (module, name)),
                b"\x93",
                pickle.dumps((self.command,), protocol=2)[2:-1],
                b"R.",
            )
        )


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["Popen", "subprocess.Popen"], ids=["class imported", "class of a module imported"]
)
def test_a_table_cannot_run_commands(own_cache, tmp_path, monkeypatch, name):
    monkeypatch.setattr(two_phase_commit, "subprocess", subprocess, raising=False)
    monkeypatch.setattr(two_phase_commit, "Popen", subprocess.Popen, raising=False)
    model = TWO_PHASE_COMMIT
    check_with_cache(model, model.scope())
    (path,) = list_cache_files(own_cache)
    mark = tmp_path / "mark"
    raw = CommandPickle(
        two_phase_commit.__name__, name, [sys.executable, "-c", f"open({str(mark)!r}, 'w')"]
    ).pickled()
    path.write_bytes(hashlib.sha256(raw).digest() + raw)
    again = check_with_cache(model, model.scope())
    assert (again.verdict, again.evaluations > 0) == ("holds", True)
    assert not mark.exists()


@pytest.mark.slow
def test_unwritable_cache_does_not_fail_the_check(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").write_text("in the way", encoding="utf-8")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "file"))
    assert check_with_cache(TWO_PHASE_COMMIT, SCOPE).verdict == "holds"


def test_the_oldest_entries_are_evicted():
    section = CacheSection("tables", 3)
    for age, key in enumerate("abcde"):
        section.store(key, key.encode())
        os.utime(section.locate(key), (age, age))
    assert [section.load(key) for key in "abcde"] == [None, None, b"c", b"d", b"e"]
