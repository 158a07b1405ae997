"""``benchmarks/mutation.py`` selects scopes, classifies mutants, continues a run and reports unlisted survivors."""

import importlib
import json
import tomllib
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core
from zabcheck.model.zookeeper.presets.suite import REQUIRED_GOALS, SCOPES

FILE = "protocol/leader.py"


@pytest.fixture
def mutation(monkeypatch):
    monkeypatch.syspath_prepend(Path(__file__).parents[1] / "benchmarks")
    return importlib.import_module("mutation")


def make_scope(lines, goals=(), states=10**6):
    executed = {FILE: {"executed_lines": list(lines)}}
    return {"states": states, "seconds": 60, "goals": list(goals), "executed": executed}


def make_result(new, outcome="survived"):
    return {"file": FILE, "function": "resign", "old": 'f("é")', "new": new, "outcome": outcome}


def test_only_scopes_that_execute_the_changed_statement_are_searched(mutation):
    mutant = mutation.Mutant(FILE, "resign", 5, 6, "a", "b", "")
    limits, goals = mutation.plan_search(mutant, [make_scope([4, 6], ["Kept"]), make_scope([5], ["Stale"])])
    assert ([number for number, _, _ in limits], goals) == ([1], ["Kept"])


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(
    ("new", "goals", "states", "outcome"),
    [
        pytest.param(
            "me.current_epoch = me.epoch + 0", REQUIRED_GOALS, 10**6, "survived", marks=pytest.mark.long
        ),
        pytest.param(
            "me.current_epoch = me.epoch + 0", (), 10**6, "guarantee not exercised", marks=pytest.mark.long
        ),
        ("me.current_epoch = me.epoch + 0", REQUIRED_GOALS, 1, "cut off"),
        pytest.param(
            "me.current_epoch = me.epoch + 1", REQUIRED_GOALS, 10**6, "violation", marks=pytest.mark.long
        ),
        pytest.param(
            "me.current_epoch = me.epoch // 0",
            REQUIRED_GOALS,
            10**6,
            "exception or other error",
            marks=pytest.mark.long,
        ),
    ],
)
def test_outcome_of_a_mutant(mutation, monkeypatch, new, goals, states, outcome):
    monkeypatch.setattr(mutation, "STATES_MARGIN", 0)
    old, source = "me.current_epoch = me.epoch", (mutation.PACKAGE / mutation.MODEL / FILE).read_text("utf-8")
    mutant = mutation.Mutant(FILE, "record_epoch_ack", 1, 1, old, new, source.replace(old, new))
    scopes = [make_scope([1] * (scope.name == "a late ACK"), goals, states) for scope in SCOPES]
    assert mutation.judge(mutation.PACKAGE, mutant, scopes)["outcome"] == outcome


def test_a_run_continues_only_with_its_own_seed(mutation, monkeypatch, tmp_path):
    path, scopes = tmp_path / "results.jsonl", [make_scope([1])]
    monkeypatch.setattr(mutation, "measure_suite", lambda *_: scopes)
    assert mutation.load_results(path, mutation.PACKAGE, 1, 1) == (scopes, {})
    mutation.append_record(path, {"number": 3})
    monkeypatch.delattr(mutation, "measure_suite")
    assert mutation.load_results(path, mutation.PACKAGE, 1, 1) == (scopes, {3: {"number": 3}})
    with pytest.raises(SystemExit, match="another seed"):
        mutation.load_results(path, mutation.PACKAGE, 2, 1)
    assert json.loads(path.read_text("utf-8").splitlines()[-1]) == {"number": 3}


def test_each_survivor_needs_its_own_reason(mutation):
    results = [make_result("a"), make_result("a"), make_result("b", "violation")]
    entries = tomllib.loads("".join(mutation.format_unlisted(results, [])))["survivor"]
    assert [(entry["old"], entry["new"], entry["reason"]) for entry in entries] == [('f("é")', "a", "")] * 2
    for unlisted, entry in zip((2, 1), entries, strict=True):
        assert len(list(mutation.format_unlisted(results, entries))) == unlisted
        entry.update({"class": "equivalent", "reason": "It is the same."})
    assert not list(mutation.format_unlisted(results, entries))
