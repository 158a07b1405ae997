"""Each version of a shipped model has one behavior, because a checkpoint continues while the version is the same.

`make rewrite` records the hashes of a new version, and never replaces those of the recorded one.
"""

import fcntl
import hashlib
import json
import random
from dataclasses import asdict
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.checker.agreement import fired, native, needs_core, verdicts
from zabcheck.checker import Limits, Options
from zabcheck.checker.dsl.model import LIVENESS_KINDS
from zabcheck.checker.exploration.problem import Problem
from zabcheck.model import MODEL_NAMES, shipped

RECORD = Path(__file__).with_name("model_versions.json")
FAULTS = {"transactions": 2, "crashes": 2, "timeouts": 1, "partitions": 1, "storage": "fine"}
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


def compare_with_record(rewrite, model, case, digest, path=RECORD):
    with path.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # serializes xdist workers
        record = json.load(file)
        is_new = case not in record or record[case]["version"] < model.version
        if is_new and rewrite:
            record[case] = {"hash": digest, "version": model.version}
            lines = (f"  {json.dumps(key)}: {json.dumps(record[key])}" for key in sorted(record))
            path.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
    assert rewrite or not is_new, f"{case!r} has no record of version {model.version}. Run `make rewrite`"
    assert record[case] == {"hash": digest, "version": model.version}, (
        f"{case!r} differs from version {record[case]['version']}. Raise `Model(version=...)` of {model.name} above "
        f"that, and run `make rewrite`. If that version is not yet released, delete this line of {path.name} "
        "instead of raising it. See 'Change a model' in docs/development/changes.md"
    )


@pytest.mark.slow
@pytest.mark.parametrize("case", WALKS)
def test_random_walks_match_the_recorded_version(rewrite, case):
    model = shipped(case.split()[0])
    compare_with_record(rewrite, model, f"{case}: walks", hash_random_walks(model, WALKS[case]))


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("name", MODEL_NAMES)
def test_the_default_search_matches_the_recorded_version(rewrite, name):
    model = shipped(name)
    scope = {"timeouts": 1, "epochs": 2} if name == "zab" else None  # its defaults, which a check would raise
    result = native(model, scope, liveness=False, limits=Limits(depth=40))
    decided = sorted(item for item in verdicts(result).items() if item[1] != "not checked")
    counts = sorted(fired(result).items())
    compare_with_record(
        rewrite, model, f"{name}: search", hash_text((result.states_by_depth, counts, decided))
    )


def test_the_switches_of_the_releases_match_the_recorded_version(rewrite):
    """Walks cover few releases. A switch that is the same for all is left out, because adding one changes nothing."""
    model = shipped("zookeeper")
    rows = [asdict(model.scope(release=name).switches) for name in (*RELEASES, "fixed")]
    columns = {switch: [row[switch] for row in rows] for switch in rows[0]}
    varying = sorted((switch, values) for switch, values in columns.items() if len(set(values)) > 1)
    compare_with_record(rewrite, model, "zookeeper: switches", hash_text(varying))


def test_only_a_higher_version_may_record_another_behavior(tmp_path):
    path = tmp_path / "versions.json"
    path.write_text("{}")

    def compare(version, digest, *, rewrite):
        compare_with_record(rewrite, SimpleNamespace(name="toy", version=version), "toy: walks", digest, path)

    compare(1, "old", rewrite=True)
    for rewrite in (False, True):
        with pytest.raises(AssertionError, match=r"Raise `Model\(version=...\)` of toy"):
            compare(1, "new", rewrite=rewrite)
    with pytest.raises(AssertionError, match="no record of version 2"):
        compare(2, "new", rewrite=False)
    compare(2, "new", rewrite=True)
    compare(2, "new", rewrite=False)
    with pytest.raises(AssertionError, match="differs from version 2"):
        compare(1, "old", rewrite=True)


@pytest.mark.slow
def test_a_changed_rule_changes_the_digest(monkeypatch):
    before = hash_random_walks(shipped("zab"), {"servers": 2})
    monkeypatch.setattr("zabcheck.model.zab.decisions.Rules.new_epoch", lambda _, epochs: max(epochs) + 2)
    assert hash_random_walks(shipped("zab"), {"servers": 2}) != before
