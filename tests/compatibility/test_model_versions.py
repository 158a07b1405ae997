"""The behavior of a released model never changes, because its checkpoints and traces must stay valid.

A change needs a new value of the model's option ``revision``. `make rewrite` records a new revision, and never replaces
a record.
"""

import fcntl
import hashlib
import json
import random
import sys
from dataclasses import asdict
from pathlib import Path

import pytest

from tests.checker.agreement import fired, native, needs_core, verdicts
from zabcheck.checker import Limits, Options
from zabcheck.checker.dsl.model import LIVENESS_KINDS
from zabcheck.checker.exploration.problem import Problem
from zabcheck.model import MODEL_NAMES, PRESETS, RECIPES, shipped
from zabcheck.model.zookeeper.catalog.revisions import REVISIONS

RECORD = Path(__file__).with_name("model_versions.json")
FAULTS = {"transactions": 2, "crashes": 2, "timeouts": 1, "partitions": 1, "storage": "fine"}
LATER_TRANSITIONS = (  # than the first records
    "break_with_late_acks",
    "leader_process_late_ack",
    "crash_in_snapshot",
    "start_slow_snapshot",
)
LAST_PATCHES = {"3.4": 14, "3.5": 10, "3.6": 4, "3.7": 2, "3.8": 6, "3.9": 5}  # that the first records know
RELEASES = [f"{line}.{patch}" for line, last in LAST_PATCHES.items() for patch in range(last + 1)]
WALKS = {
    **{name: {} for name in MODEL_NAMES},
    "zab faults": {"timeouts": 3, "restarts": 1, "epochs": 3, "transactions": 2},
    "zookeeper faults": FAULTS | {"release": "fixed"},
    "zookeeper election": {"election": "fine"},
    "zookeeper reconfiguration": {"reconfigurations": 1},
}


def hash_random_walks(model, bounds):
    """Hash the successors and property values along seeded walks, independently of set order."""
    problem, rng, observed = Problem(model, model.scope(**bounds), Options()), random.Random(0), []
    evaluator, selection = problem.evaluator, problem.selection
    states = initial = {problem.fingerprint(state): state for state in evaluator.initial}
    for _ in range(80 if model.name in MODEL_NAMES[:2] else 25):
        state = states[rng.choice(sorted(states))]
        safety = [
            (prop, instance) for prop, instance in selection.predicates if prop.kind not in LIVENESS_KINDS
        ]
        observed += sorted((prop.name, bool(evaluator.evaluate(state, prop, each))) for prop, each in safety)
        successors = (
            after for each in selection.transitions for _, after in evaluator.successors(state, each)
        )
        states = {problem.fingerprint(after): after for after in successors} or initial
        observed += sorted(states)
    return hash_text(observed)


def hash_text(value):
    return hashlib.sha256(repr(value).encode()).hexdigest()[:16]


def compare_with_record(rewrite, model, case, digest):
    if model.name in RECIPES and sys.version_info[:2] != (3, 11):
        pytest.skip("the states of a recipe contain bytecode offsets, which are recorded for Python 3.11")
    with RECORD.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # serializes xdist workers
        record, key = json.load(file), f"{case}, version {model.version}"
        if key not in record and rewrite:
            record[key] = digest
            RECORD.write_text(json.dumps(record, indent=2, sort_keys=True) + "\n", encoding="utf-8")
    assert key in record, f"record {key!r} with `make rewrite`"
    assert record[key] == digest, (
        f"{key!r} has changed. Put the change in a new revision (docs/development/changes.md), "
        f"or delete the lines of a revision that is not yet released from {RECORD.name}"
    )


@pytest.mark.slow
@pytest.mark.parametrize("case", WALKS)
def test_random_walks_match_the_recorded_version(rewrite, case):
    model = shipped(case.split()[0])
    # Checkpoints of every revision resume, so none may change.
    for revision in range(1, getattr(model.scope(), "revision", 1) + 1):
        bounds = WALKS[case] | ({"revision": revision} if hasattr(model.scope, "revision") else {})
        suffix = f", revision {revision}" if revision > 1 else ""
        compare_with_record(rewrite, model, f"{case}: walks{suffix}", hash_random_walks(model, bounds))


def list_searched_revisions(name):
    """Revision 1 of `zookeeper` and its presets has only records of walks."""
    first = 2 if name in ("zookeeper", *PRESETS) else 1
    return range(first, getattr(shipped(name).scope(), "revision", 1) + 1)


def compare_search_with_record(rewrite, name, revision):
    model = shipped(name)
    bounds = {"revision": revision} if hasattr(model.scope, "revision") else None
    result = native(model, bounds, liveness=False, limits=Limits(depth=40))
    decided = sorted(item for item in verdicts(result).items() if item[1] != "not checked")
    counts = sorted(item for item in fired(result).items() if item[0] not in LATER_TRANSITIONS or item[1])
    suffix = f", revision {revision}" if revision > list_searched_revisions(name)[0] else ""
    digest = hash_text((result.states_by_depth, counts, decided))
    compare_with_record(rewrite, model, f"{name}: search{suffix}", digest)


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("name", MODEL_NAMES)
def test_the_default_search_matches_the_recorded_version(rewrite, name):
    compare_search_with_record(rewrite, name, list_searched_revisions(name)[-1])


@pytest.mark.slow
@pytest.mark.long_except("zab-1", "zookeeper-4", "failover-4", "fle-4")
@needs_core
@pytest.mark.parametrize(
    ("name", "revision"),
    [(name, each) for name in MODEL_NAMES for each in list_searched_revisions(name)[:-1]],
)
def test_the_search_of_an_earlier_revision_matches_its_record(name, revision):
    compare_search_with_record(False, name, revision)


@pytest.mark.parametrize("revision", REVISIONS)
def test_the_switches_of_the_releases_match_the_recorded_version(rewrite, revision):
    """Walks cover few releases. A later switch is the same for all releases in this revision, and so is ignored."""
    model = shipped("zookeeper")
    rows = [asdict(model.scope(release=name, revision=revision).switches) for name in (*RELEASES, "fixed")]
    columns = {switch: [row[switch] for row in rows] for switch in rows[0]}
    varying = sorted((switch, values) for switch, values in columns.items() if len(set(values)) > 1)
    compare_with_record(rewrite, model, f"zookeeper: switches, revision {revision}", hash_text(varying))


@pytest.mark.slow
def test_a_changed_rule_changes_the_digest(monkeypatch):
    before = hash_random_walks(shipped("zab"), {"servers": 2})
    monkeypatch.setattr("zabcheck.model.zab.decisions.Rules.new_epoch", lambda _, epochs: max(epochs) + 2)
    assert hash_random_walks(shipped("zab"), {"servers": 2}) != before
