"""Checkpoints that earlier releases wrote, with the options below and a limit on states or depth."""

import gzip
import io
import json
import os
import pickle
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import zabcheck
from tests.checker.agreement import TWO_PHASE_COMMIT, facts, native, needs_core
from tests.compatibility.command_surface import run_json
from zabcheck.checker import CheckpointError, Limits, Options, check
from zabcheck.checker.dsl.scope import list_former_values
from zabcheck.checker.native_engine.persistence.files import ValueUnpickler
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.model_loader import load_model

pytestmark = needs_core

TWO_SERVERS = {"servers": 2}
CHECKPOINTS = Path(__file__).parent / "checkpoints"
NETWORK = Path(__file__).parent / "user_files/network_model.py"
RELEASE = Path(__file__).parent / "data/53db6445"
SEARCHES = json.loads((RELEASE / "checkpoints/index.json").read_bytes())
LATER_SEARCHES = {
    f"{release}-{name}": (RELEASE.with_name(release), name, search)
    for release in ("892652c8", "50ce8322", "61f551c8", "05ed105f", "82507799")
    for name, search in json.loads(
        (RELEASE.with_name(release) / "checkpoints/index.json").read_bytes()
    ).items()
}


def unpack(name, folder, source=CHECKPOINTS):
    path = folder / "search"
    path.write_bytes(gzip.decompress((source / f"{name}.gz").read_bytes()))
    return path


def resume(release, name, search):
    """Resume a checkpoint, check that it keeps its states, and return the final values of the keys in the index."""
    if name.startswith(("recipe", "kazoo")) and sys.version_info[:2] != (3, 11):
        pytest.skip("these states contain bytecode offsets of Python 3.11")
    for source in release.glob("*.py"):
        shutil.copy(source, ".")
    unpack(name, Path(), release / "checkpoints")
    command = f"check {search['query']} --no-cache --workers 1 --resume search"
    stored, expected = search["stored_states_by_depth"], search["uninterrupted"]

    # A search that started again could not reach the last stored level within this limit.
    _, kept = run_json(f"{command} --max-depth {len(stored) - 1}")
    assert (kept["states_by_depth"], kept["distinct_states"]) == (stored, sum(stored))

    _, result = run_json(f"{command} {search['limit']}")
    assert f"resumed search at {sum(stored):,} states" in result["notes"]
    assert result["distinct_states"] > sum(stored)
    result["properties"] = {name: result["properties"][name] for name in expected["properties"]}
    return {key: result[key] for key in expected}


@pytest.mark.slow
@pytest.mark.long_cases("kazoo")
@pytest.mark.parametrize("name", SEARCHES)
def test_a_search_of_53db6445_keeps_its_states_and_ends_like_an_uninterrupted_one(name):
    expected = SEARCHES[name]["uninterrupted"]
    # A correction in 0.3.0: no bound decides these properties in a vote-by-vote election.
    model = SEARCHES[name]["query"].split()[0]
    undecided = {"failover": "RecoversEventually", "fle": "ElectionEndsEventually"}.get(model)
    corrected = expected["properties"] | ({undecided: "not checked"} if undecided else {})
    assert resume(RELEASE, name, SEARCHES[name]) == expected | {"properties": corrected}


@pytest.mark.slow
@pytest.mark.long_cases("892652c8-failover-default", "892652c8-fle-default", "892652c8-compose")
@pytest.mark.parametrize("case", LATER_SEARCHES)
def test_a_search_of_a_later_release_keeps_its_states_and_ends_like_an_uninterrupted_one(case):
    release, name, search = LATER_SEARCHES[case]
    assert resume(release, name, search) == search["uninterrupted"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "model", "scope", "options"),
    [
        ("a4ecc25-zab", "zab", TWO_SERVERS, {}),
        ("a4ecc25-zab-symmetry", "zab", TWO_SERVERS, {"symmetry": True, "liveness": False}),
        (
            "0.2.0-zab-symmetry",
            "zab",
            {"servers": 4, "timeouts": 0, "epochs": 1},
            {"symmetry": True, "liveness": False},
        ),
        ("a4ecc25-user-model", TWO_PHASE_COMMIT, {}, {"store": "exact"}),
        ("0.2.0-zab", "zab", TWO_SERVERS, {}),
        ("50ce8322-network", NETWORK, {}, {}),
        ("50ce8322-network-symmetry", NETWORK, {}, {"symmetry": True}),
    ],
)
def test_a_checkpoint_resumes_with_its_progress(tmp_path, name, model, scope, options):
    path, model = unpack(name, tmp_path), load_model(model)
    migrated = native(model, scope, resume=path, checkpoint=path, limits=Limits(depth=1), **options)
    assert (migrated.symmetric_states or migrated.distinct_states) > 100
    former = list_former_values(model.scope)
    resumed, fresh = native(model, scope, resume=path, **options), native(model, scope | former, **options)
    remarks = tuple(remark for remark in resumed.remarks if "in its original model" not in remark)
    assert facts(resumed) | {"remarks": remarks} == facts(fresh)


def test_choices_that_50ce8322_stored_select_the_same_members():
    steps = ["greet(a) #0", "greet(b) #0", "greet(b) #1", "deliver() #0", "deliver() #0", "deliver() #2"]
    model = load_model(NETWORK)
    state = Explorer(model, model.scope()).describe_state(0, steps)
    assert (state.stopped, dict(state.fields)["network"]) == ("", "{⟨hello, b, c⟩, ⟨welcome, a, b⟩}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "variant"),
    [("a4ecc25-zab-p2", None), ("0.2.0-zab-p2", None), ("a4ecc25-zab-variant", "follower-keeps-its-tail")],
)
def test_a_checkpoint_resumes_although_its_arguments_now_widen_the_bounds(tmp_path, name, variant):
    path, limits = unpack(name, tmp_path), Limits(depth=12)
    resumed = native(load_model("zab"), {}, resume=path, properties=("P2",), variant=variant, limits=limits)
    original_bounds = {"timeouts": 1, "transactions": 1, "epochs": 2, "restarts": 0, "revision": 1}
    fresh = native(load_model("zab"), original_bounds, properties=("P2",), variant=variant, limits=limits)
    assert resumed.notes[0].startswith("resumed")
    assert (resumed.scope, resumed.states_by_depth) == (fresh.scope, fresh.states_by_depth)
    assert "may be vacuous" in resumed.remarks[-1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scope", "options"),
    [
        ({"servers": 3}, {}),
        ({"servers": 2, "timeouts": 2}, {}),
        ({"servers": 2, "transactions": 2}, {}),
        (TWO_SERVERS, {"variant": "half-is-a-quorum"}),
        (TWO_SERVERS, {"properties": ("P2",)}),
        (TWO_SERVERS, {"symmetry": True}),
        (TWO_SERVERS, {"store": "exact"}),
    ],
    ids=str,
)
def test_format_5_is_refused_for_another_query(tmp_path, scope, options):
    with pytest.raises(CheckpointError, match="belongs to another query"):
        native(load_model("zab"), scope, resume=unpack("a4ecc25-zab", tmp_path), **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "reason"),
    [("74528c5-zab", "format 1"), ("a4ecc25-zab", "to 99"), ("0.2.0-zab", "to 99")],
)
def test_a_stale_checkpoint_is_explained_kept_and_recomputed(tmp_path, monkeypatch, name, reason):
    path, model = unpack(name, tmp_path), load_model("zab")
    original = path.read_bytes()
    (tmp_path / "search.old").write_bytes(b"taken")
    monkeypatch.setattr(model, "version", 99)
    result = check(model, TWO_SERVERS, Options(resume=path, checkpoint=path, limits=Limits(depth=3)))
    assert reason in result.notes[0]
    assert result.depth == 3
    assert (tmp_path / "search.old").read_bytes() == b"taken"
    assert (tmp_path / "search.old1").read_bytes() == original
    assert native(model, TWO_SERVERS, resume=path).distinct_states == 677


@pytest.mark.slow
def test_a_checkpoint_of_zookeeper_version_1_is_explained_kept_and_recomputed(tmp_path):
    path, model = unpack("a4ecc25-zookeeper", tmp_path), load_model("zookeeper")
    original, scope = path.read_bytes(), {"servers": 2, "release": "fixed"}
    result = check(model, scope, Options(resume=path))
    assert f"version 1 to {model.version}" in result.notes[0]
    assert path.read_bytes() == original
    assert (result.verdict, result.states_by_depth) == ("holds", native(model, scope).states_by_depth)


@pytest.mark.slow
def test_checkpoints_survive_moved_modules(tmp_path):
    package = tmp_path / "zabcheck"
    shutil.copytree(Path(zabcheck.__file__).parent, package, ignore=shutil.ignore_patterns("__pycache__"))
    moved = (
        "zabcheck.model.zab.messages",
        "zabcheck.model.transaction",
        "zabcheck.checker.native_engine.state_layout",
    )
    rows = json.loads((package / "checker/dsl/class_names.json").read_bytes())
    for row in rows:
        row["modules"] += [f"{module}_moved" for module in moved if module == row["modules"][-1]]
    (package / "checker/dsl/class_names.json").write_text(json.dumps(rows))
    for module in moved:
        file = tmp_path / f"{module.replace('.', '/')}.py"
        file.rename(file.with_stem(f"{file.stem}_moved"))
    imports = re.compile(f"({'|'.join(moved)}) import".encode())
    for source in package.rglob("*.py"):
        source.write_bytes(imports.sub(rb"\1_moved import", source.read_bytes()))
    for name in ("a4ecc25-zab", "0.2.0-zab"):
        command = [sys.executable, "-m", "zabcheck", "check", "zab", "--servers", "2", "--json", "-"]
        environment = {**os.environ, "PYTHONPATH": str(tmp_path)}
        result = json.loads(
            subprocess.check_output([*command, "--resume", unpack(name, tmp_path)], env=environment)
        )
        assert result["notes"][0].startswith("resumed")
        assert result["distinct_states"] == 677


def test_an_old_name_in_a_checkpoint_imports_nothing(monkeypatch):
    looked_up = []
    unpickler = ValueUnpickler(io.BytesIO(), load_model("zab"))
    monkeypatch.setattr("zabcheck.model.zab.messages.__getattr__", looked_up.append)
    with pytest.raises(pickle.UnpicklingError):
        unpickler.find_class("zabcheck.model.zab.messages", "Former")
    assert looked_up == []


@pytest.mark.parametrize(
    ("name", "requeues", "verdict", "states"),
    [("05ed105f-job-queue", 0, "violated", 73), ("05ed105f-job-queue-requeues", 1, "holds", 81)],
)
def test_a_checkpoint_of_a_model_with_leads_to_resumes_to_the_corrected_verdict(
    tmp_path, name, requeues, verdict, states
):
    """Written with ``--max-depth 5``. That release counted the same states, but passed both."""
    model, scope = load_model(NETWORK.with_name("job_queue.py")), {"requeues": requeues}
    resumed = native(model, scope, resume=unpack(name, tmp_path))
    assert f"resumed {tmp_path / 'search'} at 19 states" in resumed.notes
    assert (resumed.verdict, resumed.distinct_states) == (verdict, states)
    assert facts(resumed) == facts(native(model, scope))
