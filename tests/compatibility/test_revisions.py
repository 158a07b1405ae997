"""Files that predate an option keep the model that wrote them (`option` with ``formerly``)."""

import json
import re
from dataclasses import fields
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core
from tests.compatibility.command_surface import run, run_json
from tests.compatibility.test_checkpoints import RELEASE, SEARCHES, unpack
from zabcheck.checker import CheckpointError, Options, check
from zabcheck.model import shipped, zookeeper
from zabcheck.model.zookeeper.catalog.revisions import REVISIONS, Features

pytestmark = needs_core

NOTE = "using --revision 1 to resume the checkpoint in its original model"
TWO_CRASHES = "zookeeper --release fixed --crashes 2 --transactions 0 --grain coarse --property CatchUp"


def test_exactly_one_revision_turns_on_each_feature():
    turned_on = [name for revision in REVISIONS.values() for name in revision.features]
    assert sorted(turned_on) == sorted(feature.name for feature in fields(Features))


def test_only_the_table_compares_revisions():
    comparison = re.compile(r"\.revision (?:[<>]=?|[=!]=|in) ")
    sources = list(Path(zookeeper.__file__).parent.rglob("*.py"))
    assert len(sources) > 1
    assert [path.name for path in sources if comparison.search(path.read_text(encoding="utf-8"))] == []


@pytest.mark.slow
def test_a_checkpoint_of_53db6445_keeps_its_revision_when_it_is_saved_again(tmp_path):
    unpack("failover", tmp_path, RELEASE / "checkpoints")
    stored = SEARCHES["failover"]
    depth = len(stored["stored_states_by_depth"])
    for _ in ("the stored file", "the rewritten file"):
        _, result = run_json(
            f"check {stored['query']} --workers 1 --resume search --checkpoint search --max-depth {depth}"
        )
        assert (result["scope"]["revision"], NOTE in result["remarks"]) == (1, True)
        assert result["notes"][0].startswith("resumed")


@pytest.mark.slow
def test_commands_printed_after_resuming_keep_the_revision(tmp_path):
    unpack("zookeeper", tmp_path, RELEASE / "checkpoints")
    _, output = run(f"check {SEARCHES['zookeeper']['query']} --resume search")
    (details,) = (line for line in output.splitlines() if "Details:" in line)
    assert "--revision 1" in details


@pytest.mark.slow
@pytest.mark.parametrize("option", ["", "--revision 1"])
def test_a_checkpoint_of_the_election_part_resumes_in_its_revision(option):
    query = "check failover --compose --servers 2 --workers 1 --max-depth 3"
    run(f"{query} --revision 1 --checkpoint search")
    _, result = run_json(f"{query} {option} --resume search")
    assert [part["verdict"] for part in result["composition"]] == ["incomplete", "not checked"]
    assert (result["scope"]["revision"], result["remarks"].count(NOTE)) == (1, 0 if option else 1)
    assert result["notes"][0].startswith("resumed")


@pytest.mark.slow
def test_a_checkpoint_of_53db6445_does_not_resume_in_a_later_revision(tmp_path):
    path = unpack("failover", tmp_path, RELEASE / "checkpoints")
    with pytest.raises(CheckpointError, match="revision was 1 and is now 2"):
        check(shipped("failover"), {"revision": 2}, Options(resume=path))


@pytest.mark.slow
def test_a_result_without_a_revision_replays_without_the_remedy():
    _, result = run_json(f"check {TWO_CRASHES} --revision 1")
    del result["scope"]["revision"]
    Path("old.json").write_text(json.dumps(result), encoding="utf-8")
    status, replayed = run_json("replay old.json")
    assert (status, replayed["verdict"], replayed["search"]) == (1, "violated", None)
    assert run_json("replay old.json --release fixed")[1]["verdict"] == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "query", "revision", "states"),
    [
        ("61f551c8-zab-order", "zab --servers 2 --property TotalOrder", 1, 677),
        (
            "61f551c8-failover-agreement",
            "failover --servers 2 --election coarse --property Agreement",
            4,
            264,
        ),
    ],
)
def test_a_checkpoint_from_before_the_delivery_goals_resumes_without_them(
    tmp_path, name, query, revision, states
):
    unpack(name, tmp_path)
    status, result = run_json(f"check {query} --property P1s --resume search")
    assert (status, result["scope"]["revision"], result["distinct_states"]) == (0, revision, states)
    assert result["notes"][0].startswith("resumed")
    assert not any(details["vacuous"] for details in result["property_details"].values())


@pytest.mark.slow
@pytest.mark.parametrize("revision", range(1, 5))
def test_a_result_from_before_the_delivery_goals_replays_in_its_revision(revision):
    query = "failover --servers 2 --election coarse --variant value-mangled --property Integrity"
    run(f"check {query} --revision {revision} --json old.json")
    status, replayed = run_json("replay old.json")
    assert (status, replayed["property"], replayed["taken"]) == (1, "Integrity", replayed["steps"])
    _, fixed = run_json("replay old.json --release fixed")
    assert fixed["search"]["scope"]["revision"] == revision
