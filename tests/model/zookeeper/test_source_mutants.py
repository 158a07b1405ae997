"""The standard suite fails on a copy of the package whose protocol code has a fault."""

import json
import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.checker import Options
from zabcheck.checks.suite import list_arguments, prepare_suite
from zabcheck.model.zookeeper.catalog.bugs import BUGS, Harm
from zabcheck.model.zookeeper.presets import suite

pytestmark = [pytest.mark.slow, needs_core]

MUTANTS, SCOPE_MUTANTS, BLIND_MUTANTS = (
    tomllib.loads(Path(__file__).with_name(name).read_text(encoding="utf-8"))
    for name in ("source_mutants.toml", "scope_mutants.toml", "blind_mutants.toml")
)


def copy_with_edits(folder, edits):
    package = shutil.copytree(Path(zabcheck.__file__).parent, folder / "zabcheck")
    for file, old, new in edits:
        path = package / "model/zookeeper" / file
        source = path.read_text(encoding="utf-8")
        assert source.count(old) == 1
        path.write_text(source.replace(old, new), encoding="utf-8")


def check_mutant(folder, edits, *arguments):
    copy_with_edits(folder, edits)
    return subprocess.run(
        [
            sys.executable,
            "-m",
            "zabcheck",
            "check",
            *arguments,
            "--no-cache",
            "--workers",
            "1",
            "--json",
            "-",
        ],
        env=os.environ | {"PYTHONPATH": str(folder)},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.long_except(
    "sole-voter-commits-before-log",
    "joiner-cannot-restart",
    "follower-acks-before-log",
    "leader-acks-before-log",
    "ackepoch-before-epoch-file",
    "newleader-acked-before-epoch-file",
    "txn-log-starts-late",
    "txn-log-gap-by-length",
    "snapshot-guard-compares-epochs",
)
@pytest.mark.parametrize("name", SCOPE_MUTANTS | BLIND_MUTANTS)
def test_the_named_scope_fails(name, tmp_path):
    mutant = (SCOPE_MUTANTS | BLIND_MUTANTS)[name]
    number = [scope.name for scope in suite.SCOPES].index(mutant["scope"])
    query = prepare_suite(None, Options(), ())[number]
    assert not query.model.properties[mutant["property"]].opt_in
    selection = ["--property", mutant["property"]] * (mutant["property"] in suite.SCOPES[number].added)
    process = check_mutant(tmp_path, mutant["edits"], *list_arguments(query), *selection)
    assert (process.returncode, json.loads(process.stdout)["properties"][mutant["property"]]) == (
        1,
        "violated",
    )


def test_votes_that_compare_only_ids_fail_before_the_first_walks(tmp_path):
    edit = (
        "elif beats_proposal(me, notification.vote):",
        "elif notification.vote.leader > me.proposal.leader:",
    )
    process = check_mutant(tmp_path, [("protocol/election.py", *edit)])
    result = json.loads(process.stdout)
    assert (process.returncode, result["verdict"], result["walks"]) == (1, "violated", None)
    assert {scope["verdict"] for scope in result["suite"][suite.EARLY_SCOPE_COUNT :]} == {"not checked"}


@pytest.mark.long_except("apply-at-propose", "rejoiner-not-synced")
@pytest.mark.parametrize("name", MUTANTS)
def test_the_suite_fails(name, tmp_path):
    edits = [(f"protocol/{file}", *edit) for file, *edit in MUTANTS[name]["edits"]]
    first_scope = list_arguments(prepare_suite(None, Options(), ())[0])
    process = check_mutant(tmp_path, edits, *first_scope * (MUTANTS[name]["status"] == 3))
    assert process.returncode == MUTANTS[name]["status"]
    match process.returncode:
        case 1:
            steps = json.loads(process.stdout)["counterexample"]["steps"]
            assert (steps == []) == MUTANTS[name].get("fails_initially", False)
        case 2:
            assert "raised AttributeError" in process.stderr
        case 3:
            assert json.loads(process.stdout)["undecided_run"]["steps"]


LOSSES = [bug.name for bug in BUGS if bug.harm in (Harm.WRITE_LOST, Harm.FAILED_WRITE_RETURNS)]


@pytest.mark.long_except("ZOOKEEPER-3911")
@pytest.mark.parametrize("bug", LOSSES)
def test_a_search_of_the_suite_rejects_each_bug_that_breaks_a_guarantee(bug, monkeypatch):
    monkeypatch.setattr(suite, "WALK_COUNT", 1)
    result = zabcheck.check(options=Options(workers=1, cache=False), variant=bug)
    assert "violated" in [scope.verdict for scope in result.suite]
    assert bug in [each.name for each in result.known_bugs]
