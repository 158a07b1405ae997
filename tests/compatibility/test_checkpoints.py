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
from dataclasses import replace
from pathlib import Path

import pytest

import zabcheck
from tests.checker.agreement import TWO_PHASE_COMMIT, facts, native, needs_core
from tests.compatibility.command_surface import run_json
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.diagnostics import NoteKind, StopCause
from zabcheck.checker.exploration.pass_rule import UNDECLARED_END
from zabcheck.checker.native_engine.persistence.files import ValueUnpickler
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.cli.main import main
from zabcheck.former_names import translate_property
from zabcheck.model_loader import load_model

pytestmark = needs_core

TWO_SERVERS = {"servers": 2}
CHECKPOINTS = Path(__file__).parent / "checkpoints"
NETWORK = Path(__file__).parent / "user_files/network_model.py"
DATA = Path(__file__).parent / "data"
RELEASE_0_7 = "82507799"
SEARCHES = {
    f"{release}-{name}": (DATA / release, name, search)
    for release in ("53db6445", "892652c8", "50ce8322", "61f551c8", "05ed105f", RELEASE_0_7)
    for name, search in json.loads((DATA / release / "checkpoints/index.json").read_bytes()).items()
}
# The model of ZooKeeper has changed since 0.7.0. Before that, the guarantees of `zab` covered only the latest epoch.
# The states of kazoo code contain bytecode offsets, and these checkpoints were written with Python 3.11.
STALE = [
    case
    for case, (release, name, _) in SEARCHES.items()
    if name.startswith(("zookeeper", "failover", "fle", "compose", "recipe", "kazoo"))
    or (name.startswith("zab") and release.name != RELEASE_0_7)
    if name != "compose-election"  # its model, `fle-voter`, is unchanged
]
# These searches passed in the release that stored them, despite a vacuous property or an undeclared end.
VACUOUS = {"compose-election": ["P2"], "zab": ["P2"], "zab-symmetry": ["P1s", "P2"]}
DOUBTS = {name: {"verdict": "incomplete", "vacuous": names} for name, names in VACUOUS.items()} | {
    name: {"verdict": "incomplete", "reason": UNDECLARED_END.detail}
    for name in ("network", "network-symmetry")
}


def unpack(name, folder, source=CHECKPOINTS):
    path = folder / "search"
    path.write_bytes(gzip.decompress((source / f"{name}.gz").read_bytes()))
    return path


def prepare(case):
    """Put a stored checkpoint and the user's files into the working directory, and return its entry in the index."""
    release, name, search = SEARCHES[case]
    for source in release.glob("*.py"):
        shutil.copy(source, ".")
    unpack(name, Path(), release / "checkpoints")
    return search


def select_facts(result):
    return {key: result[key] for key in ("verdict", "scope", "states_by_depth", "properties")}


@pytest.mark.slow
@pytest.mark.parametrize("case", [case for case in SEARCHES if case not in STALE])
def test_a_search_keeps_its_states_and_ends_like_an_uninterrupted_one(case):
    search = prepare(case)
    command = f"check {search['query']} --no-cache --workers 1 --resume search"
    stored, expected = search["stored_states_by_depth"], search["uninterrupted"]

    # A search that started again could not reach the last stored level within this limit.
    _, kept = run_json(f"{command} --max-depth {len(stored) - 1}")
    assert (kept["states_by_depth"], kept["distinct_states"]) == (stored, sum(stored))

    _, result = run_json(f"{command} {search['limit']}")
    assert f"resumed search at {sum(stored):,} states" in result["notes"]
    assert result["distinct_states"] > sum(stored)
    expected = expected | DOUBTS.get(SEARCHES[case][1], {})
    # The index also lists each renamed property under its former name.
    names = {translate_property(name, result["properties"]): name for name in expected["properties"]}
    expected = expected | {"properties": {new: expected["properties"][old] for new, old in names.items()}}
    result["properties"] = {name: result["properties"][name] for name in names}
    assert {key: result[key] for key in expected} == expected


@pytest.mark.slow
@pytest.mark.parametrize("case", STALE)
def test_a_search_of_a_former_model_is_kept_and_repeated(case):
    search = prepare(case)
    original, limit = Path("search").read_bytes(), "--max-depth 4" if search["limit"] else ""
    command = f"check {search['query']} --workers 1 {limit}"
    _, result = run_json(f"{command} --resume search")
    assert result["notes"][0].startswith("the checkpoint search cannot be resumed (")
    assert Path("search").read_bytes() == original
    _, fresh = run_json(command)
    if SEARCHES[case][0].name == "53db6445" and "failover" in command:  # its searches have no reductions
        result["states_by_depth"] = fresh["states_by_depth"]
    assert select_facts(result) == select_facts(fresh)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    ["zookeeper-abstract", "zookeeper", "failover", "fle", "compose", "user-model"],
)
def test_a_checkpoint_of_0_7_supplies_its_bounds(name):
    search = prepare(f"{RELEASE_0_7}-{name}")
    model, is_composed = search["query"].split()[0], "--compose" in search["query"]
    _, result = run_json(f"check {model} {'--compose' if is_composed else ''} --resume search")
    if f"{RELEASE_0_7}-{name}" in STALE:
        assert "has changed from version 2" in result["notes"][0]
    else:
        assert f"resumed search at {sum(search['stored_states_by_depth']):,} states" in result["notes"]
    assert select_facts(result) == select_facts(run_json(f"check {search['query']}")[1])


@pytest.mark.slow
def test_a_checkpoint_does_not_impose_a_reduction_that_no_longer_applies(monkeypatch):
    assert run_json("check failover --servers 2 --max-depth 9 --checkpoint search")[1]["reductions"]
    assert run_json("check failover --servers 2 --resume search")[1]["reductions"]
    monkeypatch.setattr("zabcheck.model.zookeeper.presets.reductions.is_reducible", lambda scope: False)
    _, result = run_json("check failover --servers 2 --resume search")
    assert (result["verdict"], result["vacuous"], result["reductions"]) == ("incomplete", ["P2"], [])


@pytest.mark.slow
def test_a_later_search_of_the_same_check_keeps_a_stale_checkpoint(monkeypatch):
    """The election part finds the file stale and ends without saving. Then a limit stops the Zab part."""
    monkeypatch.setattr(load_model("fle-voter"), "version", 99)
    search, original = prepare(f"{RELEASE_0_7}-compose-election"), Path("search").read_bytes()
    status, result = run_json(f"check {search['query']} --resume search --checkpoint search --max-depth 12")
    assert (status, [part["verdict"] for part in result["composition"]]) == (3, ["holds", "incomplete"])
    assert sum("cannot be resumed" in note for note in result["notes"]) == 1
    assert Path("search.old").read_bytes() == original != Path("search").read_bytes()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "model", "scope", "options"),
    [
        ("a4ecc25-user-model", TWO_PHASE_COMMIT, {}, {"store": "exact"}),
        ("50ce8322-network", NETWORK, {}, {}),
        ("50ce8322-network-symmetry", NETWORK, {}, {"symmetry": True}),
    ],
)
def test_a_checkpoint_resumes_with_its_progress(tmp_path, name, model, scope, options):
    path, model = unpack(name, tmp_path), load_model(model)
    migrated = native(model, scope, resume=path, checkpoint=path, limits=Limits(depth=1), **options)
    assert (migrated.symmetric_states or migrated.distinct_states) > 100
    assert facts(native(model, scope, resume=path, **options)) == facts(native(model, scope, **options))


def test_choices_that_50ce8322_stored_select_the_same_members():
    steps = ["greet(a) #0", "greet(b) #0", "greet(b) #1", "deliver() #0", "deliver() #0", "deliver() #2"]
    model = load_model(NETWORK)
    state = Explorer(model, model.scope()).describe_state(0, steps)
    assert (state.stopped, dict(state.fields)["network"]) == ("", "{⟨hello, b, c⟩, ⟨welcome, a, b⟩}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "model", "scope", "stored_scope", "options", "variant"),
    [
        ("a4ecc25-zab", "zab", TWO_SERVERS, {}, {}, None),
        ("a4ecc25-zab-symmetry", "zab", TWO_SERVERS, {}, {"symmetry": True, "liveness": False}, None),
        ("a4ecc25-zab-p2", "zab", {}, {}, {"properties": ("P2",)}, None),
        ("a4ecc25-zab-variant", "zab", {}, {}, {"properties": ("P2",)}, "follower-keeps-its-tail"),
        ("0.2.0-zab", "zab", {}, TWO_SERVERS, {}, None),
        (
            "0.2.0-zab-p2",
            "zab",
            {},
            {"transactions": 1, "epochs": 2, "timeouts": 1, "restarts": 0},
            {"properties": ("P2",)},
            None,
        ),
        (
            "0.2.0-zab-symmetry",
            "zab",
            {},
            {"servers": 4, "timeouts": 0, "epochs": 1},
            {"symmetry": True, "liveness": False},
            None,
        ),
        (
            "61f551c8-zab-order",
            "zab",
            {},
            {"servers": 2, "transactions": 1, "epochs": 2, "timeouts": 1, "restarts": 0},
            {"properties": ("TotalOrder", "P1s")},
            None,
        ),
        (
            "61f551c8-failover-agreement",
            "failover",
            {},
            {"servers": 2, "election": "coarse"},
            {"properties": ("Agreement", "P1s")},
            None,
        ),
    ],
)
def test_a_search_is_repeated_within_its_stored_bounds(
    tmp_path, name, model, scope, stored_scope, options, variant
):
    path, options = unpack(name, tmp_path), Options(limits=Limits(depth=6), **options)
    result = check(load_model(model), scope, replace(options, resume=path), variant=variant)
    fresh = check(load_model(model), scope | stored_scope, options, variant=variant)
    assert result.search_notes[0].kind is NoteKind.CHECKPOINT_STALE
    assert (result.scope, result.states_by_depth) == (fresh.scope, fresh.states_by_depth)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "arguments"),
    [
        (f"{RELEASE_0_7}-zab", "zab --servers 3 --store exact"),
        (f"{RELEASE_0_7}-zab", "zab --store exact --property P2"),
        (f"{RELEASE_0_7}-zookeeper", "zookeeper --release 3.9.6"),
        ("05ed105f-zab", "zab --store exact --variant half-is-a-quorum"),
        ("05ed105f-zab", "zookeeper --store exact"),
        ("05ed105f-zab", "zab --servers 1 --store exact"),
        ("05ed105f-zab", "zab --store exact --property Agreement"),
        ("05ed105f-failover", "failover --observers 1"),
        ("05ed105f-failover-liveness", "failover"),
        (f"{RELEASE_0_7}-compose-election", "failover --compose"),
    ],
)
def test_a_checkpoint_is_refused_for_another_query(case, arguments, capsys):
    prepare(case)
    assert main(["check", *arguments.split(), "--resume", "search"]) == 2
    assert "belongs to another query" in capsys.readouterr().err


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
    assert (ignore_vacuity(result), result.states_by_depth) == ("holds", native(model, scope).states_by_depth)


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
    path = unpack("zab", tmp_path, DATA / RELEASE_0_7 / "checkpoints")
    command = [sys.executable, "-m", "zabcheck", "check", "zab", "--store", "exact", "--json", "-"]
    environment = {**os.environ, "PYTHONPATH": str(tmp_path)}
    process = subprocess.run([*command, "--resume", path], env=environment, capture_output=True, check=False)
    result = json.loads(process.stdout)
    assert (process.returncode, result["vacuous"]) == (3, VACUOUS["zab"])
    assert result["notes"][0].startswith("resumed")
    assert result["distinct_states"] == 677


def test_an_unknown_name_in_a_checkpoint_imports_nothing(monkeypatch):
    looked_up = []
    unpickler = ValueUnpickler(io.BytesIO(), load_model("zab"))
    monkeypatch.setattr("zabcheck.model.zab.messages.__getattr__", looked_up.append, raising=False)
    with pytest.raises(pickle.UnpicklingError):
        unpickler.find_class("zabcheck.model.zab.messages", "Former")
    assert looked_up == []


@pytest.mark.parametrize(
    ("name", "requeues", "verdict", "states"),
    [("05ed105f-job-queue", 0, "violated", 73), ("05ed105f-job-queue-requeues", 1, "incomplete", 81)],
)
def test_a_checkpoint_of_a_model_with_leads_to_resumes_to_the_corrected_verdict(
    tmp_path, name, requeues, verdict, states
):
    """Written with ``--max-depth 5``. That release counted the same states, but passed both.

    The model declares no ends, so the search without a violation is incomplete.
    """
    model, scope = load_model(NETWORK.with_name("job_queue.py")), {"requeues": requeues}
    resumed = native(model, scope, resume=unpack(name, tmp_path))
    assert f"resumed {tmp_path / 'search'} at 19 states" in resumed.notes
    assert (resumed.verdict, resumed.distinct_states) == (verdict, states)
    assert resumed.properties["no_job_is_lost"].verdict == ("holds" if requeues else "violated")
    assert [doubt.cause for doubt in resumed.doubts] == ([StopCause.UNDECLARED_END] if requeues else [])
    assert facts(resumed) == facts(native(model, scope))
